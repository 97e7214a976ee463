//! Copies the running binary to a host over `ssh`'s standard input, and starts it there as the agent.

use std::path::Path;
use std::{fs, io};

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::time::timeout;

use super::LEASE;
use crate::placement::LaunchSpec;
use crate::target::TargetError;

/// The program is sent in blocks of so many bytes. Each must arrive within a lease, so a cut link leaves nothing either.
const BLOCK: usize = 1 << 20;

/// The start of the line with which the script names its system. The user's shell may print other lines before it.
const GREETING: &str = "ordalia-host ";

/// The start of the line with which the script ends the copy. The rest is 0, or the status of the command that has failed.
const COPIED: &str = "ordalia-copied ";

/// The status of `timeout` if a block has not arrived in time.
const TIMED_OUT: &str = "124";

/// The error if the program does not reach the host.
const CUT: &str = "the connection dropped or stalled while copying Ordalia to the host; check the network and try \
     again";

/// The running executable, filled up to whole blocks. Zeros at its end mean nothing to the kernel.
pub(super) fn program() -> io::Result<Vec<u8>> {
    let mut bytes = fs::read("/proc/self/exe")?;
    bytes.resize(bytes.len().next_multiple_of(BLOCK), 0);
    Ok(bytes)
}

/// Builds the `ssh` command that runs the script on a host. Local and remote errors go to `ssh.log` in
/// `records`.
pub(super) fn ssh(destination: &str, records: &Path, bytes: usize) -> LaunchSpec {
    // It has no terminal on which it could ask anything.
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

/// It is one line without single quotes, so that any login shell passes it on unchanged. `/tmp` is often no disk.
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
        // `dd` also succeeds at the end of its input, so only the size shows that the controller is gone.
        &format!(r#"[ $(wc -c <"$d/ordalia") -eq $((i*{BLOCK})) ] || exit; done"#),
        &format!(r#"echo "{COPIED}0" && chmod +x "$d/ordalia" && "$d/ordalia" agent "$d""#),
    ]
    .join("; ")
}

/// Waits for the script, and sends the program. The error says what went wrong, and what may help.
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
            // `ssh` has ended. If the script ended first, it has said why.
            Ok(Err(_)) => break,
            Err(_) => return Err(TargetError::Unavailable(CUT.to_owned())),
        }
    }

    // The last blocks may still be on their way.
    let status = timeout(4 * LEASE, line_after(COPIED, output)).await.ok().flatten();
    match status.as_deref() {
        Some("0") => Ok(()),
        None | Some(TIMED_OUT) => Err(TargetError::Unavailable(CUT.to_owned())),
        Some(_) => Err(TargetError::Unavailable(
            "cannot copy Ordalia to the host; make sure that its $TMPDIR (default /var/tmp) has \
                 enough free space"
                .to_owned(),
        )),
    }
}

/// The rest of the next line that has this start. `None` if the output ends before it.
async fn line_after(start: &str, output: &mut BufReader<Receiver>) -> Option<String> {
    let mut lines = output.split(b'\n');
    loop {
        if let Some(rest) = lines.next_segment().await.ok()??.strip_prefix(start.as_bytes()) {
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

    /// The output of the script with this input, and the number of entries that it leaves.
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
    fn only_a_whole_program_is_started_and_nothing_is_left() {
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
    fn no_further_block_is_read_after_the_end_of_the_input() {
        let directory = tempfile::tempdir().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-xc", &script(5 * BLOCK)]).env("TMPDIR", directory.path()).stdin(Stdio::null());
        let trace = String::from_utf8(shell.output().unwrap().stderr).unwrap();
        assert_eq!(trace.matches(" dd ").count(), 1, "{trace}");
    }

    /// The result of sending two blocks to the script, which runs after these commands of the shell.
    async fn sent_after(commands: &str) -> Result<(), TargetError> {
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
    async fn a_cut_during_the_copy_is_not_taken_for_a_full_disk() {
        sent_after("").await.unwrap();
        assert_eq!(sent_after("head -c 1000 |").await.unwrap_err().to_string(), CUT);
        assert!(
            sent_after("trap '' XFSZ; ulimit -f 1;")
                .await
                .unwrap_err()
                .to_string()
                .contains("enough free space")
        );
    }
}
