//! `ordalia results report`: checks a stored run again and rewrites its report.

use std::borrow::Cow;
use std::io::Write;

use ordalia::Catalog;
use ordalia::run::{info_of, judge_run};
use ordalia_checker::TestVerdict;
use ordalia_generator::{Workload, WorkloadSettings};
use ordalia_store::record::RunDirectory;
use serde::Serialize;

use crate::args::ReportArgs;
use crate::exit::Outcome;
use crate::interactive::InteractiveWorkload;
use crate::streams::{print_json, stdout, wrapped};

/// Checks a stored run and writes its report.
pub fn report(catalog: &Catalog, results: &std::path::Path, args: &ReportArgs) -> Outcome {
    if args.png && !cfg!(feature = "png") {
        return Err(ordalia::Error::not_built("--png", "png"));
    }
    // From the verdict to the page, nobody else may change the run.
    let in_results = results.join(&args.run);
    let run = if !args.run.exists() && in_results.exists() { &in_results } else { &args.run };
    let directory = RunDirectory::open(run)?.locked()?;
    let info = info_of(&directory)?;
    super::consent::ask_before_judging(&directory, &info.programs, args.yes)?;
    let settings = WorkloadSettings {
        seed: info.seed,
        threads: info.concurrency(),
        nodes: info.nodes,
        rate: info.rate(),
        shape: info.plan.load_shape(),
    };
    let workload: Box<dyn Workload> = if info.workload == InteractiveWorkload::NAME {
        Box::new(InteractiveWorkload)
    } else {
        catalog.find_workload(&info.workload)?.with_programs(&info.programs, &settings)
    };
    // By default the recorded limits apply, so the verdict stays the same.
    let budget = args.check_limits.overriding(info.plan.clone()).budget();
    let criteria = workload.criteria(info.plan.claim.as_deref(), &info.target.options);
    let verdict = judge_run(&directory, &criteria, &budget)?;
    show(catalog, &directory, &verdict, args.json)?;
    #[cfg(feature = "png")]
    if args.png {
        let plots = catalog.reporter(&directory).plots(&directory)?;
        crate::png::write(&plots, &directory.report())?;
    }
    Ok(Some(verdict.valid))
}

/// The JSON output for one run.
#[derive(Serialize)]
struct ShownRun<'a> {
    #[serde(flatten)]
    verdict: &'a TestVerdict,
    directory: Cow<'a, str>,
    /// The text that is printed without `--json`.
    summary: &'a str,
}

/// Writes the report and prints the verdict.
pub fn show(
    catalog: &Catalog,
    directory: &RunDirectory,
    verdict: &TestVerdict,
    json: bool,
) -> anyhow::Result<()> {
    let summary = catalog.reporter(directory).render_with_summary(directory)?;
    if json {
        return print_json(&ShownRun {
            verdict,
            directory: directory.root().to_string_lossy(),
            summary: &summary,
        });
    }
    Ok(write!(stdout(), "{}", wrapped(&summary))?)
}
