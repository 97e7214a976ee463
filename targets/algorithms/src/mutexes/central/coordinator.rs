//! The coordinator role.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::{Effects, Env, Key, NodeId, Time};

use super::{Bug, CentralMutex, CoordinatorRequest, DELAY, LEASE, Message, Timer, Token};

/// A node, and the number of one of its requests.
type Request = (NodeId, u64);

/// The requests for one lock, first come first served.
#[derive(Debug, Default)]
struct Queue {
    requests: VecDeque<Request>,
    /// When the lease of the first request is over, if it has one.
    lease_end: Option<Time>,
}

impl Queue {
    fn remove(&mut self, request: Request) {
        if self.requests.front() == Some(&request) {
            self.lease_end = None;
        }
        self.requests.retain(|other| *other != request);
    }

    /// Gives a lease to the first request, unless it has one. One whose lease is over is removed.
    fn grant(&mut self, now: Time) -> Option<Request> {
        if self.lease_end.take_if(|end| *end <= now).is_some() {
            self.requests.pop_front();
        }
        if self.lease_end.is_some() {
            return None;
        }
        let first = self.requests.front()?;
        self.lease_end = Some(now + LEASE + DELAY);
        Some(*first)
    }
}

/// The state of the coordinator in one epoch.
#[derive(Debug)]
pub(super) struct Coordinator {
    /// The last token.
    token: Token,
    /// The nodes that have stored the epoch.
    joined: BTreeSet<NodeId>,
    /// When the leases of the former coordinator are over.
    grace_end: Time,
    queues: BTreeMap<Key, Queue>,
}

impl Coordinator {
    pub fn has_joined(&self, node: NodeId, epoch: u64) -> bool {
        self.token.0 == epoch && self.joined.contains(&node)
    }

    pub fn has_queued(&self, key: &Key, request: Request) -> bool {
        self.queues.get(key).is_some_and(|queue| queue.requests.contains(&request))
    }

    fn queue(&mut self, key: Key) -> &mut Queue {
        self.queues.entry(key).or_default()
    }
}

impl CentralMutex {
    /// Begins the epoch after this one.
    pub(super) fn take_over(&mut self, after: u64, env: &mut Env, out: &mut Effects<Self>) {
        let grace_end = if self.bugs.has(Bug::DoubleGrant) { env.now() } else { env.now() + LEASE + DELAY };
        let token = Token(after.saturating_add(1), 0);
        self.coordinator =
            Some(Coordinator { token, joined: BTreeSet::new(), grace_end, queues: BTreeMap::new() });
        self.tick(env, out);
    }

    pub(super) fn tick(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        let Some(Coordinator { token: Token(epoch, _), ref joined, .. }) = self.coordinator else { return };
        out.set_timer(Timer::Tick, DELAY);
        let missing: Vec<NodeId> = self.nodes.iter().copied().filter(|node| !joined.contains(node)).collect();
        for node in missing {
            self.send(node, Message::TakeOver(epoch), env, out);
        }
        self.grant(env, out);
    }

    pub(super) fn on_call(
        &mut self,
        from: NodeId,
        epoch: u64,
        call: CoordinatorRequest,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) {
        let Some(coordinator) = self.coordinator.as_mut().filter(|own| epoch >= own.token.0) else { return };
        match call {
            CoordinatorRequest::Refused => return self.take_over(epoch, env, out),
            CoordinatorRequest::Joined(waiting) => {
                if coordinator.joined.insert(from) {
                    for (number, key) in waiting {
                        coordinator.queue(key).requests.push_back((from, number));
                    }
                }
            }
            CoordinatorRequest::Request(number, key) => {
                coordinator.queue(key).requests.push_back((from, number))
            }
            CoordinatorRequest::Release(number, key) => coordinator.queue(key).remove((from, number)),
        }
        self.grant(env, out);
    }

    /// Grants every lock that is free.
    fn grant(&mut self, env: &mut Env, out: &mut Effects<Self>) {
        let is_ready =
            |own: &&mut Coordinator| own.joined.len() > self.nodes.len() / 2 && env.now() >= own.grace_end;
        let Some(Coordinator { token, queues, .. }) = self.coordinator.as_mut().filter(is_ready) else {
            return;
        };
        let mut grants = Vec::new();
        for (node, number) in queues.values_mut().filter_map(|queue| queue.grant(env.now())) {
            token.1 += 1;
            grants.push((node, Message::Grant(number, *token)));
        }
        queues.retain(|_, queue| !queue.requests.is_empty());
        for (node, grant) in grants {
            self.send(node, grant, env, out);
        }
    }
}
