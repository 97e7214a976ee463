//! The engine process. It is PID 1 in the guests' namespaces, so no guest outlives it.
//!
//! Every guest thread except the running one is stopped under `ptrace`. A seccomp filter allows calls that
//! cannot block and expose nothing that differs between runs. On any other call, the thread stops and is
//! assigned a time in the agenda. At that time, a handler in `calls/` emulates the call, lets the kernel
//! execute it, or keeps the thread stopped until the call would not block. As a result, no guest ever sleeps
//! in the kernel.
//!
//! | module | purpose |
//! |---|---|
//! | `sandbox`, `filter` | namespaces, mounts, the first guest and the allowed calls |
//! | `state/` | threads, processes, descriptors, timers and other state |
//! | `schedule` | the main loop: which thread runs next, and when |
//! | `step`, `watchdog` | runs one thread until its next stop |
//! | `call` | a stopped thread's registers |
//! | `calls/` | the handlers |
//! | `descriptors`, `stand_in` | emulated descriptors, such as sockets and timers |
//! | `life`, `exec`, `signals`, `timers` | the thread and process lifecycle |
//! | `instructions` | `rdtsc`, `cpuid` and `rdrand` |
//! | `spin/`, `breakpoints` | threads that busy-wait without making system calls |
//! | `interface` | the network interface that holds a node's address |
//! | `trace`, `journal`, `core_file` | recording |

mod breakpoints;
mod call;
mod calls;
mod core_file;
mod descriptors;
mod exec;
mod filter;
mod instructions;
mod interface;
mod journal;
mod life;
mod names;
mod sandbox;
mod schedule;
mod signals;
mod spin;
mod stand_in;
mod state;
mod step;
mod sys;
mod timers;
mod trace;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead};
use std::path::PathBuf;

use nix::sys::epoll::{Epoll, EpollCreateFlags};
use rand::Rng;
use rand_chacha::ChaCha8Rng;

use self::journal::Journal;
use self::state::{Descriptors, FileIdentities, Process, Processor, Thread, Timer, TimerId, Vdso, Waiter};
use self::sys::SharedPage;
use self::trace::Trace;
use crate::network::Network;
use crate::protocol::Message;
use crate::random::{self, Purpose};
use crate::time::{START_NS, wall_offset_ns};
use crate::{Failure, Guest, Host, Inputs, Settings, Summary, TerminationReason};

/// The whole state of a run.
struct Tracer {
    seed: u64,
    now_ns: u64,
    stall_odds: u64,
    threads: BTreeMap<i32, Thread>,
    processes: BTreeMap<i32, Process>,
    /// The scheduled threads, ordered by when they resume.
    agenda: BTreeSet<(u64, i32)>,
    /// The process of the first guest, and its status once it has ended.
    first_pid: i32,
    first_status: Option<i32>,
    /// Watches the files for which threads wait, and the stand-ins that guests may close.
    poller: Epoll,
    descriptors: Descriptors,
    network: Network,
    interface: Option<interface::Interface>,
    breakpoints: breakpoints::Breakpoints,
    /// The threads that wait on futexes, the longest waiting first.
    waiters: Vec<Waiter>,
    timers: BTreeMap<TimerId, Timer>,
    entropy: BTreeMap<Host, ChaCha8Rng>,
    identities: FileIdentities,
    /// The absolute paths that guests have executed or opened on the machine.
    opened: BTreeSet<PathBuf>,
    refused_calls: BTreeSet<String>,
    long_spins: BTreeMap<Host, Failure>,
    page: SharedPage,
    vdso: Vdso,
    processor: Processor,
    trace: Trace,
    journal: Journal,
}

/// Serves one run. Fails if the run cannot begin.
pub(crate) fn serve() -> Result<Summary, Failure> {
    let settings: Settings =
        serde_json::from_str(&read_line()?).map_err(Failure::internal("read its settings"))?;
    let _processor = sandbox::claim_processor();

    // These files are opened first, because the sandbox makes the machine read-only.
    let trace = Trace::new(&settings).map_err(Failure::internal("open its trace"))?;
    let journal = Journal::new(&settings).map_err(Failure::internal("create its records"))?;
    sandbox::enter(&settings)?;
    Message::Ready.send().map_err(Failure::internal("reach the controller"))?;
    read_line()?;

    let mut tracer = Tracer::new(&settings, trace, journal)?;
    let ending = tracer.start(&settings).and_then(|()| tracer.run(settings.stop_at_ns));
    Ok(tracer.finish(&settings, ending))
}

/// Reads a line from the controller. The end of the pipe is an error: the controller has died.
fn read_line() -> Result<String, Failure> {
    let mut line = String::new();
    match io::stdin().lock().read_line(&mut line) {
        Ok(1..) => Ok(line),
        _ => Err(Failure::Internal("the controller is gone".to_owned())),
    }
}

impl Tracer {
    fn new(settings: &Settings, trace: Trace, journal: Journal) -> Result<Self, Failure> {
        Ok(Self {
            seed: settings.seed,
            now_ns: START_NS,
            stall_odds: schedule::stall_odds(settings.seed),
            threads: BTreeMap::new(),
            processes: BTreeMap::new(),
            agenda: BTreeSet::new(),
            first_pid: 0,
            first_status: None,
            poller: Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)
                .map_err(Failure::internal("create an epoll instance"))?,
            descriptors: Descriptors::new().map_err(Failure::internal("create a socket"))?,
            network: Network::new(settings.seed),
            interface: None,
            breakpoints: breakpoints::Breakpoints::new(&settings.breakpoints),
            waiters: Vec::new(),
            timers: BTreeMap::new(),
            entropy: BTreeMap::new(),
            identities: FileIdentities::new().map_err(Failure::internal("inspect its mounts"))?,
            opened: BTreeSet::new(),
            refused_calls: BTreeSet::new(),
            long_spins: BTreeMap::new(),
            page: SharedPage::new(wall_offset_ns(settings.start_date_s))
                .map_err(Failure::unavailable("create shared memory"))?,
            vdso: Vdso::new().map_err(Failure::unavailable("read the vDSO"))?,
            processor: Processor::default(),
            trace,
            journal,
        })
    }

    /// Starts the first guest, which is then stopped at its `execve`.
    fn start(&mut self, settings: &Settings) -> Result<(), Failure> {
        self.identities.overlay_device = sandbox::mount_private_copy(&settings.working_directory).ok();
        if self.identities.overlay_device.is_none() {
            self.refused_calls.insert("writes to the working directory".to_owned());
        }
        self.first_pid = sandbox::start_first_guest(settings)?;
        self.adopt_first(self.first_pid)?;
        watchdog::start()
    }

    /// Ends all guests, and completes the records.
    fn finish(mut self, settings: &Settings, ending: Result<TerminationReason, Failure>) -> Summary {
        life::kill_all();
        let ending = ending.and_then(|ending| {
            sandbox::check_space()?;
            if self.identities.overlay_device.is_some() {
                sandbox::unmount_private_copy(&settings.working_directory)?;
            }
            self.journal.flush()?;
            self.trace.finish(&ending, self.now_ns)?;
            Ok(ending)
        });

        self.opened.retain(|path| self.identities.is_of_machine(path));
        let inputs =
            Inputs { hides_random_instructions: self.processor.traps_cpuid, ..Inputs::new(&self.opened) };
        Summary {
            ending: ending.unwrap_or_else(TerminationReason::Failed),
            calls: self.trace.calls,
            digest: self.trace.digest,
            elapsed_ns: self.now_ns - START_NS,
            stall_odds: self.stall_odds,
            inputs: Box::new(inputs),
            refused_calls: self.refused_calls.into_iter().collect(),
            long_spins: self.long_spins.into_values().collect(),
        }
    }

    /// The next random bytes of a host.
    fn random_bytes(&mut self, host: Host, length: usize) -> Vec<u8> {
        let rng =
            self.entropy.entry(host).or_insert_with(|| random::stream(self.seed, Purpose::Entropy(host)));
        let mut bytes = vec![0; length];
        rng.fill_bytes(&mut bytes);
        bytes
    }

    /// Describes a thread for a message.
    fn guest(&self, tid: i32) -> Guest {
        let process = self.threads.get(&tid).and_then(|thread| self.processes.get(&thread.pid));
        match process {
            Some(process) => Guest { program: process.program.clone(), host: process.host, thread: tid },
            None => Guest { program: "an exited program".to_owned(), host: Host::FIRST, thread: tid },
        }
    }
}
