//! The frontier search: it goes through the history event by event, and keeps all configurations that can be
//! reached. It follows Lowe's just-in-time linearization (*Testing for linearizability*, 2017).
//!
//! A configuration is: which of the pending operations are placed in the order, which crashed calls are used,
//! and the state of the object. An invocation takes the lowest free slot. A completion requires that its
//! operation is placed. Configurations where it is not are expanded, one mutator after the other, until it
//! is; then the slot is free again. If no configuration is left, the history is not linearizable. Time and
//! memory are linear in the length of the history, and exponential only in the number of concurrent mutators.
//!
//! What is pruned, and why no legal order is lost:
//! - *Operations are placed as late as possible.* Take a legal order, and cut it after each operation at its
//!   completion: all operations before the cut can be placed when that completion is handled. So the last
//!   operation placed is always the one that completes.
//! - *Observations* that are legal now are placed at once: they do not change the state, so they prevent no
//!   other operation. They are not logged; [`replay`] finds their positions again.
//! - *Identical operations* that are pending are placed in order of their completions, because in a legal
//!   order the two can be exchanged. A crashed call is placed after all identical completed ones that are
//!   pending. Identical crashed calls are placed in order of invocation, so a count for each class says which
//!   are used.
//! - *Dominance*: take two configurations with the same state and the same mutators placed. The one with more
//!   observations placed and no more crashed calls used makes the other unnecessary. This does not hold for
//!   more mutators placed: a later read may need a mutator that is not placed yet.
//! - *Crashed calls must have a visible effect*: a crashed call is left out if it changes nothing, or if the
//!   next operation would have the same result without it. An order with the fewest crashed calls has no such
//!   call. The last operation placed is always a completed one, so this is decided before the next
//!   completion.
//!
//! This pruning is exact. In addition the first passes are beam searches: they keep only a few
//! configurations, because the history of a correct system mostly has a legal order that places few
//! operations early. A beam search can prove that a history is legal. If it gets stuck after it dropped
//! configurations, it goes back a little ([`checkpoint`]) and uses a wider beam for a while. If that does not
//! help, it checks whether the completion can be reached from any configuration a little earlier
//! ([`refute`]). If not, the history is illegal. Otherwise a new pass with a wider beam starts. The last pass
//! drops nothing. So a history is reported as illegal only if no configuration can pass a completion.
//!
//! The first pass keeps eight configurations, which is almost a greedy search. Measured on one core with
//! saturated clients and five values: 100,000 operations of 16 clients take 0.13 s, and the depth-first
//! search ([`Wgl`](super::Wgl)) takes 0.30 s; 10,000 operations of 40 clients take 0.02 s and 1.0 s. So it
//! has the first turn.
//!
//! States and classes of identical operations are numbered, and the steps of the model are cached
//! ([`objects`]). Unused states, counts of crashed calls and branches of the log are dropped whenever their
//! number has doubled. Only the common beginning of the log grows with the history.
//!
//! Not supported: the history of one key is searched on one core only.

mod budgeted_vec;
mod checkpoint;
mod crashes;
mod events;
mod expand;
mod index;
mod layer;
mod log;
mod mask;
mod numbers;
mod objects;
mod pending;
mod refute;
mod replay;
mod search;
mod steps;
#[cfg(test)]
mod tests;

use mask::{Mask, WideMask};
use numbers::Numbers;
use objects::NumberedHistory;
use search::{Outcome, Search, Stop};

use super::{
    Algorithm, BudgetLimit, BudgetTracker, LinearizationResult, Model, ObjectHistory, SearchStopPosition,
    StepBudget, StepCounter,
};

/// The `frontier` algorithm, which tracks all reachable configurations event by event (Lowe's just-in-time
/// linearization).
#[derive(Clone, Copy, Debug, Default)]
pub struct FrontierSearch;

/// The beam width of each pass: the maximum number of configurations that are kept from event to event.
const WIDTHS: [usize; 4] = [8, 64, 1024, usize::MAX];

impl<M: Model> Algorithm<M> for FrontierSearch {
    fn name(&self) -> &'static str {
        "frontier"
    }

    fn search(
        &self,
        model: &M,
        history: &ObjectHistory<M>,
        tracker: &BudgetTracker,
    ) -> LinearizationResult<M::State> {
        Self::within(model, history, &StepCounter::new(tracker, StepBudget::UNLIMITED))
    }
}

impl FrontierSearch {
    /// Searches until the steps run out.
    pub(super) fn within<M: Model>(
        model: &M,
        history: &ObjectHistory<M>,
        steps: &StepCounter<'_>,
    ) -> LinearizationResult<M::State> {
        if history.calls.len() >= u32::MAX as usize / 2 {
            let limit = BudgetLimit::NotApplicable("there are more than 2³¹ operations");
            return LinearizationResult::Exhausted { limit, placed: 0, at: None };
        }

        // Begin with the smallest bit mask for the slots and the narrowest beam, because they are the fastest. A pass that
        // runs out of slots is repeated with a larger mask. A pass whose beam was too narrow is repeated with a wider beam.
        let passes = [pass::<u64>, pass::<u128>, pass::<WideMask<8>>, pass::<WideMask<64>>];
        let mut mask_index = 0;
        let mut width_index = 0;
        loop {
            let Some(pass) = passes.get(mask_index) else {
                let limit = BudgetLimit::NotApplicable("more than 4096 operations are concurrent");
                return LinearizationResult::Exhausted { limit, placed: 0, at: None };
            };
            let mut numbers = Numbers::new(model, history, steps.tracker());
            let (found, (placed, at)) = pass(&mut numbers, steps, WIDTHS[width_index]);
            match found.and_then(|outcome| Ok(numbers.result(outcome)?)) {
                Ok(result) => return result,
                Err(Stop::Exhausted(limit)) => return LinearizationResult::Exhausted { limit, placed, at },
                Err(Stop::TooNarrow) => mask_index += 1,
                Err(Stop::Cut) => {
                    width_index += 1;
                    assert!(width_index < WIDTHS.len(), "an unlimited beam drops no configuration");
                }
            }
        }
    }
}

/// Runs one pass. Returns its result and its progress: the number of completed calls that were placed, and the event reached.
fn pass<K: Mask>(
    history: &mut dyn NumberedHistory,
    steps: &StepCounter<'_>,
    width: usize,
) -> (Result<Outcome, Stop>, (usize, Option<SearchStopPosition>)) {
    let mut search = match Search::<K>::begin(history, steps, width) {
        Ok(search) => search,
        Err(limit) => return (Err(limit.into()), (0, None)),
    };
    let found = search.run();
    let (placed, at) = search.reached();
    (found, (placed, Some(at)))
}
