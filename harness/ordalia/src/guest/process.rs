//! A guest process outside the deterministic engine, as the controller sees it.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, ExitStatus};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use ordalia_runner::compressed::{self, Clock};

use super::{GUEST_COMMAND, GuestMessage, Order};
use crate::Error;

/// The longest real time for which [`Guest::receive`] blocks.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A running guest. Dropping it stops its cluster, and waits for it to exit.
pub(crate) struct Guest {
    /// `None` once it has exited.
    child: Option<Child>,
    socket: BufReader<UnixStream>,
    /// The beginning of a message.
    line: Vec<u8>,
    /// `None` if the guest is in real time.
    pub(super) clock: Option<Arc<Clock>>,
    /// Keeps the guest's parent thread alive. The kernel kills the guest when that ends, and a test's thread may end first.
    _parent: mpsc::Sender<()>,
}

/// Why a guest cannot run on a compressed clock.
pub(crate) struct NoClock(pub String);

/// What a guest has sent.
pub(super) enum Received {
    Message(GuestMessage),
    Nothing,
    End,
}

impl Guest {
    /// Starts a guest, on a clock with this highest rate if there is one. Returns the reason if it cannot be on that clock.
    ///
    /// # Errors
    /// Fails if the process cannot be started.
    pub fn start(max_rate: Option<u64>) -> Result<Result<Self, NoClock>, Error> {
        let clock = match max_rate.map(Clock::start).transpose() {
            Ok(clock) => clock.map(Arc::new),
            Err(why) => return Ok(Err(NoClock(why.to_string()))),
        };
        let mut command = Command::new(std::env::current_exe()?);
        command.arg(GUEST_COMMAND);

        let (report, spawned) = mpsc::channel();
        let (parent, dismissal) = mpsc::channel();
        let shared_clock = clock.clone();
        thread::Builder::new().name("guest".to_owned()).spawn(move || {
            let _ = report.send(compressed::spawn(command, shared_clock.as_deref()));
            let _ = dismissal.recv();
        })?;
        let (child, socket) = match spawned.recv().map_err(Error::harness)? {
            Err(error) if error.kind() == ErrorKind::PermissionDenied && clock.is_some() => {
                return Ok(Err(NoClock(format!("this machine does not allow ptrace ({error})"))));
            }
            spawned => spawned?,
        };
        socket.set_read_timeout(Some(POLL_INTERVAL))?;
        let socket = BufReader::new(socket);
        Ok(Ok(Self { child: Some(child), socket, line: Vec::new(), clock, _parent: parent }))
    }

    pub(super) fn send(&self, order: &Order) -> io::Result<()> {
        self.socket.get_ref().write_all((serde_json::to_string(order)? + "\n").as_bytes())
    }

    pub(super) fn receive(&mut self) -> io::Result<Received> {
        match self.socket.read_until(b'\n', &mut self.line) {
            Ok(_) if self.line.ends_with(b"\n") => {
                Ok(Received::Message(serde_json::from_slice(&std::mem::take(&mut self.line))?))
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(Received::Nothing),
            Err(error) if error.kind() != ErrorKind::ConnectionReset => Err(error),
            _ => Ok(Received::End),
        }
    }

    /// Makes the guest wrap up its test, stop its cluster and exit.
    pub(super) fn interrupt(&self) {
        // It may have exited already.
        let _ = self.socket.get_ref().shutdown(Shutdown::Write);
    }

    /// Interrupts the guest, and waits for its exit. `None` if it was killed.
    pub(super) fn end(&mut self) -> Option<ExitStatus> {
        // A guest that finds the socket closed does not wait for its messages to be read.
        let _ = self.socket.get_ref().shutdown(Shutdown::Both);
        compressed::wait(self.child.take()?).ok().map(|output| output.status)
    }
}

impl Drop for Guest {
    fn drop(&mut self) {
        self.end();
    }
}
