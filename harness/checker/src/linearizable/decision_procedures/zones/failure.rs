//! The few calls that prove that there is no legal order.

use super::clock::{Clock, Moment};
use super::clusters::{Clusters, Link, NONE, WRITES};
use super::sweep::{Conflict, Zone};
use crate::linearizable::{BudgetLimit, Call, MemoryReservation};
use crate::models::RegisterOp;

/// The event of a call that matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Begin,
    End,
}

/// Calls that cannot be ordered. Each is given by its cluster (or the first of its block), and the time of
/// its invocation or completion. Their writes are always included.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) calls: Vec<(u32, Side, Moment)>,
    /// The time at which the failure is visible.
    pub(super) seen: Moment,
}

impl Failure {
    pub(super) fn new(calls: &[(u32, Side, Moment)]) -> Self {
        let seen = calls.iter().map(|(.., moment)| *moment).max().expect("a failure involves a call");
        Self { calls: calls.to_vec(), seen }
    }

    /// Keeps the earliest failure, which is the easiest to understand.
    pub(super) fn keep_if_earlier(self, first: &mut Option<Self>) {
        if first.as_ref().is_none_or(|known| self.seen < known.seen) {
            *first = Some(self);
        }
    }
}

impl Conflict {
    /// The first completions and last invocations of the two zones.
    pub(super) fn calls(&self) -> Vec<(u32, Side, Moment)> {
        let ends =
            |zone: &Zone| [(zone.head, Side::End, zone.first_end), (zone.head, Side::Begin, zone.last_begin)];
        [&self.0, &self.1].iter().flat_map(|zone| ends(zone)).collect()
    }
}

/// The calls of a failure, and all writes of their values. Values that are linked by cas stay together, as
/// [`OperationDependency`](crate::linearizable::OperationDependency) requires. Only the reads that matter are kept.
pub(super) fn core(
    calls: &[Call<RegisterOp>],
    clock: Clock,
    clusters: &Clusters,
    links: &[Link],
    failure: &Failure,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Vec<usize>, BudgetLimit> {
    let joined = UnionFind::new(clusters.list.len(), links, reservation)?;
    let mut wanted: Vec<_> =
        failure.calls.iter().map(|(at, side, moment)| (joined.group(*at), *side, *moment)).collect();
    let groups: Vec<u32> = wanted.iter().map(|(group, ..)| *group).collect();
    let mut core = Vec::new();
    for (at, call) in calls.iter().enumerate().filter(|(at, _)| clusters.of_call[*at] != NONE) {
        let group = joined.group(clusters.of_call[at] & !WRITES);
        if !groups.contains(&group) {
            continue;
        }
        let known = wanted.len();
        wanted.retain(|(of, side, moment)| {
            let event = match side {
                Side::Begin => clock.begin(call),
                Side::End => clock.end(call),
            };
            *of != group || event != *moment
        });
        if wanted.len() < known || clusters.of_call[at] & WRITES != 0 {
            reservation.charge(size_of::<usize>())?;
            core.push(at);
        }
    }
    Ok(core)
}

/// Groups of clusters that are linked by cas operations, even if these took no effect.
struct UnionFind(Vec<u32>);

impl UnionFind {
    fn new(
        count: usize,
        links: &[Link],
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Self, BudgetLimit> {
        if links.is_empty() {
            return Ok(Self(Vec::new()));
        }
        reservation.charge(count * size_of::<u32>())?;
        let mut joined = Self((0..count as u32).collect());
        for link in links {
            let from = joined.shorten(link.from);
            let to = joined.shorten(link.to);
            joined.0[from as usize] = to;
        }
        for at in 0..count as u32 {
            joined.0[at as usize] = joined.shorten(at);
        }
        Ok(joined)
    }

    /// The group of a cluster, with path halving.
    fn shorten(&mut self, mut at: u32) -> u32 {
        while self.0[at as usize] != at {
            let above = self.0[self.0[at as usize] as usize];
            self.0[at as usize] = above;
            at = above;
        }
        at
    }

    fn group(&self, cluster: u32) -> u32 {
        self.0.get(cluster as usize).copied().unwrap_or(cluster)
    }
}
