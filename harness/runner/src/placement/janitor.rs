//! A cleanup process that runs even if the controller is killed. It removes containers and directories, and heals
//! faults in a system that was started externally.
//!
//! The janitor is a shell that reads scripts from a pipe and runs the last one when the pipe closes. Commands with side
//! effects also hold the pipe open. If the controller is killed with `kill -9`, the script therefore runs only after
//! those commands have finished, and can undo what they did.

use std::fs::File;
use std::io::{self, PipeWriter, Read, Seek, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{self, Sender};
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use crate::lock;

/// The janitor's program. It ignores an incomplete last line, which the controller may leave if it dies mid-write.
const SHELL: &str = r#"trap '' HUP INT TERM
while IFS= read -r line; do last=$line; done
eval "$(printf %b "$last")""#;

/// The thread that starts janitors, if [`start_from_here`] has created one.
static STARTER: OnceLock<Sender<(Command, Sender<io::Result<Child>>)>> = OnceLock::new();

/// Makes all later janitors descend from this thread as it is now, so that they do not inherit a seccomp filter that it adds.
pub(crate) fn start_from_here() -> io::Result<()> {
    let (commands, inbox) = mpsc::channel::<(Command, Sender<_>)>();
    std::thread::Builder::new().name("janitors".to_owned()).spawn(move || {
        for (mut command, reply) in inbox {
            let _ = reply.send(command.spawn());
        }
    })?;
    STARTER.get_or_init(|| commands);
    Ok(())
}

fn spawn(mut command: Command) -> io::Result<Child> {
    let Some(starter) = STARTER.get() else { return command.spawn() };
    let (reply, child) = mpsc::channel();
    let _ = starter.send((command, reply));
    child.recv().map_err(io::Error::other)?
}

/// A handle to the janitor process. Dropping it runs the cleanup script and waits for it to finish.
#[derive(Debug)]
pub(super) struct Janitor(Mutex<Option<(Child, PipeWriter)>>);

impl Janitor {
    /// Starts a janitor with an empty script. Scripts run in `directory`.
    pub(super) fn start(directory: &Path) -> io::Result<Self> {
        let (scripts, pipe) = io::pipe()?;
        let mut command = Command::new("/bin/sh");
        command.args(["-c", SHELL, "ordalia-janitor"]).current_dir(directory).process_group(0);
        command.stdin(scripts).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(Self(Mutex::new(Some((spawn(command)?, pipe)))))
    }

    /// Replaces the cleanup script. The new script is in effect when this returns.
    pub(super) fn set(&self, script: &str) -> io::Result<()> {
        let line = script.replace('\\', r"\\").replace('\n', r"\n") + "\n";
        self.pipe()?.write_all(line.as_bytes())
    }

    /// Builds a command that must finish before the cleanup script runs, and that is killed after `limit`. Unlike
    /// [`Placement`](super::Placement) commands, it may leave a daemon running; the daemon does not inherit the pipe.
    pub(super) fn command(&self, words: &[String], limit: Duration) -> io::Result<Command> {
        let mut command = Command::new("timeout");
        command.args([
            "-s",
            "KILL",
            &limit.as_secs().to_string(),
            "/bin/sh",
            "-c",
            r#"exec "$@" </dev/null"#,
            "sh",
        ]);
        command.args(words).stdin(self.pipe()?).process_group(0);
        Ok(command)
    }

    /// Runs the script now and blocks until it finishes. Returns true if it succeeded or had already run.
    pub(super) fn finish(&self) -> bool {
        let Some((mut child, pipe)) = lock(&self.0).take() else { return true };
        drop(pipe);
        child.wait().is_ok_and(|status| status.success())
    }

    fn pipe(&self) -> io::Result<PipeWriter> {
        lock(&self.0).as_ref().ok_or(io::ErrorKind::BrokenPipe)?.1.try_clone()
    }
}

impl Drop for Janitor {
    fn drop(&mut self) {
        self.finish();
    }
}

/// Runs a [`Janitor::command`] to completion and returns its output.
///
/// Output goes to anonymous temporary files. Pipes would break if the controller died, killing the command in the
/// middle of a change that no script can undo, such as starting a container.
pub(super) fn output(command: &mut Command) -> io::Result<Output> {
    let stdout = tempfile::tempfile()?;
    let stderr = tempfile::tempfile()?;
    let status = command.stdout(stdout.try_clone()?).stderr(stderr.try_clone()?).status()?;
    Ok(Output { status, stdout: content(stdout)?, stderr: content(stderr)? })
}

fn content(mut file: File) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut content)?;
    Ok(content)
}

/// Joins words into a shell command, quoting them as needed.
pub(super) fn quoted(words: &[String]) -> String {
    ordalia_store::plan::Command::new(words.iter().map(String::as_str)).to_string()
}

/// Quotes a path for the shell. Fails unless it is UTF-8, because a lossy conversion would refer to a different file.
pub(super) fn quoted_path(path: &Path) -> io::Result<String> {
    let text = path.to_str().ok_or_else(|| io::Error::other("expected a path that is valid UTF-8"))?;
    Ok(format!("'{}'", text.replace('\'', r"'\''")))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn latest_script_runs_after_pending_commands_finish() {
        let directory = tempfile::tempdir().unwrap();
        let janitor = Janitor::start(directory.path()).unwrap();
        janitor.set("echo first >> log").unwrap();
        janitor.set(&format!("{} >> log", quoted(&["printf", "%s", "a\\n'\nb"].map(str::to_owned)))).unwrap();
        let slow = ["sh", "-c", "sleep 0.3; echo slow >> log"].map(str::to_owned);
        let mut slow =
            janitor.command(&slow, Duration::from_secs(60)).unwrap().current_dir(&directory).spawn().unwrap();
        assert!(janitor.finish() && slow.wait().unwrap().success());
        assert_eq!(fs::read_to_string(directory.path().join("log")).unwrap(), "slow\na\\n'\nb");
    }

    #[test]
    fn command_output_does_not_use_pipes() {
        let script = "[ -p /dev/stdout ] || echo out; [ -p /dev/stderr ] || echo err >&2";
        let printed = output(Command::new("sh").args(["-c", script])).unwrap();
        assert_eq!(printed.stdout, b"out\n");
        assert_eq!(printed.stderr, b"err\n");
    }
}
