//! Checks that the session of each client program works again after the faults.
//!
//! A node may serve new clients while one old session hangs for good, for example because it waits for a lost message. The probe
//! cannot see that, because any success confirms a node. So the request of each session that last hung is repeated, and compared
//! with the same request in a new session. Built-in clients reconnect after a timeout, so they have no such sessions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_generator::{Reply, Thread};
use ordalia_history::verdict::text::many;
use ordalia_history::verdict::wording::{node, span};
use ordalia_history::verdict::{Finding, message};
use ordalia_judge::LIVENESS;
use ordalia_node::NodeId;
use tokio::time::Instant;

use super::Load;
use super::clients::{Job, TaskResult};
use super::repeated::{MIN_HANG, keeps_failing};
use crate::target::STATELESS_REQUESTS;

/// One type of operation in a session. A program may use a separate connection for each type.
type Channel = (Thread, NodeId, &'static str);

/// The sessions that hang, as far as the latest requests show.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    /// When the latest request that each channel has served was invoked.
    served_ns: BTreeMap<Channel, u64>,
    /// The channels that hang, although their node has served that operation before.
    hanging: BTreeMap<Channel, Hang>,
    /// Whether one of them has hung for so long that the remaining faults were left out.
    pub has_stopped_faults: bool,
}

#[derive(Debug)]
struct Hang {
    /// The latest request.
    job: Job,
    /// When the requests that have hung in a row were invoked.
    invoked_ns: Vec<u64>,
    /// Whether the thread prefers this node, so that the load will use the session again.
    is_in_use: bool,
}

impl Sessions {
    pub(super) fn note(
        &mut self,
        thread: Thread,
        job: &Job,
        is_in_use: bool,
        is_handled: bool,
        latency: Duration,
    ) {
        let channel = (thread, job.node, job.op.f);
        let mut invoked_ns = self.hanging.remove(&channel).map(|hang| hang.invoked_ns).unwrap_or_default();
        if is_handled {
            self.served_ns.insert(channel, job.invoked_ns);
        }
        let can_repeat = STATELESS_REQUESTS.contains(&job.request.kind());
        if has_hung(job, is_handled, latency) && can_repeat && self.has_served(job.node, job.op.f, 0) {
            invoked_ns.push(job.invoked_ns);
            self.hanging.insert(channel, Hang { job: job.clone(), invoked_ns, is_in_use });
        }
    }

    /// Returns the most requests that have hung in one session since `since_ns`, while its node served that operation in
    /// another. It is 0 if such a session has not been tried since then, and `None` if there is no such session.
    pub(crate) fn hangs_since(&self, since_ns: u64) -> Option<usize> {
        let suspects = self
            .hanging
            .iter()
            .filter(|((_, node, f), hang)| hang.is_in_use && self.has_served(*node, f, since_ns));
        suspects.map(|(_, hang)| hang.invoked_ns.iter().filter(|time_ns| **time_ns >= since_ns).count()).max()
    }

    /// Whether a node has served an operation in any session since `since_ns`.
    fn has_served(&self, node: NodeId, f: &str, since_ns: u64) -> bool {
        self.served_ns
            .iter()
            .any(|(other, served_ns)| (other.1, other.2) == (node, f) && *served_ns >= since_ns)
    }
}

/// Whether a program has waited for a response and then given up by itself, so that its session lives on.
fn has_hung(job: &Job, is_handled: bool, latency: Duration) -> bool {
    !is_handled && (MIN_HANG..job.timeout).contains(&latency)
}

impl Load<'_> {
    /// Returns a violation if a session hangs for `patience` while its node serves the same request in a new one.
    pub(crate) async fn find_stuck_session(&mut self, patience: Duration) -> Option<Finding> {
        let mut unavailable = BTreeSet::new();
        let hanging = std::mem::take(&mut self.availability.borrow_mut().sessions.hanging);
        for ((thread, node, f), Hang { job, .. }) in hanging {
            let job = Job { timeout: self.timeout, ..job };
            if unavailable.contains(&(node, f)) || !self.hangs(thread, &job).await {
                continue;
            }
            if !self.serves_new_session(&job).await {
                unavailable.insert((node, f));
            } else if let Some(finding) = self.wait_for_session(thread, &job, patience).await {
                return Some(finding);
            }
        }
        None
    }

    async fn wait_for_session(&mut self, thread: Thread, job: &Job, patience: Duration) -> Option<Finding> {
        let failure = keeps_failing(patience, async || self.hangs(thread, job).await.then_some(())).await?;
        // The node may have failed in the meantime, or have recovered just now.
        if !self.serves_new_session(job).await || !self.hangs(thread, job).await {
            return None;
        }
        let f = job.op.f;
        let attempts = many(failure.attempts + 2, "attempt");
        let why = message!(
            "the session of client {thread} at {} stopped serving {f} requests: after all faults were healed, {attempts} in {} \
             hung, while a new session got a response to the same request",
            node(&job.node.to_string()),
            span(failure.time_ns)
        );
        Some(Finding::violation(LIVENESS, "stuck-session", why))
    }

    /// Repeats a request in a thread's session. The history is closed, so it is not recorded.
    async fn hangs(&mut self, thread: Thread, job: &Job) -> bool {
        let sent = Instant::now();
        self.clients.send(thread, job.clone());
        match self.clients.next_result().await {
            Some(TaskResult::Called(_, _, reply)) => has_hung(job, reply.is_handled(), sent.elapsed()),
            Some(TaskResult::Started(_)) | None => false,
        }
    }

    async fn serves_new_session(&self, job: &Job) -> bool {
        Reply::is_handled(&self.world.helper_client(job.node).call(&job.request, job.timeout).await)
    }
}

#[cfg(test)]
mod tests {
    use ordalia_generator::Op;
    use ordalia_node::Body;

    use super::*;

    #[test]
    fn a_session_may_hang_from_its_first_write_if_its_node_serves_others() {
        let write = |node| Job {
            node: NodeId::new(node),
            op: Op { f: "write", key: None, value: 1.into() },
            request: Body::new(&serde_json::json!({"type": "write"})),
            invoked_ns: 1,
            timeout: 2 * MIN_HANG,
        };
        let mut sessions = Sessions::default();
        sessions.note(0, &write(1), true, true, Duration::ZERO);

        sessions.note(1, &write(2), true, false, MIN_HANG);
        assert!(sessions.hanging.is_empty(), "n2 has never served a write");
        sessions.note(2, &write(1), true, false, MIN_HANG);
        assert_eq!(sessions.hangs_since(0), Some(1));
    }
}
