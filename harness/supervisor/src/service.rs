//! The supervisor thread, which receives calls and responds to them either immediately or later.

use std::io;
use std::os::fd::AsFd;
use std::os::unix::net::UnixDatagram;
use std::rc::Rc;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use crate::caller::Caller;
use crate::decision::{Decision, State};
use crate::lock;
use crate::seccomp::{Listener, Notification};

/// A call that a fault is delaying.
struct DelayedCall {
    listener: Rc<Listener>,
    call: Notification,
    /// The time of its first decision. `None` if it has stalled before that.
    since: Option<Instant>,
    /// When it is decided again, unless a fault ends before.
    until: Instant,
}

struct Service<'a> {
    entrance: &'a UnixDatagram,
    state: &'a Mutex<State>,
    /// One for each incarnation that still has a process.
    listeners: Vec<Rc<Listener>>,
    delayed: Vec<DelayedCall>,
}

/// Serves until the supervisor is dropped. After an error, the calls of the node fail, and the state says why.
pub(crate) fn serve(entrance: &UnixDatagram, state: &Mutex<State>) {
    let mut service = Service { entrance, state, listeners: Vec::new(), delayed: Vec::new() };
    while !lock(state).is_over {
        if let Err(error) = service.turn() {
            lock(state).failure = Some(error.to_string());
            return;
        }
    }
}

impl Service<'_> {
    fn turn(&mut self) -> io::Result<()> {
        let mut events = self.wait()?;
        let is_woken = events.pop().is_some_and(|events| events.contains(PollFlags::POLLIN));
        for (listener, events) in std::mem::take(&mut self.listeners).into_iter().zip(events) {
            if events.contains(PollFlags::POLLIN)
                && let Some(call) = listener.receive()?
            {
                self.receive(&listener, call)?;
            }
            if !events.contains(PollFlags::POLLHUP) {
                self.listeners.push(listener);
            }
        }
        if is_woken {
            self.accept()?;
        }
        let is_due = |delayed: &mut DelayedCall| is_woken || delayed.until <= Instant::now();
        for DelayedCall { listener, call, since, .. } in Vec::from_iter(self.delayed.extract_if(.., is_due)) {
            if listener.is_waiting(&call) {
                self.decide(&listener, call, since)?;
            }
        }
        Ok(())
    }

    /// Stalls or decides a new call.
    fn receive(&mut self, listener: &Rc<Listener>, call: Notification) -> io::Result<()> {
        lock(self.state).interruptions.note_call(Caller(call.thread), call.follows_gap);
        let stall = lock(self.state).stall(&call);
        let Some(until) = stall else { return self.decide(listener, call, None) };
        self.delayed.push(DelayedCall { listener: Rc::clone(listener), call, since: None, until });
        Ok(())
    }

    /// Takes the listener of a new incarnation, if that is why the thread was woken.
    fn accept(&mut self) -> io::Result<()> {
        if let Some(listener) = Listener::accept(self.entrance)? {
            let mut state = lock(self.state);
            state.unsynced.is_ready = false;
            state.steps.restart();
            state.interruptions.note_run();
            self.listeners.push(Rc::new(listener));
        }
        Ok(())
    }

    /// Waits for an event, or for the first delayed call. Returns the events of each listener, and then of the entrance.
    fn wait(&self) -> io::Result<Vec<PollFlags>> {
        let first = self.delayed.iter().map(|delayed| delayed.until).min();
        let rest =
            first.map(|until| until.saturating_duration_since(Instant::now()) + Duration::from_millis(1));
        let timeout = rest.map_or(PollTimeout::NONE, |rest| rest.try_into().unwrap_or(PollTimeout::MAX));
        let descriptors =
            self.listeners.iter().map(|listener| listener.as_fd()).chain([self.entrance.as_fd()]);
        let mut polled =
            Vec::from_iter(descriptors.map(|descriptor| PollFd::new(descriptor, PollFlags::POLLIN)));
        match poll(&mut polled, timeout) {
            Ok(_) | Err(Errno::EINTR) => Ok(polled
                .iter()
                .map(|descriptor| descriptor.revents().unwrap_or(PollFlags::empty()))
                .collect()),
            Err(errno) => Err(errno.into()),
        }
    }

    fn decide(
        &mut self,
        listener: &Rc<Listener>,
        call: Notification,
        since: Option<Instant>,
    ) -> io::Result<()> {
        let decided = lock(self.state).decide(&call, since);
        let decision = match decided {
            Ok(decision) => decision,
            Err(error) if listener.is_waiting(&call) => lock(self.state).decide_unseen(&error),
            // The thread was killed meanwhile.
            Err(_) => return Ok(()),
        };
        match decision {
            Decision::SyscallResponse(response) => listener.respond(&call, response),
            Decision::Wait(until) => {
                let listener = Rc::clone(listener);
                let since = since.or_else(|| Some(Instant::now()));
                self.delayed.push(DelayedCall { listener, call, since, until });
                Ok(())
            }
        }
    }
}
