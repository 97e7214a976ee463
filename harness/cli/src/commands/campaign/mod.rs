//! `ordalia campaign`: runs a matrix of tests, or resumes it: here, as one shard, or through a scheduler.

mod display;
mod matrix;
mod summary;

use std::path::Path;
use std::time::Duration;

pub use display::Display;
use ordalia::campaign::{Campaign, read};
use ordalia::shard::{Assignment, Worker};
use ordalia::{Catalog, Error};
use ordalia_campaign::batch::TimeBudget;
use ordalia_campaign::shard::Shards;
use ordalia_campaign::{CampaignDirectory, CampaignSettings, Limits, Plan, ShardAllocation, Summary};
pub use summary::print as print_summary;

use crate::args::{BatchArgs, CampaignArgs, LimitArgs, SeedChoice};
use crate::commands::batch::{self, BatchSize, BundledFile, Outputs, Submitter, print_note};
use crate::commands::{consent, interrupt};
use crate::exit::Outcome;
use crate::view::waiting;

/// What happens when a campaign is interrupted.
pub const INTERRUPTED: &str = "stopping the campaign; to continue, rerun the command with --resume";

/// Runs the campaign of a file, or resumes it.
pub fn campaign(catalog: &Catalog, args: &CampaignArgs) -> Outcome {
    let (mut plan, text) = read(catalog, &args.file)?;
    if let Some(choice) = &args.seeds {
        replace_seeds(&mut plan, choice, &args.batch)?;
    }
    let outputs = Outputs::new(&args.batch, &args.output);
    let mut campaign = Campaign {
        text: &text,
        check_time: args.check_limits.check_time,
        check_memory: args.check_limits.check_memory,
        shrink: args.shrink.then_some(args.shrink_time),
        ..new(catalog, &plan, &args.batch.limits, &outputs)
    };
    campaign.allows_hazards = consent::consents_to(&campaign.hazards(), args.yes)?;
    campaign.limits.real_jobs = args.real_jobs.map_or(plan.real_jobs, usize::from);
    campaign.limits.fail_fast = args.fail_fast.unwrap_or(plan.fail_fast);

    if !args.batch.is_local() {
        return distribute(campaign, &args.batch, &outputs, vec![carried(&args.file, &plan, &text)]);
    }
    let (directory, summary) = run_here(&campaign, &outputs)?;
    summary::print(&directory, &summary, outputs.json)?;
    Ok(Some(summary.verdict))
}

/// Gives every cell the seeds from the command line.
fn replace_seeds(plan: &mut Plan, choice: &SeedChoice, batch: &BatchArgs) -> Result<(), Error> {
    if *choice == SeedChoice::Random && (!batch.is_local() || batch.limits.resume) {
        return Err(Error::usage(
            "--seeds random differs in every process, so shards and --resume need a range, for example one from the number of the CI run",
        ));
    }
    let first = u64::from(rand::random::<u32>());
    for cell in &mut plan.cells {
        cell.plan.seeds = match choice {
            SeedChoice::Range(seeds) => seeds.clone(),
            SeedChoice::Random if cell.plan.seeds.open_start().is_some() => first..u64::MAX,
            SeedChoice::Random => first..first + cell.plan.seeds.len(),
        }
        .into();
    }
    if *choice == SeedChoice::Random {
        print_note(&format!("the seeds start at {first}"));
    }
    let jobs = plan.cells.iter().map(|cell| cell.planned_seeds().len()).fold(0, u64::saturating_add);
    if jobs > Plan::MAX_JOBS {
        return Err(Error::usage(format!(
            "--seeds: expected at most {} runs in all cells, found {jobs}",
            Plan::MAX_JOBS
        )));
    }
    Ok(())
}

/// A campaign with all jobs of a plan, whose budget begins now. The flags override the limits of the plan.
pub fn new<'a>(catalog: &'a Catalog, plan: &'a Plan, limits: &LimitArgs, outputs: &Outputs) -> Campaign<'a> {
    Campaign {
        catalog,
        plan,
        text: "",
        order: plan.jobs_in_order(),
        limits: within(plan, limits, TimeBudget::new(limits.budget.or(plan.budget))),
        results: crate::storage::local(&outputs.results).to_owned(),
        check_time: None,
        check_memory: None,
        shrink: None,
        fresh: limits.fresh,
        is_unchanged: limits.resume,
        timings: Default::default(),
        has_fixed_schedules: false,
        stores_simulated: true,
        allows_hazards: false,
        rounds: None,
    }
}

/// The limits for running a plan within a budget.
pub fn within(plan: &Plan, limits: &LimitArgs, budget: TimeBudget) -> Limits {
    Limits {
        jobs: limits.jobs_or(plan.jobs),
        real_jobs: plan.real_jobs,
        fail_fast: plan.fail_fast,
        budget,
        reserve: budget.limit.map_or(Duration::ZERO, |budget| plan.reserve(budget)),
    }
}

/// The file of a campaign, for workers that cannot read it. The name of the copy gives the campaign its default name.
pub fn carried(file: &Path, plan: &Plan, text: &str) -> BundledFile {
    BundledFile {
        path: file.display().to_string(),
        name: format!("{}.toml", plan.name),
        text: text.to_owned(),
    }
}

/// Runs a campaign in this process, and writes its JUnit report.
pub fn run_here(campaign: &Campaign<'_>, outputs: &Outputs) -> Result<(CampaignDirectory, Summary), Error> {
    crate::storage::expect_directory(&outputs.results)?;
    let interrupted = interrupt::flag(INTERRUPTED)?;
    let (directory, summary) = campaign.run(&Display::new(outputs.plain), &interrupted)?;
    outputs.write_junit(|| summary.test_cases())?;
    Ok((directory, summary))
}

/// Refuses a range of seeds without an end, for a use that needs to know all seeds in advance.
fn expect_closed_ranges(plan: &Plan, purpose: &str) -> Result<(), Error> {
    let Some(cell) = plan.open_cell() else { return Ok(()) };
    Err(Error::usage(format!(
        "{}: expected a bounded seed range for {purpose}, such as \"0..100\"",
        cell.name
    )))
}

/// Runs one shard of a campaign, or submits all of them.
pub fn distribute(
    campaign: Campaign<'_>,
    args: &BatchArgs,
    outputs: &Outputs,
    files: Vec<BundledFile>,
) -> Outcome {
    expect_closed_ranges(campaign.plan, "shards")?;
    let size = BatchSize { count: campaign.plan.job_count(), unit: "run" };
    if let Some(assignment) = batch::assignment(args, outputs, size)? {
        return run_shard(campaign, &assignment, outputs);
    }
    let Some(on) = args.on else { return Ok(None) };
    let define = |shards| campaign.definition(shards);
    let submitter = Submitter {
        schedulers: campaign.plan.schedulers.clone(),
        files,
        has_job_for_each_cpu: campaign.plan.jobs.is_none(),
        ..Submitter::new(campaign.catalog, args, outputs, size, &define)
    };
    submitter.submit(on)
}

fn run_shard(mut campaign: Campaign<'_>, assignment: &Assignment, outputs: &Outputs) -> Outcome {
    let division = ShardAllocation::for_campaign(campaign.plan);
    campaign.order.retain(|job| division.has(assignment.shard, *job));
    let worker = Worker::begin(assignment, campaign.definition(assignment.shard.count())?)?;
    let interrupted = interrupt::flag(INTERRUPTED)?;
    let worked = campaign.run_shard(&worker, &Display::new(outputs.plain), &interrupted)?;
    let published = campaign.publish(worker, &worked, None, &print_note)?;
    batch::conclude_shard(assignment, &published, "run")
}

/// Merges the shards of a campaign, and prints its summary.
pub fn merge(catalog: &Catalog, shards: &Shards, settings: &CampaignSettings, outputs: &Outputs) -> Outcome {
    let merged = waiting("merging", || {
        ordalia::campaign::merge(catalog, (shards, settings), None, &outputs.results, &print_note)
    })?;
    summary::print(&merged.directory, &merged.summary, outputs.json)?;
    outputs.write_junit(|| merged.summary.test_cases())?;
    Ok(Some(merged.summary.verdict))
}
