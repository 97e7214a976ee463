//! Finds the cells whose tests differ from those that a baseline has measured.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::cell::as_written;
use crate::gate::baseline::{Baseline, CellBaseline};
use crate::gate::declarations::{Declarations, setting_differences};
use crate::gate::version_3;
use crate::{Cell, Plan};

/// A cell that cannot be compared with the baseline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedCell {
    /// The name of the cell, in the campaign or in the baseline.
    pub cell: String,
    /// What has changed.
    pub why: String,
}

/// Returns the settings of a cell of the campaign in `file`, with its seeds, as text.
pub fn cell_settings(cell: &Cell, file: &Path) -> BTreeMap<String, String> {
    let seeds = cell.plan.seeds.ranges().iter().map(|range| format!("{}..{}", range.start, range.end));
    let mut settings = BTreeMap::from_iter(as_written(&cell.plan, file).named_settings());
    settings.insert("seeds".to_owned(), Vec::from_iter(seeds).join(","));
    settings.extend(
        cell.plan.schedule_checksum.iter().map(|sum| ("the schedule's checksum".to_owned(), sum.to_string())),
    );
    settings
}

impl Baseline {
    /// Returns the cells that were added to the campaign in `file`, removed from it, or changed. `declared` has the declarations
    /// of each cell.
    pub fn changed_cells(&self, file: &Path, plan: &Plan, declared: &[Declarations]) -> Vec<ChangedCell> {
        let is_same_matrix = self.has_matrix(file, plan);
        let mut changed = Vec::new();
        let mut add = |cell: &str, why: String| changed.push(ChangedCell { cell: cell.to_owned(), why });
        for (cell, declared) in plan.cells.iter().zip(declared) {
            let Some(before) = self.cells.get(&cell.name) else {
                add(&cell.name, "it is not in the baseline".to_owned());
                continue;
            };
            let mut differences = if is_same_matrix { Vec::new() } else { before.differences(cell, file) };
            if before.version_3.is_none() {
                differences.extend(declared.differences_from(&before.declared));
            }
            if !differences.is_empty() {
                add(&cell.name, differences.join("; "));
            }
        }
        for name in self.removed_cells(plan) {
            add(name, "it is no longer in the campaign".to_owned());
        }

        // An older baseline has only a checksum of the settings that the names do not show.
        if !is_same_matrix && changed.is_empty() {
            let why = "the campaign has changed, and the baseline is too old to tell in which cell";
            let unknown = self.cells.iter().filter(|(_, cell)| cell.settings.is_empty());
            changed.extend(unknown.map(|(name, _)| ChangedCell { cell: name.clone(), why: why.to_owned() }));
        }
        changed
    }

    /// Returns what this baseline has measured for a cell of `plan`: the cell with its name, or else the removed cell with the
    /// most similar name, which it has presumably replaced.
    pub fn predecessor<'a>(&'a self, plan: &'a Plan, name: &str) -> Option<(&'a str, &'a CellBaseline)> {
        let parts = |name: &'_ str| {
            BTreeSet::from_iter(name.split(|c: char| !c.is_alphanumeric()).map(str::to_owned))
        };
        let has_same_engine = |other: &&str| other.split(' ').next() == name.split(' ').next();
        let similar = || {
            let removed = self.removed_cells(plan).filter(has_same_engine);
            removed.max_by_key(|other| parts(other).intersection(&parts(name)).count())
        };
        let (name, cell) = self.cells.get_key_value(name).or_else(|| self.cells.get_key_value(similar()?))?;
        Some((name, cell))
    }

    /// Iterates over the names of the cells that `plan` lacks.
    pub fn removed_cells<'a>(&'a self, plan: &'a Plan) -> impl Iterator<Item = &'a str> {
        self.cells.keys().map(String::as_str).filter(|name| plan.cells.iter().all(|cell| cell.name != *name))
    }

    fn has_matrix(&self, file: &Path, plan: &Plan) -> bool {
        let old_name = |cell: &Cell| Some(self.cells.get(&cell.name)?.version_3.as_ref()?.name.as_str());
        let version_3_cells =
            Option::<Vec<_>>::from_iter(plan.cells.iter().map(|cell| Some((cell, old_name(cell)?))));
        self.plan == plan.portable_checksum(file)
            || version_3_cells.is_some_and(|cells| version_3::has_checksum(&cells, file, &self.plan))
    }
}

impl CellBaseline {
    /// Describes how the settings of a cell of the campaign in `file` have changed, as far as this baseline can tell.
    pub fn differences(&self, cell: &Cell, file: &Path) -> Vec<String> {
        if !self.settings.is_empty() {
            return setting_differences(&self.settings, &cell_settings(cell, file));
        }
        let seeds = BTreeSet::from_iter(self.metrics.values().flat_map(|values| values.keys().copied()));
        let has_other_seeds = !seeds.is_empty() && !seeds.into_iter().eq(cell.plan.seeds.iter());
        Vec::from_iter(has_other_seeds.then(|| "it has other seeds".to_owned()))
    }
}
