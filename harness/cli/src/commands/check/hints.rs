//! Reasons for which an invalid history may only be misread. Each is tried before it is suggested.

use std::time::Duration;

use ordalia_checker::{Budget, History, Verdict};
use ordalia_history::{EventType, Outcome, Value, coerce};

use super::make;

/// The longest history, in events, that is copied and checked again to try a hint.
const MOST_EVENTS: usize = 500_000;
const TIME: Duration = Duration::from_secs(2);

pub fn of(history: &History, model: &str, initial: Option<&Value>) -> Vec<String> {
    if history.events.len() > MOST_EVENTS {
        return Vec::new();
    }
    let budget = Budget { time: TIME, ..Budget::default() };
    let is_valid = |history: &History, initial| {
        make(model, initial, "auto")
            .is_ok_and(|checker| checker.check(history, &budget).valid == Verdict::Valid)
    };
    let mut hints = Vec::new();
    let (mut coerced, mut changed) =
        (History { events: Vec::new(), operations: history.operations.clone() }, None);
    for (one, old) in coerced.operations.iter_mut().zip(&history.operations) {
        let values = [(&mut one.input, &old.input), (&mut one.output, &old.output)];
        for (value, old) in one.key.iter_mut().zip(&old.key).chain(values) {
            if coerce(value) {
                changed.get_or_insert(old);
            }
        }
    }
    if let Some(example) = changed.filter(|_| is_valid(&coerced, initial)) {
        hints.push(format!("hint: a number was written and its text was read, or the reverse, as in {example}; it is valid with --coerce"));
    } else if let Some(value) =
        unwritten(history).filter(|value| initial.is_none() && is_valid(history, Some(value)))
    {
        hints.push(format!(
            "hint: valid with --initial {}",
            if value.is_number() { value.to_string() } else { format!("'{value}'") }
        ));
    }
    let mut results = history.events.iter().filter(|event| event.kind == EventType::Ok);
    if model == "multi-register" {
        hints.push("hint: to judge these transactions by an isolation level, use --level".to_owned());
    } else if model.contains("register")
        && results.all(|event| event.key.is_none() && event.value.get(1).is_some())
    {
        hints.push("hint: if each value begins with a key, use --plain-keys".to_owned());
    }
    hints
}

/// The first value that was observed on a key before any invocation had it as its new value.
fn unwritten(history: &History) -> Option<&Value> {
    let mut written = std::collections::HashMap::new();
    for one in &history.operations {
        written
            .entry((&one.key, if one.f == "cas" { &one.input[1] } else { &one.input }))
            .or_insert(one.invoke_index);
    }
    let observed = history
        .operations
        .iter()
        .filter(|one| one.outcome == Outcome::Ok)
        .map(|one| (one, if one.f == "cas" { &one.input[0] } else { &one.output }));
    let mut observed =
        observed.filter(|(one, value)| !value.is_null() && ["read", "get", "cas"].contains(&one.f.as_str()));
    observed
        .find(|(one, value)| written.get(&(&one.key, *value)).is_none_or(|at| Some(*at) > one.complete_index))
        .map(|(_, value)| value)
}
