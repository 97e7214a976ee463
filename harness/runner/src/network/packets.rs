//! Implements link faults as packet rules, independently of the backend. Packet counters provide the evidence.

use std::collections::BTreeMap;
use std::io;

use ordalia_nemesis::{
    CutMode, EvidenceItem, Link, LinkChange, LinkPacketCounts, LinkState, Outcome, compose,
};
use ordalia_node::NodeId;
use tokio::sync::Mutex;

use crate::network::affected;
use crate::network::namespaces::{PacketCounters, PacketQueue, Path, PathEndpoint, ShaperStats};
use crate::target::BoxedFuture;

/// The cut modes that hold packets, in order of precedence for overlapping cuts.
const HOLDING_MODES: [CutMode; 3] = [CutMode::Discard, CutMode::Abandon, CutMode::Stall];

/// A backend that applies per-path rules to packets and counts them.
pub(super) trait PacketRules: Sync {
    /// Sets the state of each given path.
    fn set<'a>(&'a self, states: &'a [(Path, LinkState)]) -> BoxedFuture<'a, io::Result<()>>;

    /// Returns the cumulative packet counters for each path.
    fn packets<'a>(&'a self, paths: &'a [Path]) -> BoxedFuture<'a, io::Result<Vec<PacketCounters>>>;

    /// Returns the cumulative shaper statistics for each link.
    fn shaped<'a>(&'a self, links: &'a [Link]) -> BoxedFuture<'a, io::Result<Vec<ShaperStats>>>;

    /// Returns the queue that implements [`HOLDING_MODES`]. Without one, those cuts drop or reject packets instead.
    fn holding_queue(&self) -> Option<&PacketQueue> {
        None
    }
}

/// An active fault, with the baseline for measuring its effect.
#[derive(Clone, Debug)]
struct ActiveFault {
    paths: Vec<Path>,
    change: LinkChange,
    /// Each path's counters when the fault started.
    before: Vec<PacketCounters>,
    /// The result of [`Self::shaped`] when the fault started.
    shaped_before: u64,
}

/// The active faults. The lock also serializes rule updates.
#[derive(Debug, Default)]
pub(super) struct PacketFaults(Mutex<BTreeMap<u64, ActiveFault>>);

impl PacketFaults {
    pub(super) async fn begin(
        &self,
        rules: &dyn PacketRules,
        fault: u64,
        paths: Vec<Path>,
        change: LinkChange,
    ) -> io::Result<Outcome> {
        let mut faults = self.0.lock().await;
        let mut change = ActiveFault { paths, change, before: Vec::new(), shaped_before: 0 };
        change.shaped_before = change.shaped(rules).await?;
        faults.insert(fault, change.clone());
        apply(rules, &change.paths, &faults).await?;
        change.before = change.counters(rules).await?;
        let evidence = EvidenceItem::LinkRule { links: change.paths.len(), rule: change.change }.into();
        faults.insert(fault, change);
        Ok(Outcome { evidence, ..Outcome::default() })
    }

    /// Drops all packets from `nodes` to the remaining nodes until [`unmute`](Self::unmute). Collects no evidence.
    pub(super) async fn mute(
        &self,
        rules: &dyn PacketRules,
        fault: u64,
        links: &[Link],
        nodes: &[NodeId],
    ) -> io::Result<()> {
        let to_survivors =
            links.iter().filter(|link| nodes.contains(&link.from) && !nodes.contains(&link.to));
        let paths = Vec::from_iter(to_survivors.map(path));
        if paths.is_empty() {
            return Ok(());
        }
        let change = LinkChange::Cut(CutMode::Drop);
        let mut faults = self.0.lock().await;
        faults.insert(
            fault,
            ActiveFault { paths: paths.clone(), change, before: Vec::new(), shaped_before: 0 },
        );
        apply(rules, &paths, &faults).await
    }

    pub(super) async fn unmute(&self, rules: &dyn PacketRules, fault: u64) -> io::Result<()> {
        let mut faults = self.0.lock().await;
        let Some(change) = faults.remove(&fault) else { return Ok(()) };
        apply(rules, &change.paths, &faults).await
    }

    pub(super) async fn end(&self, rules: &dyn PacketRules, fault: u64) -> io::Result<Outcome> {
        let mut faults = self.0.lock().await;
        let Some(change) = faults.remove(&fault) else { return Ok(Outcome::default()) };
        let after = change.counters(rules).await;
        apply(rules, &change.paths, &faults).await?;
        let shaped = change.shaped(rules).await?;
        if change.held_by(rules).is_some() {
            let held = shaped - change.shaped_before;
            return Ok(Outcome::observed(held > 0, EvidenceItem::HeldPackets { packets_held: held }));
        }
        Ok(change.evaluate(&after?, shaped))
    }

    pub(super) async fn any_active(&self) -> bool {
        !self.0.lock().await.is_empty()
    }

    /// Reapplies the active faults to `paths`.
    pub(super) async fn refresh(&self, rules: &dyn PacketRules, paths: &[Path]) -> io::Result<()> {
        apply(rules, paths, &*self.0.lock().await).await
    }
}

/// Returns the total number of packets that have crossed each link. Empty if the counters cannot be read.
pub(super) async fn passed_packets(rules: &dyn PacketRules, links: &[Link]) -> BTreeMap<Link, u64> {
    let counters = rules.packets(&Vec::from_iter(links.iter().map(path))).await.unwrap_or_default();
    links.iter().copied().zip(counters.iter().map(|counters| counters.passed)).collect()
}

/// Updates the rules for `paths` to reflect the combined effect of `faults`.
async fn apply(
    rules: &dyn PacketRules,
    paths: &[Path],
    faults: &BTreeMap<u64, ActiveFault>,
) -> io::Result<()> {
    let mut states = Vec::new();
    for path in paths {
        let current = faults.values().filter(|fault| fault.paths.contains(path));
        let (held, others): (Vec<&ActiveFault>, Vec<&ActiveFault>) =
            current.partition(|fault| fault.held_by(rules).is_some());
        if let (Some(queue), Some(link)) = (rules.holding_queue(), link(path)) {
            let has = |mode: &CutMode| held.iter().any(|fault| fault.change == LinkChange::Cut(*mode));
            queue.hold(link, HOLDING_MODES.into_iter().find(has));
        }
        states.push((*path, compose(&Vec::from_iter(others.iter().map(|fault| fault.change)))));
    }
    rules.set(&states).await
}

impl ActiveFault {
    /// Returns the queue that holds this fault's packets, or `None` if the fault does not hold packets.
    fn held_by<'a>(&self, rules: &'a dyn PacketRules) -> Option<&'a PacketQueue> {
        match self.change {
            LinkChange::Cut(mode) if HOLDING_MODES.contains(&mode) => rules.holding_queue(),
            _ => None,
        }
    }

    /// Reads the counters for this fault's paths. If the fault holds packets, skips this slow read and returns no
    /// counters: they would be useless as evidence, because they count held packets as passed.
    async fn counters(&self, rules: &dyn PacketRules) -> io::Result<Vec<PacketCounters>> {
        if self.held_by(rules).is_some() {
            return Ok(Vec::new());
        }
        rules.packets(&self.paths).await
    }

    /// Returns the queue's cumulative count for this kind of fault (held, delayed, duplicated, …), summed over its
    /// paths.
    async fn shaped(&self, rules: &dyn PacketRules) -> io::Result<u64> {
        let links = Vec::from_iter(self.paths.iter().filter_map(link));
        if let Some(queue) = self.held_by(rules) {
            return links.iter().map(|link| queue.held(*link)).sum();
        }
        let count = match self.change {
            LinkChange::Cut(_) | LinkChange::Loss(_) => return Ok(0),
            LinkChange::Duplicate(_) => |shaped: ShaperStats| shaped.duplicated,
            LinkChange::Reorder(_) => |shaped: ShaperStats| shaped.overtaken,
            LinkChange::Replay(_) => |shaped: ShaperStats| shaped.replayed,
            _ => |shaped: ShaperStats| shaped.delayed,
        };
        Ok(rules.shaped(&links).await?.into_iter().map(count).sum())
    }

    /// Decides whether the fault was effective: a cut must have dropped packets and passed none, and packet loss must
    /// have dropped at least one. `after` and `shaped` are the readings at the end of the fault.
    fn evaluate(&self, after: &[PacketCounters], shaped: u64) -> Outcome {
        let mut all_passed = 0;
        let mut all_dropped = 0;
        let mut links = Vec::new();
        for ((path, before), after) in self.paths.iter().zip(&self.before).zip(after) {
            let passed = after.passed.saturating_sub(before.passed);
            let dropped = after.dropped.saturating_sub(before.dropped);
            all_passed += passed;
            all_dropped += dropped;
            links.push(LinkPacketCounts { link: path.to_string(), passed, dropped });
        }
        let mut packets_affected = None;
        let effective = match self.change {
            LinkChange::Cut(_) => (all_passed + all_dropped > 0).then_some(all_passed == 0),
            LinkChange::Loss(_) => affected(all_dropped, all_passed),
            _ => {
                let shaped = shaped.saturating_sub(self.shaped_before);
                packets_affected = Some(shaped);
                (shaped > 0).then_some(true)
            }
        };
        let traffic = EvidenceItem::PacketTraffic {
            packets_passed: all_passed,
            packets_dropped: all_dropped,
            packets_affected,
            links,
        };
        Outcome { effective, evidence: traffic.into(), error: None }
    }
}

pub(super) fn path(link: &Link) -> Path {
    Path(PathEndpoint::Node(link.from), PathEndpoint::Node(link.to))
}

/// Returns the paths between the clients and `nodes`, in both directions.
pub(super) fn client_paths(nodes: &[NodeId]) -> Vec<Path> {
    let both_ways = |node| [Path(PathEndpoint::Clients, node), Path(node, PathEndpoint::Clients)];
    nodes.iter().copied().map(PathEndpoint::Node).flat_map(both_ways).collect()
}

pub(super) fn link(path: &Path) -> Option<Link> {
    match *path {
        Path(PathEndpoint::Node(from), PathEndpoint::Node(to)) => Some(Link { from, to }),
        _ => None,
    }
}

/// Converts an I/O error from `step` into a failed outcome.
pub(super) fn outcome<'a>(
    step: impl Future<Output = io::Result<Outcome>> + Send + 'a,
) -> BoxedFuture<'a, Outcome> {
    Box::pin(async { step.await.unwrap_or_else(|error| Outcome::failed(&error)) })
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::CutMode;

    use super::*;

    #[test]
    fn cut_is_effective_only_if_it_drops_packets_and_passes_none() {
        let before = vec![PacketCounters { passed: 5, dropped: 1 }];
        let paths = vec![Path(PathEndpoint::Clients, PathEndpoint::Clients)];
        let cut = ActiveFault { paths, change: LinkChange::Cut(CutMode::Drop), before, shaped_before: 0 };
        let effective = |passed, dropped| cut.evaluate(&[PacketCounters { passed, dropped }], 0).effective;
        assert_eq!([effective(5, 1), effective(5, 2), effective(6, 2)], [None, Some(true), Some(false)]);
    }
}
