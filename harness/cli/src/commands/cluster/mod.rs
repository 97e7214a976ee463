//! `ordalia cluster`: starts a long-running cluster and controls it interactively.

mod act;
mod up;

use ordalia::Catalog;

use crate::args::{ClusterArgs, ClusterCommand, UpArgs};
use crate::exit::Outcome;

/// Executes a subcommand of `cluster`.
pub fn cluster(catalog: &Catalog, args: ClusterArgs) -> Outcome {
    match args.command {
        ClusterCommand::Up(up) => up::up(catalog, &UpArgs { results: args.results, ..up }),
        ClusterCommand::Action(action) => act::act(catalog, &args.results, &action),
    }
}
