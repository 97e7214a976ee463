//! Copies the running binary to a host over `ssh`'s standard input, and starts it there as the agent.

use std::path::Path;
use std::{fs, io};

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::time::timeout;

use super::LEASE;
use crate::placement::LaunchSpec;
use crate::target::TargetError;

/// The binary is sent in blocks of this size. The bootstrap script waits at most one [`LEASE`] for each block, so that
/// it exits and cleans up if the connection stalls.
const BLOCK: usize = 1 << 20;

/// Prefix of the line in which the script reports the host's platform. The login shell may print other lines first.
const GREETING: &str = "ordalia-host ";

/// Prefix of the line that reports the result of the copy: 0, or the failed command's exit status.
const COPIED: &str = "ordalia-copied ";

/// The exit status of `timeout` when a block does not arrive in time.
const TIMED_OUT: &str = "124";

/// The error message for an interrupted upload.
const UPLOAD_INTERRUPTED: &str = "the connection dropped or stalled while copying Ordalia to the host; check the network and try \
     again";

/// Returns the running executable, zero-padded to a whole number of blocks. The kernel ignores the padding.
pub(super) fn program() -> io::Result<Vec<u8>> {
    let mut bytes = fs::read("/proc/self/exe")?;
    bytes.resize(bytes.len().next_multiple_of(BLOCK), 0);
    Ok(bytes)
}

/// Builds the `ssh` command that runs the bootstrap script on a host. `bytes` is the size of the binary. Local and
/// remote errors go to `ssh.log` in the `records` directory.
pub(super) fn ssh(destination: &str, records: &Path, bytes: usize) -> LaunchSpec {
    // There is no terminal, so ssh must not prompt.
    let options = format!("-T -o BatchMode=yes -o ConnectTimeout={} --", LEASE.as_secs());
    let command = format!("exec sh -c '{}'", script(bytes));
    LaunchSpec {
        program: "ssh".into(),
        args: options.split(' ').chain([destination, &command]).map(str::to_owned).collect(),
        data_directory: records.to_owned(),
        log_file: records.join("ssh.log"),
        piped: true,
        ..LaunchSpec::default()
    }
}

/// Builds the bootstrap script. It is a single line without single quotes, so that any login shell passes it through
/// unchanged. Unless `$TMPDIR` is set, the script uses `/var/tmp`, because `/tmp` is often a tmpfs.
fn script(bytes: usize) -> String {
    let blocks = bytes / BLOCK;
    let lease = LEASE.as_secs();
    [
        r#"d=$(mktemp -d "${TMPDIR:-/var/tmp}/ordalia.XXXXXXXX") || exit"#,
        r#"clean() { rm -rf "$d" || { sleep 1; chmod -R u+rwx "$d"; rm -rf "$d"; }; }"#,
        "trap clean EXIT; trap exit HUP INT PIPE TERM",
        &format!(r#"echo; echo "{GREETING}$(uname -sm)"; i=0"#),
        &format!("while [ $i -lt {blocks} ]; do i=$((i+1))"),
        &format!(r#"timeout {lease} dd bs={BLOCK} count=1 iflag=fullblock status=none >>"$d/ordalia" || {{ echo "{COPIED}$?"; exit 1; }}"#),
        // `dd` also succeeds at EOF, so check the file size to detect that the controller has disconnected.
        &format!(r#"[ $(wc -c <"$d/ordalia") -eq $((i*{BLOCK})) ] || exit; done"#),
        &format!(r#"echo "{COPIED}0" && chmod +x "$d/ordalia" && "$d/ordalia" agent "$d""#),
    ]
    .join("; ")
}

/// Waits for the script's greeting, and then uploads the binary. Errors suggest a fix.
pub(super) async fn send(
    input: &mut Sender,
    output: &mut BufReader<Receiver>,
    program: &[u8],
) -> Result<(), TargetError> {
    let unreachable = "cannot log in with ssh, which must work without prompting; ssh reported:";
    let system = timeout(3 * LEASE, line_after(GREETING, output))
        .await
        .ok()
        .flatten()
        .ok_or_else(|| TargetError::Unavailable(unreachable.to_owned()))?;
    check_system(&system)?;
    for block in program.chunks(BLOCK) {
        match timeout(2 * LEASE, input.write_all(block)).await {
            Ok(Ok(())) => {}
            // `ssh` has exited. If the script failed first, its output says why.
            Ok(Err(_)) => break,
            Err(_) => return Err(TargetError::Unavailable(UPLOAD_INTERRUPTED.to_owned())),
        }
    }

    // Use a longer timeout, because the last blocks may still be in flight.
    let status = timeout(4 * LEASE, line_after(COPIED, output)).await.ok().flatten();
    match status.as_deref() {
        Some("0") => Ok(()),
        None | Some(TIMED_OUT) => Err(TargetError::Unavailable(UPLOAD_INTERRUPTED.to_owned())),
        Some(_) => Err(TargetError::Unavailable(
            "cannot copy Ordalia to the host; make sure that its $TMPDIR (default /var/tmp) has \
                 enough free space"
                .to_owned(),
        )),
    }
}

/// Skips to the next line that begins with `prefix` and returns the rest of it, or `None` at EOF.
async fn line_after(prefix: &str, output: &mut BufReader<Receiver>) -> Option<String> {
    let mut lines = output.split(b'\n');
    loop {
        if let Some(rest) = lines.next_segment().await.ok()??.strip_prefix(prefix.as_bytes()) {
            return Some(String::from_utf8_lossy(rest).into_owned());
        }
    }
}

fn check_system(found: &str) -> Result<(), TargetError> {
    let own = format!("Linux {}", std::env::consts::ARCH);
    match found == own {
        true => Ok(()),
        false => Err(TargetError::Config(format!(
            "it runs {found}, but this binary was built for {own}; run Ordalia on the same platform as \
             the hosts"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::process::{Command, Stdio};

    use super::*;

    /// Runs the script on `input`. Returns its output and the number of entries left in `$TMPDIR`.
    fn run(input: &[u8]) -> (String, usize) {
        let directory = tempfile::tempdir().unwrap();
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &ssh("host", Path::new(""), 2 * BLOCK).args.pop().unwrap()])
            .env("TMPDIR", directory.path());
        let mut child = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(input).unwrap();
        let output = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
        (output, directory.path().read_dir().unwrap().count())
    }

    #[test]
    fn script_runs_only_a_complete_binary_and_cleans_up() {
        let mut program = b"#!/bin/sh\necho started as $1; exec cat\n".to_vec();
        program.resize(2 * BLOCK, b'#');
        let (output, left) = run(&[&program[..], b"its input"].concat());
        assert!(output.ends_with("started as agent\nits input") && left == 0, "{output}");
        let (output, left) = run(&program[..BLOCK + 1]);
        assert!(!output.contains("started") && left == 0, "{output}");
        check_system(output.trim().strip_prefix(GREETING).unwrap()).unwrap();
        assert!(check_system("Linux sparc64").is_err());
    }

    #[test]
    fn script_stops_reading_at_eof() {
        let directory = tempfile::tempdir().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-xc", &script(5 * BLOCK)]).env("TMPDIR", directory.path()).stdin(Stdio::null());
        let trace = String::from_utf8(shell.output().unwrap().stderr).unwrap();
        assert_eq!(trace.matches(" dd ").count(), 1, "{trace}");
    }

    /// Uploads two blocks to the script, with `commands` prepended to its shell command line.
    async fn upload_after(commands: &str) -> Result<(), TargetError> {
        let directory = tempfile::tempdir().unwrap();
        let (mut input, stdin) = tokio::net::unix::pipe::pipe().unwrap();
        let (stdout, output) = tokio::net::unix::pipe::pipe().unwrap();
        let mut child = Command::new("sh")
            .args(["-c", &format!("{commands} sh -c '{}'", script(2 * BLOCK))])
            .env("TMPDIR", directory.path())
            .current_dir(directory.path())
            .stdin(stdin.into_blocking_fd().unwrap())
            .stdout(stdout.into_blocking_fd().unwrap())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let result = send(&mut input, &mut BufReader::new(output), &vec![b'#'; 2 * BLOCK]).await;
        drop(input);
        child.wait().unwrap();
        result
    }

    #[tokio::test]
    async fn interrupted_upload_is_distinguished_from_a_full_disk() {
        upload_after("").await.unwrap();
        assert_eq!(upload_after("head -c 1000 |").await.unwrap_err().to_string(), UPLOAD_INTERRUPTED);
        assert!(
            upload_after("trap '' XFSZ; ulimit -f 1;")
                .await
                .unwrap_err()
                .to_string()
                .contains("enough free space")
        );
    }
}
