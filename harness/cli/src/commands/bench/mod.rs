//! `ordalia bench`: measures Ordalia's own tests. `compare --by` measures the speed of a target.

mod bugs;

use ordalia::Catalog;

use crate::args::BenchCommand;
use crate::exit::Outcome;

/// Runs a benchmark, and prints its table.
pub fn bench(catalog: &Catalog, command: &BenchCommand) -> Outcome {
    match command {
        BenchCommand::Bugs(args) => bugs::bench(catalog, args),
        BenchCommand::Claims(args) => super::claims::bench(catalog, args),
    }
}
