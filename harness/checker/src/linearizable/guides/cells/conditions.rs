//! Conditions that every linearizable history of cells meets.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use super::{Access, Cells};
use crate::linearizable::{
    BudgetLimit, BudgetTracker, DecisionProcedure, DecisionProcedureResult, ObjectHistory,
    RegisterDecisionProcedure, ValueId,
};
use crate::models::{Register, RegisterOp};

/// An event index, or `None` for the time before all events.
type Time = Option<u64>;

/// The interval in which the source of an observer's value has taken effect.
#[derive(Clone, Copy)]
struct Window {
    /// The value that was observed.
    value: u32,
    /// At this time or later the cell held another value, before the observer was invoked.
    start: Time,
    /// The completion of the observer.
    end: u64,
    /// Whether the observer replaces the value.
    replaces: bool,
}

/// The latest times at which a cell certainly held two different values, the later one first.
#[derive(Clone, Copy, Default)]
struct LatestValues([(Time, u32); 2]);

impl LatestValues {
    fn note(&mut self, time: Time, value: u32) {
        let [first, second] = &mut self.0;
        if first.1 == value {
            first.0 = first.0.max(time);
        } else if time > first.0 {
            *second = std::mem::replace(first, (time, value));
        } else if time > second.0 {
            *second = (time, value);
        }
    }

    fn other_than(&self, value: u32) -> Time {
        self.0[usize::from(self.0[0].1 == value)].0
    }
}

/// The first completion of an observer whose value was certainly overwritten, and not written again often enough.
///
/// Each observer needs a source in its [`Window`], and windows that do not overlap need different sources. So a crashed write
/// explains any one return of its value, but not two.
pub(super) fn too_few_sources(cells: &Cells) -> Option<u64> {
    let windows = windows(cells);
    windows
        .chunk_by(|window, next| window.value == next.value)
        .filter_map(|same| unmatched(cells, same))
        .min()
}

/// The windows of all observers, sorted by value and then by end. With unique values, a list for each would take more memory.
fn windows(cells: &Cells) -> Vec<Window> {
    let mut windows = Vec::new();
    let mut latest = vec![LatestValues::default(); cells.initial.len()];
    let mut completed = cells.completed.iter().peekable();
    for call in &cells.calls {
        while let Some(earlier) = completed.next_if(|at| cells.deadline(**at) < call.invoke) {
            let earlier = &cells.calls[*earlier];
            let produced = earlier.op.produces();
            for value in if produced.is_some() { produced.as_slice() } else { earlier.op.needs() } {
                // A value is not held before its first source is invoked.
                let source =
                    if cells.is_initial(*value) { None } else { cells.sources[*value as usize].first() };
                let time = source.map(|at| cells.calls[*at].invoke).max(Some(earlier.invoke));
                latest[cells.cell(*value)].note(time, *value);
            }
        }
        let Some(end) = call.complete else { continue };
        for value in call.op.needs() {
            let start = latest[cells.cell(*value)].other_than(*value);
            windows.push(Window { value: *value, start, end, replaces: call.op.produces().is_some() });
        }
    }
    windows.sort_unstable_by_key(|window| (window.value, window.end));
    windows
}

/// The end of the first window of a value for which no source is left. Each takes the source that completes first.
fn unmatched(cells: &Cells, windows: &[Window]) -> Option<u64> {
    let value = windows[0].value;
    let mut sources = cells.sources[value as usize].iter().peekable();
    let mut unused = BinaryHeap::from_iter(cells.is_initial(value).then_some(Reverse(None)));
    let mut unreplaced = unused.len();
    let mut last_deadline = None;
    let mut matched_until = None;
    for &Window { start, end, replaces, .. } in windows {
        while let Some(source) = sources.next_if(|at| cells.calls[**at].invoke <= end) {
            let deadline = Some(cells.deadline(*source));
            unreplaced += 1;
            last_deadline = deadline.max(last_deadline);
            unused.push(Reverse(deadline));
        }
        let is_apart = matched_until.is_none() || start > matched_until;
        let mut candidates = std::iter::from_fn(|| unused.pop());
        let has_source =
            if is_apart { candidates.any(|source| source.0 >= start) } else { last_deadline >= start };
        if !has_source || (replaces && unreplaced == 0) {
            return Some(end);
        }
        unreplaced -= usize::from(replaces);
        matched_until = if is_apart { Some(end) } else { matched_until };
    }
    None
}

/// A failure among the values that a single cell gets only once. [`RegisterDecisionProcedure`] decides these exactly, after all observations of
/// other values are left out, and each of their sources is given a value of its own.
pub(super) fn unique_values(cells: &Cells, tracker: &BudgetTracker) -> Result<Option<u64>, BudgetLimit> {
    let [initial] = cells.initial[..] else { return Ok(None) };
    let unique = |value: u32| {
        let sources = cells.sources[value as usize].len() + usize::from(value == initial);
        (sources <= 1).then_some(ValueId::new(value))
    };
    let relaxed = (cells.width..).zip(&cells.calls).filter_map(|(own, call)| {
        let written = |value| unique(value).unwrap_or(ValueId::new(own));
        Some(call.with(match call.op {
            Access::Read(value) => RegisterOp::Read(unique(value)?),
            Access::Write(value) | Access::Append(value) => RegisterOp::Write(written(value)),
            Access::Swap(from, to) => {
                unique(from).map_or(RegisterOp::Write(written(to)), |from| RegisterOp::Cas(from, written(to)))
            }
            Access::ReadAll(_) | Access::Differs(_) => return None,
        }))
    });
    let history = ObjectHistory { init: ValueId::new(initial), calls: relaxed.collect() };
    let silent = tracker.slice(Duration::MAX, tracker.budget().memory_bytes / 2);
    Ok(match RegisterDecisionProcedure.decide(&Register::default(), &history, &silent)? {
        DecisionProcedureResult::Illegal { core } => {
            core.into_iter().filter_map(|at| history.calls[at].complete).max()
        }
        DecisionProcedureResult::Legal { .. } | DecisionProcedureResult::Abstain(_) => None,
    })
}
