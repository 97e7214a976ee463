//! Distinguishes a stale read, a lost write and a duplicated write.
//!
//! In all three, an operation observes an overwritten value. They differ in what follows: after a stale read the newer value is
//! still there, and otherwise the system continues from the old one. Without evidence of the latter, the anomaly is a stale read.

use std::collections::{BTreeSet, HashMap};

use ordalia_history::verdict::only_reads;
use ordalia_history::{Operations, Outcome};

use super::overwritten::OverwriteProof;
use super::partition::KeyHistory;
use super::{Call, Model};

/// The nodes that acknowledge this many writes after the anomaly are taken to be in service.
const SAMPLED_WRITES: usize = 30;
/// The maximum number of operations that are searched for those writes.
const SEARCHED_OPERATIONS: usize = 1_000;
/// If a history names no nodes, this many observations of the old state must end it.
const FINAL_OBSERVATIONS: usize = 3;

/// Why an overwritten state was observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Anomaly {
    StaleRead,
    LostWrite,
    /// The call at this position took effect a second time.
    DuplicatedWrite(usize),
}

/// The history of a key around the call `stuck`, which observed the overwritten state `old`.
pub(super) struct Aftermath<'a, M: Model> {
    pub model: &'a M,
    pub key: &'a KeyHistory<M>,
    pub operations: Operations<'a>,
    pub stuck: usize,
    pub old: &'a M::State,
}

impl<M: Model> Aftermath<'_, M> {
    pub fn classify(&self, proof: OverwriteProof) -> Anomaly {
        // If only a read suggests that the state was overwritten, that read may be the stale one.
        if self.model.produces(&self.key.history.calls[proof.by].op).is_none() {
            return Anomaly::StaleRead;
        }
        let observers = self.observers();
        if self.has_newer_state_survived(&observers) || !self.has_system_adopted_old_state(&observers, proof)
        {
            return Anomaly::StaleRead;
        }
        // A request can be retried for as long as it is open.
        let calls = &self.key.history.calls;
        let is_open_writer = |call: &Call<M::Op>| {
            self.writes_old_state(call)
                && call.complete.is_none_or(|end| Some(end) > calls[proof.by].complete)
        };
        calls[..proof.by].iter().position(is_open_writer).map_or(Anomaly::LostWrite, Anomaly::DuplicatedWrite)
    }

    fn writes_old_state(&self, call: &Call<M::Op>) -> bool {
        self.model.produces(&call.op).as_ref() == Some(self.old)
    }

    /// The completed calls from `stuck` on that observe the old state before it is written again.
    fn observers(&self) -> Vec<usize> {
        let mut observers = vec![self.stuck];
        for (position, call) in self.key.history.calls.iter().enumerate().skip(self.stuck + 1) {
            if self.writes_old_state(call) {
                break;
            }
            if call.complete.is_some() && self.model.observes(&call.op).as_ref() == Some(self.old) {
                observers.push(position);
            }
        }
        observers
    }

    /// Whether some other state is known both before and after one of the observers began.
    fn has_newer_state_survived(&self, observers: &[usize]) -> bool {
        let calls = &self.key.history.calls;
        let mut known_since = HashMap::new();
        for call in calls {
            let Some(end) = call.complete else { continue };
            if let Some(state) = self.model.observes(&call.op).filter(|state| state != self.old) {
                let since = known_since.entry(state).or_insert(end);
                *since = end.min(*since);
                let next = observers.partition_point(|observer| calls[*observer].invoke <= *since);
                if observers.get(next).is_some_and(|observer| calls[*observer].invoke < end) {
                    return true;
                }
            }
            if let Some(state) = self.model.produces(&call.op) {
                known_since.insert(state, end);
            }
        }
        false
    }

    /// Whether an update was based on the old state, or all nodes in service returned it.
    fn has_system_adopted_old_state(&self, observers: &[usize], proof: OverwriteProof) -> bool {
        let calls = &self.key.history.calls;
        if observers.iter().any(|observer| self.model.produces(&calls[*observer].op).is_some()) {
            return true;
        }
        // One read suffices only at a new primary. At the node that took the write, it may have come from a cache.
        if observers.len() == 1 && self.node(self.stuck) == self.node(proof.by) {
            return false;
        }
        if self.may_be_replaying(observers, proof) {
            return false;
        }
        let in_service = self.nodes_in_service();
        if in_service.is_empty() {
            return observers.len() >= FINAL_OBSERVATIONS && observers.last() == Some(&(calls.len() - 1));
        }
        let outdated = BTreeSet::from_iter(observers.iter().filter_map(|observer| self.node(*observer)));
        // A majority would not do, because all followers may lag at once.
        outdated.is_superset(&in_service)
    }

    /// Whether only the node that took the write returned the old state, and only while it acknowledged no writes. A node that
    /// serves reads while it replays its log does that.
    fn may_be_replaying(&self, observers: &[usize], proof: OverwriteProof) -> bool {
        let last = *observers.last().expect("the stuck call is an observer");
        let is_final = last + 1 == self.key.history.calls.len();
        if is_final || observers.iter().any(|observer| self.node(*observer) != self.node(proof.by)) {
            return false;
        }
        let end_ns = self.operations.at(self.key.sources[last]).completed_ns;
        !(self.key.sources[self.stuck]..self.key.sources[last]).any(|position| {
            let operation = self.operations.at(position);
            operation.outcome == Outcome::Ok
                && operation.completed_ns <= end_ns
                && !only_reads(&operation.f, &operation.input)
        })
    }

    fn node(&self, call: usize) -> Option<&str> {
        self.operations.at(self.key.sources[call]).node.as_deref()
    }

    /// The nodes that acknowledge the next writes of any key. If few writes follow, as in the final phase, the nodes that respond.
    fn nodes_in_service(&self) -> BTreeSet<&str> {
        let start = self.key.sources[self.stuck];
        let mut writers = Vec::new();
        let mut responding = BTreeSet::new();
        // The preceding operations count too, because the anomaly may be the last operation of the history.
        for position in
            (start.saturating_sub(SAMPLED_WRITES)..self.operations.len()).take(SEARCHED_OPERATIONS)
        {
            let operation = self.operations.at(position);
            let (Outcome::Ok, Some(node)) = (operation.outcome, operation.node.as_deref()) else { continue };
            responding.insert(node);
            if position > start && !only_reads(&operation.f, &operation.input) {
                writers.push(node);
            }
            if writers.len() == SAMPLED_WRITES {
                return BTreeSet::from_iter(writers);
            }
        }
        responding
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::Judgement;
    use ordalia_history::{OpError, Operation, Process, Value};

    use super::*;
    use crate::models::Register;
    use crate::{Budget, Checker, HistoryView, Linearizable};

    /// Judges a sequence of operations such as `n1 write 2`. A final `?` marks an unknown outcome, and
    /// `!` a refusal. A prefix such as `y: ` selects another key.
    fn judge(history: &str) -> Judgement {
        let mut operations = Vec::new();
        for (step, text) in (0..).zip(history.split(", ")) {
            let (key, text) = text.split_once(": ").unwrap_or(("x", text));
            let words = Vec::from_iter(text.split(' '));
            let value: Value = words[2].parse().unwrap();
            let end = if text.ends_with('?') { None } else { Some(2 * step + 1) };
            let is_refused = text.ends_with('!');
            operations.push(Operation {
                process: Process::Client(step),
                f: words[1].into(),
                key: Some(key.into()),
                input: if words[1] == "read" { Value::Null } else { value.clone() },
                output: value,
                outcome: if is_refused { Outcome::Fail } else { end.map_or(Outcome::Info, |_| Outcome::Ok) },
                error: is_refused.then(|| OpError::new("precondition-failed")),
                node: Some(words[0].into()),
                invoked_ns: 2 * step,
                intended_ns: None,
                completed_ns: end,
                invoke_index: 2 * step,
                complete_index: end,
            });
        }
        let seen = HistoryView { events: &[], operations: operations.as_slice().into() };
        Linearizable::new(Register::with_cas(Value::Null)).judge(&seen, &Budget::default())
    }

    fn kind(history: &str) -> String {
        judge(history).findings.remove(0).kind
    }

    #[test]
    fn a_stale_read_does_not_hide_another_defect_of_its_key() {
        let kinds =
            |rest| judge(&format!("n1 write 1, n1 write 2, n2 read 1, n1 read 2, {rest}")).kinds().join(" ");
        assert_eq!(kinds("n1 read 9"), "stale-read never-written");
        assert_eq!(kinds("n1 read 4, n1 write 4"), "stale-read future-read");
        assert_eq!(kinds("n1 write 3, n1 read 2, n2 read 2"), "stale-read lost-write");
        assert_eq!(kinds("n1 write 3, n2 read 2, n1 read 3"), "stale-read");
    }

    #[test]
    fn an_update_that_ignores_its_condition_is_no_evidence_of_a_loss() {
        let kinds = |rest| judge(&format!("n1 write 1, n1 write 2, n1 cas [1,3], {rest}")).kinds().join(" ");
        assert_eq!(kinds("n1 cas [9,4]"), "never-written");
        assert_eq!(kinds("n1 cas [9,4], n1 read 3, n2 read 3"), "never-written lost-write");
    }

    #[test]
    fn one_loss_has_one_kind() {
        let history = "n1 write 3, n1 write 4, n1 read 4, n1 read 3, n1 read 3, n1 read 3";
        assert_eq!(judge(history).kinds(), ["lost-write"]);
    }

    #[test]
    fn an_impossible_read_does_not_show_that_a_value_was_overwritten() {
        assert_eq!(kind("n1 write 1, n1 cas [7,2] ?, n1 read 2, n1 read 1"), "not-linearizable");
    }

    #[test]
    fn a_write_that_all_nodes_lack_is_lost() {
        assert_eq!(kind("n1 write 1, n1 write 2, n2 read 1, n1 read 1"), "lost-write");
    }

    #[test]
    fn a_write_that_is_read_later_is_not_lost() {
        assert_eq!(kind("n1 write 1, n1 write 2, n2 read 1, n1 read 1, n1 read 2"), "stale-read");
    }

    #[test]
    fn outdated_followers_are_no_evidence_of_a_loss() {
        assert_eq!(kind("n1 write 1, n1 write 2, n2 read 1, n3 read 1, n1 write 3"), "stale-read");
    }

    #[test]
    fn an_update_of_the_old_value_shows_a_loss() {
        assert_eq!(kind("n1 write 1, n2 write 2, n3 cas [1,3]"), "lost-write");
    }

    #[test]
    fn a_write_that_the_new_primary_lacks_is_lost() {
        let later = ", n2 write 3".repeat(SAMPLED_WRITES);
        assert_eq!(kind(&format!("n1 write 1, n1 write 2, n2 read 1{later}")), "lost-write");
    }

    #[test]
    fn an_open_write_whose_value_returns_is_duplicated() {
        assert_eq!(kind("n1 write 1 ?, n1 read 1, n2 write 2, n1 read 1, n2 read 1"), "duplicated-write");
    }

    #[test]
    fn one_outdated_read_of_a_single_node_is_stale() {
        assert_eq!(kind("n1 write 1, n1 write 2, n1 read 1, n1 write 3"), "stale-read");
    }

    #[test]
    fn a_read_of_an_older_concurrent_write_is_no_evidence_of_a_loss() {
        assert_eq!(kind("n1 write 1 ?, n1 write 2, n2 read 1, n1 cas [2,3]"), "stale-read");
    }

    #[test]
    fn outdated_reads_before_the_first_write_of_a_restarted_node_are_stale() {
        assert_eq!(kind("n1 write 1, n1 write 2, n1 read 1, n1 read 1, n1 write 3"), "stale-read");
    }

    #[test]
    fn later_reads_explain_a_refused_update() {
        assert_eq!(kind("n1 write 1, n1 write 2, n1 cas [2,3] !, n1 read 1, n2 read 1"), "lost-write");
    }

    #[test]
    fn a_refused_update_whose_value_appears_is_duplicated() {
        assert_eq!(kind("n1 write 1, n1 cas [1,2] !, n2 read 2"), "duplicated-write");
    }

    #[test]
    fn only_a_simultaneous_loss_of_another_key_explains_an_outdated_read() {
        let outdated = "n1 write 1, n1 write 2, n2 read 1, n2 write 3";
        let writes = "y: n1 write 1, y: n1 write 2";
        assert_eq!(kind(&format!("{writes}, {outdated}, y: n2 cas [1,3]")), "lost-write");
        assert_eq!(kind(&format!("{outdated}, {writes}, y: n2 cas [1,3]")), "stale-read");
    }
}
