//! The threads and the processes of the guests.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::rc::Rc;

use ordalia_supervisor::clock::{Shared, WallClock};

use super::Key;
use crate::tracer::call::Call;
use crate::tracer::sys;
use crate::{Failure, Host};

/// Where a thread is stopped.
#[derive(Debug, Default)]
pub(in crate::tracer) enum Stop {
    /// At a point where it only needs to be resumed.
    #[default]
    Ready,
    /// Before the delivery of this signal.
    Signal(i32),
    Call(Box<Call>),
}

#[derive(Debug, Default)]
pub(in crate::tracer) struct Thread {
    pub pid: i32,
    pub stop: Stop,
    /// Its time in the agenda; [`NEVER`] if it is not in the agenda.
    pub due_ns: u64,
    /// Whether it waits in a call, so that a wake-up can move its time forward.
    pub is_blocked: bool,
    /// Whether the thread became due while its process was paused.
    pub is_parked: bool,
    /// The number of its stops since it last waited.
    pub streak: u32,
    /// The length of the thread's current streak of `sched_yield` calls.
    pub yields: u32,
    /// When it was first found to spin, if it has done nothing else since.
    pub spinning_since_ns: Option<u64>,
    /// The number of the last system call at which it has stopped.
    pub last_number: i64,
    /// The engine's copies of the descriptors for which it waits.
    pub watched: Vec<OwnedFd>,
    /// False if no thread-directed signal is pending.
    pub may_have_signal: bool,
    /// Whether it has started a process, which may then get a signal when this thread ends.
    pub has_forked: bool,
}

#[derive(Debug)]
pub(in crate::tracer) struct Process {
    pub handle: OwnedFd,
    /// The process that has started it; 0 for the first guest.
    pub parent_pid: i32,
    pub host: Host,
    pub program: String,
    pub threads: usize,
    /// The address of the shared page.
    pub page: u64,
    /// The original byte at the address of each breakpoint.
    pub breakpoints: BTreeMap<u64, u8>,
    /// Whether the process has received SIGSTOP. The kernel never sees the signal; the threads are simply not
    /// scheduled.
    pub is_paused: bool,
    /// False if no signal for the whole process is pending.
    pub may_have_signal: bool,
    /// The number of calls made by the process, from which its CPU time is synthesized.
    pub calls: u64,
    /// The descriptor that is notified of calls watched by the process's own seccomp filter.
    pub listener: Option<Key>,
    /// The wall clock of its node, if faults can skew that.
    pub wall_clock: Option<Rc<Shared<WallClock>>>,
    pub signal_descriptors: Vec<Key>,
    /// The id that its next POSIX timer gets.
    pub next_timer: i32,
    /// The thread that waits in `vfork` until this process executes a program or ends.
    pub vfork_parent: Option<i32>,
    /// Go's monitor thread, while its sleep is stretched.
    pub sysmon: Option<i32>,
    /// When a thread last blocked in a call for which the monitor thread is needed.
    pub blocked_ns: u64,
}

impl Thread {
    /// Returns whether the thread is waiting for a response from its seccomp listener.
    pub fn is_held(&self) -> bool {
        matches!(&self.stop, Stop::Call(call) if call.is_watched)
    }
}

impl Process {
    pub fn new(pid: i32, parent: Option<&Self>) -> Result<Self, Failure> {
        Ok(Self {
            handle: sys::open_process(pid).map_err(Failure::unavailable("open a pidfd"))?,
            parent_pid: 0,
            host: parent.map_or(Host::FIRST, |parent| parent.host),
            program: parent.map(|parent| parent.program.clone()).unwrap_or_default(),
            threads: 0,
            page: parent.map_or(0, |parent| parent.page),
            breakpoints: parent.map(|parent| parent.breakpoints.clone()).unwrap_or_default(),
            is_paused: false,
            may_have_signal: false,
            calls: 0,
            listener: parent.and_then(|parent| parent.listener),
            wall_clock: parent.and_then(|parent| parent.wall_clock.clone()),
            signal_descriptors: Vec::new(),
            next_timer: 0,
            vfork_parent: None,
            sysmon: None,
            blocked_ns: 0,
        })
    }
}
