//! Faults and loads that belong together.
//!
//! A stale read needs a leader that is cut off for longer than an election, clients that do not hang at it, and so few keys that
//! one is written at the new leader and then read at the old one. Independent draws hardly ever have all of that at once.

/// The kinds of fault and the ranges of the load for one kind of test.
#[derive(Debug)]
pub(super) struct TestProfile {
    pub name: &'static str,
    /// The name of its load, which is all of it that a test with given faults has.
    pub load: &'static str,
    /// Faults as for `--faults`. A target that does not have all of them does not get this profile.
    pub needs: &'static [&'static str],
    /// Further faults, each of which half of the tests have. `all` stands for each kind that the target claims to tolerate.
    pub adds: &'static [&'static str],
    /// Faults are shortened to fit between two others, so those that must outlast an election need a long interval.
    pub fault_intervals_ms: &'static [u64],
    pub clients_per_node: &'static [usize],
    pub keys: &'static [u64],
    pub client_timeouts_ms: &'static [u64],
    /// Operations per second. They are low, so that a small machine runs several tests at a time.
    pub rates: &'static [u64],
    /// With a few writes of each key, a lost one is still missing at the end. Empty for the default of the workload.
    pub writes_per_key: &'static [u64],
    /// Whether a test ends with each node leading in turn. A hot load overwrites the damage that this would show.
    pub leaders_in_turn: &'static [bool],
}

/// Each kind of fault, and a usual load. Every target has this profile.
const MIXED: TestProfile = TestProfile {
    name: "mixed",
    load: "usual load",
    needs: &[],
    adds: &["all", "triggers", "bursts"],
    fault_intervals_ms: &[700, 1_000, 1_500],
    clients_per_node: &[2, 3, 4],
    keys: &[4, 8, 16],
    client_timeouts_ms: &[500, 1_000],
    rates: &[150, 300],
    writes_per_key: &[],
    leaders_in_turn: &[true, false],
};

/// Many impatient clients on few keys, so that whatever a node gets wrong is read at once.
const HOT_KEYS: TestProfile = TestProfile {
    load: "hot load",
    clients_per_node: &[4, 6],
    keys: &[2, 3],
    client_timeouts_ms: &[300, 500],
    rates: &[300, 500],
    leaders_in_turn: &[false],
    ..MIXED
};

/// Few writes of each key, so that the damage of a replica lasts until it leads.
const LIGHT: TestProfile = TestProfile {
    load: "light load",
    clients_per_node: &[4, 8],
    keys: &[1, 2],
    rates: &[80],
    writes_per_key: &[3, 6],
    leaders_in_turn: &[true],
    ..MIXED
};

pub(super) const ALL: &[TestProfile] = &[
    TestProfile {
        name: "leader-cut",
        needs: &["partition:leader"],
        adds: &["delay"],
        fault_intervals_ms: &[3_000],
        ..HOT_KEYS
    },
    TestProfile {
        name: "restarts",
        needs: &["kill"],
        adds: &["restart-all", "crash", "triggers", "bursts"],
        ..MIXED
    },
    TestProfile {
        name: "partitions",
        needs: &["partition"],
        adds: &["kill", "delay", "bursts"],
        fault_intervals_ms: &[1_500, 3_000],
        ..HOT_KEYS
    },
    TestProfile {
        name: "power-loss",
        needs: &["power-loss"],
        adds: &["disk", "partition", "triggers"],
        ..MIXED
    },
    TestProfile {
        name: "failover",
        needs: &["kill:leader", "delay"],
        adds: &["loss", "duplicate", "reorder", "hold", "replay", "triggers"],
        ..HOT_KEYS
    },
    TestProfile {
        name: "leader-pause",
        needs: &["pause:leader"],
        adds: &["delay"],
        fault_intervals_ms: &[3_000],
        ..HOT_KEYS
    },
    TestProfile {
        name: "lag",
        needs: &["delay:one-way"],
        adds: &["kill:leader"],
        fault_intervals_ms: &[700, 1_500],
        ..HOT_KEYS
    },
    TestProfile { name: "rounds", needs: &["rounds"], adds: &[], keys: &[1, 2], ..HOT_KEYS },
    TestProfile { name: "light-rounds", needs: &["rounds"], adds: &[], ..LIGHT },
    TestProfile { name: "figure-8", needs: &["figure-8"], adds: &[], ..HOT_KEYS },
    TestProfile { name: "vote-storm", needs: &["vote-storm"], adds: &[], ..HOT_KEYS },
    TestProfile { name: "comeback", needs: &["comeback"], adds: &[], ..HOT_KEYS },
    TestProfile { name: "split-change", needs: &["split-change"], adds: &[], ..HOT_KEYS },
    TestProfile {
        name: "membership",
        needs: &["membership"],
        adds: &["partition", "kill"],
        fault_intervals_ms: &[1_500, 3_000],
        ..MIXED
    },
    // Anomalies of transactions need no fault, but operations that overlap.
    TestProfile { name: "contention", load: "contention", adds: &[], rates: &[1_000], ..HOT_KEYS },
    MIXED,
];
