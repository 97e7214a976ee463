//! What `run.json` says about a run in the deterministic engine.

use std::fmt;

use ordalia_history::verdict::text::many;
use serde::{Deserialize, Serialize};

/// The record of a run in the deterministic engine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeterministicRunInfo {
    /// The number of system calls that the engine handled.
    pub calls: u64,
    /// A hexadecimal hash of the system calls, including their times and data. Identical runs have identical
    /// digests.
    pub digest: String,
    /// One in this many node system calls was followed by a stall. Zero means no stalls.
    pub stall_odds: u64,
    /// The start of the load on the monotonic clock of the engine; `None` if the load has not begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_start_ns: Option<u64>,
    /// Why the engine could not finish the run. If set, the run proves nothing about the system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// The comparison with another run of the same seed; `None` if there was no such run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repetition: Option<ReplayOutcome>,
    /// The unusual node system calls that the engine rejected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refused_calls: Vec<String>,
    /// The names of the environment variables that the user's files mention, but that the nodes did not receive.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld_variables: Vec<String>,
    /// Whether the run's finding also occurs without the engine; `None` if that was not tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cross_check: Option<CrossCheck>,
}

/// The result of running a failed test natively, and with other seeds in the engine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CrossCheck {
    /// The same checker failed natively.
    Confirmed,
    /// The native runs did not fail, but neither did several seeds in the engine.
    Rare,
    /// The native runs did not fail, but almost every seed in the engine did. So the engine is the likely cause.
    OnlyInEngine,
    /// The native runs did not fail, and neither did the engine once it passed these withheld environment variables.
    OnlyWithoutVariables(Vec<String>),
    /// The additional runs were inconclusive, for the given reason.
    Undecided(String),
}

impl fmt::Display for CrossCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Confirmed => f.write_str("the finding was also seen natively"),
            Self::Rare => f.write_str("the finding was not seen natively, and occurs only with some seeds"),
            Self::OnlyInEngine => {
                f.write_str("almost every seed fails in the deterministic engine, but no native run did")
            }
            Self::OnlyWithoutVariables(names) => write!(
                f,
                "the finding occurs only while the deterministic engine withholds {}; to pass an \
                 environment variable, mention its name in the target file",
                names.join(", ")
            ),
            Self::Undecided(why) => write!(f, "the finding could not be cross-checked: {why}"),
        }
    }
}

/// The comparison of two runs with the same seed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayOutcome {
    /// Each system call was the same, at the same time and with the same data.
    Exact,
    /// The runs diverged. The string describes the first call that differs.
    Differs(String),
    /// The user interrupted one of the runs, which a seed cannot reproduce.
    Interrupted,
}

impl DeterministicRunInfo {
    /// A description of what the deterministic engine does not model.
    pub const LIMITS: &str = "races between consecutive system calls, multiple processors, Linux features outside its \
         emulation, or real latencies (all times are virtual)";
}

/// `reproduced exactly: 12,345 system calls, digest 0123456789abcdef`
impl fmt::Display for DeterministicRunInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let outcome = match &self.repetition {
            _ if self.failure.is_some() => "not finished",
            None => "run once",
            Some(ReplayOutcome::Exact) => "reproduced exactly",
            Some(ReplayOutcome::Differs(_)) => "NOT reproduced",
            Some(ReplayOutcome::Interrupted) => "interrupted, so not replayed",
        };
        write!(f, "{outcome}: {}, digest {}", many(self.calls, "system call"), self.digest)?;
        if !self.refused_calls.is_empty() {
            write!(f, "; the engine rejected {}", self.refused_calls.join(", "))?;
        }
        self.cross_check.iter().try_for_each(|result| write!(f, "; {result}"))
    }
}
