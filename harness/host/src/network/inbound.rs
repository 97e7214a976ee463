//! Parsing of incoming lines.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

/// A line with an unparsed body. The type of the body depends on the sender.
#[derive(Debug, Deserialize)]
pub(super) struct Line<'a> {
    /// Empty if absent: a person at a terminal needs no name.
    #[serde(borrow, default)]
    pub(super) src: Cow<'a, str>,
    /// Empty if absent, in which case any node may respond.
    #[serde(borrow, default)]
    pub(super) dest: Cow<'a, str>,
    /// The token of the run, in messages of peers.
    #[serde(borrow, default)]
    pub(super) token: Cow<'a, str>,
    #[serde(borrow)]
    pub(super) body: &'a RawValue,
}

/// Whether a body is a ping without `msg_id`, which gets no reply.
pub(super) fn is_ping(body: &str) -> bool {
    let body: Value = serde_json::from_str(body).unwrap_or_default();
    body["type"] == "ping"
}

/// The `msg_id` of a body that is not a valid request.
pub(super) fn message_id(body: &str) -> Option<u64> {
    let body: Value = serde_json::from_str(body).ok()?;
    body["msg_id"].as_u64()
}

/// The `msg_id` in a line that is not valid.
pub(super) fn rescue_id(line: &[u8]) -> Option<u64> {
    let line: Value = serde_json::from_slice(line).ok()?;
    line["body"]["msg_id"].as_u64()
}

/// The deepest nesting of a request. Messages and records add levels to it, and beyond 128 nobody could read them.
pub(super) const DEEPEST: usize = 64;

pub(super) fn is_too_deep(body: &str) -> bool {
    fn depth(value: &serde_json::Value) -> usize {
        let members = value.as_object().into_iter().flat_map(|members| members.values());
        value.as_array().into_iter().flatten().chain(members).map(|inner| depth(inner) + 1).max().unwrap_or(0)
    }
    let may_be = memchr::memchr2_iter(b'[', b'{', body.as_bytes()).nth(DEEPEST).is_some();
    may_be && serde_json::from_str(body).is_ok_and(|value| depth(&value) > DEEPEST)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_of_an_invalid_request_is_found() {
        for (body, id, ping) in [
            (r#"{"type":"ping"}"#, None, true),
            (r#"{"msg_id":3}"#, Some(3), false),
            (r#"{"type":7,"msg_id":-3}"#, None, false),
            ("[]", None, false),
        ] {
            assert_eq!((message_id(body), is_ping(body)), (id, ping), "{body}");
        }
        assert_eq!(rescue_id(br#"{"src":5,"body":{"msg_id":4}}"#), Some(4));
        assert_eq!(rescue_id(b"\xff{"), None);
    }
}
