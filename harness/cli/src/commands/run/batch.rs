//! `ordalia run --seeds`: runs the same test with several seeds, as a campaign with one cell.

use std::io::Write;
use std::ops::Range;

use ordalia::campaign::Campaign;
use ordalia::run::RealTest;
use ordalia::{Catalog, Error};
use ordalia_campaign::{Cell, FailFast, Plan};
use ordalia_checker::Verdict;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::RunDirectory;

use crate::args::RunArgs;
use crate::commands::batch::Outputs;
use crate::commands::{campaign, shrink};
use crate::exit::Outcome;
use crate::streams::{stdout, wrapped};

/// Runs the test of `first` with each seed. The runs pool their evidence.
pub(super) fn run(catalog: &Catalog, args: &RunArgs, first: &RealTest, seeds: Range<u64>) -> Outcome {
    let common = &args.common;
    if !common.batch.is_local() && common.seeds.is_none() {
        return Err(Error::usage("--shard and --on divide a range of seeds, so they require --seeds"));
    }
    let plan = campaign_plan(args, first, seeds)?;
    let outputs = Outputs::new(&common.batch, &common.output);
    let campaign = Campaign {
        allows_hazards: first.settings().allows_hazards,
        ..campaign::new(catalog, &plan, &common.batch.limits, &outputs)
    };
    if !common.batch.is_local() {
        return campaign::distribute(campaign, &common.batch, &outputs, Vec::new());
    }

    let (directory, summary) = campaign::run_here(&campaign, &outputs)?;
    let mut findings = summary.cells.iter().flat_map(|cell| &cell.findings);
    let worst = findings.find(|finding| finding.verdict == summary.verdict);
    let worst_run = worst.and_then(|finding| finding.first.directory.as_ref());
    let worst_run = worst_run.and_then(|run| RunDirectory::open(&outputs.results.join(run)).ok());
    if !outputs.json
        && let Some(run) = &worst_run
    {
        writeln!(stdout(), "{}", wrapped(&catalog.reporter(run).render_with_summary(run)?))?;
    }
    campaign::print_summary(&directory, &summary, outputs.json)?;
    if summary.verdict == Verdict::Invalid
        && let Some(run) = worst_run
    {
        shrink::follow_finding(catalog, &run, common, &args.processes)?;
    }
    Ok(Some(summary.verdict))
}

fn campaign_plan(args: &RunArgs, first: &RealTest, seeds: Range<u64>) -> Result<Plan, Error> {
    let test = TestPlan { seeds: seeds.into(), ..first.given().clone() };
    let name = format!("{} {}", first.settings().plan.engine(), test.target_words());
    let plan = Plan {
        // Parallel tests disturb each other's timing, so they must be requested.
        real_jobs: first.jobs(args.common.batch.limits.jobs().or(Some(1)))?,
        fail_fast: if args.common.no_fail_fast { FailFast::Never } else { FailFast::Unknown },
        ..Plan::new("run", vec![Cell::new(&name, test)])
    };
    Ok(plan)
}
