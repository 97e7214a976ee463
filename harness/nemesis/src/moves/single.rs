//! Generates individual faults of the kinds that a [`FaultSelection`] lists.

use super::Span;
use crate::fault::definition::TableRow;
use crate::generate::group_fault::{retarget, set_targets};
use crate::generate::rng::Rng;
use crate::generate::sampler::FaultSampler;
use crate::generate::table::FaultTable;
use crate::{ClusterUnderTest, Fault, FaultKind, FaultSelection, Targets, TimedFault};

/// Generates the individual faults for one schedule, enforcing its limits on permanent damage and Byzantine nodes.
pub(crate) struct SingleFaults<'a> {
    cluster: &'a ClusterUnderTest,
    selection: &'a FaultSelection,
    table: FaultTable,
    sampler: FaultSampler,
    /// How many more nodes may be taken down permanently.
    lasting_left: usize,
}

impl<'a> SingleFaults<'a> {
    pub fn new(cluster: &'a ClusterUnderTest, selection: &'a FaultSelection, rng: Rng) -> Self {
        let mut sampler = FaultSampler::new(cluster, rng);
        if let Some(nodes) = selection.damaged_nodes {
            sampler.limit_damage(nodes);
        }
        sampler.custom.extend(selection.custom.iter().cloned());
        sampler.repeats_events = selection.is_randomized;
        let table = FaultTable::new(selection, cluster.size(), sampler.has_leader, &cluster.groups);
        // Only a minority of the first group may be taken down permanently.
        let lasting_left = sampler.groups.first().map_or(0, |first| first.len().saturating_sub(1) / 2);
        Self { cluster, selection, table, sampler, lasting_left }
    }

    /// Returns the table of faults that are possible in the cluster.
    pub fn table(&self) -> &FaultTable {
        &self.table
    }

    pub fn rng(&mut self) -> &mut Rng {
        &mut self.sampler.rng
    }

    /// Samples the next table row from a kind that `accept` allows.
    pub fn sample(&mut self, accept: impl Fn(FaultKind) -> bool) -> Option<(FaultKind, TableRow)> {
        self.table.sample(&mut self.sampler.rng, accept)
    }

    /// Generates a fault from a table row, scheduled for `span`.
    pub fn make(&mut self, kind: FaultKind, row: TableRow, span: Span) -> TimedFault {
        let mut timed = span.with(self.sample_fault(kind, row));
        timed.group = row.group.map(|(group, _)| self.cluster.groups[group].name.clone());
        if self.selection.names_variants_of(kind) {
            timed.variant = Some(row.variant.to_owned());
        }
        match row.trigger {
            Some(trigger) => timed.on(trigger, 0),
            None => timed,
        }
    }

    /// Replaces a fault's sampled nodes with `targets`.
    pub fn set_targets(&self, timed: &mut TimedFault, targets: &Targets) {
        set_targets(&mut timed.fault, targets.clone(), &self.sampler.nodes);
        if let Targets::Nodes(nodes) = targets
            && timed.group.is_some()
        {
            let group = self.cluster.groups.iter().find(|group| group.nodes.contains(&nodes[0]));
            timed.group = group.map(|group| group.name.clone());
        }
    }

    /// Samples a fault from this row. Variants that damage nodes permanently are removed from the table once another
    /// such fault could affect a majority.
    fn sample_fault(&mut self, kind: FaultKind, row: TableRow) -> Fault {
        let info = kind.info();
        let is_lasting = info.variants.iter().any(|variant| variant.name == row.variant && variant.lasting);
        if is_lasting && self.selection.damaged_nodes.is_none() {
            self.lasting_left = self.lasting_left.saturating_sub(1);
            if self.lasting_left == 0 {
                let lasting = info.variants.iter().filter(|variant| variant.lasting);
                for variant in lasting {
                    self.table.exhaust(kind, variant.name);
                }
            }
        }

        let mut fault = (info.sample)(row.variant, &mut self.sampler);
        if let Some((group, selection)) = row.group {
            retarget(&mut fault, &self.cluster.groups[group], selection, &mut self.sampler);
        }
        fault
    }
}
