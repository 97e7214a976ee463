//! The commands.

mod batch;
mod campaign;
mod check;
mod claims;
mod cluster;
mod compare;
mod consent;
mod convert;
mod doctor;
mod explain;
mod gate;
mod interrupt;
mod list;
mod manual;
mod new;
mod node;
mod report;
mod results;
mod run;
mod search;
mod shrink;
mod sim;
mod table;
mod target_check;
mod verify;

use ordalia::{Catalog, Error, TestPlan};
use ordalia_runner::ControllerLog;
use ordalia_runner::network::filter;
use ordalia_runner::placement::serve_agent;
use ordalia_store::record::{UNOPTIMISED_NOTE, history_file, is_optimised};

use crate::args::{
    Command, CommonArgs, HistoryCommand, ManualCommand, RunArgs, SearchArgs, TargetCommand, check_seed_count,
};
use crate::exit::Outcome;
use crate::streams::{note, raw_stdout};
use crate::view::waiting;

/// Executes a command.
pub fn execute(catalog: &Catalog, mut command: Command) -> Outcome {
    if let Some(results) = command.results_directory() {
        crate::storage::expect_directory(results)?;
    }
    if let Command::Run(RunArgs { common, processes, .. })
    | Command::Search(SearchArgs { common, processes, .. }) = &mut command
        && processes.verbose
    {
        // The live display would draw over the log.
        common.output.display.plain = true;
        ControllerLog::echo_to_stderr();
    }
    // `results list` names a run by its path within the results.
    if let Command::Run(RunArgs { replay: Some(run), common, .. }) = &mut command
        && !run.exists()
        && common.output.results.join(&*run).exists()
    {
        *run = common.output.results.join(&*run);
    }
    match command {
        Command::Run(args) if args.plan().is_simulated() => sim::sim(catalog, &args.into_sim()?),
        Command::Search(args) if args.plan().is_simulated() => sim::sim(catalog, &args.into_sim()?),
        Command::Run(args) => {
            check_used(catalog, &args.common, &args.plan(), false)?;
            args.common.check_shrink_time()?;
            run::run(catalog, &args)
        }
        Command::Search(args) => {
            check_used(catalog, &args.common, &args.plan(), true)?;
            search::search(catalog, &args)
        }
        Command::Sim(args) => sim::sim(catalog, &args),
        Command::Shrink(args) => shrink::shrink(catalog, &args),
        Command::Verify(args) => verify::verify(catalog, &args),
        Command::Campaign(args) => campaign::campaign(catalog, &args),
        Command::Gate(args) => gate::gate(catalog, &args),
        Command::Compare(args) => compare::compare(catalog, &args),
        Command::Target(TargetCommand::New { from: Some(file), .. }) => new::section(catalog, &file),
        Command::Target(TargetCommand::New { name, .. }) => new::target(catalog, &name.unwrap_or_default()),
        Command::Target(TargetCommand::Check { target, load, yes, hosts }) => {
            target_check::check(catalog, &target, &load, &hosts, yes)
        }
        Command::Doctor => doctor::doctor(catalog),
        Command::Cluster(args) => cluster::cluster(catalog, args),
        Command::Check(mut args) => {
            args.file = history_file(&args.file)?;
            check::check(catalog, args)
        }
        Command::History(HistoryCommand::Convert(mut args)) => {
            args.input = history_file(&args.input)?;
            waiting("converting", || convert::convert(&args))
        }
        Command::History(HistoryCommand::Verify(mut args)) => {
            args.history = history_file(&args.history)?;
            waiting("verifying", || check::verify(args))
        }
        Command::Results(args) => results::results(catalog, &args),
        Command::Explain { name } => explain::explain(catalog, &name),
        Command::List(args) => waiting("testing", || list::list(catalog, &args)),
        Command::Manual(ManualCommand::Man { directory }) => manual::man(catalog, directory.as_deref()),
        Command::Manual(ManualCommand::Schema { file }) => manual::schema(catalog, file),
        Command::Manual(ManualCommand::Markdown) => manual::markdown(catalog),
        Command::Manual(ManualCommand::Completions { shell }) => manual::completions(catalog, shell),
        Command::Node(args) => node::node(catalog, args),
        Command::Agent { directory } => Ok(serve_agent(&directory, raw_stdout()?).map(|()| None)?),
        Command::Filter => Ok(filter::serve(raw_stdout()?).map(|()| None)?),
        Command::Engine => Ok(ordalia::deterministic::serve_engine().map(|()| None)?),
        Command::Guest => ordalia::guest::serve_guest(catalog).map(|()| None),
    }
}

/// Rejects the settings that would have no effect on real tests, and too many seeds.
fn check_used(
    catalog: &Catalog,
    common: &CommonArgs,
    plan: &TestPlan,
    varies_workload: bool,
) -> Result<(), Error> {
    catalog.check_used(plan, varies_workload)?;
    check_seed_count(common.seeds.as_ref())
}

/// Warns that the reported speed is not representative of an installed binary.
fn note_if_unoptimised() {
    if !is_optimised() {
        note!("note: {UNOPTIMISED_NOTE}");
    }
}
