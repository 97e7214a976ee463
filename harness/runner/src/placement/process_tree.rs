//! Stops and resumes all processes in an incarnation, including orphaned daemons that have left its process group.

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::placement::proc_stat::{children, thread_states};

/// The descendants of a [guard](crate::placement::guard). The node's orphans are adopted by the guard or by `init`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProcessTree {
    pub guard: Pid,
    /// The init process of the node's PID namespace, if any. It is part of the harness and is never signalled.
    pub init: Option<Pid>,
}

/// The PIDs found in one traversal of the tree.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Pass {
    pub stopped: Vec<i32>,
    /// The processes that received SIGSTOP in this pass. Their descendants were not visited.
    pub running: Vec<i32>,
}

impl ProcessTree {
    /// Sends SIGSTOP to each running process whose parent is stopped. Repeated passes stop the whole tree.
    ///
    /// Stopping top-down ensures that a parent cannot spawn more children. It also avoids a deadlock: a parent in
    /// `vfork` cannot stop until its child calls exec or exits, which a stopped child never does.
    pub fn stop_next(self) -> Pass {
        let mut pass = Pass::default();
        let mut waiting = self.roots();
        while let Some(process) = waiting.pop() {
            let states = thread_states(process);
            if is_stopped(&states) {
                if states.contains(&'t') {
                    // A tracer has stopped the process but may release it at any moment, so send SIGSTOP anyway. If the
                    // signal is still pending when the node is resumed, SIGCONT discards it.
                    let _ = kill(Pid::from_raw(process), Signal::SIGSTOP);
                }
                pass.stopped.push(process);
            } else if kill(Pid::from_raw(process), Signal::SIGSTOP) != Err(Errno::EPERM) {
                pass.running.push(process);
                continue;
            }
            // The process is either stopped or belongs to another user, so move on to its children. We cannot stop
            // another user's process; if it responds to a request, the pause is not considered effective.
            waiting.extend(children(process));
        }
        pass
    }

    /// Sends SIGCONT to all processes. Children come first, so that no parent sees them stopped.
    pub fn resume(self) {
        let mut parents_first = Vec::new();
        let mut waiting = self.roots();
        while let Some(process) = waiting.pop() {
            parents_first.push(process);
            waiting.extend(children(process));
        }
        for process in parents_first.into_iter().rev() {
            // Ignore processes that have just exited.
            let _ = kill(Pid::from_raw(process), Signal::SIGCONT);
        }
    }

    /// Returns the node's main process and its adopted orphans.
    fn roots(self) -> Vec<i32> {
        let mut roots = children(self.guard.as_raw());
        if let Some(init) = self.init {
            roots.retain(|process| *process != init.as_raw());
            roots.extend(children(init.as_raw()));
        }
        roots
    }
}

/// Returns whether every thread has exited or is stopped by a signal or a tracer.
fn is_stopped(thread_states: &[char]) -> bool {
    thread_states.iter().all(|state| matches!(state, 'T' | 't' | 'Z' | 'X'))
}
