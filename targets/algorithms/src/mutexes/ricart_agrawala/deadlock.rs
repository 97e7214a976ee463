//! Deadlock detection by *edge chasing*.
//!
//! Source: K. Mani Chandy, Jayadev Misra, Laura Haas, *Distributed Deadlock Detection*, ACM TOCS 1(2), 1983,
//! §3, the resource model.
//!
//! In the *wait-for graph*, each request has an edge to the request that its lock's holder is waiting on, and
//! a cycle is a deadlock. No node knows the whole graph, so a waiting request sends a probe along its edge,
//! to the nodes that have not replied, one of which hosts the holder. If the probe returns, there is a cycle.
//!
//! The implementation differs from the paper in two ways:
//!
//! - A request forwards probes only from newer requests. Only the newest request in a cycle detects it, so
//!   there is a single victim (Sinha and Natarajan, IEEE TSE 11(1), 1985).
//! - Requests time out, so a probe may follow edges that never existed at the same time. The probe therefore
//!   traverses the cycle twice: an edge seen on both laps must have existed in between.
//!
//! The invariants build the true graph from the state of all nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{Effects, Env, ErrorCode, GlobalClusterState, Invariant, InvariantInfo, Key};
use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use serde::{Deserialize, Serialize};

use super::{LocalRequest, Message, RequestTimestamp, RicartAgrawala, Timer};

/// The interval at which a waiting request sends probes.
pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(30);

/// A probe on its way to the holder of a lock.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Probe {
    key: Key,
    /// The requests that the probe has passed in this lap. The first of them has sent it.
    path: Vec<RequestTimestamp>,
    /// The path of the first lap, when that is over.
    first_lap: Vec<RequestTimestamp>,
}

impl RicartAgrawala {
    pub(super) fn start_probe(&mut self, stamp: RequestTimestamp, env: &mut Env, out: &mut Effects<Self>) {
        if self.own.get(&stamp).is_some_and(|own| own.waiting.is_some()) {
            out.set_timer(Timer::Probe(stamp), PROBE_INTERVAL);
            self.forward(vec![stamp], Vec::new(), env, out);
        }
    }

    /// Sends a probe along the edge of the last request in its path. The holder may be at this node too.
    fn forward(
        &mut self,
        path: Vec<RequestTimestamp>,
        first_lap: Vec<RequestTimestamp>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) {
        let Some(own) = path.last().and_then(|last| self.own.get(last)) else { return };
        let probe = Probe { key: own.key.clone(), path, first_lap };
        for peer in &own.missing {
            out.send(*peer, Message::Probe(probe.clone()));
        }
        self.chase(probe, env, out);
    }

    pub(super) fn chase(
        &mut self,
        Probe { key, mut path, first_lap }: Probe,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) {
        let next = self.holders.get(&key).and_then(|holder| self.awaited_by(holder));
        let (Some((&next, _)), Some(&initiator)) = (next, path.first()) else { return };
        if next < initiator && !path.contains(&next) {
            path.push(next);
            self.forward(path, first_lap, env, out);
        } else if next == initiator && first_lap.is_empty() {
            self.forward(vec![initiator], path, env, out);
        } else if next == initiator && first_lap == path {
            env.reachable("a deadlock was ended");
            self.abort(initiator, out);
        }
    }

    fn abort(&mut self, victim: RequestTimestamp, out: &mut Effects<Self>) {
        if let Some(handle) = self.own.get(&victim).and_then(|own| own.waiting) {
            out.refuse(handle, ErrorCode::TxnConflict, "the request is the victim of a deadlock");
        }
        self.victim = Some(victim);
        self.leave(victim, out);
    }

    /// The request for which a client waits.
    fn awaited_by(&self, owner: &str) -> Option<(&RequestTimestamp, &LocalRequest)> {
        self.own.iter().find(|(_, own)| own.owner == owner && own.waiting.is_some())
    }

    /// The locks whose holders wait, each with the request for which they wait.
    fn blocked(&self) -> impl Iterator<Item = (&Key, (&RequestTimestamp, &LocalRequest))> {
        let held = self.own.values().filter(|own| own.waiting.is_none());
        held.filter_map(|held| Some((&held.key, self.awaited_by(&held.owner)?)))
    }
}

pub(super) const NO_PHANTOM: InvariantInfo = InvariantInfo {
    name: "no-phantom-deadlock",
    source: "Chandy, Misra, Haas 1983, §3",
    about: "only requests on a cycle in the wait-for graph are aborted",
    otherwise: "work is discarded unnecessarily",
};

pub(super) const ONE_VICTIM: InvariantInfo = InvariantInfo {
    name: "one-victim",
    source: "Sinha and Natarajan 1985",
    about: "only the newest request in a deadlock is aborted",
    otherwise: "one deadlock has several victims",
};

pub(super) fn invariants() -> Invariant<RicartAgrawala> {
    let mut deadlocked = BTreeSet::new();
    let mut latest = BTreeSet::new();
    Invariant::together(
        &[NO_PHANTOM, ONE_VICTIM],
        move |cluster: &dyn GlobalClusterState<RicartAgrawala>, changed| {
            let Some(node) = cluster.node(changed) else { return Ok(()) };
            if node.blocked().next().is_some() {
                for cycle in cycles(cluster) {
                    latest.extend(cycle.iter().copied().max());
                    deadlocked.extend(cycle);
                }
            }
            let Some(victim) = node.victim.filter(|victim| !latest.contains(victim)) else { return Ok(()) };
            let aborted = format!("{changed} aborted its request with clock {}", victim.0);
            match deadlocked.contains(&victim) {
                true => {
                    ONE_VICTIM.violated(format!("{aborted}, although its cycle contains a newer request"))
                }
                false => NO_PHANTOM.violated(format!("{aborted}, which was never part of a deadlock")),
            }
        },
    )
}

/// The cycles of the true wait-for graph.
fn cycles(cluster: &dyn GlobalClusterState<RicartAgrawala>) -> Vec<Vec<RequestTimestamp>> {
    let blocked: BTreeMap<_, _> = cluster.nodes().flat_map(|(_, node)| node.blocked()).collect();
    let edges = blocked.values().filter_map(|(stamp, own)| Some((**stamp, *blocked.get(&own.key)?.0)));
    let graph: DiGraphMap<RequestTimestamp, ()> = DiGraphMap::from_edges(edges);
    tarjan_scc(&graph)
        .into_iter()
        .filter(|part| part.len() > 1 || graph.contains_edge(part[0], part[0]))
        .collect()
}
