//! What the clients got in the final phase of a run.

use std::collections::HashMap;

use ordalia_history::verdict::objects_shown;
use ordalia_history::{Operation, Outcome, Value};

use ordalia_store::record::{Phase, Programs, RunInfo};

/// The operations of clients from the start of the final phase. Times are in nanoseconds since the start of the load.
#[derive(Default)]
pub(super) struct FinalPhase {
    /// The start of the phase; `None` if the run has none.
    start_ns: Option<u64>,
    /// Whether each operation counts as a read, because nothing is known about those of this workload.
    are_all_reads: bool,
    /// The first invocation.
    pub asked_ns: Option<u64>,
    /// The first answer.
    pub answered_ns: Option<u64>,
    /// The last operation, as long as none was answered.
    pub last_unanswered: Option<Operation>,
    /// For the keys of each read, the last attempt and the number of attempts; `None` if one of them showed the state.
    reads: HashMap<Vec<Value>, Option<Box<(Operation, usize)>>>,
}

impl FinalPhase {
    /// Starts without operations.
    pub fn new(info: &RunInfo) -> Self {
        let phase = info.phases.iter().find(|phase| phase.name == Phase::FINAL);
        let are_all_reads = info.workload == Programs::WORKLOAD;
        Self { start_ns: phase.map(|phase| phase.start_ns), are_all_reads, ..Self::default() }
    }

    /// Adds the next operation of the history, in order of invocation.
    pub fn add(&mut self, one: &Operation) {
        if !one.is_client() || self.start_ns.is_none_or(|start_ns| one.invoked_ns < start_ns) {
            return;
        }
        self.asked_ns.get_or_insert(one.invoked_ns);
        let answer_ns = one.completed_ns.filter(|_| one.is_answered());
        self.answered_ns = self.answered_ns.into_iter().chain(answer_ns).min();
        self.last_unanswered = self.answered_ns.is_none().then(|| one.clone());
        if let Some(keys) = objects_shown(&one.f, one.key.as_ref(), &one.input, self.are_all_reads) {
            self.add_read(keys, one);
        }
    }

    fn add_read(&mut self, keys: Vec<Value>, one: &Operation) {
        // A refusal says that a key is absent, but an aborted transaction shows nothing.
        let shows_state = one.is_answered() && (one.f != "txn" || one.outcome == Outcome::Ok);
        let earlier = self.reads.get(&keys).map_or(Some(0), |failed| failed.as_ref().map(|failed| failed.1));
        let failed = earlier.filter(|_| !shows_state).map(|times| Box::new((one.clone(), times + 1)));
        self.reads.insert(keys, failed);
    }

    /// A read that failed every time: its last attempt, and the number of attempts. Of several, the one that was given up first.
    pub fn failed_read(&self) -> Option<&(Operation, usize)> {
        self.reads.values().filter_map(Option::as_deref).min_by_key(|(last, _)| last.invoke_index)
    }
}
