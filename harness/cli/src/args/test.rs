//! The flags that several commands share.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia::Failure;
use ordalia::sweep::processors;
use ordalia_generator::MAX_KEYS;
use ordalia_store::plan::{Concurrency, Mode, Rate, TestPlan, bytes, span};

/// A target, its planted bugs and its options.
#[derive(Clone, Debug, Default, Args)]
pub struct TargetArgs {
    /// System under test: a name from `list targets`, or a file such as my-kv.toml or compose.yaml; with it, --help lists its options
    pub target: String,
    /// Plant this bug in the target; can be repeated; see `list bugs`
    #[arg(long = "bug", value_name = "NAME", help_heading = "Test")]
    pub bugs: Vec<String>,
    /// The target's own options.
    #[arg(skip)]
    pub options: BTreeMap<String, String>,
}

impl TargetArgs {
    /// The plan for this target.
    pub fn plan(&self, test: &TestArgs, mode: Mode) -> TestPlan {
        let Self { target, bugs, options } = self.clone();
        TestPlan { target, bugs, options, ..test.plan(mode) }
    }

    /// Checks that the command line names no other target than that of the stored run that it repeats.
    ///
    /// # Errors
    /// Fails if it names one that is not the default.
    pub fn check_is(&self, stored: &str, default: &str) -> Result<(), Failure> {
        let why =
            || format!("--repeat takes one run, and uses its target {stored}; leave out {}", self.target);
        if self.target == stored || self.target == default { Ok(()) } else { Err(Failure::usage(why())) }
    }

    /// Checks that a plan sets nothing but its target, for `--repeat`.
    ///
    /// # Errors
    /// Fails if the plan has other settings.
    pub fn check_alone(&self, plan: &TestPlan) -> Result<(), Failure> {
        let alone = TestPlan { mode: plan.mode, target: plan.target.clone(), ..TestPlan::default() };
        // The limits of the checkers may change.
        let without_limits = TestPlan { check_time: None, check_memory: None, ..plan.clone() };
        match without_limits == alone {
            true => Ok(()),
            false => Err(Failure::usage(
                "--repeat uses the settings of the stored run; leave out all other settings",
            )),
        }
    }
}

/// The settings of a test, apart from its target and its seed.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Test")]
pub struct TestArgs {
    /// What the clients do; see `list workloads` [default: depends on the target; `sim`: its workloads in turn]
    #[arg(short, long, value_name = "NAME")]
    pub workload: Option<String>,
    /// Number of nodes [default: depends on the target; simulated: random for each seed]
    #[arg(short, long, alias = "node-count", value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub nodes: Option<u16>,
    /// Duration of the load [default: 20s; simulated: 30s]
    #[arg(short, long, value_name = "TIME", value_parser = span::parse)]
    pub time_limit: Option<Duration>,
    #[command(flatten)]
    pub load: LoadArgs,
    #[command(flatten)]
    pub faults: FaultArgs,
    #[command(flatten)]
    pub checks: CheckerArgs,
}

/// What the clients do.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Load")]
pub struct LoadArgs {
    /// Number of clients; 2n means two per node [default: 3n; simulated: random for each seed]
    #[arg(short, long, value_name = "CLIENTS")]
    pub concurrency: Option<Concurrency>,
    /// Operations per second, all clients together, or max; 0 sends none before the final phase
    /// [default: 1000, or less for workloads with growing answers; simulated: random for each seed]
    #[arg(short, long)]
    pub rate: Option<Rate>,
    /// Number of objects in use at a time [default: depends on the workload; simulated: random for each seed]
    #[arg(long, alias = "key-count", value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..=MAX_KEYS))]
    pub keys: Option<u64>,
    /// Length of written values [default: a few bytes; simulated: random for each seed]
    #[arg(long,  value_name = "BYTES", value_parser = bytes::parse)]
    pub value_size: Option<u64>,
    /// Most reads and writes in a transaction of list-append and rw-register [default: 4]
    #[arg(long, value_name = "NUMBER")]
    pub max_txn_length: Option<u64>,
    /// Most writes of a key in register, list-append, rw-register, mini-transactions and kafka [default: varies by key]
    #[arg(long, value_name = "NUMBER")]
    pub max_writes_per_key: Option<u64>,
    /// Time that a client waits for a reply [default: 1s; simulated: random for each seed]
    #[arg(long, value_name = "TIME", value_parser = span::parse)]
    pub client_timeout: Option<Duration>,
}

/// The faults to inject.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Faults")]
pub struct FaultArgs {
    /// Faults to inject, comma-separated, or none; see `list faults`
    /// [default: kill,partition, and membership if the target can change its members; simulated: random for each seed]
    #[arg(long, alias = "nemesis", value_name = "NAMES")]
    pub faults: Option<String>,
    /// Mean time between faults [default: 1.5s; simulated: random for each seed]
    #[arg(long, value_name = "TIME", alias = "nemesis-interval", value_parser = span::parse)]
    pub fault_interval: Option<Duration>,
    /// Allow faults that the target does not claim to tolerate; violations are then expected
    #[arg(long)]
    pub beyond_assumptions: bool,
    /// Number of nodes that a byzantine fault affects [default: as many as are tolerated; one more beyond the assumptions]
    #[arg(long, value_name = "NUMBER", conflicts_with = "schedule", value_parser = clap::value_parser!(u16).range(1..))]
    pub byzantine_nodes: Option<u16>,
    /// Inject the faults of this schedule.json
    #[arg(long, value_name = "FILE", conflicts_with_all = ["faults", "fault_interval"])]
    pub schedule: Option<PathBuf>,
}

/// What the checkers demand, and their limits.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Checkers")]
pub struct CheckerArgs {
    /// After the last fault, the cluster must work again within this time [default: 30s; simulated: 10s]
    #[arg(long, value_name = "TIME", value_parser = span::parse)]
    pub liveness: Option<Duration>,
    #[command(flatten)]
    pub budget: BudgetArgs,
}

/// The limits of the checkers.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Checkers")]
pub struct BudgetArgs {
    /// Time limit of the checkers; beyond it the verdict is unknown [default: 60s]
    #[arg(long, value_name = "TIME", value_parser = span::parse)]
    pub check_time: Option<Duration>,
    /// Memory limit of the checkers; beyond it the verdict is unknown [default: 1GB]
    #[arg(long, value_name = "BYTES", value_parser = bytes::parse)]
    pub check_memory: Option<u64>,
}

/// What a simulated test checks beside the history.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Checkers")]
pub struct InvariantArgs {
    /// Check only what clients see, not the invariants of the nodes; see `list checkers`
    #[arg(long)]
    no_invariants: bool,
    /// Check only this invariant, so that no other ends the run before it
    #[arg(long, value_name = "NAME", conflicts_with = "no_invariants")]
    invariant: Option<String>,
}

impl InvariantArgs {
    /// The plan with these invariants.
    pub fn plan(&self, plan: TestPlan) -> TestPlan {
        TestPlan { no_invariants: self.no_invariants, invariant: self.invariant.clone(), ..plan }
    }
}

/// Where results go.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct OutputArgs {
    /// Directory for stored runs
    #[arg(long, value_name = "DIR", default_value = "results")]
    pub results: PathBuf,
    #[command(flatten)]
    pub display: DisplayArgs,
}

/// How results are printed.
#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Output")]
pub struct DisplayArgs {
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
    /// Print plain lines, no live progress
    #[arg(long)]
    pub plain: bool,
}

/// How many tests run in parallel.
#[derive(Clone, Copy, Debug, Args)]
pub struct JobsArgs {
    /// Number of simulated tests that run in parallel [default: number of processors]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=256))]
    jobs: Option<u16>,
}

impl JobsArgs {
    /// The given number, or else `other`, or else the number of processors.
    pub fn or(self, other: Option<usize>) -> usize {
        self.jobs.map(usize::from).or(other).unwrap_or_else(processors)
    }
}

impl TestArgs {
    /// The plan of a test without a target.
    pub fn plan(&self, mode: Mode) -> TestPlan {
        let Self { workload, nodes, time_limit, load, faults, checks } = self.clone();
        TestPlan {
            mode,
            workload,
            nodes,
            time_limit,
            concurrency: load.concurrency,
            rate: load.rate,
            keys: load.keys,
            value_bytes: load.value_size,
            max_txn_length: load.max_txn_length,
            max_writes_per_key: load.max_writes_per_key,
            client_timeout: load.client_timeout,
            faults: faults.faults,
            fault_interval: faults.fault_interval,
            schedule: faults.schedule,
            beyond_assumptions: faults.beyond_assumptions,
            byzantine_nodes: faults.byzantine_nodes,
            liveness: checks.liveness,
            check_time: checks.budget.check_time,
            check_memory: checks.budget.check_memory,
            ..TestPlan::default()
        }
    }
}
