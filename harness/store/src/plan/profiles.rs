//! Matched combinations of faults and load, for real processes and for the simulator.
//!
//! Exposing a stale read requires a leader that is isolated for longer than an election, clients that do not
//! block on it, and few enough keys that one is written on the new leader and then read on the old one.
//! Independent random choices rarely produce all of these together. They also tend to overwrite corrupted
//! data before a client reads it.

use ordalia_nemesis::Preset;

use super::ValueSize;

/// The faults and the ranges of the load for one kind of test.
#[derive(Debug)]
pub struct TestProfile {
    /// The name in the output of a search.
    pub name: &'static str,
    /// The required faults, in `--faults` syntax. The profile is skipped for targets that do not support all
    /// of them.
    pub needs: &'static [&'static str],
    /// Optional faults, each included in half of the real tests. `all` means every kind that the target
    /// claims to tolerate.
    pub adds: &'static [&'static str],
    /// The fault intervals of real tests. Faults are shortened to fit between two others, so those that must outlast an election
    /// need a long interval.
    pub fault_intervals_ms: &'static [u64],
    /// The load with real processes. Its rates are low, so that a small machine runs several tests at a time.
    pub real: LoadProfile,
    /// The load in the simulator. `None` if the simulator does not use the profile, because its independent choices cover it.
    pub simulated: Option<LoadProfile>,
}

/// The values from which load settings are sampled. A value listed twice is twice as likely.
#[derive(Debug)]
pub struct LoadProfile {
    /// The name shown in place of the profile's name when the faults are specified explicitly.
    pub name: &'static str,
    /// The sizes of the cluster. Empty if the profile does not choose one.
    pub nodes: &'static [u16],
    /// The numbers of clients for each node.
    pub clients_per_node: &'static [usize],
    /// The numbers of keys that are in use at a time.
    pub keys: &'static [u64],
    /// The timeouts of clients, in milliseconds.
    pub client_timeouts_ms: &'static [u64],
    /// The rates, in operations per second.
    pub rates: &'static [u32],
    /// The candidate limits on writes per key. With a low limit, a lost write is still missing at the end. If
    /// empty, the workload's default applies.
    pub writes_per_key: &'static [u64],
    /// Whether a test ends by rotating the leader. A hot load overwrites the damage that rotation would
    /// expose.
    pub rotate_leaders: &'static [bool],
    /// Whether the first writes under a new leader are read from every node.
    pub targeted_reads: bool,
    /// The times from one burst of operations to the next, in election timeouts; 0 for a steady load.
    pub burst_periods: &'static [u32],
    /// The lengths of values, if the system stores large ones. `None` for the default.
    pub value_size: Option<ValueSize>,
}

impl TestProfile {
    /// Looks up a profile by name.
    pub fn find(name: &str) -> Option<&'static Self> {
        PROFILES.iter().find(|profile| profile.name == name)
    }

    /// Returns the fault sequence that the profile requires, if any.
    pub fn preset(&self) -> Option<Preset> {
        self.needs.iter().find_map(|name| Preset::named(name))
    }
}

const DEFAULT_LOAD: LoadProfile = LoadProfile {
    name: "standard load",
    nodes: &[],
    clients_per_node: &[2, 3, 4],
    keys: &[4, 8, 16],
    client_timeouts_ms: &[500, 1_000],
    rates: &[150, 300],
    writes_per_key: &[],
    rotate_leaders: &[true, false],
    targeted_reads: true,
    burst_periods: &[],
    value_size: None,
};

/// Many impatient clients on few keys, so that whatever a node gets wrong is read at once.
const HOT_LOAD: LoadProfile = LoadProfile {
    name: "hot load",
    clients_per_node: &[4, 6],
    keys: &[2, 3],
    client_timeouts_ms: &[300, 500],
    rates: &[300, 500],
    rotate_leaders: &[false],
    ..DEFAULT_LOAD
};

/// So many clients that some are always free, although most wait at a node that is cut off. They wait until it responds.
const CROWD_LOAD: LoadProfile = LoadProfile {
    name: "high-concurrency load",
    nodes: &[3, 3, 5],
    clients_per_node: &[16, 24],
    keys: &[2, 4],
    client_timeouts_ms: &[1_000, 2_000],
    rates: &[300],
    burst_periods: &[0, 0, 6],
    ..HOT_LOAD
};

/// Enough writes for several snapshots.
const STORAGE_LOAD: LoadProfile =
    LoadProfile { name: "storage load", clients_per_node: &[4], keys: &[4], rates: &[500], ..HOT_LOAD };

/// Finds lost and repeated writes, and replicas that differ.
const SIMULATED_LIGHT_LOAD: LoadProfile = LoadProfile {
    name: "light load",
    nodes: &[3, 3, 3, 4, 5, 5],
    clients_per_node: &[2, 4, 8],
    keys: &[1, 2, 4],
    // Clients with short timeouts keep reading during a cut. With long timeouts, they are still waiting when
    // a deposed leader responds.
    client_timeouts_ms: &[300, 1_000, 3_000],
    rates: &[20, 40, 80],
    writes_per_key: &[3, 6, 12],
    rotate_leaders: &[true],
    // In a lull the logs of all nodes become equal, so a node that was cut off can still be elected.
    burst_periods: &[0, 0, 0, 0, 2, 3],
    ..DEFAULT_LOAD
};

/// Finds stale reads: each node has a free client that reads the only key, just after another node has written it.
const SIMULATED_HOT_LOAD: LoadProfile = LoadProfile {
    nodes: &[3, 3, 4, 5],
    clients_per_node: &[6, 10],
    keys: &[1],
    client_timeouts_ms: SIMULATED_LIGHT_LOAD.client_timeouts_ms,
    rates: &[200, 400],
    ..HOT_LOAD
};

/// Finds what a leader keeps of its earlier term. Its clients must stay with it, and their keys must outlast the sequence.
const SIMULATED_PATIENT_LOAD: LoadProfile = LoadProfile {
    name: "long-timeout load",
    nodes: &[5],
    clients_per_node: &[4],
    keys: &[4, 8],
    client_timeouts_ms: &[3_000],
    rates: &[20, 40],
    writes_per_key: &[],
    rotate_leaders: &[false],
    targeted_reads: false,
    burst_periods: &[],
    value_size: None,
};

/// Each kind of fault. Every target has this profile.
const MIXED: TestProfile = TestProfile {
    name: "mixed",
    needs: &[],
    adds: &["all"],
    fault_intervals_ms: &[700, 1_000, 1_500],
    real: DEFAULT_LOAD,
    simulated: None,
};

const HOT: TestProfile = TestProfile { adds: &[], real: HOT_LOAD, ..MIXED };

/// A sequence that is known to break consensus algorithms. It needs five nodes for its exact form.
const SCRIPTED: TestProfile =
    TestProfile { simulated: Some(LoadProfile { nodes: &[5], ..SIMULATED_LIGHT_LOAD }), ..HOT };

/// All profiles.
pub const PROFILES: &[TestProfile] = &[
    TestProfile { name: "churn", needs: &["churn"], real: CROWD_LOAD, ..HOT },
    TestProfile {
        name: "succession",
        needs: &["succession"],
        real: LoadProfile { clients_per_node: &[40], ..CROWD_LOAD },
        ..HOT
    },
    TestProfile {
        name: "blackouts",
        needs: &["blackouts"],
        // A write can be torn only if it spans two sectors.
        real: LoadProfile { value_size: Some(ValueSize { min: Some(500), max: 1_000 }), ..STORAGE_LOAD },
        ..HOT
    },
    TestProfile { name: "crash-points", needs: &["crash-points"], real: STORAGE_LOAD, ..HOT },
    TestProfile {
        name: "catch-up",
        needs: &["catch-up"],
        // On a few hot keys, the pending writes of a returning leader would overwrite the lost ones.
        real: LoadProfile { clients_per_node: &[12], keys: &[16], rates: &[500], ..CROWD_LOAD },
        ..HOT
    },
    TestProfile {
        name: "leader-cut",
        needs: &["partition:leader"],
        adds: &["delay"],
        fault_intervals_ms: &[3_000],
        ..HOT
    },
    TestProfile { name: "restarts", needs: &["kill"], adds: &["restart-all", "crash"], ..MIXED },
    TestProfile {
        name: "partitions",
        needs: &["partition"],
        adds: &["kill", "delay"],
        fault_intervals_ms: &[1_500, 3_000],
        ..HOT
    },
    TestProfile { name: "power-loss", needs: &["power-loss"], adds: &["disk", "partition"], ..MIXED },
    TestProfile {
        name: "leader-pause",
        needs: &["pause:leader"],
        adds: &["delay"],
        fault_intervals_ms: &[3_000],
        ..HOT
    },
    TestProfile { name: "rounds", needs: &["rounds"], simulated: Some(SIMULATED_HOT_LOAD), ..HOT },
    TestProfile { name: "light-rounds", needs: &["rounds"], simulated: Some(SIMULATED_LIGHT_LOAD), ..HOT },
    TestProfile { name: "figure-8", needs: &["figure-8"], ..SCRIPTED },
    TestProfile { name: "comeback", needs: &["comeback"], simulated: Some(SIMULATED_PATIENT_LOAD), ..HOT },
    TestProfile { name: "split-change", needs: &["split-change"], ..SCRIPTED },
    TestProfile {
        name: "membership",
        needs: &["membership"],
        adds: &["partition", "kill"],
        fault_intervals_ms: &[1_500, 3_000],
        ..MIXED
    },
    TestProfile { name: "triggers", needs: &["triggers"], real: STORAGE_LOAD, ..HOT },
    // Anomalies of transactions need no fault, but operations that overlap.
    TestProfile {
        name: "contention",
        real: LoadProfile { name: "contention", rates: &[1_000], ..HOT_LOAD },
        ..HOT
    },
    MIXED,
];

/// The order in which real tests cycle through the profiles for a system that fails over quickly. Dense fault
/// mixes find the most bugs, so they come first and appear twice. Long faults follow, because they outlast
/// sessions and force snapshot transfers.
pub const QUICK_TURNS: &[&str] = &[
    "churn",
    "blackouts",
    "crash-points",
    "succession",
    "catch-up",
    "restarts",
    "churn",
    "crash-points",
    "catch-up",
    "blackouts",
    "succession",
    "partitions",
    "mixed",
    "leader-pause",
    "contention",
    "membership",
    "split-change",
    "triggers",
];

/// The profile order for slow systems, where a dense mix takes minutes, so single long faults come first.
pub const SLOW_TURNS: &[&str] = &[
    "leader-cut",
    "restarts",
    "partitions",
    "power-loss",
    "leader-pause",
    "membership",
    "contention",
    "mixed",
    "churn",
    "crash-points",
    "split-change",
    "triggers",
];

/// The profiles of simulated seeds, with their weights. With `mixed`, a seed keeps its independent choices.
pub const SIMULATED_SHARES: &[(&str, usize)] = &[
    ("light-rounds", 10),
    ("mixed", 2),
    ("rounds", 1),
    ("figure-8", 1),
    ("comeback", 1),
    ("split-change", 1),
];

#[cfg(test)]
mod tests {
    use ordalia_nemesis::Profile;

    use super::*;

    #[test]
    fn all_profiles_name_faults_that_exist() {
        for name in PROFILES.iter().flat_map(|profile| profile.needs.iter().chain(profile.adds)) {
            assert_eq!(Profile::parse(name).err(), None);
        }
    }

    #[test]
    fn each_simulated_profile_has_a_load_and_a_sequence_of_faults() {
        for (name, _) in SIMULATED_SHARES {
            let profile = TestProfile::find(name).unwrap();
            assert_eq!(profile.simulated.is_some(), profile.preset().is_some(), "{name}");
        }
    }

    #[test]
    fn the_profiles_are_exactly_those_that_some_seed_uses() {
        let simulated = Vec::from_iter(SIMULATED_SHARES.iter().map(|(name, _)| *name));
        let used = [QUICK_TURNS, SLOW_TURNS, &simulated].concat();
        assert_eq!(
            std::collections::BTreeSet::from_iter(used),
            PROFILES.iter().map(|profile| profile.name).collect()
        );
    }
}
