//! The definition of all settings of a test.
//!
//! Each entry below becomes a field of [`TestPlan`] and an element of [`SETTINGS`]. The flags, the keys of a campaign, the
//! table `[defaults]` of a target file, the arguments of the Python package, `Test::set` and the plan in `run.json` all follow
//! from that list. To add a setting, add an entry here, and read the field where it takes effect.
//!
//! An entry has its help text, its field, the function that parses its value, and a [`Spec`]. Commands write their flags in the
//! order of the entries.

use super::Preload;
use super::{Failover, ValueSize, timing};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use ordalia_generator::{MAX_KEYS, MAX_TXN_LENGTH, MAX_WRITES_PER_KEY};
use serde::{Deserialize, Serialize};

use super::setting::{Field, Section, Setting, Spec};
use super::stored::StoredPlan;
use super::{Concurrency, Mode, Rate, Seeds, bytes, span, values};

/// The default of a setting that each seed of a simulated test chooses.
const RANDOM: &str = "random for each seed";

/// The default of a setting that calibration finds.
const MEASURED: &str = "measured by calibration";

/// Defines [`TestPlan`] and [`SETTINGS`] from one list.
macro_rules! settings {
    ($($(#[doc = $help:literal])+ $field:ident: $type:ty = $parse:expr, $spec:expr;)+) => {
        /// A target, the settings of its test, and the seeds of the runs.
        ///
        /// A setting that is `None` is open. A simulated test chooses it from its seed. A real test does so only with `randomize`, and
        /// otherwise takes the default of the target, or else that of this type.
        #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
        #[serde(from = "StoredPlan", into = "StoredPlan")]
        pub struct TestPlan {
            /// Whether the test is simulated or runs real processes.
            pub mode: Mode,
            /// The name of the target, or the path of its file.
            pub target: String,
            /// The given options of the target.
            pub options: BTreeMap<String, String>,
            /// The names of the bugs that are planted in the target.
            pub bugs: Vec<String>,
            /// Another build of the program, which runs the nodes of a real test.
            pub executable: Option<PathBuf>,
            /// The host of each node of a real test: a destination of `ssh`, optionally with `=` and the node's IPv4 address.
            pub hosts: Vec<String>,
            /// The CRC-32 of the file `schedule`, in hexadecimal. A changed schedule is a different plan.
            pub schedule_checksum: Option<String>,
            /// The seeds, one for each run.
            pub seeds: Seeds,
            $($(#[doc = $help])+ pub $field: $type,)+
        }

        /// All settings of a test.
        pub const SETTINGS: &[Setting] = &[$(Setting {
            spec: $spec,
            documentation: concat!($($help),+),
            read: |plan| plan.$field.text(),
            write: |plan, text| $parse(text).map(|value| plan.$field.store(value)),
            copy: |plan, source| plan.$field.clone_from(&source.$field),
        }),+];
    };
}

settings! {
    /// What the clients do; see `list workloads`.
    workload: Option<String> = values::name,
        Spec::value("workload", "NAME", Section::Test).short('w').defaults("depends on the target", "the target's workloads in turn");

    /// Number of nodes.
    nodes: Option<u16> = values::nodes,
        Spec::value("nodes", "NUMBER", Section::Test).short('n').defaults("depends on the target", RANDOM);

    /// Number of clients; 2n means two per node.
    concurrency: Option<Concurrency> = Concurrency::from_str,
        Spec::value("concurrency", "CLIENTS", Section::Load).short('c').defaults("3n", RANDOM);

    /// Operations per second, all clients together, or max; 0 sends none before the final phase.
    rate: Option<Rate> = Rate::from_str,
        Spec::value("rate", "RATE", Section::Load).short('r').defaults("1000, or less for a slow system or growing answers", RANDOM);

    /// Number of objects in use at a time.
    keys: Option<u64> = values::up_to::<MAX_KEYS>,
        Spec::value("keys", "NUMBER", Section::Load).defaults("depends on the workload", RANDOM);

    /// Length of written values, or a range such as 16..2KB; they do not compress.
    value_size: Option<ValueSize> = ValueSize::from_str,
        Spec::value("value-size", "BYTES", Section::Load).defaults("a few bytes; 8..1000 with --preload", RANDOM);

    /// Data that is written before the load, so that snapshots are large, or none.
    preload: Option<Preload> = Preload::from_str,
        Spec::value("preload", "BYTES", Section::Load).default("500KB if calibration finds that large values work").only(Mode::Real);

    /// Most reads and writes in a transaction of list-append and rw-register.
    max_txn_length: Option<u64> = values::up_to::<MAX_TXN_LENGTH>,
        Spec::value("max-txn-length", "NUMBER", Section::Load).default("4");

    /// Most writes of a key in register, list-append, rw-register, mini-transactions, kafka and queue.
    max_writes_per_key: Option<u64> = values::up_to::<MAX_WRITES_PER_KEY>,
        Spec::value("max-writes-per-key", "NUMBER", Section::Load).default("varies by key");

    /// Percentage of register operations that write a key only once, so that no later write hides a lost one.
    write_once: Option<u64> = values::percent,
        Spec::value("write-once", "PERCENT", Section::Load).defaults("up to 25 in a search, and with --preload", "0");

    /// Send the load in bursts with this period, and quiet times between them.
    burst_period: Option<Duration> = span::parse,
        Spec::value("burst-period", "TIME", Section::Load).default("a steady load").only(Mode::Real);

    /// Duration of the load.
    time_limit: Option<Duration> = span::parse,
        Spec::value("time-limit", "TIME", Section::Test).short('t').defaults("20s, or what a slow system needs", "30s");

    /// Time that a client waits for a reply.
    client_timeout: Option<Duration> = span::parse,
        Spec::value("client-timeout", "TIME", Section::Load).defaults("1s, or more for a slow system", RANDOM);

    /// Time that every third client waits for a reply during the load.
    long_timeout: Option<Duration> = span::parse,
        Spec::value("long-timeout", "TIME", Section::Load)
            .default("a whole fault for a calibrated system, unless --client-timeout is given")
            .only(Mode::Real);

    /// Faults to inject, comma-separated, or none; see `list faults`.
    faults: Option<String> = values::names,
        Spec::value("faults", "NAMES", Section::Faults)
            .defaults("kill,partition, and the other kinds that the target declares", RANDOM);

    /// Mean time between faults.
    fault_interval: Option<Duration> = span::parse,
        Spec::value("fault-interval", "TIME", Section::Faults).defaults("1.5s", RANDOM);

    /// Duration of every fault.
    fault_duration: Option<Duration> = span::parse,
        Spec::value("fault-duration", "TIME", Section::Faults).defaults("below, near and above the failover time", RANDOM);

    /// Inject the faults of this script (.toml) or schedule (.json).
    schedule: Option<PathBuf> = values::path,
        Spec::value("schedule", "FILE", Section::Faults).excludes(&["faults", "fault-interval", "fault-duration", "byzantine-nodes"]);

    /// Number of nodes that a byzantine fault affects.
    byzantine_nodes: Option<u16> = values::nodes,
        Spec::value("byzantine-nodes", "NUMBER", Section::Faults).default("as many as are tolerated; one more beyond the assumptions");

    /// Allow faults that the target does not claim to tolerate; violations are then expected.
    beyond_assumptions: bool = values::switch,
        Spec::switch("beyond-assumptions", Section::Faults);

    /// Time from the start of the load until the first write is acknowledged.
    first_write_time: Option<Duration> = span::parse,
        Spec::value("first-write-time", "TIME", Section::Timing).default(MEASURED).only(Mode::Real);

    /// Time from the loss of the leader until another node serves, or none; with it, nothing is calibrated.
    failover_time: Option<Failover> = Failover::from_str,
        Spec::value("failover-time", "TIME", Section::Timing).default(MEASURED).only(Mode::Real);

    /// Time from the end of a fault until all nodes work again.
    recovery_time: Option<Duration> = span::parse,
        Spec::value("recovery-time", "TIME", Section::Timing).default(MEASURED).only(Mode::Real);

    /// Most operations per second that the system serves.
    sustained_rate: Option<u64> = values::up_to::<10_000_000>,
        Spec::value("sustained-rate", "RATE", Section::Timing).default(MEASURED).only(Mode::Real);

    /// Further timeouts of the system, such as of sessions and leases, comma-separated; faults end before, near and after each.
    timeouts: Option<Vec<Duration>> = timing::durations,
        Spec::value("timeouts", "TIMES", Section::Timing).only(Mode::Real);
    /// What the system promises, such as at-least-once, sequential or snapshot-isolation; see `list workloads`.
    claim: Option<String> = values::name,
        Spec::value("claim", "NAME", Section::Checkers).default("depends on the target and the workload");

    /// After the last fault, the cluster must work again within this time.
    liveness: Option<Duration> = span::parse,
        Spec::value("liveness", "TIME", Section::Checkers).defaults("30s, or more for a slow system", "10s");

    /// Time limit of the checkers; beyond it the verdict is unknown.
    check_time: Option<Duration> = span::parse,
        Spec::value("check-time", "TIME", Section::Checkers).default("60s");

    /// Memory limit of the checkers; beyond it the verdict is unknown.
    check_memory: Option<u64> = bytes::parse,
        Spec::value("check-memory", "BYTES", Section::Checkers).default("1GB");

    /// Connect the nodes without proxies; then link faults such as partitions are not possible.
    direct: bool = values::switch,
        Spec::switch("direct", Section::Faults).only(Mode::Real);

    /// Draw the faults and the load from the seed, as far as they are not given; `search` runs such tests.
    randomize: bool = values::switch,
        Spec::switch("randomize", Section::Test).only(Mode::Real);

    /// Run all programs one thread at a time in virtual time, so that the seed repeats the run exactly.
    deterministic: bool = values::switch,
        Spec::switch("deterministic", Section::Test).only(Mode::Real);

    /// Stop at the first violation.
    fail_fast: bool = values::switch,
        Spec::switch("fail-fast", Section::Test).only(Mode::Real);

    /// At the end, let each node lead and answer the final reads, so that clients see a follower whose state is wrong.
    rotate_leaders: bool = values::switch,
        Spec::switch("rotate-leaders", Section::Test);

    /// Read a written key at once from a node that lags or has just led, so that clients see a short-lived stale answer.
    targeted_reads: bool = values::switch,
        Spec::switch("targeted-reads", Section::Test);

    /// Check only this invariant of the nodes, so that no other ends the run before it.
    invariant: Option<String> = values::name,
        Spec::value("invariant", "NAME", Section::Checkers).excludes(&["no-invariants"]).only(Mode::Sim);

    /// Check only what clients see, not the invariants of the nodes; see `list checkers`.
    no_invariants: bool = values::switch,
        Spec::switch("no-invariants", Section::Checkers).only(Mode::Sim);
}
