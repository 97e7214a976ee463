//! One clock for unmodified programs, which runs faster than real time while they are idle. A clock fault is an offset and a
//! rate on top of it, for one node's wall clock. The machine's own clock is never changed.
//!
//! Every process gets a small *stub*, and a read-only timeline of the clock's rate. The vDSO's functions lead to the stub, so
//! reading the clock needs no system call. A seccomp filter stops the calls that have a timeout, and a tracer redirects them to
//! the stub. Nothing depends on a C library, so this also works for static programs and for Go.
//!
//! | module | purpose |
//! |---|---|
//! | `layout`, `shared`, `timeline` | the memory that all processes share |
//! | `stub` | the code that runs inside them: clock readings, timed waits and socket timeouts |
//! | `entrance`, `rules`, `tracer`, `vdso` | putting a process on the clock, and intercepting its calls |
//! | `shortcuts` | a faster way from the C library to the stub |
//! | `timers`, `expiry`, `descriptors` | the timers that the kernel would keep in real time |
//! | `signals` | ignored signals, and cancelled threads |
//! | `past` | file timestamps, start times and uptimes |
//! | `pace`, `load` | adapting the rate to how busy the processes are |
//! | `node` | a node's wall clock |
//! | `escape`, `outside` | the processes that cannot follow |
//!
//! TCP's timers and the processor's time stamp counter stay in real time.

mod descriptors;
mod entrance;
mod escape;
mod expiry;
mod layout;
mod load;
mod node;
mod outside;
mod pace;
mod past;
mod rules;
mod shared;
mod shortcuts;
mod signals;
// The build script compiles the stub. Here, it is only formatted and linted.
#[cfg(all(clippy, target_arch = "x86_64"))]
#[allow(dead_code, reason = "its callers are in other processes")]
mod stub;
mod timeline;
mod timers;
mod tracer;
mod vdso;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc::{self, sock_filter};

pub(crate) use self::entrance::is_inherited;
pub use self::entrance::{follow, hold_real_time, max_rate, wait};
pub use self::escape::Escape;
use self::layout::{RATE_UNIT, Timeline};
pub use self::layout::{REQUEST, Request, WallClock};
use self::load::Load;
pub use self::node::Skew;
pub(crate) use self::node::{NodeClock, NodeEntrance};
use self::outside::Listeners;
pub use self::outside::TEST_NETWORK;
use self::pace::Pace;
pub use self::shared::Shared;
use self::shared::StubAndTimeline;
use self::timers::Timers;
use self::vdso::Vdso;
pub use self::vdso::{auxiliary_value, vdso_function};
use crate::caller::Caller;
use crate::{SupervisorError, lock};

/// A flag that means nothing when a file is opened for reading, but keeps the call from being intercepted. Such a call still
/// works after the clock's process has died.
pub const UNTRACED_OPEN: i32 = libc::O_DSYNC;

/// A clock for a group of processes. Once it is dropped, the rate is 1 and their timers no longer expire.
#[derive(Debug)]
pub struct Clock {
    inner: Arc<Inner>,
    filter: Arc<[sock_filter]>,
    loader_filter: Arc<[sock_filter]>,
}

/// What the tracers and the clock's own thread share.
#[derive(Debug)]
struct Inner {
    shared: Shared<StubAndTimeline>,
    vdso: Vdso,
    /// How far the machine's wall clock, and its time since boot, are ahead of its monotonic clock.
    wall_offset_ns: i64,
    boot_offset_ns: i64,
    pace: Mutex<Pace>,
    load: Mutex<Load>,
    listeners: Mutex<Listeners>,
    timers: Mutex<Timers>,
    /// Wakes the clock's thread, which waits with the lock of the timers.
    wake: Condvar,
    /// The times that processes have given to files themselves, as seconds and nanoseconds.
    given_times: Mutex<BTreeSet<[u64; 2]>>,
    /// The first program that has escaped.
    escape: Mutex<Option<(PathBuf, Escape)>>,
    has_refused_ring: AtomicBool,
    is_over: AtomicBool,
}

impl Inner {
    fn timeline(&self) -> &Timeline {
        &self.shared.timeline
    }

    /// Keeps the clock to real time from now on.
    fn note_escape(&self, program: PathBuf, escape: Escape) {
        lock(&self.escape).get_or_insert((program, escape));
        self.hold(0);
    }

    fn is_compressed(&self) -> bool {
        self.timeline().max_rate.load(Relaxed) > RATE_UNIT
    }
}

impl Clock {
    /// Starts a clock that never runs more than `max_rate` times as fast as real time. It keeps to real time until its
    /// [limit](Self::limit_rate) is raised.
    ///
    /// # Errors
    /// Fails if this machine cannot have such a clock.
    pub fn start(max_rate: u64) -> Result<Self, SupervisorError> {
        if !cfg!(target_arch = "x86_64") {
            return Err(SupervisorError::Processor { needed: "an x86-64 processor" });
        }
        if max_rate > 1 {
            check_compression()?;
        }
        let shared = Shared::<StubAndTimeline>::new().map_err(needs("System V shared memory"))?;
        shared.timeline.max_rate.store(max_rate.clamp(1, 1_000) as i64 * RATE_UNIT, Relaxed);
        shared.timeline.set_rate(RATE_UNIT);
        let [wall_offset_ns, boot_offset_ns] = past::offsets_ns();
        let inner = Arc::new(Inner {
            shared,
            vdso: Vdso::new().map_err(needs("a vDSO that can be patched"))?,
            wall_offset_ns,
            boot_offset_ns,
            pace: Mutex::new(Pace::new()),
            load: Mutex::default(),
            listeners: Mutex::default(),
            timers: Mutex::default(),
            wake: Condvar::new(),
            given_times: Mutex::default(),
            escape: Mutex::default(),
            has_refused_ring: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
        });
        let clock =
            Self { inner, filter: rules::filter(max_rate > 1)?, loader_filter: rules::loader_filter()? };
        let inner = Arc::clone(&clock.inner);
        thread::Builder::new().name("clock".to_owned()).spawn(move || inner.keep_pace())?;
        Ok(clock)
    }

    /// Configures a command so that it and all its descendants are on this clock. It can be started once, and fails with
    /// `EPERM` if it cannot be traced.
    ///
    /// If the command is a direct child, only [`wait`] may wait for it.
    pub fn admit(&self, command: &mut Command) {
        entrance::admit(command, &self.inner, Arc::clone(&self.filter));
    }

    /// Like [`admit`](Self::admit), for a program that calls [`follow`] itself.
    pub fn admit_runner(&self, command: &mut Command) {
        entrance::admit(command, &self.inner, Arc::clone(&self.loader_filter));
    }

    /// Lets the clock run up to `rate` times as fast as real time from now on, but no faster than it was started for.
    pub fn limit_rate(&self, rate: u64) {
        let max_rate = self.inner.timeline().max_rate.load(Relaxed);
        lock(&self.inner.pace).limit = max_rate.min(rate.clamp(1, 1_000) as i64 * RATE_UNIT);
    }

    /// Returns how far the clock is ahead of real time.
    pub fn ahead(&self) -> Duration {
        Duration::from_nanos(self.inner.timeline().ahead_at(timeline::real_ns()).unsigned_abs())
    }

    /// Returns whether a process has been told that the kernel has no `io_uring`.
    pub fn has_refused_ring(&self) -> bool {
        self.inner.has_refused_ring.load(Relaxed)
    }

    /// Returns the first program that has not followed the clock, and why. The clock has kept to real time since.
    pub fn escape(&self) -> Option<(PathBuf, Escape)> {
        lock(&self.inner.escape).clone()
    }
}

impl Drop for Clock {
    fn drop(&mut self) {
        self.inner.is_over.store(true, Relaxed);
    }
}

fn needs(needed: &'static str) -> impl Fn(io::Error) -> SupervisorError {
    move |source| SupervisorError::Clock { needed, source }
}

/// Checks what a compressed clock needs in addition.
fn check_compression() -> Result<(), SupervisorError> {
    let own = Caller(std::process::id() as i32);
    if own.related("TracerPid:").is_some_and(|tracer| tracer.0 != 0) {
        return Err(needs("that no debugger is attached")(Errno::EPERM.into()));
    }
    std::fs::read(own.entry("schedstat")).map_err(needs("the kernel's scheduler statistics"))?;
    expiry::check()
        .map_err(needs("permission to call pidfd_getfd, which a container has only with CAP_SYS_PTRACE"))?;
    expiry::check_precise_epoll().map_err(needs("Linux 5.11 or later"))
}
