//! The weighted table from which faults are sampled.
//!
//! Faults are sampled without replacement, so even a schedule of a dozen faults includes the rare variants.
//! Each fault kind defines its own weights and durations, which are tuned for finding bugs.

use ordalia_node::NodeGroup;

use crate::fault::definition::{TableRow, Variant};
use crate::generate::rng::Rng;
use crate::generate::shuffle_bag::ShuffleBag;
use crate::{FaultKind, FaultSelection, GroupFault};

/// The faults that a selection can generate. The kind is sampled first, and then one of its rows.
#[derive(Clone, Debug)]
pub(crate) struct FaultTable {
    kinds: ShuffleBag<FaultKind>,
    rows: Vec<(FaultKind, ShuffleBag<TableRow>)>,
}

impl FaultTable {
    /// Builds the table for a selection, omitting faults that are impossible in this cluster.
    pub(crate) fn new(
        selection: &FaultSelection,
        nodes: u16,
        has_leader: bool,
        groups: &[NodeGroup],
    ) -> Self {
        let fits = |variant: &Variant| match selection.damaged_nodes {
            Some(damaged_nodes) if variant.lasting => damaged_nodes > 0,
            _ => nodes >= variant.min_nodes && (has_leader || !variant.leader),
        };
        // Only systems that elect a leader are assumed to survive losing a minority permanently. With membership
        // changes, the lost nodes could become a majority, and could never rejoin.
        let spares_minority = has_leader && !selection.all_kinds().contains(&FaultKind::Membership);
        let rows_for = |kind: FaultKind| -> Vec<TableRow> {
            let info = kind.info();
            // Permanent disk damage hits the first group, so that group must have enough nodes to lose one.
            let has_replicas = kind != FaultKind::Disk
                || selection.damaged_nodes.is_some()
                || groups.first().is_none_or(|first| first.nodes.len() >= 3);
            let is_tolerated = |variant: &Variant| {
                !variant.lasting || has_replicas && (spares_minority || selection.names(kind, variant.name))
            };
            let is_eligible =
                |row: &&TableRow| match info.variants.iter().find(|variant| variant.name == row.variant) {
                    Some(variant) => {
                        fits(variant) && is_tolerated(variant) && selection.includes(kind, variant.name)
                    }
                    None if kind == FaultKind::Custom => !selection.custom.is_empty(),
                    None => nodes >= 2 || !kind.is_of_links(),
                };
            // A variant with weight 0 gets weight 1 if it was requested by name.
            let weight = |row: &TableRow| {
                let default_weight = if selection.is_swept { row.swept_weight } else { row.weight };
                default_weight.max(usize::from(selection.names(kind, row.variant)))
            };

            // Repeat each row according to its weight.
            let rows = info.table.iter().filter(is_eligible);
            rows.flat_map(|row| std::iter::repeat_n(*row, weight(row))).collect()
        };

        let mut rows = Vec::new();
        for &kind in FaultKind::ALL {
            let mut kind_rows = if selection.kinds.contains_key(&kind) { rows_for(kind) } else { Vec::new() };
            for group_fault in selection.group_faults.iter().filter(|group_fault| group_fault.kind == kind) {
                kind_rows.extend(group_rows(group_fault, groups, nodes));
            }
            if !kind_rows.is_empty() {
                rows.push((kind, ShuffleBag::new(kind_rows)));
            }
        }
        Self { kinds: ShuffleBag::new(rows.iter().map(|(kind, _)| *kind).collect()), rows }
    }

    /// Removes a variant from the table.
    pub(crate) fn exhaust(&mut self, kind: FaultKind, variant: &str) {
        for (_, rows) in self.rows.iter_mut().filter(|(row_kind, _)| *row_kind == kind) {
            rows.retain(|row| row.variant != variant);
        }
        self.rows.retain(|(_, rows)| !rows.items().is_empty());
        let remaining: Vec<FaultKind> = self.rows.iter().map(|(kind, _)| *kind).collect();
        self.kinds.retain(|kind| remaining.contains(kind));
    }

    /// Iterates over the kinds that have at least one row.
    pub(crate) fn listed_kinds(&self) -> impl Iterator<Item = FaultKind> {
        self.rows.iter().map(|(kind, _)| *kind)
    }

    /// Returns a kind's rows, each repeated according to its weight.
    pub(crate) fn rows_of(&self, kind: FaultKind) -> &[TableRow] {
        self.rows.iter().find(|(row_kind, _)| *row_kind == kind).map_or(&[], |(_, rows)| rows.items())
    }

    /// Returns the number of kinds.
    pub(crate) fn kinds(&self) -> usize {
        self.rows.len()
    }

    /// Returns the mean fault duration in milliseconds, weighting all kinds equally, or 0 if the table is empty.
    pub(crate) fn mean_ms(&self) -> u64 {
        let mean = |rows: &[TableRow]| {
            let sum: u64 = rows.iter().map(|row| (row.min_ms + row.max_ms) / 2).sum();
            sum / rows.len() as u64
        };
        let sum: u64 = self.rows.iter().map(|(_, rows)| mean(rows.items())).sum();
        sum / (self.rows.len() as u64).max(1)
    }

    /// Samples the next row from a kind that `accept` allows.
    pub(crate) fn sample(
        &mut self,
        rng: &mut Rng,
        accept: impl Fn(FaultKind) -> bool,
    ) -> Option<(FaultKind, TableRow)> {
        let kind = self.kinds.sample(rng, |kind| accept(*kind))?;
        let rows = self.rows.iter_mut().find(|(row_kind, _)| *row_kind == kind);
        let row = rows.and_then(|(_, rows)| rows.sample(rng, |_| true));
        Some((kind, row.expect("every listed kind has a row")))
    }
}

/// Returns the rows for a group fault in a cluster of this size.
pub(crate) fn group_rows(group_fault: &GroupFault, groups: &[NodeGroup], nodes: u16) -> Vec<TableRow> {
    let Some(position) = groups.iter().position(|group| group.name == group_fault.group) else {
        return Vec::new();
    };
    if group_fault.lacks_clients(groups) {
        return Vec::new();
    }
    let info = group_fault.kind.info();
    // Exclude permanent damage, because it is limited to a minority of the first group.
    let is_usable = |row: &&TableRow| {
        let variant = info.variants.iter().find(|variant| variant.name == row.variant);
        row.weight > 0 && variant.is_none_or(|variant| !variant.lasting && nodes >= variant.min_nodes)
    };
    let usable: Vec<&TableRow> = info.table.iter().filter(is_usable).collect();

    let mut rows = Vec::new();
    for selection in group_fault.selections(&groups[position], nodes.into()) {
        // If the kind has a variant for this selection, use that variant's durations.
        let has_variant = usable.iter().any(|row| row.variant == selection.name());
        for row in usable.iter().filter(|row| !has_variant || row.variant == selection.name()) {
            rows.push(TableRow { group: Some((position, selection)), ..**row });
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(names: &str, nodes: u16) -> FaultTable {
        FaultTable::new(&FaultSelection::parse(names).unwrap(), nodes, true, &[])
    }

    #[test]
    fn rows_are_sampled_by_weight() {
        let rows = FaultKind::Partition.info().table;
        let mut table = table("partition", 5);
        let mut rng = Rng::new(3, 0);
        let total_weight: usize = rows.iter().map(|row| row.weight).sum();
        for _ in 0..5 {
            let sampled: Vec<TableRow> =
                (0..total_weight).map(|_| table.sample(&mut rng, |_| true).unwrap().1).collect();
            for row in rows {
                assert_eq!(sampled.iter().filter(|it| *it == row).count(), row.weight, "{row:?}");
            }
        }
    }

    #[test]
    fn star_is_sampled_only_on_request() {
        for (names, sampled) in [("partition", false), ("partition:star", true)] {
            let mut table = table(names, 5);
            let mut rng = Rng::new(1, 0);
            let mut variants = (0..30).map(|_| table.sample(&mut rng, |_| true).unwrap().1.variant);
            assert_eq!(variants.any(|variant| variant == "star"), sampled);
        }
    }

    #[test]
    fn impossible_faults_are_left_out_for_small_clusters() {
        assert_eq!(table("partition,loss", 1).kinds(), 0);
        assert_eq!(table("kill:minority", 2).kinds(), 0);
        assert_eq!(table("kill,pause,loss,clock,disk,partition", 1).kinds(), 4);
        assert_eq!(table("all", 2).kinds(), FaultKind::ALL.len() - 5, "without those that must be named");
        assert_eq!(table("disk:flip", 2).kinds(), 0);
        assert!(table("all", 1).sample(&mut Rng::new(1, 0), |_| true).is_some());
        assert!(table("none", 5).sample(&mut Rng::new(1, 0), |_| true).is_none());
    }

    #[test]
    fn leaderless_table_has_no_leader_rows() {
        let leaderless = |names| FaultTable::new(&FaultSelection::parse(names).unwrap(), 5, false, &[]);
        assert_eq!(leaderless("kill:leader,partition:leader").kinds(), 0);
        let mut table = leaderless("kill,partition");
        let mut rng = Rng::new(1, 0);
        assert!((0..50).all(|_| table.sample(&mut rng, |_| true).unwrap().1.variant != "leader"));
    }

    #[test]
    fn rejected_kinds_stay_in_the_table() {
        let mut table = table("kill,partition", 5);
        let mut rng = Rng::new(1, 0);
        for _ in 0..9 {
            assert_eq!(table.sample(&mut rng, |kind| kind == FaultKind::Kill).unwrap().0, FaultKind::Kill);
        }
        assert!(table.sample(&mut rng, |kind| kind == FaultKind::Loss).is_none());
    }
}
