//! `set`: Jepsen's test for lost writes, on any key-value store. Each key is written once, and read at the end.

use std::collections::BTreeMap;

use ordalia_checker::wording::{at, by_key, describe, expected, key_prefix, wrong};
use ordalia_checker::{
    Budget, Checker, CheckerInfo, Judgement, Measured, Message, Metric, Unit, Verdict, View, message,
};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::verdict::text::{count, many, time};
use ordalia_history::{Event, EventType, FaultWindow, Operation, Outcome, Value, fault_windows};
use ordalia_judge::Stats;
use ordalia_node::Body;

use crate::register::Register;
use crate::shared::losses::with_unread;
use crate::shared::settings::{reads_value, with_general};

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = &["read", "write"];
/// The number of faults that the verdict names.
const NAMED: usize = 5;
/// The time that replicas have to catch up before the reads.
const SETTLE_NS: u64 = 1_000_000_000;

/// The checker of this workload.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: "lost-writes",
    about: "a key that was written once has its value at the end, unless the write failed",
    make: |_| Box::new(LostWrites),
}];

/// The generators and checkers of the workload `set`.
pub struct Set(pub WorkloadSettings);

fn operation(f: &'static str, number: u64, value: Value) -> Op {
    Op { f, key: Some(format!("k{number}").into()), value }
}

impl Workload for Set {
    fn converges(&self) -> bool {
        true
    }

    fn load(&self) -> Box<dyn Generator> {
        let shape = self.0.shape;
        self.0.paced(generators::ops(
            (0..).map(move |number| operation("write", number, shape.padded(number.into()))),
        ))
    }

    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        let threads = self.0.threads as u64;
        let reads = generators::per_client(move |thread| {
            let mut number = thread as u64;
            move |last: Option<&Event>| {
                number += if last.is_some_and(|last| last.kind == EventType::Ok) { threads } else { 0 };
                (number < invoked).then(|| operation("read", number, Value::Null))
            }
        });
        Box::new(generators::then(generators::sleep(SETTLE_NS), reads))
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        Register::new(&self.0).request(op, process)
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        Register::new(&self.0).complete(op, request, reply)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default().expecting(REQUIRES.iter().copied()).observing(&["write"], reads_value);
        with_general(vec![Box::new(LostWrites)], stats)
    }
}

/// What became of the writes.
#[derive(Default)]
struct Fates<'a> {
    acknowledged: usize,
    /// Each write with the read that misses it.
    lost: Vec<(&'a Operation, &'a Operation)>,
    /// Reads of a value that no write, or only a failed one, explains.
    unexpected: Vec<&'a Operation>,
    /// The number of acknowledged writes that no later read has returned a result for.
    unread: usize,
    /// The number of keys that were not written exactly once.
    unjudged: usize,
}

impl<'a> Fates<'a> {
    fn new(operations: &'a [Operation]) -> Self {
        let mut fates = Self::default();
        let last_write_ns =
            operations.iter().filter(|operation| operation.f != "read").map(|write| write.invoked_ns).max();
        let settled_ns = last_write_ns.unwrap_or_default().saturating_add(SETTLE_NS);
        for of in by_key(operations).into_iter().filter(|of| of.key.is_some()) {
            let (reads, writes): (Vec<&Operation>, Vec<_>) =
                of.operations.into_iter().partition(|operation| operation.f == "read");
            let [write] = writes[..] else {
                fates.unjudged += 1;
                continue;
            };
            let is_later = |read: &&Operation| {
                read.outcome == Outcome::Ok && Some(read.invoked_ns) >= write.completed_ns
            };
            fates.acknowledged += usize::from(write.outcome == Outcome::Ok);
            // There are several final reads if the nodes lead in turn. Each must find the value.
            let mut later = reads.into_iter().filter(is_later);
            let finals = later.clone().filter(|read| read.invoked_ns >= settled_ns);
            let seen_ns = finals
                .clone()
                .filter(|read| read.output == write.input)
                .filter_map(|read| read.completed_ns)
                .min();
            let is_lost = |read: &Operation| {
                read.output.is_null()
                    && (write.outcome == Outcome::Ok || seen_ns.is_some_and(|ns| ns < read.invoked_ns))
            };
            let is_unexpected = |read: &Operation| {
                !read.output.is_null() && (write.outcome == Outcome::Fail || read.output != write.input)
            };
            let wrong = finals.clone().find(|read| is_lost(read) || is_unexpected(read));
            match (write.outcome, wrong.or(later.next_back())) {
                (Outcome::Ok, None) => fates.unread += 1,
                (_, Some(read)) if is_lost(read) => fates.lost.push((write, read)),
                (_, Some(read)) if is_unexpected(read) => fates.unexpected.push(read),
                _ => {}
            }
        }
        fates.lost.sort_by_key(|(write, _)| write.invoked_ns);
        fates
    }
}

/// The position of the first fault that was active between a write and the read that misses it. A fault that was over
/// before the write began cannot have lost it.
fn first_fault(write: &Operation, read_ns: u64, faults: &[FaultWindow]) -> Option<usize> {
    faults
        .iter()
        .position(|fault| fault.end_ns != Some(fault.start_ns) && fault.overlaps(write.invoked_ns, read_ns))
}

/// Describes lost writes that went to one node and have the same [`first_fault`]. Each has the read that misses it.
fn lost_group(writes: &[(&Operation, &Operation)], fault: Option<&FaultWindow>) -> Message {
    let Some((first, read)) = writes.first() else { return Message::default() };
    let when = fault.map_or("with no fault from then on".to_owned(), |fault| {
        let relation = if first.invoked_ns < fault.start_ns { "before" } else { "during" };
        format!("{relation} the fault “{}” at {}", fault.label, time(fault.start_ns))
    });
    let number = count(writes.len() as u64);
    let node = first.node.as_deref().unwrap_or("a node");
    let missed = message!(", which the final {} did not find", wrong(read));
    let example = message!(
        "{}{} at {}{}",
        key_prefix(first.key.as_ref()),
        describe(first),
        at(first.invoked_ns),
        missed
    );
    message!("{number} of them went to {node} {when}. The first: {}", example).with([expected(&first.input)])
}

/// Says how many acknowledged writes were not read, and why the last read that failed did so.
fn describe_unread(unread: usize, acknowledged: usize, operations: &[Operation]) -> String {
    let reads = operations.iter().rev().filter(|operation| operation.f == "read");
    let mut errors = reads.filter(|read| read.outcome != Outcome::Ok).filter_map(|read| read.error.as_ref());
    let cause =
        errors.next().map_or(String::new(), |error| format!("; the last error of a read was {error}"));
    let writes = many(acknowledged, "acknowledged write");
    format!("{} of {writes} could not be read, and may be lost{cause}", count(unread as u64))
}

struct LostWrites;

impl Checker for LostWrites {
    fn name(&self) -> &str {
        "lost-writes"
    }

    fn judge(&self, seen: &View<'_>, _: &Budget) -> Judgement {
        let Fates { acknowledged, lost, unexpected, unread, unjudged } = Fates::new(&seen.operations);
        let mut judgement = Judgement::new(Verdict::Valid);
        let faults = fault_windows(seen.events);

        // Group the lost writes by fault and by node, so that a few reasons can describe all of them.
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for &(write, read) in &lost {
            groups
                .entry((first_fault(write, read.invoked_ns, &faults), &write.node))
                .or_default()
                .push((write, read));
        }

        // Report the largest groups. Only the first reason has the totals.
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|(_, writes)| std::cmp::Reverse(writes.len()));
        for (nth, ((fault, _), writes)) in groups.iter().take(NAMED).enumerate() {
            let totals = format!(
                "{} of {} lost; ",
                count(lost.len() as u64),
                many(acknowledged, "acknowledged write")
            );
            let head = if nth == 0 { totals.as_str() } else { "" };
            let group = lost_group(writes, fault.map(|at| &faults[at]));
            judgement.broken("lost", message!("{head}{}", group));
        }

        // Of the reads with an unexpected value only the first is reported.
        if let Some(read) = unexpected.first() {
            let reason = message!(
                "{}{} found a value whose write had failed, or that nobody wrote",
                key_prefix(read.key.as_ref()),
                wrong(read)
            );
            judgement.broken("unexpected", reason);
        }
        if unread > 0 {
            judgement.unknown("unread", describe_unread(unread, acknowledged, &seen.operations));
        } else if unjudged > 0 || acknowledged == 0 {
            let found = format!(
                "{} and {} without that",
                many(acknowledged, "acknowledged write"),
                many(unjudged, "key")
            );
            judgement
                .unknown("unread", format!("expected one write and a later read of each key, found {found}"));
        }
        judgement.detail("acknowledged", acknowledged);
        judgement.detail("lost_count", lost.len());
        judgement.detail("unexpected_count", unexpected.len());
        judgement
    }

    fn metrics(&self, run: &Measured<'_>) -> Vec<Metric> {
        let Fates { lost, unread, .. } = Fates::new(&run.history.operations);
        let lost = Metric::cost("lost", "acknowledged writes that were lost", Unit::Count, lost.len() as f64);
        with_unread(vec![lost], unread)
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use ordalia_history::{OpError, Process};

    use super::*;

    /// The number of lost writes, if a write has this outcome, and its key is read at these times. One of the reads misses it.
    fn lost(outcome: EventType, found_ns: u64, missed_ns: u64) -> usize {
        let mut steps =
            [(0, "write", Value::from(1)), (missed_ns, "read", Value::Null), (found_ns, "read", 1.into())];
        steps.sort_by_key(|(time, ..)| *time);
        let mut events = Vec::new();
        for (time, f, value) in steps {
            let (process, ended) = if f == "write" { (0, outcome) } else { (1, EventType::Ok) };
            for (later, kind) in [(0, EventType::Invoke), (1, ended)] {
                let event = Event::new(
                    events.len() as u64,
                    time + later,
                    Process::Client(process),
                    kind,
                    f.into(),
                    value.clone(),
                );
                events.push(Event { key: Some("k0".into()), ..event });
            }
        }
        Fates::new(&History::new(events).unwrap().operations).lost.len()
    }

    #[test]
    fn each_final_read_must_find_the_value_but_an_early_one_may_be_stale() {
        assert_eq!(lost(EventType::Ok, 9 * SETTLE_NS, 10), 0);
        assert_eq!(lost(EventType::Ok, 9 * SETTLE_NS, 2 * SETTLE_NS), 1);
    }

    #[test]
    fn a_write_with_an_unknown_outcome_must_stay_once_a_final_read_has_found_it() {
        assert_eq!(lost(EventType::Info, 9 * SETTLE_NS, 2 * SETTLE_NS), 0);
        assert_eq!(lost(EventType::Info, 2 * SETTLE_NS, 9 * SETTLE_NS), 1);
    }

    #[test]
    fn a_write_that_cannot_be_read_is_not_counted_as_kept() {
        let steps = [
            ("write", EventType::Invoke),
            ("write", EventType::Ok),
            ("read", EventType::Invoke),
            ("read", EventType::Fail),
        ];
        let mut events = Vec::new();
        for (index, (f, kind)) in (0..).zip(steps) {
            let event = Event::new(index, index * SETTLE_NS, Process::Client(0), kind, f.into(), 1.into());
            let error = (kind == EventType::Fail).then(|| OpError::new("http-500"));
            events.push(Event { key: Some("k0".into()), error, ..event });
        }
        let history = History::new(events).unwrap();

        let metrics =
            LostWrites.metrics(&Measured { history: &history, nodes: 1, load_ns: 0, messages: None });
        assert_eq!(Vec::from_iter(metrics.iter().map(|metric| metric.name.as_str())), ["unread"]);
        assert_eq!(
            describe_unread(1, 1, &history.operations),
            "1 of 1 acknowledged write could not be read, and may be lost; the last error of a read was http-500"
        );
    }
}
