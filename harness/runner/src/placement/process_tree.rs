//! All processes of one incarnation, including the daemons that have left its process group and lost their parent.

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::placement::proc_stat::{children, thread_states};

/// The descendants of a [guard](crate::placement::guard). It adopts the orphans of its node, or its child `init` does.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProcessTree {
    pub guard: Pid,
    /// Process 1 of the node's PID namespace, if it has one. It belongs to the harness, and gets no signal.
    pub init: Option<Pid>,
}

/// The ids of the processes that one pass over the tree has found.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Pass {
    pub stopped: Vec<i32>,
    /// The processes that received SIGSTOP in this pass. Their descendants were not visited.
    pub running: Vec<i32>,
}

impl ProcessTree {
    /// Sends SIGSTOP to each running process whose parent is stopped. Repeated passes stop the whole tree.
    ///
    /// A stopped parent starts no further children. And during a vfork it can stop only after its child has continued, which
    /// would never happen if both were stopped at the same time.
    pub fn stop_next(self) -> Pass {
        let mut pass = Pass::default();
        let mut waiting = self.roots();
        while let Some(process) = waiting.pop() {
            let states = thread_states(process);
            if is_stopped(&states) {
                if states.contains(&'t') {
                    // A tracer may be holding the process only briefly. SIGCONT discards a redundant signal.
                    let _ = kill(Pid::from_raw(process), Signal::SIGSTOP);
                }
                pass.stopped.push(process);
            } else if kill(Pid::from_raw(process), Signal::SIGSTOP) != Err(Errno::EPERM) {
                pass.running.push(process);
                continue;
            }
            // Another user's process cannot be stopped. If it responds to a request, the pause does not
            // count.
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
            // A process that has just ended needs no signal.
            let _ = kill(Pid::from_raw(process), Signal::SIGCONT);
        }
    }

    /// The started process and the orphans.
    fn roots(self) -> Vec<i32> {
        let mut roots = children(self.guard.as_raw());
        if let Some(init) = self.init {
            roots.retain(|process| *process != init.as_raw());
            roots.extend(children(init.as_raw()));
        }
        roots
    }
}

/// Whether no thread of a process can run: each is stopped by a signal or by a tracer, or has ended.
fn is_stopped(thread_states: &[char]) -> bool {
    thread_states.iter().all(|state| matches!(state, 'T' | 't' | 'Z' | 'X'))
}
