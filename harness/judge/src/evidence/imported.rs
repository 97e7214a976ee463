//! A history passes only if it shows something: a system that refuses or forgets all writes breaks few models.

use std::collections::HashSet;

use ordalia_history::verdict::text::{count, many};
use ordalia_history::verdict::{TestVerdict, Verdict};
use ordalia_history::{Operation, Operations, Outcome, Value};

/// The number of updates from which one must be observed. A shorter history is taken for an example, and judged as it is.
const MANY_UPDATES: usize = 10;

/// The operations that only read.
const READS: [&str; 2] = ["read", "get"];

/// Updates whose success reveals nothing about the state. Any other successful operation, such as a cas, is
/// an observation.
const BLIND_UPDATES: [&str; 4] = ["write", "put", "append", "transfer"];

/// Downgrades a valid verdict to unknown if many updates were attempted but none was observed to take effect.
/// The first `invented` operations represent initial values and do not count as evidence.
pub fn require_observation(
    operations: Operations<'_>,
    invented: usize,
    mut verdict: TestVerdict,
) -> TestVerdict {
    if verdict.valid == Verdict::Valid
        && let Some(why) = unobserved(operations, invented)
    {
        for (name, mut judgement) in std::mem::take(&mut verdict.checkers) {
            judgement.unknown("nothing-observed", why.clone());
            verdict.add(&name, judgement);
        }
    }
    verdict
}

fn unobserved(operations: Operations<'_>, invented: usize) -> Option<String> {
    let mut seen = Seen::default();
    let observation =
        operations.find(&mut |at, operation| at >= invented && operation.is_client() && seen.add(operation));
    // Without any update, the objects may have had any value at first.
    let is_observed = observation.is_some() || seen.committed == 0 && seen.results_vary;
    if is_observed || seen.updates < MANY_UPDATES {
        return None;
    }
    let committed = count(seen.committed);
    let updates = many(seen.updates, "update");
    Some(format!(
        "nothing was observed: {committed} of {updates} succeeded, and no read saw the effect of any \
         of them"
    ))
}

/// What the operations of clients have shown so far.
#[derive(Default)]
struct Seen {
    updates: usize,
    committed: u64,
    first_result: Option<Value>,
    results_vary: bool,
    /// Whether something counts as an observation as soon as an update has succeeded.
    shows_state: bool,
    /// The blank values that were read, and that were written. A read of 0 shows a write of 0.
    blank: [HashSet<Value>; 2],
}

impl Seen {
    /// Adds an operation. Returns whether an update is certainly observed by now.
    fn add(&mut self, operation: &Operation) -> bool {
        let is_update = !READS.contains(&operation.f.as_str());
        self.updates += usize::from(is_update);
        if operation.outcome != Outcome::Ok {
            return false;
        }
        let value = if is_update { &operation.input } else { &operation.output };
        if is_update {
            self.committed += 1;
            self.shows_state |= !BLIND_UPDATES.contains(&operation.f.as_str());
        } else {
            self.results_vary |= self.first_result.get_or_insert_with(|| value.clone()) != value;
            self.shows_state |= !is_blank(value);
        }
        if is_blank(value) {
            self.blank[usize::from(is_update)].insert(value.clone());
            self.shows_state |= self.blank[usize::from(!is_update)].contains(value);
        }
        self.committed > 0 && self.shows_state
    }
}

/// Whether a value is what an object has before its first update.
fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(_) => false,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(elements) => elements.is_empty(),
        Value::Object(members) => members.values().all(is_blank),
    }
}
