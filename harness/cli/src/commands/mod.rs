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
mod merge;
mod mutants;
mod new;
mod node;
mod open;
mod proof;
mod report;
mod results;
mod run;
mod search;
mod shard;
mod shrink;
mod sim;
mod table;
mod target_check;
mod up;
mod verify;

use ordalia::Catalog;
use ordalia_runner::network::filter;
use ordalia_runner::placement::serve_agent;
use ordalia_store::record::{UNOPTIMISED_NOTE, history_file, is_optimised};

use crate::args::{Command, NewCommand, TargetCommand};
use crate::exit::Outcome;
use crate::streams::{note, raw_stdout};
use crate::view::waiting;

/// Executes a command.
pub fn execute(catalog: &Catalog, command: Command) -> Outcome {
    command.results_directory().into_iter().try_for_each(crate::storage::expect_directory)?;
    match command {
        Command::Run(args) => run::run(catalog, &args),
        Command::New(NewCommand::Target { from: Some(file), .. }) => new::section(catalog, &file),
        Command::New(NewCommand::Target { name, .. }) => new::target(catalog, &name.unwrap_or_default()),
        Command::Target(TargetCommand::Check { target, nodes, yes, hosts }) => {
            target_check::check(catalog, &target, nodes, &hosts, yes)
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
        Command::Merge(args) => merge::merge(catalog, &args),
        Command::Results(args) => results::results(catalog, &args),
        Command::Mutants(args) => mutants::mutants(catalog, &args),
        Command::Sim(args) => sim::sim(catalog, &args),
        Command::Search(args) => search::search(catalog, &args),
        Command::Shrink(args) => shrink::shrink(catalog, &args),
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
        Command::Agent { directory } => Ok(serve_agent(&directory, raw_stdout()?).map(|()| None)?),
        Command::Filter => Ok(filter::serve(raw_stdout()?).map(|()| None)?),
    }
}

/// Tells the user that the speed which a command reports is not that of an installed program.
fn note_if_unoptimised() {
    if !is_optimised() {
        note!("note: {UNOPTIMISED_NOTE}");
    }
}
