//! The types that define a fault kind. Each kind's definition is in `kinds/`.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};

use crate::generate::sampler::FaultSampler;
use crate::{Fault, Injection, Role, Roles};

/// The static description of a fault kind.
pub(crate) struct KindInfo {
    /// The name on the command line, in schedules and in histories.
    pub name: &'static str,
    /// A one-line description for users.
    pub about: &'static str,
    /// A short description of the evidence that the fault took effect.
    pub evidence: &'static str,
    /// The fault's effects. They are recorded in the history for the checkers, and determine which injectors support
    /// the kind.
    pub effects: &'static [FaultEffect],
    /// The failure modes that an algorithm must tolerate to keep its guarantees under this fault.
    pub hazards: &'static [FailureMode],
    /// Flags that restrict when the kind is used.
    pub traits: &'static [Trait],
    /// The variants that can be requested by name. Empty if there is only one.
    pub variants: &'static [Variant],
    /// The kind's rows in the fault table, which give each variant's weight and duration.
    pub table: &'static [TableRow],
    /// Samples a fault of the named variant.
    pub sample: fn(&str, &mut FaultSampler) -> Fault,
}

/// A flag that restricts when a fault kind is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trait {
    /// Sweeps (simulations of many seeds) use this kind only if it is requested explicitly.
    OnRequest,
    /// `--faults all` includes this kind only for targets that [declare](crate::FaultCapabilities::declared) it.
    Declared,
}

/// A variant of a kind, such as `halves` in `partition:halves`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Variant {
    /// The name after the colon.
    pub name: &'static str,
    /// What the variant affects, in one line.
    pub about: &'static str,
    /// The minimum cluster size.
    pub min_nodes: u16,
    /// Whether the variant needs a cluster with a leader.
    pub leader: bool,
    /// Whether the variant damages a node permanently. By default, such damage is limited to a minority of the nodes.
    pub lasting: bool,
    /// Whether the variant operates on files, which the simulator does not have.
    pub needs_files: bool,
    /// Whether the variant applies only to targets that claim durability.
    pub needs_durability: bool,
}

impl Variant {
    /// Creates a variant for clusters of at least `min_nodes` nodes.
    pub const fn new(name: &'static str, min_nodes: u16, about: &'static str) -> Self {
        Self {
            name,
            about,
            min_nodes,
            leader: false,
            lasting: false,
            needs_files: false,
            needs_durability: false,
        }
    }
}

/// A row in the table from which faults are sampled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TableRow {
    /// The variant's name. Empty if the kind has no variants.
    pub variant: &'static str,
    /// The row's relative frequency within its kind. If 0, the variant is sampled only when it is requested by name.
    pub weight: usize,
    /// Replaces `weight` in sweeps, which simulate many seeds.
    pub swept_weight: usize,
    /// The minimum duration, in milliseconds.
    pub min_ms: u64,
    /// The maximum duration, in milliseconds.
    pub max_ms: u64,
    /// Whether the durations scale with the target's election timeout. If so, they are given for a timeout of
    /// [`ELECTION_MS`](crate::system::timing::ELECTION_MS).
    pub by_election: bool,
    /// The trigger that the fault waits for, if any.
    pub trigger: Option<&'static str>,
    /// For a [`GroupFault`](crate::GroupFault): the group's index in the cluster, and which of its nodes to target.
    pub group: Option<(usize, crate::NodeSelection)>,
}

/// Creates a row with the same weight inside and outside sweeps.
pub(crate) const fn weighted(variant: &'static str, weight: usize, min_ms: u64, max_ms: u64) -> TableRow {
    let swept_weight = weight;
    let by_election = false;
    let trigger = None;
    TableRow { variant, weight, swept_weight, min_ms, max_ms, by_election, trigger, group: None }
}

impl TableRow {
    /// Scales the durations with the target's election timeout.
    pub const fn by_election(self) -> Self {
        Self { by_election: true, ..self }
    }

    /// Makes the fault wait for a trigger.
    pub const fn on(self, trigger: &'static str) -> Self {
        Self { trigger: Some(trigger), ..self }
    }
}

/// Creates a row that only sweeps sample by default. Other schedules use it only if the variant is requested by name,
/// so adding such a row does not change what existing seeds generate.
pub(crate) const fn swept(variant: &'static str, weight: usize, min_ms: u64, max_ms: u64) -> TableRow {
    TableRow { weight: 0, ..weighted(variant, weight, min_ms, max_ms) }
}

/// The behaviour that each fault kind implements. A fault affects either nodes or links.
pub(crate) trait Definition {
    /// Resolves the fault to an injection. Returns `None` if it targets a role that no node is known to have.
    fn resolve(&self, roles: &Roles, nodes: &[NodeId]) -> Option<Injection>;

    /// Describes the fault in a few words. If its role is resolved, the label names the node.
    fn label(&self, resolved: Option<&Injection>) -> String;

    /// Validates the kind-specific parameters. Nodes and links are validated separately.
    ///
    /// # Errors
    /// Fails if a parameter is out of range.
    fn check(&self) -> Result<(), ParameterError> {
        Ok(())
    }

    /// For a link fault, returns the role that must be resolved before it can start.
    fn role(&self) -> Option<Role> {
        None
    }

    /// Returns true if the fault corrupts stored data, which may keep its nodes down permanently.
    fn is_lasting(&self) -> bool {
        false
    }

    /// Returns true if the fault heals one node at a time, in order and at even intervals over its duration.
    fn ends_in_turn(&self) -> bool {
        false
    }

    /// Returns simpler faults of the same kind for the shrinker to try.
    fn simpler(&self) -> Vec<Fault> {
        Vec::new()
    }

    /// Merges two faults into one with the effects of both, if possible.
    fn joined(&self, other: &Fault) -> Option<Fault> {
        let _ = other;
        None
    }
}

/// Why a fault's parameters are invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ParameterError {
    #[error("expected a probability from 0 to 1, found {found}")]
    Probability { found: f64 },
    /// A parameter is outside the range that the message states.
    #[error("{0}")]
    OutOfRange(String),
}
