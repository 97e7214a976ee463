//! Assigns values to the crashed pops of a stack.
//!
//! A loose value was certainly pushed, and no completed pop has returned it. It has a *deadline* if it must be gone by some time:
//! the stack was found empty, or a value below it was popped. The crashed pops, in order of invocation, remove the loose values
//! in order of their deadlines. A crashed pop may take effect at any later time, so it never harms a value to get one.
//!
//! The first deadlines come from single values. Several values together may force an earlier one. Then the arrangement fails
//! with these values, the deadlines of the loose ones among them are brought forward, and it is tried again. That need not find
//! an order if there is one. So the history is illegal only if it is so without the loose values, or if there are too few
//! crashed pops to empty the stack.

use std::collections::{BTreeMap, BTreeSet};

use super::crashed::empty_moments;
use super::pairs::{BufferHistory, NEVER, Pair, Pairs};
use super::stack::arrange;
use crate::linearizable::{BudgetLimit, BudgetTracker, DecisionProcedureResult, ValueId};

/// The maximum number of arrangements to try.
const MAX_ATTEMPTS: usize = 256;

/// The deadline of each loose value; [`NEVER`] if none is known.
type Deadlines = BTreeMap<ValueId, u64>;

/// Decides a history whose crashed pops may have removed any value, or abstains.
pub(super) fn judge(
    history: &BufferHistory<'_>,
    pairs: &Pairs,
    tracker: &BudgetTracker,
) -> Result<DecisionProcedureResult, BudgetLimit> {
    let (taken, loose): (Vec<Pair>, Vec<Pair>) = pairs.pairs.iter().partition(|pair| pair.is_taken());
    // First leave out the loose values and the pops that found nothing. `core` is a set of values that has no legal order.
    if let Err(core) = arrange(&taken, &[], &[]) {
        return Ok(history.illegal(&core.iter().map(|pair| pair.value).collect::<Vec<_>>(), &[]));
    }
    // For each pop that found nothing, the first time at which the stack may have been empty. If one of them has no such
    // time, the history is illegal.
    let moments = match empty_moments(history, pairs) {
        Ok(moments) => moments,
        Err(decision) => return Ok(decision),
    };

    let mut deadlines = deadlines(&taken, &loose, &moments);
    for _ in 0..MAX_ATTEMPTS {
        tracker.check_time()?;
        let Some(removed) = assign(&loose, &deadlines, &pairs.unknown_takes) else {
            break;
        };
        match arrange(&[&taken[..], &removed].concat(), &pairs.empties, &moments) {
            Ok(order) => return Ok(DecisionProcedureResult::Legal { order }),
            Err(core) if bring_forward(&core, &mut deadlines) => {}
            Err(_) => break,
        }
    }
    Ok(DecisionProcedureResult::Abstain("a crashed operation may have removed a value"))
}

/// The deadlines that follow from the moments at which the stack was empty, and from single values that were popped.
fn deadlines(taken: &[Pair], loose: &[Pair], moments: &[u64]) -> Deadlines {
    let moments: BTreeSet<u64> = moments.iter().copied().collect();
    let mut taken = taken.to_vec();
    taken.sort_unstable_by_key(|pair| pair.put_by);
    let mut loose = loose.to_vec();
    loose.sort_unstable_by_key(|pair| pair.put_from);

    let mut unpushed = taken.iter().peekable();
    // The ends and the starts of the pops of the values that were certainly pushed before the current one.
    let mut pops = BTreeSet::new();
    let mut deadlines = Deadlines::new();
    for pair in &loose {
        while let Some(earlier) = unpushed.next_if(|earlier| earlier.put_by < pair.put_from) {
            pops.insert((earlier.take_by, earlier.take_from));
        }
        let below = pops.range((pair.put_by, 0)..).find(|(_, from)| *from > pair.put_by).map(|(by, _)| *by);
        let empty = moments.range(pair.put_by.saturating_add(1)..).next().copied();
        deadlines.insert(pair.value, below.into_iter().chain(empty).min().unwrap_or(NEVER));
    }
    deadlines
}

/// Gives a crashed pop to each loose value that has a deadline. Returns all loose values, including those that stay in the
/// stack, or `None` if too few crashed pops were invoked in time.
///
/// `crashed_pops` holds the time of the invocation and the position of each such call, in order of invocation.
fn assign(loose: &[Pair], deadlines: &Deadlines, crashed_pops: &[(u64, u32)]) -> Option<Vec<Pair>> {
    let mut loose = loose.to_vec();
    loose.sort_by_key(|pair| deadlines[&pair.value]);
    let mut crashed_pops = crashed_pops.iter();
    for pair in loose.iter_mut().take_while(|pair| deadlines[&pair.value] < NEVER) {
        let pop = crashed_pops.next().filter(|(from, _)| *from <= deadlines[&pair.value])?;
        pair.take_by_crashed(*pop);
    }
    Some(loose)
}

/// Brings forward the deadlines of the loose values in `core`, a set of values that has no legal order. Returns whether any
/// deadline has changed; if not, another attempt would fail in the same way.
fn bring_forward(core: &[Pair], deadlines: &mut Deadlines) -> bool {
    let popped = core.iter().filter(|pair| !deadlines.contains_key(&pair.value));
    let last_pop = popped.map(|pair| pair.take_by).max().unwrap_or(NEVER);
    let mut has_changed = false;
    for pair in core {
        // The value should be gone when the last completed pop of the core ends, and needs an earlier crashed pop than it has.
        // `take_from` is the first time at which its present pop can take effect, or `NEVER` if it has none.
        let earlier = last_pop.min(pair.take_from.saturating_sub(1));
        if let Some(deadline) = deadlines.get_mut(&pair.value).filter(|deadline| earlier < **deadline) {
            *deadline = earlier;
            has_changed = true;
        }
    }
    has_changed
}
