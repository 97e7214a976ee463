//! The description of a kind of fault. Each kind has a file in `kinds/`.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};

use crate::generate::sampler::FaultSampler;
use crate::{Fault, Injection, Role, Roles};

/// The common properties of all faults of one kind.
pub(crate) struct KindInfo {
    /// The name on the command line, in schedules and in histories.
    pub name: &'static str,
    /// What its faults do, in one line for the user.
    pub about: &'static str,
    /// The evidence that such a fault was effective, in a few words.
    pub evidence: &'static str,
    /// What its faults do. The history records this for the checkers, and it decides which injectors support the kind.
    pub effects: &'static [FaultEffect],
    /// The hazards that an algorithm must tolerate to keep its guarantees under this fault.
    pub hazards: &'static [FailureMode],
    /// Properties that only some kinds have.
    pub traits: &'static [Trait],
    /// The variants that can be requested by name. Empty if there is only one.
    pub variants: &'static [Variant],
    /// The weight and the duration of each variant.
    pub table: &'static [Weighted],
    /// Generates a fault of this variant.
    pub draw: fn(&str, &mut FaultSampler) -> Fault,
}

/// A property that only some kinds have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trait {
    /// Sweeps use this kind only on request.
    OnRequest,
    /// It is in `all` only for targets that [declare](crate::FaultCapabilities::declared) it.
    Declared,
}

/// A variant of a kind, such as `halves` in `partition:halves`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Variant {
    /// The name after the colon.
    pub name: &'static str,
    /// What the variant affects, in one line.
    pub about: &'static str,
    /// The minimum number of nodes.
    pub min_nodes: u16,
    /// Whether the variant needs a cluster with a leader.
    pub leader: bool,
    /// Whether its effect on a node is permanent. Then only a minority of the nodes may be affected.
    pub lasting: bool,
    /// Whether it changes files, which the simulator does not have.
    pub needs_files: bool,
    /// Whether only a target that claims to be durable must tolerate it.
    pub needs_durability: bool,
}

impl Variant {
    /// A variant for clusters of at least `min_nodes` nodes.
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
pub(crate) struct Weighted {
    /// The variant. Empty if there is only one.
    pub variant: &'static str,
    /// How often the variant is sampled per round. A weight of 0 makes it opt-in.
    pub weight: usize,
    /// How often the variant is sampled per round in sweeps.
    pub swept_weight: usize,
    /// The minimum duration, in milliseconds.
    pub min_ms: u64,
    /// The maximum duration, in milliseconds.
    pub max_ms: u64,
    /// Whether the durations are those for [`ELECTION_MS`](crate::generate::presets::ELECTION_MS), and follow the election
    /// timeout of the target.
    pub by_election: bool,
    /// The trigger for which the fault waits, if any.
    pub trigger: Option<&'static str>,
    /// For a fault that is [aimed](crate::GroupFault): the position of its group in the subject, and which of its nodes are hit.
    pub aim: Option<(usize, crate::NodeSelection)>,
}

/// A row of the table.
pub(crate) const fn weighted(variant: &'static str, weight: usize, min_ms: u64, max_ms: u64) -> Weighted {
    let swept_weight = weight;
    let by_election = false;
    let trigger = None;
    Weighted { variant, weight, swept_weight, min_ms, max_ms, by_election, trigger, aim: None }
}

impl Weighted {
    /// Makes the durations follow the election timeout of the target.
    pub const fn by_election(self) -> Self {
        Self { by_election: true, ..self }
    }

    /// Makes the fault wait for a trigger.
    pub const fn on(self, trigger: &'static str) -> Self {
        Self { trigger: Some(trigger), ..self }
    }
}

/// Creates a row for sweeps. Other schedules sample it only if it is requested by name, which keeps them
/// stable.
pub(crate) const fn swept(variant: &'static str, weight: usize, min_ms: u64, max_ms: u64) -> Weighted {
    Weighted { weight: 0, ..weighted(variant, weight, min_ms, max_ms) }
}

/// The properties of one fault. It affects either nodes or links.
pub(crate) trait Definition {
    /// The operation to inject, in a cluster of these nodes. `None` if it names a role that no node is known to have.
    fn resolve(&self, roles: &Roles, nodes: &[NodeId]) -> Option<Injection>;

    /// Describes the fault in a few words. If its role is resolved, the label names the node.
    fn label(&self, resolved: Option<&Injection>) -> String;

    /// Validates its settings. Nodes and links are validated for all kinds in the same way.
    ///
    /// # Errors
    /// Fails if a setting is out of range. The text says what was expected.
    fn check(&self) -> Result<(), ParameterError> {
        Ok(())
    }

    /// The role that must be resolved before it can begin, if it affects links.
    fn role(&self) -> Option<Role> {
        None
    }

    /// Whether it damages its nodes, which may then stay down permanently.
    fn is_lasting(&self) -> bool {
        false
    }

    /// Whether it ends for one node after the other, in their order and evenly spread over its duration.
    fn ends_in_turn(&self) -> bool {
        false
    }

    /// Simpler faults of the same kind that may cause the same failure.
    fn simpler(&self) -> Vec<Fault> {
        Vec::new()
    }

    /// One fault with the effects of both, if there is one.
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
