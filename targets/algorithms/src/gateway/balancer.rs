//! Chooses a follower for each read.
//!
//! | `--balance` | takes | source |
//! |---|---|---|
//! | `round-robin` | each in turn | |
//! | `least-connections` | the one with the fewest open reads | |
//! | `two-choices` | the less busy of two random ones | Azar, Broder, Karlin, Upfal, STOC 1994 |
//! | `consistent-hashing` | the next one after the key on a circle, so that caches stay warm | Karger et al., STOC 1997 |

use std::collections::BTreeMap;

use ordalia_node::{Env, Key, NodeConfig, NodeId, OptionInfo};
use rand::seq::IndexedRandom;

use crate::gateway::{Bug, Bugs};
use crate::state_machine::CommandId;

pub(crate) const BALANCE: OptionInfo = OptionInfo::one_of(
    "balance",
    &["round-robin", "least-connections", "consistent-hashing", "two-choices"],
    "how a follower is chosen for a read",
)
.sampled_from(&["least-connections", "consistent-hashing", "two-choices"]);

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
    pub open: BTreeMap<CommandId, NodeId>,
    /// The number of outstanding reads per replica.
    pub gauges: BTreeMap<NodeId, usize>,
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

    pub fn owner(&self, key: &str, pool: &[NodeId]) -> Option<NodeId> {
        let Method::Hashing(circle) = &self.method else { return None };
        if self.bugs.has(Bug::Modulo) {
            return Some(pool[(hash(key) as usize).checked_rem(pool.len())?]);
        }
        circle.range(hash(key)..).chain(circle).map(|(_, node)| *node).find(|node| pool.contains(node))
    }

    /// Completes a read, and returns whether `id` was outstanding.
    pub fn disconnect(&mut self, id: CommandId) -> bool {
        self.open.remove(&id).map(|node| self.gauges.entry(node).and_modify(|gauge| *gauge -= 1)).is_some()
    }

    /// Abandons reads that received no response.
    pub fn give_up(&mut self, is_over: impl Fn(CommandId) -> bool) {
        if self.bugs.has(Bug::GaugeLeaks) {
            return self.open.retain(|id, _| !is_over(*id));
        }
        for id in self.open.keys().copied().filter(|id| is_over(*id)).collect::<Vec<_>>() {
            self.disconnect(id);
        }
    }
}
