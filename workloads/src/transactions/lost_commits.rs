//! Distinguishes a lost commit from a stale read in `list-append`.
//!
//! At levels weaker than strict serializability, a read-only transaction may see an old state. A final read
//! that misses a committed append is therefore legal, and a failover could lose commits unnoticed. However, a
//! transaction that appends to a list must see its current state. If a final read misses a committed append,
//! an extra transaction appends a marker to that key and reads it. If the commit is still missing, it was
//! lost.

use std::collections::BTreeMap;

use ordalia_checker::wording::{at, describe, wrong};
use ordalia_checker::{Budget, Checker, HistoryView, Judgement, Verdict, message};
use ordalia_generator::MAX_WRITES_PER_KEY;
use ordalia_history::verdict::text::many;
use ordalia_history::{Operation, Outcome, Value};
use ordalia_judge::LossCount;
use ordalia_vocabulary::txn::{MicroOp, MicroOpType};

use super::plan::read;

/// The first marker. No append of the load has such a value.
const FIRST_MARKER: u64 = MAX_WRITES_PER_KEY + 1;
/// The maximum number of keys that receive a marker. Any one of them is sufficient proof.
const MAX_SUSPECTS: usize = 50;
/// How often a marker is tried.
const MAX_ROUNDS: u64 = 5;

/// The committed appends of a test, and the keys whose final reads lack some.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    committed: BTreeMap<u64, Vec<u64>>,
    is_final: bool,
    /// For each key whose final read lacks a commit, whether a marker has settled it.
    suspects: BTreeMap<u64, bool>,
    rounds: u64,
}

impl Ledger {
    /// From now on, reads are final.
    pub(super) fn begin_final_phase(&mut self) {
        self.is_final = true;
    }

    /// Notes the steps of a committed transaction, with their results.
    pub(super) fn note(&mut self, steps: &[MicroOp]) {
        for MicroOp(verb, key, value) in steps {
            let Some(key) = key.as_u64() else { continue };
            match (verb, value.as_u64()) {
                (MicroOpType::Append, Some(FIRST_MARKER..)) => _ = self.suspects.insert(key, true),
                (MicroOpType::Append, Some(element)) if !self.is_final => {
                    self.committed.entry(key).or_default().push(element)
                }
                (MicroOpType::R, _) if self.is_final && self.lacks_commit(key, value) => {
                    _ = self.suspects.entry(key).or_default()
                }
                _ => {}
            }
        }
    }

    fn lacks_commit(&self, key: u64, list: &Value) -> bool {
        let found = elements(list);
        self.committed
            .get(&key)
            .is_some_and(|committed| committed.iter().any(|element| !found.contains(element)))
    }

    /// The transactions that settle the suspects. Empty if there are none, or if they were tried often enough.
    pub(super) fn markers(&mut self) -> Vec<Vec<MicroOp>> {
        if self.rounds == MAX_ROUNDS {
            return Vec::new();
        }
        // An earlier marker may have taken effect without a response, and a list must not contain duplicates.
        let marker = FIRST_MARKER + self.rounds;
        let open = self.suspects.iter().take(MAX_SUSPECTS).filter(|(_, is_settled)| !**is_settled);
        let markers =
            Vec::from_iter(open.map(|(key, _)| {
                vec![MicroOp(MicroOpType::Append, (*key).into(), marker.into()), read(*key)]
            }));
        self.rounds += u64::from(!markers.is_empty());
        markers
    }
}

fn elements(list: &Value) -> std::collections::BTreeSet<u64> {
    list.as_array().into_iter().flatten().filter_map(Value::as_u64).collect()
}

/// Finds the committed appends that the transaction of a marker does not see.
pub(super) struct LostCommits;

impl LostCommits {
    pub(super) const NAME: &str = "durable-commits";
}

impl Checker for LostCommits {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        // For each key with a marker, the transaction that has read it, if one has committed.
        let mut markers: BTreeMap<u64, Option<&Operation>> = BTreeMap::new();
        for txn in history.operations.iter() {
            if txn.input[0][2].as_u64() >= Some(FIRST_MARKER)
                && let Some(key) = txn.input[0][1].as_u64()
            {
                let marker = markers.entry(key).or_default();
                *marker = marker.or((txn.outcome == Outcome::Ok).then_some(txn));
            }
        }
        let mut judgement = Judgement::new(Verdict::Valid);
        if markers.is_empty() {
            return judgement;
        }

        let mut lost = Vec::new();
        for txn in history.operations.iter().filter(|txn| txn.outcome == Outcome::Ok) {
            let appends = txn.input.as_array().into_iter().flatten().filter(|step| step[0] == "append");
            for step in appends {
                let Some(Some(marker)) = step[1].as_u64().and_then(|key| markers.get(&key)) else { continue };
                let is_earlier =
                    txn.completed_ns.is_some_and(|completed_ns| completed_ns < marker.invoked_ns);
                if is_earlier && !marker.output[1][2].as_array().is_some_and(|list| list.contains(&step[2])) {
                    lost.push((txn, *marker, step));
                    break;
                }
            }
        }
        if let Some(&(txn, marker, step)) = lost.first() {
            let commits = many(lost.len(), "committed transaction");
            let key = &step[1];
            let element = &step[2];
            let why = message!(
                "the writes of at least {commits} were lost. First occurrence: {} at {} appended {element} to \
                 key {key}, but the element was missing after all faults were healed, even in {}, \
                 which appended to the same key",
                describe(txn),
                at(txn.invoked_ns),
                wrong(marker)
            );
            judgement.broken("lost-commit", why);
            judgement.set(&LossCount { lost_count: lost.len() as u64 });
        } else if let Some((key, _)) = markers.iter().find(|(_, marker)| marker.is_none()) {
            let why = format!(
                "the final read of key {key} is missing a committed append, and no later append to \
                 that key committed"
            );
            judgement.unknown("maybe-lost", why);
        }
        judgement
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use ordalia_history::{Event, EventType, Process};
    use serde_json::json;

    use super::*;

    fn steps(steps: Value) -> Vec<MicroOp> {
        serde_json::from_value(steps).unwrap()
    }

    /// A ledger in which 1 and 2 were appended to key 7, and whose final read has found this.
    fn after_final_read(list: &Value) -> Ledger {
        let mut ledger = Ledger::default();
        ledger.note(&steps(json!([["append", 7, 1], ["append", 7, 2]])));
        ledger.begin_final_phase();
        ledger.note(&steps(json!([["r", 7, list]])));
        ledger
    }

    /// The verdict if 1 is appended to key 7, and the transaction of its marker ends like this.
    fn verdict(outcome: EventType, list: &Value) -> Verdict {
        let marker = |list: &Value| json!([["append", 7, FIRST_MARKER], ["r", 7, list]]);
        let append = json!([["append", 7, 1]]);
        let values = [
            (EventType::Invoke, append.clone()),
            (EventType::Ok, append),
            (EventType::Invoke, marker(&Value::Null)),
            (outcome, marker(list)),
        ];
        let event =
            |(index, (kind, value))| Event::new(index, index, Process::Client(0), kind, "txn".into(), value);
        let history = History::new(Vec::from_iter((0..).zip(values).map(event))).unwrap();
        LostCommits.check(&history, &Budget::default()).valid
    }

    #[test]
    fn a_complete_final_read_needs_no_marker() {
        assert!(after_final_read(&json!([1, 2])).markers().is_empty());
    }

    #[test]
    fn a_key_that_lacks_a_commit_gets_new_markers_until_one_commits() {
        let mut ledger = after_final_read(&json!([1]));
        let first = ledger.markers().remove(0);
        let second = ledger.markers().remove(0);
        assert_ne!(first, second);
        ledger.note(&second);
        assert!(ledger.markers().is_empty());
    }

    #[test]
    fn a_commit_that_a_marker_does_not_see_is_lost() {
        assert_eq!(verdict(EventType::Ok, &json!([FIRST_MARKER])), Verdict::Invalid);
    }

    #[test]
    fn a_commit_that_a_marker_sees_was_only_read_late() {
        assert_eq!(verdict(EventType::Ok, &json!([1, FIRST_MARKER])), Verdict::Valid);
    }

    #[test]
    fn a_missing_commit_without_a_committed_marker_is_unknown() {
        assert_eq!(verdict(EventType::Fail, &Value::Null), Verdict::Unknown);
    }
}
