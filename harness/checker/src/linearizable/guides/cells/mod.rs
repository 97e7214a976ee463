//! Objects that consist of cells, each of which holds one value.
//!
//! A register is one cell. A set has a cell for each element, which holds "absent" or "present". A call needs some values,
//! and may produce one. The calls that need a value are its *observers*, and those that produce it are its *sources*.

mod appends;
mod conditions;
mod lists;
mod order;
mod search;
mod set;

use foldhash::HashMap;
use lists::Lists;
pub(crate) use set::set_guide;

use super::{HeuristicResult, SearchHeuristic, reserve};
use crate::linearizable::partition::sorted_by;
use crate::linearizable::{BudgetLimit, BudgetTracker, Call, MemoryReservation, ObjectHistory, StepCounter};
use crate::models::{Register, RegisterOp};

/// What a call does with the cells. Values are numbered, and each belongs to one cell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Access {
    /// The value is held.
    Read(u32),
    /// All these values are held.
    ReadAll(Box<[u32]>),
    /// The value is not held.
    Differs(u32),
    /// The value is held afterwards.
    Write(u32),
    /// The first value is held, and the second afterwards. They differ, and belong to one cell.
    Swap(u32, u32),
    /// The piece is appended. A piece has a number like a value, and its appends are its sources.
    Append(u32),
}

impl Access {
    pub(super) fn cas(from: u32, to: u32) -> Self {
        if from == to { Self::Read(from) } else { Self::Swap(from, to) }
    }

    pub(super) fn needs(&self) -> &[u32] {
        match self {
            Self::Read(value) | Self::Swap(value, _) => std::slice::from_ref(value),
            Self::ReadAll(values) => values,
            Self::Differs(_) | Self::Write(_) | Self::Append(_) => &[],
        }
    }

    fn produces(&self) -> Option<u32> {
        match self {
            Self::Write(value) | Self::Swap(_, value) | Self::Append(value) => Some(*value),
            Self::Read(_) | Self::ReadAll(_) | Self::Differs(_) => None,
        }
    }
}

/// A history of cells. Calls have the same indices as in the history.
pub(super) struct Cells {
    calls: Vec<Call<Access>>,
    /// The first value of each cell.
    initial: Vec<u32>,
    /// The number of values of each cell.
    width: u32,
    /// For each value its sources, in order of invocation.
    sources: Lists,
    /// For each value its completed observers, in order of completion.
    observers: Lists,
    /// The completed calls, in order of completion.
    completed: Vec<usize>,
}

/// What the appends to a single cell do.
pub(super) struct Appends {
    /// The value after a piece is appended to a value. It is `unobserved` if there is no entry.
    results: HashMap<(u32, u32), u32>,
    unobserved: u32,
    /// For each value, a value and a piece that give it.
    last_piece: Vec<Option<(u32, u32)>>,
    /// The completed observers of all values, in order of completion.
    observers: Vec<usize>,
}

impl Appends {
    fn after(&self, value: u32, piece: u32) -> u32 {
        self.results.get(&(value, piece)).copied().unwrap_or(self.unobserved)
    }
}

/// Searches for a legal order of calls on one cell with appends. Each way is a value, a piece, and the value that they give.
/// All other appends give the value with the highest number, `width - 1`.
pub(super) fn order_with_appends(
    calls: Vec<Call<Access>>,
    (initial, width): (u32, u32),
    ways: impl Iterator<Item = (u32, u32, u32)>,
    steps: &StepCounter<'_>,
) -> Result<HeuristicResult, BudgetLimit> {
    let mut cells = Cells::with_sources(calls, vec![initial], width);
    cells.completed = cells.by_completion();
    let observers =
        cells.completed.iter().copied().filter(|at| !cells.calls[*at].op.needs().is_empty()).collect();
    let results = HashMap::default();
    let last_piece = vec![None; width as usize];
    let mut appends = Appends { results, unobserved: width - 1, last_piece, observers };
    for (before, piece, after) in ways {
        appends.results.insert((before, piece), after);
        appends.last_piece[after as usize] = Some((before, piece));
    }
    Ok(HeuristicResult::Legal { order: search::order(&cells, Some(&appends), steps)? })
}

/// The guide for a register.
pub(crate) fn register_guide(
    history: &ObjectHistory<Register>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    reserve(history.calls.len(), reservation)?;
    let mut largest = history.init;
    let mut number = |value| {
        largest = largest.max(value);
        value.number()
    };
    let mut access = |op| match op {
        RegisterOp::Read(value) => Access::Read(number(value)),
        RegisterOp::Write(value) => Access::Write(number(value)),
        RegisterOp::Cas(from, to) => Access::cas(number(from), number(to)),
        RegisterOp::Refused(from, _) => Access::Differs(number(from)),
    };
    let calls = history.calls.iter().map(|call| call.with(access(call.op))).collect();
    Ok(Box::new(Cells::new(calls, vec![history.init.number()], largest.number() + 1)))
}

impl Cells {
    /// Creates cells with `width` values each, numbered consecutively from 0, cell by cell.
    pub(super) fn new(calls: Vec<Call<Access>>, initial: Vec<u32>, width: u32) -> Self {
        let mut cells = Self::with_sources(calls, initial, width);
        cells.narrow();
        cells.completed = cells.by_completion();
        let needs = |at: &usize| cells.calls[*at].op.needs().iter().map(|value| *value as usize);
        let entries = cells.completed.iter().flat_map(|at| needs(at).map(move |value| (value, *at)));
        cells.observers = Lists::new(cells.sources.len(), entries);
        cells
    }

    fn with_sources(calls: Vec<Call<Access>>, initial: Vec<u32>, width: u32) -> Self {
        let count = initial.len() * width as usize;
        let entries =
            calls.iter().enumerate().filter_map(|(at, call)| Some((call.op.produces()? as usize, at)));
        let sources = Lists::new(count, entries);
        let observers = Lists::new(count, std::iter::empty());
        Self { calls, initial, width, sources, observers, completed: Vec::new() }
    }

    fn cell(&self, value: u32) -> usize {
        (value / self.width) as usize
    }

    fn is_initial(&self, value: u32) -> bool {
        self.initial[self.cell(value)] == value
    }

    /// The event by which a call has taken effect; after all events if it has crashed.
    fn deadline(&self, call: usize) -> u64 {
        self.calls[call].complete.unwrap_or(u64::MAX)
    }

    fn by_completion(&self) -> Vec<usize> {
        let completed = (0..self.calls.len()).filter(|at| self.calls[*at].complete.is_some());
        sorted_by(completed.collect(), &|at| self.deadline(at))
    }

    /// If an observer can have its value from one source only, that source completes with it at the latest, even if it
    /// has crashed. The earliest observers come first, so no call is changed twice.
    fn narrow(&mut self) {
        let mut needed = Vec::new();
        for observer in self.by_completion() {
            let end = self.deadline(observer);
            needed.extend_from_slice(self.calls[observer].op.needs());
            while let Some(value) = needed.pop() {
                let mut in_time =
                    self.sources[value as usize].iter().take_while(|at| self.calls[**at].invoke <= end);
                if let (Some(&source), None) = (in_time.next(), in_time.next())
                    && !self.is_initial(value)
                    && self.deadline(source) > end
                {
                    self.calls[source].complete = Some(end);
                    needed.extend_from_slice(self.calls[source].op.needs());
                }
            }
        }
    }
}

impl SearchHeuristic for Cells {
    fn contradiction(&self, tracker: &BudgetTracker) -> Result<Option<u64>, BudgetLimit> {
        match conditions::too_few_sources(self) {
            None => conditions::unique_values(self, tracker),
            found => Ok(found),
        }
    }

    fn search(&self, steps: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit> {
        Ok(HeuristicResult::Legal { order: search::order(self, None, steps)? })
    }
}
