//! The thread that starts all processes of a cluster. Starting one blocks for milliseconds, which would delay clients
//! in the threads of a runtime. It also caps their logs.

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

use crate::placement::LaunchSpec;
use crate::placement::guard::{self, Started};
use crate::placement::log_cap::LogCap;
use crate::placement::reaper::Running;

/// The time between two looks at the length of a log, once a log has reached its cap, and until then.
const TRIM_INTERVAL: Duration = Duration::from_millis(50);
const IDLE_INTERVAL: Duration = Duration::from_millis(250);

struct Request {
    command: Command,
    log_file: PathBuf,
    pid_namespace: bool,
    entrance: Option<AttachHandle>,
    /// If the receiver is gone, the process is dropped, which kills it.
    answer: oneshot::Sender<io::Result<Running>>,
}

/// The handle of the thread. Dropping it ends the thread.
#[derive(Debug)]
pub(crate) struct Spawner {
    requests: Option<mpsc::Sender<Request>>,
    thread: Option<JoinHandle<()>>,
}

impl Spawner {
    /// Starts the thread.
    pub fn start() -> io::Result<Self> {
        let (requests, inbox) = mpsc::channel::<Request>();
        let thread = thread::Builder::new().name("spawner".to_owned()).spawn(move || serve(&inbox))?;
        Ok(Self { requests: Some(requests), thread: Some(thread) })
    }

    /// Starts a process.
    pub async fn spawn(
        &self,
        command: Command,
        spec: &LaunchSpec,
        entrance: Option<AttachHandle>,
    ) -> io::Result<Running> {
        let gone = || io::Error::other("the thread that starts processes is gone");
        let (answer, answered) = oneshot::channel();
        let requests = self.requests.as_ref().ok_or_else(gone)?;
        let log_file = spec.log_file.clone();
        let pid_namespace = spec.pid_namespace;
        requests.send(Request { command, log_file, pid_namespace, entrance, answer }).map_err(|_| gone())?;
        answered.await.map_err(|_| gone())?
    }
}

impl Drop for Spawner {
    fn drop(&mut self) {
        self.requests = None;
        if let Some(thread) = self.thread.take() {
            // A panic of the thread was already reported.
            let _ = thread.join();
        }
    }
}

fn serve(inbox: &mpsc::Receiver<Request>) {
    let mut caps = BTreeMap::<PathBuf, LogCap>::new();
    loop {
        let is_trimming = caps.values().any(LogCap::is_reached);
        let request = inbox.recv_timeout(if is_trimming { TRIM_INTERVAL } else { IDLE_INTERVAL });
        // A log that cannot be capped is still a log.
        for (path, cap) in &mut caps {
            drop(cap.trim(path));
        }
        match request {
            Ok(Request { command, log_file, pid_namespace, entrance, answer }) => {
                let length = log_file.metadata().map_or(0, |log| log.len());
                caps.entry(log_file).or_insert_with(|| LogCap::new(length)).keep_restart(length);
                // If the receiver is gone, the process is dropped, which kills it.
                let _ = answer.send(spawn(command, pid_namespace && has_pid_namespaces(), entrance));
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

/// Whether the machine allows PID namespaces. The steps to one cannot be undone, so a process tries them first.
fn has_pid_namespaces() -> bool {
    static ALLOWED: OnceLock<bool> = OnceLock::new();
    *ALLOWED.get_or_init(|| {
        let mut command = Command::new("/bin/sh");
        command.stdin(Stdio::null());
        spawn(command, true, None).inspect_err(|error| tracing::debug!(%error, "no PID namespaces")).is_ok()
    })
}

fn spawn(mut command: Command, with_namespace: bool, entrance: Option<AttachHandle>) -> io::Result<Running> {
    let (pids, pid_pipe) = io::pipe()?;
    guard::put_before(&mut command, pid_pipe, with_namespace);
    // After the guard has forked, so that only the node is watched.
    if let Some(entrance) = entrance {
        entrance.admit(&mut command);
    }
    let guard = command.spawn();
    // This closes the controller's own end of the pipe.
    drop(command);
    let started = Started::read(pids);
    if let (Err(_), Ok(started)) = (&guard, &started) {
        // The program was not executed, and the guard has left its process behind.
        let _ = waitpid(started.node, None);
        started.reap_init();
    }
    Running::watch(guard?, started?)
}
