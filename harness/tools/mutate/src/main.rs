//! Mutation testing for targets: generates mutants and counts how many the simulator detects.
//! See `harness/tools/mutate/README.md` for usage.
//!
//! | module | purpose |
//! |---|---|
//! | `find` | finds what can be changed in a source file |
//! | `plan`, `crates` | read which files are changed, and the tests for them |
//! | `schemata`, `workspace`, `compile` | write all mutants into a copy of the sources, and build it once |
//! | `sweep`, `work` | test the mutants |
//! | `results`, `page` | store the results, and write the page |
//! | `benchmark` | measures handwritten bugs, with the same build and the same sweeps |
//! | `progress` | prints messages |

mod args;
mod benchmark;
mod compile;
mod crates;
mod find;
mod page;
mod plan;
mod progress;
mod results;
mod schemata;
mod sweep;
mod work;
mod workspace;

use std::fs;
use std::process::ExitCode;

use anyhow::Context;
use args::Args;
use clap::Parser;
use page::{Summary, Totals};
use progress::say;

fn main() -> ExitCode {
    let args = match Args::try_parse() {
        Ok(args) => args,
        Err(error) => {
            let _ = error.print();
            return ExitCode::from(if error.use_stderr() { 254 } else { 0 });
        }
    };
    let outcome = if args.benchmark { benchmark::run(&args) } else { run(&args) };
    match outcome {
        Ok(is_enough) => ExitCode::from(u8::from(!is_enough)),
        Err(error) => {
            say(&format!("ordalia-mutate: {error:#}"));
            ExitCode::from(255)
        }
    }
}

/// Tests the mutants and reports the results. False if too few are killed.
fn run(args: &Args) -> anyhow::Result<bool> {
    let crates = crates::read(&args.paths)?;
    for krate in &crates {
        for unused in krate
            .plan
            .equivalent
            .iter()
            .chain(&krate.plan.missed)
            .filter(|reason| !krate.mutants().any(|(_, mutant)| reason.covers(mutant)))
        {
            say(&format!(
                "{}: no mutant in {} matches this entry: {}",
                plan::FILE,
                unused.file,
                unused.because
            ));
        }
    }
    let results = work::work(args, &crates)?;
    let summary = Summary::new(&crates, &results);
    if let Some(page) = &args.page {
        fs::write(page, summary.page()).with_context(|| format!("cannot write {}", page.display()))?;
    }
    let totals = summary.totals();
    let Totals { killed, equivalent, survived, unviable, waiting } = totals;
    say(&format!(
        "{killed} killed, {survived} survived ({:.1} % killed), {equivalent} equivalent, {unviable} not compiled, \
         {waiting} not tested",
        totals.percent()
    ));
    Ok(totals.percent() >= f64::from(args.at_least))
}
