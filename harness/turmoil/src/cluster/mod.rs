//! One run. turmoil runs all hosts for one tick, and between its steps the test invokes operations, moves packets and injects faults.

mod blame;
mod bypass;
mod calls;
mod clients;
mod engine;
mod host;
mod log;
mod nemesis;
mod network;
mod nodes;
mod open;
mod retries;
mod status;

use std::mem::ManuallyDrop;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use blame::Blame;
use calls::CLIENTS;
use clients::Clients;
use host::Host;
use log::{Log, TICK};
use nemesis::Faults;
use network::Network;
use ordalia::generator::Workload;
use ordalia::history::nanos;
use ordalia::node::{NodeGroup, NodeId};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings};
use status::Statuses;

use crate::{Service, sandbox, service};

/// Why a run says nothing about the system.
type Result<T = ()> = std::result::Result<T, ClusterError>;

/// Why a simulation ended without a verdict.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClusterError {
    /// The service's nodes cannot run in the simulator, even without faults.
    #[error("{0}")]
    Node(String),
    /// The service's client panicked, or never worked.
    #[error("{0}")]
    Client(String),
    /// The service uses files that turmoil may corrupt.
    #[error(
        "{node} created {} with the turmoil crate's own file system, which corrupts files that are renamed or \
         removed. Import ordalia_turmoil::turmoil::fs in place of turmoil::fs.",
        path.display()
    )]
    Bypass { node: NodeId, path: PathBuf },
    /// Turmoil could not advance the simulation.
    #[error("turmoil failed: {0}")]
    Turmoil(#[source] Box<dyn std::error::Error>),
}

/// Simulates one test. The caller has set up the [`sandbox`].
pub(crate) fn run<S: Service>(
    settings: &SimSettings,
    workload: Box<dyn Workload>,
    recording: RecordingOptions,
) -> Result<SimRun> {
    // The process ends after the run. Dropping the hosts would only run more of the service's code.
    ManuallyDrop::new(Cluster::new::<S>(settings, workload.as_ref(), recording)).run()
}

/// The hosts of turmoil, with the clients and faults of a test.
struct Cluster<'a> {
    sim: turmoil::Sim<'static>,
    settings: &'a SimSettings,
    workload: &'a dyn Workload,
    groups: Vec<NodeGroup>,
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
    fn new<S: Service>(
        settings: &'a SimSettings,
        workload: &'a dyn Workload,
        recording: RecordingOptions,
    ) -> Self {
        let mut sim = simulation(settings);
        let nodes = NodeId::all(settings.nodes());
        let hosts = nodes.iter().map(|id| Host::add::<S>(&mut sim, *id, settings)).collect();
        let statuses = Statuses::new(&nodes);
        let (caller, calls) = calls::channel();
        let polled = statuses.clone();
        sim.client(CLIENTS, async move {
            polled.poll::<S>();
            calls.perform::<S>().await;
            Ok(())
        });
        let run = SimRun { info: settings.info(service::fault_model::<S>().assumes), ..SimRun::default() };
        Self {
            network: Network::new(&sim, settings),
            sim,
            settings,
            workload,
            groups: service::groups::<S>(settings.nodes()),
            election_timeout: S::ELECTION_TIMEOUT,
            hosts,
            clients: Clients::new(settings, caller),
            blame: Blame::default(),
            statuses,
            faults: Faults::new(&settings.schedule),
            log: Log::new(run, recording),
        }
    }

    /// Advances the virtual time by one tick.
    fn step(&mut self) -> Result {
        self.network.deliver(&self.sim, &mut self.log);
        sandbox::step(&mut self.sim).map_err(ClusterError::Turmoil)?;
        self.log.run.effort.virtual_ns += nanos(TICK);
        self.log.run.effort.events += 1;
        self.notice_deaths()?;
        self.complete_operations();
        self.statuses.sample(&mut self.log);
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
    let min_latency = Duration::from_nanos(sync.min_ns);
    let spread = Duration::from_nanos(sync.spread_ns);
    builder.fs().io_latency().min_latency(min_latency).max_latency(min_latency + spread);
    builder.build()
}
