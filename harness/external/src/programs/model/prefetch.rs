//! Prefetches the model transitions that the searches are likely to need.
//!
//! A search discovers each state from the previous transition, so on its own it would make one round trip per
//! step. For many objects, however, the state after a write does not depend on the earlier state. Each call
//! is therefore applied to the initial state, each resulting state is paired with the calls that can follow,
//! and so on. This covers thousands of calls in a few round trips. For a history-dependent object such as a
//! queue, the states do not converge, and prefetching stops early.
//!
//! Prefetching only fills a cache and cannot change a verdict.

use std::sync::Arc;

use super::table::{CachedTransition, Call, StateId, Step, StopReason, Table};

/// Calls are prefetched in windows. These are the sizes of the first window and of each later one.
const WINDOW_SIZES: (usize, usize) = (128, 2_048);

/// The maximum number of round trips per window.
const MAX_ROUNDS: usize = 32;

/// The maximum number of states to which one call is applied. A limit of 12 was too low for a register with five busy
/// clients: prefetching gave up as if the states did not converge.
const MAX_STATES: usize = 32;

/// The maximum distance, in invocation order, between a call and its successors.
const MAX_DISTANCE: usize = 24;

pub(super) fn prefetch(table: &mut Table) -> Result<(), StopReason> {
    let mut size = WINDOW_SIZES.0;
    for mut calls in Arc::clone(&table.keys).iter().map(Vec::as_slice) {
        while !calls.is_empty() {
            if !propagate(table, &calls[..calls.len().min(size + MAX_DISTANCE)])? {
                return Ok(());
            }
            calls = &calls[calls.len().min(size)..];
            size = WINDOW_SIZES.1;
        }
    }
    Ok(())
}

/// Propagates states from each call to its successors. Returns whether the states converged.
fn propagate(table: &mut Table, calls: &[Call]) -> Result<bool, StopReason> {
    let successors = successors(calls);
    let mut tried = vec![vec![StateId::INIT]; calls.len()];
    let mut waiting = Vec::from_iter((0..calls.len()).map(|at| (at, StateId::INIT)));
    for _ in 0..MAX_ROUNDS {
        table.fetch(waiting.iter().map(|(at, state)| (*state, calls[*at].op)).collect())?;
        let mut due = std::mem::take(&mut waiting);
        while let Some((at, state)) = due.pop() {
            match table.cached((state, calls[at].op)) {
                None => waiting.push((at, state)),
                Some(CachedTransition::Next(next)) => {
                    for &later in &successors[at] {
                        if tried[later].len() < MAX_STATES && !tried[later].contains(&next) {
                            tried[later].push(next);
                            due.push((later, next));
                        }
                    }
                }
                Some(CachedTransition::Illegal | CachedTransition::Failed) => {}
            }
        }
        if waiting.is_empty() {
            table.fetch(repeated(table, calls, &tried))?;
            return Ok(tried.iter().filter(|states| states.len() == MAX_STATES).count() <= calls.len() / 2);
        }
    }
    Ok(false)
}

/// Returns the steps that apply each call again to its own resulting state. The search needs these to prune redundant
/// orderings.
fn repeated(table: &Table, calls: &[Call], tried: &[Vec<StateId>]) -> Vec<Step> {
    let steps =
        calls.iter().zip(tried).flat_map(|(call, states)| states.iter().map(|state| (*state, call.op)));
    let again = |(state, op): Step| match table.cached((state, op))? {
        CachedTransition::Next(next) => Some((next, op)),
        CachedTransition::Illegal | CachedTransition::Failed => None,
    };
    steps.filter_map(again).collect()
}

/// Returns, for each call, the calls that real-time order allows to come directly after it. An indeterminate call is
/// treated as if it had completed shortly after its invocation.
fn successors(calls: &[Call]) -> Vec<Vec<usize>> {
    let end = |at: usize| {
        calls[at]
            .complete
            .unwrap_or_else(|| calls.get(at + MAX_DISTANCE / 4).map_or(u64::MAX, |call| call.invoke))
    };
    let successors_of = |at: usize| {
        let near = at.saturating_sub(MAX_DISTANCE)..calls.len().min(at + MAX_DISTANCE + 1);
        let later = near.clone().filter(|other| calls[*other].invoke > end(at));
        let barrier = later.filter_map(|other| calls[other].complete).min().unwrap_or(u64::MAX);
        near.filter(|other| *other != at && end(*other) > calls[at].invoke && calls[*other].invoke < barrier)
            .collect()
    };
    (0..calls.len()).map(successors_of).collect()
}
