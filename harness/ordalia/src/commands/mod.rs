//! The commands.

mod bench;
mod campaign;
mod check;
mod claims;
mod compare;
mod convert;
mod doctor;
mod explain;
mod gate;
mod interrupt;
mod list;
mod mutants;
mod new;
mod node;
mod proof;
mod report;
mod results;
mod run;
mod sim;
mod table;
mod target_check;
mod verdict;
mod verify;

use ordalia_record::plain_or_compressed;

use crate::Catalog;
use crate::args::{Command, NewCommand, TargetCommand};
use crate::exit::Outcome;

/// Executes a command.
pub fn execute(catalog: &Catalog, command: Command) -> Outcome {
    match command {
        Command::Run(args) => run::run(catalog, &args),
        Command::New(NewCommand::Target { name }) => new::target(catalog, &name),
        Command::Target(TargetCommand::Check { target, nodes }) => {
            target_check::check(catalog, &target, nodes)
        }
        Command::Explain { name } => explain::explain(catalog, &name),
        Command::Doctor => doctor::doctor(catalog),
        Command::Gate(args) => gate::gate(catalog, &args),
        Command::Campaign(args) => campaign::campaign(catalog, &args),
        Command::Results(args) => results::results(&args),
        Command::Mutants(args) => mutants::mutants(catalog, &args),
        Command::Sim(args) => sim::sim(catalog, &args),
        Command::Check(mut args) => {
            args.file = plain_or_compressed(args.file);
            check::check(catalog, &mut args)
        }
        Command::Verify(mut args) => {
            args.history = plain_or_compressed(args.history);
            verify::verify(&args)
        }
        Command::Convert(mut args) => {
            args.input = plain_or_compressed(args.input);
            convert::convert(&args)
        }
        Command::Compare(args) => compare::compare(catalog, &args),
        Command::Report(args) => report::report(catalog, &args),
        Command::List(args) => list::list(catalog, &args),
        Command::Bench(args) => bench::bench(catalog, &args),
        Command::Node(args) => node::node(catalog, args),
    }
}
