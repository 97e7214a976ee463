//! Runs one test: starts the cluster, lets the driver run the phases, stops the cluster, and records all of it.

pub(crate) mod check;
mod checking;
mod engine;
pub(crate) mod node_state;
pub(crate) mod observer;
pub(crate) mod settings;
mod under_faults;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ordalia_driver::Driver;
use ordalia_generator::{Interpreter, Routing, Workload};
use ordalia_history::verdict::text::many;
use ordalia_nemesis::{FaultKind, Schedule};
use ordalia_store::plan::{Mode, TestPlan};
use ordalia_store::record::{
    NodeEventsInfo, NodeLog, PlacementKind, RunDirectory, RunInfo, binary_checksum, is_optimised,
    merge_node_events, read_assertions, time_stamp, time_text, write_json,
};
use tokio::sync::watch;

use crate::blame::audit::Audit;
use crate::blame::stalls::StallMeter;
use crate::blame::timeouts::Timeouts;
use crate::load::Load;
use crate::load::clients::Clients;
use crate::recording::journal::Journal;
use crate::recording::logs::compact_logs;
use crate::run::engine::ProcessEngine;
use crate::run::observer::Observer;
use crate::service::{Server, ServiceEvents};
use crate::target::{Target, Transport};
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
/// `ordalia_judge::judge_directory`.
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
    check::check_test(target, settings)?;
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

    /// MatchedAnswers a schedule that assumes a leader to the node that leads.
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
        let load = Load {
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
        };
        let path = self.directory.status().path().to_owned();
        let mut monitor = Monitor::new(world, &view, recorder, &path).map_err(recording(&path))?;
        let directory = self.directory.clone();
        let workload = self.workload;
        let schedule = self.schedule.clone();
        let groups = self.target.layout().groups(schedule.nodes);
        let election_timeout = world.info.fault_model.election_timeout;
        let mut engine = ProcessEngine::new(self, load);
        let phases = Box::pin(Driver::new(&mut engine, workload, &schedule, groups, election_timeout).run());
        // The other futures watch the cluster while the phases run, and end only with an error.
        tokio::select! {
            Err(error) = mark_logs(world, recorder, &directory) => Err(recording(directory.root())(error)),
            Err(error) = monitor.watch() => Err(recording(&path)(error)),
            never = world.probe_stopped() => match never {},
            never = crate::faults::watchdog(world) => match never {},
            outcome = wait_for_mistake(world, workload) => outcome,
            outcome = phases => outcome.and_then(|()| check_programs(world, workload)),
        }?;
        // A run can end between two polls, just after the last fault has brought a new leader.
        monitor.poll().await.map_err(recording(&path))
    }
}

/// Converts an error of writing a file of the run.
fn recording(path: &Path) -> impl Fn(std::io::Error) -> RunError + use<> {
    let path = path.to_owned();
    move |source| RunError::Recording { path: path.clone(), source }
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
    info.with_groups(&target.layout().groups(nodes))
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
