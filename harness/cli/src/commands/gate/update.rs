//! Writing a baseline.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ordalia::Catalog;
use ordalia::Error;
use ordalia::campaign::{Campaign, declarations, read};
use ordalia_campaign::gate::{BASELINE, Baseline, CellBaseline, CellRuns};
use ordalia_campaign::{Finding, JobId, Summary};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_store::plan::SettingsTable;

use super::machine::machine;
use crate::args::GateArgs;
use crate::commands::campaign::Display;
use crate::commands::interrupt;
use crate::exit::Outcome;
use crate::streams::note;

/// How many runs of one seed are repeated because the controller stalled.
const MAX_STALLED_RUNS: usize = 5;

/// Runs the campaign, its native tests several times, and writes the baseline.
///
/// Each violation needs a reason, from the old baseline or from `--accept`, each run must have a definite verdict or be thin,
/// and each cell must meet its requirements. Otherwise nothing is written.
pub fn update(catalog: &Catalog, args: &GateArgs) -> Outcome {
    let mut former = former(args)?;
    let file = campaign_file(args, former.as_ref())?;
    let (plan, text) = read(catalog, &file)?;
    super::check_plan(&plan)?;
    if let Some(former) = &mut former {
        former.adopt_names(&plan);
    }

    // All repetitions get the timing that the baseline will store.
    let round = |jobs| super::round(catalog, &plan, &text, jobs, args, None);
    let interrupted = interrupt::flag("leaving the baseline unchanged")?;
    let (timings, invalid_calibrations) =
        round(Vec::new()).calibrate(&Display::new(args.plain), &interrupted);
    let mut summaries: Vec<Summary> = Vec::new();
    let mut jobs = plan.jobs_in_order();
    while !jobs.is_empty() {
        let campaign = Campaign { timings: timings.clone(), ..round(jobs) };
        let (_, summary) = campaign.run(&Display::new(args.plain), &interrupted)?;
        if summary.interrupted {
            return Ok(Some(Verdict::Unknown));
        }
        summaries.push(summary);
        jobs = super::jobs_of(&plan, &seeds_to_repeat(&summaries, args.repetitions.into()));
        if !jobs.is_empty() {
            note!("repetition {}: {}", summaries.len() + 1, many(jobs.len(), "run"));
        }
    }

    let mut cells = BTreeMap::new();
    let mut unexplained = Vec::new();
    let mut undecided = Vec::new();
    for all in CellRuns::from_rounds(&summaries[0], &summaries[1..]) {
        let ran = all.without_stalled();
        let reason =
            |finding: &Finding| former_reason(former.as_ref(), &ran, finding).or(args.accept.clone());
        for finding in ran.violations() {
            if reason(&finding).is_none() {
                unexplained.push(format!("{}: {}: {}", ran.name(), finding.checker, finding.first.why));
            }
        }
        // The calibration has other faults than the runs, so they need not reproduce its violation.
        if let Some(calibration) = invalid_calibrations.get(ran.name())
            && ran.violations().into_iter().next().is_none()
            && args.accept.is_none()
        {
            unexplained.push(format!("{}: {calibration}", ran.name()));
        }
        undecided.extend(describe_undecided(&all));
        for unmet in ran.coverage().map(|coverage| coverage.unmet).unwrap_or_default() {
            undecided.push(format!("{}: {unmet}", all.name()));
        }
        let timing = timings.get(ran.name()).cloned().map(SettingsTable);
        let declared = declarations(catalog, &ran.cell.cell)?;
        cells.insert(
            ran.name().to_owned(),
            CellBaseline { timing, declared, ..CellBaseline::new(&ran, reason) },
        );
    }
    if !unexplained.is_empty() {
        refuse("these findings are new, more frequent or larger", &unexplained);
        note!("add --accept REASON to accept them");
        return Ok(Some(Verdict::Invalid));
    }
    if !undecided.is_empty() {
        refuse("an unknown verdict cannot be accepted", &undecided);
        return Ok(Some(Verdict::Unknown));
    }

    let baseline = Baseline {
        version: BASELINE.current,
        campaign: relative(&file, &args.baseline),
        plan: plan.portable_checksum(&file),
        ordalia: env!("CARGO_PKG_VERSION").to_owned(),
        machine: machine(),
        repetitions: usize::from(args.repetitions),
        cells,
    };
    baseline.write(&args.baseline).map_err(Error::harness)?;
    note!("wrote {}: {}", args.baseline.display(), many(baseline.cells.len(), "cell"));
    Ok(Some(Verdict::Valid))
}

fn refuse(why: &str, lines: &[String]) {
    note!("the baseline was not changed, because {why}:");
    for line in lines {
        note!("  {line}");
    }
}

/// The native seeds that have fewer than `repetitions` runs. There are none once a run has ruled out a baseline.
fn seeds_to_repeat(summaries: &[Summary], repetitions: usize) -> BTreeSet<JobId> {
    let mut seeds = BTreeSet::new();
    for all in CellRuns::from_rounds(&summaries[0], &summaries[1..]) {
        if describe_undecided(&all).is_some() {
            return BTreeSet::new();
        }
        let ran = all.without_stalled();
        for seed in all.runs.keys() {
            if !all.has_virtual_time() && ran.runs.get(seed).map_or(0, Vec::len) < repetitions {
                seeds.insert((all.name().to_owned(), *seed));
            }
        }
    }
    seeds
}

/// Describes the first run of a cell that is unknown, and that no other run can replace.
fn describe_undecided(all: &CellRuns<'_>) -> Option<String> {
    let ran = all.without_stalled();
    for (seed, runs) in &all.runs {
        let counted = ran.runs.get(seed).map_or(&[][..], Vec::as_slice);
        let unknown = if runs.len() - counted.len() < MAX_STALLED_RUNS {
            counted.iter().find(|run| run.verdict == Verdict::Unknown && !run.is_thin())
        } else {
            runs.last()
        };
        if let Some(checked) = unknown.and_then(|run| run.not_valid.first()) {
            return Some(format!("{}, seed {seed}: {}: {}", all.name(), checked.checker, checked.why));
        }
    }
    None
}

/// The old baseline, if there is one.
fn former(args: &GateArgs) -> Result<Option<Baseline>, Error> {
    if !args.baseline.exists() {
        return Ok(None);
    }
    Baseline::read(&args.baseline).map(Some).map_err(super::as_usage)
}

/// The file of the campaign: from `--campaign`, from the old baseline, or the TOML file with the name of the baseline.
fn campaign_file(args: &GateArgs, former: Option<&Baseline>) -> Result<PathBuf, Error> {
    if let Some(file) = &args.campaign {
        return Ok(file.clone());
    }
    if let Some(former) = former {
        return Ok(super::relative_to(&args.baseline, &former.campaign));
    }
    let file = args.baseline.with_extension("toml");
    if file.is_file() {
        return Ok(file);
    }
    let baseline = args.baseline.display();
    let file = file.display();
    Err(Error::usage(format!(
        "{baseline}: expected its campaign in {file}; use --campaign to specify a different file"
    )))
}

/// Why the old baseline accepts a finding.
fn former_reason(former: Option<&Baseline>, ran: &CellRuns<'_>, finding: &Finding) -> Option<String> {
    let cell = former?.cells.get(ran.name())?;
    cell.reason(ran, finding).map(str::to_owned)
}

/// The path of the campaign, relative to the directory of the baseline if it is in there.
fn relative(file: &Path, baseline: &Path) -> String {
    let directory = baseline.parent().unwrap_or(Path::new(""));
    file.strip_prefix(directory).unwrap_or(file).display().to_string()
}
