//! Invariants on the actual number of copies of each block.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, NodeId};

use crate::block_store::name_node::NameNode;
use crate::block_store::{Block, BlockStore, Data, File, Role};

/// For this time after a crash, the name node may count on the blocks of the node.
const UNNOTICED: Duration = Duration::from_millis(600);
/// The longest time from the start of a write to its commit.
const WRITE: Duration = Duration::from_secs(1);

const ENOUGH_COPIES: InvariantInfo = InvariantInfo {
    name: "enough-copies",
    source: "Ghemawat et al. 2003, §3.1 and §4.3",
    about: "neither a commit nor a deletion leaves a block with too few copies",
    otherwise: "the block can be lost after fewer crashes than the store should tolerate",
};

pub(crate) const NO_BLOCK_LOST: InvariantInfo = InvariantInfo {
    name: "no-block-lost",
    source: "Ghemawat et al. 2003, §4.3",
    about: "every block of every file is eventually fully replicated",
    otherwise: "a file is lost, either immediately or in the next crash",
};

fn name_node(cluster: &dyn GlobalClusterState<BlockStore>) -> Option<&NameNode> {
    if let Role::Name(node) = &cluster.node(NodeId::new(cluster.size()))?.0 { Some(node) } else { None }
}

fn copies(cluster: &dyn GlobalClusterState<BlockStore>, block: &Block) -> usize {
    let has = |node: &BlockStore| matches!(&node.0, Role::Data(node) if node.blocks.get(block).is_some_and(Data::is_intact));
    cluster.nodes().filter(|(_, node)| has(node)).count()
}

pub(crate) fn enough_copies() -> Invariant<BlockStore> {
    // The start and the end of the last outage of each data node.
    let mut outages = BTreeMap::<NodeId, (Duration, Duration)>::new();
    let mut checked = None;
    Invariant::new(ENOUGH_COPIES, move |cluster: &dyn GlobalClusterState<BlockStore>, changed| {
        let now = cluster.now();
        if cluster.is_up(changed) {
            outages.entry(changed).and_modify(|(_, end)| *end = now.min(*end));
        } else if changed.number() < cluster.size() {
            outages.insert(changed, (now, Duration::MAX));
        }
        let Some((names, node)) = name_node(cluster).zip(cluster.node(changed)) else { return Ok(()) };
        let check = |did: &str, block: &Block, excused: usize| match copies(cluster, block) {
            count if count + excused + names.bad_disks >= names.replicas => Ok(()),
            count => {
                Err(format!("{changed} {did} {block:?}, which then had {count} of {} copies", names.replicas))
            }
        };
        match &node.0 {
            Role::Data(node) => {
                let excused = outages.values().filter(|(start, _)| now - *start < UNNOTICED).count();
                let is_current =
                    |block: &&Block| names.files.get(&block.0).is_some_and(|file| file.stamp == block.2);
                node.deleted.iter().filter(is_current).try_for_each(|block| check("deleted", block, excused))
            }
            Role::Name(_) if checked == names.last_commit => Ok(()),
            Role::Name(_) => {
                checked.clone_from(&names.last_commit);
                let excused = outages.values().filter(|(_, end)| now.saturating_sub(*end) < WRITE).count();
                checked
                    .iter()
                    .flat_map(File::blocks)
                    .try_for_each(|block| check("committed", &block, excused))
            }
        }
    })
}

pub(crate) fn no_block_lost() -> Invariant<BlockStore> {
    Invariant::eventually(NO_BLOCK_LOST, |cluster: &dyn GlobalClusterState<BlockStore>| {
        let Some(names) = name_node(cluster) else { return Ok(()) };
        names.files.values().flat_map(File::blocks).try_for_each(|block| match copies(cluster, &block) {
            count if count < names.replicas => {
                Err(format!("{block:?} has {count} of {} copies", names.replicas))
            }
            _ => Ok(()),
        })
    })
}
