//! A set as cells, one for each element.

use super::{Access, Cells};
use crate::linearizable::guides::{SearchHeuristic, reserve};
use crate::linearizable::{BudgetLimit, Call, MemoryReservation, ObjectHistory, ValueId};
use crate::models::{Set, SetOp};

/// An upper estimate of the memory for each value that a read needs, in bytes.
const BYTES_PER_NEED: usize = 96;

/// The number of the value "absent" or "present" of an element's cell.
fn value(element: ValueId, is_present: bool) -> u32 {
    2 * element.number() + u32::from(is_present)
}

/// The guide for a set.
pub(crate) fn set_guide(
    history: &ObjectHistory<Set>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    reserve(history.calls.len(), reservation)?;
    let mut elements = Elements::new(history);
    let mut calls = Vec::with_capacity(history.calls.len());
    for call in &history.calls {
        calls.push(call.with(match &call.op {
            SetOp::Add(element) => Access::Write(value(*element, true)),
            SetOp::Remove(element) => Access::Write(value(*element, false)),
            SetOp::Contains(element, is_present) => Access::Read(value(*element, *is_present)),
            SetOp::Read(found) => {
                let needs = elements.needs(call, found.list());
                reservation.charge(needs.len() * BYTES_PER_NEED)?;
                Access::ReadAll(needs)
            }
        }));
    }
    let mut initial = Vec::from_iter((0..elements.lifetimes.len() as u32).map(|element| 2 * element));
    for element in history.init.iter() {
        initial[element.number() as usize] = value(element, true);
    }
    Ok(Box::new(Cells::new(calls, initial, 2)))
}

/// The period during which an element may be present. Reads at other times need not assert its absence, which
/// keeps them short.
#[derive(Clone, Copy)]
struct Lifetime {
    /// The invocation of its first add; `None` if there is none.
    first: Option<u64>,
    /// The last completion of an add.
    added: u64,
    /// The first completion of a remove that was invoked after that.
    gone: u64,
}

/// The elements that may be present, while the reads are visited in order of invocation.
struct Elements {
    lifetimes: Vec<Lifetime>,
    /// The elements whose lifetime has not begun, the next one last.
    coming: Vec<ValueId>,
    alive: Vec<ValueId>,
}

impl Elements {
    fn new(history: &ObjectHistory<Set>) -> Self {
        let largest = |call: &Call<SetOp>| match &call.op {
            SetOp::Add(element) | SetOp::Remove(element) | SetOp::Contains(element, _) => Some(*element),
            SetOp::Read(elements) => elements.list().last().copied(),
        };
        let largest =
            history.calls.iter().filter_map(largest).chain(history.init.iter()).max().unwrap_or(ValueId::NIL);
        let mut lifetimes =
            vec![Lifetime { first: None, added: 0, gone: u64::MAX }; largest.number() as usize + 1];
        let mut coming = Vec::from_iter(history.init.iter());
        for element in &coming {
            lifetimes[element.number() as usize].first = Some(0);
        }
        for call in &history.calls {
            let (SetOp::Add(element) | SetOp::Remove(element)) = call.op else { continue };
            let lifetime = &mut lifetimes[element.number() as usize];
            let end = call.complete.unwrap_or(u64::MAX);
            if matches!(call.op, SetOp::Add(_)) {
                coming.extend(lifetime.first.is_none().then_some(element));
                let first = lifetime.first.or(Some(call.invoke));
                *lifetime = Lifetime { first, added: lifetime.added.max(end), gone: u64::MAX };
            } else if call.invoke > lifetime.added {
                lifetime.gone = lifetime.gone.min(end);
            }
        }
        coming.reverse();
        Self { lifetimes, coming, alive: Vec::new() }
    }

    /// The values that a read needs: the elements that it found are present, and the others absent.
    fn needs(&mut self, read: &Call<SetOp>, found: &[ValueId]) -> Box<[u32]> {
        let Self { lifetimes, coming, alive } = self;
        let lifetime = |element: &ValueId| lifetimes[element.number() as usize];
        let Some(end) = read.complete else { return Box::default() };
        let has_begun = |element: &ValueId| lifetime(element).first <= Some(end);
        alive.extend(std::iter::from_fn(|| coming.pop_if(|element| has_begun(element))));
        alive.retain(|element| lifetime(element).gone >= read.invoke);
        let missed =
            alive.iter().filter(|element| has_begun(element) && found.binary_search(element).is_err());
        let present = found.iter().map(|element| value(*element, true));
        missed.map(|element| value(*element, false)).chain(present).collect()
    }
}
