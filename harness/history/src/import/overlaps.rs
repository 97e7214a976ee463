//! Operations of one client that overlap.
//!
//! A record with a call and a return needs no process to be paired. Porcupine uses the client only for its picture, so many
//! files have the same one in all records, or one for a whole pool of threads.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use super::time::Time;
use crate::{EventHeader, EventType, LoadedHistory, Process};

/// Whether the events are the calls and returns of whole operations in turn. Otherwise the file has single events too, which
/// only their process pairs.
pub(super) fn are_whole(events: &[EventHeader]) -> bool {
    events.chunks(2).all(|pair| {
        matches!(pair, [call, end] if call.kind == EventType::Invoke && end.kind != call.kind && call.process == end.process)
    })
}

/// Spreads the operations of each client whose operations overlap over several processes, which keep the client's name. The
/// history then has no sessions. `events` are the calls and returns of whole operations in turn, and `times` has their times.
pub(super) fn separate(events: &mut [EventHeader], times: &[Time], history: &mut LoadedHistory) {
    let time = |at: usize| times.get(at);
    let mut calls = BTreeMap::<u64, Vec<usize>>::new();
    for (at, call) in events.iter().enumerate().step_by(2) {
        if let Process::Client(number) = call.process {
            calls.entry(number).or_default().push(at);
        }
    }
    let used = Vec::from_iter(calls.keys().copied());
    let mut overlapping = None;
    let mut unused = (0..).filter(|number| used.binary_search(number).is_err());
    for (client, mut calls) in calls {
        calls.sort_by_key(|at| (time(*at), time(at + 1)));
        // The return of an indeterminate operation is put at its call, so it touches nothing.
        let follows = |pair: &[usize]| {
            let end = time(pair[0] + 1);
            let next = time(pair[1]);
            end < next
                || end == next
                    && (!history.has_closed_intervals || events[pair[0] + 1].kind == EventType::Info)
        };
        if calls.windows(2).all(follows) {
            continue;
        }
        let name = history.numbering.names.get(&client).cloned().unwrap_or_else(|| client.to_string());
        // Each process with the time of its last return. Operations that touch are concurrent.
        let mut busy = BinaryHeap::from([Reverse((None, client))]);
        for at in calls {
            let is_free = busy.peek().is_some_and(|Reverse((end, _))| *end < time(at));
            let free = if is_free { busy.pop().map(|Reverse((_, process))| process) } else { unused.next() };
            let process = free.unwrap_or(client);
            busy.push(Reverse((time(at + 1), process)));
            for event in &mut events[at..at + 2] {
                event.process = Process::Client(process);
            }
            history.numbering.names.entry(process).or_insert_with(|| name.clone());
        }
        overlapping.get_or_insert(name);
    }
    if let Some(name) = overlapping {
        history.reading.lacks_processes = true;
        history.notices.push(format!(
            "process {name} has overlapping operations, so operations are ordered only by time, and \
             processes are not treated as sessions"
        ));
    }
}
