//! Compares each side with the first, from the rows of their stored runs.

use std::path::Path;

use ordalia_campaign::Row;
use ordalia_checker::Verdict;
use ordalia_report::{RunTable, TableCell};
use ordalia_store::metrics::comparison::{
    ComparedRun, ComparedSystem, Comparison, ComparisonInput, Design, SharedSettings, shared_settings,
};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{RunDirectory, TargetSettings, read_json, time_text};

use super::judged::{Judged, JudgedCell};
use super::{Compared, ComparisonDirectory};
use crate::Error;
use crate::run::{info_of, target_of};

/// The runs of a comparison without varied settings.
pub(super) struct Runs {
    /// The names of the sides, in their order.
    pub names: Vec<String>,
    /// One for each side and seed, with a directory.
    pub rows: Vec<Row>,
    /// Notes for the reader of the comparison.
    pub notes: Vec<String>,
    /// The command that reproduces the comparison.
    pub command: String,
    pub design: Design,
    /// The best possible verdict. It is not valid if runs are missing.
    pub min_verdict: Verdict,
}

/// Returns the headline metrics that more seeds could decide.
pub(super) fn undecided(names: &[String], rows: &[&Row]) -> Vec<String> {
    let side = |name: &String| {
        let cell = JudgedCell::new(name, rows.iter().copied().filter(|row| row.cell == *name).collect());
        system(&cell, TargetSettings::default())
    };
    let runs = rows.iter().map(|row| compared_run(names, row, String::new())).collect();
    Comparison::new(SharedSettings::default(), names.iter().map(side).collect(), runs, Design::Sequential)
        .undecided()
}

fn side_of(names: &[String], row: &Row) -> usize {
    names.iter().position(|name| *name == row.cell).expect("each row belongs to a side")
}

fn system(cell: &JudgedCell<'_>, target: TargetSettings) -> ComparedSystem {
    let count = |verdict| cell.rows.iter().filter(|row| row.verdict == verdict).count() as u64;
    let verdict = cell.pooled.verdict();
    let worst = cell.rows.iter().rev().max_by_key(|row| row.verdict).and_then(|row| row.why());
    ComparedSystem {
        name: cell.name.to_owned(),
        target,
        verdict,
        valid: count(Verdict::Valid),
        unknown: count(Verdict::Unknown),
        invalid: count(Verdict::Invalid),
        why: if verdict == Verdict::Valid {
            String::new()
        } else {
            worst.unwrap_or_else(|| cell.pooled.unmet.join("; "))
        },
    }
}

fn compared_run(names: &[String], row: &Row, directory: String) -> ComparedRun {
    ComparedRun {
        side: side_of(names, row),
        seed: row.seed,
        verdict: row.verdict,
        why: row.why().unwrap_or_default(),
        directory,
        reproduce: row.reproduce.clone(),
        metrics: row.metrics.as_deref().cloned().unwrap_or_default(),
    }
}

impl Runs {
    /// Compares the sides, and writes the files of the comparison.
    pub(super) fn compare(
        self,
        directory: ComparisonDirectory,
        results: &Path,
    ) -> Result<Compared<Comparison>, Error> {
        let Self { names, mut rows, mut notes, command, design, min_verdict } = self;
        if rows.is_empty() {
            return Err(anyhow::anyhow!(
                "nothing to compare: interrupted before every side had completed a run"
            )
            .into());
        }
        rows.sort_by_key(|row| (row.seed, side_of(&names, row)));
        let mut inputs = Vec::new();
        let mut stored = Vec::new();
        for row in &rows {
            let run = RunDirectory::open(&results.join(row.directory.as_ref().expect("each run is stored")))?;
            let side = side_of(&names, row);
            let schedule = read_json(&run.schedule(), "a fault schedule")?;
            inputs.push(ComparisonInput {
                side,
                info: info_of(&run)?,
                schedule,
                directory: directory.relative(run.root()),
            });
            stored.push(((side, row.seed), run));
        }
        let conditions = shared_settings(&names, &inputs).map_err(Error::usage_from)?;

        // Each side has a run of the first seed.
        let infos = Vec::from_iter(inputs[..names.len()].iter().map(|input| &input.info));
        let cell = |(name, info): (&String, &&ordalia_store::record::RunInfo)| {
            let TestPlan { target, options, bugs, .. } = target_of(&info.target);
            let plan = TestPlan { target, options, bugs, schedule: None, ..info.plan.clone() };
            let settings = [vec![("side".to_owned(), name.clone())], plan.named_settings()].concat();
            TableCell { name: name.clone(), settings, schedule: 0 }
        };
        let cells = Vec::from_iter(names.iter().zip(&infos).map(cell));
        let table = RunTable { cells: &cells, rows: &rows };
        let judged = Judged::new(&table, min_verdict);
        notes.extend(judged.notes.iter().cloned());

        let sides =
            judged.cells.iter().zip(&infos).map(|(cell, info)| system(cell, info.target.clone())).collect();
        let runs = rows
            .iter()
            .zip(&inputs)
            .map(|(row, input)| compared_run(&names, row, input.directory.clone()))
            .collect();
        let mut summary = Comparison {
            made: time_text(),
            command,
            commit: infos[0].commit.clone(),
            verdict: judged.verdict,
            notes,
            ..Comparison::new(conditions, sides, runs, design)
        };
        summary.conclusion = summary.conclude();
        directory.write(&summary, &table, &stored)?;
        directory.point_latest(results)?;
        Ok(Compared { summary, test_cases: judged.test_cases(), directory })
    }
}
