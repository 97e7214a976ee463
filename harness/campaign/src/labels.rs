//! Labels cells by the settings that vary within their campaign.
//!
//! A label changes when other cells are added, so it is only for display. Journals and baselines use [`Cell::name`].

use std::collections::{BTreeMap, BTreeSet};

use ordalia_store::plan::{SETTINGS, TestPlan};

use crate::{Cell, Summary};

/// The short labels of a campaign's cells.
#[derive(Clone, Debug)]
pub struct CellLabels {
    /// The labels, keyed by cell name.
    labels: BTreeMap<String, String>,
    shared: String,
}

impl CellLabels {
    /// Labels all cells of a campaign.
    pub fn new(cells: &[&Cell]) -> Self {
        let described = Vec::from_iter(cells.iter().map(|cell| describe(&cell.plan)));
        let mut shared = described.first().cloned().unwrap_or_default();
        shared.retain(|part| described.iter().all(|parts| parts.contains(part)));

        let mut labels = BTreeMap::new();
        for (cell, mut parts) in cells.iter().zip(described) {
            parts.retain(|part| !shared.contains(part));
            // A cell that adds nothing to the shared settings is the plain target.
            let label = if parts.is_empty() { cell.plan.target.clone() } else { join(&parts) };
            labels.insert(cell.name.clone(), label);
        }
        // Cells may differ only in their seeds or expectations. Their names are still unique.
        if BTreeSet::from_iter(labels.values()).len() < labels.len() {
            labels.clear();
        }
        Self { labels, shared: join(&shared) }
    }

    /// Returns the label of the cell with this name, such as `--reads lease · kill`. Falls back to the name.
    pub fn label<'a>(&'a self, name: &'a str) -> &'a str {
        self.labels.get(name).map_or(name, String::as_str)
    }

    /// Returns the settings that all cells share, such as `sim · kv · nodes 3`. Empty if there are none.
    pub fn shared(&self) -> &str {
        &self.shared
    }
}

impl Summary {
    /// Returns the labels under which the cells are displayed.
    pub fn labels(&self) -> CellLabels {
        let cells = self.cells.iter().map(|cell| &cell.cell);
        let mut labels =
            CellLabels::new(&Vec::from_iter(cells.clone().filter(|cell| cell.base_of.is_none())));
        for (name, head) in cells.filter_map(|cell| Some((&cell.name, cell.base_of.as_ref()?))) {
            let label = format!("base of {}", labels.label(head));
            labels.labels.insert(name.clone(), label);
        }
        labels
    }
}

/// One setting of a cell.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    /// The target's name or one of its flags.
    Target(String),
    Setting(String),
}

fn describe(plan: &TestPlan) -> Vec<Part> {
    let mut target = vec![plan.target.clone()];
    target.extend(plan.options.iter().map(|(name, value)| format!("--{name} {value}")));
    target.extend(plan.bugs.iter().map(|bug| format!("--bug {bug}")));
    target.extend(plan.executable.iter().map(|path| format!("--executable {}", path.display())));
    if !plan.hosts.is_empty() {
        target.push(format!("--hosts {}", plan.hosts.join(",")));
    }

    let mut parts = vec![Part::Setting(plan.engine().to_string())];
    parts.extend(target.into_iter().map(Part::Target));
    for setting in SETTINGS {
        let Some(value) = setting.get(plan) else { continue };
        parts.push(Part::Setting(match setting.spec.name {
            "engine" => continue,
            "faults" if value == "none" => "no faults".to_owned(),
            "workload" | "faults" => value,
            switch if setting.spec.value_name.is_none() => switch.to_owned(),
            name => format!("{name} {value}"),
        }));
    }
    parts
}

/// Separates settings with dots, but keeps the target together with its flags.
fn join(parts: &[Part]) -> String {
    let mut text = String::new();
    let mut previous = None;
    for part in parts {
        text += match (previous, part) {
            (None, _) => "",
            (Some(&Part::Target(_)), Part::Target(_)) => " ",
            _ => " · ",
        };
        let (Part::Target(words) | Part::Setting(words)) = part;
        text += words;
        previous = Some(part);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Labels cells that are named "a" and "b".
    fn labels(cells: [(&str, u16); 2]) -> CellLabels {
        let [a, b] = cells.map(|(target, nodes)| {
            TestPlan { nodes: Some(nodes), ..TestPlan::default() }.with_target(target).unwrap()
        });
        CellLabels::new(&[&Cell::new("a", a), &Cell::new("b", b)])
    }

    #[test]
    fn a_label_has_only_the_settings_that_vary() {
        let labels = labels([("kv --sync on --reads lease", 3), ("kv --sync on", 5)]);
        assert_eq!([labels.label("a"), labels.label("b")], ["--reads lease · nodes 3", "nodes 5"]);
        assert_eq!(labels.shared(), "native · kv --sync on");
    }

    #[test]
    fn a_cell_without_settings_of_its_own_is_labelled_by_its_target() {
        assert_eq!(labels([("kv", 3), ("kv --bug early", 3)]).label("a"), "kv");
    }

    #[test]
    fn cells_with_the_same_settings_keep_their_names() {
        assert_eq!(labels([("kv", 3), ("kv", 3)]).label("b"), "b");
    }
}
