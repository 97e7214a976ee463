//! The settings of one simulated test.

use std::collections::BTreeSet;
use std::time::Duration;

use ordalia_generator::{Bursts, LoadShape, WorkloadSettings};
use ordalia_nemesis::Schedule;
use ordalia_node::SystemAssumptions;
use ordalia_store::plan::{Concurrency, Engine, PlanError, TestPlan};
use ordalia_store::record::{RunInfo, TargetSettings};
use serde::{Deserialize, Serialize};

/// A latency distribution in virtual time: a minimum, uniform jitter, and an occasional long tail.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The minimum latency, in nanoseconds.
    pub min_ns: u64,
    /// The maximum jitter, in nanoseconds.
    pub spread_ns: u64,
    /// The probability of an additional long delay, 0 to 1.
    pub tail: f64,
    /// The maximum additional long delay, in nanoseconds.
    pub tail_ns: u64,
}

impl Latency {
    /// A latency that is uniformly distributed from `min` to `max` microseconds, without long delays.
    pub const fn micros(min: u64, max: u64) -> Self {
        Self { min_ns: min * 1_000, spread_ns: (max - min) * 1_000, tail: 0.0, tail_ns: 0 }
    }

    /// The largest part of a latency: an hour.
    const MAX_NS: u64 = 3_600_000_000_000;

    fn is_possible(&self) -> bool {
        let Self { min_ns, spread_ns, tail, tail_ns } = *self;
        min_ns.max(spread_ns).max(tail_ns) <= Self::MAX_NS && (0.0..=1.0).contains(&tail)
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
    /// The maximum drift of a node's clock, in parts per million.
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

/// The input of one simulated run: a resolved plan, and the values that its seed generated beyond the plan's settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SimSettings {
    /// The seed of every random number in the run.
    pub seed: u64,
    /// The user's settings together with the randomized ones. `seed` and `schedule` replace its seeds and fault settings.
    pub plan: TestPlan,
    /// The faults to inject, with their times.
    pub schedule: Schedule,
    /// Latencies and clock drift.
    pub environment: Environment,
    /// The period and length of load bursts; `None` for a steady load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bursts: Option<Bursts>,
    /// Ends the load after this many operations, even if time remains. Shrinking sets it.
    pub max_operations: Option<u64>,
    /// The names of the target options that the seed chose, which shrinking may reset.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub randomized_options: BTreeSet<String>,
}

impl SimSettings {
    /// Creates a small test with these faults: three clients, three seconds, and no rate limit.
    pub fn under(schedule: Schedule) -> Self {
        let time_limit = Some(Duration::from_secs(3));
        Self {
            seed: 1,
            plan: TestPlan { engine: Some(Engine::Sim), time_limit, ..TestPlan::default() },
            schedule,
            environment: Environment::default(),
            bursts: None,
            max_operations: None,
            randomized_options: BTreeSet::new(),
        }
    }

    /// Applies `change` to the plan, and returns the settings.
    #[must_use]
    pub fn with_plan(mut self, change: impl FnOnce(&mut TestPlan)) -> Self {
        change(&mut self.plan);
        self
    }

    /// Returns the number of nodes, which defaults to the schedule's cluster size.
    pub fn nodes(&self) -> u16 {
        self.plan.nodes.unwrap_or(self.schedule.nodes)
    }

    /// Returns the total number of clients, which defaults to 3.
    pub fn concurrency(&self) -> usize {
        self.plan.concurrency.unwrap_or(Concurrency::Total(3)).total(self.nodes())
    }

    /// Returns the operations per second across all clients, or `None` if the rate is unlimited.
    pub fn rate(&self) -> Option<f64> {
        self.plan.rate?.0
    }

    /// Returns how long a client waits for a response, which defaults to 500 ms.
    pub fn client_timeout(&self) -> Duration {
        self.plan.client_timeout.unwrap_or(Duration::from_millis(500))
    }

    /// Returns the key count, value size and other workload parameters.
    pub fn shape(&self) -> LoadShape {
        let mut shape = LoadShape { bursts: self.bursts, ..self.plan.load_shape() };
        shape
            .sampling_period_ms
            .take_if(|_| self.randomized_options.iter().any(|name| name == TestPlan::SAMPLING_PERIOD));
        shape
    }

    /// Validates the settings against the command line's limits, so that a corrupt `sim.json` cannot overflow a time or
    /// exhaust memory.
    ///
    /// # Errors
    /// Fails at the first invalid value. The message states what was expected.
    pub fn check(&self) -> Result<(), PlanError> {
        if !self.plan.is_simulated() {
            return Err(PlanError::new(
                "engine",
                format!("engine: expected sim, found {}", self.plan.engine()),
            ));
        }
        self.run_plan().check()?;
        self.environment.check()?;
        self.shape().check().map_err(|why| PlanError::new("shape", why.to_string()))?;
        let schedule = |why: String| PlanError::new("schedule", why);
        self.schedule.check().map_err(|error| schedule(error.to_string()))?;
        self.schedule.check_fits(self.nodes()).map_err(|error| schedule(error.to_string()))
    }

    /// Returns the plan as `run.json` records it, with this run's seed and cluster size.
    fn run_plan(&self) -> TestPlan {
        TestPlan {
            nodes: Some(self.nodes()),
            concurrency: Some(Concurrency::Total(self.concurrency())),
            client_timeout: Some(self.client_timeout()),
            ..self.plan.with_seed(self.seed)
        }
    }

    /// Returns the part of the run record that is known before the run, given the target's assumptions.
    pub fn info(&self, assumes: SystemAssumptions) -> RunInfo {
        let beyond = self.schedule.beyond(&assumes);
        let TestPlan { target: name, options, bugs, .. } = self.plan.clone();
        RunInfo {
            target: TargetSettings { name, options, bugs },
            seed: self.seed,
            nodes: self.nodes(),
            plan: self.run_plan(),
            simulated: true,
            assumptions: Some(assumes.to_string()),
            beyond_assumptions: beyond.into_iter().map(|kind| kind.name().to_owned()).collect(),
            ..RunInfo::default()
        }
    }

    /// Whether the cluster is so large that its trace and its links would fill the memory.
    pub fn is_large(&self) -> bool {
        self.nodes() > TestPlan::MAX_PROCESSES
    }

    /// Whether an invariant or an assertion is checked.
    pub(crate) fn checks(&self, name: &str) -> bool {
        !self.plan.no_invariants && self.plan.invariant.as_ref().is_none_or(|only| only == name)
    }

    /// The settings from which the workload of this test is created.
    pub fn workload(&self) -> WorkloadSettings {
        WorkloadSettings {
            seed: self.seed,
            threads: self.concurrency(),
            nodes: self.nodes(),
            rate: self.rate(),
            shape: self.shape(),
        }
    }
}
