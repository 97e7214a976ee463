//! The commands.

mod bench;
mod campaign;
mod check;
mod claims;
mod compare;
mod consent;
mod convert;
mod ctl;
mod doctor;
mod explain;
mod gate;
mod interrupt;
mod list;
mod manual;
mod mutants;
mod new;
mod node;
mod open;
mod proof;
mod report;
mod results;
mod run;
mod sim;
mod table;
mod target_check;
mod up;
mod verify;

use ordalia::Catalog;
use ordalia_store::record::history_file;

use crate::args::{Command, NewCommand, TargetCommand};
use crate::exit::Outcome;
use crate::view::waiting;

/// Executes a command.
pub fn execute(catalog: &Catalog, command: Command) -> Outcome {
    match command {
        Command::Run(args) => run::run(catalog, &args),
        Command::New(NewCommand::Target { name }) => new::target(catalog, &name),
        Command::Target(TargetCommand::Check { target, nodes }) => {
            target_check::check(catalog, &target, nodes)
        }
        Command::Explain { name } => explain::explain(catalog, &name),
        Command::Up(args) => up::up(catalog, &args),
        Command::Ctl(args) => ctl::ctl(catalog, &args),
        Command::Open(args) => open::open(catalog, &args),
        Command::Serve(args) => crate::serve::serve(&args),
        Command::Completions { shell } => manual::completions(catalog, shell),
        Command::Man { directory, markdown } => manual::man(catalog, directory.as_deref(), markdown),
        Command::Doctor => doctor::doctor(catalog),
        Command::Gate(args) => gate::gate(catalog, &args),
        Command::Campaign(args) => campaign::campaign(catalog, &args),
        Command::Results(args) => results::results(catalog, &args),
        Command::Mutants(args) => mutants::mutants(catalog, &args),
        Command::Sim(args) => sim::sim(catalog, &args),
        Command::Check(mut args) => {
            args.file = history_file(&args.file)?;
            check::check(catalog, &mut args)
        }
        Command::Verify(mut args) => {
            args.history = history_file(&args.history)?;
            waiting("verifying", || verify::verify(&args))
        }
        Command::Convert(mut args) => {
            args.input = history_file(&args.input)?;
            waiting("converting", || convert::convert(&args))
        }
        Command::Compare(args) => compare::compare(catalog, &args),
        Command::Report(args) => waiting("checking and drawing", || report::report(catalog, &args)),
        Command::List(args) => waiting("testing", || list::list(catalog, &args)),
        Command::Bench(args) => bench::bench(catalog, &args),
        Command::Node(args) => node::node(catalog, args),
    }
}
