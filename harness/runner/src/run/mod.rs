//! Runs and records one test: starts the cluster, lets the driver run the phases, and stops the cluster.

pub(crate) mod check;
mod engine;
mod live_check;
pub(crate) mod node_state;
pub(crate) mod observer;
mod preloading;
mod refusals;
pub(crate) mod settings;
mod under_faults;
mod wrap_up;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use ordalia_driver::Driver;
use ordalia_generator::{ClientRouting, Interpreter, Workload};
use ordalia_history::verdict::text::many;
use ordalia_history::verdict::{FinalReadResults, LivenessProbeResults, NodeFinalReads};
use ordalia_judge::LIVENESS;
use ordalia_nemesis::Schedule;
use ordalia_node::BoxError;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{
    Capture, ConfinedPath, DeterministicRunInfo, DiskFull, Finding, NodeEventsInfo, NodeLog, PlacementKind,
    Redactor, RunDirectory, RunInfo, binary_checksum, is_optimised, merge_node_events, read_assertions,
    time_stamp, time_text, write_json,
};
use tokio::sync::watch;

use crate::blame::audit::Audit;
use crate::blame::stalls::StallMeter;
use crate::blame::timeouts::Timeouts;
use crate::faults::first_start::{self, FirstStartReport};
use crate::load::Load;
use crate::load::backoff::Backoff;
use crate::load::blocked_writes::NotedWrites;
use crate::load::clients::Clients;
use crate::load::preload::old_keys::{OldKey, WrittenKeys};
use crate::placement::{MIN_BYTES_IN_JSON, redact_logs};
use crate::recording::journal::Journal;
use crate::recording::logs::compact_logs;
use crate::run::engine::ProcessEngine;
use crate::run::observer::{LoggingObserver, Observer};
use crate::service::{Server, ServiceEvents};
use crate::target::{Target, TargetError, Transport};
use crate::world::cluster_network::has_router;
use crate::world::kept::Legacy;
use crate::world::monitor::{Monitor, SharedView, sample_log_sizes};
use crate::world::stability::wait_until_stable;
use crate::world::{POLL_INTERVAL, World};
use crate::{ControllerLog, KeptCluster, LiveCheck, Recorder, RunError, TestSettings, panics};

/// Replaces [`TestSettings::STOP_GRACE`] if the user is waiting.
const STOP_GRACE_AFTER_INTERRUPT: Duration = Duration::from_millis(300);

/// A running test's inputs and accumulated results.
struct Test<'a> {
    target: &'a dyn Target,
    workload: &'a dyn Workload,
    settings: &'a TestSettings,
    observer: &'a dyn Observer,
    directory: RunDirectory,
    info: RunInfo,
    /// The schedule from the settings, remapped to the actual leader.
    schedule: Schedule,
    node_events: NodeEventsInfo,
    capture: Option<Capture>,
    interrupt: watch::Receiver<bool>,
    live_check: Option<watch::Receiver<LiveCheck>>,
    /// How long the preload has tried in vain to get its first write accepted.
    refused_preload: Duration,
    legacy: Legacy,
    /// Keys that this test has written, and that may join the legacy.
    sample: Vec<OldKey>,
    /// The number of operations in the load phase.
    invoked: u64,
    /// See [`RecordedTest::key_limit`].
    key_limit: Option<u64>,
    /// Becomes true once all scheduled faults have been healed.
    has_healed: watch::Sender<bool>,
    /// The outage that was found if the cluster failed to recover between two faults. Like a violation from the live check,
    /// it ends the test early.
    outage: watch::Sender<Option<Finding>>,
}

/// A test that has run, and is ready to be judged.
#[derive(Debug)]
pub struct RecordedTest {
    /// The records of the test.
    pub directory: RunDirectory,
    /// The traffic and the file operations, which the directory has only with `--capture`. `None` if there was no load.
    pub capture: Option<Capture>,
    /// Present if a [shared](TestSettings::cluster) cluster still runs: an upper bound for the keys used so far.
    pub key_limit: Option<u64>,
}

/// Runs one test against real processes and records it. To obtain the verdict, call
/// `ordalia_judge::judge_captured`.
///
/// If the nodes use network namespaces, the calling thread remains in their network, so call this function on
/// a dedicated thread.
///
/// The test wraps up within seconds when `interrupt` becomes true, or after the first violation if
/// [`TestPlan::fail_fast`] is set.
///
/// # Errors
/// Fails if the test could not be completed. Everything recorded up to that point remains in the run
/// directory.
///
/// # Panics
/// Resumes a panic in the harness or the workload, after stopping the cluster and completing the record.
pub async fn run_test(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
    observer: &dyn Observer,
    interrupt: watch::Receiver<bool>,
) -> Result<RecordedTest, RunError> {
    let run = create_run(target, workload, settings)?;
    Box::pin(run_created(target, workload, settings, run, &mut None, observer, interrupt)).await
}

/// Like [`run_test`], for a run that exists already. If the test [shares its cluster](TestSettings::cluster), it continues
/// on the `kept` one, if any, and leaves its cluster there if that is still healthy.
pub async fn run_created<'t>(
    target: &'t dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
    (directory, info): (RunDirectory, RunInfo),
    kept: &mut Option<KeptCluster<'t>>,
    observer: &dyn Observer,
    interrupt: watch::Receiver<bool>,
) -> Result<RecordedTest, RunError> {
    let log = ControllerLog::open(&directory, Redactor::new(target.inspector().secrets()));
    let log = log.map_err(recording(&directory.root().join(ControllerLog::FILE)))?;
    let observer = &LoggingObserver::new(observer);
    log_header(settings, &info);

    // Tell the user where the test runs and what it does not cover.
    observer.directory(directory.root());
    if let Some(placed) = &info.placed {
        observer.note(&placed.to_string());
    }
    for note in target.info().site.notes() {
        observer.note(&note);
    }
    if crate::faults::keeps_names(&settings.schedule, &target.info().data) {
        observer.note(
            "the loss of unsynced directory entries is not tested, because the target file disables it",
        );
    }

    let mut test = Test {
        target,
        workload,
        settings,
        observer,
        directory,
        info,
        schedule: settings.schedule.clone(),
        node_events: NodeEventsInfo::default(),
        capture: None,
        interrupt,
        live_check: None,
        refused_preload: Duration::ZERO,
        legacy: Legacy::default(),
        sample: Vec::new(),
        invoked: 0,
        key_limit: None,
        has_healed: watch::Sender::default(),
        outage: watch::Sender::default(),
    };
    // After a panic, dropping the world has already stopped the nodes and undone the faults.
    let (outcome, panic) = match AssertUnwindSafe(test.run(target, kept, &log)).catch_unwind().await {
        Ok(outcome) => (panics::check().and(outcome), None),
        Err(panic) => {
            (panics::check().and(Err(RunError::Internal("the controller panicked".to_owned()))), Some(panic))
        }
    };
    if let Err(error) = &outcome {
        tracing::error!("the test was aborted: {error}");
        test.info.ended_early = Some(Redactor::new(target.inspector().secrets()).redact(error.to_string()));
    }

    // Finish the record, but report the test's own error first, because it may also have caused these writes to fail.
    let written = test.directory.write_info(&test.info);
    let compacted = compact_logs(&test.directory, test.info.nodes);
    if let Err(RunError::Internal(message)) = outcome {
        // Panic rather than return an error, which a batch would record as an unknown verdict before continuing.
        resume_unwind(panic.unwrap_or_else(|| Box::new(message)));
    }
    outcome?;
    written.and(compacted)?;
    Ok(RecordedTest { directory: test.directory, capture: test.capture, key_limit: test.key_limit })
}

/// Starts the controller log with what a reader needs in order to interpret it.
fn log_header(settings: &TestSettings, info: &RunInfo) {
    tracing::info!(
        "Ordalia {}, target {}; identical DEBUG lines appear at most every 5 s",
        info.version,
        settings.plan.target
    );
    // The deterministic engine withholds the command, whose length would affect the run.
    if !info.command.is_empty() {
        tracing::info!("command: {}", info.command);
    }
    if settings.is_calibration {
        tracing::info!(
            "this run is a calibration: it injects its own faults, and ends once it has measured the timing"
        );
    }
}

/// Validates a test and creates its run directory with an initial record, so that a record exists even if
/// this process is killed during the test.
///
/// # Errors
/// Fails without creating anything if the test is invalid. Also fails if the directory cannot be written.
pub fn create_run(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
) -> Result<(RunDirectory, RunInfo), RunError> {
    check::check_test(target, settings)?;
    let info = describe(target, settings);
    workload.prepare().map_err(|why| preparation_error(target, why))?;

    let name = format!("{}.{}", info.target.name, info.workload);
    let directory = RunDirectory::create(&settings.results, &name, &time_stamp(), settings.seed())?;
    directory.write_info(&info)?;
    write_json(&directory.schedule(), &settings.schedule)?;
    Ok((directory, info))
}

/// Takes over a run that the controller has [created](create_run) for this process, and keeps locked.
///
/// # Errors
/// Fails if a custom workload does not start.
pub fn adopt_run(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
    root: &Path,
) -> Result<(RunDirectory, RunInfo), RunError> {
    workload.prepare().map_err(|why| preparation_error(target, why))?;
    Ok((RunDirectory::adopt(root), describe(target, settings)))
}

/// Converts a custom program's startup failure into a run error, redacting secrets from the output that it quotes.
fn preparation_error(target: &dyn Target, why: BoxError) -> RunError {
    let original = why.to_string();
    let shown = Redactor::new(target.inspector().secrets()).redact(original.clone());
    RunError::Target(if shown == original { TargetError::Other(why) } else { TargetError::Protocol(shown) })
}

impl Test<'_> {
    /// Runs the whole test, including setup and cleanup.
    async fn run<'t>(
        &mut self,
        target: &'t dyn Target,
        kept: &mut Option<KeptCluster<'t>>,
        log: &ControllerLog,
    ) -> Result<(), RunError> {
        self.observer.phase(if self.is_adopted() || kept.is_some() {
            "connecting to the cluster"
        } else {
            "starting the cluster"
        });
        let events = ServiceEvents::default();
        let service = self.start_service(&events).await?;
        let url = service.as_ref().map(|server| format!("http://{}", server.address()));
        let mut world = match kept.take() {
            Some(KeptCluster { mut world, legacy }) => {
                world.continue_with(self.settings, &self.directory).await?;
                self.legacy = legacy;
                self.info.earlier_tests = NonZeroUsize::new(world.earlier_tests);
                world
            }
            // Creating the world also builds the target, which can take minutes, so allow it to be interrupted.
            None => tokio::select! {
                biased;
                () = wrap_up::interrupted(self.interrupt.clone()) => {
                    self.note_interrupt();
                    return self.end_without_load(Vec::new());
                }
                world = World::new(target, self.settings, &self.directory, url.as_deref()) => world?,
            },
        };
        log.set_redactor(world.redactor.clone());
        self.observer.secrets(self.target.inspector().secrets());
        let outcome = Box::pin(self.run_in(&mut world, service, &events)).await;

        // A failure to clean up does not affect what was recorded, so it is only a note.
        if self.key_limit.is_none()
            && let Err(error) = world.placement.release().await
        {
            self.observer.note(&error.to_string());
        }
        // A staging directory may be on another disk. Check whether that is full now, before dropping the world frees the space.
        if world.output.is_staged() {
            DiskFull::check(world.output.path())
                .map_err(|full| RunError::Target(TargetError::other(full)))?;
        } else if !world.redactor.is_empty() {
            redact_logs(self.directory.root(), &world.redactor).map_err(recording(self.directory.root()))?;
        }
        outcome?;
        if self.key_limit.is_some() {
            world.end_test();
            *kept = Some(KeptCluster { world, legacy: std::mem::take(&mut self.legacy) });
        }
        Ok(())
    }

    /// Whether a later test is meant to use the cluster.
    fn hands_over_cluster(&self) -> bool {
        self.settings.cluster.is_some() && self.settings.leaves_usable_cluster()
    }

    /// Whether a later test may use the cluster, as far as the runner can tell. The verdict must allow it too.
    fn may_keep(&self, world: &World<'_>) -> bool {
        let info = &self.info;
        self.hands_over_cluster()
            && !*self.interrupt.borrow()
            && !self.observer.is_out_of_time()
            && info.heal.as_ref().is_some_and(|heal| heal.problems.is_empty())
            && info.ended_early.is_none()
            && info.live_violation.is_none()
            && info.preload_error.is_none()
            && world.can_be_kept()
    }

    /// True if the system was already running before the test, so that the test neither starts nor stops it.
    fn is_adopted(&self) -> bool {
        self.info.placed.as_ref().is_some_and(|placed| placed.kind == PlacementKind::Running)
    }

    /// Starts the nodes, runs the phases, and stops the nodes. A shared cluster may need neither the start nor the stop.
    async fn run_in(
        &mut self,
        world: &mut World<'_>,
        service: Option<Server>,
        events: &ServiceEvents,
    ) -> Result<(), RunError> {
        // Start the cluster. If its nodes never respond, that is a test result rather than an error.
        crate::faults::prepare(world, self.settings).await?;
        let started = tokio::select! {
            biased;
            () = wrap_up::interrupted(self.interrupt.clone()) => {
                world.placement.stop_all(STOP_GRACE_AFTER_INTERRUPT).await?;
                self.note_interrupt();
                return self.end_without_load(Vec::new());
            }
            started = Box::pin(self.start_cluster(world)) => started,
        };
        match started {
            Err(RunError::Unresponsive(logs)) => return self.end_without_load(logs),
            started => started?,
        }
        crate::faults::check_cluster(world, &self.settings.schedule).await?;
        tokio::select! {
            biased;
            never = world.watch_for_compaction() => match never {},
            preloaded = Box::pin(self.preload(world)) => preloaded?,
        }
        let clients = self.start_clients(world).await;
        self.fit_schedule(world).await?;

        // Start the history. Save its monotonic start time, so that node events can be placed on the same timeline.
        let path = self.directory.history().path().to_owned();
        let recorder =
            Arc::new(Recorder::create(&path).map_err(recording(&path))?.redacting(&world.redactor));
        // A deterministic run has no stalls, because virtual time does not advance while the controller is descheduled.
        let stalls = (!self.settings.plan.is_deterministic()).then(|| StallMeter::start(&recorder));
        self.node_events.load_start_ns = ordalia_host::monotonic_ns().saturating_sub(recorder.now_ns());
        write_json(&self.directory.node_events_json(), &self.node_events)?;
        if self.settings.plan.is_deterministic() {
            // Write the start time now, because the process that launched the engine needs it even if the engine fails.
            let load_start_ns = Some(self.node_events.load_start_ns);
            self.info.determinism =
                Some(DeterministicRunInfo { load_start_ns, ..DeterministicRunInfo::default() });
            self.directory.write_info(&self.info)?;
        }
        events.begin(&recorder);
        self.start_live_check(&path)?;

        // Defer any error until the end, so that the nodes are still stopped and the record is completed.
        let outcome = self.run_phases(world, clients, &recorder).await;
        let violation = self.live_check.take().and_then(|check| check.borrow().violation.clone());
        self.info.live_violation = violation.or(self.outage.send_replace(None));
        if let Some(stalls) = stalls {
            stalls.finish(&mut self.info);
        }
        self.info.has_compacted = world.has_compacted();
        self.info.survivors = world.stopped.survivors();
        self.info.damaged = world.damages.names(&world.nodes);
        self.info.interference = world.interference().await;
        recorder.sync().map_err(recording(&path))?;
        self.record_exits(world, &recorder).await;

        if outcome.is_ok() && self.may_keep(world) {
            // The probe has continued the load, and so may have used further keys.
            let probed = self.info.probe.as_ref().map_or(0, LivenessProbeResults::operations);
            self.key_limit = self.workload.key_limit(self.invoked + probed);
        }
        if self.key_limit.is_none() {
            self.observer.phase(if self.is_adopted() {
                "leaving the cluster as it is"
            } else {
                "stopping the cluster"
            });
        }
        // The history is still open if a violation or an error has ended the phases early.
        if self.node_events.end_ns.is_none() {
            self.end_records(world, &recorder).await?;
        }
        let grace =
            if *self.interrupt.borrow() { STOP_GRACE_AFTER_INTERRUPT } else { TestSettings::STOP_GRACE };
        if self.key_limit.is_none() {
            world.placement.stop_all(grace).await?;
        }
        world.check_clocks()?;
        drop(service);
        recorder.sync().map_err(recording(&path))?;
        self.collect_node_records(world, recorder.now_ns())?;
        outcome
    }

    /// Collects the events and assertions that the nodes have written.
    fn collect_node_records(&mut self, world: &World<'_>, now_ns: u64) -> Result<(), RunError> {
        world.output.flush().map_err(recording(self.directory.root()))?;
        merge_node_events(&self.directory, &self.info.deaths)?;
        // Read the assertions where the nodes have written them, because the copies lack the marks of shared files.
        let written = if world.output.is_staged() {
            &RunDirectory::adopt(world.output.path())
        } else {
            &self.directory
        };
        let redactor = world.redactor.for_data(MIN_BYTES_IN_JSON);
        let (assertions, violated) = read_assertions(written, self.info.nodes, now_ns, &redactor)?;
        self.info.assertions = assertions;
        self.info.findings.extend(violated);
        Ok(())
    }

    /// Records the nodes that exited on their own.
    async fn record_exits(&mut self, world: &World<'_>, recorder: &Recorder) {
        // Exits that a service manager would handle by restarting the node are recorded separately.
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
    }

    async fn start_cluster(&mut self, world: &mut World<'_>) -> Result<(), RunError> {
        if world.earlier_tests > 0 {
            return Ok(());
        }
        Box::pin(self.crash_first_start(world)).await;
        let begun = std::time::Instant::now();
        world.reset().await?;
        for note in crate::faults::data::protect_existing(world, self.settings).await? {
            self.observer.note(&note);
        }
        world.start().await?;
        self.info.start_ms = Some(ordalia_store::plan::span::in_ms(begun.elapsed()));
        Ok(())
    }

    /// Records a violation if a node cannot start again after a crash during its first start.
    async fn crash_first_start(&mut self, world: &World<'_>) {
        match first_start::crash(world, &self.settings.schedule, self.settings.plan.liveness()).await {
            Ok(FirstStartReport { violation: Some(why), .. }) => {
                self.info.findings.push(Finding::violation(LIVENESS, Finding::FIRST_START, why))
            }
            Ok(FirstStartReport { points: 0, .. }) => {}
            Ok(FirstStartReport { points, .. }) => self.observer.note(&format!(
                "a node restarted successfully after crashing at {} during its first start",
                many(points, "point")
            )),
            Err(error) => {
                self.observer.note(&format!("crashes during the first start were not tested: {error}"))
            }
        }
    }

    /// Starts the client threads, and the client program that each needs for its first request.
    async fn start_clients(&self, world: &World<'_>) -> Clients {
        let threads = self.settings.threads();
        let mut clients = Clients::start(world, threads, self.settings.plan.real_client_timeout());
        let mut routing = ClientRouting::new(world.for_clients.clone(), threads);
        let mut starting = 0;
        for thread in 0..threads {
            starting += usize::from(clients.start_program(thread, routing.node(thread, 0)));
        }
        for _ in 0..starting {
            clients.next_result().await;
        }
        clients
    }

    /// If the schedule assumes a leader, remaps it to the actual leader.
    async fn fit_schedule(&mut self, world: &World<'_>) -> Result<(), RunError> {
        let Some(assumed) = self.schedule.leader else { return Ok(()) };
        let leader = world.cluster_view().await.roles().leader;
        if leader.is_some() && world.electing.contains_key(&assumed) {
            self.schedule = self.schedule.led_by(leader);
        } else {
            self.observer.note(&format!(
                "the fault schedule assumes that {assumed} is the leader, but it cannot be mapped \
                     to an actual leader"
            ));
        }
        Ok(write_json(&self.directory.schedule(), &self.schedule)?)
    }

    /// Records a run whose cluster never started, so that it gets a verdict and a report.
    fn end_without_load(&mut self, unresponsive: Vec<NodeLog>) -> Result<(), RunError> {
        self.info.unresponsive = unresponsive;
        self.info.ended_early.get_or_insert_with(|| NodeLog::UNRESPONSIVE.to_owned());
        let history = self.directory.history().path().to_owned();
        let faults = self.directory.faults().path().to_owned();
        let recorder = Arc::new(Recorder::create(&history).map_err(recording(&history))?);
        Journal::create(&faults, recorder).map_err(recording(&faults))?;
        Ok(())
    }

    /// Closes the history, and records the capture and the message, link and disk totals for the same period.
    async fn end_records(&mut self, world: &World<'_>, recorder: &Recorder) -> Result<(), RunError> {
        self.node_events.end_ns = Some(recorder.close());
        write_json(&self.directory.node_events_json(), &self.node_events)?;
        self.info.traffic = self.target.inspector().traffic();
        write_json(&self.directory.links(), &world.link_totals())?;
        let mut capture = world.take_capture(self.node_events.load_start_ns).await;
        if self.settings.plan.is_deterministic() {
            capture.leave_in(&ConfinedPath::new(self.directory.root()))?;
        } else {
            capture.finish(&self.directory, &world.redactor, self.settings.plan.capture)?;
            self.capture = Some(capture);
        }
        let disks = world.disk_totals().await;
        if !disks.is_empty() {
            write_json(&self.directory.disks(), &disks)?;
        }
        Ok(())
    }

    /// Records a violation if an external system has recovered and serves clients, but never becomes stable.
    async fn check_stability(&mut self, world: &World<'_>) {
        let has_recovered = self.info.heal.as_ref().is_some_and(|heal| heal.problems.is_empty());
        let is_serving = self
            .info
            .probe
            .as_ref()
            .is_some_and(|probe| probe.nodes.iter().all(|node| probe.is_confirmed(node)));
        if !world.is_external() || !has_recovered || !is_serving {
            return;
        }
        tokio::select! {
            biased;
            problem = wait_until_stable(world, self.settings.plan.liveness()) => {
                self.info.findings.extend(problem.map(|why| Finding::violation(LIVENESS, "unstable", why)));
            }
            Ok(_) = self.interrupt.wait_for(|is_interrupted| *is_interrupted) => {
                self.info.ended_early.get_or_insert_with(|| "it was interrupted".to_owned());
            }
        }
    }

    /// Starts the external service, if the target has one.
    async fn start_service(&self, events: &ServiceEvents) -> Result<Option<Server>, RunError> {
        let seed = self.settings.seed();
        let failed = RunError::system("cannot start the external service");
        let store = self.directory.root().join("store");
        let service = self.target.setup().external_service(seed, &store).await.map_err(failed)?;
        let Some(service) = service else { return Ok(None) };
        let server = Server::start(service, seed, events.clone()).await.map_err(failed)?;
        Ok(Some(server))
    }

    /// Runs the load, heal, final and probe phases, then reads back the preloaded keys. Monitors the nodes throughout.
    async fn run_phases(
        &mut self,
        world: &World<'_>,
        clients: Clients,
        recorder: &Arc<Recorder>,
    ) -> Result<(), RunError> {
        let counts = RefCell::default();
        let availability = RefCell::default();
        let view = SharedView::default();
        let threads = self.settings.threads();
        let timeout = self.settings.plan.real_client_timeout();
        let load = Load {
            world,
            view: &view,
            observer: self.observer,
            workload: self.workload,
            recorder,
            counts: &counts,
            interpreter: Interpreter::new(threads),
            availability: &availability,
            backoff: Backoff::for_test(clients.has_programs(), self.settings.plan.is_compressed()),
            held: Vec::new(),
            clients,
            timeout,
            // Threads are assigned to nodes round-robin, so the last third of the threads is spread across the nodes.
            long_timeout: self
                .settings
                .plan
                .long_timeout
                .map(|timeout| (threads - threads / 3..threads, timeout)),
            waiting: BTreeMap::new(),
            routing: ClientRouting::new(world.for_clients.clone(), threads),
            audit: Audit::new(world),
            timeouts: Timeouts::new(timeout),
            writes: NotedWrites::default(),
            written_keys: self.hands_over_cluster().then(WrittenKeys::default),
            invoked: 0,
            targeted: 0,
            largest_value_bytes: 0,
        };

        let path = self.directory.status().path().to_owned();
        let mut monitor =
            Monitor::new(world, &view, recorder, &self.settings.plan, &path).map_err(recording(&path))?;

        // The engine borrows `self` mutably, so everything else that is needed from `self` is copied first.
        let directory = self.directory.clone();
        let workload = self.workload;
        let schedule = self.schedule.clone();
        let groups = self.target.layout().groups(schedule.nodes);
        let deadline = self.wrap_up_deadline();
        let phases = Box::pin(async {
            let mut engine = ProcessEngine::new(self, load);
            Driver::new(&mut engine, workload, &schedule, groups).run().await?;
            drop(engine);
            self.read_preload(world).await?;
            self.check_stability(world).await;
            self.confirm_sample(world).await;
            Ok(())
        });

        // The other futures monitor the cluster while the phases run, and complete only on error. This select
        // and the ones below it are biased. Otherwise each poll would consume a random number, and an extra
        // poll would change a deterministic run.
        tokio::select! {
            biased;
            Err(error) = sample_log_sizes(world, recorder, &directory) => Err(recording(directory.root())(error)),
            Err(error) = monitor.watch() => Err(recording(&path)(error)),
            never = world.probe_stopped() => match never {},
            never = world.watch_for_compaction() => match never {},
            never = crate::faults::watchdog(world) => match never {},
            outcome = wait_for_program_error(world, workload) => outcome,
            () = deadline => {
                self.record_abandonment(recorder.now_ns());
                return check_programs(world, workload);
            }
            outcome = phases => outcome.and_then(|()| check_programs(world, workload)),
        }?;

        // Poll once more, in case the last fault caused a leader change since the previous poll.
        monitor.poll().await.map_err(recording(&path))
    }
}

/// Returns a function that converts an I/O error on `path` into a [`RunError::Recording`].
fn recording(path: &Path) -> impl Fn(std::io::Error) -> RunError + use<> {
    let path = path.to_owned();
    move |source| RunError::Recording { path: path.clone(), source }
}

/// Fails if a user-supplied program or command is broken. The system under test is not to blame for such errors.
fn check_programs(world: &World<'_>, workload: &dyn Workload) -> Result<(), RunError> {
    panics::check()?;
    world.check_target()?;
    match workload.failure() {
        Some(why) => Err(RunError::Target(TargetError::Protocol(world.redactor.redact(why)))),
        None => Ok(()),
    }
}

/// Fails as soon as [`check_programs`] does, and never returns otherwise.
async fn wait_for_program_error(world: &World<'_>, workload: &dyn Workload) -> Result<(), RunError> {
    loop {
        check_programs(world, workload)?;
        tokio::time::sleep(POLL_INTERVAL * 5).await;
    }
}

/// Returns the requirements that a test must meet in order to pass.
pub fn requirements(
    target: &dyn Target,
    workload: &dyn Workload,
    settings: &TestSettings,
) -> Vec<ordalia_judge::CoverageEntry> {
    let mut info = describe(target, settings);
    if !workload.final_reads(1).is_empty() {
        let serving = ordalia_node::NodeGroup::for_clients(&info.all_groups());
        let nodes = serving
            .iter()
            .map(|node| NodeFinalReads { name: node.to_string(), ..NodeFinalReads::default() })
            .collect();
        info.final_reads = Some(FinalReadResults { nodes, ..FinalReadResults::default() });
    }
    let criteria = workload.criteria(info.plan.claim.as_deref(), &info.target.options);
    ordalia_judge::requirements(&info, &settings.schedule, &criteria)
}

/// Builds the initial run record from what is known before the test starts.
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
        // The deterministic engine must not run Git, so its host adds the commit.
        commit: if plan.is_deterministic() { None } else { ordalia_store::record::Commit::of(plan) },
        target: target.info().settings,
        workload: plan.workload.clone().unwrap_or_default(),
        seed,
        nodes,
        plan: plan.with_real_defaults(),
        lacks_failover: settings.lacks_failover,
        unsent_requests: settings.unsent_requests.clone(),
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
