//! `ordalia campaign`: runs a matrix of tests, or resumes it.

mod display;
mod summary;

use std::time::{Duration, Instant};

pub use display::Display;
use ordalia::Catalog;
use ordalia::campaign::{Campaign, read};
use ordalia_store::campaign::Limits;

use crate::args::CampaignArgs;
use crate::commands::interrupt;
use crate::exit::Outcome;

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
    let interrupted = interrupt::flag(INTERRUPTED)?;
    let (directory, summary) = campaign.run(&Display::new(args.output.display.plain), &interrupted)?;
    summary::print(&directory, &summary, args.output.display.json)?;
    Ok(Some(summary.verdict))
}
