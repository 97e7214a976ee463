//! A dedicated thread that spawns a cluster's processes and caps their logs. Spawning blocks for milliseconds, which
//! would delay clients if it ran on the async runtime.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::sys::wait::waitpid;
use ordalia_supervisor::AttachHandle;
use tokio::sync::oneshot;

use crate::compressed::chore_interval;
use crate::placement::LaunchSpec;
use crate::placement::guard::{self, SpawnedPids};
use crate::placement::log_cap::LogCap;
use crate::placement::reaper::ProcessHandle;

/// How often log sizes are checked: `TRIM_INTERVAL` once any log has reached its cap, and `IDLE_INTERVAL` until then.
const TRIM_INTERVAL: Duration = Duration::from_millis(50);
const IDLE_INTERVAL: Duration = Duration::from_millis(250);

struct Request {
    command: Command,
    log_file: PathBuf,
    pid_namespace: bool,
    attach_handle: Option<AttachHandle>,
    /// Returns the new process. If the caller is no longer waiting, the handle is dropped, which kills the process.
    reply: oneshot::Sender<io::Result<ProcessHandle>>,
}

/// A handle to the spawner thread. Dropping it stops the thread.
#[derive(Debug)]
pub(crate) struct Spawner {
    requests: Option<mpsc::Sender<Request>>,
    thread: Option<JoinHandle<()>>,
}

impl Spawner {
    pub fn start() -> io::Result<Self> {
        let (requests, inbox) = mpsc::channel::<Request>();
        let thread = thread::Builder::new().name("spawner".to_owned()).spawn(move || serve(&inbox))?;
        Ok(Self { requests: Some(requests), thread: Some(thread) })
    }

    /// Spawns `command` under a guard, optionally attached to a supervisor.
    pub async fn spawn(
        &self,
        command: Command,
        spec: &LaunchSpec,
        attach_handle: Option<AttachHandle>,
    ) -> io::Result<ProcessHandle> {
        let gone = || io::Error::other("the thread that starts processes is gone");
        let (reply, response) = oneshot::channel();
        let requests = self.requests.as_ref().ok_or_else(gone)?;
        let log_file = spec.log_file.clone();
        let pid_namespace = spec.pid_namespace;
        requests
            .send(Request { command, log_file, pid_namespace, attach_handle, reply })
            .map_err(|_| gone())?;
        response.await.map_err(|_| gone())?
    }
}

impl Drop for Spawner {
    fn drop(&mut self) {
        self.requests = None;
        if let Some(thread) = self.thread.take() {
            // If the thread panicked, the panic hook has already reported it.
            let _ = thread.join();
        }
    }
}

fn serve(inbox: &mpsc::Receiver<Request>) {
    let mut caps = BTreeMap::<PathBuf, LogCap>::new();
    loop {
        let is_trimming = caps.values().any(LogCap::is_reached);
        let request =
            inbox.recv_timeout(if is_trimming { TRIM_INTERVAL } else { chore_interval(IDLE_INTERVAL) });
        // Capping is best effort.
        for (path, cap) in &mut caps {
            drop(cap.trim(path));
        }
        match request {
            Ok(Request { command, log_file, pid_namespace, attach_handle, reply }) => {
                let length = log_file.metadata().map_or(0, |log| log.len());
                caps.entry(log_file).or_insert_with(|| LogCap::new(length)).keep_restart(length);
                // If the caller is no longer waiting, the handle is dropped, which kills the process.
                let _ = reply.send(spawn(command, pid_namespace && has_pid_namespaces(), attach_handle));
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

/// Returns whether this machine allows PID namespaces. A process cannot undo creating one, so the test runs in a
/// throwaway child.
fn has_pid_namespaces() -> bool {
    static ALLOWED: OnceLock<bool> = OnceLock::new();
    *ALLOWED.get_or_init(|| {
        let mut command = Command::new("/bin/sh");
        command.stdin(Stdio::null());
        spawn(command, true, None).inspect_err(|error| tracing::debug!(%error, "no PID namespaces")).is_ok()
    })
}

fn spawn(
    mut command: Command,
    with_namespace: bool,
    attach_handle: Option<AttachHandle>,
) -> io::Result<ProcessHandle> {
    let (pid_reader, pid_pipe) = io::pipe()?;
    guard::install(&mut command, pid_pipe, with_namespace);
    // Register this after the guard's hook, so that only the node is supervised.
    if let Some(attach_handle) = attach_handle {
        attach_handle.admit(&mut command);
    }
    let guard = command.spawn();
    // Close our copy of the pipe's write end, so that the read below cannot block forever.
    drop(command);
    let pids = SpawnedPids::read(pid_reader);
    if let (Err(_), Ok(pids)) = (&guard, &pids) {
        // The exec failed after the guard had forked, so reap the processes that it left behind.
        let _ = waitpid(pids.node, None);
        pids.reap_init();
    }
    ProcessHandle::watch(guard?, pids?)
}
