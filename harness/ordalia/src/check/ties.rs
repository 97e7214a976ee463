//! Equal times do not order the operations of different processes.
//!
//! Checkers go by the order of events. So if one process completes an operation at the time at which another invokes one, the
//! invocation must come first. That is impossible if two processes both complete and then invoke at one time: each has its own
//! order. Then the history is checked with too much order and with too little, and the verdict is unknown if the two disagree.
//! The same holds if several whole operations fit into one tick of the clock, which then says nothing about their order.

use std::collections::HashSet;

use ordalia_checker::transactions::COARSE_CLOCK_OPERATIONS;
use ordalia_checker::{History, Judgement, wording};
use ordalia_history::verdict::message;
use ordalia_history::{Event, EventHeader, EventType, Process};

/// An order of events in which no operations of different processes are ordered by equal times.
pub struct TieBreakOrder {
    /// The former index of each event.
    pub former: Vec<u64>,
    /// The index of an event at whose time more order was given up than touching operations require, if there is one. Then the history may be
    /// valid although the real one is not.
    pub loosened: Option<u64>,
}

/// Reorders events so that equal times order no operations of different processes. `None` if they order none already.
pub fn order(events: impl Iterator<Item = EventHeader>) -> Option<TieBreakOrder> {
    let mut events = events.peekable();
    let mut instant = Vec::new();
    let mut order = None;
    while let Some(event) = events.next() {
        instant.push(event);
        if events.peek().is_some_and(|next| next.time == event.time) {
            continue;
        }
        if instant.len() > 1 && orders_processes(&instant) {
            let first = instant[0].index;
            let order =
                order.get_or_insert_with(|| TieBreakOrder { former: (0..first).collect(), loosened: None });
            let is_coarse = count_whole_operations(&instant) >= COARSE_CLOCK_OPERATIONS;
            if !reorder(&mut instant) || is_coarse {
                order.loosened.get_or_insert(first);
            }
        }
        if let Some(order) = &mut order {
            order.former.extend(instant.iter().map(|event| event.index));
        }
        instant.clear();
    }
    order
}

impl TieBreakOrder {
    /// The history with its events in this order.
    pub fn applied_to(&self, history: &History) -> History {
        let mut new = vec![0; self.former.len()];
        let moved = |(index, former): (u64, &u64)| {
            new[*former as usize] = index;
            Event { index, ..history.events[*former as usize].clone() }
        };
        let events = (0..).zip(&self.former).map(moved).collect();
        let mut operations = history.operations.clone();
        for operation in &mut operations {
            operation.invoke_index = new[operation.invoke_index as usize];
            operation.complete_index = operation.complete_index.map(|index| new[index as usize]);
        }
        operations.sort_by_key(|operation| operation.invoke_index);
        History { events, operations }
    }
}

/// Makes a judgement unknown that is valid only if the events at the time of this one have no order.
pub fn doubt(judgement: &mut Judgement, index: u64) {
    let why = message!(
        "the clock is too coarse: several processes complete and invoke operations at the same \
         timestamp, first at {}, and the verdict depends on their order",
        wording::event(index)
    );
    judgement.unknown("coarse-clock", why);
}

/// The number of operations that are both invoked and completed with ok.
fn count_whole_operations(instant: &[EventHeader]) -> usize {
    let mut open = HashSet::new();
    let is_whole = |event: &&EventHeader| match event.kind {
        EventType::Invoke => {
            open.insert(event.process);
            false
        }
        kind => open.remove(&event.process) && kind == EventType::Ok,
    };
    instant.iter().filter(is_whole).count()
}

fn is_completion(event: &EventHeader) -> bool {
    event.kind != EventType::Invoke && event.process != Process::Nemesis
}

/// Whether a completion stands before an invocation of another process.
fn orders_processes(instant: &[EventHeader]) -> bool {
    let mut completed = None;
    let mut are_several = false;
    instant.iter().any(|event| {
        if is_completion(event) {
            are_several |= *completed.get_or_insert(event.process) != event.process;
        }
        event.kind == EventType::Invoke
            && completed.is_some_and(|process| are_several || process != event.process)
    })
}

/// Puts invocations before completions. Returns whether each process could keep its own order.
fn reorder(instant: &mut [EventHeader]) -> bool {
    let mut completed = HashSet::new();
    let mut going_on = HashSet::new();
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
