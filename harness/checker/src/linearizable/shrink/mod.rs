//! Shrinks a history that is not linearizable to the few operations that prove it.
//!
//! What can be left out, such that the rest proves the failure of the whole ("if the whole were
//! linearizable, the rest would be too"):
//! 1. All events after some event: operations that are invoked later are left out, and those that complete
//!    later are pending. In a legal order no operation that is invoked later comes before one that has
//!    completed.
//! 2. Observations: they change nothing.
//! 3. Whole groups of operations that share values, as the model's [`OperationDependency`](super::OperationDependency)s allow.
//! 4. Results: an operation whose completion is ignored is treated as crashed.
//!
//! Leaving out operations only makes a history easier to order: if a part fails, every larger part fails too.
//! The search relies on this: see [`minimal`].
//!
//! If a history has few values, almost all operations depend on each other, and little can be left out. Then
//! [`illustrate`] makes a second, smaller history for people. It fails too, but proves nothing about the
//! whole.

mod groups;
mod illustration;
mod minimal;
mod pieces;
mod trial;

use std::time::Duration;

use groups::without_groups;
use illustration::illustrate;
use minimal::minimal;
use ordalia_history::Operation;
use pieces::{Piece, Pieces};
use trial::Trial;

use super::partition::sorted_by;
use super::unreachable::unreachable;
use super::{BudgetTracker, FailingSubhistory, KeyLinearizabilityAnalysis, Model, ShrunkHistory};
use crate::Budget;

/// The time limit for shrinking; the best result so far is used.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// Proofs with at most this many operations need no illustration.
const READABLE: usize = 12;

/// Shrinks the failure of a key. `None` if the key did not fail.
pub(super) fn shrink<M: Model>(
    model: &M,
    operations: &[Operation],
    analysis: &KeyLinearizabilityAnalysis,
    budget: &Budget,
) -> Option<ShrunkHistory> {
    let stuck = analysis.stuck?;
    let whole = Pieces::from_model(model, operations, &analysis.key).ok()?;
    let tracker = BudgetTracker::new(&Budget { time: budget.time.min(TIME_LIMIT), ..*budget });
    if let Some(proof) = unexplained(model, &whole, analysis, &tracker) {
        return Some(ShrunkHistory { proof, illustration: None });
    }
    let (pieces, until) = cut(model, whole, operations.get(stuck)?.complete_index, &tracker);
    let trial = Trial::new(model, &pieces, &tracker);
    let at = pieces.pieces.iter().position(|piece| piece.source == stuck);
    let at = at.unwrap_or(pieces.pieces.len().checked_sub(1)?);
    let kept = without_observations(&trial, without_groups(&trial, at), at);
    let core = |kept: &[usize], sound| FailingSubhistory {
        key: analysis.key.clone(),
        operations: kept.iter().map(|at| pieces.pieces[*at].source).collect(),
        open: pieces.forgotten(kept),
        until,
        sound,
    };
    let illustration = if kept.len() > READABLE { illustrate(&trial, &kept) } else { None };
    let illustration = illustration.filter(|few| few.len() * 2 <= kept.len());
    Some(ShrunkHistory { proof: core(&kept, true), illustration: illustration.map(|few| core(&few, false)) })
}

/// The operation whose result no order explains, if there is one. It proves the failure alone.
fn unexplained<M: Model>(
    model: &M,
    pieces: &Pieces<M>,
    analysis: &KeyLinearizabilityAnalysis,
    tracker: &BudgetTracker,
) -> Option<FailingSubhistory> {
    let all_pieces: Vec<usize> = (0..pieces.pieces.len()).collect();
    let piece = &pieces.pieces[unreachable(model, &pieces.history(&all_pieces), tracker).ok()??];
    Some(FailingSubhistory {
        key: analysis.key.clone(),
        operations: vec![piece.source],
        open: Vec::new(),
        until: piece.call.complete,
        sound: true,
    })
}

/// The history up to an event, if that part fails already, and the event.
fn cut<M: Model>(
    model: &M,
    whole: Pieces<M>,
    end: Option<u64>,
    tracker: &BudgetTracker,
) -> (Pieces<M>, Option<u64>) {
    let Some((end, pieces)) = end.and_then(|end| Some((end, whole.until(end)?))) else {
        return (whole, None);
    };
    let all_pieces: Vec<usize> = (0..pieces.pieces.len()).collect();
    match Trial::new(model, &pieces, tracker).fails(&all_pieces) {
        Ok(true) => (pieces, Some(end)),
        _ => (whole, None),
    }
}

/// Leaves out the observations that are not needed. Those far from the failure are tried first.
fn without_observations<M: Model>(trial: &Trial<'_, M>, kept: Vec<usize>, stuck: usize) -> Vec<usize> {
    let (seen, mutators): (Vec<usize>, Vec<usize>) =
        kept.into_iter().partition(|at| trial.piece(*at).observation);
    let seen = sorted_by(seen, &|at| trial.distance(at, stuck));
    let assemble = |few: &[usize]| {
        let mut kept: Vec<usize> = few.iter().map(|at| seen[*at]).chain(mutators.iter().copied()).collect();
        kept.sort_unstable();
        kept
    };
    let needed = minimal(seen.len(), &mut |few| trial.fails(&assemble(few)));
    assemble(&needed)
}
