//! Runs a filter as a local subprocess and communicates with it over pipes.

use std::io::{self, BufRead, BufReader, PipeReader, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use nix::unistd::geteuid;
use tokio::task::spawn_blocking;

use super::{Filter, Reply, Request};
use crate::lock;
use crate::target::BoxedFuture;

/// A filter running as a child process. Dropping it stops the filter and waits until its rules are removed.
#[derive(Debug)]
pub(crate) struct FilterProcess(Arc<Mutex<Pipes>>);

#[derive(Debug)]
struct Pipes {
    child: Child,
    /// Merged stdout and stderr.
    output: BufReader<PipeReader>,
}

impl FilterProcess {
    /// Starts a filter in the network namespace of process `namespace_pid`, or in ours if that is `None`. Uses `sudo`
    /// unless running as root.
    pub(crate) fn start(namespace_pid: Option<i32>) -> io::Result<Self> {
        let mut words = Vec::new();
        if !geteuid().is_root() {
            words.extend(["sudo", "-n"].map(str::to_owned));
        }
        words.extend(
            namespace_pid
                .into_iter()
                .flat_map(|pid| ["nsenter".to_owned(), format!("--net=/proc/{pid}/ns/net")]),
        );
        words.extend([std::env::current_exe()?.display().to_string(), "filter".to_owned()]);
        let (output, writer) = io::pipe()?;
        let mut command = Command::new(&words[0]);
        // Use a separate process group, so that Ctrl-C does not kill the filter before the controller has healed its
        // faults.
        command.args(&words[1..]).process_group(0);
        let child = command.stdin(Stdio::piped()).stdout(writer.try_clone()?).stderr(writer).spawn();
        let child = child.map_err(|error| permission_error(&format!("{}: {error}", words[0])))?;
        Ok(Self(Arc::new(Mutex::new(Pipes { child, output: BufReader::new(output) }))))
    }
}

fn permission_error(last_line: &str) -> io::Error {
    io::Error::other(format!(
        "no permission to access its network namespace ({}); link faults require root or passwordless \
         sudo, but process faults such as --faults kill,pause do not",
        last_line.trim()
    ))
}

impl Pipes {
    fn call(&mut self, request: &Request) -> io::Result<Reply> {
        let input = self.child.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
        // Ignore write errors: the child's output, which is read below, explains a failure better than "broken pipe".
        let _ = writeln!(input, "{}", serde_json::to_string(request)?);
        let mut last_line = String::new();
        // Lines that are not JSON come from sudo or nsenter.
        for line in (&mut self.output).lines() {
            let line = line?;
            match serde_json::from_str::<Result<Reply, String>>(&line) {
                Ok(result) => return result.map_err(io::Error::other),
                Err(_) => last_line = line,
            }
        }
        Err(match request {
            Request::Open(_) => permission_error(&last_line),
            _ => io::Error::other(format!("its packet filter exited {last_line}")),
        })
    }
}

impl Filter for FilterProcess {
    fn call(&self, request: Request) -> BoxedFuture<'_, io::Result<Reply>> {
        let pipes = Arc::clone(&self.0);
        // The blocking task consumes the response even if the caller is cancelled, which keeps the stream in sync.
        Box::pin(async { spawn_blocking(move || lock(&pipes).call(&request)).await? })
    }
}

impl Drop for Pipes {
    fn drop(&mut self) {
        // `wait` closes stdin first, which makes the filter exit. We cannot signal it, because it may be running as
        // root.
        let _ = self.child.wait();
    }
}
