//! Counts each node's fsync calls across all of its incarnations.
//!
//! A process's counter is lost when it exits, so the runner keeps the last count that it reported, which may be a
//! fraction of a second out of date. A killed node's total is therefore a lower bound, and is marked as such.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ordalia_node::NodeId;
use ordalia_store::record::DiskTotals;

use crate::lock;
use crate::target::NodeReport;

/// The latest fsync count per process, keyed by node and PID.
#[derive(Debug, Default)]
pub(crate) struct DiskCounts(Mutex<BTreeMap<(NodeId, u32), u64>>);

impl DiskCounts {
    /// Records the fsync count from a node's status report.
    pub(crate) fn note(&self, node: NodeId, report: &NodeReport) {
        let (Some(pid), Some(fsyncs)) = (report.pid, report.fsyncs) else { return };
        let mut known = lock(&self.0);
        let count = known.entry((node, pid)).or_default();
        *count = fsyncs.max(*count);
    }

    /// Returns each node's total. `responded_last` reports whether a node responded to the last poll.
    pub(crate) fn totals(&self, responded_last: impl Fn(NodeId) -> bool) -> Vec<DiskTotals> {
        let known = lock(&self.0);
        let mut nodes: BTreeMap<NodeId, (u64, usize)> = BTreeMap::new();
        for ((node, _), fsyncs) in known.iter() {
            let (total, incarnations) = nodes.entry(*node).or_default();
            *total = total.saturating_add(*fsyncs);
            *incarnations += 1;
        }
        let total = |(node, (fsyncs, incarnations)): (NodeId, (u64, usize))| DiskTotals {
            node: node.to_string(),
            fsyncs,
            at_least: incarnations > 1 || !responded_last(node),
        };
        nodes.into_iter().map(total).collect()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_node::Status;

    use super::*;

    #[test]
    fn fsync_count_of_killed_node_is_a_lower_bound() {
        let report =
            |pid, fsyncs| NodeReport { pid: Some(pid), fsyncs: Some(fsyncs), status: Status::default() };
        let n1 = NodeId::new(1);
        let n2 = NodeId::new(2);
        let n3 = NodeId::new(3);
        let counts = DiskCounts::default();
        for (node, pid, fsyncs) in [(n1, 7, 10), (n2, 8, 4), (n1, 7, 25), (n1, 9, 3), (n3, 10, 1)] {
            counts.note(node, &report(pid, fsyncs));
        }
        counts.note(n3, &NodeReport { pid: Some(10), fsyncs: None, status: Status::default() });
        let totals = counts.totals(|node| node != n3);
        let found: Vec<(&str, u64, bool)> =
            totals.iter().map(|one| (one.node.as_str(), one.fsyncs, one.at_least)).collect();
        assert_eq!(found, [("n1", 28, true), ("n2", 4, false), ("n3", 1, true)]);
    }
}
