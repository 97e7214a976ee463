//! Defines every test setting.
//!
//! Each entry below becomes a field of [`TestPlan`] and an element of [`SETTINGS`]. The command-line flags,
//! campaign keys, a target file's `[defaults]` table, the Python package's arguments, `Test::set` and the
//! plan in `run.json` are all derived from that list. To add a setting, add an entry here and read the field
//! where it takes effect. A setting that users rarely need is `advanced`: it has no flag, and is given as `--set KEY=VALUE`.
//!
//! An entry consists of the help text, the field, a parsing function and a [`SettingSpec`]. Generated commands list
//! their flags in the same order as the entries.

use super::PreloadSize;
use super::{FailoverExpectation, ValueSize, timing};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use ordalia_generator::{MAX_KEYS, MAX_TXN_LENGTH, MAX_WRITES_PER_KEY};
use serde::{Deserialize, Serialize};

use super::setting::{Field, HelpSection, Setting, SettingSpec};
use super::stored::StoredPlan;
use super::{Concurrency, Engine, Rate, Seeds, bytes, span, values};

/// The default of a setting that each seed of a simulated test chooses.
const RANDOM: &str = "randomized per seed";

/// The default of a setting that calibration finds.
const MEASURED: &str = "measured during calibration";

/// Defines [`TestPlan`] and [`SETTINGS`] from one list.
macro_rules! settings {
    ($($(#[doc = $help:literal])+ $field:ident: $type:ty = $parse:expr, $spec:expr;)+) => {
        /// A target, its test settings and the seeds to run.
        ///
        /// A setting that is `None` is unspecified. A simulated test samples it from the seed. A real test
        /// does so only if `randomize` is set, and otherwise uses the target's default, falling back to this
        /// type's default.
        #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
        #[serde(from = "StoredPlan", into = "StoredPlan")]
        pub struct TestPlan {
            /// The name of the target, or the path of its file.
            pub target: String,
            /// The target options that were specified.
            pub options: BTreeMap<String, String>,
            /// The names of the bugs that are planted in the target.
            pub bugs: Vec<String>,
            /// A different build of the binary, used to run the nodes in a real test.
            pub executable: Option<PathBuf>,
            /// The host for each node in a real test: an `ssh` destination, optionally followed by `=` and
            /// the node's IPv4 address.
            pub hosts: Vec<String>,
            /// The CRC-32 of the `schedule` file, in hexadecimal, so that changing the schedule changes the
            /// plan.
            pub schedule_checksum: Option<String>,
            /// Whether the liveness limit is only a guess at how long the system takes to redeliver a job.
            pub is_redelivery_guessed: bool,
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
    /// How the test is executed: `native` processes, `deterministic` processes whose seed reproduces the run exactly, or
    /// `sim` for the simulator.
    engine: Option<Engine> = Engine::parse,
        SettingSpec::value("engine", "ENGINE", HelpSection::Test).defaults("native", "sim");

    /// Client workload to run (see `list workloads`).
    workload: Option<String> = values::name,
        SettingSpec::value("workload", "NAME", HelpSection::Test).short('w').defaults("depends on the target", "cycle through the target's workloads");

    /// Number of nodes.
    nodes: Option<u16> = values::nodes,
        SettingSpec::value("nodes", "NUMBER", HelpSection::Test).short('n').defaults("depends on the target", RANDOM);

    /// Number of concurrent clients (2n means two per node).
    concurrency: Option<Concurrency> = Concurrency::from_str,
        SettingSpec::value("concurrency", "CLIENTS", HelpSection::Load).short('c').defaults("3n", RANDOM);

    /// Total operations per second across all clients, or `max` for no limit. A rate of 0 sends no operations
    /// until the final phase.
    rate: Option<Rate> = Rate::from_str,
        SettingSpec::value("rate", "RATE", HelpSection::Load).short('r').defaults("1000, or lower if the system is slow or responses grow over time", RANDOM);

    /// Number of keys in use at any one time.
    keys: Option<u64> = values::up_to::<MAX_KEYS>,
        SettingSpec::value("keys", "NUMBER", HelpSection::Load).defaults("depends on the workload", RANDOM);

    /// Size of written values, either fixed or a range such as 16..2KB. The values are incompressible.
    value_size: Option<ValueSize> = ValueSize::from_str,
        SettingSpec::value("value-size", "BYTES", HelpSection::Load).defaults("a few bytes, or 8..1000 with --preload", RANDOM);

    /// Amount of data to write before the load phase in order to force large snapshots, or `none`.
    preload: Option<PreloadSize> = PreloadSize::from_str,
        SettingSpec::value("preload", "BYTES", HelpSection::Load).default("500KB if calibration shows that large values are supported").only(Engine::REAL);

    /// Number of keys with short values to write before the load phase, so that tables, indexes and logs are long.
    preload_keys: Option<u64> = values::up_to::<10_000_000>,
        SettingSpec::value("preload-keys", "NUMBER", HelpSection::Load).default("none").only(Engine::REAL).advanced();

    /// Maximum number of reads and writes per transaction in the list-append and rw-register workloads.
    max_txn_length: Option<u64> = values::up_to::<MAX_TXN_LENGTH>,
        SettingSpec::value("max-txn-length", "NUMBER", HelpSection::Load).default("4").advanced();

    /// Maximum number of writes per key in the register, list-append, rw-register, mini-transactions, kafka
    /// and queue workloads.
    max_writes_per_key: Option<u64> = values::up_to::<MAX_WRITES_PER_KEY>,
        SettingSpec::value("max-writes-per-key", "NUMBER", HelpSection::Load).default("varies by key").advanced();

    /// Percentage of register operations that go to write-once keys, where a later write cannot mask a lost
    /// write.
    write_once: Option<u64> = values::percent,
        SettingSpec::value("write-once", "PERCENT", HelpSection::Load).defaults("up to 25 during a search or with --preload", "0").advanced();

    /// Send requests in bursts that recur at this interval, with idle periods in between.
    burst_period: Option<Duration> = span::parse,
        SettingSpec::value("burst-period", "TIME", HelpSection::Load).default("steady load").only(Engine::REAL).advanced();

    /// Duration of the load phase.
    time_limit: Option<Duration> = span::parse,
        SettingSpec::value("time-limit", "TIME", HelpSection::Test).short('t').defaults("20s, or longer for slow systems", "30s");

    /// How long a client waits for a response.
    client_timeout: Option<Duration> = span::parse,
        SettingSpec::value("client-timeout", "TIME", HelpSection::Load).defaults("1s, or longer for slow systems", RANDOM);

    /// Extended response timeout, used by every third client during the load phase.
    long_timeout: Option<Duration> = span::parse,
        SettingSpec::value("long-timeout", "TIME", HelpSection::Load)
            .default("long enough to outlast a fault, if the system is calibrated and --client-timeout is \
                 not set")
            .only(Engine::REAL).advanced();

    /// Comma-separated list of faults to inject, or `none` (see `list faults`).
    faults: Option<String> = values::names,
        SettingSpec::value("faults", "NAMES", HelpSection::Faults)
            .defaults("kill,partition, plus any other fault kinds that the target declares", RANDOM);

    /// Mean time between faults.
    fault_interval: Option<Duration> = span::parse,
        SettingSpec::value("fault-interval", "TIME", HelpSection::Faults).defaults("1.5s", RANDOM);

    /// Duration of each fault.
    fault_duration: Option<Duration> = span::parse,
        SettingSpec::value("fault-duration", "TIME", HelpSection::Faults).defaults("a mix of durations shorter than, close to and longer than the failover time", RANDOM);

    /// Inject faults from this script (.toml) or schedule (.json).
    schedule: Option<PathBuf> = values::path,
        SettingSpec::value("schedule", "FILE", HelpSection::Faults).excludes(&["faults", "fault-interval", "fault-duration", "byzantine-nodes"]);

    /// Before the test, repeat the tests that preceded this stored run on its cluster.
    after: Option<PathBuf> = values::path,
        SettingSpec::value("after", "RUN", HelpSection::Test).only(Engine::REAL).advanced();

    /// Number of nodes affected by a Byzantine fault.
    byzantine_nodes: Option<u16> = values::nodes,
        SettingSpec::value("byzantine-nodes", "NUMBER", HelpSection::Faults).default("as many as the target tolerates, or one more with --beyond-assumptions").advanced();

    /// Allow faults that the target does not claim to tolerate, in which case violations are expected.
    beyond_assumptions: bool = values::switch,
        SettingSpec::switch("beyond-assumptions", HelpSection::Faults);

    /// Time from the start of the load phase until the first write is acknowledged.
    first_write_time: Option<Duration> = span::parse,
        SettingSpec::value("first-write-time", "TIME", HelpSection::Timing).default(MEASURED).only(Engine::REAL).advanced();

    /// How long another node takes to start serving requests after the leader fails, or `none` if the system
    /// has no failover. Calibration then skips this measurement.
    failover_time: Option<FailoverExpectation> = FailoverExpectation::from_str,
        SettingSpec::value("failover-time", "TIME", HelpSection::Timing).default(MEASURED).only(Engine::REAL);

    /// How long all nodes take to recover after a fault is healed.
    recovery_time: Option<Duration> = span::parse,
        SettingSpec::value("recovery-time", "TIME", HelpSection::Timing).default(MEASURED).only(Engine::REAL).advanced();

    /// Maximum throughput that the system can sustain, in operations per second.
    sustained_rate: Option<u64> = values::up_to::<10_000_000>,
        SettingSpec::value("sustained-rate", "RATE", HelpSection::Timing).default(MEASURED).only(Engine::REAL).advanced();

    /// Comma-separated list of the system's other timeouts, such as session and lease timeouts. Faults are
    /// timed to heal before, around and after each timeout.
    timeouts: Option<Vec<Duration>> = timing::durations,
        SettingSpec::value("timeouts", "TIMES", HelpSection::Timing).only(Engine::REAL).advanced();
    /// Guarantee to check, such as at-least-once, sequential or snapshot-isolation (see `list workloads`).
    claim: Option<String> = values::name,
        SettingSpec::value("claim", "NAME", HelpSection::Checkers).default("depends on the target and the workload");

    /// Time after which the system expires a lock. The expiring-mutex claim requires locks to last this long,
    /// and the lock workload holds some locks for most of this time.
    lock_ttl: Option<Duration> = span::parse,
        SettingSpec::value("lock-ttl", "TIME", HelpSection::Checkers);

    /// Maximum time allowed for the cluster to recover after the last fault.
    liveness: Option<Duration> = span::parse,
        SettingSpec::value("liveness", "TIME", HelpSection::Checkers).defaults("30s, or longer for slow systems", "10s");

    /// Time limit for the checkers; exceeding it results in an unknown verdict.
    check_time: Option<Duration> = span::parse,
        SettingSpec::value("check-time", "TIME", HelpSection::Checkers).default("60s");

    /// Memory limit for the checkers; exceeding it results in an unknown verdict.
    check_memory: Option<u64> = bytes::parse,
        SettingSpec::value("check-memory", "BYTES", HelpSection::Checkers).default("1GB");

    /// Connect nodes directly instead of through proxies, which disables link faults such as partitions.
    direct: bool = values::switch,
        SettingSpec::switch("direct", HelpSection::Faults).only(Engine::REAL).advanced();

    /// Randomize any unspecified fault and load settings based on the seed, as `search` does.
    randomize: bool = values::switch,
        SettingSpec::switch("randomize", HelpSection::Test).only(Engine::REAL);

    /// Run the test's clock up to this many times as fast as real time while its processes are idle: a whole number from 1 (real time) to 20.
    compress_time: Option<u64> = values::up_to::<{ TestPlan::MAX_CLOCK_RATE }>,
        SettingSpec::value("compress-time", "RATE", HelpSection::Test).default("1, except in a search of a slow system").only(Engine::REAL);

    /// Also capture the clients' traffic and the nodes' file writes, and keep the capture even if the run is not invalid.
    capture: bool = values::switch,
        SettingSpec::switch("capture", HelpSection::Test).only(Engine::REAL);

    /// Stop at the first violation.
    fail_fast: bool = values::switch,
        SettingSpec::switch("fail-fast", HelpSection::Test).only(Engine::REAL);

    /// At the end of the test, make each node the leader in turn and have it serve the final reads, to expose
    /// followers with incorrect state.
    rotate_leaders: bool = values::switch,
        SettingSpec::switch("rotate-leaders", HelpSection::Test).advanced();

    /// Immediately after a write, read the key from a lagging node or a recently deposed leader, to catch
    /// transient stale reads.
    targeted_reads: bool = values::switch,
        SettingSpec::switch("targeted-reads", HelpSection::Test).advanced();

    /// Check only this node invariant, so that a different invariant cannot end the run first.
    invariant: Option<String> = values::name,
        SettingSpec::value("invariant", "NAME", HelpSection::Checkers).excludes(&["no-invariants"]).only(&[Engine::Sim]);

    /// Check only client-visible behaviour and skip the nodes' internal invariants (see `list checkers`).
    no_invariants: bool = values::switch,
        SettingSpec::switch("no-invariants", HelpSection::Checkers).only(&[Engine::Sim]);
}
