//! `ordalia report`: checks a stored run again and rewrites its report.

use std::io::Write;

use ordalia_checker::TestVerdict;
use ordalia_generator::WorkloadSettings;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{RunFolder, RunInfo, judge_folder};

use crate::Catalog;
use crate::args::ReportArgs;
use crate::by_hand::ByHand;
use crate::commands::verdict::print_json;
use crate::exit::Outcome;
use crate::streams::{stdout, wrapped};
use crate::test::{info_of, plan_of};

/// Checks a stored run and writes its report.
pub fn report(catalog: &Catalog, args: &ReportArgs) -> Outcome {
    // From the verdict to the page, nobody else may change the run.
    let folder = RunFolder::open(&args.run)?.locked()?;
    let info = info_of(&folder)?;
    let RunInfo { seed, concurrency: threads, nodes, rate, .. } = info;
    let settings = WorkloadSettings { seed, threads, nodes, rate, ..WorkloadSettings::default() };
    let workload = if info.workload == ByHand::NAME {
        Box::new(ByHand)
    } else {
        (catalog.find_workload(&info.workload)?.make)(&settings)
    };
    // By default the recorded limits apply, so the verdict stays the same.
    let plan = plan_of(&info);
    let check_time = args.budget.check_time.or(plan.check_time);
    let check_memory = args.budget.check_memory.or(plan.check_memory);
    let budget = TestPlan { check_time, check_memory, ..plan }.budget();
    let verdict = judge_folder(&folder, &workload.checkers_for(&info.target.options), &budget)?;
    show(catalog, &folder, &verdict, args.json)?;
    if args.png {
        catalog.reporter(&folder).draw_png(&folder)?;
    }
    Ok(Some(verdict.valid))
}

/// Writes the report and prints the verdict.
pub fn show(catalog: &Catalog, folder: &RunFolder, verdict: &TestVerdict, json: bool) -> anyhow::Result<()> {
    catalog.draw(folder)?;
    if json {
        return print_json(verdict);
    }
    Ok(write!(stdout(), "{}", wrapped(&catalog.reporter(folder).summary(folder)))?)
}
