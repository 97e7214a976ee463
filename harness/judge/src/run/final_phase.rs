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
    /// True if every operation counts as a read, because the meaning of the workload's operations is unknown.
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
    pub fn add(&mut self, operation: &Operation) {
        if !operation.is_client() || self.start_ns.is_none_or(|start_ns| operation.invoked_ns < start_ns) {
            return;
        }
        self.asked_ns.get_or_insert(operation.invoked_ns);
        if operation.is_answered()
            && let Some(completed_ns) = operation.completed_ns
        {
            self.answered_ns =
                Some(self.answered_ns.map_or(completed_ns, |first_ns| first_ns.min(completed_ns)));
        }
        self.last_unanswered = if self.answered_ns.is_none() { Some(operation.clone()) } else { None };
        if let Some(keys) =
            objects_shown(&operation.f, operation.key.as_ref(), &operation.input, self.are_all_reads)
        {
            self.add_read(keys, operation);
        }
    }

    fn add_read(&mut self, keys: Vec<Value>, operation: &Operation) {
        // A refusal says that a key is absent, but an aborted transaction shows nothing.
        let shows_state =
            operation.is_answered() && (operation.f != "txn" || operation.outcome == Outcome::Ok);
        if shows_state {
            self.reads.insert(keys, None);
            return;
        }

        let earlier_attempts = match self.reads.get(&keys) {
            None => 0,
            Some(Some(failed)) => failed.1,
            // An earlier read has shown the state, so this failure does not matter.
            Some(None) => return,
        };
        self.reads.insert(keys, Some(Box::new((operation.clone(), earlier_attempts + 1))));
    }

    /// A read that failed every time: its last attempt, and the number of attempts. Of several, the one that was given up first.
    pub fn failed_read(&self) -> Option<&(Operation, usize)> {
        self.reads.values().filter_map(Option::as_deref).min_by_key(|(last, _)| last.invoke_index)
    }
}
