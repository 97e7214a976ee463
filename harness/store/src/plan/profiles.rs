//! Matched combinations of faults and load.
//!
//! Exposing a stale read requires a leader that is isolated for longer than an election, clients that do not
//! block on it, and few enough keys that one is written on the new leader and then read on the old one.
//! Independent random choices rarely produce all of these together. They also tend to overwrite corrupted
//! data before a client reads it.

use ordalia_nemesis::Preset;

use super::ValueSize;

/// The values from which load settings are sampled. A value listed twice is twice as likely.
#[derive(Debug)]
pub struct LoadProfile {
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

/// A moderate load on a dozen keys.
pub const DEFAULT_LOAD: LoadProfile = LoadProfile {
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
pub const HOT_LOAD: LoadProfile = LoadProfile {
    clients_per_node: &[4, 6],
    keys: &[2, 3],
    client_timeouts_ms: &[300, 500],
    rates: &[300, 500],
    rotate_leaders: &[false],
    ..DEFAULT_LOAD
};

/// Finds lost and repeated writes, and replicas that differ.
const SIMULATED_LIGHT_LOAD: LoadProfile = LoadProfile {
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

/// The exact sequences that break consensus algorithms need five nodes.
const SIMULATED_SCRIPTED_LOAD: LoadProfile = LoadProfile { nodes: &[5], ..SIMULATED_LIGHT_LOAD };

/// The faults and the load of a simulated seed.
pub type SimulatedProfile = (Preset, &'static LoadProfile);

/// The profiles of simulated seeds, with their weights. With `None`, a seed keeps its independent choices.
pub const SIMULATED_SHARES: &[(Option<SimulatedProfile>, usize)] = &[
    (Some((Preset::Mixed, &SIMULATED_LIGHT_LOAD)), 10),
    (None, 2),
    (Some((Preset::Mixed, &SIMULATED_HOT_LOAD)), 1),
    (Some((Preset::Figure8, &SIMULATED_SCRIPTED_LOAD)), 1),
    (Some((Preset::Comeback, &SIMULATED_PATIENT_LOAD)), 1),
    (Some((Preset::SplitChange, &SIMULATED_SCRIPTED_LOAD)), 1),
];
