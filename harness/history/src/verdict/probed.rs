//! The results of the probe, the last step of a run: each node that takes clients is asked for each kind of operation.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::OpError;

/// The number of requests without a reply, and of all failed requests, from which on failure is no accident. Refusals need
/// more, because a working system also refuses, for example a cas that finds another value.
const ENOUGH_UNANSWERED: u64 = 3;
const ENOUGH_FAILED: u64 = 20;

/// The outcomes of some operations of the probe.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempts {
    /// The number of operations that succeeded.
    pub ok: u64,
    /// The number of operations that the node refused with a definite error.
    pub refused: u64,
    /// The number of operations that timed out, could not be sent, or have an unknown outcome.
    pub unanswered: u64,
    /// The error of the last operation that did not succeed; absent if all did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error: Option<OpError>,
}

impl Attempts {
    /// The number of operations that did not succeed.
    pub fn failed(&self) -> u64 {
        self.refused.saturating_add(self.unanswered)
    }

    /// Whether no attempt succeeded, and there were too many attempts for that to be an accident.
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

/// What one node was asked in the probe.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbedNode {
    /// The name of the node: `n2`.
    pub name: String,
    /// The outcomes by [kind of operation](crate::verdict::operation_kind). A kind that was not sent to the node is absent.
    pub attempts: BTreeMap<String, Attempts>,
}

impl ProbedNode {
    /// The outcomes of all kinds together.
    pub fn total(&self) -> Attempts {
        Attempts::sum(self.attempts.values())
    }

    /// Whether an operation of this kind succeeded at the node.
    pub fn served(&self, kind: &str) -> bool {
        self.attempts.get(kind).is_some_and(|attempts| attempts.ok > 0)
    }

    /// Whether the node served or refused any operation.
    pub fn replied(&self) -> bool {
        self.attempts.values().any(|attempts| attempts.ok > 0 || attempts.refused > 0)
    }
}

/// The results of the probe. Its operations are not in the history, so they cannot hide what the final reads found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probed {
    /// How long the probe took, in nanoseconds.
    pub took_ns: u64,
    /// The [kinds of operation](crate::verdict::operation_kind) that must succeed. If there are none, any operation will do.
    pub kinds: BTreeSet<String>,
    /// Whether the target declares that nodes may refuse what another node serves. Then each node must only reply, and
    /// each kind must succeed at some node. Otherwise each kind must succeed at each node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub followers_refuse: bool,
    /// The nodes that were asked, in order.
    pub nodes: Vec<ProbedNode>,
}

impl Probed {
    /// The outcomes of one kind of operation at all nodes together.
    pub fn attempts_of(&self, kind: &str) -> Attempts {
        Attempts::sum(self.nodes.iter().filter_map(|node| node.attempts.get(kind)))
    }

    /// The kinds of operation that must succeed, and did so at no node.
    pub fn failing_kinds(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().map(String::as_str).filter(|kind| !self.nodes.iter().any(|node| node.served(kind)))
    }

    /// Whether a node has shown all that is required of it.
    pub fn is_confirmed(&self, node: &ProbedNode) -> bool {
        if self.followers_refuse {
            node.replied() && self.failing_kinds().next().is_none()
        } else {
            node.attempts.values().any(|attempts| attempts.ok > 0)
                && self.kinds.iter().all(|kind| node.served(kind))
        }
    }
}
