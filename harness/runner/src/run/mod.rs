//! Runs the phases of one test.

mod checking;
pub(crate) mod node_state;
pub(crate) mod observer;
pub(crate) mod rotation;
pub(crate) mod settings;
mod under_faults;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ordalia_generator::{Interpreter, Probe, Routing, SuspendedLoad, Workload, generators};
use ordalia_history::verdict::text::many;
use ordalia_nemesis::{FaultKind, Schedule, TimedFault};
use ordalia_store::plan::{Concurrency, Mode, TestPlan, unknown};
use ordalia_store::record::{
    HealInfo, NodeEventsInfo, NodeLog, Phase, PlacementKind, RunDirectory, RunInfo, TargetSettings,
    binary_checksum, is_optimised, merge_node_events, read_assertions, time_stamp, time_text, write_json,
};
use tokio::sync::watch;

use crate::blame::audit::Audit;
use crate::blame::stalls::StallMeter;
use crate::blame::timeouts::Timeouts;
use crate::load::Load;
use crate::load::clients::Clients;
use crate::recording::journal::Journal;
use crate::recording::logs::compact_logs;
use crate::run::observer::Observer;
use crate::service::{Server, ServiceEvents};
use crate::target::{Target, TargetInfo, Transport};
use crate::world::heal::heal;
use crate::world::monitor::{Monitor, SharedView, mark_logs};
use crate::world::wires::has_router;
use crate::world::{POLL_INTERVAL, World};
use crate::{LiveCheck, Recorder, RunError, TestSettings};

/// How long nodes may take to stop by themselves.
const STOP_GRACE: Duration = Duration::from_secs(2);

/// One test.
struct Test<'a> {
    target: &'a dyn Target,
    workload: &'a dyn Workload,
    settings: &'a TestSettings,
    observer: &'a dyn Observer,
    directory: RunDirectory,
    info: RunInfo,
    /// The schedule of the settings, fitted to the node that leads.
    schedule: Schedule,
    node_events: NodeEventsInfo,
    interrupt: watch::Receiver<bool>,
    live_check: Option<watch::Receiver<LiveCheck>>,
}

/// Runs one test against real processes and records it. For the verdict, call
/// [`judge_directory`](ordalia_store::record::judge_directory).
///
/// If the nodes get network namespaces, the calling thread stays in their network, so it should be a thread of its own.
///
/// With [`TestPlan::fail_fast`], the first violation ends the test: the faults end, and the nodes are stopped.
///
/// When `interrupt` becomes true, the load ends early. The test is still completed in order.
///
/// # Errors
/// Fails if the test could not be completed. Everything that was recorded before is in the directory.
pub async fn run_test(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
    observer: &dyn Observer,
    interrupt: watch::Receiver<bool>,
) -> Result<RunDirectory, RunError> {
    check_test(target, settings)?;
    let info = describe(target, settings);
    checking::check_fail_fast(&workload.checkers_for(&info.target.options), settings)?;
    workload.prepare().map_err(RunError::Target)?;
    let test = format!("{}.{}", info.target.name, info.workload);
    let directory = RunDirectory::create(&settings.results, &test, &time_stamp(), settings.seed())?;
    observer.directory(directory.root());
    if let Some(placed) = &info.placed {
        observer.note(&placed.to_string());
    }
    for note in target.info().site.notes() {
        observer.note(&note);
    }
    not_drawn(&info, settings).inspect(|note| observer.note(note));
    if crate::faults::keeps_names(&settings.schedule, &target.info().data) {
        observer.note(
            "not tested, because the target file turns it off: the loss of unsynced names in directories",
        );
    }
    directory.write_info(&info)?;
    write_json(&directory.schedule(), &settings.schedule)?;
    let node_events = NodeEventsInfo::default();
    let mut test = Test {
        target,
        workload,
        settings,
        observer,
        directory,
        info,
        schedule: settings.schedule.clone(),
        node_events,
        interrupt,
        live_check: None,
    };
    let outcome = test.run().await;
    if let Err(error) = &outcome {
        test.info.ended_early = Some(error.to_string());
    }
    // Report the first error: it may have caused the second.
    let written = test.directory.write_info(&test.info);
    let compacted = compact_logs(&test.directory, test.info.nodes);
    outcome?;
    written.and(compacted)?;
    Ok(test.directory)
}

impl Test<'_> {
    /// Runs the test, from the start of the cluster to its end.
    async fn run(&mut self) -> Result<(), RunError> {
        self.observer.phase(if self.is_adopted() {
            "connecting to the cluster"
        } else {
            "starting the cluster"
        });
        let events = ServiceEvents::default();
        let service = self.start_service(&events).await?;
        let url = service.as_ref().map(|server| format!("http://{}", server.address()));
        let mut world = World::new(self.target, self.settings, &self.directory, url.as_deref()).await?;
        let outcome = Box::pin(self.run_in(&mut world, service, &events)).await;
        // What is left elsewhere changes nothing that was recorded.
        if let Err(error) = world.placement.release().await {
            self.observer.note(&error.to_string());
        }
        outcome
    }

    /// Whether the system was already running, and belongs to somebody else.
    fn is_adopted(&self) -> bool {
        self.info.placed.as_ref().is_some_and(|placed| placed.kind == PlacementKind::Running)
    }

    /// Starts the nodes of a world, runs the phases, and stops the nodes.
    async fn run_in(
        &mut self,
        world: &mut World<'_>,
        service: Option<Server>,
        events: &ServiceEvents,
    ) -> Result<(), RunError> {
        crate::faults::prepare(world, &self.settings.schedule).await?;
        match world.start().await {
            Err(RunError::Unresponsive(logs)) => return self.end_without_load(logs),
            started => started?,
        }
        crate::faults::check_cluster(world, &self.settings.schedule).await?;
        self.fit_schedule(world).await?;
        let path = self.directory.history().path().to_owned();
        let recorder = Arc::new(Recorder::create(&path).map_err(recording(&path))?);
        let stalls = StallMeter::start(&recorder);
        self.node_events.load_start_ns = ordalia_host::monotonic_ns().saturating_sub(recorder.now_ns());
        write_json(&self.directory.node_events_json(), &self.node_events)?;
        events.begin(&recorder);
        self.start_live_check(&path)?;
        let outcome = self.run_phases(world, &recorder).await;
        self.info.live_violation = self.live_check.take().and_then(|check| check.borrow().violation.clone());
        self.info.stalls = stalls.finish();
        self.info.survivors = world.stopped.survivors();
        self.info.damaged = world.damaged_nodes();
        self.info.interference = world.interference().await;
        recorder.sync().map_err(recording(&path))?;
        for death in world.deaths(recorder.start()).await {
            if world.is_restart_expected(&death) {
                self.info.restarts.push(death);
            } else {
                self.info.deaths.push(death);
            }
        }
        if !self.info.restarts.is_empty() {
            self.observer.note(&format!(
                "the watchdog restarted nodes after {}",
                many(self.info.restarts.len(), "exit")
            ));
        }
        self.observer.phase(if self.is_adopted() {
            "leaving the cluster as it is"
        } else {
            "stopping the cluster"
        });
        if self.node_events.end_ns.is_none() {
            self.end_records(world, &recorder).await?;
        }
        world.placement.stop_all(STOP_GRACE).await?;
        world.check_clocks()?;
        drop(service);
        recorder.sync().map_err(recording(&path))?;
        merge_node_events(&self.directory, &self.info.deaths)?;
        let (assertions, violated) = read_assertions(&self.directory, self.info.nodes, recorder.now_ns())?;
        self.info.assertions = assertions;
        self.info.findings.extend(violated);
        outcome
    }

    /// Fits a schedule that assumes a leader to the node that leads.
    async fn fit_schedule(&mut self, world: &World<'_>) -> Result<(), RunError> {
        let Some(assumed) = self.schedule.leader else { return Ok(()) };
        match world.cluster_view().await.roles().leader.filter(|_| world.electing.contains_key(&assumed)) {
            Some(leader) => self.schedule = self.schedule.led_by(Some(leader)),
            None => self
                .observer
                .note(&format!("the faults take {assumed} for the leader, but no node can take its place")),
        }
        Ok(write_json(&self.directory.schedule(), &self.schedule)?)
    }

    /// Records a run whose nodes never answered, so that it gets a verdict and a report.
    fn end_without_load(&mut self, unresponsive: Vec<NodeLog>) -> Result<(), RunError> {
        self.info.unresponsive = unresponsive;
        self.info.ended_early = Some(NodeLog::UNRESPONSIVE.to_owned());
        let history = self.directory.history().path().to_owned();
        let faults = self.directory.faults().path().to_owned();
        let recorder = Arc::new(Recorder::create(&history).map_err(recording(&history))?);
        Journal::create(&faults, recorder).map(drop).map_err(recording(&faults))
    }

    /// Ends the history, and records the totals of the messages, links and disks for the same time.
    async fn end_records(&mut self, world: &World<'_>, recorder: &Recorder) -> Result<(), RunError> {
        self.node_events.end_ns = Some(recorder.close());
        write_json(&self.directory.node_events_json(), &self.node_events)?;
        self.info.traffic = self.target.inspector().traffic();
        write_json(&self.directory.links(), &world.network.totals())?;
        let disks = world.disk_totals().await;
        if !disks.is_empty() {
            write_json(&self.directory.disks(), &disks)?;
        }
        Ok(())
    }

    /// Starts the external service, if the target has one.
    async fn start_service(&self, events: &ServiceEvents) -> Result<Option<Server>, RunError> {
        let seed = self.settings.seed();
        let failed = RunError::system("the external service cannot be started");
        let store = self.directory.root().join("store");
        let service = self.target.setup().external_service(seed, &store).await.map_err(failed)?;
        let Some(service) = service else { return Ok(None) };
        Server::start(service, seed, events.clone()).await.map(Some).map_err(failed)
    }

    /// Runs the load with faults, the heal, the final phase and the probe, while the nodes are monitored.
    async fn run_phases(&mut self, world: &World<'_>, recorder: &Arc<Recorder>) -> Result<(), RunError> {
        let counts = RefCell::default();
        let view = SharedView::default();
        let threads = self.settings.threads();
        let timeout = self.settings.plan.real_client_timeout();
        let mut load = Load {
            world,
            view: &view,
            workload: self.workload,
            recorder,
            counts: &counts,
            interpreter: Interpreter::new(threads),
            clients: Clients::start(world, threads, timeout),
            routing: Routing::new(world.for_clients.clone(), threads),
            audit: Audit::new(world),
            timeouts: Timeouts::new(timeout),
            invoked: 0,
            aimed: 0,
            final_reads: None,
        };
        let path = self.directory.status().path().to_owned();
        let mut monitor = Monitor::new(world, &view, recorder, &path).map_err(recording(&path))?;
        let directory = self.directory.clone();
        let workload = self.workload;
        tokio::select! {
            Err(error) = mark_logs(world, recorder, &directory) => Err(recording(directory.root())(error)),
            Err(error) = monitor.watch() => Err(recording(&path)(error)),
            never = world.probe_stopped() => match never {},
            never = crate::faults::watchdog(world) => match never {},
            outcome = wait_for_mistake(world, workload) => outcome,
            outcome = self.phases(world, &mut load, &view) => outcome.and_then(|()| check_programs(world, workload)),
        }?;
        // A run can end between two polls, just after the last fault has brought a new leader.
        monitor.poll().await.map_err(recording(&path))
    }

    async fn phases(
        &mut self,
        world: &World<'_>,
        load: &mut Load<'_>,
        view: &SharedView,
    ) -> Result<(), RunError> {
        let recorder = Arc::clone(load.recorder);
        self.observer.phase("load and faults");
        let flow = self.load_under_faults(world, load, view).await?;
        if *self.interrupt.borrow() {
            self.info.ended_early = Some("it was interrupted".to_owned());
        }
        self.end_phase("load", 0, &recorder);
        load.audit.end_load();
        world.check_target()?;
        if flow.is_break() {
            // All faults have ended. Whether the cluster recovers would not change the verdict.
            self.info.findings.extend(self.target.inspector().findings());
            return Ok(());
        }
        let suspended = load.interpreter.suspend(recorder.now_ns());

        self.observer.phase("healing");
        let begun = recorder.now_ns();
        self.info.heal = Some(self.heal(world).await?);
        if self.workload.converges() {
            tokio::time::sleep(world.info.timing.settle).await;
        }
        self.end_phase("heal", begun, &recorder);

        self.observer.phase("final phase");
        let begun = recorder.now_ns();
        self.info.reads_aimed = self.settings.plan.aimed_reads.then_some(load.aimed);
        let invoked = load.invoked;
        self.run_final_phase(load, invoked).await?;
        if self.settings.plan.leaders_in_turn && self.has_recovered() {
            Box::pin(self.lead_in_turn(world, load, invoked)).await?;
        }
        self.end_phase(Phase::FINAL, begun, &recorder);
        load.audit.end_final_phase();
        world.check_target()?;
        // The target counts requests too, and the probe and the retries are not part of the test.
        self.info.findings.extend(self.target.inspector().findings());
        self.end_records(world, &recorder).await?;
        self.record_states(world).await;
        if let Some(suspended) = suspended {
            self.probe(world, load, suspended).await?;
        }
        self.retry_timeouts(world, &mut load.timeouts).await;
        Ok(())
    }

    async fn record_states(&mut self, world: &World<'_>) {
        let (states, error) = world.states().await;
        error.as_ref().inspect(|error| self.observer.note(error));
        self.info.states = states;
        self.info.state_error = error;
    }

    /// Finds out whether the nodes that timed out are slow, or hang. Built-in nodes are left alone, because they could add the
    /// effect of a repeated request to the history.
    async fn retry_timeouts(&mut self, world: &World<'_>, timeouts: &mut Timeouts) {
        if world.is_external() && self.info.ended_early.is_none() {
            self.info.retries = timeouts.retry(world, self.settings.plan.liveness()).await;
        }
        if !timeouts.has_answers {
            self.info.unresponsive = world.unresponsive_to(&self.info.retries).await;
        }
    }

    /// Asks each node for each kind of operation, unless the run cannot be valid anyway.
    async fn probe<'a>(
        &mut self,
        world: &World<'_>,
        load: &mut Load<'a>,
        suspended: SuspendedLoad<'a>,
    ) -> Result<(), RunError> {
        if !self.has_recovered() || self.info.ended_early.is_some() || load.interpreter.got_no_answer() {
            return Ok(());
        }
        let limit_ns = u64::try_from(self.settings.plan.liveness().as_nanos()).unwrap_or(u64::MAX);
        let groups = world.target.layout().groups(self.info.nodes);
        if let Some(probe) = Probe::new(load.workload, suspended, &groups, |_| true, limit_ns) {
            self.observer.phase("asking each node");
            self.info.probe = load.probe(probe).await.map_err(recording(self.directory.history().path()))?;
        }
        Ok(())
    }

    fn has_recovered(&self) -> bool {
        self.info.heal.as_ref().is_some_and(|heal| heal.problems.is_empty())
    }

    /// Runs the final operations. A cluster that has recovered must answer them within the liveness limit. `invoked` is the
    /// number of operations of the load.
    async fn run_final_phase(&self, load: &mut Load<'_>, invoked: u64) -> Result<(), RunError> {
        let within = if self.has_recovered() { self.settings.plan.liveness() } else { Duration::ZERO };
        let within_ns = u64::try_from(within.as_nanos()).unwrap_or(u64::MAX);
        load.final_reads = self.settings.plan.leaders_in_turn.then(Default::default);
        let operations = generators::final_phase(load.workload, invoked, within_ns);
        // An interrupt does not end the final phase: without it the rest has little meaning.
        let (_sender, mut never) = watch::channel(false);
        let outcome = load.run(Box::new(operations), self.settings.final_limit(), &mut never).await;
        outcome.map_err(recording(self.directory.history().path()))
    }

    /// Heals all faults, and reports what did not recover.
    async fn heal(&self, world: &World<'_>) -> Result<HealInfo, RunError> {
        let healed = heal(world, self.settings.heal_limit()).await?;
        for problem in healed.problems.iter().chain(&healed.network_problems) {
            self.observer.note(&format!("after all faults were healed: {problem}"));
        }
        Ok(healed)
    }

    fn end_phase(&mut self, name: &str, start_ns: u64, recorder: &Recorder) {
        let end_ns = recorder.now_ns();
        self.info.phases.push(Phase { name: name.to_owned(), start_ns, end_ns });
    }
}

/// Converts an error of writing a file of the run.
fn recording(path: &Path) -> impl Fn(std::io::Error) -> RunError + use<> {
    let path = path.to_owned();
    move |source| RunError::Recording { path: path.clone(), source }
}

/// Checks the settings before anything is started.
///
/// # Errors
/// Fails if the settings are not possible with this target, or contradict each other.
pub fn check_test(target: &dyn Target, settings: &TestSettings) -> Result<(), RunError> {
    let wrong = |text: String| Err(RunError::Settings(text));
    let TargetInfo { settings: TargetSettings { name, .. }, faults, fault_model, .. } = target.info();
    let observed = Vec::from_iter(target.info().triggers().into_iter().map(|trigger| trigger.name));
    let results = std::path::absolute(&settings.results);
    if let Some(path) = results.ok().filter(|path| path.to_str().is_none()) {
        // Nodes get the paths of their files as text.
        return wrong(format!("expected a directory for results whose path is UTF-8, found {path:?}"));
    }
    let nodes = settings.schedule.nodes;
    let clients = settings.threads();
    if nodes == 0 || !(1..=Concurrency::MOST).contains(&clients) {
        let expected = format!("expected at least one node, and 1 to {} clients", Concurrency::MOST);
        return wrong(format!("{expected}, found {nodes} and {clients}"));
    }

    if let Some(hosts) =
        Some(settings.plan.hosts.len()).filter(|hosts| (1..usize::from(nodes)).contains(hosts))
    {
        return wrong(format!("--hosts: expected a host for each of the {nodes} nodes, found {hosts}"));
    }
    let fits = settings.schedule.check_fits(settings.plan.nodes.unwrap_or(nodes));
    fits.map_err(|error| RunError::Settings(error.to_string()))?;
    if settings.plan.leaders_in_turn {
        rotation::check_leaders_in_turn(target, nodes)
            .or_else(|why| wrong(format!("--leaders-in-turn: {why}")))?;
        if settings.plan.direct {
            return wrong("--leaders-in-turn: expected proxies, which --direct leaves out".to_owned());
        }
    }
    for fault in &settings.schedule.faults {
        let kind = fault.fault.kind();
        if !faults.contains(&kind) {
            return wrong(format!(
                "fault {} is a {} fault, which {name} does not support",
                fault.id,
                kind.name()
            ));
        }
        let is_observed =
            |name: &str| name == TimedFault::NEW_LEADER || observed.iter().any(|known| known == name);
        if let Some(trigger) = fault.triggers().find(|name| !is_observed(name)) {
            let is_simulated = TimedFault::SIMULATED_TRIGGERS.contains(&trigger)
                || fault_model.triggers.iter().any(|known| known.name == trigger);
            let why = match is_simulated {
                true => "this trigger cannot be observed in real processes; use the simulator: ordalia sim"
                    .to_owned(),
                false => unknown(
                    "trigger",
                    trigger,
                    observed.iter().map(String::as_str).chain([TimedFault::NEW_LEADER]),
                ),
            };
            return wrong(format!("fault {} waits for {trigger}: {why}", fault.id));
        }
        if settings.plan.direct && kind.is_of_links() {
            return wrong(format!(
                "fault {} is a {} fault, which needs proxies between the nodes",
                fault.id,
                kind.name()
            ));
        }
    }
    Ok(())
}

/// Fails if the programs of the user do not work as they must. That says nothing about the system.
fn check_programs(world: &World<'_>, workload: &dyn Workload) -> Result<(), RunError> {
    world.check_target()?;
    workload.failure().map_or(Ok(()), |why| Err(RunError::Target(why)))
}

/// Fails as soon as [`check_programs`] does, and never returns otherwise.
async fn wait_for_mistake(world: &World<'_>, workload: &dyn Workload) -> Result<(), RunError> {
    loop {
        check_programs(world, workload)?;
        tokio::time::sleep(POLL_INTERVAL * 5).await;
    }
}

/// The record of the run, as far as it is known before the run.
fn describe(target: &dyn Target, settings: &TestSettings) -> RunInfo {
    let plan = &settings.plan;
    let seed = settings.seed();
    let nodes = settings.schedule.nodes;
    let assumes = target.info().fault_model.assumes;
    let beyond = settings.schedule.beyond(&assumes);
    let mut info = RunInfo {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        binary: binary_checksum(),
        unoptimised: !is_optimised(),
        command: settings.command.clone(),
        started: time_text(),
        target: target.info().settings,
        workload: plan.workload.clone().unwrap_or_default(),
        seed,
        nodes,
        plan: TestPlan { mode: Mode::Real, ..plan.clone() }.with_real_defaults(),
        faults: faults(plan),
        has_drawn_kinds: settings.has_drawn_kinds,
        proxied: !plan.direct && target.info().wiring.transport != Transport::Packets,
        placed: target.info().site.record(nodes),
        namespaces: has_router(target, settings),
        target_file: TestPlan::is_file(&plan.target).then(|| plan.target.clone()),
        programs: target.info().programs,
        reported: target.info().reported,
        assumptions: Some(assumes.to_string()),
        beyond_assumptions: beyond.into_iter().map(|kind| kind.name().to_owned()).collect(),
        ..RunInfo::default()
    };
    info.set_budget(&plan.budget());
    info
}

/// Says which of the requested kinds of fault the schedule lacks, because the test is too short for them.
fn not_drawn(info: &RunInfo, settings: &TestSettings) -> Option<String> {
    let is_absent = |name: &&str| {
        let is_kind = FaultKind::ALL.iter().any(|kind| kind.name() == *name);
        is_kind && settings.schedule.faults.iter().all(|timed| timed.fault.kind().name() != *name)
    };
    let absent =
        BTreeSet::from_iter(info.faults.iter().filter_map(|name| name.split(':').next()).filter(is_absent));
    let names = Vec::from_iter(absent).join(", ");
    (!names.is_empty()).then(|| format!("not tested, because the time or the nodes do not suffice: {names}"))
}

/// The names of the faults, for `run.json`.
fn faults(plan: &TestPlan) -> Vec<String> {
    match (&plan.schedule, plan.faults.as_deref()) {
        (Some(_), _) => vec!["schedule".to_owned()],
        (None, None | Some("none")) => Vec::new(),
        (None, Some(names)) => names.split(',').map(|name| name.trim().to_owned()).collect(),
    }
}
