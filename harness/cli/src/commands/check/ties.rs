//! Equal times do not order the operations of different processes.
//!
//! Checkers go by the order of events. So if one process completes an operation at the time at which another invokes one, the
//! invocation must come first. That is impossible if two processes both complete and then invoke at one time: each has its own
//! order. Then the history is checked with too much order and with too little, and the verdict is unknown if the two disagree.

use std::collections::HashSet;

use ordalia_checker::History;
use ordalia_history::{Event, EventType, Process};

/// A history in which no operations of different processes are ordered by equal times.
pub struct Untied {
    pub history: History,
    /// The former index of each event.
    pub order: Vec<u64>,
    /// The index of an event at whose time the order within processes was given up too, if there is one. Then the history may be
    /// valid although the real one is not.
    pub loosened: Option<u64>,
}

/// Reorders a history so that equal times order no operations of different processes. `None` if they order none already.
pub fn untie(history: &History) -> Option<Untied> {
    let instants = || history.events.chunk_by(|one, next| one.time == next.time);
    if !instants().any(orders_processes) {
        return None;
    }
    let (mut events, mut loosened) = (Vec::with_capacity(history.events.len()), None);
    for instant in instants() {
        let first = events.len();
        events.extend_from_slice(instant);
        if orders_processes(instant) && !reorder(&mut events[first..]) {
            loosened.get_or_insert(first as u64);
        }
    }
    let order: Vec<u64> = events.iter().map(|event| event.index).collect();
    let mut new = vec![0; events.len()];
    for (index, event) in (0..).zip(&mut events) {
        new[std::mem::replace(&mut event.index, index) as usize] = index;
    }
    let mut operations = history.operations.clone();
    for operation in &mut operations {
        operation.invoke_index = new[operation.invoke_index as usize];
        operation.complete_index = operation.complete_index.map(|index| new[index as usize]);
    }
    operations.sort_by_key(|operation| operation.invoke_index);
    Some(Untied { history: History { events, operations }, order, loosened })
}

fn is_completion(event: &Event) -> bool {
    event.kind != EventType::Invoke && event.process != Process::Nemesis
}

/// Whether a completion stands before an invocation of another process.
fn orders_processes(instant: &[Event]) -> bool {
    let (mut completed, mut are_several) = (None, false);
    instant.iter().any(|event| {
        if is_completion(event) {
            are_several |= *completed.get_or_insert(event.process) != event.process;
        }
        event.kind == EventType::Invoke
            && completed.is_some_and(|process| are_several || process != event.process)
    })
}

/// Puts invocations before completions. Returns whether each process could keep its own order.
fn reorder(instant: &mut [Event]) -> bool {
    let (mut completed, mut going_on) = (HashSet::new(), HashSet::new());
    for event in instant.iter() {
        if is_completion(event) {
            completed.insert(event.process);
        } else if completed.contains(&event.process) {
            going_on.insert(event.process);
        }
    }
    let is_exact = going_on.len() <= 1;
    instant.sort_by_key(|event| match is_completion(event) {
        _ if is_exact && going_on.contains(&event.process) => 1,
        false => 0,
        true => 2,
    });
    is_exact
}
