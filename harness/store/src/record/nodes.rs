//! The `run.json` records for nodes that exited, were slow or never responded.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The maximum number of logs shown with an error.
const SHOWN_LOGS: usize = 5;

/// How a process exited unexpectedly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExitReason {
    /// The process exited with this status.
    Status(i32),
    /// The process was terminated by the named signal, such as `SIGSEGV`.
    Signal(String),
    /// A simulated node panicked.
    Panic {
        /// The file, line and column, if they are known.
        location: Option<String>,
        /// The message of the panic.
        message: String,
    },
    /// A simulated node refused to start, for this reason.
    StartFailed(String),
    /// Only a description is known.
    #[serde(untagged)]
    Described(String),
}

impl Default for ExitReason {
    fn default() -> Self {
        Self::Described("exited for an unknown reason".to_owned())
    }
}

impl ExitReason {
    /// Returns the finding kind, which is the same whenever a node exits for the same reason.
    pub fn kind(&self) -> String {
        match self {
            Self::Status(status) => format!("exit-status-{status}"),
            Self::Signal(name) => format!("signal-{}", name.to_lowercase()),
            Self::Panic { location: Some(location), .. } => format!("panic-at-{location}"),
            Self::Panic { location: None, .. } => "panic".to_owned(),
            Self::StartFailed(_) => "start-failed".to_owned(),
            Self::Described(_) => "node-ended".to_owned(),
        }
    }
}

impl fmt::Display for ExitReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => write!(f, "exited with status {status}"),
            Self::Signal(name) => write!(f, "terminated by {name}"),
            Self::Panic { location: Some(location), message } => {
                write!(f, "it panicked at {location}: {message}")
            }
            Self::Panic { location: None, message } => write!(f, "it panicked: {message}"),
            Self::StartFailed(why) => write!(f, "it did not start: {why}"),
            Self::Described(text) => f.write_str(text),
        }
    }
}

/// A request that timed out and was retried with a longer timeout after the history ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry {
    /// The name of the node that received the request.
    pub node: String,
    /// The name of the operation: `write`.
    pub f: String,
    /// The time until the reply, or until the controller gave up, in milliseconds.
    pub waited_ms: u64,
    /// Whether the node responded.
    pub answered: bool,
    /// Whether the request was sent during the run, right after a timeout, and the node never again responded
    /// to a client in time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub early: bool,
}

/// The parts of a node's log that may explain why it does not work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLog {
    /// The name of the node.
    pub node: String,
    /// The lines of the first traceback in the log; empty if it has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub traceback: Vec<String>,
    /// The last lines of the node's log.
    #[serde(default)]
    pub tail: Vec<String>,
}

impl NodeLog {
    /// What is wrong with the nodes in [`RunInfo::unresponsive`](crate::record::RunInfo::unresponsive).
    pub const UNRESPONSIVE: &str = "the nodes accept connections but never respond";

    /// Formats the first few logs as indented lines: all tracebacks, followed by the log tails.
    pub fn describe_all(logs: &[Self]) -> String {
        let shown = || logs.iter().take(SHOWN_LOGS);
        let part = |title: String, lines: &[String]| format!("  {title}:\n    {}", lines.join("\n    "));
        let tracebacks = shown()
            .filter(|log| !log.traceback.is_empty())
            .map(|log| part(format!("the first traceback from {}", log.node), &log.traceback));
        let tails = shown().filter_map(|log| match log.tail.as_slice() {
            [] => Some(format!("  {}'s log is empty", log.node)),
            tail if log.traceback.ends_with(tail) => None,
            tail => Some(part(format!("the end of {}'s log", log.node), tail)),
        });
        tracebacks.chain(tails).collect::<Vec<_>>().join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::NodeDeath;

    #[test]
    fn the_ending_of_an_earlier_version_is_kept_as_a_description() {
        let death: NodeDeath =
            serde_json::from_str(r#"{"time":1,"node":"n1","how":"ended with status 3"}"#).unwrap();
        assert_eq!(
            (death.how.to_string().as_str(), death.how.kind().as_str()),
            ("ended with status 3", "node-ended")
        );
        for ending in [
            ExitReason::Status(3),
            ExitReason::Panic { location: None, message: "a: b".to_owned() },
            death.how,
        ] {
            assert_eq!(serde_json::from_value::<ExitReason>(serde_json::json!(ending)).unwrap(), ending);
        }
    }
}
