//! Detects a store that starts to drop writes partway through a run.
//!
//! Weak consistency models allow any read to be stale, so such a store violates none of them. Observing the early
//! writes is therefore not enough: reads must keep observing writes until the end of the run.

mod tails;

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
pub(crate) use tails::LateWriteEvidence;

use ordalia_history::verdict::wording::{at, describe, node};
use ordalia_history::verdict::{Judgement, WRITING_TXN, is_read_step, message, operation_kind, rows_read};
use ordalia_history::{Operation, Outcome, Value};

/// How many writes in a row reads must miss before the check fails. Fewer may just be replication lag.
const MIN_MISSED_WRITES: usize = 10;

/// A read or write of one key by an operation.
struct Access<'a> {
    operation: &'a Operation,
    key: &'a Value,
    value: &'a Value,
}

impl Access<'_> {
    /// Returns the history index at which the operation completed. An operation with an unknown outcome may take effect
    /// at any later time, so it gets `u64::MAX`, which sorts after every index.
    fn end(&self) -> u64 {
        if self.operation.outcome != Outcome::Ok {
            return u64::MAX;
        }
        self.operation.complete_index.unwrap_or(u64::MAX)
    }
}

/// What an access does to its key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AccessKind {
    Read,
    Write,
    /// A compare-and-set. It may overwrite a write before any read sees it, which excuses that write. Observing its
    /// value does not show that plain writes are stored.
    Replace,
    Delete,
}

/// Visits a client operation's updates if they may have taken effect, and its reads if it succeeded.
fn each_access<'a>(operation: &'a Operation, mut visit: impl FnMut(AccessKind, Access<'a>)) {
    match (operation.f.as_str(), &operation.key) {
        _ if operation.outcome == Outcome::Fail => {}
        ("txn", _) => each_access_of_transaction(operation, visit),
        ("write", Some(key)) => visit(AccessKind::Write, Access { operation, key, value: &operation.input }),
        ("cas", Some(key)) => {
            visit(AccessKind::Replace, Access { operation, key, value: &operation.input[1] })
        }
        ("delete", Some(key)) => visit(AccessKind::Delete, Access { operation, key, value: &Value::Null }),
        ("read", Some(key)) if operation.outcome == Outcome::Ok => {
            // Some reads return a version or a guarantee after the value.
            let value = operation.output.get(0).unwrap_or(&operation.output);
            visit(AccessKind::Read, Access { operation, key, value });
        }
        _ => {}
    }
}

/// Visits a transaction's external reads, followed by its last write to each key.
fn each_access_of_transaction<'a>(operation: &'a Operation, mut visit: impl FnMut(AccessKind, Access<'a>)) {
    let is_ok = operation.outcome == Outcome::Ok;
    let mut own_writes = Vec::<Access<'a>>::new();
    for step in operation.steps() {
        if !is_read_step(step) {
            let access = Access { operation, key: &step[1], value: &step[2] };
            own_writes.retain(|write| write.key != access.key);
            own_writes.push(access);
        } else if is_ok {
            for (key, value) in rows_read(step) {
                if own_writes.iter().all(|write| write.key != key) {
                    visit(AccessKind::Read, Access { operation, key, value });
                }
            }
        }
    }
    for write in own_writes {
        visit(AccessKind::Write, write);
    }
}

/// Returns the values that a read observed: the elements of a list, or otherwise the result itself.
fn observed_values(result: &Value) -> &[Value] {
    result.as_array().map_or(std::slice::from_ref(result), Vec::as_slice)
}

fn is_read_only(operation: &Operation) -> bool {
    operation_kind(&operation.f, &operation.input) != WRITING_TXN
}

/// The writes that may have taken effect and the reads that succeeded, in invocation order.
#[derive(Default)]
struct Accesses<'a> {
    writes: Vec<Access<'a>>,
    reads: Vec<Access<'a>>,
    replacements: Vec<Access<'a>>,
    /// The deletes of each key, as `(invocation index, latest completion index of this or any earlier delete)`.
    deletes: HashMap<&'a Value, Vec<(u64, u64)>>,
}

impl<'a> Accesses<'a> {
    fn new(operations: &'a [Operation]) -> Self {
        let mut accesses = Self::default();
        for operation in operations {
            each_access(operation, |kind, access| match kind {
                AccessKind::Read => accesses.reads.push(access),
                AccessKind::Write => accesses.writes.push(access),
                AccessKind::Replace => accesses.replacements.push(access),
                AccessKind::Delete => {
                    let deletes = accesses.deletes.entry(access.key).or_default();
                    let earlier = deletes.last().map_or(0, |(_, end)| *end);
                    deletes.push((operation.invoke_index, access.end().max(earlier)));
                }
            });
        }
        accesses
    }

    /// If `read` found its key absent, returns the latest completion index among the deletes that could explain that.
    /// Otherwise, or if there is no such delete, returns 0, which makes the result look older than every write.
    fn deleted(&self, read: &Access<'a>) -> u64 {
        if !read.value.is_null() {
            return 0;
        }
        let Some(deletes) = self.deletes.get(read.key) else { return 0 };
        deletes[..deletes.partition_point(|(invoked, _)| *invoked < read.end())]
            .last()
            .map_or(0, |(_, end)| *end)
    }

    /// Returns the writes that were invoked after another write to the same key had committed.
    fn overwrites(&self) -> Vec<&Access<'a>> {
        let mut first_ends = HashMap::default();
        let is_overwrite = |write: &&Access<'a>| {
            let first_end = first_ends.entry(write.key).or_insert(u64::MAX);
            *first_end = write.end().min(*first_end);
            *first_end < write.operation.invoke_index
        };
        self.writes.iter().filter(is_overwrite).collect()
    }
}

/// A key, and the node that a request for it was sent to.
type Replica<'a> = (&'a Value, Option<&'a str>);

/// An index of which writes the reads observed.
struct Observations<'a> {
    observed: HashSet<(&'a Value, &'a Value)>,
    /// The reads of each replica, as `(invocation index, completion index of the update that produced the result)`. The
    /// second index is 0 if no single update did, and `u64::MAX` if that update's outcome is unknown.
    reads: HashMap<Replica<'a>, Vec<(u64, u64)>>,
}

impl<'a> Observations<'a> {
    /// Builds the index from the reads whose operations satisfy `is_included`.
    fn new(accesses: &Accesses<'a>, is_included: fn(&Operation) -> bool) -> Self {
        let mut ends = HashMap::default();
        for write in accesses.writes.iter().chain(&accesses.replacements) {
            let end = ends.entry((write.key, write.value)).or_insert(0);
            *end = write.end().max(*end);
        }
        let mut observations = Self { observed: HashSet::default(), reads: HashMap::default() };
        for read in accesses.reads.iter().filter(|read| is_included(read.operation)) {
            let Access { operation, key, value } = read;
            observations.observed.extend(observed_values(value).iter().map(|element| (*key, element)));
            // Find when the update that produced this result completed. An initial value or a list has no such update,
            // so use 0, which is older than every write. For a list this is correct: appends never remove elements, so
            // a read that lacks an acknowledged element has missed it.
            let written = ends.get(&(*key, *value)).copied().unwrap_or(0).max(accesses.deleted(read));
            observations
                .reads
                .entry((key, operation.node.as_deref()))
                .or_default()
                .push((operation.invoke_index, written));
        }
        observations
    }

    fn shows(&self, write: &Access<'a>) -> bool {
        self.observed.contains(&(write.key, write.value))
    }

    /// Returns whether the next read of the key, on the node that acknowledged the write, returned an older state.
    fn missed(&self, write: &Access<'a>) -> bool {
        let reads =
            self.reads.get(&(write.key, write.operation.node.as_deref())).map_or(&[][..], Vec::as_slice);
        let next = reads.get(reads.partition_point(|(invoked, _)| *invoked < write.end()));
        next.is_some_and(|(_, written)| *written <= write.operation.invoke_index)
    }

    /// Finds the writes that come after the last observed one and that a read missed. If there are at least
    /// [`MIN_MISSED_WRITES`], returns the earliest of them and how many there are.
    fn missed_tail<'w>(&self, writes: &[&'w Access<'a>]) -> Option<(&'w Operation, usize)> {
        let tail = writes.iter().rev().take_while(|write| !self.shows(write));
        let missed: Vec<_> = tail.filter(|write| self.missed(write)).collect();
        if missed.len() < MIN_MISSED_WRITES {
            return None;
        }
        let first = missed.last().expect("the minimum number of missed writes is positive");
        Some((first.operation, missed.len()))
    }
}

/// Makes the verdict unknown if, after some point, no read observed the writes acknowledged by the cluster or
/// by one node.
///
/// `operations` contains client operations, and may omit any that [`LateWriteEvidence`] has shown to be
/// irrelevant.
fn judge_late_writes(operations: &[Operation], judgement: &mut Judgement) {
    let accesses = Accesses::new(operations);
    let observations = Observations::new(&accesses, |_| true);
    // Skip this check if no write was ever observed: either read and written values are not comparable, or another rule
    // already reports it.
    if !accesses.writes.iter().any(|write| observations.shows(write)) {
        return;
    }
    let all_writes = Vec::from_iter(&accesses.writes);
    let mut by_node: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for write in &accesses.writes {
        if let Some(name) = write.operation.node.as_deref() {
            by_node.entry(name).or_default().push(write);
        }
    }
    let has_other_reads = !accesses.reads.iter().all(|read| is_read_only(read.operation));
    let read_only = has_other_reads.then(|| Observations::new(&accesses, is_read_only));
    let mut cases =
        vec![(message!("no read observed any write that committed"), &observations, all_writes.clone())];
    cases.extend(by_node.into_iter().map(|(name, writes)| {
        (message!("no read observed any write that committed at {}", node(name)), &observations, writes)
    }));
    cases.push((
        message!("no read observed any write to a key that already had a value"),
        &observations,
        accesses.overwrites(),
    ));
    cases.extend(
        read_only
            .as_ref()
            .map(|observed| (message!("no read-only transaction observed any write"), observed, all_writes)),
    );
    let tail = cases
        .into_iter()
        .find_map(|(what, observations, writes)| Some((what, observations.missed_tail(&writes)?)));
    if let Some((what, (first, count))) = tail {
        let why = message!(
            "from {} onwards, {}, although {count} of these writes were followed by a read; the first \
             is {}",
            at(first.invoked_ns),
            what,
            describe(first)
        );
        judgement.unknown("late-writes-not-observed", why);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use ordalia_history::Process;
    use ordalia_history::verdict::{History, Verdict};

    /// Returns the findings for 60 writes to one key, alternating between two nodes. Each write is followed by a read,
    /// and is stored only if `keeps` returns true.
    fn findings(verb: &str, keeps: fn(u64) -> bool) -> Vec<(String, Vec<String>)> {
        let mut operations = Vec::new();
        let mut state = Vec::new();
        for number in 0..60_u64 {
            state.extend(keeps(number).then_some(number));
            let shown = if verb == "w" { json!(state.last()) } else { json!(state) };
            for steps in [json!([[verb, 0, number]]), json!([["r", 0, shown]])] {
                let index = 2 * operations.len() as u64;
                operations.push(Operation {
                    process: Process::Client(0),
                    f: "txn".into(),
                    key: None,
                    input: steps.clone(),
                    output: steps,
                    outcome: Outcome::Ok,
                    error: None,
                    node: Some(format!("n{}", 1 + number % 2).into()),
                    invoked_ns: index,
                    intended_ns: None,
                    completed_ns: Some(index + 1),
                    invoke_index: index,
                    complete_index: Some(index + 1),
                });
            }
        }
        let findings = judge_streaming(operations).findings;
        findings.into_iter().map(|finding| (finding.kind, finding.facts.nodes)).collect()
    }

    fn judge_streaming(operations: Vec<Operation>) -> Judgement {
        let mut evidence = LateWriteEvidence::default();
        let mut judgement = Judgement::new(Verdict::Valid);
        for one in &operations {
            evidence.add(one);
        }
        evidence.judge(&History { events: Vec::new(), operations }, &mut judgement);
        judgement
    }

    /// Generates overlapping transactions over a sliding window of keys. At a random point, the store may develop a
    /// bug: it drops all writes, one node's writes or all overwrites, or it hides new writes from read-only
    /// transactions.
    fn random_history(seed: u64) -> Vec<Operation> {
        let mut state = seed;
        let mut below = move |end: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % end
        };
        let bug = below(5);
        let from = below(200);
        let mut store = BTreeMap::new();
        let mut snapshot = BTreeMap::new();
        let operation = |at: u64| {
            let node = below(2);
            let writes = below(2) == 0;
            let [read, written] = [below(3), below(3)].map(|key| key + at / 70);
            let visible = if bug == 3 && !writes { &snapshot } else { &store };
            let mut steps = vec![json!(["r", read, visible.get(&read)])];
            steps.extend(writes.then(|| json!(["w", written, at])));
            let drops = [true, node == 1, store.contains_key(&written), false, false][bug as usize];
            store.extend((writes && !(drops && at >= from)).then_some((written, at)));
            snapshot.extend((writes && at < from).then_some((written, at)));
            Operation {
                process: Process::Client(at),
                f: "txn".into(),
                key: None,
                input: steps.clone().into(),
                output: steps.into(),
                outcome: if below(10) == 0 { Outcome::Info } else { Outcome::Ok },
                error: None,
                node: Some(format!("n{node}").into()),
                invoked_ns: at,
                intended_ns: None,
                completed_ns: Some(at),
                invoke_index: 2 * at,
                complete_index: Some(2 * (at + below(3)) + 1),
            }
        };
        (0..200).map(operation).collect()
    }

    #[test]
    fn streaming_check_matches_the_full_check() {
        let mut unknown = 0;
        for seed in 0..150 {
            let operations = random_history(seed);
            let mut expected = Judgement::new(Verdict::Valid);
            judge_late_writes(&operations, &mut expected);
            assert_eq!(judge_streaming(operations), expected, "seed {seed}");
            unknown += usize::from(expected.valid == Verdict::Unknown);
        }
        assert!((40..120).contains(&unknown), "{unknown}");
    }

    #[test]
    fn verdict_is_unknown_if_the_store_starts_dropping_writes() {
        for verb in ["w", "append"] {
            assert_eq!(findings(verb, |_| true), []);
            assert_eq!(findings(verb, |number| number < 55), [], "replication may lag");
            assert_eq!(findings(verb, |number| !(20..50).contains(&number)), [], "it works again");
            assert_eq!(findings(verb, |number| number < 30)[0].0, "late-writes-not-observed");
        }
    }

    #[test]
    fn write_hidden_by_a_later_delete_or_cas_is_excused() {
        let verdict = |round: [&str; 3]| {
            let first = [("write", json!(0)), ("read", json!(0))];
            let value = |f, number: i64| match f {
                "write" => json!(number),
                "cas" => json!([number, -number]),
                "read" if round.contains(&"cas") => json!(-number),
                _ => Value::Null,
            };
            let later = (1..30).flat_map(|number| round.map(|f| (f, value(f, number))));
            let operation = |((f, value), at): ((&str, Value), u64)| Operation {
                process: Process::Client(0),
                f: f.into(),
                key: Some(json!("k")),
                input: value.clone(),
                output: value,
                outcome: Outcome::Ok,
                error: None,
                node: None,
                invoked_ns: 2 * at,
                intended_ns: None,
                completed_ns: Some(2 * at + 1),
                invoke_index: 2 * at,
                complete_index: Some(2 * at + 1),
            };
            judge_streaming(first.into_iter().chain(later).zip(0..).map(operation).collect()).valid
        };
        assert_eq!(verdict(["write", "delete", "read"]), Verdict::Valid);
        assert_eq!(verdict(["delete", "write", "read"]), Verdict::Unknown);
        assert_eq!(verdict(["write", "cas", "read"]), Verdict::Valid);
        assert_eq!(verdict(["cas", "write", "read"]), Verdict::Unknown);
    }

    #[test]
    fn finding_identifies_the_node_that_drops_writes() {
        for verb in ["w", "append"] {
            assert_eq!(findings(verb, |number| number < 30 || number % 2 == 0)[0].1, ["n2"]);
        }
    }
}
