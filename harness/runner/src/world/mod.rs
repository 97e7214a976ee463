//! The running cluster: a test's processes and network.

mod capture;
pub(crate) mod cluster_network;
mod compaction;
mod damages;
mod deaths;
mod disks;
pub(crate) mod events;
mod followers;
mod hazards;
pub(crate) mod heal;
mod hints;
pub(crate) mod holds;
pub(crate) mod kept;
pub(crate) mod live;
pub(crate) mod monitor;
mod output;
mod reports;
pub(crate) mod signals;
pub(crate) mod stability;
mod start_limit;
mod states;
pub(crate) mod trigger_events;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use ordalia_deterministic::Host;
use ordalia_driver::FollowerCapabilities;
use ordalia_nemesis::{ClusterView, Version};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_store::record::{DiskTotals, LinkTotals, Redactor, RunDirectory, inherited_secrets};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use crate::blame::stopped::StoppedNodes;
use crate::network::{ClientProxies, Network, TrafficCapture};
use crate::placement::{
    LaunchHook, LaunchSpec, MachineRequest, Placement, PlacementError, Site, StartEvidence,
};
use crate::target::{
    CachedConnection, ClientKind, CompanionHandle, NodeEnvironment, Target, TargetError, TargetInfo,
};
use crate::world::cluster_network::{ClusterNetwork, needs_client_proxies};
use crate::world::damages::DamageTracker;
use crate::world::deaths::Deaths;
use crate::world::disks::DiskCounts;
use crate::world::followers::Followers;
use crate::world::holds::Holds;
use crate::world::output::OutputDirectory;
use crate::world::signals::LoadSignal;
use crate::world::trigger_events::TriggerEvents;
use crate::{NotReadyReason, RunError, TestSettings, lock};

/// The default polling interval.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The delay before restarting a node that exited during cluster startup.
const RESTART_DELAY: Duration = Duration::from_millis(500);

/// The timeout of a status request in a readiness check.
const STATUS_TIMEOUT: Duration = Duration::from_millis(300);

/// The exit status of a node that panicked, which is the same as for any Rust program.
pub const PANICKED: u8 = 101;

/// A test's processes and network. Dropping it terminates all of them.
pub(crate) struct World<'t> {
    pub(crate) target: &'t dyn Target,
    /// The target's description, with its fault list restricted to those that this test can inject.
    pub(crate) info: TargetInfo,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) addresses: BTreeMap<NodeId, SocketAddr>,
    pub(crate) groups: Vec<NodeGroup>,
    /// The addresses of the nodes that elect the main leader.
    pub(crate) electing: BTreeMap<NodeId, SocketAddr>,
    /// The nodes that serve clients.
    pub(crate) for_clients: Vec<NodeId>,
    pub(crate) network: Arc<dyn Network>,
    /// The proxies between the clients and the nodes, and whether the current test's clients use them.
    client_proxies: Option<ClientProxies>,
    uses_client_proxies: bool,
    /// The number of earlier tests on this cluster, and what its links have carried in them.
    pub(crate) earlier_tests: usize,
    earlier_totals: Vec<LinkTotals>,
    pub(crate) traffic: TrafficCapture,
    /// Whether `traffic` includes the links between nodes.
    pub(crate) has_peer_traffic: bool,
    pub(crate) stopped: StoppedNodes,
    /// The first configuration error that prevents the clients or faults from working. Setting it aborts the run.
    pub(crate) config_error: OnceLock<String>,
    pub(crate) disks: DiskCounts,
    pub(crate) damages: DamageTracker,
    pub(crate) holds: Holds,
    /// The number of faults that are currently pausing the load.
    pub(crate) load_pauses: watch::Sender<usize>,
    /// The latest instruction from the fault injector to the clients.
    pub(crate) load_signals: watch::Sender<LoadSignal>,
    /// Makes the monitor poll the nodes immediately.
    pub(crate) early_poll: Notify,
    pub(crate) trigger_events: TriggerEvents,
    pub(crate) followers: Mutex<Followers>,
    deaths: Deaths,
    has_seen_compaction: AtomicBool,
    /// Whether any node has become ready with the new version.
    new_version_works: AtomicBool,
    seed: u64,
    /// Whether the plan connects the nodes without proxies or a router.
    is_direct: bool,
    /// Whether this process is running inside the deterministic engine.
    pub(crate) is_guest: bool,
    status_connections: Mutex<BTreeMap<NodeId, CachedConnection>>,
    /// The absolute path of each node's directory on its machine.
    pub(crate) directories: BTreeMap<NodeId, PathBuf>,
    /// The environment for each node's next launch.
    environments: Mutex<BTreeMap<NodeId, NodeEnvironment>>,
    /// Each node's initial launch spec. The data directory and log path do not change in later launches.
    pub(crate) launches: BTreeMap<NodeId, LaunchSpec>,
    /// The hooks that the injectors apply to every launch.
    pub(crate) launch_hooks: Vec<LaunchHook>,
    /// Whether each node runs under a supervisor.
    pub(crate) is_supervised: bool,
    /// The target's in-process helper, if any. It must be dropped before `placement`, because it may still save a log
    /// from a copied data directory that the placement deletes.
    _companion: Option<CompanionHandle>,
    pub(crate) placement: Arc<dyn Placement>,
    /// Redacts program output that is quoted in messages.
    pub(crate) redactor: Redactor,
    /// Dropped last, when all logs are complete.
    pub(crate) output: OutputDirectory,
}

/// Keeps the load paused until it is dropped.
pub(crate) struct LoadPause<'a>(&'a watch::Sender<usize>);

impl Drop for LoadPause<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

impl<'t> World<'t> {
    /// Reserves ports, opens the links and prepares the processes. Nothing is started yet.
    pub(crate) async fn new(
        target: &'t dyn Target,
        settings: &TestSettings,
        directory: &RunDirectory,
        service_url: Option<&str>,
    ) -> Result<Self, RunError> {
        let nodes = NodeId::all(settings.schedule.nodes);
        settings.check_consent(target, &[])?;
        // The controller builds the target for a guest: the engine's processes cannot write outside the run directory, a
        // compressed clock would show wrong file times, and a build must not replace the programs of other guests.
        if !settings.plan.is_deterministic() && !settings.plan.is_compressed() && settings.cluster.is_none() {
            target.setup().build(directory.root()).await.map_err(RunError::Target)?;
        }
        // Read the info after the build, which determines the files that remote hosts need.
        let mut info = target.info();
        info.data.foreign.push(directory.root().to_owned());
        let output = OutputDirectory::new(target, settings, directory)?;
        let records = nodes.iter().map(|node| (*node, output.node(*node))).collect();
        let opened = Box::pin(info.site.open(target, output.path(), &records)).await;
        let mut placement = opened.map_err(|error| output.abandon(target, directory, error))?;
        let cluster_network = ClusterNetwork::open(target, settings, placement.as_mut())?;
        let placement = Arc::<dyn Placement>::from(placement);
        let client_proxies = cluster_network.open_client_proxies(target, settings)?;
        let mut environments =
            environments(&cluster_network, records, placement.as_ref(), settings, directory, service_url);
        for environment in &mut environments {
            environment.client_proxy =
                client_proxies.as_ref().map(|proxies| proxies.address(environment.node));
        }
        let ClusterNetwork { addresses, network, .. } = cluster_network;
        let traffic = TrafficCapture::default();
        if let Some(proxies) = client_proxies.as_ref().filter(|_| settings.plan.capture) {
            proxies.capture(&traffic);
        }
        // Capture an existing cluster's traffic only on request, because it may contain other people's data.
        let may_capture = settings.plan.capture || !matches!(info.site, Site::Running(_));
        let has_peer_traffic = may_capture && network.capture(&traffic);
        let not_started = RunError::system("cannot start the nodes' companion service");
        let companion = target
            .setup()
            .start_companion(&environments, Some(Arc::downgrade(&placement)))
            .map_err(not_started)?;
        let inherited = inherited_secrets(std::env::vars_os());
        let redactor = Redactor::new(target.inspector().secrets().into_iter().chain(inherited));
        let launches = environments
            .iter()
            .map(|environment| (environment.node, target.launch_spec(environment)))
            .collect();
        info.faults.retain(|kind| !(settings.plan.direct && kind.is_of_links()));

        let groups = target.layout().groups(settings.schedule.nodes);
        let electing = NodeGroup::electing(&groups).into_iter();
        let electing = electing.filter_map(|node| Some((node, *addresses.get(&node)?))).collect();
        let for_clients = NodeGroup::for_clients(&groups);
        let mut world = Self {
            target,
            info,
            groups,
            electing,
            stopped: StoppedNodes::new(target, &for_clients),
            config_error: OnceLock::new(),
            for_clients,
            nodes,
            addresses,
            network,
            client_proxies,
            uses_client_proxies: false,
            earlier_tests: 0,
            earlier_totals: Vec::new(),
            traffic,
            has_peer_traffic,
            disks: DiskCounts::default(),
            damages: DamageTracker::default(),
            holds: Holds::default(),
            load_pauses: watch::Sender::new(0),
            load_signals: watch::Sender::new(LoadSignal::Audit),
            early_poll: Notify::new(),
            trigger_events: TriggerEvents::default(),
            followers: Mutex::default(),
            deaths: Deaths::default(),
            has_seen_compaction: AtomicBool::default(),
            new_version_works: AtomicBool::new(false),
            seed: settings.seed(),
            is_direct: settings.plan.direct,
            status_connections: Mutex::default(),
            is_guest: settings.plan.is_deterministic(),
            directories: environments
                .iter()
                .map(|environment| (environment.node, environment.log.with_file_name("")))
                .collect(),
            launches,
            environments: Mutex::new(
                environments.into_iter().map(|environment| (environment.node, environment)).collect(),
            ),
            launch_hooks: Vec::new(),
            is_supervised: false,
            placement,
            _companion: companion,
            redactor,
            output,
        };
        world.begin_test(settings, directory)?;
        world.claim_data(settings).await?;
        Ok(world)
    }

    /// Prepares the network for a test, and directs the records to its run.
    fn begin_test(&mut self, settings: &TestSettings, run: &RunDirectory) -> Result<(), RunError> {
        self.output.publish(run, &self.redactor)?;
        self.seed = settings.seed();
        self.uses_client_proxies = needs_client_proxies(self.target, settings);
        self.network.equip(&settings.schedule, self.seed).map_err(|why| RunError::Settings(why.to_string()))
    }

    /// Returns each link's traffic in the current test, or nothing if the network does not count messages.
    pub(crate) fn link_totals(&self) -> Vec<LinkTotals> {
        let mut totals = self.network.totals();
        for (total, earlier) in totals.iter_mut().zip(&self.earlier_totals) {
            total.subtract(earlier);
        }
        totals
    }

    /// Stops the clients from invoking new operations. Operations in flight complete as usual.
    pub(crate) fn pause_load(&self) -> LoadPause<'_> {
        self.load_pauses.send_modify(|count| *count += 1);
        LoadPause(&self.load_pauses)
    }

    /// The proxies through which the workload's clients connect, if a client fault or the traffic capture needs them.
    pub(crate) fn client_proxies(&self) -> Option<&ClientProxies> {
        self.client_proxies.as_ref().filter(|_| self.uses_client_proxies)
    }

    /// The address at which the workload's clients reach a node.
    pub(crate) fn client_address(&self, node: NodeId) -> SocketAddr {
        self.client_proxies().map_or(self.addresses[&node], |proxies| proxies.address(node))
    }

    /// Tells the proxies that a node may have opened or closed its port.
    pub(crate) fn refresh_port(&self, node: NodeId) {
        self.network.refresh_port(node);
        if let Some(proxies) = &self.client_proxies {
            proxies.refresh_port(node);
        }
    }

    /// Modifies a launch spec so that its processes run in a node's network.
    pub(crate) fn join_network(&self, node: NodeId, launch: &mut LaunchSpec) {
        self.network.amend(node, launch);
        if self.is_guest {
            launch.env.insert(Host::VARIABLE.to_owned(), node.number().to_string());
        }
    }

    /// Runs the target's commands that clear the state of earlier tests.
    pub(crate) async fn reset(&self) -> Result<(), RunError> {
        self.target.setup().reset().await.map_err(RunError::Target)?;
        self.note_reset().await
    }

    /// Starts all nodes and waits until they are ready. Then waits a limited time for them to agree on a leader.
    pub(crate) async fn start(&self) -> Result<(), RunError> {
        for stage in self.target.layout().start_order(self.nodes.len() as u16) {
            for node in &stage {
                self.start_node(*node).await?;
            }
            for node in stage {
                match self.wait_first_ready(node).await {
                    Err(RunError::NotReady {
                        node,
                        why: NotReadyReason::TimedOut { limit, mut last_seen },
                        log_tail,
                    }) => {
                        // Add the proxy hint, because some nodes become ready only once they have recognized their
                        // peers.
                        if let Some(hint) = self.proxy_hint() {
                            last_seen = format!("{last_seen} ({hint})");
                        }
                        let error = RunError::NotReady {
                            node,
                            why: NotReadyReason::TimedOut { limit, last_seen },
                            log_tail,
                        };
                        return Err(self.explain(error).await);
                    }
                    outcome => outcome.map_err(|error| self.with_supervisor_hint(error))?,
                }
            }
        }
        self.target.setup().set_up().await.map_err(RunError::Target)?;
        let begun = Instant::now();
        // Continue even if no leader emerges. That is a finding about the system, not a test error.
        while !self.is_settled().await && begun.elapsed() < TestSettings::SETTLE_LIMIT {
            sleep(POLL_INTERVAL).await;
        }
        self.wait_healthy(begun).await?;
        if self.is_supervised {
            for &node in &self.nodes {
                let declared = self.placement.send_request(node, MachineRequest::EndFirstStart).await;
                declared.map_err(RunError::system("cannot reach a supervisor"))?;
            }
        }
        Ok(())
    }

    /// Waits until a node is ready for the first time. A node that relies on a watchdog may exit until its dependencies
    /// are available, so it is restarted.
    async fn wait_first_ready(&self, node: NodeId) -> Result<(), RunError> {
        let begun = Instant::now();
        loop {
            let outcome = self.wait_ready(node).await;
            let may_retry = self.info.has_watchdog && begun.elapsed() < self.info.timing.start;
            if outcome.is_ok() || !may_retry || !self.nodes.iter().any(|node| self.has_died(*node)) {
                return outcome;
            }
            sleep(RESTART_DELAY).await;
            // Restart every exited node, because this one may be waiting for a peer.
            for &dead in &self.nodes {
                if self.has_died(dead) {
                    self.start_node(dead).await?;
                }
            }
        }
    }

    /// Returns the requests that followers served before the first fault, and so must serve at the end of the run.
    pub(crate) fn follower_service(&self) -> FollowerCapabilities {
        if !self.info.infers_follower_service {
            return FollowerCapabilities::default();
        }
        lock(&self.followers).service(&self.for_clients)
    }

    /// Returns the seed for a fault's random choices on one node.
    pub(crate) fn seed_of(&self, fault: u64, node: NodeId) -> u64 {
        self.seed ^ fault.rotate_left(32) ^ u64::from(node.number()) << 16
    }

    /// Returns the environment for a node's next launch.
    pub(crate) fn environment(&self, node: NodeId) -> NodeEnvironment {
        lock(&self.environments)[&node].clone()
    }

    /// Returns a node's next launch spec, before any launch hooks are applied.
    pub(crate) fn launch(&self, node: NodeId) -> LaunchSpec {
        self.target.launch_spec(&self.environment(node))
    }

    /// Replaces a node's environment for all later launches.
    pub(crate) fn set_environment(&self, environment: NodeEnvironment) {
        lock(&self.environments).insert(environment.node, environment);
    }

    /// Starts a node's next incarnation without waiting for it to become ready.
    pub(crate) async fn start_node(&self, node: NodeId) -> Result<StartEvidence, PlacementError> {
        self.note_death(node).await;
        let mut launch = self.launch(node);
        for amend in &self.launch_hooks {
            amend(node, &mut launch);
        }
        self.join_network(node, &mut launch);
        tracing::info!("starting {node}: {}", launch.command_line());
        let (evidence, pipes) = self.placement.start(node, &launch).await?;
        tracing::info!(
            "{node} has pid {}, and is expected to listen on {}",
            evidence.pid,
            self.addresses[&node]
        );
        self.deaths.note_start(node);
        self.refresh_port(node);
        lock(&self.status_connections).remove(&node);
        // Reapply active link faults to the new process. Ignore a failure if the node has already exited.
        if let Err(error) = self.network.follow_start(node).await
            && !self.dies_soon(node).await
            && self.placement.pid(node).is_some()
        {
            let why = TargetError::caused(format!("cannot reapply its link faults: {error}"), error);
            self.config_error.get_or_init(|| format!("{node}: {why}"));
            return Err(PlacementError::Failed { place: node.to_string(), why });
        }
        if let Some(pipes) = pipes {
            self.target.setup().attach(node, pipes);
        }
        Ok(evidence)
    }

    /// The last lines of a node's log, oldest first. If the log cannot be read, one line says so.
    pub(crate) async fn log_tail(&self, node: NodeId) -> Vec<String> {
        self.without_secrets(self.placement.log_tail(node, &self.launches[&node].log_file).await)
    }

    /// Redacts secrets from log lines.
    pub(crate) fn without_secrets(&self, lines: Vec<String>) -> Vec<String> {
        lines.into_iter().map(|line| self.redactor.redact(line)).collect()
    }

    /// Waits until the cluster-wide probes pass. Fails if a node exits or the startup timeout expires.
    async fn wait_healthy(&self, begun: Instant) -> Result<(), RunError> {
        let mut limit = start_limit::StartLimit::new(self, begun);
        while let Err(why) = self.health().await {
            tracing::debug!("the cluster is not healthy: {why}");
            for node in &self.nodes {
                if let Some(exit) = self.placement.try_exit(*node) {
                    return Err(self.not_ready(*node, NotReadyReason::Exited(exit)).await);
                }
            }
            if limit.reached(self).is_some() {
                let why = TargetError::Unavailable(self.describe_unhealthy(&why.to_string()));
                return Err(self.explain(RunError::Target(why)).await);
            }
            sleep(POLL_INTERVAL * 5).await;
        }
        Ok(())
    }

    /// Checks that the probes of the whole cluster pass, if the target has any.
    pub(crate) async fn health(&self) -> Result<(), TargetError> {
        let Some(probes) = self.target.probes() else { return Ok(()) };
        probes.health().await
    }

    /// Returns whether the node itself responds to a probe, or false if the target has no probes.
    pub(crate) async fn responds_to_probes(&self, node: NodeId) -> bool {
        let Some(probes) = self.target.probes() else { return false };
        probes.is_responding(node).await
    }

    /// Returns whether the nodes are external programs rather than built-in targets.
    pub(crate) fn is_external(&self) -> bool {
        self.nodes.iter().any(|node| self.target.inspector().client_kind(*node) != ClientKind::BuiltIn)
    }

    /// Fails if a remote node has recorded an event, because all history timestamps must come from the controller's
    /// clock.
    pub(crate) fn check_clocks(&self) -> Result<(), RunError> {
        let has_events = |environment: &&NodeEnvironment| {
            environment.host_directory.is_some() && environment.records.join(NodeEnvironment::EVENTS).exists()
        };
        let Some(node) =
            lock(&self.environments).values().find(has_events).map(|environment| environment.node)
        else {
            return Ok(());
        };
        let why = "timestamps operations with its host's clock, so they cannot be ordered in the history; \
             omit --hosts";
        Err(RunError::Settings(format!("{node} {why}")))
    }

    /// Fails if the placement has lost a node, or if the target or its clients have a protocol error.
    pub(crate) fn check_target(&self) -> Result<(), RunError> {
        self.placement.failure().map_or(Ok(()), Err)?;
        self.check_clocks()?;
        let error = self.target.inspector().protocol_error().or_else(|| self.config_error.get().cloned());
        error.map_or(Ok(()), |why| Err(RunError::Target(TargetError::Protocol(why))))
    }

    /// Returns whether the nodes agree on a leader. Also true if the target has probes and no node names a leader,
    /// because the probes then show whether the cluster works.
    pub(crate) async fn is_settled(&self) -> bool {
        let view = self.cluster_view().await;
        view.settled() || self.target.probes().is_some() && view.names_no_leader()
    }

    /// The current status of the nodes that elect the main leader.
    pub(crate) async fn cluster_view(&self) -> ClusterView {
        self.group_view(None, STATUS_TIMEOUT).await
    }

    /// Returns the status of the nodes that elect a group's leader (or the main leader), if they respond
    /// within `timeout`.
    pub(crate) async fn group_view(&self, group: Option<&str>, timeout: Duration) -> ClusterView {
        let electing = NodeGroup::electing_for(&self.groups, group);
        let mut addresses = self.addresses.clone();
        // Skip paused nodes. Waiting for them to time out would delay the result and inflate measured failover times.
        addresses.retain(|node, _| electing.contains(node) && !self.holds.is_paused(*node));

        let mut view = ClusterView::default();
        for node in electing {
            view.update(node, None);
        }
        for (node, report) in self.reports(&addresses, timeout).await {
            view.update(node, report.map(|report| report.status));
        }
        view
    }

    /// Waits until the node's latest process is ready. Also returns if another fault kills the node, since that fault
    /// will restart it.
    pub(crate) async fn wait_ready(&self, node: NodeId) -> Result<(), RunError> {
        let mut limit = start_limit::StartLimit::new(self, Instant::now());
        loop {
            self.check_target()?;
            let Err(last_seen) = self.is_ready(node).await else {
                tracing::info!("{node} is ready");
                self.refresh_port(node);
                if self.is_supervised {
                    let noted = self.placement.send_request(node, MachineRequest::NoteReady).await;
                    noted.map_err(RunError::system("cannot reach a supervisor"))?;
                }
                return Ok(());
            };
            tracing::debug!("{node} is not ready yet: {last_seen}");
            match self.placement.try_exit(node) {
                Some(exit) if exit.asked => return Ok(()),
                Some(exit) => return Err(self.not_ready(node, NotReadyReason::Exited(exit)).await),
                None => {}
            }
            if let Some(limit) = limit.reached(self) {
                tracing::warn!(
                    "{node} is still running: check the address that it listens on, or raise `start_timeout`"
                );
                let last_seen = last_seen.to_string();
                return Err(self.not_ready(node, NotReadyReason::TimedOut { limit, last_seen }).await);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn not_ready(&self, node: NodeId, why: NotReadyReason) -> RunError {
        let log_tail = self.log_tail(node).await;
        let error = match why {
            NotReadyReason::Exited(exit) if exit.code == Some(i32::from(PANICKED)) => {
                RunError::Panicked { node, log_tail }
            }
            why => RunError::NotReady { node, why, log_tail },
        };
        tracing::warn!("{error}");
        self.doubt_new_version(node, &error);
        error
    }

    /// Records that a node has started with the new version, which shows that its command is correct.
    pub(crate) fn trust_new_version(&self) {
        self.new_version_works.store(true, Relaxed);
    }

    /// Aborts the run if a node fails on a new version that has never worked, since the cause may be a
    /// misconfiguration.
    pub(crate) fn doubt_new_version(&self, node: NodeId, failure: &dyn Display) {
        let is_new = self.environment(node).version == Version::New;
        if is_new
            && !self.new_version_works.load(Relaxed)
            && !self.holds.is_excused(node)
            && !self.damages.has(node)
        {
            let doubt = "the new version never started successfully; either its command is incorrect or it \
                 rejects the old data";
            self.config_error
                .get_or_init(|| format!("{doubt}\ncommand: {}\n{failure}", self.launch(node).command_line()));
        }
    }

    /// Checks that the node's latest process is ready. The error explains why it is not.
    pub(crate) async fn is_ready(&self, node: NodeId) -> Result<(), TargetError> {
        self.probe_readiness(node).await.inspect(|()| self.deaths.note_ready(node))
    }

    async fn probe_readiness(&self, node: NodeId) -> Result<(), TargetError> {
        let Some(pid) = self.placement.pid(node) else {
            return Err(TargetError::Unavailable("it is down".to_owned()));
        };
        if let Some(probes) = self.target.probes() {
            return probes.ready(node).await;
        }
        match self.target.status(self.addresses[&node], STATUS_TIMEOUT).await?.pid {
            Some(other) if i64::from(other) != i64::from(pid) => Err(TargetError::Unavailable(format!(
                "process {other} is responding at its address, expected process {pid}"
            ))),
            _ => Ok(()),
        }
    }

    /// Returns each node's fsync count, or nothing if no node reports one. This polls the nodes, so they must still be
    /// running.
    pub(crate) async fn disk_totals(&self) -> Vec<DiskTotals> {
        let last = self.reports(&self.addresses, STATUS_TIMEOUT).await;
        for (node, report) in &last {
            if let Some(report) = report {
                self.disks.note(*node, report);
            }
        }
        let responded = |node: NodeId| last.iter().any(|(other, report)| *other == node && report.is_some());
        self.disks.totals(responded)
    }
}

/// Builds each node's environment.
fn environments(
    cluster_network: &ClusterNetwork,
    records: BTreeMap<NodeId, PathBuf>,
    placement: &dyn Placement,
    settings: &TestSettings,
    directory: &RunDirectory,
    service_url: Option<&str>,
) -> Vec<NodeEnvironment> {
    let token = format!("{:016x}", rand::random::<u64>());
    let environment = |(node, records)| NodeEnvironment {
        service_url: service_url.map(str::to_owned),
        token: token.clone(),
        allows_hazards: settings.allows_hazards,
        seed: settings.seed(),
        trace: directory.trace().path().to_owned(),
        ..NodeEnvironment::new(
            node,
            &cluster_network.addresses,
            &cluster_network.peers,
            records,
            placement.host_directory(node),
        )
    };
    records.into_iter().map(environment).collect()
}
