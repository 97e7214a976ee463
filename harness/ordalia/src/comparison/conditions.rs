//! The conditions that all sides share. They are fixed before the first run.
//!
//! This module only merges what the sides declare. The [`Generator`] then resolves the merged plan, as it does for a single
//! target.

use ordalia_nemesis::Schedule;
use ordalia_store::plan::{Engine, PreloadSize, SETTINGS, TestPlan};
use ordalia_store::record::{UNOPTIMISED_NOTE, is_optimised};

use super::faults::{self, SideFaults};
use super::side::Side;
use crate::calibration::{slowest, without_timing};
use crate::run::{
    Cluster, Generator, SimTests, check_schedule, check_value_size, default_nodes, fitting, resolve,
    sample_schedule,
};
use crate::{Catalog, Error};

/// The conditions that all sides share.
pub struct Conditions {
    /// The resolved settings of all sides, without the target.
    pub plan: TestPlan,
    /// The merged settings before they were resolved, without the timings that the targets declare.
    pub merged: TestPlan,
    /// Notes for the reader of the comparison.
    pub notes: Vec<String>,
    cluster: Cluster,
    source: FaultSource,
}

/// Where the faults of a seed come from.
enum FaultSource {
    /// The plan has a list of faults or a schedule.
    Plan,
    /// Each seed samples its faults, as with `run --randomize`.
    Randomized,
    /// Each seed gets the faults of its simulated test, as with `sim`.
    Simulator(Box<SimTests>),
}

impl Conditions {
    /// Finds the workload, the number of nodes, the faults and the load that suit all sides.
    pub fn new(
        catalog: &Catalog,
        given: &TestPlan,
        sides: &[Side],
        mut notes: Vec<String>,
    ) -> Result<Self, Error> {
        let declared = Vec::from_iter(sides.iter().map(|side| side.entry.with_defaults(given.clone())));
        let mut merged = merge_defaults(given, &declared, &mut notes);
        merged.workload.get_or_insert_with(|| sides[0].entry.workload().to_owned());
        let smallest = sides.iter().map(|side| default_nodes(&side.entry, &merged)).min().unwrap_or(1);
        let (_, resolved) = resolve(catalog, &sides[0].plan(&merged))?;
        check_value_size(catalog, given, &resolved.workload)?;
        let nodes = resolved.nodes.unwrap_or(smallest);
        merged.nodes = Some(nodes);

        let mut clusters = Vec::new();
        for side in sides {
            let recorded = resolve(catalog, &side.plan(&merged))?.1.schedule;
            let cluster = side.cluster(&merged, nodes)?;
            if let Some(schedule) = &recorded {
                check_schedule(&cluster.scope, schedule)
                    .map_err(|why| Error::usage(format!("{}: {why}", side.name)))?;
            }
            clusters.push(cluster);
        }
        let mut cluster = Cluster::common(&clusters, nodes);
        let has_open_faults = merged.faults.is_none() && merged.schedule.is_none();
        let is_sampled = has_open_faults && samples_faults(&merged, sides, &clusters, &mut notes);
        if merged.schedule.is_none() {
            let mut own = Vec::new();
            for ((side, cluster), declared) in sides.iter().zip(&clusters).zip(&declared) {
                own.push(own_faults(side, cluster, declared, merged.direct));
            }
            if is_sampled {
                faults::limit_sampling(&own, &mut cluster.scope, &mut notes);
            } else {
                merged.faults =
                    Some(faults::select(&own, &cluster.scope, given.faults.is_some(), &mut notes)?);
            }
        }

        let mut timed = merged.or_defaults(&slowest(&declared));
        if is_sampled && timed.is_simulated() {
            // The simulator fits its samples into any time limit, so the default faults need not fit.
            timed.faults = Some("none".to_owned());
        }
        let (plan, schedule) = complete(catalog, &cluster, &sides[0], &timed)?;
        // All sides run for the same time, and none gets additional faults.
        let time_limit = Some(fitting::fixed_time_limit(&plan, &schedule));
        let mut plan = TestPlan { time_limit, ..plan };
        notes.extend(caveats(&plan, &clusters));
        align_loads(&mut plan, &clusters, &mut notes);
        // Otherwise each side would sample its own options and load.
        plan.randomize = false;

        let mut source = FaultSource::Plan;
        if is_sampled {
            plan.faults = None;
            plan.fault_interval = merged.fault_interval;
            source = match plan.engine() {
                Engine::Native | Engine::Deterministic => FaultSource::Randomized,
                Engine::Sim => FaultSource::Simulator(Box::new(
                    simulated_tests(catalog, sides, &plan)?.within(&cluster.scope),
                )),
            };
        }
        Ok(Self { plan, merged, notes, cluster, source })
    }

    /// Returns the fault schedule of a seed. A script names the nodes and groups of the `first` side.
    pub fn schedule(&self, catalog: &Catalog, first: &Side, seed: u64) -> Result<Schedule, Error> {
        let plan = self.plan.with_seed(seed);
        let unsampled = || complete(catalog, &self.cluster, first, &plan).map(|(_, schedule)| schedule);
        match &self.source {
            FaultSource::Plan => unsampled(),
            FaultSource::Randomized => {
                let target = first.entry.make(&first.plan(&plan))?;
                // All seeds have the same time limit. The default faults fit into it, but a sample may not.
                sample_schedule(target.as_ref(), &self.cluster, &plan, seed).or_else(|_| unsampled())
            }
            FaultSource::Simulator(tests) => Ok(self.cluster.scope.fit(tests.test(seed).settings.schedule)),
        }
    }

    /// Transfers a schedule from the conditions for which it was generated.
    pub fn adopt(&self, schedule: Schedule, source: &Self) -> Schedule {
        match self.plan.nodes.filter(|nodes| *nodes != schedule.nodes) {
            Some(nodes) => {
                let [before, after] = [source, self].map(|conditions| &conditions.cluster.under_test.groups);
                self.cluster.scope.fit(schedule.resized(before, nodes, after))
            }
            None => schedule,
        }
    }
}

/// Whether each seed samples the faults that the plan leaves open. The simulator's samples rely on one target's groups,
/// triggers and assumptions, so they could exceed what another target tolerates.
fn samples_faults(plan: &TestPlan, sides: &[Side], clusters: &[Cluster], notes: &mut Vec<String>) -> bool {
    if !plan.is_simulated() {
        return plan.randomize;
    }
    let target = sides[0].plan(plan).target;
    let first = &clusters[0].under_test;
    let are_alike = sides.iter().zip(clusters).all(|(side, Cluster { under_test: cluster, .. })| {
        side.plan(plan).target == target
            && cluster.groups == first.groups
            && cluster.triggers == first.triggers
            && cluster.byzantine_nodes == first.byzantine_nodes
    });
    if !are_alike {
        let note = "The sides have different targets or clusters, so they get the default faults of `run` instead \
                    of sampled ones.";
        notes.push(note.to_owned());
    }
    are_alike
}

/// Returns the simulated tests whose faults all sides get. A planted bug may need particular faults, so its side is preferred.
fn simulated_tests(catalog: &Catalog, sides: &[Side], plan: &TestPlan) -> Result<SimTests, Error> {
    let side = sides.iter().find(|side| !side.plan(plan).bugs.is_empty()).unwrap_or(&sides[0]);
    SimTests::new(catalog, &side.plan(plan))
}

/// Resolves the shared plan, and returns it with the schedule of its first seed.
fn complete(
    catalog: &Catalog,
    cluster: &Cluster,
    first: &Side,
    plan: &TestPlan,
) -> Result<(TestPlan, Schedule), Error> {
    let (_, resolved) = resolve(catalog, &first.plan(plan))?;
    Generator { cluster, is_sampled: false }.complete(
        plan.clone(),
        plan,
        &resolved.workload,
        resolved.schedule,
    )
}

/// Fills in `given` with the defaults of the sides, apart from their timings. If they disagree, the lowest rate and the longest
/// limits apply, so that every side can keep up. For other settings, the first side wins.
fn merge_defaults(given: &TestPlan, declared: &[TestPlan], notes: &mut Vec<String>) -> TestPlan {
    let declared = Vec::from_iter(declared.iter().map(without_timing));
    let rates = declared.iter().filter_map(|plan| plan.rate);
    let mut merged = TestPlan {
        rate: rates.min_by(|a, b| a.0.unwrap_or(f64::MAX).total_cmp(&b.0.unwrap_or(f64::MAX))),
        time_limit: declared.iter().filter_map(|plan| plan.time_limit).max(),
        client_timeout: declared.iter().filter_map(|plan| plan.client_timeout).max(),
        long_timeout: declared.iter().filter_map(|plan| plan.long_timeout).max(),
        liveness: declared.iter().filter_map(|plan| plan.liveness).max(),
        ..given.clone()
    };
    for plan in &declared {
        merged = merged.or_defaults(plan);
    }

    let mut overridden = Vec::new();
    // The faults are merged later, and have a note of their own.
    for setting in SETTINGS.iter().filter(|setting| setting.spec.name != "faults") {
        if let Some(value) = setting.get(&merged)
            && declared.iter().any(|plan| setting.get(plan) != setting.get(&declared[0]))
        {
            overridden.push(format!("{} = {value}", setting.spec.name));
        }
    }
    if !overridden.is_empty() {
        notes.push(format!(
            "The sides have different defaults, so all of them use {}.",
            overridden.join(", ")
        ));
    }
    merged
}

/// Returns the faults that a side would get if it were tested alone.
fn own_faults<'a>(side: &'a Side, cluster: &'a Cluster, declared: &TestPlan, direct: bool) -> SideFaults<'a> {
    let list = declared.faults.clone().unwrap_or_else(|| {
        Generator { cluster, is_sampled: false }.default_faults(&TestPlan { direct, ..declared.clone() })
    });
    SideFaults { name: &side.name, scope: &cluster.scope, list, is_default: declared.faults.is_none() }
}

/// Keeps the sides without a custom model or checker from adding the load that the shared plan omits for the others. No value
/// size stands for unpadded values, so that difference can only be reported.
fn align_loads(plan: &mut TestPlan, clusters: &[Cluster], notes: &mut Vec<String>) {
    if clusters.iter().all(|cluster| cluster.has_programs == clusters[0].has_programs) {
        return;
    }
    plan.write_once.get_or_insert(0);
    if plan.value_size.is_none() && plan.preload.is_some_and(|preload| preload.0 > 0) {
        notes.push(
            "The loads differ, because only the sides without a custom workload, model or checker write padded \
             values. Set --value-size or --preload none to make them equal."
                .to_owned(),
        );
    }
}

/// Returns what a reader must know in order to interpret the results.
fn caveats(plan: &TestPlan, clusters: &[Cluster]) -> Vec<String> {
    let mut notes = Vec::new();
    if plan.is_deterministic() {
        notes.push(
            "all times are virtual and computation is instantaneous, so latency and throughput do \
             not reflect real performance"
                .to_owned(),
        );
    }
    let groups = Vec::from_iter(clusters.iter().map(|cluster| &cluster.under_test.groups));
    if groups.iter().any(|own| *own != groups[0]) && groups.iter().any(|own| own.len() > 1) {
        notes.push(
            "The sides have different node groups, so the same fault may affect nodes with different \
             roles."
                .to_owned(),
        );
    }
    if plan.preload == Some(PreloadSize(0)) {
        notes.push("The preload is omitted for all sides, because at least one side has none.".to_owned());
    }
    if plan.randomize {
        notes.push(
            "--randomize varies only the faults of a comparison, and only if they are not specified."
                .to_owned(),
        );
    }
    if !plan.is_simulated() && !is_optimised() {
        notes.push(format!("Latency and throughput were {UNOPTIMISED_NOTE}."));
    }
    notes
}
