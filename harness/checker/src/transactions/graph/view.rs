//! The part of the graph that must be acyclic at one level, and the algorithms on it. None of them recurses.
//!
//! For snapshot isolation each transaction is two vertices, its start and its commit. A dependency leads from a commit to a
//! start, and an anti-dependency from a start to a commit. So no path has two anti-dependencies in a row.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::Graph;
use crate::components::strongly_connected;
use crate::transactions::edge_kind::{KINDS, Kind};
use crate::transactions::finding::Edge;
use crate::transactions::{BaseIsolationLevel, Id, Level, NONE};

#[derive(Clone, Copy)]
pub(crate) struct View<'g> {
    graph: &'g Graph,
    /// A bit for each kind of edge.
    kinds: u8,
    /// 1 if each transaction has two vertices, its start and its commit; otherwise 0.
    shift: u32,
}

/// An edge between vertices, without its source.
#[derive(Clone, Copy)]
pub(crate) struct Hop {
    pub to: Id,
    pub kind: Kind,
    pub step: Id,
}

impl<'g> View<'g> {
    pub fn new(graph: &'g Graph, Level(base, order): Level) -> Self {
        let counts = |kind: &&Kind| match kind {
            Kind::Wr => base >= BaseIsolationLevel::ReadCommitted,
            Kind::Rw => base >= BaseIsolationLevel::SnapshotIsolation,
            other => other.order() <= order,
        };
        let kinds = KINDS.iter().filter(counts).fold(0, |kinds, kind| kinds | 1 << *kind as u8);
        Self { graph, kinds, shift: (base == BaseIsolationLevel::SnapshotIsolation).into() }
    }

    pub fn has_anti_dependencies(self) -> bool {
        self.kinds & 1 << Kind::Rw as u8 != 0
    }

    pub fn vertices(self) -> Id {
        self.graph.edges.count() << self.shift
    }

    pub fn start(self, node: Id) -> Id {
        node << self.shift
    }

    pub fn commit(self, node: Id) -> Id {
        node << self.shift | self.shift
    }

    pub fn node(self, vertex: Id) -> Id {
        vertex >> self.shift
    }

    /// The transaction of a vertex; `None` for a junction.
    pub fn txn(self, vertex: Id) -> Option<Id> {
        Some(self.node(vertex)).filter(|node| *node < self.graph.txns)
    }

    /// The source of an edge between nodes, and the rest of it.
    pub fn hop(self, from: Id, kind: Kind, to: Id) -> (Id, Hop) {
        let (from, to) = if kind == Kind::Rw {
            (self.start(from), self.commit(to))
        } else {
            (self.commit(from), self.start(to))
        };
        (from, Hop { to, kind, step: NONE })
    }

    /// The next edge of a vertex, from `position` on. Advances `position` past that edge.
    fn next(self, vertex: Id, position: &mut u32) -> Option<Hop> {
        let node = self.node(vertex);
        let onward = |to| Hop { to, kind: Kind::Onward, step: NONE };
        let edges = self.graph.edges.get(node);
        while let Some(edge) = edges.get(*position as usize) {
            *position += 1;
            match self.hop(node, KINDS[*edge as usize & 7], edge >> 3) {
                (_, hop) if hop.kind == Kind::Onward => return Some(onward(hop.to | vertex & self.shift)),
                (from, hop) if from == vertex && self.kinds & 1 << hop.kind as u8 != 0 => return Some(hop),
                _ => {}
            }
        }
        *position += 1;
        (*position as usize == edges.len() + 1 && vertex != self.commit(node) && node < self.graph.txns)
            .then(|| onward(vertex + 1))
    }

    pub fn hops(self, vertex: Id) -> impl Iterator<Item = Hop> {
        let mut position = 0;
        std::iter::from_fn(move || self.next(vertex, &mut position))
    }

    fn in_degrees(self) -> Vec<u32> {
        let mut degrees = vec![0; self.vertices() as usize];
        for vertex in 0..self.vertices() {
            for hop in self.hops(vertex) {
                degrees[hop.to as usize] += 1;
            }
        }
        degrees
    }

    /// The vertices in a topological order (Kahn 1962), low ranks first. `None` if there is a cycle.
    pub fn sorted(self, rank: impl Fn(Id) -> u32) -> Option<Vec<Id>> {
        let mut degrees = self.in_degrees();
        let ranked = |vertex| Reverse(u64::from(rank(vertex)) << 32 | u64::from(vertex));
        let mut free: BinaryHeap<_> =
            (0..self.vertices()).filter(|vertex| degrees[*vertex as usize] == 0).map(ranked).collect();
        let mut sorted = Vec::with_capacity(degrees.len());
        while let Some(Reverse(next)) = free.pop() {
            sorted.push(next as Id);
            for hop in self.hops(next as Id) {
                degrees[hop.to as usize] -= 1;
                if degrees[hop.to as usize] == 0 {
                    free.push(ranked(hop.to));
                }
            }
        }
        (sorted.len() == degrees.len()).then_some(sorted)
    }

    /// The strongly connected component of each vertex of some nodes (Tarjan 1972). Edges lead to lower numbers.
    pub fn components(self, is_inside: impl Fn(Id) -> bool) -> Vec<Id> {
        let roots = (0..self.vertices()).rev().filter(|root| is_inside(self.node(*root)));
        strongly_connected(self.vertices() as usize, roots, |vertex, position| {
            while let Some(hop) = self.next(vertex, position) {
                if is_inside(self.node(hop.to)) {
                    return Some(hop.to);
                }
            }
            None
        })
    }

    /// The edges between transactions of a closed walk that begins at a transaction.
    pub fn cycle(self, from: Id, hops: impl IntoIterator<Item = Hop>) -> Vec<Edge> {
        let mut edges: Vec<Edge> = Vec::new();
        for Hop { to, kind, step } in hops {
            match edges.last_mut() {
                Some(last)
                    if kind == Kind::Onward
                        || kind == last.kind && matches!(kind, Kind::Process | Kind::Realtime) =>
                {
                    last.to = self.node(to)
                }
                last => {
                    let from = last.map_or(self.node(from), |last| last.to);
                    edges.push(Edge {
                        from,
                        kind,
                        to: self.node(to),
                        step: Some(step).filter(|step| *step != NONE),
                    });
                }
            }
        }
        edges
    }
}

/// Breadth-first searches that share their memory.
pub(crate) struct Paths {
    came_by: Vec<Option<(Id, Hop)>>,
    /// The vertices of the last search.
    pub reached: Vec<Id>,
    /// The edges that all searches have looked at.
    pub work: u64,
}

impl Paths {
    pub fn new(vertices: Id) -> Self {
        Self { came_by: vec![None; vertices as usize], reached: Vec::new(), work: 0 }
    }

    pub fn has_reached(&self, vertex: Id) -> bool {
        self.came_by[vertex as usize].is_some()
    }

    /// A path with the fewest transactions that begins with a hop, and ends at the goal.
    pub fn find<I: Iterator<Item = Hop>>(
        &mut self,
        first: Hop,
        goal: Id,
        hops: impl Fn(Id) -> I,
    ) -> Option<Vec<Hop>> {
        for vertex in self.reached.drain(..) {
            self.came_by[vertex as usize] = None;
        }
        let mut queue = VecDeque::from([(NONE, first)]);
        while let Some((from, hop)) = queue.pop_front() {
            self.work += 1;
            if self.has_reached(hop.to) {
                continue;
            }
            self.came_by[hop.to as usize] = Some((from, hop));
            self.reached.push(hop.to);
            if hop.to == goal {
                let back = std::iter::successors(Some((from, hop)), |(from, _)| {
                    *self.came_by.get(*from as usize)?
                });
                return Some(back.map(|(_, hop)| hop).collect::<Vec<_>>().into_iter().rev().collect());
            }
            for next in hops(hop.to) {
                let is_free =
                    next.kind == Kind::Onward || next.kind == Kind::Process && hop.kind == Kind::Process;
                if is_free { queue.push_front((hop.to, next)) } else { queue.push_back((hop.to, next)) }
            }
        }
        None
    }
}
