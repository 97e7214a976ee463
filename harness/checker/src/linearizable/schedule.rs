//! Shares the time among the keys.
//!
//! Every undecided key gets one round, then every key that is left gets the next, and so on. So a hard key cannot keep an
//! easy one waiting. The check ends with the first round in which a key is invalid. Rounds are measured in steps and always
//! completed, so the keys that are found invalid do not depend on the speed of the machine or on the number of threads.

use std::sync::{LazyLock, Mutex, PoisonError};

use rayon::iter::{ParallelBridge, ParallelIterator};
use rayon::{ThreadPool, ThreadPoolBuilder};

use super::partition::sorted_by;
use super::{BudgetLimit, LinearizationResult, ResumableSearchState};

/// The threads that check keys in parallel; `None` if they cannot be started. Rayon's global pool would panic then.
static THREADS: LazyLock<Option<ThreadPool>> = LazyLock::new(|| ThreadPoolBuilder::new().build().ok());

/// A first round with fewer calls is over before threads would pay off.
const MIN_PARALLEL_CALLS: usize = 4_000;

/// How an attempt at a key has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// The key is valid, or cannot be decided.
    Finished,
    Invalid,
    OutOfMemory,
    /// The key needs another round.
    Unfinished,
}

impl Status {
    pub(super) fn new<S>(result: &LinearizationResult<S>) -> Self {
        match result {
            LinearizationResult::NotLinearizable(_) => Self::Invalid,
            LinearizationResult::Exhausted { limit: BudgetLimit::Memory(_), .. } => Self::OutOfMemory,
            _ if result.is_unfinished() => Self::Unfinished,
            _ => Self::Finished,
        }
    }
}

/// One attempt at the key with this position.
type Attempt<'a> = &'a (dyn Fn(usize, &mut ResumableSearchState) -> Status + Sync);

/// Makes attempts at keys with these numbers of calls, at least one at each. It is not generic, so that rayon is compiled once
/// for all models.
pub(super) fn in_rounds(sizes: &[usize], attempt: Attempt<'_>) {
    let largest_first = sorted_by((0..sizes.len()).collect(), &|key| u64::MAX - sizes[key] as u64);
    let mut open: Vec<(usize, ResumableSearchState)> =
        largest_first.into_iter().map(|key| (key, ResumableSearchState::default())).collect();
    let mut is_short = sizes.iter().sum::<usize>() < MIN_PARALLEL_CALLS;
    while !open.is_empty() {
        let threads = if is_short || open.len() == 1 { None } else { THREADS.as_ref() };
        let statuses = match threads {
            Some(threads) => in_parallel(threads, &mut open, attempt),
            None => open.iter_mut().map(|(key, rounds)| attempt(*key, rounds)).collect(),
        };
        if statuses.contains(&Status::Invalid) {
            return;
        }
        let mut statuses = statuses.into_iter();
        open.retain(|_| statuses.next() == Some(Status::Unfinished));
        is_short = false;
    }
}

/// One round. The keys share the memory, so one that lacked memory is tried again alone: its result must not depend on a race.
fn in_parallel(
    threads: &ThreadPool,
    open: &mut [(usize, ResumableSearchState)],
    attempt: Attempt<'_>,
) -> Vec<Status> {
    let statuses = Mutex::new(vec![None; open.len()]);
    let work = |(at, (key, rounds)): (usize, &mut (usize, ResumableSearchState))| {
        let mut after = *rounds;
        let status = attempt(*key, &mut after);
        if status != Status::OutOfMemory && !after.lacked_memory_since(rounds) {
            *rounds = after;
            statuses.lock().unwrap_or_else(PoisonError::into_inner)[at] = Some(status);
        }
    };
    threads.install(|| open.iter_mut().enumerate().par_bridge().for_each(work));
    let statuses = statuses.into_inner().unwrap_or_else(PoisonError::into_inner);
    let alone = |((key, rounds), status): (&mut (usize, ResumableSearchState), Option<Status>)| {
        status.unwrap_or_else(|| attempt(*key, rounds))
    };
    open.iter_mut().zip(statuses).map(alone).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    /// The number of attempts at keys that end with these statuses after so many attempts.
    fn attempts(keys: &[(u32, Status)]) -> Vec<u32> {
        let counts = Vec::from_iter(keys.iter().map(|_| AtomicU32::new(0)));
        in_rounds(&vec![MIN_PARALLEL_CALLS; keys.len()], &|key, _| {
            let count = counts[key].fetch_add(1, Ordering::Relaxed) + 1;
            if count < keys[key].0 { Status::Unfinished } else { keys[key].1 }
        });
        counts.into_iter().map(AtomicU32::into_inner).collect()
    }

    #[test]
    fn the_check_ends_with_the_round_in_which_a_key_is_invalid() {
        let keys = [(9, Status::Finished), (1, Status::Finished), (3, Status::Invalid), (4, Status::Invalid)];
        assert_eq!(attempts(&keys), [3, 1, 3, 3]);
        assert_eq!(attempts(&keys[..2]), [9, 1]);
    }

    #[test]
    fn a_key_that_lacked_memory_beside_others_is_tried_again() {
        assert_eq!(attempts(&[(1, Status::OutOfMemory), (1, Status::Finished)]), [2, 1]);
        assert_eq!(attempts(&[(1, Status::OutOfMemory)]), [1]);
    }
}
