//! The latest time at which each level can begin.

use super::levels::{Level, Levels, NEVER, Span, Stop};

/// For each level the latest time at which it can begin, just before that event. The times never decrease;
/// the first level began before all events.
#[derive(Debug)]
pub(super) struct Bounds {
    pub(super) latest: Vec<u64>,
}

/// The latest time for a level, as far as the levels up to it require, and the call that requires it.
#[derive(Clone, Copy, Debug)]
struct Limit {
    time: u64,
    by: Option<usize>,
    /// Whether that call was rejected at the level below, in which case the limit depends on that level's
    /// limit.
    refused: bool,
}

impl Limit {
    const NONE: Self = Self { time: NEVER, by: None, refused: false };

    fn sooner(self, span: &Span, refused: bool) -> Self {
        if span.by < self.time { Self { time: span.by, by: Some(span.call), refused } } else { self }
    }
}

impl Bounds {
    /// Computes the bounds. Adds levels above the highest one, if refused calls need them.
    ///
    /// # Errors
    /// Fails if a level must begin later than it can.
    pub(super) fn new(levels: &mut Levels) -> Result<Self, Stop> {
        let mut limits = vec![Limit { time: 0, by: None, refused: false }];
        let mut level = 1;
        loop {
            let below: Limit = limits[level - 1];
            let late = |refusal: &&Span| refusal.from > below.time;
            let refused = levels.by_number[level - 1].refused.iter().filter(late);
            let limit = refused.fold(Limit::NONE, |limit, refusal| limit.sooner(refusal, true));
            if level == levels.by_number.len() {
                // There is another level above the highest one only if a refused call needs it.
                if limit.by.is_none() {
                    break;
                }
                levels.grow();
            }
            let current = &levels.by_number[level];
            let limit = current
                .writer
                .iter()
                .chain(&current.reads)
                .fold(limit, |limit, span| limit.sooner(span, false));
            limits.push(limit);
            level += 1;
        }
        levels.settle();
        ordered(levels, &limits)
    }

    /// The level at the time of an invocation.
    pub(super) fn level_at(&self, from: u64) -> usize {
        self.latest
            .partition_point(|latest| *latest <= from)
            .checked_sub(1)
            .expect("the first level precedes all events")
    }
}

/// Compares the earliest time of each level, which also applies to the levels above, with its latest time,
/// which also applies to the levels below.
fn ordered(levels: &Levels, limits: &[Limit]) -> Result<Bounds, Stop> {
    let mut latest = vec![NEVER; limits.len()];
    let mut binding = (NEVER, limits.len());
    for level in (1..limits.len()).rev() {
        if limits[level].time < binding.0 {
            binding = (limits[level].time, level);
        }
        latest[level] = binding.0;
        if let Some(first) = first(levels, level).filter(|first| first.from > binding.0) {
            return Err(Stop::Illegal(proof(limits, binding.1, first.call)));
        }
    }
    latest[0] = 0;
    Ok(Bounds { latest })
}

/// The call that determines the earliest begin of a level: its writer, or a read of the level below.
fn first(levels: &Levels, level: usize) -> Option<Span> {
    let below: &Level = &levels.by_number[level - 1];
    below.reads.iter().chain(&levels.by_number[level].writer).max_by_key(|span| span.from).copied()
}

/// The calls that determine the latest time of a level, and the call that requires a later begin.
fn proof(limits: &[Limit], level: usize, first: usize) -> Vec<usize> {
    let mut calls = vec![first];
    for limit in limits[..=level].iter().rev() {
        calls.extend(limit.by);
        if !limit.refused {
            break;
        }
    }
    calls
}
