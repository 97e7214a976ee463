//! Builds lists of links.

use ordalia_node::NodeId;

use crate::Link;

/// Returns all links from one group to another, sorted.
pub fn one_way(from: &[NodeId], to: &[NodeId]) -> Vec<Link> {
    let mut links: Vec<Link> =
        from.iter().flat_map(|from| to.iter().map(|to| Link { from: *from, to: *to })).collect();
    links.sort_unstable();
    links
}

/// Returns all links between two groups, in both directions, sorted.
pub fn both_ways(a: &[NodeId], b: &[NodeId]) -> Vec<Link> {
    let mut links = [one_way(a, b), one_way(b, a)].concat();
    links.sort_unstable();
    links
}

/// Splits a list of links in half. Returns nothing if it has fewer than two.
pub(crate) fn halves(links: &[Link]) -> Vec<Vec<Link>> {
    let (first, second) = links.split_at(links.len() / 2);
    if first.is_empty() { Vec::new() } else { vec![first.to_vec(), second.to_vec()] }
}

/// Returns all links among these nodes, sorted.
pub fn all_links(nodes: &[NodeId]) -> Vec<Link> {
    let mut links = one_way(nodes, nodes);
    links.retain(|link| link.from != link.to);
    links
}
