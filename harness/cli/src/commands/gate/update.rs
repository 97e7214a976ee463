//! Writing a baseline.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ordalia::Catalog;
use ordalia::Failure;
use ordalia::campaign::read;
use ordalia_campaign::gate::{Baseline, CellBaseline, CellRuns, VERSION};
use ordalia_campaign::{Finding, Job, Plan};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_store::plan::Mode;

use super::machine::machine;
use crate::args::GateArgs;
use crate::exit::Outcome;
use crate::streams::note;

/// Runs the campaign, its real tests several times, and writes the baseline.
///
/// Each finding needs a reason, from the old baseline or from `--accept`. If one is missing, nothing is written.
pub fn update(catalog: &Catalog, args: &GateArgs) -> Outcome {
    let former = former(args)?;
    let file = campaign_file(args, former.as_ref())?;
    let (plan, text) = read(catalog, &file)?;
    super::check_plan(&plan)?;

    // Run all jobs once, and repeat the real ones, because their results vary from run to run.
    let run = |jobs| super::run(&super::round(catalog, &plan, &text, jobs, args, None), args);
    let real = real_jobs(&plan);
    if !real.is_empty() {
        note!("repetition 1 of {}", args.repetitions);
    }
    let mut summaries = vec![run(plan.jobs_in_order())?];
    if !real.is_empty() {
        for at in 2..=args.repetitions {
            note!("repetition {at} of {}", args.repetitions);
            summaries.push(run(real.clone())?);
        }
    }
    if summaries.iter().any(|summary| summary.interrupted) {
        note!("interrupted: the baseline was not changed");
        return Ok(Some(Verdict::Unknown));
    }

    // Each finding needs a reason, either from the former baseline or from `--accept`.
    let mut cells = BTreeMap::new();
    let mut unexplained = Vec::new();
    for ran in CellRuns::from_rounds(&summaries[0], &summaries[1..]) {
        let reason =
            |finding: &Finding| former_reason(former.as_ref(), &ran, finding).or(args.accept.clone());
        for finding in ran.findings() {
            if reason(&finding).is_none() {
                let Finding { checker, verdict, first, .. } = finding;
                unexplained.push(format!("{}: {checker} ({verdict}): {}", ran.name(), first.why));
            }
        }
        cells.insert(ran.name().to_owned(), CellBaseline::new(&ran, reason));
    }
    if !unexplained.is_empty() {
        note!("the baseline was not changed, because these findings are new or more frequent:");
        for finding in &unexplained {
            note!("  {finding}");
        }
        note!("add --accept REASON to accept them");
        return Ok(summaries.iter().map(|summary| summary.verdict).max());
    }

    let baseline = Baseline {
        version: VERSION,
        campaign: relative(&file, &args.baseline),
        plan: plan.portable_checksum(&file),
        ordalia: env!("CARGO_PKG_VERSION").to_owned(),
        machine: machine(),
        repetitions: usize::from(args.repetitions),
        cells,
    };
    baseline.write(&args.baseline)?;
    note!("wrote {}: {}", args.baseline.display(), many(baseline.cells.len(), "cell"));
    Ok(Some(Verdict::Valid))
}

/// The old baseline, if there is one. A baseline of another version is ignored.
fn former(args: &GateArgs) -> Result<Option<Baseline>, Failure> {
    if !args.baseline.exists() {
        return Ok(None);
    }
    match Baseline::read(&args.baseline) {
        Err(ordalia_campaign::gate::BaselineError::Version { .. }) => Ok(None),
        read => read.map(Some).map_err(super::as_usage),
    }
}

/// The file of the campaign: from `--campaign`, from the old baseline, or the TOML file with the name of the baseline.
fn campaign_file(args: &GateArgs, former: Option<&Baseline>) -> Result<PathBuf, Failure> {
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
    Err(Failure::usage(format!("{baseline}: expected its campaign in {file}, or with --campaign")))
}

/// The jobs with real processes, in the order of the plan.
pub fn real_jobs(plan: &Plan) -> Vec<Job> {
    let is_real = |job: &Job| plan.cell(*job).is_some_and(|cell| cell.plan.mode == Mode::Real);
    plan.jobs_in_order().into_iter().filter(is_real).collect()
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
