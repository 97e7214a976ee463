//! One run. turmoil runs all hosts for one tick, and between its steps the test invokes operations, moves packets and injects faults.

mod blame;
mod calls;
mod clients;
mod engine;
mod nemesis;
mod network;
mod nodes;
mod status;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::ManuallyDrop;
use std::time::{Duration, SystemTime};

use blame::Blame;
use clients::Clients;
use nemesis::Faults;
use network::Network;
use nodes::Host;
use ordalia::generator::Workload;
use ordalia::history::{Event, nanos};
use ordalia::node::{Group, NodeId};
use ordalia_sim::{Happened, SimRun, SimSettings, TraceEvent, Watch};
use status::Statuses;

use crate::{Service, sandbox, simulator};

/// The virtual time of one step. No packet is faster. Half of it would nearly double the cost of a quiet cluster.
const TICK: Duration = Duration::from_millis(2);

/// The name of the host of all clients.
const CLIENTS: &str = "clients";

/// Why a run says nothing about the system.
type Result<T = ()> = std::result::Result<T, String>;

/// Simulates one test. The caller has set up the [`sandbox`].
pub(crate) fn run<S: Service>(
    settings: &SimSettings,
    workload: Box<dyn Workload>,
    watch: Watch,
) -> Result<SimRun> {
    // The process ends after the run. Dropping the hosts would only run more of the service's code.
    ManuallyDrop::new(Cluster::new::<S>(settings, workload.as_ref(), watch)).run()
}

/// The hosts of turmoil, with the clients and faults of a test.
struct Cluster<'a> {
    sim: turmoil::Sim<'static>,
    settings: &'a SimSettings,
    workload: &'a dyn Workload,
    groups: Vec<Group>,
    election_timeout: Option<Duration>,
    hosts: Vec<Host>,
    network: Network,
    clients: Clients<'a>,
    blame: Blame,
    statuses: Statuses,
    faults: Faults,
    log: Log,
}

impl<'a> Cluster<'a> {
    fn new<S: Service>(settings: &'a SimSettings, workload: &'a dyn Workload, watch: Watch) -> Self {
        let mut sim = simulation(settings);
        let nodes = NodeId::all(settings.nodes);
        let hosts = nodes.iter().map(|id| Host::add::<S>(&mut sim, *id, settings)).collect();
        let statuses = Statuses::new(&nodes);
        let (caller, calls) = calls::channel();
        let polled = statuses.clone();
        sim.client(CLIENTS, async move {
            polled.poll::<S>();
            calls.perform::<S>().await;
            Ok(())
        });
        let run = SimRun { info: settings.info(simulator::fault_model::<S>().assumes), ..SimRun::default() };
        Self {
            network: Network::new(&sim, settings),
            sim,
            settings,
            workload,
            groups: simulator::groups::<S>(settings.nodes),
            election_timeout: S::ELECTION_TIMEOUT,
            hosts,
            clients: Clients::new(settings, caller),
            blame: Blame::default(),
            statuses,
            faults: Faults::new(&settings.schedule),
            log: Log { run, watch, digest: DefaultHasher::new(), has_load_begun: false, closed_at: None },
        }
    }

    /// Advances the virtual time by one tick.
    fn step(&mut self) -> Result {
        self.network.deliver(&self.sim, &mut self.log);
        sandbox::step(&mut self.sim)?;
        self.log.run.effort.virtual_ns += nanos(TICK);
        self.log.run.effort.events += 1;
        self.notice_deaths()?;
        self.complete_operations();
        self.sample_status();
        self.wake_faults();
        Ok(())
    }

    /// Takes steps until a condition holds, or a time is over.
    fn wait_until(&mut self, limit: Duration, holds: impl Fn(&Self) -> bool) -> Result {
        let end = self.sim.elapsed().saturating_add(limit);
        while !holds(self) && self.sim.elapsed() < end {
            self.step()?;
        }
        Ok(())
    }
}

fn simulation(settings: &SimSettings) -> turmoil::Sim<'static> {
    let mut builder = turmoil::Builder::new();
    builder
        .rng_seed(settings.seed)
        .epoch(SystemTime::UNIX_EPOCH + sandbox::EPOCH)
        .tick_duration(TICK)
        .simulation_duration(Duration::MAX)
        // After a cut, all that was held arrives at once. turmoil panics if a backlog overflows.
        .tcp_capacity(1 << 16)
        .udp_capacity(1 << 10)
        // A connection that was never established keeps its port for the whole run.
        .ephemeral_ports(20_000..=u16::MAX);
    let sync = settings.environment.sync;
    let min_latency = Duration::from_nanos(sync.least_ns);
    let spread = Duration::from_nanos(sync.spread_ns);
    builder.fs().io_latency().min_latency(min_latency).max_latency(min_latency + spread);
    builder.build()
}

/// The records of the run so far.
struct Log {
    run: SimRun,
    watch: Watch,
    digest: DefaultHasher,
    has_load_begun: bool,
    /// The numbers of events and of statuses at the end of the history, once it is closed.
    closed_at: Option<(usize, usize)>,
}

impl Log {
    /// Nanoseconds since the start of the simulation.
    fn now_ns(&self) -> u64 {
        self.run.effort.virtual_ns
    }

    /// Nanoseconds since the start of the load.
    fn load_ns(&self) -> u64 {
        self.now_ns() - self.run.load_start_ns
    }

    fn record(&mut self, event: Event) {
        let index = self.run.events.len() as u64;
        let time = self.load_ns();
        self.run.events.push(Event { index, time, ..event });
    }

    /// Adds an event to the trace. It is created only if the trace is kept.
    fn trace(&mut self, what: impl FnOnce() -> Happened) {
        if self.watch.trace {
            self.run.trace.push(TraceEvent { at: self.now_ns(), what: what() });
        }
    }

    /// Adds something to the checksum of the run, with the time.
    fn digest(&mut self, what: impl Hash) {
        (self.now_ns(), what).hash(&mut self.digest);
    }

    /// Takes the records, without what came after the end of the history.
    fn take(&mut self) -> SimRun {
        if let Some((events, statuses)) = self.closed_at {
            self.run.events.truncate(events);
            self.run.status.truncate(statuses);
        }
        SimRun { digest: self.digest.finish(), ..std::mem::take(&mut self.run) }
    }
}
