//! `set`: Jepsen's test for lost writes, on any key-value store. Each key is written once, and read at the end.

use std::collections::{BTreeMap, HashMap};

use ordalia_checker::wording::{at, by_key, describe, expected, of_key, wrong};
use ordalia_checker::{
    Budget, Checker, CheckerInfo, Judgement, Measured, Message, Metric, Stats, Unit, Verdict, View, message,
};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::verdict::text::{count, many, time};
use ordalia_history::{Event, EventType, FaultWindow, Operation, Outcome, Value, fault_windows};
use ordalia_node::Body;

use crate::register::Register;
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
    lost: Vec<&'a Operation>,
    /// Reads of a value that no write, or only a failed one, explains.
    unexpected: Vec<&'a Operation>,
    /// Keys that were not written exactly once, or not read after an acknowledged write.
    unjudged: usize,
}

impl<'a> Fates<'a> {
    fn of(operations: &'a [Operation]) -> Self {
        let mut fates = Self::default();
        for of in by_key(operations).into_iter().filter(|of| of.key.is_some()) {
            let (reads, writes): (Vec<&Operation>, Vec<_>) =
                of.operations.into_iter().partition(|one| one.f == "read");
            let [write] = writes[..] else {
                fates.unjudged += 1;
                continue;
            };
            let is_later = |read: &&Operation| {
                read.outcome == Outcome::Ok && Some(read.invoked_ns) >= write.completed_ns
            };
            fates.acknowledged += usize::from(write.outcome == Outcome::Ok);
            match (write.outcome, reads.into_iter().rfind(is_later)) {
                (Outcome::Ok, None) => fates.unjudged += 1,
                (Outcome::Ok, Some(read)) if read.output.is_null() => fates.lost.push(write),
                (outcome, Some(read))
                    if !read.output.is_null() && (outcome == Outcome::Fail || read.output != write.input) =>
                {
                    fates.unexpected.push(read);
                }
                _ => {}
            }
        }
        fates.lost.sort_by_key(|write| write.invoked_ns);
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

/// Describes lost writes that went to one node and have the same [`first_fault`]. `read` misses the first of them.
fn lost_group(writes: &[&Operation], fault: Option<&FaultWindow>, read: Option<&Operation>) -> Message {
    let Some(first) = writes.first() else { return Message::default() };
    let when = fault.map_or("with no fault from then on".to_owned(), |fault| {
        let relation = if first.invoked_ns < fault.start_ns { "before" } else { "during" };
        format!("{relation} the fault “{}” at {}", fault.label, time(fault.start_ns))
    });
    let (number, node) = (count(writes.len() as u64), first.node.as_deref().unwrap_or("a node"));
    let missed =
        read.map(|read| message!(", which the final {} did not find", wrong(read))).unwrap_or_default();
    let example =
        message!("{}{} at {}{}", of_key(first.key.as_ref()), describe(first), at(first.invoked_ns), missed);
    message!("{number} of them went to {node} {when}. The first: {}", example).with([expected(&first.input)])
}

struct LostWrites;

impl Checker for LostWrites {
    fn name(&self) -> &str {
        "lost-writes"
    }

    fn judge(&self, seen: &View<'_>, _: &Budget) -> Judgement {
        let Fates { acknowledged, lost, unexpected, unjudged } = Fates::of(&seen.operations);
        let (mut judgement, faults) = (Judgement::new(Verdict::Valid), fault_windows(seen.events));
        let final_reads: HashMap<_, _> = seen
            .operations
            .iter()
            .filter(|one| one.f == "read" && one.outcome == Outcome::Ok)
            .map(|read| (&read.key, read))
            .collect();
        let mut groups: BTreeMap<_, Vec<&Operation>> = BTreeMap::new();
        for write in &lost {
            let read = final_reads.get(&write.key).map_or(u64::MAX, |read| read.invoked_ns);
            groups.entry((first_fault(write, read, &faults), &write.node)).or_default().push(write);
        }
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|(_, writes)| std::cmp::Reverse(writes.len()));
        for (nth, ((fault, _), writes)) in groups.iter().take(NAMED).enumerate() {
            let all = format!(
                "{} of {} lost; ",
                count(lost.len() as u64),
                many(acknowledged, "acknowledged write")
            );
            let head = if nth == 0 { all.as_str() } else { "" };
            let group =
                lost_group(writes, fault.map(|at| &faults[at]), final_reads.get(&writes[0].key).copied());
            judgement.broken("lost", message!("{head}{}", group));
        }
        if let Some(read) = unexpected.first() {
            let reason = message!(
                "{}{} found a value whose write had failed, or that nobody wrote",
                of_key(read.key.as_ref()),
                wrong(read)
            );
            judgement.broken("unexpected", reason);
        }
        if unjudged > 0 || acknowledged == 0 {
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
        let lost = Fates::of(&run.history.operations).lost.len();
        vec![Metric::cost("lost", "acknowledged writes that were lost", Unit::Count, lost as f64)]
    }
}
