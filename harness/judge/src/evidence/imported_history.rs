//! Requires evidence that some update in an imported history took effect. Without it, a system that rejects or forgets
//! every write would satisfy most models.

use std::collections::HashSet;

use ordalia_history::verdict::text::{count, many};
use ordalia_history::verdict::{TestVerdict, Verdict};
use ordalia_history::{Operation, Operations, Outcome, Value};

/// Histories with fewer updates are assumed to be handwritten examples, and need no observation.
const MIN_UPDATES: usize = 10;

/// The read-only operation types.
const READS: [&str; 2] = ["read", "get"];

/// Updates whose success reveals nothing about the state. Any other successful operation, such as a cas, is
/// an observation.
const BLIND_UPDATES: [&str; 4] = ["write", "put", "append", "transfer"];

/// Downgrades a valid verdict to unknown if many updates were attempted but none was observed to take effect.
/// The first `synthetic_count` operations represent initial values and do not count as evidence.
pub fn require_observation(
    operations: Operations<'_>,
    synthetic_count: usize,
    mut verdict: TestVerdict,
) -> TestVerdict {
    if verdict.valid == Verdict::Valid
        && let Some(why) = unobserved(operations, synthetic_count)
    {
        for (name, mut judgement) in std::mem::take(&mut verdict.checkers) {
            judgement.unknown("nothing-observed", why.clone());
            verdict.add(&name, judgement);
        }
    }
    verdict
}

fn unobserved(operations: Operations<'_>, synthetic_count: usize) -> Option<String> {
    let mut tracker = ObservationTracker::default();
    let observation = operations
        .find(&mut |at, operation| at >= synthetic_count && operation.is_client() && tracker.add(operation));
    // If no update succeeded, any result could be an initial value, so only a change in the results is an observation.
    let is_observed = observation.is_some() || tracker.committed == 0 && tracker.results_vary;
    if is_observed || tracker.updates < MIN_UPDATES {
        return None;
    }
    let committed = count(tracker.committed);
    let updates = many(tracker.updates, "update");
    Some(format!(
        "nothing was observed: {committed} of {updates} succeeded, and no read saw the effect of any \
         of them"
    ))
}

/// Tracks whether any client operation has observed an update.
#[derive(Default)]
struct ObservationTracker {
    updates: usize,
    committed: u64,
    first_result: Option<Value>,
    results_vary: bool,
    /// Whether an operation has revealed the state. This is an observation only if an update also succeeded.
    shows_state: bool,
    /// The blank values (see [`is_blank`]) that were read, at index 0, and written, at index 1. Reading a blank value
    /// such as 0 is an observation only if a client also wrote it.
    blank: [HashSet<Value>; 2],
}

impl ObservationTracker {
    /// Adds an operation, and returns whether an update has been observed so far.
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

/// Returns whether a value looks like an initial state, such as null, 0 or an empty list.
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
