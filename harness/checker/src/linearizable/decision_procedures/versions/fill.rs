//! Assigns crashed writes to the levels that no completed call has written.

use std::collections::BTreeMap;

use super::bounds::Bounds;
use super::levels::{Level, Levels, Span, Stop};
use crate::linearizable::ValueId;

/// The crashed writes of one value.
#[derive(Default)]
struct CrashedWrites<'a> {
    writes: Vec<&'a Span>,
    /// How many of these writes are invoked so far.
    begun: usize,
    /// The writes that are invoked, but have no level yet.
    waiting: Vec<&'a Span>,
}

impl<'a> CrashedWrites<'a> {
    /// Takes the last write that was invoked by then.
    fn take(&mut self, latest: u64) -> Option<&'a Span> {
        while let Some(write) = self.writes.get(self.begun).filter(|write| write.from <= latest) {
            self.waiting.push(write);
            self.begun += 1;
        }
        self.waiting.pop()
    }
}

/// The call that wrote each level, beginning after the initial one.
///
/// # Errors
/// Fails if there are too few crashed writes.
pub(super) fn fill(levels: &Levels, bounds: &Bounds) -> Result<Vec<usize>, Stop> {
    let mut crashed_writes: BTreeMap<ValueId, CrashedWrites<'_>> = BTreeMap::new();
    for (value, write) in &levels.free {
        crashed_writes.entry(*value).or_default().writes.push(write);
    }
    let mut writers: Vec<Option<usize>> = vec![None; levels.by_number.len()];
    for (level, current) in levels.by_number.iter().enumerate().skip(1) {
        let latest = bounds.latest[level];
        let certain = current.writer.map(|writer| writer.call).or_else(|| bound(current, latest));
        writers[level] = match (certain, current.value) {
            (Some(call), _) => Some(call),
            (None, None) => None,
            (None, Some((value, _))) => {
                let write =
                    crashed_writes.get_mut(&value).and_then(|crashed_writes| crashed_writes.take(latest));
                Some(write.ok_or_else(|| vacant(levels))?.call)
            }
        };
    }
    let mut used = writers.iter().flatten().copied().collect::<Vec<usize>>();
    used.sort_unstable();
    let mut left = levels.free.iter().filter(|(_, write)| used.binary_search(&write.call).is_err());
    for (level, writer) in writers.iter_mut().enumerate().skip(1).filter(|(_, writer)| writer.is_none()) {
        let next = left.next().filter(|(_, write)| write.from <= bounds.latest[level]);
        *writer = Some(next.ok_or_else(|| vacant(levels))?.1.call);
    }
    Ok(writers.into_iter().skip(1).map(|writer| writer.expect("every level has a writer")).collect())
}

/// A crashed cas that can write this level.
fn bound(level: &Level, latest: u64) -> Option<usize> {
    let fits = |(value, span): &&(ValueId, Span)| {
        span.from <= latest && level.value.is_none_or(|(held, _)| held == *value)
    };
    level.bound.iter().find(fits).map(|(_, span)| span.call)
}

/// Nobody wrote some level. All observations are part of the proof.
fn vacant(levels: &Levels) -> Stop {
    let seen = levels.by_number.iter().flat_map(|level| level.reads.iter().chain(&level.refused));
    Stop::Illegal(seen.chain(&levels.refused_elsewhere).map(|span| span.call).collect())
}
