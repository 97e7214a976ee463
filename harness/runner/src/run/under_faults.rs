//! The main phase of a test, which runs the load, the faults and any interactive commands concurrently.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use ordalia_history::FaultEffect;
use ordalia_judge::failover_limit;
use ordalia_nemesis::{Schedule, TimedFault, WaitCondition};
use ordalia_node::NodeGroup;
use ordalia_store::plan::{Command, span};
use ordalia_store::record::write_json;
use tokio::sync::watch;
use tokio::time::{interval, timeout};

use super::{Test, recording};
use crate::faults::{AwaitedFailovers, Calibration, FaultInjector, SessionLimits};
use crate::interactive::{InteractiveCalls, InteractiveFaults};
use crate::load::Load;
use crate::load::counts::Counts;
use crate::recording::journal::Journal;
use crate::world::World;
use crate::world::monitor::SharedView;
use crate::{NodeState, Progress, Recorder, RunError, lock};

/// Recovery times up to this long are too short to wait for every node to rejoin. Clients briefly avoid a node after a
/// failure, so their responses could not show a faster rejoin.
const MIN_REJOIN_TIME: Duration = Duration::from_secs(1);

const PROGRESS_PERIOD: Duration = Duration::from_millis(250);

/// Coordinates shutdown among the concurrent parts of the main phase.
#[derive(Default)]
struct Shutdown {
    /// Stops the faults and the interactive commands.
    stop_faults: watch::Sender<bool>,
    /// Ends the load before its time limit.
    end_load: watch::Sender<bool>,
    /// When an interactive command ended the load, if one did.
    user_end_ms: Cell<Option<u64>>,
    /// When the load ended, if it did so because the schedule's `tail_ms` had elapsed after the last fault.
    tail_end_ms: Cell<Option<u64>>,
    /// Why the load ended, if the system refused every write.
    refusal: Cell<Option<String>>,
}

impl Test<'_> {
    /// Returns how long recovery waits for every node to accept writes again.
    fn rejoin_time(&self, world: &World<'_>) -> Duration {
        // No wait is needed in a system with a leader, because a node's status already shows whether it has rejoined.
        if !NodeGroup::electing(&world.groups).is_empty() {
            return Duration::ZERO;
        }
        // A calibration always waits for every node.
        if self.settings.is_calibration {
            return Duration::MAX;
        }
        match self.settings.plan.recovery_time {
            Some(time) if time > MIN_REJOIN_TIME => time,
            _ => Duration::ZERO,
        }
    }

    /// Runs the load and the faults concurrently until the time limit, and reports the progress.
    pub(super) async fn load_under_faults(
        &mut self,
        world: &World<'_>,
        load: &mut Load<'_>,
        view: &SharedView,
    ) -> Result<(), RunError> {
        let recorder = Arc::clone(load.recorder);
        let counts = load.counts;
        // Without a load, recovery cannot wait for an acknowledged write, so do not track availability.
        let requests = load.availability;
        let availability = if self.settings.workload().is_idle() { None } else { Some(requests) };
        let plan = &self.settings.plan;
        let history = self.directory.history().path().to_owned();
        let faults = self.directory.faults().path().to_owned();
        let journal = Journal::create(&faults, Arc::clone(&recorder)).map_err(recording(&faults))?;

        let shutdown = Shutdown::default();
        let mut load_ended = shutdown.end_load.subscribe();
        let faults_stopped = shutdown.stop_faults.subscribe();
        let planned = with_extended_recovery_waits(&self.schedule, plan.liveness());
        let mut injector = FaultInjector::new(world, &journal, &planned, recorder.start(), availability);
        self.configure_waits(&mut injector);
        if self.settings.is_calibration && self.refused_preload.is_zero() {
            // If the preload failed, end immediately. Calibration starts over without a preload, unless the failure
            // turns out to be a finding. If it got no write accepted, the load shows whether the workload fares better.
            shutdown.end_load.send_replace(self.info.preload_error.is_some());
        }
        self.observer.schedule(&self.schedule);

        // The load runs until its time limit or an early end. The faults end with it.
        let limit = self.load_limit();
        let loading = async {
            let outcome = load.run(limit, &mut load_ended).await;
            shutdown.stop_faults.send_replace(true);
            outcome.map_err(recording(&history))
        };

        let faulting = async {
            tokio::select! {
                biased;
                Err(error) = Box::pin(world.watch_disk_writes(&recorder)), if needs_disk_writes(&planned) => {
                    Err(RunError::system("cannot watch the data directories for the disk-write trigger")(error))
                }
                ended = self.run_faults(&injector, &recorder, &shutdown) => ended.map_err(recording(&faults)),
            }
        };
        let serving = async {
            let served = self.serve_commands(world, &injector, &recorder, &shutdown, faults_stopped);
            served.await.map_err(recording(&faults))
        };

        // An early end stops the load, which in turn stops the faults.
        let interrupting = async {
            tokio::select! {
                biased;
                () = self.wait_for_early_end(&injector, &recorder) => {}
                why = self.wait_for_refusals(requests) => shutdown.refusal.set(Some(why)),
            }
            shutdown.end_load.send_replace(true);
        };

        // Progress reporting never finishes, so only the last branch can complete. The load is polled last, because at
        // high rates it can exhaust tokio's cooperative scheduling budget.
        let reporting = self.report_progress(&recorder, counts, &injector, view);
        tokio::select! {
            biased;
            _ = async { tokio::join!(biased; interrupting, reporting, self.note_refusing_nodes(world)) } => {}
            outcome = async { tokio::try_join!(biased; faulting, serving, loading) } => outcome.map(drop)?,
        }

        journal.sync().map_err(recording(&faults))?;
        self.record_load(&injector, &shutdown, limit)
    }

    /// Sets how the faults wait for the cluster to recover.
    fn configure_waits(&self, injector: &mut FaultInjector<'_>) {
        let recovery_time = self.settings.plan.recovery_time.unwrap_or_default();
        if self.settings.is_calibration {
            injector.calibration = Some(Calibration::new(&self.schedule, recovery_time));
        } else {
            injector.steady_time = (recovery_time / 8).min(Duration::from_secs(2));
            let plan = &self.settings.plan;
            let limits = SessionLimits {
                next_request: plan.real_client_timeout().saturating_mul(3),
                recovery: plan.liveness(),
            };
            injector.session_limits = plan.randomize.then_some(limits);
        }
        injector.rejoin_time = self.rejoin_time(injector.world);
        if self.settings.awaits_failovers()
            && let Some(timing) = self.settings.plan.system_timing()
        {
            let faults = self.schedule.sole_failovers(&injector.world.groups, timing.shortest_failover_ms());
            // Only a quorum with a known leader is certain to owe a failover.
            let plan = &self.settings.plan;
            let is_miss_final =
                plan.fail_fast && plan.randomize && self.info.has_leader && self.info.nodes >= 3;
            injector.failovers = AwaitedFailovers {
                faults: faults.into(),
                patience: failover_limit(&self.info),
                is_miss_final,
            };
        }
    }

    /// Waits for an interrupt, crash, outage or violation that should end the load.
    async fn wait_for_early_end(&self, injector: &FaultInjector<'_>, recorder: &Recorder) {
        let plan = &self.settings.plan;
        // Poll for crashes even if one would not end the load, so that these settings do not alter a deterministic run.
        let crashing = async {
            injector.wait_for_crash().await;
            self.settings.is_calibration || plan.randomize || plan.fail_fast
        };
        // Later faults could only wait for the same cluster again, or hide its state.
        let failing = async {
            loop {
                injector.missed_recovery.notified().await;
                if let Ok(true) = self.note_outage(recorder).await {
                    return;
                }
            }
        };
        let mut interrupt = self.interrupt.clone();
        tokio::select! {
            biased;
            Ok(_) = interrupt.wait_for(|is_interrupted| *is_interrupted) => {}
            true = crashing => {}
            () = failing, if plan.fail_fast && plan.randomize => {}
            () = self.wait_for_violation() => {}
        }
    }

    /// Records the load's actual duration, capped at `limit`, and the faults that were injected.
    fn record_load(
        &mut self,
        injector: &FaultInjector<'_>,
        shutdown: &Shutdown,
        limit: Duration,
    ) -> Result<(), RunError> {
        if let Some(why) = shutdown.refusal.take() {
            self.info.ended_early.get_or_insert(why);
        }
        let mut schedule = injector.nemesis.borrow().schedule();
        if schedule.faults.len() == self.schedule.faults.len() {
            restore_gaps(&mut schedule, &self.schedule);
        }
        let has_own_length = self.schedule.tail_ms.is_some() || *shutdown.end_load.borrow();
        if has_own_length && shutdown.user_end_ms.get().is_none() {
            let latest_ms = span::in_ms(limit).min(injector.now_ms());
            self.info.load_ms = Some(shutdown.tail_end_ms.get().unwrap_or(latest_ms));
        }
        let is_changed = |(actual, planned): (&TimedFault, &TimedFault)| {
            actual.leader.is_some() || actual.for_ms != planned.for_ms
        };
        if let Some(calibration) = &injector.calibration {
            // The stored schedule must reproduce the run, so omit the faults that were never injected.
            write_json(&self.directory.schedule(), &calibration.injected(&schedule))?;
        } else if schedule.faults.iter().zip(&self.schedule.faults).any(is_changed) {
            // Store the nodes that the faults really affected, and the time that they really lasted.
            write_json(&self.directory.schedule(), &schedule)?;
        }
        self.record_changes(schedule, shutdown.user_end_ms.get())
    }

    /// Runs the schedule. If it sets `tail_ms`, the load ends that long after the last fault rather than at a fixed
    /// time, because waiting for recovery between faults takes an unpredictable amount of time.
    async fn run_faults(
        &self,
        injector: &FaultInjector<'_>,
        recorder: &Recorder,
        shutdown: &Shutdown,
    ) -> std::io::Result<()> {
        injector.run(shutdown.stop_faults.subscribe()).await?;
        if injector.has_failed.get() && self.settings.plan.fail_fast && self.note_outage(recorder).await? {
            shutdown.end_load.send_replace(true);
            return Ok(());
        }
        injector.wait_for_last_recovery(&shutdown.stop_faults.subscribe()).await;
        let Some(tail_ms) = self.schedule.tail_ms else { return Ok(()) };

        let mut stop = shutdown.stop_faults.subscribe();
        if timeout(Duration::from_millis(tail_ms), stop.wait_for(|is_stopped| *is_stopped)).await.is_err() {
            shutdown.tail_end_ms.set(Some(injector.now_ms()));
            shutdown.end_load.send_replace(true);
        }
        Ok(())
    }

    /// Executes commands that inject faults, send requests or end the load. Does nothing unless the test is
    /// interactive.
    async fn serve_commands<'a>(
        &self,
        world: &'a World<'a>,
        injector: &'a FaultInjector<'a>,
        recorder: &'a Arc<Recorder>,
        shutdown: &Shutdown,
        faults_stopped: watch::Receiver<bool>,
    ) -> std::io::Result<()> {
        let Some(commands) = self.observer.commands() else { return Ok(()) };
        let plan = &self.settings.plan;
        let changed = |schedule: &Schedule| {
            self.observer.schedule(schedule);
            write_json(&self.directory.schedule(), schedule).map_err(std::io::Error::other)
        };
        let calls = InteractiveCalls {
            world,
            workload: self.workload,
            recorder,
            timeout: plan.real_client_timeout(),
            busy: Default::default(),
        };
        let end_now = || {
            shutdown.user_end_ms.set(shutdown.user_end_ms.get().or(Some(injector.now_ms())));
            shutdown.end_load.send_replace(true);
            shutdown.stop_faults.send_replace(true);
        };
        let faults = InteractiveFaults {
            injector,
            limit_ms: span::in_ms(plan.time_limit()),
            changed: &changed,
            active: Vec::new(),
        };
        let served = commands.serve(faults, calls, faults_stopped, end_now);
        Box::pin(served).await.map_err(std::io::Error::other)
    }

    /// Returns the maximum load duration. If the faults determine when the load ends, the plan's time limit is only an
    /// estimate.
    fn load_limit(&self) -> Duration {
        let planned = self.settings.plan.time_limit();
        if self.schedule.tail_ms.is_none() {
            return planned;
        }
        planned.saturating_mul(2).saturating_add(failover_limit(&self.info))
    }

    /// Updates the record if faults were added or the user ended the load, so that the test can be judged and
    /// reproduced.
    fn record_changes(&mut self, mut schedule: Schedule, ended_ms: Option<u64>) -> Result<(), RunError> {
        if let Some(ended_ms) = ended_ms {
            self.info.plan.time_limit = Some(Duration::from_millis(ended_ms + 1));
            schedule.faults.retain(|fault| fault.at_ms <= ended_ms);
        } else if schedule.faults.len() == self.settings.schedule.faults.len() {
            return Ok(());
        }

        // The original command would not reproduce these changes, so the new one refers to the recorded run.
        let program = self.settings.command.split(' ').next().unwrap_or_default();
        let mut command = Command::new([program, "run"]);
        command.flag("--replay", self.directory.root().display());
        self.info.command = command.to_string();
        self.info.plan.faults = None;
        let beyond = schedule.beyond(&self.target.info().fault_model.assumes);
        self.info.beyond_assumptions = beyond.into_iter().map(|kind| kind.name().to_owned()).collect();
        Ok(write_json(&self.directory.schedule(), &schedule)?)
    }

    /// Reports the progress until the future is dropped.
    async fn report_progress(
        &self,
        recorder: &Recorder,
        counts: &RefCell<Counts>,
        injector: &FaultInjector<'_>,
        view: &SharedView,
    ) {
        let mut ticks = interval(PROGRESS_PERIOD);
        let mut window = VecDeque::new();
        loop {
            ticks.tick().await;
            if self.schedule.tail_ms.is_some() && self.observer.is_out_of_time() {
                injector.budget_end.announce();
            }

            // The counts are cumulative, but the maximum latency resets with each report.
            let Counts { ok, fail, info, slowest_ns } =
                counts.replace_with(|current| Counts { slowest_ns: 0, ..*current });
            let (faults, injections) = injector.in_force();
            let elapsed = Duration::from_nanos(recorder.now_ns());

            // Five readings span one second, over which the rate is measured.
            window.push_back((elapsed, ok + fail + info));
            if window.len() > 5 {
                window.pop_front();
            }

            let leader = lock(&view.electing).leader();
            let statuses = lock(&view.statuses).clone();
            let nodes = NodeState::all(statuses, &injections);
            let statuses = Vec::from_iter(nodes.iter().filter_map(|node| node.status.as_ref()));
            self.observer.progress(&Progress {
                elapsed,
                headline: self.workload.headline(&statuses),
                total: Duration::from_secs(elapsed.as_secs() + 1)
                    .clamp(self.settings.plan.time_limit(), self.load_limit()),
                ok,
                fail,
                info,
                ops_per_s: rate(&window),
                slowest: Duration::from_nanos(slowest_ns),
                faults,
                leader,
                nodes,
                injections,
                check: self.live_check(),
            });
        }
    }
}

/// Returns whether the schedule needs disk write events. Partition rounds always do, because they also use these events
/// to check for a new leader.
fn needs_disk_writes(schedule: &Schedule) -> bool {
    let mut triggers = schedule.faults.iter().flat_map(TimedFault::triggers);
    schedule.has_rounds() || triggers.any(|trigger| trigger == TimedFault::DISK_WRITE)
}

/// Makes each generated restart or series of rounds wait at least `liveness` for the cluster to serve.
/// Otherwise a restart could revive a hung cluster before the hang can be reported.
fn with_extended_recovery_waits(schedule: &Schedule, liveness: Duration) -> Schedule {
    let mut extended = schedule.clone();
    for timed in &mut extended.faults {
        if schedule.seed.is_some()
            && (timed.fault.effects().contains(&FaultEffect::EndsProcess) || timed.round.is_some())
            && let Some(WaitCondition::Recovery { limit_ms }) = &mut timed.wait
        {
            *limit_ms = span::in_ms(liveness).max(*limit_ms);
        }
    }
    extended
}

/// Postpones the stages that follow a fault that has outlasted its plan, so that a replay has the same gaps between them.
fn restore_gaps(schedule: &mut Schedule, planned: &Schedule) {
    let mut delay_ms = 0;
    let mut overrun_ms = 0;
    for (timed, planned) in schedule.faults.iter_mut().zip(&planned.faults) {
        if timed.wait.is_some() {
            delay_ms += std::mem::take(&mut overrun_ms);
        }
        timed.at_ms += delay_ms;
        overrun_ms = overrun_ms.max(timed.for_ms.saturating_sub(planned.for_ms));
    }
}

/// Returns the operations per second across a window of `(time, total completions)` samples.
fn rate(window: &VecDeque<(Duration, u64)>) -> f64 {
    match (window.front(), window.back()) {
        (Some((first_time, first_count)), Some((last_time, last_count))) if last_time > first_time => {
            (last_count - first_count) as f64 / (*last_time - *first_time).as_secs_f64()
        }
        _ => 0.0,
    }
}
