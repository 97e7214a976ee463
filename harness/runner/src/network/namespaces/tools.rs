//! Runs network configuration tools such as `ip` and `nft`.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::placement::installed_program;

pub(crate) fn find(name: &str) -> io::Result<PathBuf> {
    let missing = || {
        format!(
            "{name} is not installed; on Debian: sudo apt-get install iproute2 nftables iptables util-linux"
        )
    };
    installed_program(name).ok_or_else(|| io::Error::other(missing()))
}

/// Runs a program in this thread's network namespace and returns its stdout.
pub(crate) fn run(name: &str, args: &[&str], input: &str) -> io::Result<String> {
    tracing::debug!("running {name} {}", args.join(" "));
    let mut command = Command::new(find(name)?);
    let mut child =
        command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    // Ignore write errors: the program's stderr explains a failure better than "broken pipe".
    let _ = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!(
            "{name} failed: {}",
            stderr.lines().next().unwrap_or_default()
        )));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
