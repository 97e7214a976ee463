//! One key that works is no evidence for the others. A store passes only if most of its keys took writes and showed them.

use foldhash::HashMap;

use crate::verdict::wording::values;
use crate::verdict::{Judgement, message};
use crate::{FaultWindow, Operation, Outcome, Value};

/// The fewest writes from which a key is judged. With fewer writes, a key can miss a commit by chance.
const ENOUGH_WRITES: usize = 5;
/// Fewer keys without evidence can be chance too.
const ENOUGH_KEYS: usize = 3;

/// How to recognize writes, and reads that show one, among the operations with a key.
#[derive(Clone, Copy)]
pub(crate) struct Accesses<'a> {
    pub writes: &'a [&'a str],
    pub shows_write: fn(&Operation) -> bool,
}

/// What happened to one key.
#[derive(Default)]
struct Key {
    /// The invocations of the writes that were not served while no fault was active.
    rejected: Vec<u64>,
    /// The first completion of a write.
    committed: Option<u64>,
    is_read_later: bool,
    is_seen: bool,
}

impl Key {
    fn write(&mut self, one: &Operation, is_rejected: bool) {
        if one.outcome == Outcome::Ok {
            self.committed = self.committed.into_iter().chain(one.complete_index).min();
        } else if is_rejected {
            self.rejected.push(one.invoke_index);
        }
    }

    fn read(&mut self, one: &Operation, shows_write: bool) {
        self.is_read_later |= self.committed.is_some_and(|at| at < one.invoke_index);
        self.is_seen |= shows_write;
    }

    /// Whether the key rejected many writes and accepted none, while other keys accepted some. `commits` are sorted invocations.
    fn is_starved(&self, commits: &[u64]) -> bool {
        let position = |index: Option<&u64>| commits.partition_point(|commit| Some(commit) < index);
        self.committed.is_none()
            && self.rejected.len() >= ENOUGH_WRITES
            && position(self.rejected.first()) < position(self.rejected.last())
    }
}

/// Makes the verdict unknown if most keys rejected all writes, or if no read ever showed the writes of most keys.
pub(crate) fn judge_keys(
    operations: &[Operation],
    faults: &[FaultWindow],
    accesses: Accesses<'_>,
    judgement: &mut Judgement,
) {
    let (keys, commits) = keys(operations, faults, accesses);
    let with = |is: &dyn Fn(&Key) -> bool| {
        let mut names: Vec<&Value> = keys.iter().filter(|(_, key)| is(key)).map(|(name, _)| *name).collect();
        names.sort_by_cached_key(|name| name.to_string());
        names
    };
    let number = |is: fn(&Key) -> bool| keys.values().filter(|key| is(key)).count();
    let (starved, working) = (with(&|key| key.is_starved(&commits)), number(|key| key.committed.is_some()));
    if starved.len() >= ENOUGH_KEYS && starved.len() > working {
        let (count, names) = (starved.len(), values(starved));
        let why = message!(
            "{count} keys rejected every write while no fault was active, and only {working} took one: {}",
            names
        );
        judgement.unknown("keys-not-written", why);
    }
    let (unseen, seen) = (with(&|key| key.is_read_later && !key.is_seen), number(|key| key.is_seen));
    if unseen.len() >= ENOUGH_KEYS && unseen.len() > seen {
        let (count, names) = (unseen.len(), values(unseen));
        let why = message!(
            "later reads never showed the committed writes of {count} keys, and only those of {seen}: {}",
            names
        );
        judgement.unknown("keys-not-observed", why);
    }
}

/// What happened to each key, and the invocations of all writes that committed.
fn keys<'a>(
    operations: &'a [Operation],
    faults: &[FaultWindow],
    accesses: Accesses<'_>,
) -> (HashMap<&'a Value, Key>, Vec<u64>) {
    let (mut keys, mut commits) = (HashMap::<_, Key>::default(), Vec::new());
    for one in operations.iter().filter(|one| one.is_client()) {
        let is_ok = one.outcome == Outcome::Ok;
        let is_active =
            |fault: &FaultWindow| fault.overlaps(one.invoked_ns, one.completed_ns.unwrap_or(u64::MAX));
        let is_calm_failure = !is_ok && !faults.iter().any(is_active);
        let mut writes = false;
        if one.f == "txn" {
            let mut own: Vec<&Value> = Vec::new();
            for step in one.steps() {
                let (name, is_own) = (&step[1], own.contains(&&step[1]));
                if step[0] != "r" && !is_own {
                    own.push(name);
                    keys.entry(name).or_default().write(one, is_calm_failure);
                } else if is_ok && !is_own {
                    let is_blank = step[2].is_null() || step[2].as_array().is_some_and(Vec::is_empty);
                    keys.entry(name).or_default().read(one, !is_blank);
                }
            }
            writes = !own.is_empty();
        } else if let Some(name) = &one.key {
            let (key, shows_write) = (keys.entry(name).or_default(), is_ok && (accesses.shows_write)(one));
            writes = accesses.writes.contains(&one.f.as_str());
            if writes {
                key.write(one, is_calm_failure && !one.is_answered());
            }
            if shows_write || is_ok && one.f == "read" {
                key.read(one, shows_write);
            }
        }
        commits.extend((writes && is_ok).then_some(one.invoke_index));
    }
    (keys, commits)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Process;
    use crate::verdict::Verdict;

    /// The kinds of the findings about transactions that follow each other. Each commits or is aborted.
    fn judged(txns: impl Iterator<Item = (Value, bool)>, faults: &[FaultWindow]) -> Vec<String> {
        let operation = |((steps, commits), at): ((Value, bool), u64)| Operation {
            process: Process::Client(0),
            f: "txn".into(),
            key: None,
            input: steps.clone(),
            output: steps,
            outcome: if commits { Outcome::Ok } else { Outcome::Fail },
            error: None,
            node: None,
            invoked_ns: 2 * at,
            intended_ns: None,
            completed_ns: Some(2 * at + 1),
            invoke_index: 2 * at,
            complete_index: Some(2 * at + 1),
        };
        let (operations, mut judgement) =
            (Vec::from_iter(txns.zip(0..).map(operation)), Judgement::new(Verdict::Valid));
        judge_keys(&operations, faults, Accesses { writes: &[], shows_write: |_| false }, &mut judgement);
        judgement.findings.into_iter().map(|finding| finding.kind).collect()
    }

    #[test]
    fn a_store_in_which_one_key_takes_writes_is_unknown_unless_a_fault_explains_it() {
        let writes =
            |working: u64| (0..50).map(move |at| (json!([["append", at % 5, at]]), at % 5 < working));
        assert_eq!(judged(writes(1), &[]), ["keys-not-written"]);
        assert_eq!(judged(writes(3), &[]), [""; 0]);
        let (kind, label) = ("partition".to_owned(), String::new());
        let fault = FaultWindow {
            fault: 0,
            effects: Vec::new(),
            kind,
            label,
            nodes: Vec::new(),
            start_ns: 0,
            end_ns: Some(200),
        };
        assert_eq!(judged(writes(1), &[fault]), [""; 0]);
    }

    #[test]
    fn a_store_that_shows_the_writes_of_one_key_is_unknown() {
        let txns = |kept: u64| {
            let read = move |key| json!([["r", key, if key < kept { json!([1]) } else { Value::Null }]]);
            (0..5).flat_map(move |key| {
                [(json!([["append", key, 1], ["r", key, [1]]]), true), (read(key), true)]
            })
        };
        assert_eq!(judged(txns(1), &[]), ["keys-not-observed"]);
        assert_eq!(judged(txns(3), &[]), [""; 0]);
    }
}
