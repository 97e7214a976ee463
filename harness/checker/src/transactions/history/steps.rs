//! The micro-operations of a transaction, as events have them.

use foldhash::HashMap;
use ordalia_history::Value;
use ordalia_history::verdict::text;

use super::EventError::{self, Malformed};

/// What a micro-operation does.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Verb {
    Read,
    Write,
    Append,
}

/// A micro-operation with its key and its value.
type Step<'a> = (Verb, &'a Value, &'a Value);

pub(super) fn micro_op(op: &Value) -> Result<Step<'_>, EventError> {
    let wrong = || {
        Malformed(format!(
            "expected [r key value], [w key value] or [append key element], found {}",
            text::value(op)
        ))
    };
    let (name, key, value) = match op.as_array().map(Vec::as_slice) {
        Some([Value::String(name), key, value]) => (name, key, value),
        Some([Value::String(name), key]) => (name, key, &Value::Null),
        None if !op["key"].is_null() => match ["op", "f", "type"].iter().find_map(|name| op.get(name)) {
            Some(Value::String(name)) => (name, &op["key"], op.get("value").ok_or_else(wrong)?),
            _ => return Err(wrong()),
        },
        _ => return Err(wrong()),
    };
    let verbs = [
        ("r", Verb::Read),
        ("append", Verb::Append),
        ("w", Verb::Write),
        ("read", Verb::Read),
        ("write", Verb::Write),
    ];
    let verb = verbs.iter().find(|(known, _)| name.trim_start_matches(':').eq_ignore_ascii_case(known));
    Ok((verb.ok_or_else(wrong)?.1, key, value))
}

/// Checks that a committed transaction is the one that was invoked. It has all invoked micro-operations, in any order, and no
/// other writes. An invocation may leave out all of them, or the value of a write.
///
/// The error describes the first difference.
pub(super) fn compare(invoked: &Value, completed: &Value) -> Result<(), EventError> {
    let (Some(invoked), Some(completed)) = (invoked.as_array(), completed.as_array()) else { return Ok(()) };
    let is_same = |(asked, done): (&Value, &Value)| match (asked, done) {
        (Value::Array(asked), Value::Array(done)) => match (&asked[..], &done[..]) {
            ([verb, key, Value::Null], [same_verb, same_key, _]) => verb == same_verb && key == same_key,
            _ => asked == done,
        },
        _ => asked == done,
    };
    if invoked.is_empty() || invoked.len() == completed.len() && invoked.iter().zip(completed).all(is_same) {
        return Ok(());
    }
    let mut open: HashMap<Step<'_>, Vec<&Value>> = HashMap::default();
    for asked in invoked {
        open.entry(request(micro_op(asked)?)).or_default().push(asked);
    }
    for done in completed {
        let (verb, key, value) = request(micro_op(done)?);
        let asked =
            [value, &Value::Null].into_iter().find_map(|value| open.get_mut(&(verb, key, value))?.pop());
        if asked.is_none() && verb != Verb::Read {
            return Err(Malformed(format!(
                "expected only the writes of its invocation, found {}",
                text::value(done)
            )));
        }
    }
    let is_open = |asked: &&Value| micro_op(asked).is_ok_and(|asked| !open[&request(asked)].is_empty());
    invoked.iter().find(is_open).map_or(Ok(()), |asked| {
        Err(Malformed(format!(
            "expected all micro-operations of its invocation, but {} is missing",
            text::value(asked)
        )))
    })
}

/// A micro-operation without its result.
fn request((verb, key, value): Step<'_>) -> Step<'_> {
    (verb, key, if verb == Verb::Read { &Value::Null } else { value })
}
