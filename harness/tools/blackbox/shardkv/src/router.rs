//! The side of a request that faces the client: forwarding, retries and the two-phase commit coordinator.

use crate::participant::{Reply, Step};
use crate::rpc::UNKNOWN;
use crate::state::{ABSENT, number, shard_of};
use crate::{Node, bugs, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// For each participant, the indexes of its steps in a transaction.
type Parts = BTreeMap<usize, Vec<usize>>;

/// Identifies the requests of one client connection, so that owners can recognize retries.
pub struct Session {
    pub id: String,
    pub sequence: usize,
}

impl Node {
    /// The node that probably owns a key.
    pub fn route(&self, key: &str) -> usize {
        self.state().shards[shard_of(key)].hint
    }

    /// Repeats an attempt for as long as it is refused because a shard has moved.
    pub fn follow_moves<T>(&self, mut attempt: impl FnMut() -> Reply<T>) -> Reply<T> {
        for round in 0..8 {
            let reply = attempt();
            let moved = reply.as_ref().err().and_then(|error| error.strip_prefix("moved ")?.split_once(' '));
            let Some((shard, owner)) = moved else { return reply };
            self.state().shards[number(shard)].hint = number(owner);
            std::thread::sleep(Duration::from_millis(2 * round));
        }
        Err("moving".into())
    }

    /// Returns a JSON array with the result of each step.
    pub fn transact(&self, session: &mut Session, steps: &[Step]) -> Reply {
        self.follow_moves(|| {
            let mut parts = Parts::new();
            let shards = self.state().shards;
            for (index, step) in steps.iter().enumerate() {
                parts.entry(shards[shard_of(step[1])].hint).or_default().push(index);
            }
            match parts.keys().collect::<Vec<_>>()[..] {
                [] => Ok("[]".into()),
                [&owner] => self.forward(session, owner, steps),
                _ => self.coordinate(&parts, steps),
            }
        })
    }

    /// Sends a transaction to the owner of all its keys, and retries once if no reply arrives.
    fn forward(&self, session: &mut Session, owner: usize, steps: &[Step]) -> Reply {
        session.sequence += 1;
        let message = format!("execute\t{}\t{}\t{}", session.id, session.sequence, steps.concat().join("\t"));
        match self.call(owner, &message) {
            Err(error) if error == UNKNOWN => eprintln!("WARN no reply from n{}, retrying", owner + 1),
            reply => return reply,
        }
        match self.call(owner, &message) {
            // BUG definite-after-retry: a refusal of the retry is reported, although the first attempt may have run.
            Err(refusal) if bugs::enabled("definite-after-retry") => Err(refusal),
            Err(_) => Err(UNKNOWN.into()),
            reply => reply,
        }
    }

    /// Runs two-phase commit. Only a decision to commit is logged.
    fn coordinate(&self, parts: &Parts, steps: &[Step]) -> Reply {
        let id = self.state().new_id();
        self.state().active.insert(id.clone());
        let reply = self.collect_votes(&id, parts, steps);
        if reply.is_ok() {
            let nodes = parts.keys().map(usize::to_string).collect::<Vec<_>>().join(",");
            // BUG unsynced-decision: a power loss can undo a decision that some participants have applied.
            let sync = !bugs::enabled("unsynced-decision");
            self.state().append(&format!("decide\t{id}\t{nodes}"), sync);
            self.send_decision(&id, &nodes);
        }
        self.state().active.remove(&id);
        reply
    }

    /// Prepares the participants in ascending order, which rules out deadlocks.
    fn collect_votes(&self, id: &str, parts: &Parts, steps: &[Step]) -> Reply {
        let mut results = vec![ABSENT.to_string(); steps.len()];
        for (&node, indexes) in parts {
            let part: Vec<&str> = indexes.iter().flat_map(|&index| steps[index]).collect();
            let vote = self.call(node, &format!("prepare\t{id}\t{}", part.join("\t"))).map_err(|error| {
                // A participant that misses its abort will ask for the outcome.
                for (&prepared, _) in parts.range(..node) {
                    let _ = self.call(prepared, &format!("abort\t{id}"));
                }
                if error == UNKNOWN { "aborted".into() } else { error }
            })?;
            for (&index, result) in indexes.iter().zip(json::items(&vote)) {
                results[index] = result.into();
            }
        }
        Ok(format!("[{}]", results.join(",")))
    }

    /// Tells every participant to commit, and forgets the transaction if all of them have.
    fn send_decision(&self, id: &str, nodes: &str) {
        let failures =
            nodes.split(',').filter(|node| self.call(number(node), &format!("commit\t{id}")).is_err());
        if failures.count() == 0 {
            self.state().append(&format!("forget\t{id}"), false);
        }
    }

    /// Repeats the decisions that some participant has not acknowledged.
    pub fn resend_decisions(&self) {
        let state = self.state();
        let mut decided = state.decided.clone();
        decided.retain(|id, _| !state.active.contains(id));
        drop(state);
        for (id, nodes) in decided {
            self.send_decision(&id, &nodes);
        }
    }

    /// A transaction that the coordinator does not know is presumed to have aborted.
    pub fn outcome(&self, id: &str) -> &'static str {
        let state = self.state();
        // BUG early-presumed-abort: a transaction that is still collecting votes is reported as aborted.
        let is_pending = state.active.contains(id) && !bugs::enabled("early-presumed-abort");
        if state.decided.contains_key(id) {
            "commit"
        } else if is_pending {
            "pending"
        } else {
            "abort"
        }
    }
}
