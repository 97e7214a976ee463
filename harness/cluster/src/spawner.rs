//! The thread that starts all processes of a cluster. Starting one blocks for milliseconds, which would delay clients
//! in the threads of a runtime.

use std::io::{self, Read};
use std::process::Command;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};

use nix::sys::wait::waitpid;
use nix::unistd::Pid;
use tokio::sync::oneshot;

use crate::guard;
use crate::reaper::Running;

struct Request {
    command: Command,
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
        let thread = thread::Builder::new().name("spawner".to_owned()).spawn(move || {
            for Request { command, answer } in inbox {
                // If the receiver is gone, the process is dropped, which kills it.
                let _ = answer.send(spawn(command));
            }
        })?;
        Ok(Self { requests: Some(requests), thread: Some(thread) })
    }

    /// Starts a process.
    pub async fn spawn(&self, command: Command) -> io::Result<Running> {
        let gone = || io::Error::other("the thread that starts processes is gone");
        let (answer, answered) = oneshot::channel();
        let requests = self.requests.as_ref().ok_or_else(gone)?;
        requests.send(Request { command, answer }).map_err(|_| gone())?;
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

fn spawn(mut command: Command) -> io::Result<Running> {
    let (mut pid, pid_pipe) = io::pipe()?;
    guard::put_before(&mut command, pid_pipe);
    let guard = command.spawn();
    // This closes the controller's own end of the pipe.
    drop(command);
    let mut bytes = [0; size_of::<i32>()];
    let node = pid.read_exact(&mut bytes).map(|()| Pid::from_raw(i32::from_ne_bytes(bytes)));
    if let (Err(_), Ok(node)) = (&guard, &node) {
        // The program was not executed, and the guard has left its process behind.
        let _ = waitpid(*node, None);
    }
    Running::watch(guard?, node?)
}
