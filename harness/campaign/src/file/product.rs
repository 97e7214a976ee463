//! Creates the cells of a matrix from its tables.

use std::collections::{BTreeMap, BTreeSet};

use super::error::{FileError, Source};
use super::setting::{Choice, Key, Reader, Setting};
use crate::Cell;
use ordalia_store::plan::{PlanError, Seeds, TestPlan};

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
    let mut all = vec![Combination::new()];
    for (key, choices) in table {
        let with = |combination: &Combination, choice: &Choice| {
            let mut more = combination.clone();
            more.insert(*key, choice.clone());
            more
        };
        all = all.iter().flat_map(|one| choices.iter().map(|choice| with(one, choice))).collect();
    }
    Some(all)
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
    let mut all = defaults.clone();
    all.extend(given.clone());
    let mut plan = TestPlan::default();
    for (key, choice) in &all {
        choice.setting.clone().apply(*key, &mut plan);
    }
    let missing = |what: &str, example: &str| {
        reader.source.wrong(line, format!("expected {what}, here or in [defaults], such as {example}"))
    };
    let Some(Choice { line: at, .. }) = all.get(&Key::Target) else {
        return Err(missing("a target", "target = [\"NAME\"]"));
    };
    if plan.seeds.is_empty() {
        return Err(missing("seeds", "seeds = \"0..20\""));
    }
    if plan.workload.is_none() {
        plan.workload = reader.catalog.workload_of(&plan.target);
    }
    plan.time_limit = Some(plan.time_limit());
    Ok(ParsedCell { line: *at, cell: Cell { name: name(&plan, given), plan }, from: all })
}

/// The name of the cell: its main settings, and all others that are not defaults.
fn name(plan: &TestPlan, given: &Combination) -> String {
    let mut parts = vec![format!("{} {}", plan.mode, plan.target_words())];
    parts.extend(plan.workload.clone());
    parts.extend(plan.faults.clone());
    parts.extend(plan.nodes.map(|nodes| format!("n{nodes}")));
    let short = |key: Key| match (key, &given.get(&key)?.setting) {
        (_, Setting::Concurrency(clients)) => Some(format!("c{clients}")),
        (_, Setting::Rate(rate)) => Some(format!("r{rate}")),
        (Key::TimeLimit, Setting::Span(span)) => Some(format!("t{span:?}")),
        (Key::FaultInterval, Setting::Span(span)) => Some(format!("every {span:?}")),
        (Key::ClientTimeout, Setting::Span(span)) => Some(format!("timeout {span:?}")),
        (_, Setting::Span(span)) => Some(format!("liveness {span:?}")),
        (_, Setting::Schedule(file, _)) => Some(file.display().to_string()),
        (Key::BeyondAssumptions, Setting::Switch(true)) => Some("beyond assumptions".to_owned()),
        (Key::Draw, Setting::Switch(true)) => Some("drawn".to_owned()),
        _ => None,
    };
    // Baselines refer to cells by these names, so the order must not change.
    let keys = [
        Key::Concurrency,
        Key::Rate,
        Key::TimeLimit,
        Key::FaultInterval,
        Key::ClientTimeout,
        Key::Liveness,
        Key::Schedule,
        Key::BeyondAssumptions,
        Key::Draw,
    ];
    parts.extend(keys.into_iter().filter_map(short));
    parts.join(" · ")
}

/// Removes the cells that an exclusion matches, or only some of their seeds. False if it matches nothing.
pub(super) fn exclude(cells: &mut Vec<ParsedCell>, exclusion: &Choices) -> bool {
    let seeds: Option<BTreeSet<u64>> = exclusion.get(&Key::Seeds).map(|choices| {
        let seeds = choices.iter().filter_map(|choice| match &choice.setting {
            Setting::Seeds(seeds) => Some(seeds.clone()),
            _ => None,
        });
        seeds.flatten().collect()
    });
    let mut met = false;
    for one in cells.iter_mut().filter(|one| one.is_matched_by(exclusion)) {
        let own = &mut one.cell.plan.seeds;
        let left = own.iter().filter(|seed| seeds.as_ref().is_some_and(|seeds| !seeds.contains(seed)));
        let left: Seeds = left.collect();
        met |= left.len() < own.len();
        *own = left;
    }
    cells.retain(|one| !one.cell.plan.seeds.is_empty());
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
        keys.all(|(key, choices)| choices.iter().any(|choice| self.has(*key, &choice.setting)))
    }

    fn has(&self, key: Key, setting: &Setting) -> bool {
        match (key, setting) {
            (Key::Options, Setting::Options(options)) => {
                options.iter().all(|(name, value)| self.cell.plan.options.get(name) == Some(value))
            }
            (Key::Mode, Setting::Mode(mode)) => self.cell.plan.mode == *mode,
            (Key::Workload, Setting::Text(workload)) => self.cell.plan.workload.as_ref() == Some(workload),
            _ => self.from.get(&key).is_some_and(|choice| choice.setting == *setting),
        }
    }
}

/// Checks that all cells are different, and that there are not too many jobs.
pub(super) fn check_all(reader: &Reader<'_>, cells: &[ParsedCell]) -> Result<(), FileError> {
    let mut lines: BTreeMap<&str, usize> = BTreeMap::new();
    let mut jobs = 0;
    for one in cells {
        if let Some(first) = lines.insert(&one.cell.name, one.line) {
            let text = format!("the cell {:?} is defined twice, first at line {first}", one.cell.name);
            return Err(reader.source.wrong(one.line, text));
        }
        jobs += one.cell.plan.seeds.len();
        if jobs > MAX_JOBS {
            return Err(reader.source.wrong(one.line, format!("expected at most {MAX_JOBS} jobs")));
        }
    }
    Ok(())
}
