//! Runs the campaign of a measurement.

use std::time::Duration;

use ordalia::campaign::Campaign;
use ordalia::{Catalog, Error};
use ordalia_campaign::{CampaignObserver, Cell, Job, JobResult, Limits, Plan, Summary};
use tokio::sync::watch;

use crate::args::CampaignArgs;

/// Prints the campaign's notes, and no progress.
struct NotePrinter;

impl CampaignObserver for NotePrinter {
    fn note(&self, text: &str) {
        eprintln!("{text}");
    }

    fn begun(&self, _: &Cell, _: Job) {}

    fn done(&self, _: &Cell, _: Job, _: &JobResult) {}

    fn interrupted(&self, _: &Cell, _: Job) {}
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
            deadline: None,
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
    };
    let (_sender, never_interrupted) = watch::channel(false);
    let (_, summary) = campaign.run(&NotePrinter, &never_interrupted)?;
    Ok(summary)
}
