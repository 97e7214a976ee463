//! Watches are correct if some log of the writes gives exactly what they have reported.

use std::collections::BTreeSet;

use ordalia_checker::Verdict;
use ordalia_checker::properties::Watch;
use ordalia_history::{Operation, Outcome};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::{damage, judge, operation, outcome, precedes, some_order};

/// Whether each watch has a part without gaps of this order, in which no write begins after the end of the watch.
fn has_logs(writes: &[Operation], order: &[usize], watches: &[Operation]) -> bool {
    watches.iter().all(|watch| {
        let is_from_start = watch.output.is_object();
        let log = watch.output.get("log").unwrap_or(&watch.output).as_array().unwrap();
        let is_at = |start: usize| {
            let Some(part) = order.get(start..start + log.len()) else { return false };
            part.iter().map(|at| &writes[*at].input).eq(log)
                && order[..start + log.len()].iter().all(|at| !precedes(watch, &writes[*at]))
        };
        (0..if is_from_start { 1 } else { order.len() + 1 }).any(is_at)
    })
}

#[test]
fn logs_of_values_are_valid_if_and_only_if_an_order_of_the_writes_has_them() {
    let mut counts = [0; 2];
    for seed in 0..1_500 {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let mut writes = Vec::new();
        let mut truth = Vec::new();
        for at in 0..5 {
            let (outcome, is_applied) = outcome(rng);
            writes.push(operation(rng, at, "write", [json!(at), json!(at)], outcome));
            truth.extend(is_applied.then_some(at));
        }
        let watch = |number: u64| {
            let end = rng.random_range(truth.len().min(2)..=truth.len());
            let is_from_start = rng.random_bool(0.3);
            let mut log = truth[if is_from_start { 0 } else { rng.random_range(0..=end / 2) }..end].to_vec();
            for _ in 0..u8::from(rng.random_bool(0.4)) {
                damage(rng, &mut log);
            }
            let output = if is_from_start { json!({"revision": log.len(), "log": log}) } else { json!(log) };
            let at = rng.random_range(2..8);
            let mut watch = operation(rng, at, "watch", [Value::Null, output], Outcome::Ok);
            watch.process = ordalia_history::Process::Client(20 + number);
            watch.complete_index = watch.complete_index.map(|end| end + 50);
            watch
        };
        let watches: Vec<Operation> = (0..2).map(watch).collect();
        let found = judge(&Watch, &[writes.clone(), watches.clone()].concat());
        writes.retain(|write| write.outcome != Outcome::Fail);
        let required: Vec<bool> = writes.iter().map(|write| write.outcome == Outcome::Ok).collect();
        let is_before = |first: usize, second: usize| precedes(&writes[first], &writes[second]);
        let expected =
            some_order(&required, &is_before, &|order| has_logs(&writes, order, &watches), &mut Vec::new());
        assert_eq!(
            found.valid != Verdict::Invalid,
            expected,
            "seed {seed}: {:?} {writes:#?} {watches:#?}",
            found.reasons()
        );
        counts[usize::from(expected)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 400), "{counts:?}");
}

/// The keys that a write changes, each with its value, or with `None` if it is deleted.
type Changes = Vec<(&'static str, Option<u64>)>;

/// The events of these writes, each at its revision.
fn replay(log: &[(u64, &Changes)]) -> Vec<Value> {
    let mut held = std::collections::BTreeMap::new();
    let mut events = Vec::new();
    for (revision, changes) in log {
        for (key, value) in *changes {
            let previous = held.insert(key, *value).flatten();
            if previous.is_none() && value.is_none() {
                continue;
            }
            events.push(match value {
                Some(value) => json!({"revision": revision, "key": key, "value": value, "prev": previous, "created": previous.is_none()}),
                None => json!({"revision": revision, "key": key, "type": "delete", "prev": previous}),
            });
        }
    }
    events
}

fn revision(event: &Value) -> u64 {
    event["revision"].as_u64().unwrap()
}

fn is_watched(request: &Value, event: &Value) -> bool {
    request["key"].is_null() || request["key"] == event["key"]
}

/// Whether each response has exactly the events between the response before it and its own last revision.
fn has_responses(events: &[Value], watch: &Operation) -> bool {
    let mut next = watch.input["from"].as_u64();
    let mut reached = 0;
    watch.output.as_array().unwrap().iter().all(|response| {
        let mut batch = response["events"].as_array().cloned().unwrap_or_default();
        let Some(last) = response["progress"].as_u64().or(batch.last().map(revision)) else { return true };
        let first = next.or(batch.first().map(revision)).unwrap_or(last + 1);
        let is_rising = batch.is_sorted_by_key(revision) && last >= std::mem::replace(&mut reached, last);
        next = Some(first.max(last + 1));
        batch.sort_by_key(|event| (revision(event), event["key"] != "a"));
        is_rising
            && events
                .iter()
                .filter(|event| is_watched(&watch.input, event) && (first..=last).contains(&revision(event)))
                .eq(&batch)
    })
}

fn watch(rng: &mut ChaCha8Rng, events: &[Value], is_damaged: bool) -> Operation {
    let first = rng.random_range(1..4);
    let request =
        json!({"key": rng.random_bool(0.4).then_some("a"), "from": rng.random_bool(0.5).then_some(first)});
    let mut responses = Vec::new();
    for at in first..=rng.random_range(3..6) {
        let batch: Vec<&Value> =
            events.iter().filter(|event| revision(event) == at && is_watched(&request, event)).collect();
        responses.extend((!batch.is_empty()).then(|| json!({"events": batch})));
        responses.extend(rng.random_bool(0.2).then(|| json!({"progress": at})));
    }
    let at = rng.random_range(0..responses.len().max(1));
    let any = events.get(rng.random_range(0..6)).cloned();
    let kind = if is_damaged { rng.random_range(0..8) } else { 8 };
    match (kind, responses.get_mut(at).and_then(|response| response.get_mut("events")?.as_array_mut())) {
        (0, Some(batch)) => batch[0]["prev"] = json!(rng.random_range(1..5)),
        (1, Some(batch)) if batch[0]["created"].is_boolean() => {
            batch[0]["created"] = json!(batch[0]["created"] == false)
        }
        (2, Some(batch)) => batch.extend(any),
        (3, Some(batch)) => {
            let rest = json!({"events": batch.split_off(1)});
            responses.insert(at + 1, rest);
        }
        (..8, _) => damage(rng, &mut responses),
        _ => {}
    }
    operation(rng, 20, "watch", [request, responses.into()], Outcome::Ok)
}

#[test]
fn responses_are_valid_if_and_only_if_a_replay_of_the_writes_gives_them() {
    let mut valid = 0;
    let mut kinds = BTreeSet::new();
    for seed in 0..1_000 {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let changes = |at: u64| -> Changes {
            match rng.random_range(0..4) {
                0 if at > 1 => vec![("a", None)],
                1 => vec![("a", Some(at)), ("b", Some(at))],
                kind => vec![(if kind == 2 { "b" } else { "a" }, Some(at))],
            }
        };
        let writes: Vec<(u64, Changes)> =
            (1..5).map(changes).enumerate().map(|(at, changes)| (at as u64 + 1, changes)).collect();
        // At most one write has an unknown outcome. It has its own revision, the one after all others, or none.
        let crashed =
            writes.get(rng.random_range(0..8)).filter(|(_, changes)| changes.len() == 1).map(|(at, _)| *at);
        let log_with = |place: Option<u64>| {
            let placed = writes
                .iter()
                .filter_map(|(at, changes)| Some((if Some(*at) == crashed { place? } else { *at }, changes)));
            let mut log: Vec<_> = placed.collect();
            log.sort();
            replay(&log)
        };
        let logs = [crashed, Some(5), None].map(log_with);
        let truth = &logs[rng.random_range(0..3)];
        let watches = [watch(rng, truth, seed % 4 > 0), watch(rng, truth, false)];
        let write = |(at, changes): &(u64, Changes)| {
            let steps = changes.iter().map(|(key, value)| json!(["put", key, value])).collect();
            let outcome = if Some(*at) == crashed { Outcome::Info } else { Outcome::Ok };
            let write = operation(rng, *at, "txn", [steps, json!({"revision": at})], outcome);
            if changes[0].1.is_some() {
                write
            } else {
                Operation { f: "delete".into(), key: Some("a".into()), ..write }
            }
        };
        let operations: Vec<Operation> = writes.iter().map(write).chain(watches.clone()).collect();
        let found = judge(&Watch, &operations);
        let expected = logs.iter().any(|events| watches.iter().all(|watch| has_responses(events, watch)));
        let text = || {
            format!(
                "seed {seed}: {:?} {writes:?} {crashed:?} {:?}",
                found.reasons(),
                watches.each_ref().map(|one| format!("{} {}", one.input, one.output))
            )
        };
        assert!(expected || seed % 4 > 0, "{}", text());
        // The checker does not try each place of a crashed write, so with one it may miss an error next to it.
        assert!(
            (found.valid != Verdict::Invalid) == expected || !expected && crashed.is_some(),
            "{}",
            text()
        );
        valid += u32::from(found.valid == Verdict::Valid);
        kinds.extend(found.kinds().into_iter().map(str::to_owned));
    }
    assert!(valid > 300 && kinds.len() >= 9, "{valid} {kinds:?}");
}
