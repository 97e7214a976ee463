//! The settings of one simulated test.

use std::collections::BTreeSet;
use std::time::Duration;

use ordalia_generator::{LoadShape, WorkloadSettings};
use ordalia_nemesis::Schedule;
use ordalia_node::Assumptions;
use ordalia_store::plan::{Concurrency, Mode, PlanError, Rate, TestPlan};
use ordalia_store::record::{RunInfo, TargetSettings};
use serde::{Deserialize, Serialize};

/// A distribution of durations, in nanoseconds of virtual time: a minimum, a uniformly distributed addition, and
/// rarely a further one.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The minimum latency, in nanoseconds.
    pub least_ns: u64,
    /// The largest uniformly distributed addition to the minimum, in nanoseconds.
    pub spread_ns: u64,
    /// The probability of an additional long delay, 0 to 1.
    pub tail: f64,
    /// The largest additional long delay, in nanoseconds.
    pub tail_ns: u64,
}

impl Latency {
    /// A latency that is uniformly distributed from `min` to `max` microseconds, without long delays.
    pub const fn micros(min: u64, max: u64) -> Self {
        Self { least_ns: min * 1_000, spread_ns: (max - min) * 1_000, tail: 0.0, tail_ns: 0 }
    }

    /// The largest part of a latency: an hour.
    const MAX_NS: u64 = 3_600_000_000_000;

    fn is_possible(&self) -> bool {
        let Self { least_ns, spread_ns, tail, tail_ns } = *self;
        least_ns.max(spread_ns).max(tail_ns) <= Self::MAX_NS && (0.0..=1.0).contains(&tail)
    }
}

/// The environment of the simulated nodes: latencies and clock drift.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Environment {
    /// Latency from node to node, one way.
    pub link: Latency,
    /// Latency between client and node, one way.
    pub client: Latency,
    /// Time until a write is durable.
    pub sync: Latency,
    /// Time from the start of a process until it runs.
    pub boot: Latency,
    /// The largest drift of a node's clock, in parts per million.
    pub drift_ppm: u32,
}

impl Default for Environment {
    /// Machines in one rack, with solid-state disks and ordinary quartz clocks.
    fn default() -> Self {
        Self {
            link: Latency { tail: 0.01, tail_ns: 5_000_000, ..Latency::micros(100, 300) },
            client: Latency::micros(100, 300),
            sync: Latency { tail: 0.01, tail_ns: 10_000_000, ..Latency::micros(200, 1_000) },
            boot: Latency::micros(5_000, 20_000),
            drift_ppm: 50,
        }
    }
}

impl Environment {
    /// The largest drift: a clock keeps at least a tenth of its rate, as under faults.
    const MAX_DRIFT_PPM: u32 = 900_000;

    fn check(&self) -> Result<(), PlanError> {
        let wrong = |why| Err(PlanError::new("environment", why));
        let Self { link, client, sync, boot, drift_ppm } = self;
        for (name, latency) in [("link", link), ("client", client), ("sync", sync), ("boot", boot)] {
            if !latency.is_possible() {
                let expected = "latencies up to an hour and a tail from 0 to 1";
                return wrong(format!("{name}: expected {expected}, found {latency:?}"));
            }
        }
        match *drift_ppm {
            0..=Self::MAX_DRIFT_PPM => Ok(()),
            found => wrong(format!("drift_ppm: expected up to {}, found {found}", Self::MAX_DRIFT_PPM)),
        }
    }
}

/// All settings of one simulated test, except its target's code and its workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SimSettings {
    /// The seed of all random numbers.
    pub seed: u64,
    /// The target's options and planted bugs.
    pub target: TargetSettings,
    /// The number of nodes, at least 1.
    pub nodes: u16,
    /// The number of client threads, at least 1.
    pub concurrency: usize,
    /// Operations per second over all clients. This is only recorded: the workload sets the pace itself.
    pub rate: Option<f64>,
    /// The number of keys, the size of values, and other parameters of the workload.
    #[serde(default)]
    pub shape: LoadShape,
    /// The length of the load, in virtual time.
    pub time_limit: Duration,
    /// How long a client waits for a reply.
    pub client_timeout: Duration,
    /// The load ends after this number of operations, if its time is not over before.
    pub max_operations: Option<u64>,
    /// The faults to inject, with their times.
    pub schedule: Schedule,
    /// Latencies and clock drift.
    pub environment: Environment,
    /// The time limit for the cluster to elect a leader and reply again after all faults were healed, in virtual
    /// time.
    pub liveness: Duration,
    /// The claim by which the history is judged; `None` for the default of the workload and the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim: Option<String>,
    /// Whether the invariants of the nodes are checked. A violation ends the run.
    pub invariants: bool,
    /// If set, only the invariant of this name is checked, with those that share its check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invariant: Option<String>,
    /// Whether each node leads in turn after the final reads, and these are repeated. It needs an election timeout, and final
    /// operations that are all reads.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rotate_leaders: bool,
    /// Whether the load has [aimed reads](ordalia_generator::TargetedReads) after each change of the leader.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub targeted_reads: bool,
    /// The options of the target that the seed drew, by name. The others were given.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub drawn: BTreeSet<String>,
}

impl SimSettings {
    /// A small test with these faults, for a target without options: three clients, three seconds, no rate limit.
    pub fn under(schedule: Schedule) -> Self {
        Self {
            seed: 1,
            target: TargetSettings::default(),
            nodes: schedule.nodes,
            concurrency: 3,
            rate: None,
            shape: LoadShape::default(),
            time_limit: Duration::from_secs(3),
            client_timeout: Duration::from_millis(500),
            max_operations: None,
            schedule,
            environment: Environment::default(),
            liveness: Duration::from_secs(10),
            claim: None,
            invariants: true,
            invariant: None,
            rotate_leaders: false,
            targeted_reads: false,
            drawn: BTreeSet::new(),
        }
    }

    /// Checks all values, of which those of a [`TestPlan`] have the same limits as on the command line. Drawn tests
    /// always pass; a stored one may be damaged. So no time overflows, and no number asks for all memory.
    ///
    /// # Errors
    /// Fails at the first value that is not possible. The message says what was expected.
    pub fn check(&self) -> Result<(), PlanError> {
        self.plan().check()?;
        self.environment.check()?;
        self.shape.check().map_err(|why| PlanError::new("shape", why.to_string()))?;
        let schedule = |why: String| PlanError::new("schedule", why);
        self.schedule.check().map_err(|error| schedule(error.to_string()))?;
        self.schedule.check_fits(self.nodes).map_err(|error| schedule(error.to_string()))
    }

    /// These settings as a plan. Its faults are open, because the schedule is stored beside the plan.
    pub fn plan(&self) -> TestPlan {
        TestPlan {
            mode: Mode::Sim,
            target: self.target.name.clone(),
            options: self.target.options.clone(),
            bugs: self.target.bugs.clone(),
            seeds: self.seed.into(),
            nodes: Some(self.nodes),
            concurrency: Some(Concurrency::Total(self.concurrency)),
            rate: Some(Rate(self.rate)),
            keys: self.shape.keys,
            value_size: self
                .shape
                .value_bytes
                .map(|max| ordalia_store::plan::ValueSize { min: self.shape.min_value_bytes, max }),
            max_txn_length: self.shape.max_txn_length,
            max_writes_per_key: self.shape.max_writes_per_key,
            time_limit: Some(self.time_limit),
            client_timeout: Some(self.client_timeout),
            liveness: Some(self.liveness),
            rotate_leaders: self.rotate_leaders,
            targeted_reads: self.targeted_reads,
            claim: self.claim.clone(),
            invariant: self.invariant.clone(),
            no_invariants: !self.invariants,
            ..TestPlan::default()
        }
    }

    /// The record of a run with these settings, as far as it is known before the run. `assumes` are the assumptions of the target.
    pub fn info(&self, assumes: Assumptions) -> RunInfo {
        let beyond = self.schedule.beyond(&assumes);
        RunInfo {
            target: self.target.clone(),
            seed: self.seed,
            nodes: self.nodes,
            plan: self.plan(),
            simulated: true,
            assumptions: Some(assumes.to_string()),
            beyond_assumptions: beyond.into_iter().map(|kind| kind.name().to_owned()).collect(),
            ..RunInfo::default()
        }
    }

    /// Whether the cluster is so large that its trace and its links would fill the memory.
    pub fn is_large(&self) -> bool {
        self.nodes > TestPlan::MAX_PROCESSES
    }

    /// Whether an invariant or an assertion is checked.
    pub(crate) fn checks(&self, name: &str) -> bool {
        self.invariants && self.invariant.as_ref().is_none_or(|only| only == name)
    }

    /// The settings from which the workload of this test is created.
    pub fn workload(&self) -> WorkloadSettings {
        let Self { seed, concurrency: threads, nodes, rate, shape, .. } = *self;
        WorkloadSettings { seed, threads, nodes, rate, shape }
    }
}
