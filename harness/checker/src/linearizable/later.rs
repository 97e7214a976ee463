//! Selects the calls after a key's first failure that are worth explaining.
//!
//! A frequent defect is nearly always the first failure of a key, and would hide a rare one. Explaining a call takes a pass over
//! the history, so one further pass picks the few that are most likely to differ.

use std::cmp::Reverse;
use std::collections::HashMap;

use super::{Model, ObjectHistory};

/// The number of calls that are selected from each [`Group`].
const PER_GROUP: usize = 3;

/// Calls are selected from each combination, so that one defect cannot take all places.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    /// Whether a write of the observed state had begun in time.
    is_written: bool,
    is_update: bool,
}

/// Returns calls after `stuck` that observed a state which had not been written, or had been overwritten, in order of invocation.
/// A lost write is observed by more calls than a stale state, so such states come first.
pub(super) fn suspicious_calls<M: Model>(model: &M, history: &ObjectHistory<M>, stuck: usize) -> Vec<usize> {
    let calls = &history.calls;
    // For each state, the first and the last event at which a write of it can take effect.
    let mut written = HashMap::from([(history.init.clone(), (0, 0))]);
    let mut writes = Vec::new();
    for call in calls {
        let Some(state) = model.produces(&call.op) else { continue };
        let (_, end) = written.entry(state).or_insert((call.invoke, 0));
        *end = call.complete.unwrap_or(u64::MAX).max(*end);
        writes.extend(call.complete.map(|complete| (complete, call.invoke)));
    }
    writes.sort_unstable();

    // For each group and state: the number of its observers, and the first one.
    let mut observers = HashMap::new();
    let mut writes = writes.into_iter().peekable();
    let mut last_write = None;
    for (position, call) in calls.iter().enumerate().skip(stuck + 1) {
        while let Some((_, invoke)) = writes.next_if(|(complete, _)| *complete < call.invoke) {
            last_write = last_write.max(Some(invoke));
        }
        let Some(state) = model.observes(&call.op).filter(|_| call.complete.is_some()) else { continue };
        let end = written.get(&state).filter(|(start, _)| Some(*start) < call.complete).map(|(_, end)| *end);
        if end <= last_write {
            let group = Group { is_written: end.is_some(), is_update: !model.is_observation(&call.op) };
            let (_, Reverse(count), _) =
                observers.entry((state, group.is_update)).or_insert((group, Reverse(0_usize), position));
            *count += 1;
        }
    }

    // The explanation of the first failure has already considered these.
    let op = &calls[stuck].op;
    if let Some(state) = model.observes(op) {
        observers.remove(&(state, !model.is_observation(op)));
    }
    let mut ranked = Vec::from_iter(observers.into_values());
    ranked.sort_unstable();
    let groups = ranked.chunk_by(|(one, ..), (other, ..)| one == other);
    let mut selected =
        Vec::from_iter(groups.flat_map(|group| group.iter().take(PER_GROUP)).map(|(.., call)| *call));
    selected.sort_unstable();
    selected
}
