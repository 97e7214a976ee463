//! Assigns values to the crashed takes of a queue.
//!
//! A loose value was certainly put and not taken by a completed take. A crashed take may have removed it at
//! any time after its invocation, or it may still be in the queue. It must have been removed if a value that
//! was certainly put later was taken (before the end of that take), or if the queue was found empty after its
//! put (before that time). Values leave a queue in the order in which they came:
//!
//! - The earlier the put of a loose value ended, the earlier the value must be gone. So crashed takes in
//!   order of invocation remove the loose values in order of the ends of their puts. If this assignment
//!   fails, all fail. For the k-th such value, k crashed takes must have been invoked in time.
//! - At a time when the queue was empty, at least as many crashed takes must have been invoked as puts of
//!   loose values had ended. This does not depend on the times of other empty results. So each take that
//!   found nothing gets the first possible time: its invocation, the removal of a value, or the invocation of
//!   a crashed take.
//!
//! The value of a crashed put is not loose, unless somebody took it: the history is as legal without that
//! put.

use super::cover::Cover;
use super::pairs::{BufferHistory, NEVER, NO_CALL, Pair, Pairs};
use crate::linearizable::{DecisionProcedureResult, ValueId};

/// The loose values, and the crashed takes that may have removed them.
struct LooseValues {
    /// Positions of the pairs, sorted by the ends of their puts.
    pairs: Vec<usize>,
    /// The end of the put of each pair in `pairs`.
    put_by: Vec<u64>,
    /// The invocations of the crashed takes, and their calls.
    takes: Vec<(u64, u32)>,
}

impl LooseValues {
    fn new(pairs: &Pairs) -> Self {
        let mut loose: Vec<usize> =
            (0..pairs.pairs.len()).filter(|at| !pairs.pairs[*at].is_taken()).collect();
        loose.sort_by_key(|at| pairs.pairs[*at].put_by);
        let put_by = loose.iter().map(|at| pairs.pairs[*at].put_by).collect();
        let mut takes = pairs.unknown_takes.clone();
        takes.sort_unstable();
        Self { pairs: loose, put_by, takes }
    }

    /// The number of loose values that were certainly put before a time.
    fn held(&self, moment: u64) -> usize {
        self.put_by.partition_point(|by| *by < moment)
    }

    /// Whether crashed takes may have removed all of them by that time.
    fn may_be_gone(&self, moment: u64) -> bool {
        self.held(moment) <= self.takes.partition_point(|(from, _)| *from <= moment)
    }

    fn values(&self, pairs: &Pairs, count: usize) -> Vec<ValueId> {
        self.pairs[..count].iter().map(|at| pairs.pairs[*at].value).collect()
    }
}

/// Assigns values to the crashed takes, and returns a time for each take that found nothing.
///
/// # Errors
/// Fails if there are too few crashed takes, or they were invoked too late.
pub(super) fn assign(
    history: &BufferHistory<'_>,
    pairs: &mut Pairs,
) -> Result<Vec<u64>, DecisionProcedureResult> {
    let loose = LooseValues::new(pairs);
    let overtaken = overtaken(history, pairs, &loose)?;
    remove_loose(history, pairs, &loose, overtaken)
}

/// Like [`assign`], for an unordered queue. There a value must be gone only if the queue was found empty.
///
/// # Errors
/// Fails if there are too few crashed takes, or they were invoked too late.
pub(super) fn assign_unordered(
    history: &BufferHistory<'_>,
    pairs: &mut Pairs,
) -> Result<Vec<u64>, DecisionProcedureResult> {
    let loose = LooseValues::new(pairs);
    remove_loose(history, pairs, &loose, 0)
}

/// For each take that found nothing, the first time at which a buffer of any kind may have been empty.
///
/// # Errors
/// Fails if there is no such time for one of them.
pub(super) fn empty_moments(
    history: &BufferHistory<'_>,
    pairs: &Pairs,
) -> Result<Vec<u64>, DecisionProcedureResult> {
    moments(history, pairs, &LooseValues::new(pairs))
}

/// Lets crashed takes remove at least so many loose values, and all that were put before the buffer was found empty.
fn remove_loose(
    history: &BufferHistory<'_>,
    pairs: &mut Pairs,
    loose: &LooseValues,
    at_least: usize,
) -> Result<Vec<u64>, DecisionProcedureResult> {
    let moments = moments(history, pairs, loose)?;
    let needed = moments.iter().map(|moment| loose.held(*moment)).fold(at_least, usize::max);
    for (at, take) in loose.pairs.iter().zip(&loose.takes).take(needed) {
        pairs.pairs[*at].take_by_crashed(*take);
    }
    Ok(moments)
}

/// The number of loose values that must be gone, because values that were put later were taken.
fn overtaken(
    history: &BufferHistory<'_>,
    pairs: &Pairs,
    loose: &LooseValues,
) -> Result<usize, DecisionProcedureResult> {
    let mut taken: Vec<&Pair> = pairs.pairs.iter().filter(|pair| pair.is_taken()).collect();
    taken.sort_by_key(|pair| pair.put_from);
    // For each pair, the one with the first end of its take among it and all later ones.
    let mut soonest = taken.clone();
    for at in (1..soonest.len()).rev() {
        if soonest[at].take_by < soonest[at - 1].take_by {
            soonest[at - 1] = soonest[at];
        }
    }
    for (rank, put_by) in loose.put_by.iter().enumerate() {
        let later = taken.partition_point(|pair| pair.put_from <= *put_by);
        let Some(pair) = soonest.get(later) else { return Ok(rank) };
        if loose.takes.get(rank).is_none_or(|(from, _)| *from > pair.take_by) {
            let mut values = loose.values(pairs, rank + 1);
            values.push(pair.value);
            return Err(history.illegal_with_unknown_takes(&values, &[]));
        }
    }
    Ok(loose.put_by.len())
}

/// For each take that found nothing, the first time at which the queue may have been empty.
fn moments(
    history: &BufferHistory<'_>,
    pairs: &Pairs,
    loose: &LooseValues,
) -> Result<Vec<u64>, DecisionProcedureResult> {
    let taken: Vec<Pair> = pairs.pairs.iter().filter(|pair| pair.is_taken()).copied().collect();
    let cover = Cover::new(&taken);
    let will_do = |moment: &u64| cover.is_free(*moment) && loose.may_be_gone(*moment);
    let begun = loose.takes.iter().map(|(from, _)| *from);
    let mut candidates: Vec<u64> = cover.ends().chain(begun).filter(will_do).collect();
    candidates.sort_unstable();
    let found = pairs.empties.iter().map(|empty| {
        let next = candidates.partition_point(|moment| *moment < empty.from);
        let own = Some(empty.from).filter(will_do);
        own.or(candidates.get(next).copied()).filter(|moment| *moment <= empty.by).ok_or_else(|| {
            let around = taken.iter().filter(|pair| pair.put_by < empty.by && pair.take_from > empty.from);
            let mut values = loose.values(pairs, loose.held(empty.by));
            values.extend(around.map(|pair| pair.value));
            history.illegal_with_unknown_takes(&values, &[empty.call])
        })
    });
    found.collect()
}

impl Pair {
    /// Lets a crashed take, given by its invocation and its call, remove the value.
    pub(super) fn take_by_crashed(&mut self, (from, call): (u64, u32)) {
        self.take = call;
        self.take_from = from;
        self.take_by = NEVER;
        self.narrow();
    }

    /// Whether the value of this pair was taken by a crashed take whose result is unknown.
    pub(super) fn is_taken_unknown(&self, pairs: &Pairs) -> bool {
        self.take != NO_CALL && pairs.unknown_takes.iter().any(|(_, call)| *call == self.take)
    }
}
