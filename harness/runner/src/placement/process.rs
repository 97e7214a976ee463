//! Signals a node's process and waits for evidence that the signal took effect.

use std::io;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::Signal;
use ordalia_node::NodeId;
use tokio::time::{sleep, timeout};

use crate::placement::proc_stat::thread_states;
use crate::placement::reaper::{ProcessHandle, SignalTarget};
use crate::placement::{PauseEvidence, PlacementError, StopEvidence};

/// How long to wait for an uncatchable signal to take effect.
const EFFECT_DEADLINE: Duration = Duration::from_secs(10);
/// The interval for polling `/proc`.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// One incarnation of a node. The handle remains valid after the process exits, and reports its exit status.
#[derive(Debug)]
pub(crate) struct NodeProcess {
    pub node: NodeId,
    pub handle: ProcessHandle,
    pub stop_signal: Signal,
}

impl NodeProcess {
    /// Sends SIGKILL without waiting.
    pub fn begin_kill(&self) {
        // This fails only if the process has already exited.
        let _ = self.handle.signal(SignalTarget::Group, Signal::SIGKILL);
    }

    /// Sends SIGKILL, and waits for the process and all its descendants to exit.
    pub async fn kill(&self) -> Result<StopEvidence, PlacementError> {
        let started_at = Instant::now();
        self.signal(SignalTarget::Group, Signal::SIGKILL).await?;
        self.wait_for_exit(started_at, true).await
    }

    /// Sends the stop signal, followed by SIGKILL after the grace period. Waits for the process and all its descendants to
    /// exit.
    pub async fn terminate(&self, grace: Duration) -> Result<StopEvidence, PlacementError> {
        let started_at = Instant::now();
        // Signal a wrapper script's children first. Otherwise, the script would exit immediately and its server would
        // be killed mid-shutdown.
        let programs = self.handle.terminate_programs_of_shell(self.stop_signal);
        if programs.is_empty() {
            self.signal(SignalTarget::Group, self.stop_signal).await?;
        }
        // A paused process must be resumed to handle the signal. It may already have exited, so ignore errors.
        let _ = self.handle.signal(SignalTarget::Group, Signal::SIGCONT);
        let forced = timeout(grace, self.wait_for_shutdown(&programs)).await.is_err();
        if forced {
            self.begin_kill();
        }
        self.wait_for_exit(started_at, forced).await
    }

    /// Waits for the process to exit. If it is a shell, sends it SIGTERM once its `programs` have exited.
    async fn wait_for_shutdown(&self, programs: &[i32]) {
        if !programs.is_empty() {
            let is_running = |pid: &i32| thread_states(*pid).iter().any(|state| !matches!(state, 'Z' | 'X'));
            while programs.iter().any(is_running) {
                sleep(POLL_INTERVAL).await;
            }
            // Ignore errors, because the shell has usually exited along with its last child.
            let _ = self.handle.signal(SignalTarget::Group, Signal::SIGTERM);
        }
        self.handle.wait().await;
    }

    /// Sends SIGSTOP to the process tree, and waits until all its threads have stopped.
    pub async fn pause(&self) -> Result<PauseEvidence, PlacementError> {
        // A stopped thread has state `t` if it is being traced.
        let all_stopped =
            |states: &[char]| !states.is_empty() && states.iter().all(|state| matches!(state, 'T' | 't'));
        let started_at = Instant::now();
        self.signal(SignalTarget::Leader, Signal::SIGSTOP).await?;
        self.stop_tree(started_at).await?;
        self.wait_for_state(started_at, "stopped (T)", all_stopped).await
    }

    async fn stop_tree(&self, started_at: Instant) -> Result<(), PlacementError> {
        loop {
            let pass = self.handle.stop_next();
            // A pass over the tree can miss a process that is being reparented, so finish only when two consecutive
            // passes find the same stopped processes.
            if pass.running.is_empty() && self.handle.stop_next() == pass {
                return Ok(());
            }
            if started_at.elapsed() > EFFECT_DEADLINE {
                return Err(PlacementError::NoEffect {
                    node: self.node,
                    pid: self.handle.pid(),
                    expected: "stopped (T)",
                    within: EFFECT_DEADLINE,
                    found: format!("processes {:?} still running", pass.running),
                });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Sends SIGCONT, and waits until no thread is stopped.
    pub async fn resume(&self) -> Result<PauseEvidence, PlacementError> {
        let none_stopped = |states: &[char]| {
            !states.is_empty() && !states.iter().any(|state| matches!(state, 'T' | 'Z' | 'X'))
        };
        let started_at = Instant::now();
        self.signal(SignalTarget::Group, Signal::SIGCONT).await?;
        self.wait_for_state(started_at, "running again", none_stopped).await
    }

    async fn wait_for_state(
        &self,
        started_at: Instant,
        expected: &'static str,
        reached: impl Fn(&[char]) -> bool,
    ) -> Result<PauseEvidence, PlacementError> {
        let node = self.node;
        let pid = self.handle.pid();
        loop {
            let states = thread_states(pid);
            if reached(&states) {
                let state = states[0];
                let threads = states.len();
                return Ok(PauseEvidence { node, pid, state, threads, took_us: elapsed_us(started_at) });
            }
            if let Some(exit) = self.handle.exit() {
                return Err(PlacementError::NotRunning { node, exit: Some(exit) });
            }
            if started_at.elapsed() > EFFECT_DEADLINE {
                let found = format!("threads in the states {states:?}");
                return Err(PlacementError::NoEffect { node, pid, expected, within: EFFECT_DEADLINE, found });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn signal(&self, target: SignalTarget, signal: Signal) -> Result<(), PlacementError> {
        match self.handle.signal(target, signal) {
            Ok(()) => Ok(()),
            Err(Errno::ESRCH) => {
                Err(PlacementError::NotRunning { node: self.node, exit: Some(self.handle.wait().await) })
            }
            Err(errno) => Err(PlacementError::Signal {
                node: self.node,
                pid: self.handle.pid(),
                signal: signal.as_str(),
                source: io::Error::from(errno),
            }),
        }
    }

    async fn wait_for_exit(&self, started_at: Instant, forced: bool) -> Result<StopEvidence, PlacementError> {
        let node = self.node;
        let pid = self.handle.pid();
        match timeout(EFFECT_DEADLINE, self.handle.wait()).await {
            Ok(exit) => Ok(StopEvidence { node, pid, exit, forced, took_us: elapsed_us(started_at) }),
            Err(_) => Err(PlacementError::NoEffect {
                node,
                pid,
                expected: "gone",
                within: EFFECT_DEADLINE,
                found: format!("threads in the states {:?}", thread_states(pid)),
            }),
        }
    }
}

pub(super) fn elapsed_us(started_at: Instant) -> u64 {
    u64::try_from(started_at.elapsed().as_micros()).unwrap_or(u64::MAX)
}
