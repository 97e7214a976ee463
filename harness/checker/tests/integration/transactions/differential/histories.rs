//! Small histories: all of them, and random ones. Keys from 10 on are lists, and each value is written once in all.

use std::collections::BTreeMap;

use ordalia_history::{Event, EventType, Process, Value};
use rand::seq::IndexedRandom;
use rand::{Rng, RngExt};
use serde_json::json;

#[derive(Clone, Debug)]
pub enum Op {
    Write(u64, u64),
    Read(u64, Vec<u64>),
}

#[derive(Clone, Debug)]
pub struct Txn {
    pub ops: Vec<Op>,
    pub outcome: EventType,
    pub process: u64,
    pub start: u64,
    pub end: u64,
    pub timestamp: Option<u64>,
    /// For the positions of the reads that are parts of predicate reads: the number of the predicate read, and whether it has
    /// returned the row.
    pub rows: BTreeMap<usize, (usize, bool)>,
}

pub fn is_list(key: u64) -> bool {
    key >= 10
}

impl Op {
    pub fn value_for(&self, wanted: u64) -> Option<u64> {
        if let Op::Write(key, value) = self
            && *key == wanted
        {
            Some(*value)
        } else {
            None
        }
    }
}

impl Txn {
    pub fn written(&self, key: u64) -> impl Iterator<Item = u64> {
        self.ops.iter().filter_map(move |op| op.value_for(key))
    }

    pub fn reads(&self) -> impl Iterator<Item = (u64, &[u64])> {
        let ops = if self.outcome == EventType::Ok { &self.ops[..] } else { &[] };
        ops.iter()
            .filter_map(|op| if let Op::Read(key, seen) = op { Some((*key, seen.as_slice())) } else { None })
    }
}

pub fn events(txns: &[Txn]) -> Vec<Event> {
    let op = |op: &Op| match op {
        Op::Write(key, value) => json!([if is_list(*key) { "append" } else { "w" }, key, value]),
        Op::Read(key, seen) => {
            json!(["r", key, if is_list(*key) { json!(seen) } else { json!(seen.last()) }])
        }
    };
    events_with(txns, |at| txns[at].ops.iter().map(op).collect())
}

/// The events of transactions, each with the micro-operations that are given for its position.
pub fn events_with(txns: &[Txn], ops: impl Fn(usize) -> Vec<Value>) -> Vec<Event> {
    let event = |at: usize, time, kind| {
        let commit =
            if kind == EventType::Invoke { None } else { txns[at].timestamp.map(|at| json!(["commit", at])) };
        let value = ops(at).into_iter().chain(commit).collect();
        Event::new(time, time, Process::Client(txns[at].process), kind, "txn".into(), value)
    };
    let mut events: Vec<Event> = txns
        .iter()
        .enumerate()
        .flat_map(|(at, txn)| [event(at, txn.start, EventType::Invoke), event(at, txn.end, txn.outcome)])
        .collect();
    events.sort_by_key(|event| (event.time, event.kind));
    events
}

/// Each transaction overlaps only the next one, and two processes take turns.
fn timed(at: u64, ops: Vec<Op>) -> Txn {
    Txn {
        ops,
        outcome: EventType::Ok,
        process: at % 2,
        start: 10 * at,
        end: 10 * at + 15,
        timestamp: None,
        rows: BTreeMap::new(),
    }
}

/// All histories of so many transactions with one or two operations on two keys, with every result that is made of
/// written values. The first operation is on the first key, which loses nothing if both have the same type.
pub fn all(count: u32, keys: [u64; 2], visit: &mut dyn FnMut(&[Txn])) {
    for shape in (0..20_u64.pow(count)).filter(|shape| shape % 2 == 0) {
        let txn = |at: u64| {
            let own = shape / 20_u64.pow(at as u32) % 20;
            let op = |(code, value): (u64, u64)| {
                if code < 2 {
                    Op::Read(keys[code as usize], Vec::new())
                } else {
                    Op::Write(keys[code as usize - 2], value)
                }
            };
            timed(at, [own % 4, own / 4].into_iter().filter(|code| *code < 4).zip(2 * at..).map(op).collect())
        };
        fill(&mut (0..count.into()).map(txn).collect::<Vec<_>>(), 0, visit);
    }
}

/// Visits all results of the reads from this position on. That of the read at this position may become longer.
fn fill(txns: &mut [Txn], position: usize, visit: &mut dyn FnMut(&[Txn])) {
    if position == 2 * txns.len() {
        return visit(txns);
    }
    fill(txns, position + 1, visit);
    let Some(Op::Read(key, seen)) = txns[position / 2].ops.get(position % 2).cloned() else { return };
    let values: Vec<u64> =
        txns.iter().flat_map(|txn| txn.written(key)).filter(|value| !seen.contains(value)).collect();
    if is_list(key) || seen.is_empty() {
        for value in values {
            txns[position / 2].ops[position % 2] = Op::Read(key, [seen.as_slice(), &[value]].concat());
            fill(txns, position, visit);
        }
    }
    txns[position / 2].ops[position % 2] = Op::Read(key, seen);
}

/// A history of a database in which a transaction misses each of the last commits with some chance. With 0 it is legal.
pub fn random(rng: &mut impl Rng, count: u64, keys: &[u64], chance: f64) -> Vec<Txn> {
    let mut txns: Vec<Txn> = Vec::new();
    let spread: u64 = *[8, 25, 100].choose(rng).unwrap();
    for at in 0..count {
        let start = 100 + 10 * at - rng.random_range(1..spread);
        let end = 100 + 10 * at + rng.random_range(1..spread);
        let process = (rng.random_range(0..2)..)
            .find(|process| txns.iter().all(|txn| txn.process != *process || txn.end < start))
            .unwrap();
        let outcome =
            *[EventType::Fail, EventType::Info].get(rng.random_range(0..20)).unwrap_or(&EventType::Ok);
        let missed: Vec<bool> = (0..at).map(|other| other + 5 >= at && rng.random_bool(chance)).collect();
        let mut txn =
            Txn { ops: Vec::new(), outcome, process, start, end, timestamp: None, rows: BTreeMap::new() };
        for value in (10 * at..).take(rng.random_range(1..=4)) {
            let key = *keys.choose(rng).unwrap();
            let writers = txns
                .iter()
                .zip(&missed)
                .filter(|(txn, _)| txn.outcome != EventType::Fail && txn.written(key).next().is_some());
            let mut seen: Vec<u64> = writers
                .take_while(|(_, is_missed)| !**is_missed)
                .flat_map(|(txn, _)| txn.written(key))
                .chain(txn.written(key))
                .collect();
            seen.drain(..if is_list(key) { 0 } else { seen.len().saturating_sub(1) });
            txn.ops.push(if rng.random_bool(0.5) { Op::Read(key, seen) } else { Op::Write(key, value) });
        }
        txns.push(txn);
    }
    txns
}

/// Gives most transactions that are ok a commit timestamp. These mostly rise, and some are equal.
pub fn stamp(rng: &mut impl Rng, txns: &mut [Txn]) {
    for (at, txn) in (0..).zip(txns).filter(|(_, txn)| txn.outcome == EventType::Ok) {
        txn.timestamp = rng.random_bool(0.85).then(|| at + rng.random_range(0..3));
    }
}

/// Changes one result or outcome.
pub fn mutate(rng: &mut impl Rng, txns: &mut [Txn]) {
    let before = txns.to_vec();
    let txn = &mut txns[rng.random_range(0..txns.len())];
    let at = rng.random_range(0..txn.ops.len());
    let Op::Read(key, seen) = &mut txn.ops[at] else { return txn.outcome = EventType::Fail };
    let values: Vec<Option<u64>> =
        before.iter().flat_map(|txn| txn.written(*key)).map(Some).chain([None]).collect();
    seen.truncate(if is_list(*key) { rng.random_range(0..=seen.len()) } else { 0 });
    seen.extend(values.choose(rng).unwrap());
}
