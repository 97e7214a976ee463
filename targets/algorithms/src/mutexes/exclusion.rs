//! The invariants that every mutual exclusion algorithm must satisfy.

use std::collections::BTreeMap;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, Key};

/// The locks that the clients of a node hold, each with its fencing token.
pub(crate) type HeldLocksFn<N> = fn(&N) -> Vec<(&Key, u64)>;

pub(crate) const MUTUAL_EXCLUSION: InvariantInfo = InvariantInfo {
    name: "mutual-exclusion",
    source: "Dijkstra 1965",
    about: "a lock has at most one holder",
    otherwise: "two clients are in the critical section",
};

pub(crate) fn mutual_exclusion<N: 'static>(held: HeldLocksFn<N>) -> Invariant<N> {
    Invariant::new(MUTUAL_EXCLUSION, move |cluster: &dyn GlobalClusterState<N>, changed| {
        for (key, token) in cluster.node(changed).map(held).unwrap_or_default() {
            let mut holds =
                cluster.nodes().flat_map(|(id, node)| held(node).into_iter().map(move |hold| (id, hold)));
            if let Some((id, _)) = holds.find(|(id, hold)| hold.0 == key && (*id, hold.1) != (changed, token))
            {
                return Err(format!("{changed} granted lock {key} while a client of {id} still held it"));
            }
        }
        Ok(())
    })
}

pub(crate) const TOKENS_RISE: InvariantInfo = InvariantInfo {
    name: "tokens-rise",
    source: "Burrows 2006, §2.4",
    about: "each lock holder has a higher fencing token than the previous holder",
    otherwise: "a resource cannot reject a former holder",
};

pub(crate) fn tokens_rise<N: 'static>(held: HeldLocksFn<N>) -> Invariant<N> {
    let mut last = BTreeMap::new();
    Invariant::new(TOKENS_RISE, move |cluster: &dyn GlobalClusterState<N>, changed| {
        for (key, token) in cluster.node(changed).map(held).unwrap_or_default() {
            if let Some((id, higher)) =
                last.insert(key.clone(), (changed, token)).filter(|(_, last)| *last > token)
            {
                return Err(format!(
                    "{changed} acquired lock {key} with token {token} after {id} held it with token \
                     {higher}"
                ));
            }
        }
        Ok(())
    })
}
