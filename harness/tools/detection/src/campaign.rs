//! Runs the campaign of a measurement.

use std::time::Duration;

use ordalia::campaign::Campaign;
use ordalia::{Catalog, Error};
use ordalia_campaign::batch::TimeBudget;
use ordalia_campaign::{CampaignObserver, Limits, Plan, Summary};
use tokio::sync::watch;

use crate::args::CampaignArgs;

/// Prints the campaign's notes, and no progress.
struct NotePrinter;

impl CampaignObserver for NotePrinter {
    fn note(&self, text: &str) {
        eprintln!("{text}");
    }
}

/// Runs every job of a plan, without storing the runs.
pub fn run(catalog: &Catalog, plan: &Plan, args: &CampaignArgs) -> Result<Summary, Error> {
    let campaign = Campaign {
        catalog,
        plan,
        text: "",
        order: plan.jobs_in_order(),
        limits: Limits {
            jobs: args.jobs(),
            real_jobs: 1,
            fail_fast: plan.fail_fast,
            budget: TimeBudget::new(None),
            reserve: Duration::ZERO,
        },
        results: args.results.clone(),
        check_time: None,
        check_memory: None,
        shrink: None,
        fresh: args.fresh,
        is_unchanged: false,
        timings: Default::default(),
        has_fixed_schedules: false,
        stores_simulated: false,
        allows_hazards: false,
        rounds: None,
    };
    let (_sender, never_interrupted) = watch::channel(false);
    let (_, summary) = campaign.run(&NotePrinter, &never_interrupted)?;
    Ok(summary)
}
