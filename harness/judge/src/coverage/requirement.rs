//! The things that a test can be required to demonstrate.

use std::fmt;

use ordalia_history::verdict::text::duration;
use ordalia_nemesis::{Outage, RequestedFault};
use serde::{Deserialize, Serialize};

/// Something that a test or a batch must demonstrate before it can pass.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Requirement {
    /// A fault of this kind took effect while acknowledged data was at risk.
    Fault(RequestedFault),
    /// Any fault did. This replaces the individual kinds if the seed has sampled them.
    AnyFault,
    /// The trigger of this name started a fault, which took effect while acknowledged data was at risk. `None` if any of the
    /// target's triggers will do.
    TriggeredFault(Option<String>),
    /// A fault of a handwritten schedule took effect, and everything that it waited for happened.
    Step {
        /// The fault's number in the schedule.
        id: u64,
        /// The fault's location and label, for messages.
        name: String,
    },
    /// Another node replaced the leader and acknowledged a write. If the target does not identify its leader, writes must
    /// continue while each serving node in turn is unavailable.
    Failover {
        /// The group whose leader is meant. `None` for the main leader.
        group: Option<String>,
        /// How the leader must have been removed. `None` if any way will do.
        cause: Option<Outage>,
    },
    /// The clients invoked an operation.
    AnyOperation,
    /// Operations of this type received responses. A rejection because of an object's state, such as a failed `cas`, counts.
    Responses(String),
    /// Operations of this type succeeded.
    Successes(String),
    /// A read observed an acknowledged write.
    ObservedWrite,
    /// The checkers reached a verdict on the claim of this name.
    Claim(String),
    /// The node of this name served all final reads of the acknowledged data, except those that its target lets it refuse.
    FinalRead(String),
    /// The state hashes of two replicas were compared at the same log index.
    SomeStates,
    /// The state hash of every replica was compared with another one.
    AllStates,
    /// A fault hit nodes of this role and no others.
    Role(String),
    /// A fault outlasted a declared timeout of this many nanoseconds.
    Timeout(u64),
    /// A fault had a common effect, given by its plural name such as `pauses`.
    Effect(String),
    /// The system held large values during the faults.
    LargeValues,
    /// A search completed a test of the profile with this name.
    Profile(String),
    /// A batch ran every seed of a closed range, or at least one of an open range.
    Seeds,
    /// A batch was not interrupted, and none of its results is missing.
    Completion,
    /// A run reached every coverage point that the nodes declare.
    CoveragePoints,
}

impl Requirement {
    /// Whether the evidence of other runs can make up for a run that lacks it.
    pub fn is_poolable(&self) -> bool {
        match self {
            Self::Fault(_)
            | Self::AnyFault
            | Self::TriggeredFault(_)
            | Self::Step { .. }
            | Self::Failover { .. }
            | Self::AnyOperation
            | Self::Responses(_)
            | Self::Successes(_)
            | Self::ObservedWrite
            | Self::Claim(_)
            | Self::SomeStates
            | Self::AllStates
            | Self::Role(_)
            | Self::Timeout(_)
            | Self::Effect(_)
            | Self::LargeValues => true,
            // A node that cannot be read may have lost the data of this very run.
            Self::FinalRead(_) => false,
            Self::Profile(_) | Self::Seeds | Self::Completion | Self::CoveragePoints => false,
        }
    }

    /// Whether only runs of the same workload can provide evidence for it.
    pub(super) fn is_per_workload(&self) -> bool {
        matches!(
            self,
            Self::AnyOperation
                | Self::Responses(_)
                | Self::Successes(_)
                | Self::ObservedWrite
                | Self::Claim(_)
        )
    }
}

/// Writes a noun phrase, such as `a kill fault with acknowledged data at risk`.
impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault(fault) => write!(f, "{fault} with acknowledged data at risk"),
            Self::AnyFault => f.write_str("any fault with acknowledged data at risk"),
            Self::TriggeredFault(Some(name)) => write!(f, "a fault at the trigger {name}"),
            Self::TriggeredFault(None) => f.write_str("a fault at one of the target's triggers"),
            Self::Step { name, .. } => f.write_str(name),
            Self::Failover { group, cause } => {
                f.write_str("a failover")?;
                if let Some(group) = group {
                    write!(f, " of {group}")?;
                }
                match cause {
                    Some(Outage::Crash) => f.write_str(" after a crash"),
                    Some(Outage::Silence) => f.write_str(" after a partition or pause"),
                    None => Ok(()),
                }
            }
            Self::AnyOperation => f.write_str("client operations"),
            Self::Responses(operation) => write!(f, "responses to {operation} operations"),
            Self::Successes(operation) => write!(f, "successful {operation} operations"),
            Self::ObservedWrite => f.write_str("a read that observes an acknowledged write"),
            Self::Claim(name) => write!(f, "a verdict on {name}"),
            Self::FinalRead(node) => write!(f, "a final read of the acknowledged data from {node}"),
            Self::SomeStates => f.write_str("a comparison of two replicas' states"),
            Self::AllStates => f.write_str("a comparison of all replicas' states"),
            Self::Role(name) => write!(f, "the role {name} alone"),
            Self::Timeout(timeout_ns) => {
                write!(f, "a fault that outlasts the timeout of {}", duration(*timeout_ns))
            }
            Self::Effect(name) => f.write_str(name),
            Self::LargeValues => f.write_str("large values"),
            Self::Profile(name) => write!(f, "a test of the {name} profile"),
            Self::Seeds => f.write_str("the requested seeds"),
            Self::Completion => f.write_str("a complete batch"),
            Self::CoveragePoints => f.write_str("all coverage points"),
        }
    }
}

/// Whose verdict depends on a requirement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Need {
    /// Nobody asked for it. It only appears under "tested" or "not tested".
    Optional,
    /// A batch must meet it, but a single run need not, because its seed has sampled the faults.
    Batch,
    /// A single run must meet it, and so must a batch of such runs.
    Run,
}

/// A requirement with the evidence for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// What must be demonstrated.
    pub requirement: Requirement,
    /// Whose verdict depends on it.
    pub need: Need,
    /// The number of observations that meet it, at least 1.
    pub needed: u64,
    /// The number of observations so far.
    pub observed: u64,
    /// Why it is unmet, and the change that would meet it. Empty if it is met, or if another unmet entry explains it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub advice: String,
}

impl Entry {
    /// An entry without evidence, which a single observation meets.
    pub fn new(requirement: Requirement, need: Need) -> Self {
        Self { requirement, need, needed: 1, observed: 0, advice: String::new() }
    }

    /// Records the number of observations. `advise` is called only if they do not meet the requirement.
    pub fn record(&mut self, observed: u64, advise: impl FnOnce() -> String) {
        self.observed = observed;
        self.advice = if self.is_met() { String::new() } else { advise() };
    }

    /// Whether there is enough evidence.
    pub fn is_met(&self) -> bool {
        self.observed >= self.needed.max(1)
    }

    /// Names the unmet requirement, and says how to meet it.
    pub fn explain(&self) -> String {
        if self.advice.is_empty() {
            return format!("not tested: {}", self.requirement);
        }
        format!("not tested: {}; {}", self.requirement, self.advice)
    }
}
