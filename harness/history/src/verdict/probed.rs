//! The results of the probe, the last step of a run: each node that takes clients is asked for each kind of operation.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::OpError;

/// The number of requests without a reply, and of all failed requests, from which on failure is no accident. Refusals need
/// more, because a working system also refuses, for example a cas that finds another value.
const ENOUGH_UNANSWERED: u64 = 3;
const ENOUGH_FAILED: u64 = 20;

/// The outcomes of a set of probe operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LivenessProbeOutcomes {
    /// The number of operations that succeeded.
    pub ok: u64,
    /// The number of operations that the node rejected with a definite error.
    pub refused: u64,
    /// The number of operations that timed out, could not be sent, or are indeterminate.
    pub unanswered: u64,
    /// The error from the last unsuccessful operation; absent if all succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error: Option<OpError>,
}

impl LivenessProbeOutcomes {
    /// Returns the number of operations that did not succeed.
    pub fn failed(&self) -> u64 {
        self.refused.saturating_add(self.unanswered)
    }

    /// Returns whether every attempt failed, with enough attempts to rule out chance.
    pub fn always_failed(&self) -> bool {
        self.ok == 0 && (self.unanswered >= ENOUGH_UNANSWERED || self.failed() >= ENOUGH_FAILED)
    }

    fn sum<'a>(parts: impl Iterator<Item = &'a Self>) -> Self {
        parts.fold(Self::default(), |sum, more| Self {
            ok: sum.ok.saturating_add(more.ok),
            refused: sum.refused.saturating_add(more.refused),
            unanswered: sum.unanswered.saturating_add(more.unanswered),
            last_error: sum.last_error.or_else(|| more.last_error.clone()),
        })
    }
}

/// The probe results for one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLivenessResults {
    /// The node name, such as `n2`.
    pub name: String,
    /// The outcomes by [operation type](crate::verdict::probe_kind). Types that were not sent to the node
    /// are absent.
    pub attempts: BTreeMap<String, LivenessProbeOutcomes>,
}

impl NodeLivenessResults {
    /// Returns the combined outcomes of all operation types.
    pub fn total(&self) -> LivenessProbeOutcomes {
        LivenessProbeOutcomes::sum(self.attempts.values())
    }

    /// Returns whether an operation of the given type succeeded on the node.
    pub fn served(&self, kind: &str) -> bool {
        self.attempts.get(kind).is_some_and(|attempts| attempts.ok > 0)
    }

    /// Returns whether the node served or rejected any operation.
    pub fn replied(&self) -> bool {
        self.attempts.values().any(|attempts| attempts.ok > 0 || attempts.refused > 0)
    }
}

/// The results of the end-of-run probe. Probe operations are not recorded in the history, so they cannot mask
/// what the final reads found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LivenessProbeResults {
    /// How long the probe took, in nanoseconds.
    pub took_ns: u64,
    /// The [operation types](crate::verdict::probe_kind) that must succeed. If empty, any operation is
    /// sufficient.
    pub kinds: BTreeSet<String>,
    /// Whether the target declares that nodes may reject requests that another node serves. If so, each node
    /// only has to respond, and each operation type must succeed on at least one node. Otherwise, every type
    /// must succeed on every node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub followers_refuse: bool,
    /// The nodes that were probed, in order.
    pub nodes: Vec<NodeLivenessResults>,
}

impl LivenessProbeResults {
    /// Returns the outcomes of one operation type across all nodes.
    pub fn attempts_of(&self, kind: &str) -> LivenessProbeOutcomes {
        LivenessProbeOutcomes::sum(self.nodes.iter().filter_map(|node| node.attempts.get(kind)))
    }

    /// Returns the number of operations that the probe has sent.
    pub fn operations(&self) -> u64 {
        self.nodes.iter().map(NodeLivenessResults::total).map(|total| total.ok + total.failed()).sum()
    }

    /// Returns the required operation types that did not succeed on any node.
    pub fn failing_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().map(String::as_str).filter(|kind| !self.nodes.iter().any(|node| node.served(kind)))
    }

    /// Returns whether a node has met all the probe's requirements.
    pub fn is_confirmed(&self, node: &NodeLivenessResults) -> bool {
        if self.followers_refuse {
            node.replied() && self.failing_kinds().next().is_none()
        } else {
            node.attempts.values().any(|attempts| attempts.ok > 0)
                && self.kinds.iter().all(|kind| node.served(kind))
        }
    }
}
