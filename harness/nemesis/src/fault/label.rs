//! Formats nodes and links for fault labels: `kill n2 n3`, `kill leader (n2)`, `partition halves: n1 n4 | n2 n3 n5`,
//! `loss 20% all links`.

use std::collections::BTreeSet;

use ordalia_node::NodeId;

use crate::fault::links::{all_links, both_ways, one_way};
use crate::{Injection, Link, Role, Targets};

/// Formats a probability as a percentage.
pub(crate) fn percent(probability: f64) -> String {
    format!("{}%", (probability * 1000.0).round() / 10.0)
}

/// Joins node names with spaces, truncating long lists.
fn names(nodes: &[NodeId]) -> String {
    const NAMED: usize = 16;
    let more = (nodes.len() > NAMED).then(|| format!("and {} more", nodes.len() - NAMED));
    nodes.iter().take(NAMED).map(NodeId::to_string).chain(more).collect::<Vec<_>>().join(" ")
}

/// Formats a fault's targets: `n2 n3`, `leader` or `leader (n2)`.
pub(crate) fn targets_label(targets: &Targets, resolved: Option<&Injection>) -> String {
    let role = match targets {
        Targets::Nodes(nodes) => return names(nodes),
        Targets::Role(Role::Leader) => "leader",
        Targets::Role(Role::Trigger) => "trigger",
    };
    match resolved.and_then(Injection::nodes) {
        Some(nodes) => format!("{role} ({})", names(nodes)),
        None => role.to_owned(),
    }
}

/// Formats a cut: `n1 n2 | n3 n4 n5` if it is two-way, `n1 -x-> n2 n3` if it is one-way, and otherwise as a list.
pub(crate) fn sides_label(cut: &[Link]) -> String {
    match sides(cut) {
        Some(([near, far], is_mutual)) => {
            format!("{} {} {}", names(&near), if is_mutual { "|" } else { "-x->" }, names(&far))
        }
        None if cut.is_empty() => "nothing".to_owned(),
        None => among(cut),
    }
}

/// Returns the two sides of a cut and whether it is two-way, or `None` if it does not split its nodes in two.
pub(crate) fn sides(cut: &[Link]) -> Option<([Vec<NodeId>; 2], bool)> {
    let nodes = endpoints(cut);
    let first = cut.first()?;
    let sorted: BTreeSet<Link> = cut.iter().copied().collect();
    let same = |links: Vec<Link>| links.into_iter().collect::<BTreeSet<Link>>() == sorted;
    let reached = |from: NodeId| sorted.iter().filter(move |link| link.from == from).map(|link| link.to);
    let far: Vec<NodeId> = reached(first.from).collect();
    let near: Vec<NodeId> = nodes.iter().copied().filter(|node| !far.contains(node)).collect();
    let is_mutual = same(both_ways(&near, &far));
    (is_mutual || same(one_way(&near, &far))).then_some(([near, far], is_mutual))
}

/// Formats a cut as node pairs: `n1|n3` if both directions are cut, and `n1→n3` if only one is.
fn pairs_label(cut: &BTreeSet<Link>) -> String {
    let back = |link: &Link| Link { from: link.to, to: link.from };
    let shown = cut.iter().filter_map(|link| match cut.contains(&back(link)) {
        true if link.from < link.to => Some(format!("{}|{}", link.from, link.to)),
        true => None,
        false => Some(link.to_string()),
    });
    shown.collect::<Vec<_>>().join(" ")
}

/// Formats a set of links: `all links`, `links of n3`, or a list.
pub(crate) fn links_label(links: &[Link]) -> String {
    let nodes = endpoints(links);
    let sorted: BTreeSet<Link> = links.iter().copied().collect();
    let whole = nodes.iter().zip(1..).all(|(node, number)| node.number() == number);
    if whole && sorted.iter().copied().eq(all_links(&nodes)) {
        return "all links".to_owned();
    }
    match center(links) {
        Some(node) => format!("links of {node}"),
        None => among(links),
    }
}

/// Returns the links' endpoints, sorted and deduplicated.
fn endpoints(links: &[Link]) -> Vec<NodeId> {
    let nodes: BTreeSet<NodeId> = links.iter().flat_map(|link| [link.from, link.to]).collect();
    nodes.into_iter().collect()
}

/// If the links are exactly those to and from one node, returns that node. Requires at least three nodes.
pub(crate) fn center(links: &[Link]) -> Option<NodeId> {
    let nodes = endpoints(links);
    if nodes.len() < 3 {
        return None;
    }
    let sorted: BTreeSet<Link> = links.iter().copied().collect();
    nodes.iter().copied().find(|node| {
        let others: Vec<NodeId> = nodes.iter().copied().filter(|other| other != node).collect();
        sorted.iter().copied().eq(both_ways(&[*node], &others))
    })
}

/// If the links form a complete graph on three or more nodes, returns those nodes.
pub(crate) fn isolated(links: &[Link]) -> Option<Vec<NodeId>> {
    let nodes = endpoints(links);
    let sorted = BTreeSet::from_iter(links.iter().copied());
    (nodes.len() >= 3 && sorted.into_iter().eq(all_links(&nodes))).then_some(nodes)
}

/// Formats links as `among n1 n2 n4` if they form a complete graph, and otherwise as pairs.
fn among(links: &[Link]) -> String {
    isolated(links).map_or_else(
        || pairs_label(&links.iter().copied().collect()),
        |nodes| format!("among {}", names(&nodes)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Bandwidth, Clock, Crash, CutMode, Delay, Disk, DiskFault, Fault, Hold, Kill, Loss, Partition,
        PartitionShape, Pause, Reorder, Replay, Roles,
    };

    fn node(number: u16) -> NodeId {
        NodeId::new(number)
    }

    fn roles(leader: NodeId) -> Roles {
        Roles { leader: Some(leader), trigger: None, message: None }
    }

    fn partition(shape: PartitionShape, links: Vec<Link>) -> String {
        Fault::from(Partition { shape, links, mode: CutMode::Drop, hub: None }).label(None)
    }

    #[test]
    fn process_faults_name_their_nodes() {
        let kill = Fault::from(Kill { targets: Targets::Nodes(vec![node(2), node(3)]) });
        assert_eq!(kill.label(None), "kill n2 n3");
        let leader = Fault::from(Pause::new(Targets::Role(Role::Leader)));
        assert_eq!(leader.label(None), "pause leader");
        let resolved = leader.resolve(&roles(node(2)), &NodeId::all(3));
        assert_eq!(leader.label(resolved.as_ref()), "pause leader (n2)");
        let crash = Fault::from(Crash::new(Targets::Role(Role::Leader), 0));
        let resolved = crash.resolve(&roles(node(2)), &NodeId::all(3));
        assert_eq!(crash.label(resolved.as_ref()), "crash leader (n2) before effect 1");
    }

    #[test]
    fn partitions_name_their_sides() {
        let a = [node(2), node(3), node(5)];
        let b = [node(1), node(4)];
        assert_eq!(
            partition(PartitionShape::Halves, both_ways(&a, &b)),
            "partition halves: n1 n4 | n2 n3 n5"
        );
        assert_eq!(
            partition(PartitionShape::OneWay, one_way(&a, &b)),
            "partition one-way: n2 n3 n5 -x-> n1 n4"
        );
        let ring = [both_ways(&a[..1], &b), both_ways(&a[1..2], &a[2..])].concat();
        assert_eq!(
            partition(PartitionShape::MajoritiesRing, ring),
            "partition majorities-ring: n1|n2 n2|n4 n3|n5"
        );
    }

    #[test]
    fn a_leader_partition_names_the_leader_once_known() {
        let fault = Fault::from(Partition {
            shape: PartitionShape::Leader,
            links: vec![],
            mode: CutMode::Drop,
            hub: None,
        });
        assert_eq!(fault.label(None), "partition leader");
        let resolved = fault.resolve(&roles(node(3)), &NodeId::all(5));
        assert_eq!(fault.label(resolved.as_ref()), "partition leader (n3)");
    }

    #[test]
    fn clock_and_disk_faults_name_their_effect() {
        let clock = |jump_ms, drift_ppm| {
            Fault::from(Clock { targets: Targets::Nodes(vec![node(2)]), jump_ms, drift_ppm, strobe_ms: 0 })
                .label(None)
        };
        assert_eq!(clock(300, 50_000), "clock of n2 runs 5% fast and jumps 300 ms ahead");
        assert_eq!(clock(0, -12_500), "clock of n2 runs 1.25% slow");
        assert_eq!(clock(-7, 0), "clock of n2 jumps 7 ms back");
        assert_eq!(clock(7, 0), "clock of n2 jumps 7 ms ahead");
        let disk = |fault| Fault::from(Disk { targets: Targets::Role(Role::Leader), fault });
        let slow = disk(DiskFault::Slow { delay_ms: 40 });
        assert_eq!(slow.label(None), "disk of leader takes 40 ms more for each write");
        let resolved = slow.resolve(&roles(node(3)), &NodeId::all(3));
        assert_eq!(slow.label(resolved.as_ref()), "disk of leader (n3) takes 40 ms more for each write");
        let restart = disk(DiskFault::Restart { delay_ms: 40 });
        assert_eq!(restart.label(None), "disk of leader takes 40 ms more for each write after a restart");
        assert_eq!(disk(DiskFault::Full).label(None), "disk of leader is full");
        assert_eq!(disk(DiskFault::Flip).label(None), "disk of leader has a bit flipped");
    }

    #[test]
    fn link_faults_name_their_links() {
        let all = all_links(&NodeId::all(5));
        let loss = Fault::from(Loss { links: all.clone(), probability: 0.2 });
        assert_eq!(loss.label(None), "loss 20% all links");
        let delay = Fault::from(Delay { links: all, delay_ms: 20, jitter_ms: 30 });
        assert_eq!(delay.label(None), "delay 20–50 ms all links");
        let star = both_ways(&[node(2)], &[node(1), node(3), node(4)]);
        let slow =
            |jam_ms| Fault::from(Bandwidth { links: star.clone(), bytes_per_s: 4000, jam_ms }).label(None);
        assert_eq!(slow(0), "bandwidth 4000 B/s links of n2");
        assert_eq!(slow(300), "bandwidth 4000 B/s after 300 ms links of n2");
        let hold = Fault::from(Hold { links: one_way(&[node(1)], &[node(4)]), nth_type: 2 });
        assert_eq!(hold.label(None), "hold type 2 n1→n4");
        let replay = Fault::from(Replay { links: star, probability: 0.05 });
        assert_eq!(replay.label(None), "replay 5% links of n2");
        let odd = Fault::from(Reorder { links: one_way(&[node(1)], &[node(4)]), probability: 0.125 });
        assert_eq!(odd.label(None), "reorder 12.5% n1→n4");
    }

    #[test]
    fn star_label_names_its_hub() {
        let nodes = NodeId::all(9);
        let star = |hub| Partition {
            shape: PartitionShape::Star,
            links: all_links(&nodes[1..]),
            mode: CutMode::Drop,
            hub,
        };
        assert_eq!(Fault::from(star(Some(nodes[0]))).label(None), "partition star around n1");
        assert_eq!(Fault::from(star(None)).label(None), "partition star: among n2 n3 n4 n5 n6 n7 n8 n9");
    }
}
