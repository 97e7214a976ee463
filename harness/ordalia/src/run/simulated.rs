//! Simulated tests, either generated from a plan (one per seed) or loaded from a file.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use ordalia_checker::{Budget, History};
use ordalia_generator::{ValueSizeSupport, Workload};
use ordalia_history::verdict::{Finding, Verdict};
use ordalia_judge::RunVerdict;
#[cfg(feature = "real")]
use ordalia_nemesis::AllowedFaults;
use ordalia_nemesis::{FaultKind, FaultSelection, Schedule, TimedFault};
use ordalia_sim::{
    RecordingOptions, SimRun, SimSettings, SimStats, Swarm, first_difference, simulate_into, trace_until,
};
use ordalia_store::format::SIMULATION;
use ordalia_store::metrics::{Metrics, RunRecord, metrics};
use ordalia_store::plan::{Engine, Rate, Seeds, TestPlan, unknown};
use ordalia_store::record::{
    ConfinedPath, RecordError, RunDirectory, RunInfo, read_versioned, write_json, write_json_lines,
};
use serde::{Deserialize, Serialize};

use super::{
    ResolvedPlan, check_length, check_schedule, check_value_size, impossible_faults, impossible_preset,
    resolve_simulated, simulated_scope, wrong_faults,
};
use crate::Catalog;
use crate::Error;
use crate::catalog::{TargetEntry, WorkloadDescriptor};

/// The contents of `sim.json`: everything needed to replay a simulated test exactly.
#[derive(Debug, Serialize, Deserialize)]
struct SimFile {
    /// The version of the [format](SIMULATION).
    version: u32,
    workload: String,
    settings: SimSettings,
    /// The command that reproduces the test from its seed, if possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    command: Option<String>,
}

impl SimFile {
    fn read(file: &ConfinedPath) -> Result<Self, Error> {
        let shown = file.display();
        let read = read_versioned(&SIMULATION, file, "the settings of a simulated run");
        let sim_file: Self = match read {
            Err(RecordError::Io { .. }) => read.with_context(|| {
                format!("{shown}: expected the directory of a simulated run, or its sim.json")
            })?,
            _ => read?,
        };
        // The file is not damaged, but such a test cannot be run: that is wrong usage.
        sim_file.settings.check().map_err(|why| Error::usage(format!("{shown}: {why}")))?;
        // Other members of the file replace these parts of the plan, so editing them would silently have no effect.
        let plan = &sim_file.settings.plan;
        let has_other_workload = plan.workload.as_ref().is_some_and(|name| *name != sim_file.workload);
        if has_other_workload
            || plan.seeds != Seeds::default()
            || *plan != plan.without_conflicts_of("schedule")
        {
            return Err(Error::usage(format!(
                "{shown}: `plan` cannot override `workload`, `seed` or `schedule`; edit those members instead"
            )));
        }
        Ok(sim_file)
    }
}

/// One simulated test with all its settings.
#[derive(Clone, Debug)]
pub struct SimTest {
    target: TargetEntry,
    workload: Arc<WorkloadDescriptor>,
    /// The seed, cluster, load, faults and environment of the test.
    pub settings: SimSettings,
    /// The command that reproduces the test from its seed, if possible.
    pub command: Option<String>,
}

impl SimTest {
    /// Reads a stored test from the directory of a run, or from its `sim.json`.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or if this program cannot run the test.
    pub fn read(catalog: &Catalog, path: &Path) -> Result<Self, Error> {
        let named = ConfinedPath::new(path);
        let file = if path.is_dir() { named.join("sim.json") } else { named };
        let SimFile { workload, settings, command, .. } = SimFile::read(&file)?;

        // Look up the target and the workload by their stored names.
        let workload = Some(workload);
        let nodes = Some(settings.nodes());
        let TestPlan { target, options, bugs, claim, .. } = settings.plan.clone();
        let plan = TestPlan { target, options, bugs, claim, workload, nodes, ..TestPlan::default() };
        let (target, ResolvedPlan { workload, .. }) = resolve_simulated(catalog, &plan)?;
        check_target_supports(&target, &settings.plan)?;
        // The test may be beyond the assumptions of the target, but not beyond the abilities of its simulator.
        if !target.has_real_nodes {
            let scope = simulated_scope(&target, &TestPlan { beyond_assumptions: true, ..plan });
            check_schedule(&scope, &settings.schedule)?;
        }
        Ok(Self { target, workload, settings, command })
    }

    /// Writes the test to a file that [`SimTest::read`] can read.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, file: &Path) -> Result<(), Error> {
        let settings = self.settings.clone();
        let command = self.command.clone();
        let workload = self.workload.name.clone();
        Ok(write_json(
            &ConfinedPath::new(file),
            &SimFile { version: SIMULATION.current, workload, settings, command },
        )?)
    }

    /// Returns the workload's name.
    pub fn workload_name(&self) -> &str {
        &self.workload.name
    }

    /// Formats the sampled settings on one line: `clients=8 nodes=4 … workload=NAME`.
    pub fn described(&self) -> String {
        format!("{} workload={}", self.settings.described(), self.workload.name)
    }

    /// Checks that the target can have this number of nodes.
    ///
    /// # Errors
    /// Fails if the target refuses the size.
    pub fn check_size(&self) -> Result<(), Error> {
        self.target.check_size(self.settings.nodes(), &self.settings.plan.options)
    }

    /// Creates the workload of this test.
    pub fn workload(&self) -> Box<dyn Workload> {
        (self.workload.make)(&self.settings.workload())
    }

    /// Returns this test with different settings. The result cannot be reproduced from its seed.
    #[must_use]
    pub fn with(&self, settings: &SimSettings) -> Self {
        Self { settings: settings.clone(), command: None, ..self.clone() }
    }

    /// Returns this test without its planted bugs.
    #[must_use]
    pub fn without_bugs(&self) -> Self {
        let mut settings = self.settings.clone();
        settings.plan.bugs.clear();
        self.with(&settings)
    }

    /// Simulates the test without checking it. `recording` selects what is recorded in addition to the history.
    ///
    /// # Errors
    /// Fails if the [simulator](crate::catalog::Simulator) of the target fails. Ours never does.
    pub fn run(&self, recording: RecordingOptions) -> Result<SimRun, Error> {
        let simulated = self.target.simulator.simulate(
            &self.settings,
            &self.workload.name,
            self.workload().as_ref(),
            recording,
        );
        let mut run = simulated.with_context(|| format!("seed {}", self.settings.seed))?;
        run.info.workload = self.workload.name.clone();
        Ok(run)
    }

    /// Runs the test, and stores its history and status samples in the directory that `create` returns.
    pub(super) fn run_into(
        &self,
        create: impl FnOnce() -> Result<RunDirectory, RecordError>,
    ) -> Result<(SimRun, RunDirectory), Error> {
        let Some(program) = self.target.simulator.program() else {
            let run = self.run(RecordingOptions { status: true, trace: true })?;
            let directory = create()?;
            run.store_history(&directory)?;
            return Ok((run, directory));
        };
        let directory = create()?;
        let mut run = simulate_into(program, &self.settings, self.workload().as_ref(), &directory)?;
        run.info.workload = self.workload.name.clone();
        Ok((run, directory))
    }

    /// Stores the trace again if its `gap` hides the first violation, so that the diagram shows it. The times of the gap count from
    /// the start of the simulation, and those of violations from `load_start_ns`.
    pub(super) fn trace_violation(
        &self,
        verdict: &RunVerdict,
        gap: &Range<u64>,
        load_start_ns: u64,
        directory: &RunDirectory,
    ) -> Result<(), RecordError> {
        const MARGIN_NS: u64 = 1_000_000_000;
        let findings = verdict.checkers.values().flat_map(|judgement| &judgement.findings);
        let times = findings.filter(|finding| finding.valid == Verdict::Invalid).filter_map(Finding::time_ns);
        if let Some(at_ns) = times.min().map(|ns| ns.saturating_add(load_start_ns))
            && (gap.start..gap.end + MARGIN_NS).contains(&at_ns)
            && let Some(program) = self.target.simulator.program()
        {
            let trace = trace_until(program, &self.settings, self.workload().as_ref(), at_ns + MARGIN_NS);
            write_json_lines(&directory.trace(), trace)?;
        }
        Ok(())
    }

    /// Runs the test twice, and describes the first difference, if there is one.
    ///
    /// # Errors
    /// Fails like [`SimTest::run`].
    pub fn difference(&self) -> Result<Option<String>, Error> {
        // The output is not compared, because it may contain addresses and process ids.
        let run = |trace| {
            self.run(RecordingOptions { status: true, trace })
                .map(|run| SimRun { output: String::new(), ..run })
        };
        let compare = |trace| Ok::<_, Error>(first_difference(&run(trace)?, &run(trace)?));
        if self.target.simulator.abilities().is_in_process {
            return compare(true);
        }

        // Tracing a simulator in another process costs several times as much as the run, and the checksum of an untraced run
        // already covers all packets. So the trace is recorded only to describe a difference that was found without it.
        let Some(untraced) = compare(false)? else { return Ok(None) };
        Ok(compare(true)?.or(Some(untraced)))
    }

    /// Runs and checks the test, and returns the verdict and the effort. Only the history is recorded.
    ///
    /// # Errors
    /// Fails if the simulator recorded no history.
    pub fn check(&self, budget: &Budget) -> Result<(RunVerdict, SimStats), Error> {
        let (verdict, run, _) = self.judged(RecordingOptions::default(), budget)?;
        Ok((verdict, run.effort))
    }

    /// Runs and checks the test, and returns the verdict, the run without its events, and its history.
    ///
    /// # Errors
    /// Fails if the simulator recorded no history.
    pub(crate) fn judged(
        &self,
        recording: RecordingOptions,
        budget: &Budget,
    ) -> Result<(RunVerdict, SimRun, History), Error> {
        let mut run = self.run(recording)?;
        let history = History::new(std::mem::take(&mut run.events))
            .map_err(|error| anyhow::anyhow!("the simulator recorded no history: {error}"))?;
        let verdict = run.judge_history(&history, &self.settings, self.workload().as_ref(), budget);
        Ok((verdict, run, history))
    }

    /// Runs and checks the test, and returns the verdict, the metrics and the record of the run. Nothing is stored.
    ///
    /// # Errors
    /// Fails if the simulator recorded no history.
    pub fn measured(&self, budget: &Budget) -> Result<(RunVerdict, Metrics, RunInfo), Error> {
        let (verdict, run, history) =
            self.judged(RecordingOptions { status: true, ..RecordingOptions::default() }, budget)?;
        let metrics = metrics(&RunRecord {
            info: &run.info,
            history: &history,
            status: &run.status,
            links: &run.links,
            disks: &run.disks,
            workload: &verdict.metrics,
        });
        Ok((verdict, metrics, run.info))
    }
}

/// One seed in this many runs a rare workload, which only some bugs need. Such workloads get few seeds, because
/// transactions take several times as long to simulate and to check.
const RARE: u64 = 8;

/// The approximate number of operations in a test of a rare workload, unless the plan gives a rate. The limit on the rate
/// that follows from this number is never below 30 operations a second.
const RARE_OPERATIONS: f64 = 900.0;

/// The simulated tests of a plan, one for each seed.
pub struct SimTests {
    program: String,
    target: TargetEntry,
    /// The workloads with which the seeds take turns; at least one.
    workloads: Vec<Arc<WorkloadDescriptor>>,
    /// Further workloads, which one seed in [`RARE`] has instead.
    rare: Vec<Arc<WorkloadDescriptor>>,
    swarm: Swarm,
}

impl SimTests {
    /// Validates a plan against the catalog and creates its tests.
    ///
    /// # Errors
    /// Fails if the plan refers to something that does not exist, or if its settings conflict.
    pub fn new(catalog: &Catalog, plan: &TestPlan) -> Result<Self, Error> {
        let mut plan = TestPlan { engine: Some(Engine::Sim), ..plan.clone() };
        let (target, ResolvedPlan { workload, schedule, nodes }) = resolve_simulated(catalog, &plan)?;
        check_value_size(catalog, &plan, &workload)?;

        // A Byzantine node count makes sense for only one cluster size, so the size must not be randomized.
        if plan.nodes.is_none() && plan.byzantine_nodes.is_some() {
            plan.nodes = Some(target.nodes);
        }

        // If the user named no faults, the target may suggest faults for its planted bugs.
        let uses_default_faults = plan.faults.is_none() && schedule.is_none();
        if uses_default_faults {
            plan.faults = target.faults_for(&plan.bugs);
        }

        // Check that the target has what the plan asks for: the invariant, a leader, and the faults of the schedule.
        check_target_supports(&target, &plan)?;
        let scope = simulated_scope(&target, &plan);
        if let Some(schedule) = &schedule {
            check_schedule(&scope, schedule)?;
            check_triggers(&target, &plan, schedule)?;
        }

        // The swarm derives each test's settings from its seed.
        let selection =
            plan.faults.as_deref().map(|faults| FaultSelection::parse_for(faults, &scope)).transpose();
        let mut swarm = Swarm {
            selection: selection.map_err(|error| wrong_faults(&error))?,
            schedule,
            sizes: sizes(&target, nodes, &plan.options)?,
            scope,
            options: target.info.options,
            groups: target.topology.groups,
            fault_model: target.topology.fault_model,
            plan,
        };

        // If the suggested faults are not possible, for example in a short test, drop them instead of refusing the test.
        if uses_default_faults && check_faults(&swarm).is_err() {
            swarm.selection = None;
            swarm.plan.faults = None;
        }
        check_faults(&swarm)?;
        let program = catalog.program().to_owned();
        Ok(Self { program, target, workloads: vec![workload], rare: Vec::new(), swarm })
    }

    /// Like [`SimTests::new`], but if the plan has no workload, seeds cycle through all of the target's
    /// workloads. A cluster that is too small to include every node group keeps the default workload, because
    /// the others may need those groups.
    ///
    /// # Errors
    /// Fails if the plan refers to something that does not exist, or if its settings conflict.
    pub fn with_all_workloads(catalog: &Catalog, plan: &TestPlan) -> Result<Self, Error> {
        let mut tests = Self::new(catalog, plan)?;
        let Self { target, swarm, .. } = &tests;
        let nodes =
            plan.nodes.or(swarm.schedule.as_ref().map(|schedule| schedule.nodes)).unwrap_or(target.nodes);
        let has_all_groups = (swarm.groups)(nodes, &plan.options).len()
            >= (swarm.groups)(target.nodes, &BTreeMap::new()).len();
        if plan.workload.is_none() && has_all_groups {
            // The rare workloads are those that show a planted bug, but are not among the target's regular workloads.
            let mut rare_names: BTreeSet<&&str> = BTreeSet::new();
            for (bug, names) in target.shown_by {
                let is_planted = plan.bugs.iter().any(|planted| planted == bug);
                for name in names.iter().filter(|name| !target.workloads.contains(name)) {
                    if is_planted || !target.on_request.contains(name) {
                        rare_names.insert(name);
                    }
                }
            }
            let find = |name: &&str| catalog.find_workload(name);
            let rare = rare_names.into_iter().map(find).collect::<Result<_, _>>()?;
            tests.workloads = target.workloads.iter().map(find).collect::<Result<_, _>>()?;
            tests.rare = rare;
            if let Some(claim) = &plan.claim {
                // The default workload has the claim, so at least one stays.
                let fits =
                    |entry: &Arc<WorkloadDescriptor>| super::claim::fits(entry.example().as_ref(), claim);
                tests.workloads.retain(fits);
                tests.rare.retain(fits);
            }
            if plan.value_size.is_some() {
                // The default workload supports it, so at least one stays.
                tests.workloads.retain(|entry| entry.supports_value_size());
                tests.rare.retain(|entry| entry.supports_value_size());
            }
        }
        Ok(tests)
    }

    /// Caps the randomized cluster size at `nodes`, if the target supports that size.
    #[cfg(feature = "real")]
    pub(super) fn with_at_most(mut self, nodes: u16) -> Self {
        if self.target.check_size(nodes, &self.swarm.plan.options).is_ok() {
            for size in &mut self.swarm.sizes {
                *size = nodes.min(*size);
            }
        }
        self
    }

    /// Limits the faults to the kinds that `allowed` allows, and keeps the target's options at their defaults.
    #[cfg(feature = "real")]
    pub(crate) fn within(mut self, allowed: &AllowedFaults) -> Self {
        let swarm = &mut self.swarm;
        swarm.options = &[];
        swarm.scope.claimed.retain(|kind| allowed.claimed.contains(kind));
        // The faults that are suggested for a planted bug may be outside the scope.
        let selection =
            swarm.plan.faults.as_deref().map(|faults| FaultSelection::parse_for(faults, &swarm.scope));
        swarm.selection = selection.and_then(Result::ok);
        self
    }

    /// Returns the plan that all of these tests share.
    pub fn plan(&self) -> &TestPlan {
        &self.swarm.plan
    }

    /// Returns the workload names.
    pub fn workload_names(&self) -> Vec<&str> {
        self.workloads.iter().chain(&self.rare).map(|workload| workload.name.as_str()).collect()
    }

    /// Generates the test for a seed.
    pub fn test(&self, seed: u64) -> SimTest {
        let plan = self.plan();

        // The seeds take turns with the workloads. One seed in `RARE` takes its turn among the rare workloads instead.
        let is_rare = !self.rare.is_empty() && seed % RARE == 5;
        let (workloads, turn) = if is_rare { (&self.rare, seed / RARE) } else { (&self.workloads, seed) };
        let workload = Arc::clone(&workloads[(turn % workloads.len() as u64) as usize]);

        let explicit = TestPlan {
            // The command has these defaults in it, because they may change in later versions.
            workload: Some(workload.name.clone()),
            time_limit: Some(plan.time_limit()),
            liveness: Some(plan.liveness()),
            ..plan.with_seed(seed)
        };
        let command = Some(super::without_unused(&explicit, &workload).command(&self.program).to_string());
        let mut test = SimTest { target: self.target, workload, settings: self.swarm.test(seed), command };

        // Adapt the randomized settings to the simulator and the workload.
        if !self.target.simulator.abilities().has_clock_drift {
            // The stored test must not claim a drift that it did not have.
            test.settings.environment.drift_ppm = 0;
        }
        if plan.value_size.is_none() && test.workload().value_size_support() != ValueSizeSupport::Supported {
            test.settings.plan.value_size = None;
        }
        if plan.client_timeout.is_none() {
            let timeout = test.settings.client_timeout().max(test.workload().least_timeout());
            test.settings.plan.client_timeout = Some(timeout);
        }

        // Cap the sampled rate at the workload's default. Rare workloads are slow to check, so they have a
        // second limit.
        if let Some(max_rate) = super::rate::limit(plan, &test.workload) {
            limit_rate(&mut test.settings, max_rate);
        }
        if is_rare && plan.rate.is_none() {
            let max_rate = (RARE_OPERATIONS / plan.time_limit().as_secs_f64()).ceil().max(30.0);
            limit_rate(&mut test.settings, max_rate);
        }
        test
    }
}

/// Lowers the rate of a test to `max_rate`. A test without a rate gets `max_rate`.
fn limit_rate(settings: &mut SimSettings, max_rate: f64) {
    let rate = settings.rate().map_or(max_rate, |rate| rate.min(max_rate));
    settings.plan.rate = Some(Rate(Some(rate)));
}

/// Checks that the target has the plan's invariant, and a leader if the plan rotates leaders.
fn check_target_supports(target: &TargetEntry, plan: &TestPlan) -> Result<(), Error> {
    let invariants: Vec<&str> = (target.topology.invariants)().iter().map(|info| info.name).collect();
    if let Some(name) = plan.invariant.as_deref().filter(|name| !invariants.contains(name)) {
        return Err(Error::usage(unknown("invariant", name, invariants)));
    }
    if plan.rotate_leaders && (target.topology.fault_model)(&plan.options).election_timeout.is_none() {
        let why = format!("rotate-leaders: expected a target that elects a leader, found {}", plan.target);
        return Err(Error::setting("rotate-leaders", why));
    }
    Ok(())
}

/// Checks that the requested faults are possible: there are not too many, and one of a few seeds has some.
fn check_faults(swarm: &Swarm) -> Result<(), Error> {
    // Estimate the schedule size for the largest cluster that a seed can generate.
    if swarm.schedule.is_none() {
        let nodes = swarm.plan.nodes.or(swarm.sizes.iter().copied().max()).unwrap_or(1);
        let default_selection = if nodes > TestPlan::MAX_PROCESSES {
            FaultSelection::new([FaultKind::Kill])
        } else {
            FaultSelection::default()
        };
        check_length(&swarm.plan, nodes.into(), &swarm.selection.clone().unwrap_or(default_selection))?;
    }

    // Setting the fault timing asks for faults, even if the seeds choose their kinds.
    let has_fault_timing = swarm.plan.fault_duration.is_some() || swarm.plan.fault_interval.is_some();
    let is_too_long = swarm.plan.fault_duration >= Some(swarm.plan.time_limit());
    if swarm.selection.is_none() && has_fault_timing && (is_too_long || !has_faults(swarm)) {
        return Err(Error::usage(
            "no fault fits in the load phase; use a longer --time-limit, a shorter --fault-duration or \
             --fault-interval, or --faults none",
        ));
    }

    let Some(selection) = swarm.selection.as_ref().filter(|selection| !selection.is_none()) else {
        return Ok(());
    };
    if !has_faults(swarm) {
        return Err(impossible_faults(&swarm.plan, swarm.test(0).nodes(), selection));
    }
    // The other faults of a list would hide a preset that has none.
    for &preset in &selection.presets {
        let alone = selection.only(preset);
        if !has_faults(&Swarm { selection: Some(alone.clone()), ..swarm.clone() }) {
            return Err(impossible_preset(&swarm.plan, swarm.test(0).nodes(), &alone));
        }
    }
    Ok(())
}

/// Whether one of several seeds has a fault. A single seed may have none by chance.
fn has_faults(swarm: &Swarm) -> bool {
    let mut seeds = (0..8).chain(swarm.plan.seeds.iter().take(8));
    swarm.schedule.is_some() || seeds.any(|seed| !swarm.test(seed).schedule.faults.is_empty())
}

/// Checks that the target has all triggers of a schedule.
fn check_triggers(target: &TargetEntry, plan: &TestPlan, schedule: &Schedule) -> Result<(), Error> {
    let declared = (target.topology.fault_model)(&plan.options).triggers.iter().map(|trigger| trigger.name);
    let simulated = target.simulator.abilities().triggers.iter().copied();
    let names = Vec::from_iter(declared.chain([TimedFault::NEW_LEADER]).chain(simulated));
    for timed in &schedule.faults {
        for name in timed.triggers() {
            if !names.contains(&name) {
                let why = unknown("trigger", name, names);
                return Err(Error::setting("schedule", format!("{}: {why}", timed.name())));
            }
        }
    }
    Ok(())
}

/// The cluster sizes from which a seed chooses: the usual sizes of the target that are possible with these options.
/// With `--nodes` the size is fixed.
fn sizes(
    entry: &TargetEntry,
    nodes: Option<u16>,
    options: &BTreeMap<String, String>,
) -> Result<Vec<u16>, Error> {
    let default_sizes = (entry.topology.sizes)();
    if default_sizes.is_empty() {
        return Err(Error::usage(format!(
            "{}: expected at least one cluster size in `sizes`",
            entry.info.name
        )));
    }
    if let Some(nodes) = nodes {
        entry.check_size(nodes, options)?;
        return Ok(default_sizes.to_vec());
    }
    let fit = |size: &u16| entry.check_size(*size, options).is_ok();
    let fitting: Vec<u16> = default_sizes.iter().copied().filter(fit).collect();
    if fitting.is_empty() {
        // Returns the error that says which sizes are possible.
        for size in default_sizes {
            entry.check_size(*size, options)?;
        }
    }
    Ok(fitting)
}
