//! A long-lived `nft -i` session. One process must run all commands, because a table with the `owner` flag can be
//! modified only by the process that created it.

use std::io::{self, BufRead, BufReader, PipeReader, Write};
use std::process::{Child, Command, Stdio};

use crate::network::namespaces::find;

/// A no-op command and the start of its output, used to mark the end of the previous command's output.
const MARK: (&str, &str) = ("describe meta mark", "meta expression");

/// Dropping this kills the `nft` process, which removes its tables.
#[derive(Debug)]
pub(super) struct Nft {
    child: Child,
    /// Merged stdout and stderr.
    output: BufReader<PipeReader>,
}

impl Nft {
    pub(super) fn start() -> io::Result<Self> {
        let (output, writer) = io::pipe()?;
        let mut command = Command::new(find("nft")?);
        // Prevent nft from writing a history file.
        command.arg("-i").env("HOME", "/dev/null");
        let child = command.stdin(Stdio::piped()).stdout(writer.try_clone()?).stderr(writer).spawn()?;
        Ok(Self { child, output: BufReader::new(output) })
    }

    /// Runs a script as a single transaction and returns its output.
    pub(super) fn run(&mut self, script: &str) -> io::Result<String> {
        let input = self.child.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
        // Ignore write errors: nft's output, which is read below, explains a failure better than "broken pipe".
        let _ = writeln!(input, "{}\n{}", script.trim_end().replace('\n', " ; "), MARK.0);
        let mut output = String::new();
        let mut line = String::new();
        while !line.starts_with(MARK.1) {
            output += &std::mem::take(&mut line);
            if self.output.read_line(&mut line)? == 0 {
                return Err(io::Error::other(format!(
                    "nft exited: {}",
                    output.lines().next().unwrap_or_default()
                )));
            }
        }
        match output.lines().find(|line| line.contains("Error: ")) {
            Some(error) => Err(io::Error::other(format!("nft: {error}"))),
            None => Ok(output),
        }
    }
}

impl Drop for Nft {
    fn drop(&mut self) {
        // These fail only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
