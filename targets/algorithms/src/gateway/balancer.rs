//! Chooses a follower for each read.
//!
//! | `--balance` | takes | source |
//! |---|---|---|
//! | `round-robin` | each in turn | |
//! | `least-connections` | the one with the fewest open reads | |
//! | `two-choices` | the less busy of two random ones | Azar, Broder, Karlin, Upfal, STOC 1994 |
//! | `consistent-hashing` | the next one after the key on a circle, so that caches stay warm | Karger et al., STOC 1997 |

use std::collections::BTreeMap;

use ordalia_node::{Cluster, Env, Invariant, InvariantInfo, Key, NodeConfig, NodeId};
use rand::seq::IndexedRandom;

use crate::gateway::{BALANCE, Bug, Bugs, Gateway};
use crate::state_machine::CommandId;

/// The points of each replica on the circle.
pub(crate) const POINTS: u16 = 64;

#[derive(Debug)]
enum Method {
    RoundRobin,
    LeastConnections,
    TwoChoices,
    Hashing(BTreeMap<u32, NodeId>),
}

#[derive(Debug)]
pub(crate) struct Balancer {
    method: Method,
    /// The followers that are healthy.
    pub pool: Vec<NodeId>,
    turn: usize,
    open: BTreeMap<CommandId, NodeId>,
    /// The number of open reads of each replica.
    gauges: BTreeMap<NodeId, usize>,
    bugs: Bugs,
}

/// A checksum alone keeps similar texts in a pattern, so it is multiplied.
fn hash(text: &str) -> u32 {
    crc32fast::hash(text.as_bytes()).wrapping_mul(0x9e37_79b9).rotate_left(16).wrapping_mul(0x9e37_79b9)
}

impl Balancer {
    pub fn new(config: &NodeConfig, replicas: &[NodeId]) -> Self {
        let points = |node: NodeId| (0..POINTS).map(move |point| (hash(&format!("{node}/{point}")), node));
        let method = match BALANCE.text(&config.options) {
            "least-connections" => Method::LeastConnections,
            "two-choices" => Method::TwoChoices,
            "consistent-hashing" => Method::Hashing(replicas.iter().copied().flat_map(points).collect()),
            _ => Method::RoundRobin,
        };
        // The gateways begin with different followers.
        let turn = config.id.index();
        Self {
            method,
            pool: Vec::new(),
            turn,
            open: BTreeMap::new(),
            gauges: BTreeMap::new(),
            bugs: Bugs::among(&config.bugs),
        }
    }

    pub fn connect(&mut self, id: CommandId, key: &Key, env: &mut Env) -> Option<NodeId> {
        self.turn = (self.turn + 1).checked_rem(self.pool.len())?;
        let load = |node: &&NodeId| self.gauges.get(node).copied().unwrap_or(0);
        let chosen = match self.method {
            Method::RoundRobin => self.pool[self.turn],
            Method::LeastConnections => *self.pool[self.turn..].iter().chain(&self.pool).min_by_key(load)?,
            Method::TwoChoices => *self.pool.sample(env.rng(), 2).min_by_key(load)?,
            Method::Hashing(_) => self.owner(&key.0, &self.pool)?,
        };
        self.open.insert(id, chosen);
        *self.gauges.entry(chosen).or_default() += 1;
        Some(chosen)
    }

    fn owner(&self, key: &str, pool: &[NodeId]) -> Option<NodeId> {
        let Method::Hashing(circle) = &self.method else { return None };
        if self.bugs.has(Bug::Modulo) {
            return Some(pool[(hash(key) as usize).checked_rem(pool.len())?]);
        }
        circle.range(hash(key)..).chain(circle).map(|(_, node)| *node).find(|node| pool.contains(node))
    }

    /// Ends a read, and returns whether `id` was an open read.
    pub fn disconnect(&mut self, id: CommandId) -> bool {
        self.open.remove(&id).map(|node| self.gauges.entry(node).and_modify(|gauge| *gauge -= 1)).is_some()
    }

    /// Ends reads that got no answer.
    pub fn give_up(&mut self, is_over: impl Fn(CommandId) -> bool) {
        if self.bugs.has(Bug::GaugeLeaks) {
            return self.open.retain(|id, _| !is_over(*id));
        }
        for id in self.open.keys().copied().filter(|id| is_over(*id)).collect::<Vec<_>>() {
            self.disconnect(id);
        }
    }
}

const CONNECTIONS_COUNTED: InvariantInfo = InvariantInfo {
    name: "connections-counted",
    source: "Azar et al. 1994",
    about: "the load that a gateway counts for a replica is the number of its open reads",
    otherwise: "an idle replica looks busy for ever",
};

pub(crate) fn connections_counted() -> Invariant<Gateway> {
    Invariant::new(CONNECTIONS_COUNTED, |cluster: &dyn Cluster<Gateway>, changed| {
        let Some(router) = cluster.node(changed).and_then(Gateway::router) else { return Ok(()) };
        router.balancer.gauges.iter().try_for_each(|(replica, gauge)| {
            match router.balancer.open.values().filter(|to| *to == replica).count() {
                open if open == *gauge => Ok(()),
                open => Err(format!(
                    "{changed} counts a load of {gauge} for {replica}, but the number of open reads is {open}"
                )),
            }
        })
    })
}

pub(crate) const KEYS_STAY: InvariantInfo = InvariantInfo {
    name: "keys-stay",
    source: "Karger et al. 1997, §4.1",
    about: "a hashed key moves only from a follower that leaves, or to one that joins",
    otherwise: "one failure makes all caches cold",
};

pub(crate) fn keys_stay() -> Invariant<Gateway> {
    let mut pools: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    Invariant::new(KEYS_STAY, move |cluster: &dyn Cluster<Gateway>, changed| {
        let balancer = cluster.node(changed).and_then(Gateway::router).map(|router| &router.balancer);
        let Some(balancer) = balancer.filter(|balancer| pools.get(&changed) != Some(&balancer.pool)) else {
            return Ok(());
        };
        let before = pools.insert(changed, balancer.pool.clone()).unwrap_or_default();
        let now = &balancer.pool;
        (0..32).map(|number| format!("k{number}")).try_for_each(|key| match balancer.owner(&key, &before).zip(balancer.owner(&key, now)) {
            Some((old, new)) if old != new && now.contains(&old) && before.contains(&new) => {
                Err(format!("when its followers changed from {before:?} to {now:?}, {changed} moved the key {key} from {old} to {new}"))
            }
            _ => Ok(()),
        })
    })
}
