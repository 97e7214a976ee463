//! The controller's handle to an engine.
//!
//! The controller holds the guest directory open, so the directory outlives the engine and the guests'
//! records can be copied even after the engine is killed.

mod copy;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

pub use copy::{copy_directory, copy_new_lines};

use crate::protocol::Message;
use crate::{Failure, GUEST_DIRECTORY, Settings, Summary, TerminationReason};

/// A running engine. All guests are killed when it is dropped or when the thread that started it exits.
#[derive(Debug)]
pub struct Engine {
    process: Child,
    orders: ChildStdin,
    messages: Receiver<Message>,
    directory: Option<File>,
}

/// An event returned by [`Engine::next_event`].
#[derive(Debug)]
pub enum Event {
    /// The first guest [sent](crate::Control::tell) this message.
    Told(String),
    /// The timeout expired.
    Nothing,
    /// The run has finished and all guests have exited.
    Ended(Summary),
}

impl Engine {
    /// Starts a run. `command` must execute a program that calls [`serve`](crate::serve).
    ///
    /// # Errors
    /// Fails with [`Failure::Unavailable`] if this machine does not allow the sandbox.
    pub fn start(mut command: Command, settings: &Settings) -> Result<Self, Failure> {
        // In a process group of its own, the engine does not get the Ctrl-C of the terminal.
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0);
        let mut process = command.spawn().map_err(Failure::internal("start its process"))?;
        let Some((orders, lines)) = process.stdin.take().zip(process.stdout.take()) else {
            return Err(Failure::Internal("its process has no pipes".to_owned()));
        };
        let (sender, messages) = mpsc::channel();
        let mut engine = Self { process, orders, messages, directory: None };
        let forward = move || {
            for line in BufReader::new(lines).lines().map_while(Result::ok) {
                if let Ok(message) = serde_json::from_str(&line) {
                    // Nobody listens after the engine is dropped.
                    let _ = sender.send(message);
                }
            }
        };
        thread::Builder::new()
            .name("engine".to_owned())
            .spawn(forward)
            .map_err(Failure::internal("start a thread"))?;

        // If the engine has already ended, its last message says why.
        let _ = engine.send(settings);
        match engine.messages.recv() {
            Ok(Message::Ready) => {}
            Ok(Message::Ended(Summary { ending: TerminationReason::Failed(failure), .. })) => {
                return Err(failure);
            }
            _ => return Err(engine.sudden_end()),
        }
        let path = format!("/proc/{}/root{GUEST_DIRECTORY}", engine.process.id());
        engine.directory = Some(File::open(path).map_err(Failure::unavailable("open the guest directory"))?);
        engine.orders.write_all(b"\n").map_err(Failure::internal("reach its process"))?;
        Ok(engine)
    }

    /// Waits for the next event, for at most `timeout` of real time.
    pub fn next_event(&mut self, timeout: Duration) -> Event {
        match self.messages.recv_timeout(timeout) {
            Ok(Message::Told(text)) => Event::Told(text),
            Ok(Message::Ended(summary)) => Event::Ended(summary),
            Ok(Message::Ready) | Err(RecvTimeoutError::Timeout) => Event::Nothing,
            Err(RecvTimeoutError::Disconnected) => Event::Ended(Summary::failed(self.sudden_end())),
        }
    }

    /// Signals the first guest to stop when it sends its next [message](crate::Control::tell). The timing of
    /// the interrupt is nondeterministic, so the rest of the run is not reproducible.
    pub fn interrupt(&mut self) {
        // An engine that has ended needs no interruption.
        let _ = self.orders.write_all(b"\n");
    }

    /// Kills all guests. Their files can still be read.
    pub fn abort(&mut self) -> Summary {
        // This fails only if the process has ended already.
        let _ = self.process.kill();
        // The pipe is closed when the tracer has ended too.
        while self.messages.recv().is_ok() {}
        Summary::failed(Failure::Aborted)
    }

    /// Returns a path through which this process can read the [`GUEST_DIRECTORY`] for as long as this handle
    /// exists.
    pub fn directory(&self) -> PathBuf {
        let descriptor = self.directory.as_ref().map_or(-1, AsRawFd::as_raw_fd);
        format!("/proc/self/fd/{descriptor}").into()
    }

    fn send(&mut self, settings: &Settings) -> io::Result<()> {
        let mut line = serde_json::to_vec(settings)?;
        line.push(b'\n');
        self.orders.write_all(&line)
    }

    fn sudden_end(&mut self) -> Failure {
        match self.process.wait() {
            Ok(status) => Failure::Internal(format!("its process exited unexpectedly ({status})")),
            Err(error) => Failure::Internal(format!("lost track of its process: {error}")),
        }
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        // Both fail only if the process has ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
