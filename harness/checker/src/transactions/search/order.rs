//! A topological order that follows a growing graph (Marchetti-Spaccamela, Nanni and Rohnert 1996).

use crate::transactions::Id;
use crate::transactions::finding::Edge;
use crate::transactions::graph::{Hop, Paths, View};

pub(super) struct TopologicalOrder<'g> {
    pub view: View<'g>,
    pub vertices: Vec<Id>,
    pub positions: Vec<u32>,
    /// The edges that steps have added. To remove one keeps the order valid.
    pub added: Vec<Vec<Hop>>,
    pub paths: Paths,
}

impl<'g> TopologicalOrder<'g> {
    pub fn new(view: View<'g>, vertices: Vec<Id>) -> Self {
        let mut positions = vec![0; vertices.len()];
        for (position, vertex) in (0..).zip(&vertices) {
            positions[*vertex as usize] = position;
        }
        Self {
            view,
            added: vec![Vec::new(); positions.len()],
            paths: Paths::new(view.vertices()),
            vertices,
            positions,
        }
    }

    pub fn is_forward(&self, (from, hop): (Id, Hop)) -> bool {
        self.positions[from as usize] < self.positions[hop.to as usize]
    }

    /// The cycle that an edge would close. Only the vertices between its ends can be on it.
    pub fn cycle(&mut self, (from, first): (Id, Hop)) -> Option<Vec<Edge>> {
        if self.is_forward((from, first)) {
            return None;
        }
        let Self { view, positions, added, paths, .. } = self;
        let is_between = |hop: &Hop| positions[hop.to as usize] <= positions[from as usize];
        let hops = paths.find(first, from, |vertex| {
            view.hops(vertex).chain(added[vertex as usize].iter().copied()).filter(is_between)
        })?;
        Some(view.cycle(from, hops))
    }

    /// Adds an edge, and returns the vertices that had to move; or the cycle that it would close.
    pub fn add(&mut self, (from, hop): (Id, Hop)) -> Result<Vec<Id>, Vec<Edge>> {
        self.cycle((from, hop)).map_or(Ok(()), Err)?;
        self.added[from as usize].push(hop);
        if self.is_forward((from, hop)) {
            return Ok(Vec::new());
        }
        let between = self.positions[hop.to as usize] as usize..=self.positions[from as usize] as usize;
        let (moved, stayed): (Vec<Id>, Vec<Id>) =
            self.vertices[between.clone()].iter().partition(|vertex| self.paths.has_reached(**vertex));
        self.paths.work += stayed.len() as u64 / 4;
        for (position, vertex) in between.zip(stayed.iter().chain(&moved)) {
            (self.vertices[position], self.positions[*vertex as usize]) = (*vertex, position as u32);
        }
        assert!(self.is_forward((from, hop)), "the new order respects the new edge");
        Ok(moved)
    }
}
