//! Per-key evidence. One working key says nothing about the others, so most keys must accept writes and return them.

use foldhash::HashMap;

use ordalia_history::verdict::wording::values;
use ordalia_history::verdict::{Judgement, is_read_step, message, rows_read};
use ordalia_history::{FaultWindow, Operation, Outcome, Value};

/// How many writes a key must reject, without accepting any, before it counts against the run. Fewer could
/// all fail by chance.
pub(super) const MIN_REJECTED_WRITES: usize = 5;
/// The minimum number of keys that must lack evidence to affect the verdict.
const MIN_AFFECTED_KEYS: usize = 3;

/// Returns true if too many keys lack evidence for the run to pass.
pub(super) fn are_most_keys(without_evidence: usize, with_evidence: usize) -> bool {
    without_evidence >= MIN_AFFECTED_KEYS && without_evidence > with_evidence
}

/// Identifies which keyed operations write, and which observe a write.
#[derive(Clone, Copy)]
pub(crate) struct AccessRules {
    pub writes: &'static [&'static str],
    pub shows_write: fn(&Operation) -> bool,
}

#[derive(Default)]
struct KeyState {
    /// The number of writes that failed while no fault was active. Counting stops at the first commit.
    rejected: usize,
    /// The number of commits across all keys at the time of this key's first rejected write.
    commits_before: u64,
    /// Whether a write to another key committed between two rejected writes.
    others_committed: bool,
    /// The history index at which the first successful write completed.
    committed: Option<u64>,
    is_read_later: bool,
    is_observed: bool,
}

impl KeyState {
    /// Records a write. `commits` is the number of writes committed so far across all keys.
    fn write(&mut self, operation: &Operation, commits: u64, is_rejected: impl FnOnce() -> bool) {
        if operation.outcome == Outcome::Ok {
            self.committed = self.committed.into_iter().chain(operation.complete_index).min();
        } else if self.committed.is_none() && is_rejected() {
            if self.rejected == 0 {
                self.commits_before = commits;
            }
            self.others_committed = commits > self.commits_before;
            self.rejected += 1;
        }
    }

    fn read(&mut self, operation: &Operation, shows_write: bool) {
        self.is_read_later |= self.committed.is_some_and(|at| at < operation.invoke_index);
        self.is_observed |= shows_write;
    }

    /// Whether the key rejected many writes and accepted none, while other keys accepted some.
    fn is_starved(&self) -> bool {
        self.committed.is_none() && self.rejected >= MIN_REJECTED_WRITES && self.others_committed
    }
}

/// Tracks the writes and reads of each key.
pub(crate) struct KeyEvidence {
    rules: AccessRules,
    faults: Vec<FaultWindow>,
    keys: HashMap<Value, KeyState>,
    /// The number of write operations committed so far.
    commits: u64,
}

impl KeyEvidence {
    pub fn new(rules: AccessRules, faults: Vec<FaultWindow>) -> Self {
        Self { rules, faults, keys: HashMap::default(), commits: 0 }
    }

    /// Adds a client operation. Operations must be added in invocation order.
    pub fn add(&mut self, operation: &Operation) {
        let writes = match &operation.key {
            _ if operation.f == "txn" => self.add_transaction(operation),
            Some(name) => self.add_single(operation, name),
            None => false,
        };
        self.commits += u64::from(writes && operation.outcome == Outcome::Ok);
    }

    /// Adds a transaction, and returns whether it contains a write.
    fn add_transaction(&mut self, operation: &Operation) -> bool {
        let mut written_keys: Vec<&Value> = Vec::new();
        for step in operation.steps() {
            let name = &step[1];
            if !is_read_step(step) && !written_keys.contains(&name) {
                written_keys.push(name);
                update(&mut self.keys, name, |key| {
                    key.write(operation, self.commits, || is_fault_free(operation, &self.faults))
                });
            } else if operation.outcome == Outcome::Ok {
                for (name, value) in rows_read(step).filter(|(name, _)| !written_keys.contains(name)) {
                    let is_blank = value.is_null() || value.as_array().is_some_and(Vec::is_empty);
                    update(&mut self.keys, name, |key| key.read(operation, !is_blank));
                }
            }
        }
        !written_keys.is_empty()
    }

    /// Adds a single-key operation, and returns whether it is a write.
    fn add_single(&mut self, operation: &Operation, name: &Value) -> bool {
        let is_ok = operation.outcome == Outcome::Ok;
        let shows_write = is_ok && (self.rules.shows_write)(operation);
        let writes = self.rules.writes.contains(&operation.f.as_str());
        update(&mut self.keys, name, |key| {
            if writes {
                key.write(operation, self.commits, || {
                    !operation.received_response() && is_fault_free(operation, &self.faults)
                });
            }
            if shows_write || is_ok && operation.f == "read" {
                key.read(operation, shows_write);
            }
        });
        writes
    }

    /// Makes the verdict unknown if most keys rejected every write, or if reads never observed the writes to most keys.
    pub fn judge(&self, judgement: &mut Judgement) {
        let starved = self.names(KeyState::is_starved);
        let working = self.count(|key| key.committed.is_some());
        if are_most_keys(starved.len(), working) {
            let count = starved.len();
            let names = values(starved);
            let why = message!(
                "{count} keys rejected every write while no fault was active, and only {working} \
                 accepted a write: {}",
                names
            );
            judgement.unknown("keys-not-written", why);
        }
        let unobserved = self.names(|key| key.is_read_later && !key.is_observed);
        let observed = self.count(|key| key.is_observed);
        if are_most_keys(unobserved.len(), observed) {
            let count = unobserved.len();
            let names = values(unobserved);
            let why = message!(
                "later reads observed the committed writes on {observed} keys, but never on these {count}: \
                 {}",
                names
            );
            judgement.unknown("keys-not-observed", why);
        }
    }

    fn names(&self, is_chosen: fn(&KeyState) -> bool) -> Vec<&Value> {
        let mut names =
            Vec::from_iter(self.keys.iter().filter(|(_, key)| is_chosen(key)).map(|(name, _)| name));
        names.sort_by_cached_key(|name| name.to_string());
        names
    }

    fn count(&self, is_chosen: fn(&KeyState) -> bool) -> usize {
        self.keys.values().filter(|key| is_chosen(key)).count()
    }
}

/// Updates a map entry, cloning the key only if the entry is new.
pub(super) fn update<T: Default>(keys: &mut HashMap<Value, T>, name: &Value, change: impl FnOnce(&mut T)) {
    match keys.get_mut(name) {
        Some(key) => change(key),
        None => change(keys.entry(name.clone()).or_default()),
    }
}

/// Whether no fault was active during the operation.
pub(super) fn is_fault_free(operation: &Operation, faults: &[FaultWindow]) -> bool {
    !faults
        .iter()
        .any(|fault| fault.overlaps(operation.invoked_ns, operation.completed_ns.unwrap_or(u64::MAX)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use ordalia_history::Process;
    use ordalia_history::verdict::Verdict;

    /// Returns the finding kinds for sequential transactions, each given as its steps and whether it commits.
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
        let mut evidence =
            KeyEvidence::new(AccessRules { writes: &[], shows_write: |_| false }, faults.to_vec());
        for one in txns.zip(0..).map(operation) {
            evidence.add(&one);
        }
        let mut judgement = Judgement::new(Verdict::Valid);
        evidence.judge(&mut judgement);
        judgement.findings.into_iter().map(|finding| finding.kind).collect()
    }

    #[test]
    fn verdict_is_unknown_if_most_keys_reject_writes_without_a_fault() {
        let writes =
            |working: u64| (0..50).map(move |at| (json!([["append", at % 5, at]]), at % 5 < working));
        assert_eq!(judged(writes(1), &[]), ["keys-not-written"]);
        assert_eq!(judged(writes(3), &[]), [""; 0]);
        let kind = "partition".to_owned();
        let label = String::new();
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
    fn rejected_writes_are_ignored_while_no_other_key_commits() {
        let writes = (0..50).map(|at| (json!([["append", at % 5, at]]), at == 0));
        assert_eq!(judged(writes, &[]), [""; 0]);
    }

    #[test]
    fn verdict_is_unknown_if_writes_are_observed_on_only_one_key() {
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
