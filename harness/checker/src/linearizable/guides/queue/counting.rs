//! Conditions on the numbers of puts and takes that every linearizable history of a queue meets.
//!
//! When k takes of a value have completed, one of them has taken it from the k-th put of that value or a later one. So that
//! put was invoked, and all values that were certainly put before it are gone. Likewise, all values that were certainly put
//! before a take that found nothing are gone when it completes. There must be enough takes for them: of the same value, or
//! crashed ones. A crashed take cannot have removed a value that the completed takes need.

use super::{Queue, Span};
use crate::linearizable::partition::sorted_by;
use crate::models::QueueOrStackOp;

/// The values that must be gone, and the takes that may have removed them.
struct Balance {
    /// For each value, the puts that must be gone minus the invoked takes.
    excess: Vec<i64>,
    /// For each value, all its puts minus all its completed takes. Crashed takes can remove no more.
    spare: Vec<i64>,
    /// The sum of the positive excesses, minus the invoked crashed takes.
    uncovered: i64,
    /// The number of values whose excess is more than is spare.
    overdrawn: i64,
}

impl Balance {
    fn change(&mut self, value: usize, by: i64) {
        let before = self.excess[value];
        let limit = self.spare[value].max(0);
        self.excess[value] += by;
        self.uncovered += (before + by).max(0) - before.max(0);
        self.overdrawn += i64::from(before + by > limit) - i64::from(before > limit);
    }
}

/// The spans, sorted by a time.
fn sorted(spans: Vec<&Span>, time: fn(&Span) -> u64) -> impl Iterator<Item = &Span> {
    sorted_by((0..spans.len()).collect(), &|at| time(spans[at])).into_iter().map(move |at| spans[at])
}

/// The first completion of a take at which the numbers do not fit.
pub(super) fn contradiction(queue: &Queue) -> Option<u64> {
    let spans = queue.puts.iter().chain(&queue.takes).chain(queue.crashed.iter().flatten());
    let (puts, takes): (Vec<&Span>, Vec<&Span>) =
        spans.partition(|span| matches!(span.op, QueueOrStackOp::Put(_)));
    // For each value the invocations of its puts, the first one last.
    let mut invocations = vec![Vec::new(); queue.values];
    for put in sorted(puts, |put| u64::MAX - put.from) {
        invocations[put.value().expect("a put has a value")].push(put.from);
    }
    let mut spare = Vec::from_iter(invocations.iter().map(|puts| puts.len() as i64));
    for value in queue.takes.iter().filter_map(Span::value) {
        spare[value] -= 1;
    }
    let mut balance = Balance { excess: vec![0; queue.values], spare, uncovered: 0, overdrawn: 0 };
    let mut puts = sorted(queue.puts.iter().collect(), |put| put.by).peekable();
    let mut takes = sorted(takes, |take| take.from).peekable();
    for take in sorted(queue.takes.iter().collect(), |take| take.by) {
        let since = take.value().map_or(Some(take.from), |value| invocations[value].pop());
        let Some(since) = since.filter(|since| *since <= take.by) else { return Some(take.by) };
        while let Some(put) = puts.next_if(|put| put.by < since) {
            balance.change(put.value().expect("a put has a value"), 1);
        }
        while let Some(other) = takes.next_if(|other| other.from <= take.by) {
            if let Some(value) = other.value() {
                balance.change(value, -1);
            }
            balance.uncovered -= i64::from(other.op == QueueOrStackOp::TakeUnknown);
        }
        if balance.uncovered > 0 || balance.overdrawn > 0 {
            return Some(take.by);
        }
    }
    None
}
