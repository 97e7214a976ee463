//! Measures the timing of a system that does not declare it: how long it takes to serve its first write, fail
//! over and recover, and what rate it sustains. Test timings are [derived from these
//! measurements](crate::run).
//!
//! # A calibration is a run of the first episodes
//! It uses the test's workload and clients, and [`FirstEpisodes`] of the test's faults. All measurements come from the run's records. The run is kept
//! under `calibration/` in the results directory, alongside the cached timings.
//!
//! # A declared setting skips only its own measurement
//! Otherwise declaring a failover time would silently remove the preload, and with it a class of bugs.
//!
//! # A calibration is part of the test
//! It includes final reads, and is checked like any other run. An invalid calibration becomes the command's
//! [result](Error::Calibration), because the test itself might not reproduce the violation. So does one that shows that no
//! test can pass. Any other unknown verdict is ignored, since coverage is the test's responsibility.
//!
//! # A search does not calibrate first
//! It runs the same faults as the episodes of its first test, which counts like any other, and needs no cache.

mod cache;
mod publishing;
mod timing;
mod watcher;

use std::sync::Mutex;
use std::time::Duration;

use ordalia_checker::Verdict;
use ordalia_history::verdict::text::one_line;
use ordalia_judge::{LIVENESS, REQUIRED_AVAILABILITY, RunVerdict, STORE_FULL, has_refusing_node};
use ordalia_nemesis::{FaultSelection, FirstEpisodes, Schedule, UnknownTimes};
use ordalia_runner::placement::Site;
use ordalia_runner::{ControllerLog, Observer, lock};
use ordalia_store::plan::{FailoverExpectation, PreloadSize, Rate, TestPlan, span};
use ordalia_store::record::{ExitReason, RunDirectory, RunInfo, last_lines};
use tokio::sync::watch;

use self::cache::Cache;
use self::timing::{Measurements, Problem};
pub use self::timing::{lines, slowest, with_timing};
pub(crate) use self::timing::{rounded, without_timing};
use self::watcher::Watcher;
use crate::catalog::RunnableTarget;
use crate::run::fitting::min_liveness;
use crate::run::{RealTest, info_of, real_scope, wrong_faults};
use crate::script::Script;
use crate::{CalibrationRun, Catalog, Error};

/// The subdirectory of the results directory that holds calibrations.
pub const DIRECTORY: &str = "calibration";
/// Setting this environment variable to `never` disables calibration, in which case fault timings suit only a
/// fast system.
pub const VARIABLE: &str = "ORDALIA_CALIBRATE";
/// The longest wait for the first write, for a failover and for a recovery, unless the target declares an election timeout.
/// Erlang clusters notice a silent node after up to 75 s.
const LIMIT: Duration = Duration::from_secs(90);
/// The shortest such wait, for a target with a short election timeout.
const MIN_LIMIT: Duration = Duration::from_secs(15);
/// The data that is written before the load, if the system stores large values. Many systems send a snapshot in parts of 64 KiB.
const PRELOAD: PreloadSize = PreloadSize(500_000);
/// Below this number of operations per second, the gaps between requests dominate the measured times.
const MIN_PRECISE_RATE: f64 = 10.0;
/// The number of lines that are shown of each log.
const LOG_LINES: usize = 4;

/// Two calibrations at a time would measure each other, and parallel tests of one system need only one.
static CALIBRATING: Mutex<()> = Mutex::new(());

/// The outcome of a calibration.
pub struct Calibration {
    /// True if the faults removed nodes, but no other node ever took over. The timing then has only a nominal failover time.
    pub lacks_failover: bool,
    /// Why the timing is incomplete and must not be reused, with the nodes' logs.
    pub problem: Option<String>,
    /// True if a node exited unexpectedly.
    pub has_crashed: bool,
    /// The run. It is among the other runs if it [is decisive](Self::is_decisive).
    pub run: CalibrationRun,
    /// True if the system refuses every write, or if nodes refuse requests although the target says that they serve them.
    pub is_hopeless: bool,
}

impl Calibration {
    /// Returns true if the calibration has found a violation, or has shown that no test can pass.
    pub fn is_decisive(&self) -> bool {
        self.run.verdict.valid == Verdict::Invalid || self.is_hopeless
    }
}

/// Returns true if [`VARIABLE`] disables calibration.
pub fn is_turned_off() -> bool {
    std::env::var_os(VARIABLE).is_some_and(|value| value == "never")
}

impl RealTest {
    /// Returns true if the test depends on a measurement that neither the user nor the target has specified.
    pub fn needs_calibration(&self, catalog: &Catalog) -> bool {
        let plan = &self.settings().plan;
        let is_external =
            matches!(catalog.startable_with(&plan.target, &plan.options), Ok(RunnableTarget::System(_)));
        let is_recorded = plan.schedule.as_deref().is_some_and(|path| !Script::is_script(path));
        // A seed may generate no faults, but the other tests in a search share its timing.
        let has_faults = !self.settings().schedule.faults.is_empty() || self.settings().has_sampled_kinds;
        let is_skipped = is_turned_off() || self.target().info().skips_calibration;
        is_external && has_faults && !is_recorded && !is_skipped && !self.declares_timing(catalog)
    }

    /// Whether the plan has everything that a calibration would print. A sustained rate is optional, because a system that
    /// keeps up with the load has none.
    fn declares_timing(&self, catalog: &Catalog) -> bool {
        let plan = &self.settings().plan;
        let lacks_preload =
            plan.preload.is_none() && self.calibration_plan(catalog).is_ok_and(|plan| plan.preload.is_some());
        self.unknown_times() == UnknownTimes::Nothing && plan.first_write_time.is_some() && !lacks_preload
    }

    /// What the faults of this test's calibration still have to measure.
    fn unknown_times(&self) -> UnknownTimes {
        let plan = &self.settings().plan;
        match (plan.failover_time, plan.recovery_time) {
            (None, _) => UnknownTimes::Failover,
            (Some(_), None) => UnknownTimes::Recovery,
            (Some(_), Some(_)) => UnknownTimes::Nothing,
        }
    }

    /// Returns this test adapted to its system's timing, which is [measured](Self::timing) unless it is specified.
    ///
    /// # Errors
    /// Fails if [`RealTest::timing`] fails, or if the plan's time limit is too short for the system.
    pub fn calibrated(
        self,
        catalog: &Catalog,
        is_unchanged: bool,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Self, Error> {
        if !self.needs_calibration(catalog) {
            return Ok(self);
        }
        let timing = self.timing(catalog, is_unchanged, observer, interrupted)?;
        self.with_timing(catalog, &timing)
    }

    /// Returns the timing that an earlier process has cached, if a single test can begin with it. Does not start any processes.
    ///
    /// # Errors
    /// Fails if the calibration cannot be planned.
    pub fn provisional_timing(&self, catalog: &Catalog) -> Result<Option<TestPlan>, Error> {
        if !self.needs_calibration(catalog) {
            return Ok(None);
        }
        // No verdict would reveal that the system has since learnt to store large values or to fail over.
        let preload = self.calibration_plan(catalog)?.preload;
        let tests_everything = |timing: &TestPlan| {
            timing.preload == preload && timing.failover_time != Some(FailoverExpectation::Unknown)
        };
        Ok(self.cache(catalog)?.read().ok().flatten().filter(tests_everything))
    }

    /// Returns this test adapted to a timing.
    ///
    /// # Errors
    /// Fails if the plan's time limit is too short for the system.
    pub fn with_timing(&self, catalog: &Catalog, timing: &TestPlan) -> Result<Self, Error> {
        self.with_plan(catalog, &with_timing(catalog, self.given(), timing)?)
    }

    /// Calibrates again if a [provisional timing](Self::provisional_timing) may have caused `verdict`. Returns the test to run
    /// instead if the system has become slower, and `None` if the verdict stands.
    ///
    /// # Errors
    /// Fails for the same reasons as [`RealTest::calibrated`].
    pub fn recalibrated(
        &self,
        catalog: &Catalog,
        provisional: &TestPlan,
        verdict: &RunVerdict,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Option<Self>, Error> {
        let has_other_violation = verdict.checkers.iter().any(|(name, judgement)| {
            judgement.valid == Verdict::Invalid && ![LIVENESS, REQUIRED_AVAILABILITY].contains(&name.as_str())
        });
        if verdict.valid == Verdict::Valid || has_other_violation || *interrupted.borrow() {
            return Ok(None);
        }
        observer.note("the verdict may be due to the cached calibration, so the system is measured again");
        let timing = self.timing(catalog, false, observer, interrupted)?;
        timing::has_outgrown(&timing, provisional).then(|| self.with_timing(catalog, &timing)).transpose()
    }

    /// Returns the system's timing, as a plan that contains only timing settings. It is measured once per process, unless the user
    /// vouches that the system `is_unchanged` since it was cached. If the system never served a request, the plan is empty and the
    /// test itself will show why.
    ///
    /// # Errors
    /// Fails if the calibration cannot run or is interrupted, and with [`Error::Calibration`] if it finds a
    /// violation.
    pub fn timing(
        &self,
        catalog: &Catalog,
        is_unchanged: bool,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<TestPlan, Error> {
        self.check_consent()?;
        let _only_one = lock(&CALIBRATING);
        let cache = self.cache(catalog)?;
        if (is_unchanged || cache.is_current())
            && let Ok(Some(timing)) = cache.read()
        {
            observer.note(&format!("using the cached calibration: {}", lines(&timing).join(", ")));
            return Ok(timing);
        }

        let calibration = self.measure_open_settings(catalog, observer, interrupted)?;
        if calibration.is_decisive() {
            return Err(Error::Calibration(Box::new(calibration.run)));
        }
        if calibration.problem.is_none() {
            cache.write(&calibration.run.timing)?;
        }
        Ok(calibration.run.timing)
    }

    /// Measures the settings that are not specified, and tells the observer the result.
    pub(crate) fn measure_open_settings(
        &self,
        catalog: &Catalog,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Calibration, Error> {
        self.check_consent()?;
        let calibration = self.measure_for(self.unknown_times(), catalog, observer, interrupted)?;
        let timing = &calibration.run.timing;
        if timing.failover_time.is_some() && !calibration.is_hopeless {
            let remark = if calibration.lacks_failover {
                "; the failover time is a placeholder, because no failover was observed"
            } else {
                ""
            };
            observer.note(&format!("calibrated: {}{remark}", lines(timing).join(", ")));
        }
        if let Some(problem) = calibration.problem.as_ref().filter(|_| !calibration.is_decisive()) {
            observer.note(problem);
        }
        Ok(calibration)
    }

    /// Runs and checks a calibration, ignoring any specified or cached timing.
    ///
    /// # Errors
    /// Fails if the calibration cannot run or is interrupted.
    pub fn measure(
        &self,
        catalog: &Catalog,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Calibration, Error> {
        let has_no_failover = self.settings().plan.failover_time == Some(FailoverExpectation::Never);
        self.measure_for(
            if has_no_failover { UnknownTimes::Recovery } else { UnknownTimes::Failover },
            catalog,
            observer,
            interrupted,
        )
    }

    fn measure_for(
        &self,
        unknown: UnknownTimes,
        catalog: &Catalog,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Calibration, Error> {
        let mut plan = self.calibration_plan(catalog)?;
        if unknown == UnknownTimes::Failover {
            observer.note(&format!(
                "calibrating, waiting up to {} per failover; set `failover-time` to skip these waits in a test",
                span::text(self.calibration_limit())
            ));
        } else {
            observer.note("calibrating without a failover, because `failover-time` is set");
        }

        if unknown == UnknownTimes::Failover
            && plan.rate.and_then(|rate| rate.0).is_some_and(|rate| rate < MIN_PRECISE_RATE)
        {
            observer.note(
                "at such a low rate, calibration is slow and overestimates all timings; use a higher \
                 --rate, or specify --failover-time",
            );
        }

        let (mut run, mut verdict) = self.run_calibration(unknown, catalog, &plan, observer, interrupted)?;
        // The preload may have filled the store, so the next attempt has a new cluster.
        let info = info_of(&run)?;
        if let Some(why) = preload_problem(&info, &verdict)
            && info.ended_early.is_none()
            && verdict.valid != Verdict::Invalid
            && !*interrupted.borrow()
        {
            observer.note(&format!("no large values will be tested, because {}", one_line(&why)));
            plan.preload = Some(PreloadSize(0));
            (run, verdict) = self.run_calibration(unknown, catalog, &plan, observer, interrupted)?;
        }
        if *interrupted.borrow() && verdict.valid != Verdict::Invalid {
            return Err(anyhow::anyhow!("the calibration was interrupted").into());
        }

        let Measurements { mut timing, problem, missed_failover, partial_outage, lacks_failover } =
            timing::read(&run)?;
        if timing.failover_time.is_some() {
            timing.preload = plan.preload;
            if unknown != UnknownTimes::Failover {
                timing::adopt_declared_failover(&mut timing, &self.settings().plan);
            }
            if unknown == UnknownTimes::Nothing {
                timing.recovery_time = self.settings().plan.recovery_time;
            }
        }
        if verdict.valid != Verdict::Invalid {
            ControllerLog::append(&run, self.target(), &format!("calibrated: {}", lines(&timing).join(", ")));
        }
        let nodes = self.settings().schedule.nodes;
        let info = info_of(&run)?;
        let is_hopeless = verdict.valid == Verdict::Unknown
            && ((problem == Some(Problem::NoService) && info.ended_early.is_some())
                || has_refusing_node(&info, &verdict));
        let deaths = info.deaths;
        let has_crashed = !deaths.is_empty();
        if deaths.iter().any(|death| matches!(death.how, ExitReason::Status(_))) {
            observer.note("a node exited; if a service manager is meant to restart it, set watchdog = true in the target file");
        }
        if let Some(missed) = missed_failover.filter(|_| verdict.valid != Verdict::Invalid) {
            observer.note(&(missed + &logs(&run, nodes)));
        }
        if let Some(outage) = partial_outage {
            observer.note(&outage);
        }
        let problem = problem.map(|problem| problem.describe(self.recovery_limit()) + &logs(&run, nodes));

        // The lock of the run must be released before it is moved.
        let root = run.root().to_owned();
        drop(run);
        let run = CalibrationRun { run: root, verdict, command: String::new(), timing };
        let mut calibration = Calibration { lacks_failover, problem, has_crashed, run, is_hopeless };
        if calibration.is_decisive() {
            calibration.run.publish(catalog, &self.settings().results)?;
        }
        Ok(calibration)
    }

    /// Returns the calibration's fault schedule, which contains only faults that the test requests.
    ///
    /// # Errors
    /// Fails if the target does not support the test's faults.
    pub fn calibration_schedule(&self) -> Result<Schedule, Error> {
        self.schedule_for(self.unknown_times())
    }

    /// Generates the episodes from the test's script or its list of faults, or from the faults that its search may sample.
    fn schedule_for(&self, unknown: UnknownTimes) -> Result<Schedule, Error> {
        let settings = self.settings();
        let nodes = settings.schedule.nodes;
        let episodes = FirstEpisodes {
            groups: &self.target().layout().groups(nodes),
            unknown,
            failover_limit_ms: span::in_ms(self.calibration_limit()),
            recovery_limit_ms: span::in_ms(self.recovery_limit()),
            is_exact: matches!(self.target().info().site, Site::Running(_)),
            is_randomized: settings.plan.randomize,
        };
        if settings.plan.schedule.is_some() {
            return Ok(episodes.for_script(&settings.schedule));
        }

        let names = settings.plan.faults.as_deref().unwrap_or("none");
        let mut scope = real_scope(self.target(), nodes, &settings.plan);
        if settings.plan.direct {
            scope.claimed.retain(|kind| !kind.is_of_links());
        }
        let selection =
            FaultSelection::parse_for(if settings.has_sampled_kinds { "all" } else { names }, &scope);
        Ok(episodes.for_selection(&selection.map_err(|error| wrong_faults(&error))?))
    }

    /// The longest wait for a failover.
    fn calibration_limit(&self) -> Duration {
        let declared =
            self.settings().plan.election_timeout(self.target().info().fault_model.election_timeout);
        declared.map_or(LIMIT, |timeout| timeout.saturating_mul(5).max(MIN_LIMIT))
    }

    /// The longest wait for the first write and for a recovery. It is at least as long as the user says that the system needs.
    fn recovery_limit(&self) -> Duration {
        let plan = &self.settings().plan;
        let declared = plan.recovery_time.max(plan.first_write_time).unwrap_or_default().saturating_mul(2);
        self.calibration_limit().max(declared).max(plan.liveness())
    }

    fn cache(&self, catalog: &Catalog) -> Result<Cache, Error> {
        // A timing is valid only for the faults under which it was measured, and for the declared times that it repeats.
        let TestPlan { failover_time, recovery_time, .. } = self.settings().plan;
        let labels =
            Vec::from_iter(self.calibration_schedule()?.faults.iter().map(|timed| timed.label(None)));
        let plan = TestPlan {
            faults: Some(labels.join(",")),
            failover_time,
            recovery_time,
            ..self.calibration_plan(catalog)?
        };
        Cache::new(catalog, &self.settings().results, &plan)
    }

    /// The plan of a calibration: the system and the clients of this test. Nothing in it depends on the seed.
    fn calibration_plan(&self, catalog: &Catalog) -> Result<TestPlan, Error> {
        let entry = catalog.startable_with(&self.given().target, &self.given().options)?;
        let given = entry.with_defaults(self.given().clone());
        let workload = catalog.find_workload(given.workload.as_deref().unwrap_or(entry.workload()))?;
        // A system that was already running keeps what is written to it, so it gets no ballast.
        let stores_values =
            ["write", "read"].iter().all(|request| workload.requires.iter().any(|own| own == request));
        let takes_preload = stores_values && !matches!(self.target().info().site, Site::Running(_));
        Ok(TestPlan {
            engine: given.engine,
            target: given.target,
            options: given.options,
            hosts: given.hosts,
            workload: Some(workload.name.clone()),
            nodes: Some(self.settings().schedule.nodes),
            concurrency: given.concurrency,
            keys: given.keys,
            value_size: if workload.supports_value_size() { given.value_size } else { None },
            max_txn_length: given.max_txn_length,
            max_writes_per_key: given.max_writes_per_key,
            claim: given.claim,
            lock_ttl: given.lock_ttl,
            liveness: given.liveness,
            // A rate of the user is a limit that the calibration keeps too, unless it allows no requests at all.
            rate: given.rate.filter(|rate| *rate != Rate(Some(0.0))),
            client_timeout: given.client_timeout,
            preload: given.preload.or(takes_preload.then_some(PRELOAD)),
            direct: given.direct,
            compress_time: given.compress_time,
            beyond_assumptions: given.beyond_assumptions,
            ..TestPlan::default()
        })
    }

    /// Runs and judges one calibration.
    fn run_calibration(
        &self,
        unknown: UnknownTimes,
        catalog: &Catalog,
        plan: &TestPlan,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, RunVerdict), Error> {
        let own = &self.settings().plan;
        let limit = self.recovery_limit();
        let timeout = plan.client_timeout.unwrap_or(Duration::from_secs(2));
        let least = min_liveness(own, self.workload());
        let shortest_liveness = plan.liveness.is_none().then_some(least);
        let plan = TestPlan {
            faults: Some("none".to_owned()),
            // The episodes end the load long before this.
            time_limit: Some(limit.saturating_mul(20)),
            client_timeout: Some(timeout),
            long_timeout: Some(timeout.max(self.calibration_limit() / 3)),
            recovery_time: Some(limit),
            liveness: plan.liveness.or(Some(limit.max(least))),
            fail_fast: own.fail_fast,
            capture: own.capture,
            check_time: own.check_time,
            check_memory: own.check_memory,
            ..plan.clone()
        };
        let test = self.with_plan(catalog, &plan)?.stored_in(&self.settings().results.join(DIRECTORY));
        test.calibrating(self.schedule_for(unknown)?, shortest_liveness)
            .run(&Watcher::new(observer), interrupted)
    }
}

/// Why the system cannot be tested with a preload: it has rejected the values, or had no room for the load afterwards.
fn preload_problem(info: &RunInfo, verdict: &RunVerdict) -> Option<String> {
    let has_preload = info.plan.preload.is_some_and(|preload| preload.0 > 0);
    let mut findings = verdict.checkers.values().flat_map(|judgement| &judgement.findings);
    if has_preload && findings.any(|finding| finding.kind == STORE_FULL) {
        return Some("they filled the store".to_owned());
    }
    info.preload_error.clone()
}

/// The last lines of the log of each node, and where the rest is.
fn logs(run: &RunDirectory, nodes: u16) -> String {
    let mut text = String::new();
    for node in ordalia_node::NodeId::all(nodes) {
        for line in last_lines(&run.node(node).join("log"), u64::MAX, LOG_LINES).unwrap_or_default() {
            text +=
                &format!("\n    {node}: {}", ordalia_history::verdict::text::shorten(&one_line(&line), 200));
        }
    }
    text + &format!("\nThe logs are in {}", run.root().join("nodes").display())
}
