//! The times at which some value was certainly in the buffer.

use super::pairs::{BufferHistory, EmptyTake, Pair, Pairs};
use crate::linearizable::{DecisionProcedureResult, ValueId};

/// The open intervals in which values were certainly in the buffer.
pub(super) struct Cover {
    /// From the end of a put to the start of its take, with the position of the pair; sorted.
    spans: Vec<(u64, u64, u32)>,
    /// The intervals of `spans`, merged where they overlap.
    joined: Vec<(u64, u64)>,
}

impl Cover {
    pub(super) fn new(pairs: &[Pair]) -> Self {
        let certain = pairs.iter().enumerate().filter(|(_, pair)| pair.put_by < pair.take_from);
        let mut spans: Vec<(u64, u64, u32)> =
            certain.map(|(at, pair)| (pair.put_by, pair.take_from, at as u32)).collect();
        spans.sort_unstable();
        let mut joined: Vec<(u64, u64)> = Vec::new();
        for (from, to, _) in &spans {
            match joined.last_mut() {
                // If two intervals only touch, the time between them is free.
                Some(last) if *from < last.1 => last.1 = last.1.max(*to),
                _ => joined.push((*from, *to)),
            }
        }
        Self { spans, joined }
    }

    /// The first time in an interval at which the buffer may have been empty.
    fn gap(&self, from: u64, by: u64) -> Option<u64> {
        let next = self.joined.partition_point(|(start, _)| *start < from);
        let held = next.checked_sub(1).map(|last| self.joined[last]);
        let free = held.map_or(from, |(_, end)| end.max(from));
        (free <= by).then_some(free)
    }

    /// Whether the buffer may have been empty at that time.
    pub(super) fn is_free(&self, moment: u64) -> bool {
        self.gap(moment, moment).is_some()
    }

    /// The ends of the merged intervals.
    pub(super) fn ends(&self) -> impl Iterator<Item = u64> {
        self.joined.iter().map(|(_, end)| *end)
    }

    /// A few pairs that cover a whole interval, if all pairs together cover it.
    fn chain(&self, from: u64, by: u64) -> Vec<u32> {
        let mut chain = Vec::new();
        let mut covered = from;
        let mut next = 0;
        let mut best: Option<(u64, u32)> = None;
        while covered <= by {
            while let Some((_, to, pair)) = self.spans.get(next).filter(|(start, ..)| *start < covered) {
                if best.is_none_or(|(furthest, _)| *to > furthest) {
                    best = Some((*to, *pair));
                }
                next += 1;
            }
            match best.filter(|(to, _)| *to > covered) {
                Some((to, pair)) => {
                    chain.push(pair);
                    covered = to;
                }
                None => break,
            }
        }
        chain
    }
}

/// For each take that found nothing, a time at which the buffer may have been empty.
///
/// # Errors
/// Fails if there is no such time for one of these takes.
pub(super) fn free_moments(
    history: &BufferHistory<'_>,
    pairs: &Pairs,
) -> Result<Vec<u64>, DecisionProcedureResult> {
    if pairs.empties.is_empty() {
        return Ok(Vec::new());
    }
    let cover = Cover::new(&pairs.pairs);
    let moments = pairs.empties.iter().map(|empty| cover.gap(empty.from, empty.by).ok_or(empty));
    moments.collect::<Result<_, &EmptyTake>>().map_err(|empty| {
        if pairs.crashed_takes {
            return DecisionProcedureResult::Abstain("a crashed operation may have removed the last value");
        }
        let chain = cover.chain(empty.from, empty.by);
        let values: Vec<ValueId> = chain.iter().map(|pair| pairs.pairs[*pair as usize].value).collect();
        history.illegal(&values, &[empty.call])
    })
}
