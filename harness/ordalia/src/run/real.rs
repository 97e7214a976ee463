//! One test with real processes.

use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_campaign::batch::CaughtPanic;
use ordalia_campaign::not_valid;
use ordalia_checker::{Budget, Verdict, VerdictCriteria};
use ordalia_external::programs::judged_by;
use ordalia_generator::Workload;
use ordalia_judge::{CoverageEntry, RunVerdict, judge_captured, judge_directory};
use ordalia_nemesis::Schedule;
use ordalia_runner::target::Target;
use ordalia_runner::{
    BuiltInTarget, ControllerLog, Observer, RecordedTest, TestSettings, check_test, run_test,
};
use ordalia_store::plan::{Command, Engine, FailoverExpectation, TestPlan};
use ordalia_store::record::{Capture, DiskFull, JudgeError, Redactor, RunDirectory, StoredHistory};
use tokio::sync::watch;

use super::cluster::{Cluster, default_nodes};
use super::generator::Generator;
use super::keeper::{self, Keeper};
use super::runner::{as_usage, block_on};
use super::sampling::sample_plan;
use super::{ResolvedPlan, check_value_size, claim, resolve, without_unused};
use super::{earlier, fitting};
use crate::Catalog;
use crate::Error;
use crate::catalog::{RunnableTarget, WorkloadDescriptor};
use crate::compression::Compression;
use crate::deterministic::{self, OriginalRun};
use crate::rerun::FindingKind;
use crate::verify::record_program;

/// One test with real processes. All its settings are known and checked.
pub struct RealTest {
    target: Box<dyn Target>,
    workload: Box<dyn Workload>,
    /// The entries from which those two were made. Each of them serves only one run.
    entries: (RunnableTarget, Arc<WorkloadDescriptor>),
    settings: TestSettings,
    note: Option<String>,
    /// The plan from which the test was made, before anything was filled in.
    given: TestPlan,
    /// The directory of results that its command names.
    results: PathBuf,
    /// Whether the workload and nodes come from the catalog, so that the deterministic engine can start them
    /// by name.
    is_in_catalog: bool,
    /// The run that this test replays exactly.
    original: Option<OriginalRun>,
    /// The names of environment variables that the deterministic engine passes in addition to the usual ones.
    pub(super) extra_variables: Vec<String>,
    /// Chooses the clock, if the plan does not.
    pub(crate) compression: Option<Compression>,
    /// Shares the cluster with other tests.
    pub(super) keeper: Option<Keeper>,
    /// The tests that the `after` setting puts before this one.
    pub(super) earlier: Arc<[RealTest]>,
    /// A shared cluster, from the end of the test until its verdict.
    pub(super) cluster: Mutex<Option<keeper::Cluster>>,
    /// Whether the running executable can be started as a [guest](crate::guest).
    has_commands: bool,
}

impl RealTest {
    /// Validates a plan and fills in default or sampled values. Uses the plan's first seed, or 0. Runs are
    /// stored in `results`.
    ///
    /// # Errors
    /// Fails if the plan refers to something that does not exist, or if its settings conflict.
    pub fn new(catalog: &Catalog, given: &TestPlan, results: &Path) -> Result<Self, Error> {
        let (entry, resolved) = resolve(catalog, given)?;
        let seed = given.seeds.get(0).unwrap_or_default();
        let default_plan = entry.with_defaults(given.clone());
        let has_sampled_kinds =
            given.randomize && default_plan.faults.is_none() && default_plan.schedule.is_none();

        // With `--randomize`, the seed chooses the settings that were not given. It may choose another workload or number of
        // nodes, so the new plan is resolved again.
        let (resolved, plan) = if given.randomize {
            let sized_plan = TestPlan { nodes: resolved.nodes, ..given.clone() };
            let plan = sample_plan(catalog, &entry, &sized_plan, seed)?;
            let (_, resolved) = resolve(catalog, &plan)?;
            (resolved, plan)
        } else {
            (resolved, default_plan.clone())
        };
        let ResolvedPlan { workload, schedule, nodes } = resolved;
        check_value_size(catalog, given, &workload)?;

        let nodes = plan.nodes.or(nodes).unwrap_or_else(|| default_nodes(&entry, &plan));
        entry.check_size(nodes, &plan.options)?;
        let target = entry.make(&plan)?;

        let mut plan = TestPlan { nodes: Some(nodes), ..plan.with_seed(seed) };
        // Every command records the default engine alike, unless it overrides the target file's engine.
        if entry.with_defaults(TestPlan { engine: None, ..given.clone() }).engine.is_none() {
            plan.engine.take_if(|engine| *engine == Engine::Native);
        }
        choose_claim(catalog, target.as_ref(), &workload, &mut plan)?;
        let cluster = Cluster::real(target.as_ref(), nodes, entry.nodes(), &plan);
        let generator = Generator { cluster: &cluster, is_sampled: has_sampled_kinds };
        let (plan, schedule) = generator.complete(plan, &default_plan, &workload, schedule)?;

        let repeated = plan_to_repeat(given, &plan, &schedule);
        let command = command_to_repeat(given, &repeated, &workload, catalog.program(), results);
        let settings = TestSettings {
            unsent_requests: unsent_requests(target.as_ref(), &workload, &plan),
            plan,
            schedule,
            results: results.to_owned(),
            command,
            allows_hazards: false,
            has_sampled_kinds,
            lacks_failover: lacks_failover(&entry, given, target.as_ref(), nodes),
            is_calibration: false,
            min_liveness: None,
            cluster: None,
        };
        let entries = (entry.clone(), Arc::clone(&workload));
        let workload = workload.with_programs(&target.info().programs, &settings.workload());
        check_test(target.as_ref(), &settings).map_err(as_usage)?;
        let note = entry.note().map(str::to_owned).or(target.info().note);
        let earlier =
            settings.plan.after.as_deref().map(|run| earlier::read(catalog, run, &settings.plan, results));
        let test = Self {
            target,
            workload,
            entries,
            settings,
            note,
            given: given.clone(),
            results: results.to_owned(),
            is_in_catalog: true,
            original: None,
            extra_variables: Vec::new(),
            compression: None,
            keeper: None,
            earlier: earlier.transpose()?.unwrap_or_default().into(),
            cluster: Mutex::default(),
            has_commands: catalog.has_commands(),
        };
        match test.obstacle_to_sharing().filter(|_| !test.earlier.is_empty()) {
            Some(why) => {
                Err(Error::setting("after", format!("this test cannot follow others, because {why}")))
            }
            None => Ok(test),
        }
    }

    /// Returns this test with a different plan, keeping its results directory, its hazard consent, its keeper and the policy
    /// for its clock.
    ///
    /// # Errors
    /// Fails for the same reasons as [`RealTest::new`].
    pub fn with_plan(&self, catalog: &Catalog, plan: &TestPlan) -> Result<Self, Error> {
        let mut test = Self::new(catalog, plan, &self.results)?.stored_in(&self.settings.results);
        test.settings.allows_hazards = self.settings.allows_hazards;
        test.keeper.clone_from(&self.keeper);
        Ok(test.compressed_by(self.compression.clone()))
    }

    /// Returns this test with an explicit time limit. No fault then outlasts its planned end, so the load has the same length
    /// in every run.
    pub(crate) fn with_fixed_schedule(&self, catalog: &Catalog) -> Result<Self, Error> {
        let time_limit = Some(fitting::fixed_time_limit(&self.settings.plan, &self.settings.schedule));
        self.with_plan(catalog, &TestPlan { time_limit, ..self.given.clone() })
    }

    /// A new test of the same target and workload, with settings that are already complete.
    pub(super) fn with_settings(&self, settings: TestSettings) -> Result<Self, Error> {
        let (entry, workload) = &self.entries;
        let target = entry.make(&settings.plan)?;
        Ok(Self {
            workload: workload.with_programs(&target.info().programs, &settings.workload()),
            target,
            entries: self.entries.clone(),
            note: None,
            given: settings.plan.clone(),
            results: settings.results.clone(),
            settings,
            is_in_catalog: true,
            original: None,
            extra_variables: Vec::new(),
            compression: None,
            keeper: None,
            earlier: Arc::clone(&self.earlier),
            cluster: Mutex::default(),
            has_commands: self.has_commands,
        })
    }

    /// Whether another process can make the same test from its settings.
    pub(super) fn can_be_guest(&self) -> bool {
        self.is_in_catalog && self.has_commands
    }

    /// Returns the plan that the test was created from.
    pub fn given(&self) -> &TestPlan {
        &self.given
    }

    /// Returns that plan with the defaults of the target.
    pub(super) fn declared(&self) -> TestPlan {
        self.entries.0.with_defaults(self.given.clone())
    }

    /// The same test as a calibration with this schedule, which is not in its command. `min_liveness` is as in
    /// [`TestSettings`].
    pub(crate) fn calibrating(mut self, schedule: Schedule, min_liveness: Option<Duration>) -> Self {
        self.settings.schedule = schedule;
        self.settings.min_liveness = min_liveness;
        self.settings.is_calibration = true;
        self
    }

    /// Replaces the workload with one that is not in the catalog.
    pub fn with_workload(mut self, name: &str, workload: Box<dyn Workload>) -> Self {
        self.settings.plan.workload = Some(name.to_owned());
        self.settings.plan.claim.take_if(|name| !claim::fits(workload.as_ref(), name));
        Self { workload, is_in_catalog: false, ..self }
    }

    /// Forces native execution, even if the target file requests the deterministic engine. Use this for
    /// commands that communicate with the nodes directly.
    #[must_use]
    pub fn with_native_execution(mut self) -> Self {
        self.settings.plan.engine = Some(Engine::Native);
        self.settings.plan.compress_time = None;
        self
    }

    /// Makes a deterministic test replay a stored run exactly, and compare the result with the original.
    #[must_use]
    pub fn replaying(self, original: OriginalRun) -> Self {
        Self { original: Some(original), ..self }
    }

    /// Stores the run in `results`, without changing the command that reproduces the test.
    pub(crate) fn stored_in(mut self, results: &Path) -> Self {
        results.clone_into(&mut self.settings.results);
        self
    }

    /// Makes a built-in target start its nodes by running the `name` test function in the current executable.
    /// `command` reproduces the test.
    pub(crate) fn in_test_function(
        mut self,
        catalog: &Catalog,
        name: &str,
        command: String,
    ) -> Result<Self, Error> {
        let plan = &self.settings.plan;
        if let RunnableTarget::Own(own) = catalog.startable(&plan.target)? {
            self.target =
                Box::new(BuiltInTarget { test_function: Some(name.to_owned()), ..own.built_in(plan)? });
        }
        self.settings.command = command;
        self.is_in_catalog = false;
        Ok(self)
    }

    /// Returns the request types that the workload sends.
    pub fn requests(&self) -> &[String] {
        &self.entries.1.requires
    }

    /// Returns one line for each way in which the test could modify or delete the user's own data.
    pub fn hazards(&self) -> Vec<String> {
        self.settings.hazards(self.target(), self.requests())
    }

    /// Fails if the test has [hazards](Self::hazards) to which the user has not consented.
    pub(crate) fn check_consent(&self) -> Result<(), Error> {
        self.settings.check_consent(self.target(), self.requests()).map_err(as_usage)
    }

    /// Records the user's consent to the [hazards](Self::hazards) of this test. Without consent, a test with a hazard
    /// fails before it does anything.
    pub fn allow_hazards(&mut self) {
        self.settings.allows_hazards = true;
    }

    /// Returns the test settings, whose `command` field reproduces the test.
    pub fn settings(&self) -> &TestSettings {
        &self.settings
    }

    /// Returns what the test must demonstrate in order to pass.
    pub fn requirements(&self) -> Vec<CoverageEntry> {
        ordalia_runner::requirements(self.target.as_ref(), self.workload.as_ref(), &self.settings)
    }

    /// Returns the note to print before the test. A test with a single node has none.
    pub fn note(&self) -> Option<&str> {
        if self.settings.schedule.nodes > 1 { self.note.as_deref() } else { None }
    }

    /// Returns the number of tests to run in parallel. The default is two per CPU, because tests spend most
    /// of their time waiting.
    ///
    /// # Errors
    /// Fails if `given` requests parallel tests that would interfere with each other.
    pub fn jobs(&self, given: Option<usize>) -> Result<usize, Error> {
        let info = self.target.info();
        // A deterministic test never waits, and it shares nothing with another one.
        if self.settings.plan.is_deterministic() {
            return Ok(given.unwrap_or(crate::sweep::processors()));
        }
        let must_run_alone = info.is_exclusive || !info.site.is_here();
        if !must_run_alone {
            return Ok(given.unwrap_or(2 * crate::sweep::processors()));
        }
        match given {
            None | Some(1) => Ok(1),
            Some(_) => Err(Error::usage(
                "--jobs: expected 1, because parallel tests would share hosts, containers, files or a \
                 fixed port",
            )),
        }
    }

    /// Returns the system under test.
    pub fn target(&self) -> &dyn Target {
        self.target.as_ref()
    }

    pub(crate) fn workload(&self) -> &dyn Workload {
        self.workload.as_ref()
    }

    /// Runs the test without checking it.
    pub(crate) fn record(
        &self,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<RecordedTest, Error> {
        self.check_consent()?;
        let target = self.target.as_ref();
        let workload = self.workload.as_ref();
        if self.settings.plan.is_deterministic() {
            if !self.is_in_catalog {
                let why = "this kind of test cannot run in the deterministic engine; use `run` or another \
                     CLI command";
                return Err(Error::setting("engine", why));
            }
            let original = self.original.as_ref();
            let recorded = deterministic::record(
                target,
                workload,
                &self.settings,
                original,
                &self.extra_variables,
                observer,
                interrupted,
            );
            return recorded
                .inspect_err(resume_panic)
                .inspect(|recorded| ControllerLog::echo_stored(&recorded.directory));
        }
        let test = async || run_test(target, workload, &self.settings, observer, interrupted.clone()).await;
        let recorded = match self.record_in_guest(observer, interrupted).inspect_err(resume_panic)? {
            Some(recorded) => recorded,
            None => block_on(target, test)?.map_err(as_usage)?,
        };
        let directory = &recorded.directory;
        DiskFull::check(directory.root())?;
        let info = super::info_of(directory)?;
        if !info.deaths.is_empty() || !info.unresponsive.is_empty() {
            DiskFull::check_after_node_failure(directory.root())?;
        }
        Ok(recorded)
    }

    /// Runs and checks the test. A deterministic test with a violation is run a second time, and is cross-checked natively.
    /// It stops cleanly when `interrupted` becomes true.
    ///
    /// # Errors
    /// Fails if the test cannot be completed.
    pub fn run(
        &self,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, RunVerdict), Error> {
        self.conclude(self.record(observer, interrupted)?, observer, interrupted)
    }

    /// The part of [`run`](Self::run) that follows the recording.
    pub(crate) fn conclude(
        &self,
        recorded: RecordedTest,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, RunVerdict), Error> {
        let (directory, mut verdict) = self.judge_and_prove(recorded, observer, interrupted)?;
        if self.settings.plan.is_deterministic() && verdict.valid == Verdict::Invalid {
            self.cross_check(&directory, &verdict, observer, interrupted)?;
            verdict = self.judge(&directory)?;
        }
        Ok((directory, verdict))
    }

    pub(crate) fn judge(&self, directory: &RunDirectory) -> Result<RunVerdict, Error> {
        self.judge_captured(directory, None)
    }

    pub(super) fn judge_captured(
        &self,
        directory: &RunDirectory,
        capture: Option<Capture>,
    ) -> Result<RunVerdict, Error> {
        let plan = &self.settings.plan;
        let criteria = self.workload.criteria(plan.claim.as_deref(), &self.target.info().settings.options);
        judge_captured(directory, capture, &criteria, &plan.budget())
            .map_err(|error| self.without_secrets(explain(directory, error)))
    }

    /// Returns whether the custom model or checker that reported a stored run's finding now accepts its history. Nothing else
    /// shows a change to a module that it imports.
    pub(crate) fn overlooks(&self, finding: &FindingKind, run: &RunDirectory) -> Result<bool, Error> {
        let info = self.target.info();
        if info.programs.judges().next().is_none() {
            return Ok(false);
        }
        let plan = &self.settings.plan;
        let criteria = self.workload.criteria(plan.claim.as_deref(), &info.settings.options);
        let Some(checker) = criteria.checkers.iter().find(|checker| checker.name() == finding.checker) else {
            return Ok(false);
        };
        let history = StoredHistory::open(&run.history())?;
        Ok(checker.check(history.whole(), &plan.budget()).valid == Verdict::Valid)
    }

    /// Redacts the failure of a custom model or checker. It quotes the program's output, and batches store it.
    fn without_secrets(&self, error: Error) -> Error {
        let Error::Usage(_) = error else { return error };
        let original = error.to_string();
        let shown = Redactor::new(self.target.inspector().secrets()).redact(original.clone());
        if shown == original { error } else { Error::usage(shown) }
    }

    /// Like [`run`](Self::run), for the many variants of a test that has been cross-checked already.
    pub(crate) fn run_without_cross_check(
        &self,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, RunVerdict), Error> {
        self.judge_and_prove(self.record(observer, interrupted)?, observer, interrupted)
    }

    fn judge_and_prove(
        &self,
        recorded: RecordedTest,
        observer: &dyn Observer,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(RunDirectory, RunVerdict), Error> {
        observer.phase("checking the history");
        let directory = &recorded.directory;
        let judged = self.judge_captured(directory, recorded.capture);
        self.release_cluster(directory, judged.as_ref().ok())?;
        let mut verdict = judged?;
        ControllerLog::append(directory, self.target(), &format!("the verdict is {}", verdict.valid));
        for checked in not_valid(&verdict) {
            ControllerLog::append(directory, self.target(), &format!("{}: {}", checked.checker, checked.why));
        }
        if verdict.valid == Verdict::Invalid {
            record_program(directory, &self.entries.0, &self.settings.plan)?;
        }
        if self.settings.plan.is_deterministic()
            && verdict.valid == Verdict::Invalid
            && deterministic::prove(directory, observer, interrupted)?
        {
            verdict = self.judge(directory)?;
        }
        self.confirm_in_real_time((recorded.directory, verdict), observer, interrupted)
    }
}

/// A panic in a guest must end a batch, just like one in this process.
fn resume_panic(error: &Error) {
    if let Error::Harness(error) = error
        && let Some(CaughtPanic { message }) = error.find_cause()
    {
        resume_unwind(Box::new(message.clone()));
    }
}

/// The plan that reproduces a test. It has no time limit if the faults decide when the load ends.
fn plan_to_repeat(given: &TestPlan, plan: &TestPlan, schedule: &Schedule) -> TestPlan {
    let is_ended_by_faults = given.time_limit.is_none() && schedule.tail_ms.is_some();
    TestPlan {
        time_limit: if is_ended_by_faults { None } else { plan.time_limit },
        // This is the default of `run`, so it needs no flag.
        fail_fast: false,
        ..plan.clone()
    }
}

/// The requests of a target file that a workload does not send. A randomized test leaves them to the other tests of its batch.
fn unsent_requests(target: &dyn Target, workload: &WorkloadDescriptor, plan: &TestPlan) -> Vec<String> {
    let mut info = target.info();
    if plan.randomize || !TestPlan::is_file(&plan.target) || !info.programs.is_empty() {
        return Vec::new();
    }
    info.supports.retain(|request| !workload.requires.contains(request));
    info.supports
}

/// Whether the target declares that it has no failover, or its cluster cannot have one.
fn lacks_failover(entry: &RunnableTarget, given: &TestPlan, target: &dyn Target, nodes: u16) -> bool {
    let declared = entry.with_defaults(TestPlan { failover_time: None, ..given.clone() });
    let is_expected = fitting::expects_failover(&target.layout().groups(nodes), target.probes().is_some());
    declared.failover_time == Some(FailoverExpectation::Never) || (nodes > 1 && !is_expected)
}

/// Records the claim in the plan, even if it comes from a target file, so that the run can be rechecked
/// without that file.
fn choose_claim(
    catalog: &Catalog,
    target: &dyn Target,
    workload: &WorkloadDescriptor,
    plan: &mut TestPlan,
) -> Result<(), Error> {
    let info = target.info();
    let judged = judged_by(workload.example(), &info.programs);
    plan.claim = claim::choose(catalog, &info, &workload.name, judged.as_ref(), plan.claim.as_deref())?;
    let claimed = judged.claims().into_iter().find(|claim| Some(claim.name) == plan.claim.as_deref());
    plan.max_writes_per_key = plan.max_writes_per_key.or(claimed.and_then(|claim| claim.writes_per_key));
    Ok(())
}

/// Checks a stored run and writes its verdict.
///
/// # Errors
/// Fails if the run's files are corrupt. A failure in a custom model or checker is a usage error.
pub fn judge_run(
    directory: &RunDirectory,
    criteria: &VerdictCriteria,
    budget: &Budget,
) -> Result<RunVerdict, Error> {
    judge_directory(directory, criteria, budget).map_err(|error| explain(directory, error))
}

fn explain(directory: &RunDirectory, error: JudgeError) -> Error {
    match error {
        JudgeError::Checker(why) => {
            let again =
                Command::new(["ordalia", "results", "report", &directory.root().display().to_string()]);
            Error::usage(format!(
                "{why}\nThe history was saved. After fixing the problem, recheck it with: {again}"
            ))
        }
        other => other.into(),
    }
}

/// Returns the command that reproduces a test. It normally lists all settings, but with `--randomize` it
/// omits most randomized ones, because the seed regenerates them.
fn command_to_repeat(
    given: &TestPlan,
    plan: &TestPlan,
    entry: &WorkloadDescriptor,
    program: &str,
    results: &Path,
) -> String {
    let TestPlan { seeds, workload, time_limit, liveness, fail_fast, .. } = plan.clone();
    // A compressed clock lowers the default rate, but the same test in real time must keep it.
    let rate = if plan.is_compressed() { plan.rate } else { given.rate };
    let randomized = TestPlan { seeds, workload, time_limit, liveness, rate, fail_fast, ..given.clone() };
    let mut command =
        without_unused(if given.randomize { &randomized } else { plan }, entry).command(program);
    if results != Path::new("results") {
        command.flag("--results", results.display());
    }
    command.to_string()
}
