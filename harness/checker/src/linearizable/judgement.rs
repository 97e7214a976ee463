//! Turns the results of all keys into a verdict with reasons and details.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Finding;
use ordalia_history::verdict::details::{
    FirstNonlinearizablePoint, KeyCounts, NonlinearizablePointContext, OperationCount,
};
use ordalia_history::{Operations, Value};
use serde_json::json;

use super::explain::FailureContext;
use super::history::peak_concurrency;
use super::kinds::{Explained, reconcile};
use super::partition::sorted_by;
use super::searched::SearchedKey;
use super::{BudgetLimit, Call, LinearizabilityFailure, SearchStopPosition};
use crate::wording::{self, key_prefix};
use crate::{Judgement, Message, message};

/// The maximum number of keys listed by name.
const MAX_KEYS: usize = 20;

/// The maximum number of operations listed from the end of the legal order.
const MAX_PREFIX: usize = 200;

/// The most concurrent operations that are listed.
const MAX_CONCURRENT: usize = 8;

/// The keys of a history after their searches.
type Keys<'a> = [Box<dyn SearchedKey + 'a>];

/// Adds the verdict, its reasons and its details. `object` is the model's noun for a key in messages, and
/// `decided_by` has the number of keys that each algorithm decided.
///
/// Returns one entry for each key, with the explanations of the first failures.
pub(super) fn conclude(
    object: &'static str,
    min_observations: usize,
    operations: Operations<'_>,
    keys: &Keys<'_>,
    decided_by: BTreeMap<String, u64>,
    judgement: &mut Judgement,
) -> Vec<Option<LinearizabilityFailure>> {
    let calls: usize = keys.iter().map(|key| key.sources().len()).sum();
    let completed: usize = keys.iter().map(|key| key.completed()).sum();
    let observed = keys.iter().filter(|key| key.is_observed()).count();
    if observed == 0 {
        judgement.observed_nothing(match min_observations {
            1 => format!("nothing was observed: no completed operation reveals the state of the {object}"),
            needed => format!(
                "too little was observed: without an initial state, {needed} completed operations must reveal the state of the \
                 {object}"
            ),
        });
    }
    let failing = failing(keys);
    let failures = explain(object, operations, keys, &failing, judgement);
    let mut counts = KeyCounts {
        keys_checked: keys.len() as u64,
        keys_observed: observed as u64,
        crashed: (calls - completed) as u64,
        failing_key_count: failing.len() as u64,
        decided_by,
        ..KeyCounts::default()
    };
    unknowns(keys, &mut counts, judgement);
    assert!(
        counts.unfinished_key_count.is_none() || !failing.is_empty(),
        "a key is left unfinished only if another key is invalid"
    );
    judgement.set(&counts);
    judgement.set(&OperationCount { operations: calls as u64 });
    failures
}

/// Adds the first failure as a finding, and the first of each other kind, so that a new defect cannot hide behind a known one.
///
/// Returns one entry for each key.
fn explain(
    object: &'static str,
    operations: Operations<'_>,
    keys: &Keys<'_>,
    failing: &[usize],
    judgement: &mut Judgement,
) -> Vec<Option<LinearizabilityFailure>> {
    let mut failures = vec![None; keys.len()];
    let mut firsts = Vec::new();
    let mut later = Vec::new();
    for &at in failing.iter().take(MAX_EXPLAINED) {
        let key = &*keys[at];
        let mut diagnosis = key.diagnose(operations).expect("a failing key has a counterexample");
        for diagnosis in std::mem::take(&mut diagnosis.later) {
            later.push(Explained::new(&FailureContext { object, key, operations, diagnosis }));
        }
        let context = FailureContext { object, key, operations, diagnosis };
        if firsts.is_empty() {
            describe(&context, &Vec::from_iter(failing.iter().map(|at| keys[*at].key())), judgement);
        }
        firsts.push(Explained::new(&context));
        failures[at] = Some(context.failure());
    }

    let explained_keys = firsts.len();
    firsts.append(&mut later);
    let mut kinds = BTreeSet::from([LinearizabilityFailure::UNEXPLAINED.to_owned()]);
    for (position, finding) in reconcile(firsts).into_iter().enumerate() {
        if position < explained_keys
            && let Some(failure) = &mut failures[failing[position]]
        {
            failure.finding.clone_from(&finding);
        }
        if kinds.insert(finding.kind.clone()) || position == 0 {
            judgement.add(finding);
        }
    }
    failures
}

/// The positions of the keys that fail, ordered by the time of their failure.
fn failing(keys: &Keys<'_>) -> Vec<usize> {
    let failing = (0..keys.len()).filter(|at| keys[*at].stuck().is_some()).collect();
    let failed_at = |at: usize| {
        let stuck = keys[at].stuck().expect("a failing key has a stuck call");
        keys[at].interval(stuck).complete.expect("a stuck call has completed")
    };
    sorted_by(failing, &failed_at)
}

/// The maximum number of failures to explain.
pub(super) const MAX_EXPLAINED: usize = 50;

/// Adds the details of the first failure. `failing` lists its key, and then the other keys that fail.
fn describe(context: &FailureContext<'_>, failing: &[&Option<Value>], judgement: &mut Judgement) {
    let diagnosis = &context.diagnosis;
    let last = &diagnosis.prefix[diagnosis.prefix.len().saturating_sub(MAX_PREFIX)..];
    judgement.set(&FirstNonlinearizablePoint {
        key: context.key.key().clone(),
        failing_keys: failing.iter().take(MAX_KEYS).map(|key| (*key).clone()).collect(),
        operation: context.stuck().into(),
        legal: diagnosis.legal.clone(),
        states: diagnosis.states.clone(),
        prefix_length: diagnosis.prefix.len() as u64,
        linearized: last.iter().map(|call| context.key.interval(*call).invoke).collect(),
    });
    let concurrent = context.concurrent();
    judgement.set(&NonlinearizablePointContext {
        shown: context.key.show(diagnosis.stuck),
        key_operations: context.key.completed() as u64,
        since: diagnosis
            .setter
            .filter(|call| context.witness() == Some(*call))
            .map(|call| context.mention(call)),
        concurrent: concurrent.iter().take(MAX_CONCURRENT).map(|call| context.mention(*call)).collect(),
        concurrent_count: concurrent.len() as u64,
    });
    let (start_ns, end_ns) = context.window();
    judgement.detail("window", json!({"start_ns": start_ns, "end_ns": end_ns}));
}

/// Lists the keys whose check ran out of budget, and how far it came. Keys that were left because another one is invalid are
/// only counted.
fn unknowns(keys: &Keys<'_>, counts: &mut KeyCounts, judgement: &mut Judgement) {
    let mut names = Vec::new();
    for key in keys {
        let Some((limit, placed, at)) = key.exhausted() else { continue };
        if let BudgetLimit::Steps(_) = limit {
            *counts.unfinished_key_count.get_or_insert(0) += 1;
            continue;
        }
        names.push(key.key());
        if names.len() <= MAX_KEYS {
            let prefix = key_prefix(key.key().as_ref());
            let total = key.completed();
            let stood = at.map_or_else(Message::default, |SearchStopPosition { event, configurations }| {
                message!(", at {} with {configurations} configurations", wording::event(event))
            });
            let advice = advice(limit, (0..key.sources().len()).map(|call| key.interval(call)).collect());
            let reason = message!(
                "{}undecided: {limit} after {placed} of {total} operations were linearized{}{advice}",
                prefix,
                stood
            );
            judgement.unknown(Finding::EXHAUSTED, reason);
        }
    }
    if names.len() > MAX_KEYS {
        let reason = format!("{} more keys are undecided for the same reasons", names.len() - MAX_KEYS);
        judgement.unknown(Finding::EXHAUSTED, reason);
    }
    counts.unknown_key_count = names.len() as u64;
    names.truncate(MAX_KEYS);
    judgement.detail("unknown_keys", names);
}

/// Up to so many concurrent operations, the searches are quick.
const EASY_CONCURRENCY: usize = 8;

/// What would help with a key that has these calls, as the end of a sentence.
fn advice(limit: BudgetLimit, mut calls: Vec<Call<()>>) -> String {
    let limit = match limit {
        BudgetLimit::Time(_) => "time",
        BudgetLimit::Memory(_) => "memory",
        _ => return String::new(),
    };
    let crashed = calls.extract_if(.., |call| call.complete.is_none()).count();
    let concurrent = peak_concurrency(&mut calls.into_iter());
    let causes = [
        (
            concurrent > EASY_CONCURRENCY,
            format!("fewer clients per key ({concurrent} operations were concurrent)"),
        ),
        (crashed > 0, format!("longer timeouts or shorter-lived keys ({crashed} of the operations crashed)")),
    ];
    let causes: Vec<String> =
        causes.into_iter().filter_map(|(applies, cause)| applies.then_some(cause)).collect();
    match causes.join(", or with ") {
        none if none.is_empty() => format!("; try a higher {limit} limit"),
        causes => format!("; try a higher {limit} limit, or rerun the test with {causes}"),
    }
}
