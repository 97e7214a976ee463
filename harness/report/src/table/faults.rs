//! The faults that runs with the same schedule have actually executed.
//!
//! A schedule does not determine them completely: a fault may wait for a trigger, for a leader or for the system to recover.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use ordalia_campaign::Row;
use ordalia_history::verdict::MetricUnit::Milliseconds;
use ordalia_history::verdict::text::many;
use ordalia_store::metrics::FaultTransition;

use super::RunTable;
use crate::markup::scrolling;

/// Two executions of a fault are the same if they start and end within this time of each other.
const TOLERANCE_MS: f64 = 100.0;

/// The page has a table for this many schedules, starting with those whose executions differ.
const MAX_SHOWN: usize = 10;

pub(super) struct ExecutedFault<'a> {
    pub kind: &'a str,
    pub label: &'a str,
    pub start_ms: f64,
    pub end_ms: Option<f64>,
}

/// Returns the faults of a run, by their numbers in the schedule.
pub(super) fn executed(row: &Row) -> BTreeMap<u64, ExecutedFault<'_>> {
    let mut faults = BTreeMap::new();
    for mark in row.metrics.iter().flat_map(|metrics| &metrics.after) {
        let started =
            ExecutedFault { kind: &mark.kind, label: &mark.label, start_ms: mark.at_ms, end_ms: None };
        let fault = faults.entry(mark.fault).or_insert(started);
        if mark.phase == FaultTransition::Heal {
            fault.end_ms = Some(mark.at_ms);
        }
    }
    faults
}

/// The runs with one schedule.
struct Executions<'a> {
    seed: u64,
    runs: Vec<(&'a str, BTreeMap<u64, ExecutedFault<'a>>)>,
}

impl Executions<'_> {
    fn ids(&self) -> BTreeSet<u64> {
        self.runs.iter().flat_map(|(_, faults)| faults.keys().copied()).collect()
    }

    /// Describes how the executions of a fault differ, if they do.
    fn difference(&self, id: u64) -> Option<String> {
        let faults = self.runs.iter().filter_map(|(name, faults)| Some((*name, faults.get(&id)?)));
        let what = format!("fault {id} ({})", faults.clone().next()?.1.kind);
        if let Some((name, _)) = self.runs.iter().find(|(_, faults)| !faults.contains_key(&id)) {
            return Some(format!("{what} did not occur in {name}"));
        }
        let spread = |verb: &str, time: fn(&ExecutedFault<'_>) -> Option<f64>| {
            let times = faults.clone().filter_map(|(name, fault)| Some((name, time(fault)?)));
            let (early, first_ms) = times.clone().min_by(|one, other| one.1.total_cmp(&other.1))?;
            let (late, last_ms) = times.max_by(|one, other| one.1.total_cmp(&other.1))?;
            let delay = Milliseconds.text(last_ms - first_ms);
            (last_ms - first_ms > TOLERANCE_MS)
                .then(|| format!("{what} {verb} {delay} later in {late} than in {early}"))
        };
        spread("started", |fault| Some(fault.start_ms)).or_else(|| spread("ended", |fault| fault.end_ms))
    }

    fn first_difference(&self) -> Option<String> {
        self.ids().into_iter().find_map(|id| self.difference(id))
    }

    fn table(&self) -> Markup {
        let ids = Vec::from_iter(self.ids().into_iter().map(|id| (id, self.difference(id))));
        html! {
            table {
                thead { tr {
                    th { "run" }
                    @for (id, difference) in &ids { th.bad[difference.is_some()] title=[difference] { "fault " (id) @if difference.is_some() { " (differs)" } } }
                } }
                tbody {
                    @for (name, faults) in &self.runs {
                        tr {
                            th scope="row" { (name) }
                            @for (id, _) in &ids {
                                td {
                                    @if let Some(fault) = faults.get(id) {
                                        (fault.label)
                                        div.quiet { (Milliseconds.text(fault.start_ms)) @if let Some(end) = fault.end_ms { " to " (Milliseconds.text(end)) } }
                                    } @else { b.bad { "not executed" } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

impl<'a> RunTable<'a> {
    /// Groups the complete runs by their schedules, leaving out those without any fault.
    fn executions(&self) -> Vec<Executions<'a>> {
        let mut groups = BTreeMap::new();
        for (cell, rows) in self.by_cell() {
            for row in rows
                .into_iter()
                .filter(|row| row.metrics.as_ref().is_some_and(|metrics| !metrics.stopped_early))
            {
                let group = groups
                    .entry((row.seed, cell.schedule))
                    .or_insert(Executions { seed: row.seed, runs: Vec::new() });
                group.runs.push((&cell.name, executed(row)));
            }
        }
        groups.into_values().filter(|group| !group.ids().is_empty()).collect()
    }

    /// Says in how many seeds the runs with the same schedule have executed different faults. Returns `None` if in none.
    pub fn describe_fault_differences(&self) -> Option<String> {
        let groups = self.executions();
        let differences = BTreeMap::from_iter(
            groups.iter().filter_map(|group| Some((group.seed, group.first_difference()?))),
        );
        let (seed, difference) = differences.first_key_value()?;
        let seeds = many(BTreeSet::from_iter(self.rows.iter().map(|row| row.seed)).len(), "seed");
        Some(format!(
            "The executed faults differ in {} of {seeds}. In seed {seed}, {difference}. faults.csv lists all of them.",
            differences.len()
        ))
    }

    /// Renders the section with the executed faults.
    pub(crate) fn fault_section(&self) -> Markup {
        let mut groups = self.executions();
        groups.sort_by_cached_key(|group| group.first_difference().is_none());
        html! {
            @if let Some(first) = groups.first() {
                section #faults {
                    h2 { "Executed faults" }
                    p.note {
                        @if first.first_difference().is_none() {
                            "All runs with the same schedule executed the same faults, within " (TOLERANCE_MS) " ms of each other. "
                        }
                        "A role such as the leader may be a different node in each run."
                    }
                    @for (position, group) in groups.iter().take(MAX_SHOWN).enumerate() {
                        details open[position == 0] {
                            summary { "Seed " (group.seed) @if let Some(difference) = group.first_difference() { ": " (difference) } }
                            (scrolling(&group.table()))
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ordalia_store::metrics::{FaultImpact, Metrics};

    use super::*;
    use crate::TableCell;

    /// Describes two runs with the same schedule, whose kills start at these times.
    fn describe(starts_ms: [&[f64]; 2]) -> Option<String> {
        let kill = |(fault, at_ms): (u64, &f64)| FaultImpact {
            fault,
            kind: "kill".to_owned(),
            label: "kill n1".to_owned(),
            phase: FaultTransition::Start,
            at_ms: *at_ms,
            unavailable_ms: 0.0,
            recovery_ms: None,
        };
        let cells =
            ["a", "b"].map(|name| TableCell { name: name.to_owned(), settings: Vec::new(), schedule: 0 });
        let rows = [0, 1].map(|side| {
            let metrics =
                Metrics { after: (0..).zip(starts_ms[side]).map(kill).collect(), ..Metrics::default() };
            Row { cell: cells[side].name.clone(), ..Row::default() }.with_metrics(metrics)
        });
        RunTable { cells: &cells, rows: &rows }.describe_fault_differences()
    }

    #[test]
    fn a_missing_or_late_fault_is_flagged() {
        assert_eq!(describe([&[1_000.0], &[1_020.0]]), None);
        assert!(
            describe([&[1_000.0, 2_000.0], &[1_000.0]])
                .unwrap()
                .contains("fault 1 (kill) did not occur in b")
        );
        assert!(describe([&[1_400.0], &[1_000.0]]).unwrap().contains("started 400 ms later in a than in b"));
    }
}
