//! Joins the clusters of cas operations: nothing can come between the value that a cas replaced and the value
//! that it wrote.

use super::clock::{Moment, NEVER};
use super::clusters::{Cluster, Link, NONE};
use super::failure::{Failure, Side};
use super::sweep::{Conflict, Zone};
use crate::linearizable::{BudgetLimit, MemoryReservation};

/// Clusters, joined to chains by cas operations.
#[derive(Debug)]
pub(super) struct Chains {
    /// For each cluster, the cluster whose value was replaced by the cas that wrote this value.
    parent: Vec<u32>,
    /// For each cluster, the cluster that is written by the cas that replaced this value.
    next: Vec<u32>,
    /// For each cluster, a cluster with a completed call that proves that this value was written. [`NONE`] if
    /// nothing proves it; then the crashed write is left out.
    cause: Vec<u32>,
    /// For each cluster, the block of which it is the last to begin.
    zones: Vec<Option<Zone>>,
}

impl Chains {
    /// Memory for each cluster in bytes.
    const BYTES: usize = 3 * size_of::<u32>() + size_of::<Option<Zone>>() + size_of::<bool>();

    /// Joins the clusters.
    pub(super) fn join(
        list: &[Cluster],
        links: &[Link],
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Result<Self, Failure>, BudgetLimit> {
        reservation.charge(list.len() * Self::BYTES)?;
        let none = || vec![NONE; list.len()];
        let mut chains = Self { parent: none(), next: none(), cause: none(), zones: vec![None; list.len()] };
        chains.find_causes(list, links);
        let mut first = None;
        chains.connect(list, links, &mut first);
        // If a value was replaced twice, the chains are not complete.
        if first.is_none() {
            chains.walk(list, &mut first);
        }
        Ok(match first {
            Some(failure) => Err(failure),
            None => Ok(chains),
        })
    }

    /// The blocks, sorted by their last invocation, the latest first.
    pub(super) fn zones(&self) -> impl Iterator<Item = Zone> + '_ {
        self.zones.iter().flatten().copied()
    }

    /// Whether a completed call proves that the value of the cluster was written.
    pub(super) fn shown(&self, cluster: u32) -> bool {
        self.cause[cluster as usize] != NONE
    }

    /// The clusters of a block in order.
    pub(super) fn block(&self, head: u32) -> impl Iterator<Item = u32> + '_ {
        let after = |cluster: &u32| Some(self.next[*cluster as usize]).filter(|next| *next != NONE);
        std::iter::successors(Some(head), after)
    }

    /// Why two blocks cannot be ordered. The last call of a block may be a crashed cas. Then the call that
    /// proves its effect is part of the reason.
    pub(super) fn failure(&self, list: &[Cluster], conflict: Conflict) -> Failure {
        let mut calls = conflict.calls();
        for zone in [conflict.0, conflict.1] {
            let last = self.block(zone.head).find(|at| list[*at as usize].last_begin == zone.last_begin);
            calls.extend(last.map(|at| self.evidence(list, at)));
        }
        Failure::new(&calls)
    }

    /// A value that a completed call names was written. So were all values before it in its chain.
    fn find_causes(&mut self, list: &[Cluster], links: &[Link]) {
        for (at, cluster) in list.iter().enumerate() {
            if cluster.first_end != NEVER {
                self.cause[at] = at as u32;
            }
        }
        for link in links {
            self.parent[link.to as usize] = link.from;
        }
        for link in links.iter().filter(|link| list[link.to as usize].first_end != NEVER) {
            let mut at = link.from;
            while at != NONE && self.cause[at as usize] == NONE {
                self.cause[at as usize] = link.to;
                at = self.parent[at as usize];
            }
        }
    }

    /// Links each cluster to the next. Two cas operations cannot replace the same value.
    fn connect(&mut self, list: &[Cluster], links: &[Link], first: &mut Option<Failure>) {
        for link in links.iter().filter(|link| self.cause[link.to as usize] != NONE) {
            let other = std::mem::replace(&mut self.next[link.from as usize], link.to);
            if other != NONE {
                let both = [other, link.to].map(|at| self.evidence(list, at));
                Failure::new(&both).keep_if_earlier(first);
            }
        }
    }

    /// The completed call that proves that the value of a cluster was written.
    fn evidence(&self, list: &[Cluster], at: u32) -> (u32, Side, Moment) {
        let cause = self.cause[at as usize];
        (cause, Side::End, list[cause as usize].first_end)
    }

    /// Follows each chain from its first value, and computes the zone of the whole chain.
    fn walk(&mut self, list: &[Cluster], first: &mut Option<Failure>) {
        let mut walked = vec![false; list.len()];
        for head in 0..list.len() as u32 {
            let begins = self.parent[head as usize] == NONE && list[head as usize].write_begin != NEVER;
            if begins && self.cause[head as usize] != NONE {
                self.walk_block(list, head, &mut walked, first);
            }
        }
        // The remaining clusters depend on a value that nobody wrote, or form a cycle.
        for at in 0..list.len() as u32 {
            if !walked[at as usize] && self.cause[at as usize] != NONE {
                Failure::new(&[self.evidence(list, at)]).keep_if_earlier(first);
            }
        }
    }

    fn walk_block(&mut self, list: &[Cluster], head: u32, walked: &mut [bool], first: &mut Option<Failure>) {
        let mut zone = Zone { first_end: NEVER, last_begin: 0, head };
        let mut last = head;
        let mut at = head;
        while at != NONE {
            let cluster = &list[at as usize];
            walked[at as usize] = true;
            // The calls of a cluster come after its write, and after all clusters before it in the chain.
            let after = zone.last_begin;
            let earlier = last;
            if cluster.first_end < after.max(cluster.write_begin) {
                let begin = (earlier, Side::Begin, after);
                let end = (at, Side::End, cluster.first_end);
                let clash = if after > cluster.write_begin { &[end, begin][..] } else { &[end] };
                Failure::new(clash).keep_if_earlier(first);
            }
            zone.first_end = zone.first_end.min(cluster.first_end);
            if cluster.last_begin > zone.last_begin {
                zone.last_begin = cluster.last_begin;
                last = at;
            }
            at = self.next[at as usize];
        }
        // Clusters are sorted by their last invocation, so the block is stored with its last cluster.
        self.zones[last as usize] = Some(zone);
    }
}
