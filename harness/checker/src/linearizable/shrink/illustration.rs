//! Illustrates a failure whose proof is long with a few operations.
//!
//! If a history has few values, each was written many times, and a proof cannot leave out a write: it might
//! be the one that was read. For a person it is enough to see the last writes before the failure and the
//! operations that are concurrent with it. The writers of all observed values stay, so that the short history
//! fails for the same reason, and not because nobody wrote a value.

use std::collections::HashSet;

use super::super::{LinearizationResult, Model};
use super::Trial;

/// The number of starting points that are tried, each twice as far back as the previous one.
const MAX_STARTS: usize = 20;

/// The maximum number of operations to remove one at a time.
const MAX_SHRUNK: usize = 400;

/// A few pieces of a proof that fail alone; `None` if none are found.
pub(super) fn illustrate<M: Model>(trial: &Trial<'_, M>, proof: &[usize]) -> Option<Vec<usize>> {
    let LinearizationResult::NotLinearizable(counterexample) = trial.search(&trial.pieces.history(proof))
    else {
        return None;
    };
    let order: Vec<usize> = counterexample.prefix.iter().map(|call| proof[*call]).collect();
    let begins = |at: &usize| {
        let op = &trial.piece(*at).call.op;
        trial.model.produces(op).is_some() && trial.model.step(&trial.pieces.init, op).is_some()
    };
    let beginnings: Vec<usize> = (0..order.len()).rev().filter(|at| begins(&order[*at])).collect();
    let part = (0..MAX_STARTS).map_while(|power| beginnings.get((1 << power) - 1)).find_map(|begin| {
        let part = from(trial, proof, &order, *begin)?;
        matches!(trial.fails(&part), Ok(true)).then_some(part)
    })?;
    Some(shrink_part(trial, part))
}

/// All pieces from a starting point on, and the writers of values that are observed later. `None` if one of
/// these is not legal at the start.
fn from<M: Model>(
    trial: &Trial<'_, M>,
    proof: &[usize],
    order: &[usize],
    begin: usize,
) -> Option<Vec<usize>> {
    let ahead: HashSet<usize> = order[..begin].iter().copied().collect();
    let mut part: Vec<usize> = proof.iter().copied().filter(|at| !ahead.contains(at)).collect();
    let mut missing = Vec::new();
    for at in &part {
        let Some(seen) = trial.model.observes(&trial.piece(*at).call.op) else { continue };
        let writes = |at: &&usize| trial.model.produces(&trial.piece(**at).call.op).as_ref() == Some(&seen);
        if seen == trial.pieces.init || part.iter().chain(&missing).any(|at| writes(&at)) {
            continue;
        }
        let Some(writer) = order[..begin].iter().rev().find(writes) else { continue };
        trial.model.step(&trial.pieces.init, &trial.piece(*writer).call.op)?;
        missing.push(*writer);
    }
    part.extend(missing);
    part.sort_unstable();
    Some(part)
}

/// Removes one piece after the other, as long as the rest still fails.
fn shrink_part<M: Model>(trial: &Trial<'_, M>, mut part: Vec<usize>) -> Vec<usize> {
    let mut changed = part.len() <= MAX_SHRUNK;
    while changed {
        changed = false;
        for at in (0..part.len()).rev() {
            if !can_be_removed(trial, &part, part[at]) {
                continue;
            }
            let rest: Vec<usize> = part.iter().copied().filter(|other| *other != part[at]).collect();
            match trial.fails(&rest) {
                Ok(true) => (part, changed) = (rest, true),
                Ok(false) => {}
                Err(_) => return part,
            }
        }
    }
    part
}

/// An observation can be removed, and a write whose value no other piece observes.
fn can_be_removed<M: Model>(trial: &Trial<'_, M>, part: &[usize], at: usize) -> bool {
    if trial.piece(at).observation {
        return true;
    }
    let Some(left) = trial.model.produces(&trial.piece(at).call.op) else { return false };
    let sees = |other: &usize| trial.model.observes(&trial.piece(*other).call.op).as_ref() == Some(&left);
    !part.iter().filter(|other| **other != at).any(sees)
}
