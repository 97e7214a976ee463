//! A single key in a store that supports appends.
//!
//! A read reveals the appends that produced its string. If every append either has a known input string or an
//! unobserved result, the history reduces to a register history: the former is a cas, and the latter a write.
//! This holds whenever the appended strings are unique and delimited. Otherwise the guide is [`Pieces`].

mod pieces;
mod strings;

use foldhash::HashSet;
use pieces::Pieces;
use strings::{Step, Strings};

use super::cells::{Access, Cells};
use super::{SearchHeuristic, reserve};
use crate::linearizable::{BudgetLimit, Call, MemoryReservation, ObjectHistory};
use crate::models::{Kv, PersistentString};

/// The guide for one key.
pub(crate) fn kv_guide(
    history: &ObjectHistory<Kv>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    reserve(history.calls.len(), reservation)?;
    let strings =
        Strings::new(history).ok_or(BudgetLimit::NotApplicable("the appends are indistinguishable"))?;
    reserve(strings.states.len(), reservation)?;
    let Some(appends) = appends_as_accesses(&strings) else { return Ok(Box::new(Pieces::new(strings))) };
    let access = |call: &Call<Step>| match &call.op {
        Step::Whole(access) => call.with(access.clone()),
        Step::Append(piece) => call.with(appends[*piece as usize].clone()),
    };
    let calls = strings.calls.iter().map(access).collect();
    Ok(Box::new(Cells::new(calls, vec![strings.initial], strings.states.len() as u32 + 1)))
}

/// The strings that a call observes, and those from which appends lead to them. No call can tell other strings apart.
/// `None` if the history has no appends, or if these strings are not known.
pub(crate) fn observed_strings(history: &ObjectHistory<Kv>) -> Option<HashSet<PersistentString>> {
    Strings::new(history).filter(|strings| !strings.pieces.is_empty()).map(|strings| strings.observed())
}

/// What the appends of each piece do, if that is certain. All strings that nobody sees are one more value.
fn appends_as_accesses(strings: &Strings) -> Option<Vec<Access>> {
    let mut accesses = vec![Some(Access::Write(strings.states.len() as u32)); strings.pieces.len()];
    for way in strings.states.iter().flat_map(|state| &state.ways) {
        accesses[way.piece as usize] = None;
    }
    let mut counts = vec![0; strings.pieces.len()];
    let mut is_needed = vec![false; strings.states.len()];
    for call in &strings.calls {
        match &call.op {
            Step::Append(piece) => counts[*piece as usize] += 1,
            Step::Whole(access) if call.complete.is_some() => {
                for state in access.needs() {
                    is_needed[*state as usize] = true;
                }
            }
            Step::Whole(_) => {}
        }
    }
    for at in strings.shortest_first.iter().copied().rev() {
        let state = &strings.states[at];
        if let ([way], true) = (&state.ways[..], is_needed[at] && !state.is_written) {
            is_needed[way.from as usize] = true;
            accesses[way.piece as usize] =
                (counts[way.piece as usize] == 1).then_some(Access::Swap(way.from, at as u32));
        }
    }
    accesses.into_iter().collect()
}
