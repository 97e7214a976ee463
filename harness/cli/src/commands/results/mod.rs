//! `ordalia results`: lists, shows, compares and removes stored runs.

mod diff;
mod gc;
mod list;
mod rm;
mod show;

use crate::args::{ResultsArgs, ResultsCommand};
use crate::exit::Outcome;

/// Executes a subcommand of `results`.
pub fn results(catalog: &ordalia::Catalog, args: &ResultsArgs) -> Outcome {
    let results = &args.results;
    match &args.what {
        ResultsCommand::List(args) => list::list(results, args),
        ResultsCommand::Show(args) => show::show(catalog, results, args),
        ResultsCommand::Rm(args) => rm::rm(results, args),
        ResultsCommand::Gc(args) => gc::gc(results, args),
        ResultsCommand::Diff(args) => diff::diff(results, args),
    }
}
