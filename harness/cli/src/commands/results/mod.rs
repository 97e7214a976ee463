//! `ordalia results`: lists, shows, compares, merges and removes stored runs.

mod diff;
mod gc;
mod list;
pub(super) mod merge;
mod open;
mod rm;
mod show;

use crate::args::{ResultsArgs, ResultsCommand};
use crate::exit::Outcome;
use crate::view::waiting;

/// Executes a subcommand of `results`.
pub fn results(catalog: &ordalia::Catalog, args: &ResultsArgs) -> Outcome {
    let results = &args.results;
    match &args.what {
        ResultsCommand::List(args) => list::list(results, args),
        ResultsCommand::Show(args) => show::show(catalog, results, args),
        ResultsCommand::Diff(args) => diff::diff(results, args),
        ResultsCommand::Open(args) => open::open(catalog, results, args),
        ResultsCommand::Serve(args) => crate::serve::serve(results, args),
        ResultsCommand::Report(args) => waiting("checking the run and rendering the report", || {
            super::report::report(catalog, results, args)
        }),
        ResultsCommand::Merge(args) => merge::merge(catalog, results, args),
        ResultsCommand::Rm(args) => rm::rm(results, args),
        ResultsCommand::Gc(args) => gc::gc(results, args),
    }
}
