//! Invariants on the nodes' branches and votes.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, NodeId};

use crate::chain::{Chain, Id, Link};

pub(crate) const COMMON_PREFIX: InvariantInfo = InvariantInfo {
    name: "common-prefix",
    source: "Garay, Kiayias, Leonardos 2015",
    about: "all confirmed blocks are on one chain",
    otherwise: "a confirmed payment is reverted",
};

pub(crate) fn common_prefix() -> Invariant<Chain> {
    let mut confirmed: Vec<(Id, NodeId)> = Vec::new();
    Invariant::new(COMMON_PREFIX, move |cluster: &dyn GlobalClusterState<Chain>, changed| {
        let Some(own) =
            cluster.node(changed).and_then(|node| node.ledger.chain.get(..=node.confirmed() as usize))
        else {
            return Ok(());
        };
        // A block stands for all before it.
        if let Some((block, (_, node))) =
            own.iter().zip(&confirmed).next_back().filter(|(own, (other, _))| *own != other)
        {
            return Err(format!(
                "{changed} confirmed a block at height {} that differs from the one {node} confirmed",
                block.0
            ));
        }
        confirmed.extend(own.iter().skip(confirmed.len()).map(|block| (*block, changed)));
        Ok(())
    })
}

const MAX_WORK: InvariantInfo = InvariantInfo {
    name: "most-work",
    source: "Nakamoto 2008, §4",
    about: "a miner follows the known branch with the most work",
    otherwise: "a long run of low-difficulty blocks can replace the chain",
};

pub(crate) fn most_work() -> Invariant<Chain> {
    Invariant::new(MAX_WORK, |cluster: &dyn GlobalClusterState<Chain>, changed| {
        let Some(Chain { ledger, finality: None, .. }) = cluster.node(changed) else { return Ok(()) };
        let own = ledger.blocks[&ledger.tip()].work;
        // Older branches were compared when they were new.
        match ledger.leaves.iter().rev().take(4).map(|leaf| ledger.blocks[leaf].work).find(|work| *work > own)
        {
            Some(work) => Err(format!(
                "{changed} follows a branch with total work {own}, although it knows of one with {work}"
            )),
            None => Ok(()),
        }
    })
}

const NOT_SLASHABLE: InvariantInfo = InvariantInfo {
    name: "not-slashable",
    source: "Buterin and Griffith 2017, §2",
    about: "a node never votes twice at the same height or casts a vote that surrounds another of its votes",
    otherwise: "two branches can be finalized",
};

pub(crate) fn not_slashable() -> Invariant<Chain> {
    let mut votes_by_node: BTreeMap<NodeId, BTreeSet<Link>> = BTreeMap::new();
    Invariant::new(NOT_SLASHABLE, move |cluster: &dyn GlobalClusterState<Chain>, changed| {
        let Some(new) = cluster.node(changed).and_then(|node| Some(node.finality.as_ref()?.last_vote)) else {
            return Ok(());
        };
        let votes = votes_by_node.entry(changed).or_default();
        let surrounds = |outer: Link, inner: Link| outer.0.0 < inner.0.0 && inner.1.0 < outer.1.0;
        let conflicts = |old: &&Link| {
            **old != new && (old.1.0 == new.1.0 || surrounds(**old, new) || surrounds(new, **old))
        };
        if !votes.insert(new) {
            return Ok(());
        }
        match votes.iter().find(conflicts) {
            Some(old) => Err(format!(
                "{changed} voted for {:?} → {:?} and for {:?} → {:?}",
                old.0, old.1, new.0, new.1
            )),
            None => Ok(()),
        }
    })
}
