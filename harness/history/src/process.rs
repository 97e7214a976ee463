//! The processes in a history.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A process: a client, a part of the system under test, or the nemesis.
///
/// A process has at most one pending operation and is never reused after an `info`. In JSON, clients are
/// numbers and all other processes are strings: `"node:3"`, `"service:0"`, `"nemesis"`. A number always
/// denotes a client, because other tools identify clients by arbitrary thread IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Process {
    /// A client process.
    Client(u64),
    /// A node thread that records events. The event's `node` field contains the node name.
    Node(u64),
    /// A thread of an external service, such as one that receives HTTP calls.
    Service(u64),
    /// The nemesis, which injects faults.
    Nemesis,
}

impl Process {
    /// Returns whether the process is a client.
    pub fn is_client(self) -> bool {
        matches!(self, Process::Client(_))
    }

    /// Returns whether the process is a node or service thread.
    pub fn is_of_system(self) -> bool {
        matches!(self, Process::Node(_) | Process::Service(_))
    }

    /// Parses a process name, returning `None` if it is invalid. Clients have numbers, not names.
    pub fn named(text: &str) -> Option<Self> {
        if text == "nemesis" {
            return Some(Process::Nemesis);
        }
        let (kind, number) = text.split_once(':')?;
        // Each process has exactly one name: no sign, no leading zero.
        let number = number.parse::<u64>().ok().filter(|parsed| parsed.to_string() == number)?;
        match kind {
            "node" => Some(Process::Node(number)),
            "service" => Some(Process::Service(number)),
            _ => None,
        }
    }
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Process::Client(number) => write!(f, "{number}"),
            Process::Node(number) => write!(f, "node:{number}"),
            Process::Service(number) => write!(f, "service:{number}"),
            Process::Nemesis => f.write_str("nemesis"),
        }
    }
}

impl Serialize for Process {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Process::Client(number) => serializer.serialize_u64(*number),
            other => serializer.collect_str(other),
        }
    }
}

/// The valid forms, for error messages.
pub(crate) const EXPECTED: &str = "a process number, \"node:3\", \"service:3\" or \"nemesis\"";

impl<'de> Deserialize<'de> for Process {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Visitor;
        impl serde::de::Visitor<'_> for Visitor {
            type Value = Process;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(EXPECTED)
            }
            fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Process, E> {
                Ok(Process::Client(number))
            }
            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Process, E> {
                Process::named(text).ok_or_else(|| E::invalid_value(serde::de::Unexpected::Str(text), &self))
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_roundtrip_and_every_number_is_a_client() {
        for (process, text) in [
            (Process::Client(0), "0"),
            (Process::Client(1_000_000_000), "1000000000"),
            (Process::Client(140_245_663_471_360), "140245663471360"),
            (Process::Client(u64::MAX), "18446744073709551615"),
            (Process::Node(3), "\"node:3\""),
            (Process::Service(0), "\"service:0\""),
            (Process::Nemesis, "\"nemesis\""),
        ] {
            assert_eq!(serde_json::to_string(&process).unwrap(), text);
            assert_eq!(serde_json::from_str::<Process>(text).unwrap(), process);
        }
    }

    #[test]
    fn other_process_names_are_errors() {
        for text in
            ["-1", "1.5", "\"bob\"", "\"3\"", "\"node\"", "\"node:\"", "\"node:+3\"", "\"node:03\"", "\"n3\""]
        {
            assert!(serde_json::from_str::<Process>(text).is_err(), "{text}");
        }
    }
}
