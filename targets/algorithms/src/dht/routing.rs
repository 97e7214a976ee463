//! Finds the owner of a key.
//!
//! **Chord** (§4.3): *finger* i of a node is the owner of the position 2^i after its own. A lookup goes to the last finger
//! before the key, which at least halves the distance. Fingers are looked up again in turn (`fix_fingers`, §5.1). A wrong
//! finger costs hops or a retry; only the successors decide who the owner is.
//!
//! **Flooding**, as in Gnutella: a node passes each lookup to a few random neighbours and its successor. That needs no
//! routing table and few hops, but every lookup reaches every node. Keys have the same owners as with Chord.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use ordalia_node::{
    Effects, Env, ErrorCode, GlobalClusterState, Invariant, InvariantInfo, Key, NodeConfig, NodeId,
    RequestHandle, Value,
};
use ordalia_vocabulary::lookup::{LookupRequest, LookupResponse};
use rand::RngExt;
use rand::seq::IteratorRandom;
use serde::{Deserialize, Serialize};

use crate::dht::circle::{Circle, Position, hash, is_between, position};
use crate::dht::{Bug, Dht, Message, ROUTING, Timer};

/// The time after which a lookup is made again, because a node on its way may have crashed.
const RETRY: Duration = Duration::from_millis(300);
const ATTEMPTS: u32 = 3;
/// The number of random neighbours for flooding.
const DEGREE: usize = 3;
/// The number of flooded lookups that a node remembers, and the hop limit per lookup.
const REMEMBERED: usize = 256;
const TIME_TO_LIVE: u32 = 16;

/// A lookup routing message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RoutingMessage {
    /// A lookup that is still looking for the owner of its key.
    Find(Lookup),
    /// A lookup that has reached the key's replicas, with the replicas visited so far. The first is the
    /// owner.
    Serve(Lookup, Vec<NodeId>),
    /// Returns the given lookup's result to its originator.
    Answer(u64, LookupResponse),
    /// Returns the node for the given finger to the lookup's originator.
    Finger(u8, NodeId),
}

/// An in-flight lookup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Lookup {
    origin: NodeId,
    position: Position,
    hops: u32,
    task: Task,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Task {
    Finger(u8),
    Client(u64, LookupRequest),
}

impl RoutingMessage {
    pub(crate) fn is_for_client(&self) -> bool {
        match self {
            Self::Find(lookup) | Self::Serve(lookup, _) => matches!(lookup.task, Task::Client(..)),
            Self::Answer(..) => true,
            Self::Finger(..) => false,
        }
    }
}

#[derive(Debug)]
pub(crate) struct Router {
    /// The fingers by their i. Those that would be the successor are left out.
    fingers: BTreeMap<u8, NodeId>,
    next_finger: u8,
    /// The random neighbours; `None` unless the node floods its lookups.
    flooded: Option<Vec<NodeId>>,
    seen: VecDeque<(NodeId, u64)>,
    /// The number of the last lookup. It begins anywhere, because others remember those from before a restart.
    last: u64,
    /// The requests of clients, each with its attempt.
    open: BTreeMap<u64, (RequestHandle, LookupRequest, u32)>,
}

const TOP_FINGER: u8 = 31;

fn finger_position(node: NodeId, i: u8) -> Position {
    position(node).wrapping_add(1 << i)
}

/// The fingers of a node if no node is down.
fn ideal_fingers(node: NodeId, circle: &Circle) -> BTreeMap<u8, NodeId> {
    let finger = |i| circle.owner(finger_position(node, i));
    (0..=TOP_FINGER).map(|i| (i, finger(i))).filter(|(_, owner)| *owner != finger(0)).collect()
}

impl Router {
    pub fn new(config: &NodeConfig, circle: &Circle, env: &mut Env) -> Self {
        Self {
            fingers: ideal_fingers(config.id, circle),
            next_finger: TOP_FINGER,
            flooded: (ROUTING.text(&config.options) == "flood")
                .then(|| config.peers().sample(env.rng(), DEGREE)),
            seen: VecDeque::new(),
            last: env.rng().random::<u32>().into(),
            open: BTreeMap::new(),
        }
    }
}

impl Dht {
    pub(crate) fn begin(
        &mut self,
        handle: RequestHandle,
        request: LookupRequest,
        attempt: u32,
        out: &mut Effects<Self>,
    ) {
        let (LookupRequest::Insert { key, .. } | LookupRequest::Lookup { key }) = &request;
        self.router.last += 1;
        let number = self.router.last;
        let position = self.position_of(key);
        self.router.open.insert(number, (handle, request.clone(), attempt));
        out.set_timer(Timer::Retry(number), RETRY);
        self.find(Lookup { origin: self.id, position, hops: 0, task: Task::Client(number, request) }, out);
    }

    pub(crate) fn retry(&mut self, number: u64, out: &mut Effects<Self>) {
        match self.router.open.remove(&number) {
            Some((handle, _, ATTEMPTS)) => {
                out.refuse(handle, ErrorCode::Timeout, "the owner of the key did not answer")
            }
            Some((handle, request, attempt)) => self.begin(handle, request, attempt + 1, out),
            None => {}
        }
    }

    fn position_of(&self, key: &Key) -> Position {
        if !self.bugs.has(Bug::ModuloRing) {
            return hash(key);
        }
        let known = &self.neighbours.successors;
        let is_live = |node: &NodeId| {
            known.contains(node) || !is_between(position(*node), self.id, known[known.len() - 1])
        };
        let live: Vec<NodeId> = self.circle.from(0).filter(is_live).collect();
        position(live[hash(key) as usize % live.len()])
    }

    pub(crate) fn on_routing(&mut self, message: RoutingMessage, out: &mut Effects<Self>) {
        match message {
            RoutingMessage::Find(lookup) => self.find(lookup, out),
            RoutingMessage::Serve(lookup, visited) => self.serve(lookup, visited, out),
            RoutingMessage::Answer(number, located) => {
                let Some((handle, ..)) = self.router.open.remove(&number) else { return };
                out.cancel_timer(Timer::Retry(number));
                out.reply(handle, Ok(located));
            }
            RoutingMessage::Finger(i, node) => {
                let finger = self.router.fingers.entry(i).or_insert(node);
                if !(self.bugs.has(Bug::StaleFinger) && is_between(position(node), self.id, *finger)) {
                    *finger = node;
                }
            }
        }
    }

    fn find(&mut self, mut lookup: Lookup, out: &mut Effects<Self>) {
        if self.router.flooded.is_some() && !self.is_first_sight(&lookup) {
            return;
        }
        if is_between(lookup.position, self.neighbours.predecessor(), self.id) {
            return self.serve(lookup, Vec::new(), out);
        }
        lookup.hops = lookup.hops.saturating_add(1);
        let successor = self.neighbours.successor();
        if let Some(random) = &self.router.flooded {
            out.send_all(
                &[random, &[successor][..]].concat(),
                &Message::Routing(RoutingMessage::Find(lookup)),
            );
        } else if is_between(lookup.position, self.id, successor) {
            self.send(successor, RoutingMessage::Serve(lookup, Vec::new()), out);
        } else {
            let known = self.router.fingers.values().copied().chain([successor]);
            let closest =
                known.min_by_key(|node| lookup.position.wrapping_sub(position(*node)).wrapping_sub(1));
            self.send(closest.unwrap_or(successor), RoutingMessage::Find(lookup), out);
        }
    }

    fn is_first_sight(&mut self, lookup: &Lookup) -> bool {
        let Task::Client(number, _) = lookup.task else { return false };
        let is_first = lookup.hops <= TIME_TO_LIVE && !self.router.seen.contains(&(lookup.origin, number));
        if is_first {
            self.router.seen.push_front((lookup.origin, number));
            self.router.seen.truncate(REMEMBERED);
        }
        is_first
    }

    /// An insert visits all nodes that keep the key. A lookup does so until it finds it, because the owner may be new.
    fn serve(&mut self, lookup: Lookup, mut visited: Vec<NodeId>, out: &mut Effects<Self>) {
        let (number, value, is_done) = match &lookup.task {
            Task::Finger(i) => return self.send(lookup.origin, RoutingMessage::Finger(*i, self.id), out),
            Task::Client(number, LookupRequest::Insert { key, value }) => (
                *number,
                self.store.entry((lookup.position, key.clone())).or_insert_with(|| value.clone()).clone(),
                false,
            ),
            Task::Client(number, LookupRequest::Lookup { key }) => {
                let value = self.store.get(&(lookup.position, key.clone()));
                (*number, value.cloned().unwrap_or(Value::Null), value.is_some())
            }
        };
        visited.push(self.id);
        let next = self.neighbours.successor();
        if is_done || visited.len() >= self.replicas || visited.contains(&next) {
            self.send(
                lookup.origin,
                RoutingMessage::Answer(
                    number,
                    LookupResponse { owner: visited[0], hops: lookup.hops, value },
                ),
                out,
            );
        } else {
            self.send(next, RoutingMessage::Serve(lookup, visited), out);
        }
    }

    pub(crate) fn fix_finger(&mut self, out: &mut Effects<Self>) {
        if self.router.flooded.is_some() {
            return;
        }
        let i = self.router.next_finger;
        let position = finger_position(self.id, i);
        if is_between(position, self.id, self.neighbours.successor()) {
            self.router.fingers.retain(|other, _| *other > i);
            self.router.next_finger = TOP_FINGER;
        } else {
            self.router.next_finger = i - 1;
            self.find(Lookup { origin: self.id, position, hops: 0, task: Task::Finger(i) }, out);
        }
    }

    fn send(&mut self, to: NodeId, message: RoutingMessage, out: &mut Effects<Self>) {
        if to == self.id { self.on_routing(message, out) } else { out.send(to, Message::Routing(message)) }
    }
}

pub(crate) const FINGERS_CONVERGE: InvariantInfo = InvariantInfo {
    name: "fingers-converge",
    source: "Stoica et al. 2001, §5.1",
    about: "all successor pointers and finger tables are eventually correct",
    otherwise: "lookups take extra hops or reach the wrong node",
};

pub(crate) fn fingers_converge() -> Invariant<Dht> {
    let wrong = |(id, node): (NodeId, &Dht)| {
        let own = |i| node.router.fingers.get(&i).copied().unwrap_or(node.neighbours.successor());
        let mut fingers = (0..=TOP_FINGER).map(|i| (i, own(i), node.circle.owner(finger_position(id, i))));
        let (i, own, owner) = fingers.find(|(_, own, owner)| own != owner)?;
        Some(format!("finger {i} of {id} is {own}, but its position belongs to {owner}"))
    };
    Invariant::eventually(FINGERS_CONVERGE, move |cluster: &dyn GlobalClusterState<Dht>| {
        cluster.nodes().find_map(wrong).map_or(Ok(()), Err)
    })
}
