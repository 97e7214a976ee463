//! `ordalia gate`: runs a campaign and compares it with a baseline, for continuous integration.

mod base;
mod machine;
mod outputs;
mod shard;
mod update;

use std::path::{Path, PathBuf};

use base::Base;
use machine::machine;
use ordalia::Catalog;
use ordalia::Error;
use ordalia::campaign::{Campaign, Rounds, declarations, read};
use ordalia_campaign::batch::TimeBudget;
use ordalia_campaign::gate::order::order;
use ordalia_campaign::gate::{Baseline, BaselineError, Expectations, GateIssue, GateReport};
use ordalia_campaign::{FailFast, Job, Limits, Plan, Summary};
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

/// Runs a campaign and compares it with its baseline or its base, or writes a new baseline.
pub fn gate(catalog: &Catalog, args: &GateArgs) -> Outcome {
    let budget = TimeBudget::new(args.batch.limits.budget);
    let mut expectations = Expectations { any_machine: args.any_machine, ..Expectations::default() };
    let mut file = args.campaign.clone();
    if let Some(path) = &args.baseline {
        if args.update {
            return update::update(catalog, path, args);
        }
        expectations.baseline = Baseline::read(path).map_err(as_usage)?;
        file.get_or_insert_with(|| relative_to(path, &expectations.baseline.campaign));
    }
    let file = file.expect("the arguments include a baseline or a campaign");
    let (mut plan, text) = read(catalog, &file)?;
    check_plan(&plan)?;
    if args.baseline.is_some() {
        expectations.baseline.adopt_names(&plan);
        let declared =
            plan.cells.iter().map(|cell| declarations(catalog, cell)).collect::<Result<Vec<_>, _>>()?;
        expectations.changed = expectations.baseline.changed_cells(&file, &plan, &declared);
    }
    let base = args.base.as_deref().map(Base::open).transpose()?;
    if let Some(base) = &base {
        base.add_cells(&mut plan)?;
        if let Some(path) = &args.baseline {
            // Only the base's own baseline shows which accepted regressions are new.
            let own = base.counterpart(path).ok().and_then(|path| Baseline::read(&path).ok());
            expectations
                .baseline
                .retain_regressions_since(&own.unwrap_or_else(|| expectations.baseline.clone()));
        }
        check_plan(&plan)?;
    }
    plant(catalog, &mut plan, &args.bugs)?;
    if let Some((base, command)) = base.as_ref().zip(args.base_build.as_ref())
        && let Err(why) = base.build(command)
    {
        let issues = vec![GateIssue::BaseFailed { cell: plan.name.clone(), why: format!("{why:#}") }];
        outputs::print(GateReport { issues, ..GateReport::default() }, &outputs_of(args))?;
        return Ok(Some(Verdict::Unknown));
    }

    let gate = Gate { plan: &plan, expectations: &expectations, machine: machine() };
    let campaign = Campaign {
        order: order(&plan, &expectations.baseline, 0, |cell| expectations.covers(cell)),
        fresh: args.batch.limits.fresh,
        timings: expectations.baseline.timings(),
        rounds: Some(&gate),
        ..new_campaign(catalog, &plan, &text, args, budget)
    };
    if !args.batch.is_local() {
        return shard::distribute(campaign, &file, &gate, args);
    }
    // A temporary checkout cannot be resumed.
    let interrupted = interrupt::flag(if base.is_some() { "stopping the gate" } else { INTERRUPTED })?;
    let (_, summary) = campaign.run(&Display::new(args.plain), &interrupted)?;
    let mut report = gate.compare(&summary);
    report
        .notes
        .extend(args.base.iter().map(|base| format!("the metrics before come from the base, {base}")));
    outputs::print(report, &outputs_of(args))?;
    Ok(summary.verdict_of_gate())
}

/// Adds rounds to a campaign until every cell is decided.
struct Gate<'a> {
    plan: &'a Plan,
    expectations: &'a Expectations,
    machine: String,
}

impl Gate<'_> {
    fn compare(&self, summary: &Summary) -> GateReport {
        self.expectations.compare(summary, &self.machine)
    }
}

impl Rounds for Gate<'_> {
    fn next_round(&self, summary: &Summary) -> Vec<Job> {
        let reruns = self.compare(summary).reruns;
        let round = next_round_number(summary);
        let jobs = order(self.plan, &self.expectations.baseline, round, |cell| reruns.contains(cell));
        if !jobs.is_empty() {
            note!("adding {} to reach a decision (round {})", many(jobs.len(), "run"), round + 1);
        }
        jobs
    }

    fn conclude(&self, summary: &mut Summary) {
        self.compare(summary).record_in(summary);
    }
}

fn next_round_number(summary: &Summary) -> u32 {
    summary.runs.iter().map(|run| run.round + 1).max().unwrap_or(0)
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

/// A path that is relative to the baseline's directory.
fn relative_to(baseline: &Path, path: &str) -> PathBuf {
    baseline.parent().unwrap_or(Path::new("")).join(path)
}

/// A campaign with all jobs of a plan, whose faults depend only on their seeds.
fn new_campaign<'a>(
    catalog: &'a Catalog,
    plan: &'a Plan,
    text: &'a str,
    args: &GateArgs,
    budget: TimeBudget,
) -> Campaign<'a> {
    let limits = Limits { fail_fast: FailFast::Never, ..campaign::within(plan, &args.batch.limits, budget) };
    let whole = campaign::new(catalog, plan, &args.batch.limits, &outputs_of(args));
    Campaign { text, limits, has_fixed_schedules: true, allows_hazards: args.yes, ..whole }
}

/// Plants bugs in all targets that have them. The cells keep their names, so they are compared with the same cells of
/// the baseline.
fn plant(catalog: &Catalog, plan: &mut Plan, bugs: &[String]) -> Result<(), Error> {
    for bug in bugs {
        let mut planted = false;
        for cell in plan.cells.iter_mut().filter(|cell| cell.base_of.is_none()) {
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

/// A baseline that is missing or has a conflict is wrong usage; one that cannot be read is not.
fn as_usage(error: BaselineError) -> Error {
    match error {
        BaselineError::Record(error) => error.into(),
        _ => Error::usage_from(error),
    }
}
