//! Proves that a completion cannot be passed, by looking at the events shortly before it.
//!
//! When a beam search gets stuck, the history may be illegal, or the beam may have dropped the legal order.
//! Whether a completion can be passed hardly ever depends on events long before it. So this search starts a
//! little before the completion, from every possible configuration: each state that any operations lead to,
//! and each set of the mutators that are pending there. All observations are placed and no crashed call is
//! used. Each configuration that can really be reached is dominated by one of these. If none of them can pass
//! the completion, the history is illegal. The beam search had passed all earlier completions, so this is the
//! first one that fails.

use super::events::Event;
use super::layer::Configuration;
use super::mask::Mask;
use super::objects::Objects;
use super::search::{Search, Stop};
use crate::linearizable::{BudgetLimit, StepCounter};

/// The maximum number of states for which a refutation is tried.
const MAX_STATES: usize = 64;

/// The maximum number of steps that may be spent on finding the states, before the refutation is given up.
const MAX_STEPS: usize = 1 << 16;

/// The maximum number of configurations with which a refutation may start.
const MAX_CONFIGURATIONS: usize = 1 << 17;

/// All states that operations of the known classes can lead to; `None` if there are too many.
///
/// # Errors
/// Fails if the memory budget runs out.
pub(super) fn states(objects: &mut Objects<'_>) -> Result<Option<Vec<u32>>, BudgetLimit> {
    objects.reachable(MAX_STATES, MAX_STEPS)
}

/// Whether no configuration can pass the completion of the call `stuck`, starting from the given states
/// before the call `start`. False if this is not known.
pub(super) fn refutes<K: Mask>(
    objects: &Objects<'_>,
    steps: &StepCounter<'_>,
    states: &[u32],
    start: usize,
    stuck: usize,
) -> Result<bool, Stop> {
    let (mut history, states) = objects.again(states)?;
    let mut search = Search::<K>::begin(history.as_mut(), steps, usize::MAX)?;
    let first = objects.call(start).expect("a refutation starts at or before the stuck call");

    // Invoke the earlier calls that are still pending when the call `start` is invoked. A crashed call is pending forever.
    for at in 0..start {
        let call = objects.call(at).expect("the call precedes `start`");
        let is_pending = call.complete.is_none_or(|complete| complete.max(call.invoke) >= first.invoke);
        if is_pending {
            search.invoke(at)?;
        }
    }
    search.events.begin_at(start);
    if !search.take_all(&states)? {
        return Ok(false);
    }

    // Search up to the completion of `stuck`. Only a failure at exactly that completion is a refutation.
    while let Some(event) = search.next_event() {
        match event {
            Event::Invoke(call) => search.invoke(call)?,
            Event::Complete(slot) => {
                let is_target = search.pending.at(slot).call as usize == stuck;
                let passed = search.complete(slot)?;
                if is_target || !passed {
                    return Ok(is_target && !passed);
                }
            }
        }
    }
    Ok(false)
}

impl<K: Mask> Search<'_, K> {
    /// Starts from the given states with every set of pending mutators. Returns false if there are too many.
    fn take_all(&mut self, states: &[u32]) -> Result<bool, BudgetLimit> {
        let mutators = self.pending.mutators;
        let max_sets = MAX_CONFIGURATIONS / states.len().max(1);

        // Build every subset of the pending mutators, each with all observations placed. Each mutator doubles the list.
        let mut sets = vec![self.pending.observations];
        for slot in mutators.slots() {
            if 2 * sets.len() > max_sets {
                return Ok(false);
            }
            let with: Vec<K> = sets.iter().map(|set| set.or(K::only(slot))).collect();
            sets.extend(with);
        }

        // Keep only the subsets that place identical operations in the order of their completions.
        let in_turn = |set: &K| {
            set.and(mutators).slots().all(|slot| set.covers(self.pending.at(slot).identical_before))
        };
        sets.retain(in_turn);
        self.frontier.clear();
        for state in states {
            for set in &sets {
                self.frontier.push(Configuration::new(*set, *state))?;
            }
        }
        Ok(true)
    }
}
