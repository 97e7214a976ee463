//! What `run.json` says about a run in the deterministic engine.

use std::fmt;

use ordalia_history::verdict::text::many;
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

/// The record of a run in the deterministic engine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Determinism {
    /// The number of system calls that the engine has decided.
    pub calls: u64,
    /// A hash of these calls with their times and their data, in hexadecimal. Equal runs have equal digests.
    pub digest: String,
    /// One in so many system calls of the nodes was followed by a stall; 0 for none.
    pub stall_odds: u64,
    /// The start of the load on the monotonic clock of the engine; `None` if the load has not begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_start_ns: Option<u64>,
    /// Why the engine could not finish the run. Then the run says nothing about the system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// The comparison with another run of the same seed; `None` if there was no such run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repetition: Option<Repetition>,
    /// The unusual system calls of nodes that the engine has refused.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub refused_calls: Vec<String>,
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
    /// The further runs decided nothing. The text says why.
    Undecided(String),
}

impl fmt::Display for CrossCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Confirmed => f.write_str("the finding was also seen natively"),
            Self::Rare => f.write_str("the finding was not seen natively, and only some seeds have it"),
            Self::OnlyInEngine => {
                f.write_str("almost every seed fails in the deterministic engine, but no native run did")
            }
            Self::Undecided(why) => write!(f, "the finding could not be cross-checked: {why}"),
        }
    }
}

/// The comparison of two runs with the same seed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Repetition {
    /// Each system call was the same, at the same time and with the same data.
    Exact,
    /// The runs differ. The text names the first call that does.
    Differs(String),
    /// The user has interrupted one of the runs, at a moment that no seed repeats.
    Interrupted,
}

/// Bytes that a proxy has passed on in a deterministic run. The times are those of the engine's monotonic clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forwarded {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// When the proxy has taken the bytes. A cut link takes none, so the sender may have written them earlier.
    pub taken_ns: u64,
    /// When the proxy has written them to the receiver.
    pub delivered_ns: u64,
    /// The beginning of the bytes if the protocol is made of lines, and otherwise their number.
    pub text: String,
}

impl Forwarded {
    /// The file with one of these on each line, until they are merged into the trace of the run.
    pub const FILE: &str = "forwarded.jsonl";
}

impl Determinism {
    /// What no run in the engine can show.
    pub const LIMITS: &str = "races between two system calls, several processors, what its emulation of Linux leaves out, and real latencies: all times are virtual";
}

/// `repeated exactly: 12,345 system calls, digest 0123456789abcdef`
impl fmt::Display for Determinism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let outcome = match &self.repetition {
            _ if self.failure.is_some() => "not finished",
            None => "run once",
            Some(Repetition::Exact) => "repeated exactly",
            Some(Repetition::Differs(_)) => "NOT repeated",
            Some(Repetition::Interrupted) => "interrupted, so not repeated",
        };
        write!(f, "{outcome}: {}, digest {}", many(self.calls, "system call"), self.digest)?;
        if !self.refused_calls.is_empty() {
            write!(f, "; it refused {}", self.refused_calls.join(", "))?;
        }
        self.cross_check.iter().try_for_each(|result| write!(f, "; {result}"))
    }
}
