//! The controller's handle of an engine.
//!
//! The controller keeps the directory of the guests open. So that directory outlives the engine, and what the guests have
//! recorded can be copied even after the engine was killed.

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
use crate::{Ending, Failure, GUEST_DIRECTORY, Settings, Summary};

/// A running engine. Dropping it kills all guests, and so does the end of the thread that has started it.
#[derive(Debug)]
pub struct Engine {
    process: Child,
    orders: ChildStdin,
    messages: Receiver<Message>,
    directory: Option<File>,
}

/// What [`Engine::next_event`] has waited for.
#[derive(Debug)]
pub enum Event {
    /// The first guest has [told](crate::Control::tell) this text.
    Told(String),
    /// The timeout has passed.
    Nothing,
    /// The run is over, and no guest is left.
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
            Ok(Message::Ended(Summary { ending: Ending::Failed(failure), .. })) => return Err(failure),
            _ => return Err(engine.sudden_end()),
        }
        let path = format!("/proc/{}/root{GUEST_DIRECTORY}", engine.process.id());
        engine.directory =
            Some(File::open(path).map_err(Failure::unavailable("open the directory of the guests"))?);
        engine.orders.write_all(b"\n").map_err(Failure::internal("reach its process"))?;
        Ok(engine)
    }

    /// Waits for the next event, at most for this real time.
    pub fn next_event(&mut self, timeout: Duration) -> Event {
        match self.messages.recv_timeout(timeout) {
            Ok(Message::Told(text)) => Event::Told(text),
            Ok(Message::Ended(summary)) => Event::Ended(summary),
            Ok(Message::Ready) | Err(RecvTimeoutError::Timeout) => Event::Nothing,
            Err(RecvTimeoutError::Disconnected) => Event::Ended(Summary::failed(self.sudden_end())),
        }
    }

    /// Lets the first guest know, with its next [text](crate::Control::tell), that it should end. That moment is not
    /// repeatable, so neither is the rest of the run.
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

    /// The path at which this process can read the [`GUEST_DIRECTORY`], as long as this handle exists.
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
            Ok(status) => Failure::Internal(format!("its process has ended unexpectedly ({status})")),
            Err(error) => Failure::Internal(format!("its process is lost: {error}")),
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
