//! The events of a history.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::{Name, Process};

/// The type of an event: an invocation, or a completion with a particular outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EventType {
    /// The operation was invoked.
    Invoke,
    /// The operation succeeded, and `value` holds its result.
    Ok,
    /// The operation definitely did not take effect.
    Fail,
    /// The operation is indeterminate: it may have taken effect, or may still do so.
    Info,
}

impl std::fmt::Display for EventType {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Invoke => "invoke",
            Self::Ok => "ok",
            Self::Fail => "fail",
            Self::Info => "info",
        })
    }
}

/// The reason an operation failed or is indeterminate.
///
/// In JSON, an error is either a string containing just the kind, or a list of kind and message, like
/// Jepsen's `[:precondition-failed "…"]`. For any other value, its JSON representation is used as the kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpError {
    /// A short name from a small set, such as `timeout` or `precondition-failed`.
    pub kind: String,
    /// The message from the system under test, if any.
    pub text: Option<String>,
}

impl OpError {
    /// Creates an error without a message.
    pub fn new(kind: impl Into<String>) -> Self {
        Self { kind: kind.into(), text: None }
    }

    /// Creates an error with a message.
    pub fn with_text(kind: impl Into<String>, text: impl Into<String>) -> Self {
        Self { kind: kind.into(), text: Some(text.into()) }
    }
}

impl fmt::Display for OpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.text {
            Some(text) => write!(f, "{}: {text}", self.kind),
            None => f.write_str(&self.kind),
        }
    }
}

impl Serialize for OpError {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.text {
            None => serializer.serialize_str(&self.kind),
            Some(text) => (&self.kind, text).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for OpError {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match Value::deserialize(deserializer)? {
            Value::String(kind) => Self { kind, text: None },
            Value::Array(parts) if matches!(parts.first(), Some(Value::String(_))) => {
                let mut parts = parts.into_iter();
                let kind = match parts.next() {
                    Some(Value::String(kind)) => kind,
                    _ => String::new(),
                };
                let rest: Vec<String> = parts.map(plain_text).collect();
                Self { kind, text: (!rest.is_empty()).then(|| rest.join(" ")) }
            }
            other => Self { kind: other.to_string(), text: None },
        })
    }
}

/// A JSON string without its quotes; other values as JSON.
fn plain_text(value: Value) -> String {
    match value {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

/// A history event, stored as one line of `history.jsonl`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// The position in the history, starting at 0, without gaps.
    pub index: u64,
    /// Nanoseconds since the start of the load phase.
    pub time: u64,
    /// The client, node or nemesis that the event belongs to.
    pub process: Process,
    /// The event type: an invocation, or a completion with its outcome.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// The operation name, such as `read`, `write` or `cas`. For nemesis events, this is the fault kind.
    pub f: Name,
    /// The object's key; absent if the test has a single object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The arguments of an `invoke`, or the result of an `ok`. The shape depends on `f`.
    #[serde(default)]
    pub value: Value,
    /// The reason for a `fail` or `info`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<OpError>,
    /// The name of the node that the client used, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<Name>,
    /// The scheduled start time of a fixed-rate `invoke`, in nanoseconds since the start of the load phase.
    /// Measuring latency from this time corrects for coordinated omission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub intended: Option<u64>,
}

impl Event {
    /// Creates an event with no key, error, node or intended time.
    pub fn new(index: u64, time: u64, process: Process, kind: EventType, f: Name, value: Value) -> Self {
        Self { index, time, process, kind, f, key: None, value, error: None, node: None, intended: None }
    }

    /// An event whose fields are about to be written.
    pub(crate) fn blank(f: Name) -> Self {
        Self::new(0, 0, Process::Nemesis, EventType::Info, f, Value::Null)
    }

    /// A copy of the event that takes its key, its value, its error and its node away from it.
    #[inline]
    pub(crate) fn take(&mut self) -> Self {
        let key = self.key.take();
        let value = self.value.take();
        let error = self.error.take();
        let node = self.node.take();
        Self { f: self.f.clone(), key, value, error, node, ..*self }
    }
}

/// Converts a duration to nanoseconds, the time unit used in histories. Saturates for durations longer than
/// 584 years.
pub fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_roundtrip() {
        let line =
            r#"{"index":0,"time":1234567,"process":3,"type":"invoke","f":"cas","key":"k1","value":[1,2]}"#;
        let event: Event = serde_json::from_str(line).unwrap();
        assert_eq!(event.process, Process::Client(3));
        assert_eq!(event.kind, EventType::Invoke);
        assert_eq!(serde_json::to_string(&event).unwrap(), line);
    }

    #[test]
    fn errors_are_strings_or_lists() {
        let word: OpError = serde_json::from_str(r#""timeout""#).unwrap();
        assert_eq!(word, OpError::new("timeout"));
        let list: OpError = serde_json::from_str(r#"["abort","no leader"]"#).unwrap();
        assert_eq!(list, OpError::with_text("abort", "no leader"));
        let odd: OpError = serde_json::from_str(r#"{"code":7}"#).unwrap();
        assert_eq!(odd.kind, r#"{"code":7}"#);
    }
}
