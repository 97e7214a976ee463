//! Inserts refused cas operations into an order of all other operations.

use super::clock::{Clock, Moment};
use super::clusters::Clusters;
use crate::linearizable::{BudgetLimit, Call, MemoryReservation};
use crate::models::RegisterOp;

/// A refused cas, and the positions that real time allows.
struct Refusal {
    call: usize,
    positions: std::ops::RangeInclusive<usize>,
    end: Moment,
}

/// The order with all refused cas operations, each at a position where the register held another value.
/// `None` if there is no such position; another order may have one, so this proves nothing.
pub(super) fn insert(
    calls: &[Call<RegisterOp>],
    clock: Clock,
    clusters: &Clusters,
    order: &[usize],
    reservation: &mut MemoryReservation<'_>,
) -> Result<Option<Vec<usize>>, BudgetLimit> {
    reservation.charge((order.len() + 1) * 2 * size_of::<Moment>())?;
    reservation.charge(clusters.refused * (size_of::<Refusal>() + 2 * size_of::<(usize, usize)>()))?;
    let refusals = refusals(calls, clock, order);
    // A cas must come after all refused ones that completed before its invocation.
    let mut by_end: Vec<usize> = (0..refusals.len()).collect();
    by_end.sort_unstable_by_key(|at| refusals[*at].end);
    let mut ended = by_end.into_iter().peekable();
    let mut floor = 0;
    let mut chosen: Vec<(usize, usize)> = Vec::with_capacity(refusals.len());
    for refusal in &refusals {
        let begin = clock.begin(&calls[refusal.call]);
        while let Some(before) = ended.next_if(|at| refusals[*at].end < begin) {
            floor = floor.max(chosen.get(before).map_or(0, |(position, _)| *position));
        }
        let Some(position) = choose(calls, clusters, refusal, floor) else { return Ok(None) };
        chosen.push((position, refusal.call));
    }
    // The sort is stable: at the same position they stay in order of invocation.
    chosen.sort_by_key(|(position, _)| *position);
    reservation.charge((order.len() + chosen.len()) * size_of::<usize>())?;
    Ok(Some(merge(order, &chosen)))
}

/// The refused cas operations in order of invocation. Each must come after all calls that completed before
/// its invocation, and before all calls that were invoked after its completion.
fn refusals(calls: &[Call<RegisterOp>], clock: Clock, order: &[usize]) -> Vec<Refusal> {
    let mut last_begin: Vec<Moment> = order.iter().map(|call| clock.begin(&calls[*call])).collect();
    for at in 1..last_begin.len() {
        last_begin[at] = last_begin[at].max(last_begin[at - 1]);
    }
    let mut first_end: Vec<Moment> = order.iter().map(|call| clock.end(&calls[*call])).collect();
    for at in (1..first_end.len()).rev() {
        first_end[at - 1] = first_end[at - 1].min(first_end[at]);
    }
    let refused = calls
        .iter()
        .enumerate()
        .filter(|(_, call)| matches!(call.op, RegisterOp::Refused(..)) && call.complete.is_some());
    refused
        .map(|(at, call)| {
            let begin = clock.begin(call);
            let end = clock.end(call);
            let from = first_end.partition_point(|other| *other < begin);
            let to = last_begin.partition_point(|other| *other <= end);
            Refusal { call: at, positions: from..=to, end }
        })
        .collect()
}

/// The first position from `floor` on where the register held another value than the cas expected.
fn choose(calls: &[Call<RegisterOp>], clusters: &Clusters, refusal: &Refusal, floor: usize) -> Option<usize> {
    let position = floor.max(*refusal.positions.start());
    let RegisterOp::Refused(from, _) = calls[refusal.call].op else {
        unreachable!("a refusal is a refused cas")
    };
    let position = match clusters.held(from) {
        Some((first, last)) if (first..=last).contains(&position) => last + 1,
        _ => position,
    };
    refusal.positions.contains(&position).then_some(position)
}

fn merge(order: &[usize], chosen: &[(usize, usize)]) -> Vec<usize> {
    let mut merged = Vec::with_capacity(order.len() + chosen.len());
    let mut chosen = chosen.iter().peekable();
    for position in 0..=order.len() {
        while let Some((_, call)) = chosen.next_if(|(at, _)| *at == position) {
            merged.push(*call);
        }
        merged.extend(order.get(position));
    }
    merged
}
