//! Determines whether the cluster is serving clients, for faults that wait until it is.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_generator::{Op, Thread};
use ordalia_history::OpError;
use ordalia_node::NodeId;

use super::sessions::Sessions;

/// The minimum number of consecutive requests that a node must respond to in order to count as available. With fewer, a
/// node could appear available while only some of its keys have a leader.
const STREAK: usize = 20;
/// The streak length that is always sufficient. It is unlikely to occur by chance, even if a node fails only one
/// request in ten.
const LONG_STREAK: usize = 150;
/// The number of requests retained per node.
const MAX_RETAINED: usize = 10 * STREAK;

/// The status of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestStatus {
    /// The request is in flight or received no response.
    NoResponse,
    Responded,
    /// The request succeeded and was a write. Any operation other than a read counts as a write.
    Acknowledged,
}

/// The latest client requests. Times are invocation times, in nanoseconds since the load started.
#[derive(Debug, Default)]
pub(crate) struct Availability {
    /// Each node's requests by invocation time, with their operation type and status.
    requests: BTreeMap<NodeId, BTreeMap<u64, (&'static str, RequestStatus)>>,
    /// The operation types that the nodes served shortly before the first fault.
    usual_types: BTreeSet<&'static str>,
    /// The nodes that failed requests even before the first fault, after they had begun to acknowledge writes.
    unreliable: BTreeSet<NodeId>,
    /// The nodes that failed any request before the first fault.
    failing: BTreeSet<NodeId>,
    /// Each thread's latest operation.
    previous: BTreeMap<Thread, Op>,
    /// The time of each node's latest acknowledged write.
    last_writes_ns: BTreeMap<NodeId, u64>,
    /// The nodes that are expected to accept writes again after a fault. `None` before the first fault.
    writers: Option<Vec<NodeId>>,
    /// The number of writes that definitely failed before the first fault, and the error of the latest one.
    refusals: (usize, Option<OpError>),
    pub(crate) sessions: Sessions,
}

impl Availability {
    /// Records a sent request as in flight. A retry is not recorded unless it later gets a response, because a client
    /// that is stuck on a request that the system always rejects would otherwise break every streak.
    pub(crate) fn note_request(&mut self, thread: Thread, op: &Op, node: NodeId, invoked_ns: u64) {
        if self.previous.insert(thread, op.clone()).as_ref() != Some(op) {
            self.note(node, invoked_ns, op.f, RequestStatus::NoResponse);
        }
    }

    /// Records a request's completion.
    pub(crate) fn note_end(&mut self, node: NodeId, invoked_ns: u64, f: &'static str, status: RequestStatus) {
        if status != RequestStatus::NoResponse {
            self.note(node, invoked_ns, f, status);
        } else if self.writers.is_none() {
            self.failing.insert(node);
            if self.last_writes_ns.get(&node).is_some_and(|last_ns| *last_ns < invoked_ns) {
                self.unreliable.insert(node);
            }
        }
    }

    /// Records a write that definitely failed, for a reason other than the state of its key.
    pub(crate) fn note_refusal(&mut self, error: Option<&OpError>) {
        if self.may_refuse_everything() {
            self.refusals = (self.refusals.0 + 1, error.cloned());
        }
    }

    /// Returns whether no write has been acknowledged yet, although no fault has started.
    pub(crate) fn may_refuse_everything(&self) -> bool {
        self.writers.is_none() && self.last_writes_ns.is_empty()
    }

    /// Returns whether any of the latest requests has received a response.
    pub(crate) fn has_response(&self) -> bool {
        self.requests
            .values()
            .flat_map(BTreeMap::values)
            .any(|(_, status)| *status != RequestStatus::NoResponse)
    }

    /// Returns the latest error if many writes have failed, and none has succeeded.
    pub(crate) fn refusal(&self) -> Option<&OpError> {
        let (count, error) = &self.refusals;
        error.as_ref().filter(|_| *count >= STREAK && self.may_refuse_everything())
    }

    fn note(&mut self, node: NodeId, invoked_ns: u64, f: &'static str, status: RequestStatus) {
        let requests = self.requests.entry(node).or_default();
        requests.insert(invoked_ns, (f, status));
        if requests.len() > MAX_RETAINED {
            requests.pop_first();
        }
        if status == RequestStatus::Acknowledged {
            let last_ns = self.last_writes_ns.entry(node).or_default();
            *last_ns = invoked_ns.max(*last_ns);
        }
    }

    /// Records that a fault is starting. The requests before the first fault are the baseline for a healthy cluster.
    pub(crate) fn note_fault(&mut self) {
        if self.writers.is_some() {
            return;
        }
        // Expect the nodes that have acknowledged writes to do so again after a fault. The exception is a cluster in
        // which some node failed requests and never acknowledged a write: writing then depends on a role that a fault
        // may move, so no particular node is expected to write. A node with neither writes nor failures proves nothing,
        // because it may not have been sent a write yet.
        let mut writers = Vec::new();
        if self.failing.iter().all(|node| self.last_writes_ns.contains_key(node)) {
            writers.extend(self.last_writes_ns.keys());
        }
        self.writers = Some(writers);
        for requests in self.requests.values() {
            let latest = requests.values().rev().take(2 * STREAK);
            self.usual_types
                .extend(latest.filter(|(_, status)| *status != RequestStatus::NoResponse).map(|(f, _)| *f));
        }
    }

    /// Returns whether a node that is expected to accept writes has acknowledged none since `since_ns`.
    pub(crate) fn lacks_writer_since(&self, since_ns: u64) -> bool {
        // Expect nothing if only one node has accepted writes. It may be a primary, whose role a fault can move.
        let Some(writers @ [_, _, ..]) = self.writers.as_deref() else { return false };
        writers.iter().any(|node| self.last_writes_ns.get(node) < Some(&since_ns))
    }

    /// Returns whether any write invoked at or after `since_ns` has been acknowledged.
    pub(crate) fn has_write_since(&self, since_ns: u64) -> bool {
        self.last_writes_ns.values().any(|last_ns| *last_ns >= since_ns)
    }

    /// Returns whether a node outside `affected` has acknowledged a write that was invoked at or after `since_ns`.
    pub(crate) fn has_write_without(&self, affected: &[NodeId], since_ns: u64) -> bool {
        self.last_writes_ns.iter().any(|(node, last_ns)| !affected.contains(node) && *last_ns >= since_ns)
    }

    /// Returns a node outside `affected` that has served many consecutive requests since `since_ns`,
    /// including a write.
    pub(crate) fn serving_node(&self, since_ns: u64, affected: &[NodeId]) -> Option<NodeId> {
        self.requests.keys().copied().find(|node| !affected.contains(node) && self.serves(*node, since_ns))
    }

    /// Returns whether a node has responded to enough consecutive requests since `since_ns` to count as available.
    ///
    /// A node that fails only some operation types or keys can have short streaks by chance. A short streak must
    /// therefore include every usual operation type, and be much longer than any earlier streak that ended in a
    /// failure.
    pub(crate) fn serves(&self, node: NodeId, since_ns: u64) -> bool {
        let Some(requests) = self.requests.get(&node) else { return false };
        let mut streak = Streak::default();
        let mut longest_broken = 0;
        for (_, &(f, status)) in requests.range(since_ns..) {
            if status == RequestStatus::NoResponse {
                longest_broken = longest_broken.max(streak.length);
                streak = Streak::default();
                continue;
            }
            streak.length += 1;
            streak.has_write |= status == RequestStatus::Acknowledged;
            streak.types.insert(f);

            let needed = if self.unreliable.contains(&node) {
                STREAK
            } else if streak.types.is_superset(&self.usual_types) {
                (4 * longest_broken).clamp(STREAK, LONG_STREAK)
            } else {
                LONG_STREAK
            };
            if streak.has_write && streak.length >= needed {
                return true;
            }
        }
        false
    }
}

/// Consecutive requests to one node that all got a response.
#[derive(Default)]
struct Streak {
    length: usize,
    has_write: bool,
    types: BTreeSet<&'static str>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates 100 requests to the first node, at times 0 to 99.
    fn availability(status_at: impl Fn(u64) -> RequestStatus) -> Availability {
        let mut availability = Availability::default();
        for time in 0..100 {
            availability.note(NodeId::new(1), time, "pay", status_at(time));
        }
        availability
    }

    #[test]
    fn serving_requires_enough_responses_since_the_fault() {
        let availability = availability(|_| RequestStatus::Acknowledged);
        assert_eq!(availability.serving_node(80, &[]), Some(NodeId::new(1)));
        assert_eq!(availability.serving_node(81, &[]), None);
    }

    #[test]
    fn node_with_intermittent_failures_is_not_serving() {
        let availability = availability(|time| {
            if time % 10 == 0 { RequestStatus::NoResponse } else { RequestStatus::Acknowledged }
        });
        assert_eq!(availability.serving_node(0, &[]), None);
    }

    #[test]
    fn short_streak_between_failures_is_not_enough() {
        let availability = availability(|time| {
            if [15, 40].contains(&time) { RequestStatus::NoResponse } else { RequestStatus::Acknowledged }
        });
        assert_eq!(availability.serving_node(0, &[]), None);
    }

    #[test]
    fn serving_requires_every_usual_operation_type() {
        let node = NodeId::new(1);
        let mut availability = Availability::default();
        availability.note(node, 0, "refill", RequestStatus::Acknowledged);
        availability.note_fault();
        for time in 1..100 {
            availability.note(node, time, "take", RequestStatus::Acknowledged);
        }
        assert_eq!(availability.serving_node(1, &[]), None);
        availability.note(node, 100, "refill", RequestStatus::Acknowledged);
        assert_eq!(availability.serving_node(1, &[]), Some(node));
    }

    #[test]
    fn failed_retries_do_not_break_a_streak() {
        let mut availability = Availability::default();
        let payment = |number: u64| Op { f: "pay", key: None, value: number.into() };
        for time in 0..100 {
            let (thread, number, status) = if time % 2 == 0 {
                (0, 0, RequestStatus::NoResponse)
            } else {
                (1, time, RequestStatus::Acknowledged)
            };
            availability.note_request(thread, &payment(number), NodeId::new(1), time);
            availability.note_end(NodeId::new(1), time, "pay", status);
        }
        assert_eq!(availability.serving_node(0, &[]), Some(NodeId::new(1)));
    }

    #[test]
    fn refusals_count_only_until_the_first_acknowledgement_or_fault() {
        let refuse = |mut availability: Availability, count| {
            for _ in 0..count {
                availability.note_refusal(Some(&OpError::with_text("abort", "read-only")));
            }
            availability.refusal().is_some()
        };
        assert_eq!([STREAK - 1, STREAK].map(|count| refuse(Availability::default(), count)), [false, true]);
        assert!(!refuse(availability(|_| RequestStatus::Acknowledged), STREAK));
        let mut disturbed = Availability::default();
        disturbed.note_fault();
        assert!(!refuse(disturbed, STREAK));
    }

    #[test]
    fn read_only_node_is_not_serving() {
        assert_eq!(availability(|_| RequestStatus::Responded).serving_node(0, &[]), None);
    }

    /// Simulates one request per node with the given status, then a fault, then a write to the first node at time 10.
    fn after_fault(statuses: &[RequestStatus]) -> Availability {
        let mut availability = Availability::default();
        for (number, status) in (1..).zip(statuses) {
            availability.note_end(NodeId::new(number), 0, "pay", *status);
        }
        availability.note_fault();
        availability.note(NodeId::new(1), 10, "pay", RequestStatus::Acknowledged);
        availability
    }

    #[test]
    fn writer_is_missing_until_it_acknowledges_a_write() {
        let mut availability = after_fault(&[RequestStatus::Acknowledged; 2]);
        availability.note(NodeId::new(2), 11, "pay", RequestStatus::Responded);
        assert!(availability.lacks_writer_since(10));
        availability.note(NodeId::new(2), 12, "pay", RequestStatus::Acknowledged);
        assert!(!availability.lacks_writer_since(10));
    }

    #[test]
    fn no_writer_is_expected_if_a_node_rejected_writes() {
        assert!(
            !after_fault(&[
                RequestStatus::Acknowledged,
                RequestStatus::Acknowledged,
                RequestStatus::NoResponse
            ])
            .lacks_writer_since(10)
        );
    }

    #[test]
    fn writers_are_expected_even_if_a_node_received_only_reads() {
        assert!(
            after_fault(&[
                RequestStatus::Acknowledged,
                RequestStatus::Acknowledged,
                RequestStatus::Responded
            ])
            .lacks_writer_since(10)
        );
    }

    #[test]
    fn nodes_affected_by_a_fault_are_ignored() {
        assert_eq!(availability(|_| RequestStatus::Acknowledged).serving_node(0, &[NodeId::new(1)]), None);
    }
}
