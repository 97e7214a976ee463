//! Finds short cycles of each shape.
//!
//! Whether there is a G0, a G1c or a G-single is decided exactly, and so is each level. A milder shape beside a worse one is
//! reported if it turns up; to decide that is NP-complete.

use super::{Graph, Hop, Paths, View};
use crate::transactions::edge_kind::Kind;
use crate::transactions::finding::{EXAMPLES, Edge, Proof, Shape};
use crate::transactions::{BaseIsolationLevel, Id, Level, NONE, OrderConstraint};

/// Limits on the edges visited and the cycles tried when looking for a cycle shorter than the first.
const WORK: u64 = 2_000_000;
const TRIES: usize = 2_000;

/// The view of one level, with its components.
struct Tangle<'g> {
    view: View<'g>,
    components: Vec<Id>,
}

impl<'g> Tangle<'g> {
    fn new(graph: &'g Graph, level: Level, is_inside: impl Fn(Id) -> bool) -> Self {
        let view = View::new(graph, level);
        Self { view, components: view.components(is_inside) }
    }

    fn component(&self, vertex: Id) -> Id {
        self.components[vertex as usize]
    }

    /// The edges of a vertex that are on a cycle.
    fn inner(&self, vertex: Id) -> impl Iterator<Item = Hop> {
        self.view.hops(vertex).filter(move |hop| self.component(hop.to) == self.component(vertex))
    }

    /// All such edges of one kind, between nodes.
    fn edges(&self, kind: Kind) -> impl Iterator<Item = (Id, Id)> {
        let edges_from = move |from| {
            self.inner(from)
                .filter(move |hop| hop.kind == kind)
                .map(move |hop| (self.view.node(from), self.view.node(hop.to)))
        };
        (0..self.view.vertices()).filter(|vertex| self.component(*vertex) != NONE).flat_map(edges_from)
    }

    /// The shortest cycles through some of these edges. With `is_single`, they have no further anti-dependency.
    fn through(&self, kind: Kind, edges: impl Iterator<Item = (Id, Id)>, is_single: bool) -> Vec<Proof> {
        let mut paths = None;
        let mut found = Vec::new();
        for (from, first) in edges.take(TRIES).map(|(from, to)| self.view.hop(from, kind, to)) {
            let paths = paths.get_or_insert_with(|| Paths::new(self.view.vertices()));
            let hops = paths.find(first, from, |vertex| {
                self.inner(vertex).filter(|hop| !is_single || hop.kind != Kind::Rw)
            });
            found.extend(
                hops.map(|hops| Proof { cycle: simple(self.view.cycle(from, hops)), ..Proof::default() }),
            );
            if paths.work > WORK {
                break;
            }
        }
        found
    }

    /// Returns the edges whose target reaches their source in this view, or enough of them. Each pass in
    /// topological order decides 128 edges.
    fn closed(&self, edges: impl Iterator<Item = (Id, Id)>) -> Vec<(Id, Id)> {
        // A path never leads to a component with a higher number, so the other edges cannot be closed.
        let mut edges: Vec<_> =
            edges.filter(|(from, to)| self.component(*to) >= self.component(*from)).collect();
        edges.sort_unstable_by_key(|(_, to)| std::cmp::Reverse(self.component(*to)));
        let inside = (0..self.view.vertices()).filter(|vertex| self.component(*vertex) != NONE);
        let count = inside.clone().count();
        let members = crate::transactions::groups::Groups::from_pairs(
            count,
            inside.map(|vertex| (self.component(vertex), vertex)),
        );
        let mut reached = vec![0_u128; count];
        let mut closed = Vec::new();
        for batch in edges.chunks(128) {
            let lowest =
                batch.iter().map(|(from, _)| self.component(*from)).min().expect("a batch has an edge");
            let span = lowest..=self.component(batch[0].1);
            for component in span.clone() {
                reached[component as usize] = 0;
            }

            // Each edge of the batch has one bit. The bit starts at the target of the edge, and spreads along all paths.
            for (bit, (_, to)) in batch.iter().enumerate() {
                reached[self.component(*to) as usize] |= 1 << bit;
            }
            for component in span.rev() {
                let bits = reached[component as usize];
                if bits == 0 {
                    continue;
                }
                let hops = members.get(component).iter().flat_map(|vertex| self.view.hops(*vertex));
                for next in hops.map(|hop| self.component(hop.to)).filter(|next| *next != NONE) {
                    reached[next as usize] |= bits;
                }
            }

            // An edge lies on a cycle if its bit has arrived at its source.
            closed.extend(
                batch
                    .iter()
                    .enumerate()
                    .filter(|(bit, (from, _))| reached[self.component(*from) as usize] & 1 << bit != 0)
                    .map(|(_, edge)| *edge),
            );
            if closed.len() >= TRIES {
                break;
            }
        }
        closed
    }
}

/// A walk may pass the commit of a transaction and later its start. The part between them is a cycle too.
fn simple(edges: Vec<Edge>) -> Vec<Edge> {
    let mut positions = foldhash::HashMap::default();
    let repeated =
        edges.iter().enumerate().find_map(|(at, edge)| Some(positions.insert(edge.to, at)? + 1..=at));
    repeated.map(|part| edges[part].to_vec()).unwrap_or(edges)
}

/// Returns a few cycles of each class. A cycle that needs process order or real time is left out if an equally bad cycle
/// exists without that order.
pub(crate) fn cycles(graph: &Graph) -> Vec<Proof> {
    let whole = Tangle::new(graph, Level::STRICT, |_| true);
    if whole.components.iter().max().is_none_or(|last| last + 1 == whole.view.vertices()) {
        return Vec::new();
    }
    let is_inside: Vec<bool> =
        (0..whole.view.vertices()).map(|node| whole.inner(node).next().is_some()).collect();
    let mut found: Vec<Proof> = Vec::new();
    for order in [OrderConstraint::Any, OrderConstraint::Session, OrderConstraint::RealTime] {
        let worst = found.iter().map(|proof| proof.class().0).min();
        let tangle = |base| Tangle::new(graph, Level(base, order), |node| is_inside[node as usize]);
        let mut new = find_worse_cycles(tangle, worst);
        new.retain(|proof| worst.is_none_or(|worst| proof.class().0 < worst));
        new.sort_by_cached_key(|proof| {
            (proof.class(), proof.cycle.len(), proof.cycle.iter().map(|edge| edge.from).max())
        });
        new.dedup_by(|proof, other| {
            proof.class() == other.class()
                && proof.cycle.iter().all(|edge| other.cycle.iter().any(|known| known.from == edge.from))
        });
        found.extend(
            new.chunk_by(|proof, other| proof.class() == other.class())
                .flat_map(|class| class.iter().take(EXAMPLES).cloned()),
        );
    }
    assert!(!found.is_empty(), "a graph with a nontrivial component has a cycle of some class");
    found
}

/// Finds cycles of all shapes that are worse than the shape `known`.
fn find_worse_cycles<'g>(
    tangle: impl Fn(BaseIsolationLevel) -> Tangle<'g>,
    known: Option<Shape>,
) -> Vec<Proof> {
    let writes = tangle(BaseIsolationLevel::ReadUncommitted);
    let dependencies = tangle(BaseIsolationLevel::ReadCommitted);
    let mut found = writes.through(Kind::Ww, writes.edges(Kind::Ww), false);
    found.extend(dependencies.through(Kind::Wr, dependencies.edges(Kind::Wr), false));
    if known.is_some_and(|known| known <= Shape::Single) {
        return found;
    }
    let snapshots = tangle(BaseIsolationLevel::SnapshotIsolation);
    let serial = tangle(BaseIsolationLevel::Serializable);
    found.extend(serial.through(Kind::Rw, dependencies.closed(snapshots.edges(Kind::Rw)).into_iter(), true));
    found.extend(snapshots.through(Kind::Rw, snapshots.edges(Kind::Rw), false));
    let needs_adjacent = |(from, to): &(Id, Id)| {
        snapshots.component(snapshots.view.start(*from)) != snapshots.component(snapshots.view.commit(*to))
    };
    found.extend(serial.through(Kind::Rw, serial.edges(Kind::Rw).filter(needs_adjacent), false));
    found
}
