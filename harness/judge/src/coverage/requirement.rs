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
    /// A fault of any kind took effect while acknowledged data was at risk. This replaces the per-kind
    /// requirements when fault kinds are sampled from the seed.
    AnyFault,
    /// The named trigger started a fault that took effect while acknowledged data was at risk. `None` accepts
    /// any of the target's triggers.
    TriggeredFault(Option<String>),
    /// The named trigger ended a round, which is a partition that lasts until a trigger fires.
    RoundEvent(String),
    /// A fault in a handwritten schedule took effect, and every event it waited for occurred.
    Step {
        /// The fault's ID in the schedule.
        id: u64,
        /// The fault's location and label, for messages.
        name: String,
    },
    /// Another node replaced the leader and acknowledged a write. If the target does not identify its leader, writes
    /// must continue while each serving node in turn is unavailable.
    Failover {
        /// The group whose leader must fail over, or `None` for the main leader.
        group: Option<String>,
        /// How the leader must have become unavailable, or `None` for any cause.
        cause: Option<Outage>,
    },
    /// The failovers that were due took place. This requirement is listed only for runs with a missed failover.
    DueFailovers,
    /// The clients invoked an operation.
    AnyOperation,
    /// Operations of this type received responses, including rejections based on an object's state, such as a
    /// failed `cas`.
    Responses(String),
    /// Operations of this type succeeded.
    Successes(String),
    /// A read observed an acknowledged write.
    ObservedWrite,
    /// The checkers reached a verdict on the named claim.
    Claim(String),
    /// The named node served all final reads of the acknowledged data, except any that its target allows it
    /// to reject.
    FinalRead(String),
    /// The state hashes of two replicas were compared at the same log index.
    SomeStates,
    /// Every replica's state hash was compared with at least one other replica's.
    AllStates,
    /// A fault affected only nodes with this role.
    Role(String),
    /// A fault outlasted a declared timeout of this many nanoseconds.
    Timeout(u64),
    /// A fault had a common effect, identified by a plural name such as `pauses`.
    Effect(String),
    /// The system acknowledged large values, in the preload or in the load phase.
    LargeValues,
    /// A process ran under load for at least a minute.
    OldProcess,
    /// A test on a kept cluster read back keys that the load of an earlier test had written.
    OldKeys,
    /// A running node removed, replaced or shortened a data file.
    Compaction,
    /// A power loss kept only the beginning of a write.
    TornWrite,
    /// A node restarted after a transient disk error, either because of the error or because a later fault killed it.
    RestartAfterDiskError,
    /// The workload sent these request types, which the target declares. A run has this requirement only for the types
    /// that its workload never sends, so that they are reported as not tested.
    Requests(Vec<String>),
    /// A search tested something that its target declares, identified by a phrase such as `the store workload`.
    Planned(String),
    /// A batch ran every seed in a closed range, or at least one seed in an open range.
    Seeds,
    /// A batch ran to completion, and no results are missing.
    Completion,
    /// Every coverage point that the nodes declare was reached by at least one run in the batch.
    CoveragePoints,
}

impl Requirement {
    /// Returns whether evidence for this requirement is pooled separately for each workload.
    pub fn is_per_workload(&self) -> bool {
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

/// Formats the requirement as a noun phrase, such as `a kill fault with acknowledged data at risk`.
impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault(fault) => write!(f, "{fault} with acknowledged data at risk"),
            Self::AnyFault => f.write_str("any fault with acknowledged data at risk"),
            Self::TriggeredFault(Some(name)) => write!(f, "a fault at the {name} trigger"),
            Self::TriggeredFault(None) => f.write_str("a fault at one of the target's triggers"),
            Self::RoundEvent(trigger) => write!(f, "a round that reaches its {trigger} event"),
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
            Self::DueFailovers => f.write_str("the failovers that were due"),
            Self::AnyOperation => f.write_str("client operations"),
            Self::Responses(operation) => write!(f, "responses to {operation} operations"),
            Self::Successes(operation) => write!(f, "successful {operation} operations"),
            Self::ObservedWrite => f.write_str("a read that observes an acknowledged write"),
            Self::Claim(name) => write!(f, "a verdict on {name}"),
            Self::FinalRead(node) => write!(f, "a final read of the acknowledged data from {node}"),
            Self::SomeStates => f.write_str("a comparison of two replicas' states"),
            Self::AllStates => f.write_str("a comparison of all replicas' states"),
            Self::Role(name) => write!(f, "a fault on only the {name} role"),
            Self::Timeout(timeout_ns) => {
                write!(f, "a fault that outlasts the {} timeout", duration(*timeout_ns))
            }
            Self::Effect(name) => f.write_str(name),
            Self::LargeValues => f.write_str("large values"),
            Self::OldProcess => f.write_str("processes that run for a minute or longer"),
            Self::OldKeys => f.write_str("the keys of earlier tests"),
            Self::Compaction => f.write_str(
                "compaction (no data file was rewritten or rotated; lower the system's threshold for that)",
            ),
            Self::TornWrite => f.write_str("torn writes (power-loss:torn)"),
            Self::RestartAfterDiskError => f.write_str(
                "a restart after a disk error, which would reveal its damage (add power-loss to --faults)",
            ),
            Self::Requests(names) => write!(f, "{} requests (a search sends them)", names.join(", ")),
            Self::Planned(phrase) => f.write_str(phrase),
            Self::Seeds => f.write_str("the requested seeds"),
            Self::Completion => f.write_str("a complete batch"),
            Self::CoveragePoints => f.write_str("all coverage points"),
        }
    }
}

/// Specifies which verdicts depend on a requirement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RequirementScope {
    /// The requirement was not requested, and is only listed under "tested" or "not tested".
    Optional,
    /// A batch must meet the requirement, but a single run need not, because its faults are sampled from its
    /// seed.
    Batch,
    /// Both a single run and a batch of runs must meet the requirement.
    Run,
}

/// A requirement and the evidence for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoverageEntry {
    /// What must be demonstrated.
    pub requirement: Requirement,
    /// Which verdicts depend on the requirement.
    pub scope: RequirementScope,
    /// The number of observations required, at least 1.
    pub needed: u64,
    /// The number of observations so far.
    pub observed: u64,
    /// Why the requirement is unmet and how to meet it. Empty if it is met, or if another unmet entry
    /// explains it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub advice: String,
    /// Whether the run tried and failed to meet the requirement. Other runs cannot compensate for this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed: bool,
}

impl CoverageEntry {
    /// Creates an entry with no evidence that requires a single observation.
    pub fn new(requirement: Requirement, scope: RequirementScope) -> Self {
        Self { requirement, scope, needed: 1, observed: 0, advice: String::new(), has_failed: false }
    }

    /// Records the number of observations. `advise` is called only if they do not meet the requirement.
    pub fn record(&mut self, observed: u64, advise: impl FnOnce() -> String) {
        self.observed = observed;
        self.advice = if self.is_met() { String::new() } else { advise() };
    }

    /// Records that the run tried and failed to meet the requirement, and appends `how` to the advice.
    pub(super) fn fail(&mut self, how: &str) {
        assert!(!self.is_met(), "only an unmet requirement can have failed");
        self.has_failed = true;
        self.advice = if self.advice.is_empty() { how.to_owned() } else { format!("{}; {how}", self.advice) };
    }

    /// Returns whether there is enough evidence.
    pub fn is_met(&self) -> bool {
        self.observed >= self.needed.max(1)
    }

    /// Returns whether the entry keeps a batch from being valid.
    pub(super) fn is_open(&self) -> bool {
        self.scope != RequirementScope::Optional && !self.is_met()
    }

    /// Describes the unmet requirement and how to meet it.
    pub fn explain(&self) -> String {
        if self.requirement == Requirement::DueFailovers {
            return format!("missed failover: {}", self.advice);
        }
        if self.advice.is_empty() {
            return format!("not tested: {}", self.requirement);
        }
        format!("not tested: {}; {}", self.requirement, self.advice)
    }
}
