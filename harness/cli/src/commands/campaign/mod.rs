//! `ordalia campaign`: runs a matrix of tests, or resumes it: here, as one shard, or through a scheduler.

mod display;
mod submit;
mod summary;

use std::path::Path;
use std::time::{Duration, Instant};

pub use display::Display;
use ordalia::campaign::{Campaign, read};
use ordalia::shard::{Assignment, Worker};
use ordalia::{Catalog, Failure};
use ordalia_campaign::shard::{Shard, Shards};
use ordalia_campaign::{CampaignSettings, Division, Limits};
use ordalia_checker::Verdict;

use crate::args::{CampaignArgs, On};
use crate::commands::shard::print_note;
use crate::commands::{interrupt, shard};
use crate::exit::Outcome;
use crate::view::waiting;

/// What happens when a campaign is interrupted.
pub const INTERRUPTED: &str = "stopping the campaign; run the same command to resume it";

/// Runs a campaign, or resumes it.
pub fn campaign(catalog: &Catalog, args: &CampaignArgs) -> Outcome {
    let (plan, text) = read(catalog, &args.file)?;
    let budget = args.time.or(plan.budget);
    let limits = Limits {
        jobs: args.jobs.or(plan.jobs),
        real_jobs: args.real_jobs.map_or(plan.real_jobs, usize::from),
        stop_early: args.stop_early.unwrap_or(plan.stop_early),
        deadline: budget.map(|budget| Instant::now() + budget),
        reserve: budget.map_or(Duration::ZERO, |budget| plan.reserve(budget)),
    };
    let campaign = Campaign {
        catalog,
        plan: &plan,
        text: &text,
        order: plan.jobs_in_order(),
        limits,
        results: args.output.results.clone(),
        check_time: args.budget.check_time,
        check_memory: args.budget.check_memory,
        shrink: args.shrink.then_some(args.shrink_time),
        fresh: args.fresh,
    };
    match (args.shard, args.on) {
        (Some(own), _) => run_shard(campaign, own, args),
        (None, On::Local) if args.print => Err(Failure::usage("--print needs --on slurm or --on kubernetes")),
        (None, On::Local) => run_here(&campaign, args),
        (None, On::Slurm) => submit::on_slurm(&campaign, args),
        (None, On::Kubernetes) => submit::on_kubernetes(&campaign, args),
    }
}

fn run_here(campaign: &Campaign<'_>, args: &CampaignArgs) -> Outcome {
    let interrupted = interrupt::flag(INTERRUPTED)?;
    let (directory, summary) = campaign.run(&Display::new(args.output.display.plain), &interrupted)?;
    summary::print(&directory, &summary, args.output.display.json)?;
    Ok(Some(summary.verdict))
}

fn run_shard(mut campaign: Campaign<'_>, own: Shard, args: &CampaignArgs) -> Outcome {
    shard::check_count(own.count(), campaign.plan.job_count(), "run")?;
    let assignment =
        Assignment { submission: args.submission.clone(), ..shard::assignment(own, &campaign.results)? };
    let division = Division::of_campaign(campaign.plan);
    campaign.order.retain(|job| division.has(own, *job));
    campaign.results.clone_from(&assignment.destination.local);
    let worker = Worker::begin(&assignment, campaign.definition(own.count())?, !args.fresh)?;
    let interrupted = interrupt::flag(INTERRUPTED)?;
    let worked = campaign.run_shard(&worker, 0, &Display::new(args.output.display.plain), &interrupted)?;
    let published = campaign.publish(worker, &[worked], None, &print_note)?;
    shard::print(own, published.verdict(), &published, "run")?;
    // A scheduler takes every other status than 0 for a crash, and would run the shard again.
    let is_done_for_scheduler = assignment.submission.is_some() && !published.interrupted;
    Ok((!is_done_for_scheduler).then(|| published.verdict()))
}

/// Merges the shards of a campaign, and prints its summary.
pub fn merge(
    catalog: &Catalog,
    shards: (&Shards, &CampaignSettings),
    results: &Path,
    json: bool,
) -> Result<Verdict, Failure> {
    let merged = waiting("merging", || {
        ordalia::campaign::merge(catalog, shards, Division::of_campaign, results, &print_note)
    })?;
    summary::print(&merged.directory, &merged.summary, json)?;
    Ok(merged.summary.verdict)
}
