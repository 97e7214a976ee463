//! Collects and judges the results of a run's final phase.

use std::time::Duration;

use std::collections::HashMap;

use ordalia_history::verdict::details::VerdictCaveat;
use ordalia_history::verdict::text::{count, many, quoted_error};
use ordalia_history::verdict::wording::{listed, node};
use ordalia_history::verdict::{
    Finding, Judgement, NodeFinalReads, ReplicaDivergence, Verdict, message, objects_shown,
};
use ordalia_history::{Operation, Outcome, Value};

use ordalia_store::plan::span;
use ordalia_store::record::{EventualWait, Phase, Programs, RunInfo};

/// A summary of the client operations in the final phase. Times are in nanoseconds since the start of the load.
#[derive(Default)]
pub(super) struct FinalPhase {
    /// When the phase started, or `None` if the run never reached it.
    start_ns: Option<u64>,
    /// Whether to treat every operation as a read, because the workload's operations are opaque.
    are_all_reads: bool,
    /// The time of the first invocation.
    pub first_invoked_ns: Option<u64>,
    /// The time of the first response.
    pub first_response_ns: Option<u64>,
    /// The latest operation, or `None` once any operation has received a response.
    pub last_without_response: Option<Operation>,
    /// Maps the keys of each read to its last failed attempt and the number of attempts, or to `None` once an attempt
    /// has succeeded.
    reads: HashMap<Vec<Value>, Option<Box<(Operation, usize)>>>,
}

impl FinalPhase {
    pub fn new(info: &RunInfo) -> Self {
        let phase = info.phases.iter().find(|phase| phase.name == Phase::FINAL);
        let are_all_reads = info.workload == Programs::WORKLOAD;
        Self { start_ns: phase.map(|phase| phase.start_ns), are_all_reads, ..Self::default() }
    }

    /// Adds an operation. Operations must be added in invocation order.
    pub fn add(&mut self, operation: &Operation) {
        if !operation.is_client() || self.start_ns.is_none_or(|start_ns| operation.invoked_ns < start_ns) {
            return;
        }
        self.first_invoked_ns.get_or_insert(operation.invoked_ns);
        if operation.received_response()
            && let Some(completed_ns) = operation.completed_ns
        {
            self.first_response_ns =
                Some(self.first_response_ns.map_or(completed_ns, |first_ns| first_ns.min(completed_ns)));
        }
        self.last_without_response =
            if self.first_response_ns.is_none() { Some(operation.clone()) } else { None };
        if let Some(keys) =
            objects_shown(&operation.f, operation.key.as_ref(), &operation.input, self.are_all_reads)
        {
            self.add_read(keys, operation);
        }
    }

    fn add_read(&mut self, keys: Vec<Value>, operation: &Operation) {
        // A rejected read shows that the key is absent, but an aborted transaction shows nothing.
        let shows_state =
            operation.received_response() && (operation.f != "txn" || operation.outcome == Outcome::Ok);
        if shows_state {
            self.reads.insert(keys, None);
            return;
        }

        let earlier_attempts = match self.reads.get(&keys) {
            None => 0,
            Some(Some(failed)) => failed.1,
            // An earlier attempt succeeded, so this failure does not matter.
            Some(None) => return,
        };
        self.reads.insert(keys, Some(Box::new((operation.clone(), earlier_attempts + 1))));
    }

    /// Returns the last attempt and the attempt count of a read that never succeeded. If there are several such reads,
    /// returns the one that was abandoned first.
    pub fn failed_read(&self) -> Option<&(Operation, usize)> {
        self.failed_reads().map(|(_, failed)| failed).min_by_key(|(last, _)| last.invoke_index)
    }

    /// Returns the keys, last attempt and attempt count of every read that never succeeded, in arbitrary order.
    pub fn failed_reads(&self) -> impl Iterator<Item = (&[Value], &(Operation, usize))> {
        self.reads.iter().filter_map(|(keys, failed)| Some((keys.as_slice(), failed.as_deref()?)))
    }
}

/// Returns the final read results for each node that had to serve them. Nodes with damaged data are exempt.
pub(crate) fn required_reads(info: &RunInfo) -> impl Iterator<Item = &NodeFinalReads> {
    let nodes = info.final_reads.iter().flat_map(|results| &results.nodes);
    nodes.filter(|reads| !info.damaged.contains(&reads.name))
}

/// Explains why a node did not serve all of its final reads, and what to change.
pub(crate) fn advise_on_unread(info: &RunInfo, reads: &NodeFinalReads) -> String {
    let total = many(reads.served.saturating_add(reads.unread), "final read");
    let shortfall = format!("{} did not serve {} of its {total}", reads.name, count(reads.unread));
    let was_cut_off = info.final_reads.as_ref().is_some_and(|results| results.was_cut_off);
    let Some(error) = reads.last_error.as_ref().filter(|_| !was_cut_off) else {
        return format!("{shortfall} in time; raise --liveness");
    };
    let change = if error.kind == "timeout" {
        "if it is just slow, raise --client-timeout"
    } else if reads.served == 0 && !info.all_groups().iter().any(|group| group.followers_refuse) {
        "see its log, or declare `followers_refuse = true` if only the leader serves reads"
    } else {
        "see its log, because it may have lost that data"
    };
    format!("{shortfall} ({}); {change}", quoted_error(&error.to_string()))
}

/// Returns an unknown finding if the final reads were abandoned, or stopped while they were still making progress.
pub(super) fn still_arriving(info: &RunInfo) -> Option<Finding> {
    if !info.was_cut_short && !info.final_reads.as_ref()?.was_cut_off {
        return None;
    }
    let why = if info.was_cut_short || info.ended_early.is_some() {
        "the final reads were interrupted, so the missing data may just be delayed"
    } else {
        "data was still arriving when the final reads were stopped, so the missing data may just be \
         delayed; raise --liveness"
    };
    Some(Finding::new(Verdict::Unknown, "still-arriving", why))
}

/// Returns the finding that replaces an eventual property's violations if the test did not wait for the full liveness
/// limit.
pub(super) fn not_awaited(info: &RunInfo) -> Option<Finding> {
    let why = match info.eventual_wait? {
        EventualWait::Satisfied | EventualWait::Expired => return None,
        EventualWait::CutOff => {
            "the system was still catching up when the final reads were stopped; raise --liveness"
        }
        EventualWait::Abandoned => {
            "the test stopped waiting for it after a violation, an error or an interrupt"
        }
        EventualWait::NothingToRepeat => "the workload has no final reads to repeat; add some",
    };
    Some(Finding::new(
        Verdict::Unknown,
        "not-awaited",
        format!("this eventual property did not hold yet, but {why}"),
    ))
}

/// Checks that the replicas converged. The workload's checkers decide whether the data is correct.
pub(super) fn judge_convergence(info: &RunInfo, judgement: &mut Judgement) {
    let is_behind = info.eventual_wait == Some(EventualWait::Expired)
        || required_reads(info).any(|reads| reads.behind > 0);
    if let Some(finding) = still_arriving(info) {
        judgement.add(finding);
    } else if !info.simulated && is_behind {
        let shortened = info.final_reads.as_ref().and_then(|reads| reads.patience_ns);
        let limit = span::text(shortened.map_or(info.plan.liveness(), Duration::from_nanos));
        let note = format!(
            "the final reads stopped after {limit} without new data; if the system takes longer to \
             repair or redeliver data, raise --liveness"
        );
        judgement.set(&VerdictCaveat { note });
    }
    let Some(ReplicaDivergence { reads, example, groups }) =
        info.final_reads.as_ref().and_then(|results| results.divergence.as_ref())
    else {
        return;
    };
    let Some((fewest, others)) = groups.split_first() else { return };
    let why = message!(
        "the replicas did not converge within the liveness limit: {} still returned different results. \
         The first is the {example}, where {} disagreed with {}",
        many(*reads, "final read"),
        listed(fewest.iter().map(|name| node(name))),
        listed(others.iter().flatten().map(|name| node(name)))
    );
    judgement.broken("diverged", why);
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::FinalReadResults;

    use super::*;

    fn judged(results: FinalReadResults) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        judge_convergence(&RunInfo { final_reads: Some(results), ..RunInfo::default() }, &mut judgement);
        judgement
    }

    #[test]
    fn replicas_that_still_differ_are_a_violation() {
        let groups = vec![vec!["n2".to_owned()], vec!["n1".to_owned()]];
        let divergence = Some(ReplicaDivergence { reads: 1, example: "read".to_owned(), groups });
        let judgement = judged(FinalReadResults { divergence, ..FinalReadResults::default() });
        assert_eq!(judgement.valid, Verdict::Invalid);
        assert!(judgement.reasons()[0].ends_with("where n2 disagreed with n1"));
    }

    #[test]
    fn verdict_is_unknown_if_final_reads_were_cut_off() {
        assert_eq!(
            judged(FinalReadResults { was_cut_off: true, ..FinalReadResults::default() }).valid,
            Verdict::Unknown
        );
    }
}
