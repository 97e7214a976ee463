//! Creates the cells of a matrix from its tables.

use std::collections::BTreeMap;

use super::error::{FileError, Source};
use super::setting::{CellValue, Choice, Key, Reader};
use crate::Cell;
use crate::cell::as_written;
use ordalia_store::plan::{Engine, PlanError, SETTINGS, Seeds, TestPlan};

/// The maximum number of cells and of jobs. A larger number is probably a mistake.
const MAX_CELLS: usize = 20_000;
const MAX_JOBS: u64 = crate::Plan::MAX_JOBS;

/// The values of each key in a table.
pub(super) type Choices = BTreeMap<Key, Vec<Choice>>;

/// One value for each key that has one.
type Combination = BTreeMap<Key, Choice>;

/// A cell, with its line and its settings.
pub(super) struct ParsedCell {
    pub cell: Cell,
    pub line: usize,
    from: Combination,
}

/// All combinations of a table's values. The last key changes fastest.
pub(super) fn combinations(table: &Choices) -> Option<Vec<Combination>> {
    let count = table.values().try_fold(1_usize, |count, choices| count.checked_mul(choices.len()));
    count.filter(|count| *count <= MAX_CELLS)?;
    let mut combinations = vec![Combination::new()];
    for (key, choices) in table {
        let with = |combination: &Combination, choice: &Choice| {
            let mut more = combination.clone();
            more.insert(*key, choice.clone());
            more
        };
        combinations = combinations
            .iter()
            .flat_map(|partial| choices.iter().map(|choice| with(partial, choice)))
            .collect();
    }
    Some(combinations)
}

/// Creates the cells of a table. `line` is the line of the table.
pub(super) fn cells(
    reader: &Reader<'_>,
    line: usize,
    table: &Choices,
    defaults: &Combination,
) -> Result<Vec<ParsedCell>, FileError> {
    let too_many = || reader.source.wrong(line, format!("expected at most {MAX_CELLS} cells"));
    let combinations = combinations(table).ok_or_else(too_many)?;
    combinations.into_iter().map(|given| make(reader, line, &given, defaults)).collect()
}

/// Creates one cell from its own settings and the defaults.
fn make(
    reader: &Reader<'_>,
    line: usize,
    given: &Combination,
    defaults: &Combination,
) -> Result<ParsedCell, FileError> {
    let mut merged = defaults.clone();
    // A default gives way to a setting of the cell that excludes it.
    merged.retain(|default, _| !given.keys().any(|key| conflict(*key, *default)));
    merged.extend(given.clone());
    let mut plan = TestPlan::default();
    let mut expect = None;
    for choice in merged.values() {
        choice.value.clone().apply(&mut plan, &mut expect);
    }
    plan.check_conflicts().map_err(|error| reader.source.wrong(line, error.why))?;
    if let Some(rate) = given.get(&Key::ExpectRate)
        && expect.as_ref().is_some_and(|expectation| !expectation.violation)
    {
        return Err(reader.source.wrong(rate.line, "expect-rate requires expect = \"invalid\""));
    }
    let missing = |what: &str, example: &str| {
        reader.source.wrong(line, format!("expected {what}, here or in [defaults], such as {example}"))
    };
    let Some(Choice { line: at, .. }) = merged.get(&Key::Target) else {
        return Err(missing("a target", "target = [\"NAME\"]"));
    };
    if plan.seeds.is_empty() {
        return Err(missing("seeds", "seeds = \"0..20\""));
    }
    // The name of a cell has its engine and workload, and a budget is divided by the time limits. Other defaults apply when a test runs.
    let of_target = reader.catalog.defaults(&plan);
    plan.engine = plan.engine.or(of_target.engine).or(Some(Engine::Sim));
    plan.workload = plan.workload.or(of_target.workload);
    plan.time_limit = plan.time_limit.or(of_target.time_limit);
    // The default length of a real test depends on its system's timing, which is not known yet.
    if plan.is_simulated() {
        plan.time_limit = Some(plan.time_limit());
    }
    let name = name(&as_written(&plan, reader.source.path), given);
    Ok(ParsedCell { line: *at, cell: Cell { name, plan, expect, base_of: None }, from: merged })
}

/// True if two keys are settings that exclude each other.
fn conflict(first: Key, second: Key) -> bool {
    match (first, second) {
        (Key::Setting(first), Key::Setting(second)) => SETTINGS[first].conflicts_with(&SETTINGS[second]),
        _ => false,
    }
}

/// The name of the cell: its main settings, and all others that are not defaults.
fn name(plan: &TestPlan, given: &Combination) -> String {
    let mut parts = vec![format!("{} {}", plan.engine(), plan.target_words())];
    parts.extend(plan.workload.clone());
    parts.extend(plan.faults.clone());
    parts.extend(plan.nodes.map(|nodes| format!("n{nodes}")));
    // Baselines refer to cells by their names, so the order must not change.
    for (position, setting) in SETTINGS.iter().enumerate() {
        let name = setting.spec.name;
        let is_named_above = ["engine", "workload", "faults", "nodes"].contains(&name);
        if is_named_above || !given.contains_key(&Key::Setting(position)) {
            continue;
        }
        let Some(text) = setting.get(plan) else { continue };
        parts.push(match (setting.spec.short, setting.spec.value_name) {
            (Some(letter), _) => format!("{letter}{text}"),
            (None, Some(_)) => format!("{name} {text}"),
            (None, None) => name.to_owned(),
        });
    }
    parts.join(" · ")
}

/// Removes the cells that an exclusion matches, or only some of their seeds. False if it matches nothing.
pub(super) fn exclude(cells: &mut Vec<ParsedCell>, exclusion: &Choices) -> bool {
    let mut excluded = Vec::new();
    for choice in exclusion.get(&Key::Seeds).into_iter().flatten() {
        if let CellValue::Seeds(seeds) = &choice.value {
            excluded.extend(seeds.ranges().iter().cloned());
        }
    }
    let mut met = false;
    for defined in cells.iter_mut().filter(|defined| defined.is_matched_by(exclusion)) {
        let own = &mut defined.cell.plan.seeds;
        let left: Seeds = if excluded.is_empty() {
            Seeds::default()
        } else if own.open_start().is_some() {
            // A range without an end has no holes.
            continue;
        } else {
            own.iter().filter(|seed| !excluded.iter().any(|range| range.contains(seed))).collect()
        };
        met |= left.len() < own.len();
        *own = left;
    }
    cells.retain(|defined| !defined.cell.plan.seeds.is_empty());
    met
}

impl ParsedCell {
    /// An error of the cell, at the line of the invalid setting.
    pub fn wrong(&self, source: Source<'_>, error: &PlanError) -> FileError {
        let own = self.from.iter().find(|(key, _)| Some(key.name()) == error.setting);
        match (own, error.setting) {
            (Some((_, choice)), _) => source.wrong(choice.line, error.why.clone()),
            (None, Some(_)) => source.wrong(self.line, error.why.clone()),
            (None, None) => source.wrong(self.line, format!("{}: {error}", self.cell.name)),
        }
    }

    /// Whether this cell has the values of all keys of an exclusion, except its seeds.
    fn is_matched_by(&self, exclusion: &Choices) -> bool {
        let mut keys = exclusion.iter().filter(|(key, _)| **key != Key::Seeds);
        keys.all(|(key, choices)| choices.iter().any(|choice| self.has(&choice.value, *key)))
    }

    fn has(&self, value: &CellValue, key: Key) -> bool {
        let plan = &self.cell.plan;
        match value {
            CellValue::Options(options) => {
                options.iter().all(|(name, value)| plan.options.get(name) == Some(value))
            }
            CellValue::Setting(position, other) => {
                SETTINGS[*position].get(plan) == SETTINGS[*position].get(other)
            }
            CellValue::Target(_)
            | CellValue::Expect(_)
            | CellValue::ExpectChecker(_)
            | CellValue::ExpectRate(_)
            | CellValue::Seeds(_) => self.from.get(&key).is_some_and(|choice| choice.value == *value),
        }
    }
}

/// Checks that all cells are different, and that there are not too many jobs.
pub(super) fn check_all(reader: &Reader<'_>, cells: &[ParsedCell]) -> Result<(), FileError> {
    let mut lines: BTreeMap<&str, usize> = BTreeMap::new();
    let mut jobs = 0;
    for defined in cells {
        if let Some(first) = lines.insert(&defined.cell.name, defined.line) {
            let text = format!("the cell {:?} is defined twice, first at line {first}", defined.cell.name);
            return Err(reader.source.wrong(defined.line, text));
        }
        jobs += defined.cell.planned_seeds().len();
        if jobs > MAX_JOBS {
            return Err(reader.source.wrong(defined.line, format!("expected at most {MAX_JOBS} jobs")));
        }
    }
    Ok(())
}

/// Checks that each value in the file has an effect on at least one of the cells that have it.
pub(super) fn check_used(reader: &Reader<'_>, cells: &[ParsedCell]) -> Result<(), FileError> {
    // The reason why a line's key is unused, or `None` once a cell has used it.
    let mut reasons: BTreeMap<(usize, Key), Option<String>> = BTreeMap::new();
    for ParsedCell { cell, from, .. } in cells {
        let unused = reader.catalog.unused(&cell.plan);
        for (&key, choice) in from {
            let reason = match key {
                Key::ExpectChecker | Key::ExpectRate => {
                    let expects_violation = cell.expect.as_ref().is_some_and(|expected| expected.violation);
                    (!expects_violation).then(|| format!("{} requires expect = \"invalid\"", key.name()))
                }
                _ => unused.iter().find(|error| error.setting == Some(key.name())).map(ToString::to_string),
            };
            let known = reasons.entry((choice.line, key)).or_insert_with(|| reason.clone());
            known.take_if(|_| reason.is_none());
        }
    }
    let first = reasons.into_iter().find_map(|((line, _), reason)| Some(reader.source.wrong(line, reason?)));
    first.map_or(Ok(()), Err)
}
