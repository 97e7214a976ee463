//! The micro-operations of a transaction, as events have them.

use foldhash::HashMap;
use ordalia_history::verdict::text;
use ordalia_history::{MicroOp, MicroOpKind, MicroOps, Value};

use super::TransactionEventError::{self, Malformed};

/// What a micro-operation does.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Verb {
    Read,
    Write,
    Append,
    Delete,
    /// A predicate read. It has the predicate in the place of the key.
    Query,
    /// The commit timestamp of the transaction, in the place of the key.
    Commit,
    /// A name that we do not know, in the place of the key.
    Unknown,
}

const VERBS: [(&str, Verb); 9] = [
    ("r", Verb::Read),
    ("append", Verb::Append),
    ("w", Verb::Write),
    ("read", Verb::Read),
    ("write", Verb::Write),
    ("insert", Verb::Write),
    ("delete", Verb::Delete),
    ("rp", Verb::Query),
    ("commit", Verb::Commit),
];

impl From<MicroOpKind> for Verb {
    fn from(verb: MicroOpKind) -> Self {
        match verb {
            MicroOpKind::Read => Self::Read,
            MicroOpKind::Write => Self::Write,
            MicroOpKind::Append => Self::Append,
        }
    }
}

impl Verb {
    fn named(name: &str) -> Self {
        let name = name.trim_start_matches(':');
        VERBS
            .iter()
            .find(|(known, _)| name.eq_ignore_ascii_case(known))
            .map_or(Self::Unknown, |known| known.1)
    }

    pub fn is_read(self) -> bool {
        matches!(self, Self::Read | Self::Query)
    }
}

/// A micro-operation with its key and its value.
type Parts<'a> = (Verb, &'a Value, &'a Value);

pub(super) fn micro_op(op: &Value) -> Result<Parts<'_>, TransactionEventError> {
    let wrong = || {
        Malformed(format!(
            "expected [r key value], [w key value] or [append key element], found {}",
            text::value(op)
        ))
    };
    let name = op.get(0).or_else(|| ["op", "f", "type"].iter().find_map(|name| op.get(name)));
    let (name, verb) = name.and_then(|name| Some((name, Verb::named(name.as_str()?)))).ok_or_else(wrong)?;
    match (verb, op.as_array().map(Vec::as_slice)) {
        (Verb::Commit, Some([_, timestamp])) => Ok((verb, timestamp, &Value::Null)),
        (Verb::Unknown | Verb::Commit, _) => Ok((Verb::Unknown, name, &Value::Null)),
        (_, Some([_, key, value])) => Ok((verb, key, value)),
        (_, Some([_, key])) => Ok((verb, key, &Value::Null)),
        (Verb::Delete, None) if !op["key"].is_null() => Ok((verb, &op["key"], &Value::Null)),
        (_, None) if !op["key"].is_null() => Ok((verb, &op["key"], op.get("value").ok_or_else(wrong)?)),
        _ => Err(wrong()),
    }
}

/// Whether a completion has the micro-operations of its invocation in their order, and differs only in the results of reads.
pub(super) fn matches_invocation(invoked: &MicroOps, completed: &MicroOps) -> bool {
    let mut completed = completed.iter();
    let is_same = |asked: MicroOp<'_>| {
        completed.next().is_some_and(|done| {
            (asked.verb, asked.key) == (done.verb, done.key)
                && (asked.verb == MicroOpKind::Read || asked.operand == done.operand)
        })
    };
    invoked.iter().all(is_same) && completed.next().is_none()
}

/// Checks that a committed transaction is the one that was invoked. It has all invoked micro-operations, in any order, and no
/// other writes. An invocation may leave out all of them, or the value of a write.
///
/// The error describes the first difference.
pub(super) fn compare(invoked: &Value, completed: &Value) -> Result<(), TransactionEventError> {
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
    let is_compared = |op: &&Value| !matches!(micro_op(op), Ok((Verb::Commit | Verb::Unknown, ..)));
    let mut open: HashMap<Parts<'_>, Vec<&Value>> = HashMap::default();
    for asked in invoked.iter().filter(is_compared) {
        open.entry(request(micro_op(asked)?)).or_default().push(asked);
    }
    for done in completed.iter().filter(is_compared) {
        let (verb, key, value) = request(micro_op(done)?);
        let asked =
            [value, &Value::Null].into_iter().find_map(|value| open.get_mut(&(verb, key, value))?.pop());
        if asked.is_none() && !verb.is_read() {
            return Err(Malformed(format!(
                "expected only the writes listed in the invocation, found {}",
                text::value(done)
            )));
        }
    }
    let is_open = |asked: &&Value| micro_op(asked).is_ok_and(|asked| !open[&request(asked)].is_empty());
    invoked.iter().filter(is_compared).find(is_open).map_or(Ok(()), |asked| {
        Err(Malformed(format!(
            "expected all micro-operations listed in the invocation, but {} is missing",
            text::value(asked)
        )))
    })
}

/// A micro-operation without its result.
fn request((verb, key, value): Parts<'_>) -> Parts<'_> {
    (verb, key, if verb.is_read() || verb == Verb::Delete { &Value::Null } else { value })
}
