//! Judges the liveness probe: at the end of a run, every operation type must succeed and every node must serve clients.
//!
//! The verdict is invalid only if something that worked earlier in the run has stopped working. Otherwise it is
//! unknown, because something that never worked may be misconfigured. A node that rejects requests may just be a
//! follower, so that is unknown too, unless every node served requests before the first fault.

use std::collections::BTreeMap;

use ordalia_history::verdict::details::Details;
use ordalia_history::verdict::text::{many, quoted_error};
use ordalia_history::verdict::wording::{at, describe, listed, node, span};
use ordalia_history::verdict::{
    Judgement, LONG_TXN, LivenessProbeOutcomes, LivenessProbeResults, MULTI_KEY_TXN, Message,
    NodeLivenessResults, OperationSource, TestVerdict, Verdict, WRITING_TXN, message, probe_kind,
};
use ordalia_history::{Operation, Outcome};
use ordalia_store::record::RunInfo;
use serde::{Deserialize, Serialize};

/// The finding kind for an operation type that succeeded earlier, but fails on every node in the probe.
pub const KIND_NOT_RECOVERED: &str = "kind-not-recovered";

/// The finding kind for an operation type that has succeeded neither in the load nor in the probe.
pub const KIND_NEVER_SUCCEEDED: &str = "kind-never-succeeded";

/// The finding kind for a node that served requests earlier, but not in the probe.
pub(super) const NODE_NOT_RECOVERED: &str = "node-not-recovered";

/// The finding kind for a node that did not serve in the probe, but may not be meant to.
const NODE_NOT_SERVING: &str = "node-not-serving";

/// Returns whether a node has refused requests both before the first fault and after the last, although its target does not
/// allow that. No run of that target can pass.
pub fn has_refusing_node(info: &RunInfo, verdict: &TestVerdict) -> bool {
    let mut findings =
        verdict.checkers.get(crate::LIVENESS).into_iter().flat_map(|liveness| &liveness.findings);
    let mut nodes = info.probe.iter().flat_map(|probe| &probe.nodes).map(NodeLivenessResults::total);
    !info.followers_served
        && findings.any(|finding| finding.kind == NODE_NOT_SERVING)
        && nodes.any(|total| total.ok == 0 && total.refused > 0)
}

/// The operations that were still failing at the end of a run. The [`LIVENESS`](crate::LIVENESS) judgement
/// includes these details if there were any.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FailingOperationTypes {
    /// The operation types that did not succeed on any node.
    pub failing_kinds: Vec<String>,
}

impl Details for FailingOperationTypes {}

/// Adds the probe's findings and [`FailingOperationTypes`] to a judgement.
pub(super) fn judge_probe(
    probe: &LivenessProbeResults,
    followers_served: bool,
    history: &dyn OperationSource,
    judgement: &mut Judgement,
) {
    let failing: Vec<&str> = probe.failing_kinds().collect();
    let (mut proven, untried): (Vec<&str>, Vec<&str>) =
        failing.iter().partition(|kind| probe.attempts_of(kind).always_failed());
    // If several types of transactions fail, only the most common one is reported.
    let transactions = [WRITING_TXN, MULTI_KEY_TXN, LONG_TXN];
    if let Some(first) = transactions.into_iter().find(|kind| proven.contains(kind)) {
        proven.retain(|kind| *kind == first || !transactions.contains(kind));
    }
    for kind in proven {
        judge_kind(kind, probe, history, judgement);
    }

    // Report nodes with the same problem together.
    let mut groups: BTreeMap<ServiceGap<'_>, Vec<&NodeLivenessResults>> = BTreeMap::new();
    for node in &probe.nodes {
        if let Some(mut gap) = ServiceGap::new(node, probe, &failing, history) {
            // If followers served requests before the first fault, being a follower does not explain why a node now
            // rejects them all. It may still reject some operation types by design, for example when its disk is full.
            gap.may_be_follower &= !followers_served || gap.kind.is_some();
            groups.entry(gap).or_default().push(node);
        }
    }
    for (gap, nodes) in groups {
        gap.report(&nodes, probe, history, judgement);
    }
    // Report types with too few attempts only if nothing else failed, because some types are invoked only after another
    // has succeeded.
    if !untried.is_empty() && judgement.valid == Verdict::Valid {
        let why = message!(
            "no {} operation succeeded at the end of the run, but there were too few attempts to reach \
             a verdict",
            listed(untried)
        );
        judgement.unknown("kind-not-tried", why);
    }
    if !failing.is_empty() {
        judgement
            .set(&FailingOperationTypes { failing_kinds: failing.into_iter().map(str::to_owned).collect() });
    }
    judgement.detail("probe_ns", probe.took_ns);
}

/// Judges an operation type that always failed in the probe.
fn judge_kind(
    kind: &str,
    probe: &LivenessProbeResults,
    history: &dyn OperationSource,
    judgement: &mut Judgement,
) {
    let tried = failures(&probe.attempts_of(kind), probe);
    let is_of_kind = |operation: &Operation| probe_kind(&operation.f, &operation.input) == kind;
    match last_success(history, is_of_kind) {
        Some(last) => judgement.broken(
            KIND_NOT_RECOVERED,
            message!(
                "{kind} operations no longer succeed, even with all nodes up and no fault active: {}. {}",
                tried,
                last
            ),
        ),
        None => judgement
            .unknown(KIND_NEVER_SUCCEEDED, message!("no {kind} operation succeeded in this test: {}", tried)),
    }
}

/// What a node failed to serve in the probe. Nodes with equal values share one finding.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ServiceGap<'a> {
    /// An operation type that the node does not serve, or `None` if it serves nothing.
    kind: Option<&'a str>,
    /// Whether the node rejected such a request, and being a follower could explain that.
    may_be_follower: bool,
    /// Whether the node served such requests earlier, and failed enough attempts in the probe to show that it has
    /// stopped.
    has_stopped: bool,
}

impl<'a> ServiceGap<'a> {
    /// Returns what a node failed to serve, or `None` if it behaved as expected.
    ///
    /// `failing` lists the operation types that no node serves. These are not blamed on individual nodes.
    fn new(
        node: &NodeLivenessResults,
        probe: &'a LivenessProbeResults,
        failing: &[&str],
        history: &dyn OperationSource,
    ) -> Option<Self> {
        let kind = if probe.followers_refuse {
            // A follower may refuse every request, but it must reply.
            if node.replied() {
                return None;
            }
            None
        } else if probe.kinds.is_empty() {
            // If no operation types are listed, any success is enough.
            if node.total().ok > 0 {
                return None;
            }
            None
        } else {
            // Report the unserved type that failed most often, unless the node serves nothing at all.
            let others = probe.kinds.iter().map(String::as_str).filter(|kind| !failing.contains(kind));
            let lacking = others.filter(|kind| !node.served(kind));
            let most_tried = lacking.max_by_key(|kind| attempts(node, Some(kind)).failed())?;
            (node.total().ok > 0).then_some(most_tried)
        };
        let attempts = attempts(node, kind);
        let has_stopped = attempts.always_failed() && last_success(history, sent_to(node, kind)).is_some();
        Some(Self { kind, may_be_follower: attempts.refused > 0, has_stopped })
    }

    fn report(
        &self,
        nodes: &[&NodeLivenessResults],
        probe: &LivenessProbeResults,
        history: &dyn OperationSource,
        judgement: &mut Judgement,
    ) {
        let first = nodes.first().expect("a group contains at least one node");
        let what = self.kind.map_or("operation".to_owned(), |kind| format!("{kind} operation"));
        let names = listed(nodes.iter().map(|results| node(&results.name)));
        let example =
            if nodes.len() > 1 { message!("at {}, ", node(&first.name)) } else { Message::default() };
        let tried = failures(&attempts(first, self.kind), probe);
        let mut text = message!(
            "{} served no {what} at the end of the run, after all faults were healed: {}{}",
            names,
            example,
            tried
        );
        if let Some(last) = last_success(history, sent_to(first, self.kind)) {
            text.push(message!(". {}", last));
        }
        if self.has_stopped && !self.may_be_follower {
            return judgement.broken(NODE_NOT_RECOVERED, text);
        }
        text.push(match self.may_be_follower {
            true => {
                ". If only the leader serves requests, declare this with --followers refuse, \
                 followers_refuse = true in the target file, or Group::followers_refuse in Node::groups"
            }
            false => {
                ". If a node is not meant to serve requests, the target must declare that it accepts \
                 no clients"
            }
        });
        judgement.unknown(NODE_NOT_SERVING, text);
    }
}

/// Returns a node's outcomes for one operation type, or for all types if `kind` is `None`.
fn attempts(node: &NodeLivenessResults, kind: Option<&str>) -> LivenessProbeOutcomes {
    kind.map_or_else(|| node.total(), |kind| node.attempts.get(kind).cloned().unwrap_or_default())
}

fn sent_to(node: &NodeLivenessResults, kind: Option<&str>) -> impl Fn(&Operation) -> bool {
    move |operation| {
        operation.node.as_deref() == Some(node.name.as_str())
            && kind.is_none_or(|kind| probe_kind(&operation.f, &operation.input) == kind)
    }
}

/// Describes failed attempts, as in `31 attempts in 30.0 s failed (timeout: …)`.
fn failures(attempts: &LivenessProbeOutcomes, probe: &LivenessProbeResults) -> Message {
    let error = attempts.last_error.as_ref().map(|error| quoted_error(&error.to_string()));
    let count = many(attempts.failed(), "attempt");
    let error = error.map(|text| format!(" ({text})")).unwrap_or_default();
    message!("{count} in {} failed{error}", span(probe.took_ns))
}

/// Describes the last successful client operation that satisfies `is_chosen`, and the first failure after it. Returns
/// `None` if none succeeded.
fn last_success(history: &dyn OperationSource, is_chosen: impl Fn(&Operation) -> bool) -> Option<Message> {
    let mut last = None;
    let mut next = None;
    history.each_of_clients(&mut |operation| {
        if operation.outcome == Outcome::Ok && is_chosen(operation) {
            last = Some(operation.clone());
            next = None;
        } else if next.is_none() && is_chosen(operation) {
            next = Some(operation.clone());
        }
    });
    let last = last?;
    let mut text = message!("The last success was {} at {}", describe(&last), at(last.invoked_ns));
    if let Some(next) = &next {
        text.push(message!(", and the first failure after it was {}", describe(next)));
    }
    Some(text)
}
