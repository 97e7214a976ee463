//! `ordalia gate`: runs a campaign and compares it with a baseline, for continuous integration.

mod machine;
mod outputs;
mod shard;
mod update;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use machine::machine;
use ordalia::Catalog;
use ordalia::Error;
use ordalia::campaign::{Campaign, declarations, read};
use ordalia_campaign::gate::order::order;
use ordalia_campaign::gate::{Baseline, BaselineError, GateReport, compare};
use ordalia_campaign::{FailFast, Job, JobId, Limits, Plan, Summary};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_store::plan::unknown;
pub use shard::merge;

use crate::args::GateArgs;
use crate::commands::batch::Outputs;
use crate::commands::campaign::{self, Display, INTERRUPTED};
use crate::commands::interrupt;
use crate::exit::Outcome;
use crate::streams::note;

/// Runs the campaign of a baseline and compares the two, or writes a new baseline.
pub fn gate(catalog: &Catalog, args: &GateArgs) -> Outcome {
    if args.update {
        return update::update(catalog, args);
    }
    let mut baseline = Baseline::read(&args.baseline).map_err(as_usage)?;
    let file = match &args.campaign {
        Some(file) => file.clone(),
        None => relative_to(&args.baseline, &baseline.campaign),
    };
    let (mut plan, text) = read(catalog, &file)?;
    baseline.adopt_names(&plan);
    baseline.check_plan(&args.baseline, &file, &plan).map_err(as_usage)?;
    for cell in &plan.cells {
        baseline
            .check_declarations(&args.baseline, &cell.name, &declarations(catalog, cell)?)
            .map_err(as_usage)?;
    }
    plant(catalog, &mut plan, &args.bugs)?;
    check_plan(&plan)?;
    if !args.batch.is_local() {
        return shard::distribute(catalog, (&plan, &text, &file), &baseline, args);
    }

    // Only the first round is resumed. Later rounds rerun its jobs and must not reuse its results.
    let mut next_is_fresh = args.batch.limits.fresh;
    let run_round = |jobs, budget| {
        let fresh = std::mem::replace(&mut next_is_fresh, true);
        run(
            &Campaign {
                fresh,
                timings: baseline.timings(),
                ..round(catalog, &plan, &text, jobs, args, budget)
            },
            args,
        )
    };
    let (found, is_interrupted) = rounds(&plan, &baseline, order(&plan, &baseline), args, run_round)?;
    // An interrupted gate never passes.
    let verdict = found.verdict().max(if is_interrupted { Verdict::Unknown } else { Verdict::Valid });
    outputs::print(found, &outputs_of(args))?;
    Ok(Some(verdict))
}

fn outputs_of(args: &GateArgs) -> Outputs {
    Outputs {
        results: args.results.clone(),
        json: false,
        plain: args.plain,
        junit: args.batch.junit.clone(),
        gate: args.output.clone(),
    }
}

/// Checks that a campaign can be compared with a baseline.
fn check_plan(plan: &Plan) -> Result<(), Error> {
    if let Some(cell) = plan.cells.iter().find(|cell| cell.expected_violation().is_some()) {
        return Err(Error::usage(format!(
            "the cell {:?} expects a violation, but a gate takes its expectations from the baseline; \
             remove `expect`, or use `campaign`",
            cell.name
        )));
    }
    if let Some(cell) = plan.open_cell() {
        return Err(Error::usage(format!(
            "the cell {:?} has an open-ended seed range, but a gate compares each seed with its \
             baseline; use a range such as \"0..20\"",
            cell.name
        )));
    }
    if plan.lists_runs() { Ok(()) } else { Err(too_large(plan.job_count())) }
}

/// The error for a campaign whose summary would not list the runs that the gate compares.
fn too_large(jobs: u64) -> Error {
    Error::usage(format!(
        "a gate compares each run: expected at most {} runs, found {jobs}",
        Plan::MAX_LISTED
    ))
}

/// Runs the jobs, and adds rounds until every cell is decided. `run` gets the jobs of a round and its budget. Returns the
/// comparison with the baseline, and whether a round was interrupted.
fn rounds(
    plan: &Plan,
    baseline: &Baseline,
    jobs: Vec<Job>,
    args: &GateArgs,
    mut run: impl FnMut(Vec<Job>, Option<Duration>) -> Result<Summary, Error>,
) -> Result<(GateReport, bool), Error> {
    let begun = Instant::now();
    let summary = run(jobs, args.batch.limits.budget)?;
    let here = (!args.any_machine).then(machine);
    let mut is_interrupted = summary.interrupted;
    let mut again = Vec::new();
    loop {
        let found = compare(&summary, &again, baseline, here.as_deref());
        let left = args.batch.limits.budget.map(|budget| budget.saturating_sub(begun.elapsed()));
        if found.reruns.is_empty() || is_interrupted || left == Some(Duration::ZERO) {
            return Ok((found, is_interrupted));
        }
        note!("adding {} to reach a decision (round {})", many(found.reruns.len(), "run"), again.len() + 2);
        let round = run(jobs_of(plan, &found.reruns), left)?;
        is_interrupted = round.interrupted;
        // The rest of the budget may be too short for another run.
        if round.runs.is_empty() {
            return Ok((found, is_interrupted));
        }
        again.push(round);
    }
}

/// The jobs of these cells and seeds, in the order of the plan.
fn jobs_of(plan: &Plan, seeds: &BTreeSet<JobId>) -> Vec<Job> {
    let mut jobs = plan.jobs_in_order();
    jobs.retain(|job| plan.cell(*job).is_some_and(|cell| seeds.contains(&(cell.name.clone(), job.seed))));
    jobs
}

/// A path that is relative to the baseline's directory.
fn relative_to(baseline: &Path, path: &str) -> PathBuf {
    baseline.parent().unwrap_or(Path::new("")).join(path)
}

/// Runs one round in this process.
fn run(round: &Campaign<'_>, args: &GateArgs) -> Result<Summary, Error> {
    let interrupted = interrupt::flag(INTERRUPTED)?;
    let (_, summary) = round.run(&Display::new(args.plain), &interrupted)?;
    Ok(summary)
}

/// A new campaign with the jobs of one round, whose budget begins now.
fn round<'a>(
    catalog: &'a Catalog,
    plan: &'a Plan,
    text: &'a str,
    order: Vec<Job>,
    args: &GateArgs,
    budget: Option<Duration>,
) -> Campaign<'a> {
    let limits = Limits { fail_fast: FailFast::Never, ..campaign::within(plan, &args.batch.limits, budget) };
    let whole = campaign::new(catalog, plan, &args.batch.limits, &outputs_of(args));
    Campaign {
        text,
        order,
        limits,
        fresh: true,
        has_fixed_schedules: true,
        allows_hazards: args.yes,
        ..whole
    }
}

/// Plants bugs in all targets that have them. The cells keep their names, so they are compared with the same cells of
/// the baseline.
fn plant(catalog: &Catalog, plan: &mut Plan, bugs: &[String]) -> Result<(), Error> {
    for bug in bugs {
        let mut planted = false;
        for cell in &mut plan.cells {
            let info = catalog.infos().find(|info| info.name == cell.plan.target);
            if info.is_some_and(|info| info.bugs.iter().any(|known| known.name == bug)) {
                cell.plan.bugs.push(bug.clone());
                planted = true;
            }
        }
        if !planted {
            let targets: Vec<&str> = plan.cells.iter().map(|cell| cell.plan.target.as_str()).collect();
            let known = catalog
                .infos()
                .filter(|info| targets.contains(&info.name.as_str()))
                .flat_map(|info| info.bugs);
            let known = known.map(|bug| bug.name);
            return Err(Error::usage(unknown("planted bug", bug, known)));
        }
    }
    Ok(())
}

/// A baseline that does not fit the campaign is wrong usage; one that cannot be read is not.
fn as_usage(error: BaselineError) -> Error {
    match error {
        BaselineError::Record(error) => error.into(),
        _ => Error::usage_from(error),
    }
}
