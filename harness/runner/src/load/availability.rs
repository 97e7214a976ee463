//! Determines whether the cluster is serving clients, for faults that wait until it is.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_generator::{Op, Thread};
use ordalia_node::NodeId;

/// This many consecutive requests must receive a response. With fewer, a node could appear available while
/// only some of its keys have a leader.
const STREAK: usize = 20;
/// A streak this long is unlikely to be luck, even if a node fails only one request in ten.
const LONG_STREAK: usize = 150;
/// The number of requests retained per node.
const REMEMBERED: usize = 10 * STREAK;

/// The status of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// The request is in flight or received no response.
    Unanswered,
    Answered,
    /// The request was a successful write, meaning any operation other than a read.
    Acknowledged,
}

/// The latest client requests. Times are invocation times, in nanoseconds since the load started.
#[derive(Debug, Default)]
pub(crate) struct Service {
    /// Each node's requests by invocation time, with their operation type and status.
    requests: BTreeMap<NodeId, BTreeMap<u64, (&'static str, Fate)>>,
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
}

impl Service {
    /// Records a sent request. A client may be stuck on a request that the system always rejects, so a retry
    /// counts only if it is served.
    pub(crate) fn note_request(&mut self, thread: Thread, op: &Op, node: NodeId, invoked_ns: u64) {
        if self.previous.insert(thread, op.clone()).as_ref() != Some(op) {
            self.note(node, invoked_ns, op.f, Fate::Unanswered);
        }
    }

    /// Records a request's completion.
    pub(crate) fn note_end(&mut self, node: NodeId, invoked_ns: u64, f: &'static str, fate: Fate) {
        if fate != Fate::Unanswered {
            self.note(node, invoked_ns, f, fate);
        } else if self.writers.is_none() {
            self.failing.insert(node);
            if self.last_writes_ns.get(&node).is_some_and(|last_ns| *last_ns < invoked_ns) {
                self.unreliable.insert(node);
            }
        }
    }

    fn note(&mut self, node: NodeId, invoked_ns: u64, f: &'static str, fate: Fate) {
        let requests = self.requests.entry(node).or_default();
        requests.insert(invoked_ns, (f, fate));
        if requests.len() > REMEMBERED {
            requests.pop_first();
        }
        if fate == Fate::Acknowledged {
            let last_ns = self.last_writes_ns.entry(node).or_default();
            *last_ns = invoked_ns.max(*last_ns);
        }
    }

    /// Records that a fault is starting. The requests before the first fault are the baseline for a healthy cluster.
    pub(crate) fn note_fault(&mut self) {
        if self.writers.is_some() {
            return;
        }
        // If some nodes rejected all writes, then writing depends on a role that a fault may move permanently, so no
        // particular node is expected to accept writes. A node with no failures may simply not have received a write
        // yet.
        let mut writers = Vec::new();
        if self.failing.iter().all(|node| self.last_writes_ns.contains_key(node)) {
            writers.extend(self.last_writes_ns.keys());
        }
        self.writers = Some(writers);
        for requests in self.requests.values() {
            let latest = requests.values().rev().take(2 * STREAK);
            self.usual_types.extend(latest.filter(|(_, fate)| *fate != Fate::Unanswered).map(|(f, _)| *f));
        }
    }

    /// Returns whether a node that is expected to accept writes has acknowledged none since `since_ns`.
    pub(crate) fn lacks_writer_since(&self, since_ns: u64) -> bool {
        // A lone writer may be a primary whose clients never had to try another node.
        let Some(writers @ [_, _, ..]) = self.writers.as_deref() else { return false };
        writers.iter().any(|node| self.last_writes_ns.get(node) < Some(&since_ns))
    }

    /// Returns whether any write invoked at or after `since_ns` has been acknowledged.
    pub(crate) fn has_write_since(&self, since_ns: u64) -> bool {
        self.last_writes_ns.values().any(|last_ns| *last_ns >= since_ns)
    }

    /// Returns a node outside `affected` that has served many consecutive requests since `since_ns`,
    /// including a write.
    pub(crate) fn serving_node(&self, since_ns: u64, affected: &[NodeId]) -> Option<NodeId> {
        self.requests.keys().copied().find(|node| !affected.contains(node) && self.serves(*node, since_ns))
    }

    /// Whether a node has a streak of responses that is unlikely to be a coincidence.
    ///
    /// A node that fails only some operation types or keys can have short streaks by chance. A short streak must
    /// therefore include every usual operation type, and be much longer than any earlier streak that ended in a
    /// failure.
    pub(crate) fn serves(&self, node: NodeId, since_ns: u64) -> bool {
        let Some(requests) = self.requests.get(&node) else { return false };
        let mut streak = Streak::default();
        let mut longest_broken = 0;
        for (_, &(f, fate)) in requests.range(since_ns..) {
            if fate == Fate::Unanswered {
                longest_broken = longest_broken.max(streak.length);
                streak = Streak::default();
                continue;
            }
            streak.length += 1;
            streak.has_write |= fate == Fate::Acknowledged;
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
    fn service(fate_at: impl Fn(u64) -> Fate) -> Service {
        let mut service = Service::default();
        for time in 0..100 {
            service.note(NodeId::new(1), time, "pay", fate_at(time));
        }
        service
    }

    #[test]
    fn a_node_serves_only_after_enough_answers_since_the_fault() {
        let service = service(|_| Fate::Acknowledged);
        assert_eq!(service.serving_node(80, &[]), Some(NodeId::new(1)));
        assert_eq!(service.serving_node(81, &[]), None);
    }

    #[test]
    fn a_node_that_fails_some_requests_does_not_serve() {
        let service = service(|time| if time % 10 == 0 { Fate::Unanswered } else { Fate::Acknowledged });
        assert_eq!(service.serving_node(0, &[]), None);
    }

    #[test]
    fn a_lucky_streak_among_failures_is_no_service() {
        let service =
            service(|time| if [15, 40].contains(&time) { Fate::Unanswered } else { Fate::Acknowledged });
        assert_eq!(service.serving_node(0, &[]), None);
    }

    #[test]
    fn a_node_serves_only_once_it_has_served_each_usual_operation_type() {
        let node = NodeId::new(1);
        let mut service = Service::default();
        service.note(node, 0, "refill", Fate::Acknowledged);
        service.note_fault();
        for time in 1..100 {
            service.note(node, time, "take", Fate::Acknowledged);
        }
        assert_eq!(service.serving_node(1, &[]), None);
        service.note(node, 100, "refill", Fate::Acknowledged);
        assert_eq!(service.serving_node(1, &[]), Some(node));
    }

    #[test]
    fn the_failed_retries_of_one_client_do_not_keep_a_node_from_serving() {
        let mut service = Service::default();
        let payment = |number: u64| Op { f: "pay", key: None, value: number.into() };
        for time in 0..100 {
            let (thread, number, fate) =
                if time % 2 == 0 { (0, 0, Fate::Unanswered) } else { (1, time, Fate::Acknowledged) };
            service.note_request(thread, &payment(number), NodeId::new(1), time);
            service.note_end(NodeId::new(1), time, "pay", fate);
        }
        assert_eq!(service.serving_node(0, &[]), Some(NodeId::new(1)));
    }

    #[test]
    fn a_node_that_answers_only_reads_does_not_serve() {
        assert_eq!(service(|_| Fate::Answered).serving_node(0, &[]), None);
    }

    /// Simulates one request per node with the given status, then a fault, then a write to the first node at time 10.
    fn after_fault(fates: &[Fate]) -> Service {
        let mut service = Service::default();
        for (number, fate) in (1..).zip(fates) {
            service.note_end(NodeId::new(number), 0, "pay", *fate);
        }
        service.note_fault();
        service.note(NodeId::new(1), 10, "pay", Fate::Acknowledged);
        service
    }

    #[test]
    fn a_writer_is_missed_until_it_acknowledges_a_write_again() {
        let mut service = after_fault(&[Fate::Acknowledged; 2]);
        service.note(NodeId::new(2), 11, "pay", Fate::Answered);
        assert!(service.lacks_writer_since(10));
        service.note(NodeId::new(2), 12, "pay", Fate::Acknowledged);
        assert!(!service.lacks_writer_since(10));
    }

    #[test]
    fn a_former_primary_is_not_missed() {
        assert!(
            !after_fault(&[Fate::Acknowledged, Fate::Acknowledged, Fate::Unanswered]).lacks_writer_since(10)
        );
    }

    #[test]
    fn a_writer_is_missed_although_another_node_has_only_had_reads() {
        assert!(
            after_fault(&[Fate::Acknowledged, Fate::Acknowledged, Fate::Answered]).lacks_writer_since(10)
        );
    }

    #[test]
    fn a_node_that_is_cut_off_does_not_count() {
        assert_eq!(service(|_| Fate::Acknowledged).serving_node(0, &[NodeId::new(1)]), None);
    }
}
