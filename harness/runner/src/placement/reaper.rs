//! Waits for processes to exit.
//!
//! Each process has a thread that waits for its [guard](crate::placement::guard). The guard exits after all
//! of the process's descendants have exited, leaving the process as a zombie for the thread to reap. A lock
//! ensures that signals are sent only before the process is reaped, so a signal never reaches another process
//! that reuses the ID.

use std::io;
use std::process::{Child, ChildStdin};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;
use tokio::sync::watch;

use crate::lock;
use crate::placement::Exit;
use crate::placement::guard::SpawnedPids;
use crate::placement::proc_stat::{programs_of_shell, thread_states};
use crate::placement::process_tree::{Pass, ProcessTree};

#[derive(Debug, Default)]
struct ReaperState {
    /// Whether the process may have been reaped, in which case its PID may have been reused.
    reaped: bool,
    /// Whether the controller has sent SIGKILL or a stop signal, in which case the exit is expected.
    asked: bool,
}

type Shared = Arc<Mutex<ReaperState>>;

/// The target of a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SignalTarget {
    /// Only the node's main process.
    Leader,
    /// The process group. When the process exits, its guard kills any descendants outside that group.
    Group,
}

/// A handle to a process group leader. Dropping it kills the process and all its descendants, and waits for them to
/// exit.
#[derive(Debug)]
pub(crate) struct ProcessHandle {
    pid: Pid,
    tree: ProcessTree,
    shared: Shared,
    exit: watch::Receiver<Option<Exit>>,
    reaper: Option<JoinHandle<()>>,
    /// The write end of the child's stdin, which closes when the controller dies.
    _stdin: Option<ChildStdin>,
}

impl ProcessHandle {
    /// Spawns a thread that reaps the guard and the process that it started.
    pub fn watch(mut guard: Child, pids: SpawnedPids) -> io::Result<Self> {
        let stdin = guard.stdin.take();
        let pid = pids.node;
        let guard_pid = Pid::from_raw(i32::try_from(guard.id()).map_err(io::Error::other)?);
        let tree = ProcessTree { guard: guard_pid, init: pids.init };
        let shared = Shared::default();
        let (report, exit) = watch::channel(None);
        let for_reaper = Arc::clone(&shared);
        let reaper = thread::Builder::new().name(format!("reaper-{pid}")).spawn(move || {
            reap(guard_pid, pids, &for_reaper, &report);
        });
        match reaper {
            Ok(reaper) => Ok(Self { pid, tree, shared, exit, reaper: Some(reaper), _stdin: stdin }),
            Err(error) => {
                // There is no reaper thread, so clean up here.
                let _ = killpg(pid, Signal::SIGKILL);
                let _ = guard.wait();
                let _ = waitpid(pid, None);
                pids.reap_init();
                Err(error)
            }
        }
    }

    pub fn pid(&self) -> i32 {
        self.pid.as_raw()
    }

    /// Returns the exit status, or `None` until the process and all its descendants have exited.
    pub fn exit(&self) -> Option<Exit> {
        self.exit.borrow().clone()
    }

    /// Waits for the process and all its descendants to exit.
    pub async fn wait(&self) -> Exit {
        // The reaper thread always reports a status before it exits, so `unknown` should never be returned.
        let unknown = Exit { code: None, signal: None, asked: false };
        self.exit
            .clone()
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|exit| exit.clone())
            .unwrap_or(unknown)
    }

    /// Sends a signal. Fails with `ESRCH` if the process has already exited.
    pub fn signal(&self, target: SignalTarget, signal: Signal) -> Result<(), Errno> {
        let mut state = lock(&self.shared);
        if state.reaped || has_exited(self.pid) {
            return Err(Errno::ESRCH);
        }
        state.asked |= !matches!(signal, Signal::SIGSTOP | Signal::SIGCONT);
        match target {
            // Resume the whole tree, because daemons and PostgreSQL backends have their own process groups.
            SignalTarget::Group if signal == Signal::SIGCONT => {
                self.tree.resume();
                Ok(())
            }
            SignalTarget::Group => killpg(self.pid, signal),
            SignalTarget::Leader => kill(self.pid, signal),
        }
    }

    /// If the process is a shell, sends a stop signal to its programs but not to the shell itself. Returns their PIDs.
    pub fn terminate_programs_of_shell(&self, signal: Signal) -> Vec<i32> {
        let mut state = lock(&self.shared);
        if state.reaped || has_exited(self.pid) {
            return Vec::new();
        }
        let programs = programs_of_shell(self.pid.as_raw());
        for &program in &programs {
            state.asked = true;
            // Ignore programs that have just exited.
            let _ = kill(Pid::from_raw(program), signal);
        }
        programs
    }

    /// Makes one [pass](ProcessTree::stop_next) to stop the process tree. The pass is empty if the process
    /// has exited.
    pub fn stop_next(&self) -> Pass {
        let state = lock(&self.shared);
        if state.reaped || has_exited(self.pid) { Pass::default() } else { self.tree.stop_next() }
    }
}

impl Drop for ProcessHandle {
    fn drop(&mut self) {
        // This fails only if the process has already exited.
        let _ = self.signal(SignalTarget::Group, Signal::SIGKILL);
        if let Some(reaper) = self.reaper.take() {
            let _ = reaper.join();
        }
    }
}

/// Whether the process is a zombie. It must not have been reaped.
fn has_exited(pid: Pid) -> bool {
    thread_states(pid.as_raw()).iter().all(|state| matches!(state, 'Z' | 'X'))
}

fn reap(guard: Pid, pids: SpawnedPids, shared: &Shared, report: &watch::Sender<Option<Exit>>) {
    let pid = pids.node;
    while waitpid(guard, None) == Err(Errno::EINTR) {}
    // The process is now our child. If its guard was killed, the process may still be dying, so wait for it.
    while waitid(Id::Pid(pid), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT) == Err(Errno::EINTR) {}
    let asked = {
        let mut state = lock(shared);
        let _ = killpg(pid, Signal::SIGKILL);
        state.reaped = true;
        state.asked
    };
    let mut exit = Exit { code: None, signal: None, asked };
    loop {
        // Reap the whole process group, since orphaned descendants are now our children too.
        match waitpid(Pid::from_raw(-pid.as_raw()), None) {
            Ok(WaitStatus::Exited(ended, code)) if ended == pid => exit.code = Some(code),
            Ok(WaitStatus::Signaled(ended, signal, _)) if ended == pid => {
                exit.signal = Some(signal.as_str().to_owned());
            }
            // `nix` returns `EINVAL` for real-time signals, but the process has still been reaped.
            Ok(_) | Err(Errno::EINTR | Errno::EINVAL) => {}
            Err(_) => break,
        }
    }
    pids.reap_init();
    report.send_replace(Some(exit));
}
