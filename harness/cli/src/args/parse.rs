//! Parses the command line, including the options of the targets in the catalog.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::Path;

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Args, CommandFactory, FromArgMatches};
use ordalia::Catalog;
use ordalia::catalog::{RunnableTarget, SystemEntry};
use ordalia::run::info_of;
use ordalia_history::verdict::text::printable;
use ordalia_node::TargetDeclaration;
use ordalia_store::plan::{Engine, TestPlan};
use ordalia_store::record::RunDirectory;

use super::examples::with_examples;
use super::settings::fit_to_engine;
use super::{CheckArgs, Cli, Command, VerifyFixArgs};

/// The commands that take the options of targets, each as its words.
const WITH_OPTIONS: [&[&str]; 7] =
    [&["run"], &["search"], &["sim"], &["verify"], &["cluster", "up"], &["target", "check"], &["node"]];

/// The commands that test the first target of the catalog if none is given.
const WITH_DEFAULT: [&[&str]; 4] = [&["run"], &["search"], &["sim"], &["cluster", "up"]];

/// The flags whose values may look like a target file.
const NAME_OTHER_FILES: [&str; 5] =
    ["--schedule", "--program", "--ensemble", "--hosts-file", "--scheduler-file"];

/// Parses the command line.
///
/// # Errors
/// Fails if the command line is invalid or requests help.
pub fn parse(catalog: &Catalog, words: impl IntoIterator<Item = OsString>) -> Result<Command, clap::Error> {
    let words = super::maelstrom::translate(words.into_iter().collect());
    let file = file_among(catalog, &words)?.or_else(|| file_of_run(catalog, &words));
    let catalog = &file.iter().cloned().fold(catalog.clone(), Catalog::system);
    // A target and a workload may have the same name, but the target comes first.
    let named = words.iter().skip(2).find_map(|word| catalog.infos().find(|info| **word == *info.name));
    let mut parser = parser(catalog, file.as_ref().map(|file| file.info()).or(named))?;
    if words.iter().any(|word| word == "-h") {
        parser = super::short_help::shorten(parser);
    }
    if let Some(word) = words.get(1).and_then(|word| word.to_str()) {
        refuse_nested_command(&parser, word)?;
    }
    let matches = parser.try_get_matches_from(words)?;
    let mut command = Cli::from_arg_matches(&matches)?.command;
    if let (Some((_, matches)), Some(options)) = (matches.subcommand(), command.target_options()) {
        *options = given(catalog, matches.subcommand().map_or(matches, |(_, inner)| inner));
    }
    Ok(command)
}

/// Fails with the whole name of a command if only its second word was given, as in `open` for `results open`.
fn refuse_nested_command(parser: &clap::Command, word: &str) -> Result<(), clap::Error> {
    if word == "help" || parser.find_subcommand(word).is_some() {
        return Ok(());
    }
    let Some(parent) = parser.get_subcommands().find(|parent| parent.find_subcommand(word).is_some()) else {
        return Ok(());
    };
    let why = format!("unknown command {word:?}; did you mean `{} {word}`?\n", parent.get_name());
    Err(clap::Error::raw(ErrorKind::InvalidSubcommand, why))
}

/// Parses a correct `check` or `filter`, or `--version`, in a small part of the time that the definition of all commands takes. `None` for
/// all other command lines, which need [`parse`].
pub fn parse_without_targets(catalog: &Catalog, words: &[OsString]) -> Option<Result<Command, clap::Error>> {
    match words.get(1)?.to_str()? {
        "check" => {
            let matches =
                CheckArgs::augment_args(clap::Command::new("check")).try_get_matches_from(&words[1..]);
            Some(CheckArgs::from_arg_matches(&matches.ok()?).map(Command::Check))
        }
        // A container that has been restarted has no faults until its filter runs.
        "filter" if words.len() == 2 => Some(Ok(Command::Filter)),
        ordalia::deterministic::ENGINE_COMMAND if words.len() == 2 => Some(Ok(Command::Engine)),
        "--version" | "-V" => {
            let parser = clap::Command::new(catalog.program().to_owned()).version(env!("CARGO_PKG_VERSION"));
            parser.try_get_matches_from(words).err().map(Err)
        }
        _ => None,
    }
}

/// The definition of the command line. Its help lists the options of only one target.
///
/// # Errors
/// Fails if an option of a target has the name of a flag.
pub fn parser(catalog: &Catalog, target: Option<&TargetDeclaration>) -> Result<clap::Command, clap::Error> {
    let mut parser = with_examples(catalog, Cli::command().name(catalog.program().to_owned()), "");
    parser = super::groups::with_groups(parser);
    for path in WITH_OPTIONS {
        check_options(catalog, &parser, path)?;
        parser = change_command(parser, path, &|command| with_target_options(catalog, target, command));
    }
    for path in WITH_DEFAULT {
        let default = |target: Arg| target.required(false).default_value(catalog.default_target().to_owned());
        parser = change_command(parser, path, &|command| command.mut_arg("target", default));
    }
    for name in ["run", "search"] {
        parser = parser.mut_subcommand(name, |command| fit_to_engine(command, Engine::Native));
    }
    parser = parser.mut_subcommand("sim", |command| fit_to_engine(command, Engine::Sim));
    for name in ["search", "shrink"] {
        parser = parser.mut_subcommand(name, super::batch::with_real_limits);
    }
    parser = parser.mut_subcommand("search", super::search::with_randomized_defaults);
    let jobs = "Number of seeds to run in parallel [default: 1, or the number of CPUs in the simulator]";
    parser = parser.mut_subcommand("compare", |command| command.mut_arg("jobs", |flag| flag.help(jobs)));
    let fail_fast = "Stop shortly after the first violation, and skip the remaining seeds [default]";
    parser = parser.mut_subcommand("run", |command| {
        command
            .mut_arg("fail-fast", |flag| flag.help(fail_fast))
            .mut_arg("jobs", |flag| flag.help("Number of tests to run in parallel [default: 1]"))
    });
    Ok(parser.mut_subcommand("sim", super::sim::with_sweep_defaults))
}

/// Changes the subcommand with these words.
fn change_command(
    command: clap::Command,
    path: &[&str],
    change: &dyn Fn(clap::Command) -> clap::Command,
) -> clap::Command {
    match path.split_first() {
        Some((name, rest)) => command.mut_subcommand(name, |inner| change_command(inner, rest, change)),
        None => change(command),
    }
}

/// The target file of a command, whose options the parser must know.
fn file_among(catalog: &Catalog, words: &[OsString]) -> Result<Option<SystemEntry>, clap::Error> {
    let mut words = words.iter().skip(1).filter_map(|word| word.to_str());
    let command = words.next().unwrap_or_default();
    let has_word = |wanted: &&str| words.clone().any(|word| word == *wanted);
    let takes_options = WITH_OPTIONS.iter().any(|path| path[0] == command && path[1..].iter().all(has_word));
    let mut before = "";
    let file = words.find(|word| {
        !NAME_OTHER_FILES.contains(&std::mem::replace(&mut before, word))
            && takes_options
            && !word.starts_with('-')
            && TestPlan::is_file(word)
    });
    match file.map(|file| catalog.startable(file)) {
        Some(Ok(RunnableTarget::System(system))) => Ok(Some(system)),
        Some(Err(failure)) => {
            Err(clap::Error::raw(ErrorKind::InvalidValue, format!("{}\n", printable(&failure.to_string()))))
        }
        _ => Ok(None),
    }
}

/// The target file of the run that `verify` or `run --replay` names. A problem with the run or its file is left to the command.
fn file_of_run(catalog: &Catalog, words: &[OsString]) -> Option<SystemEntry> {
    let words = Vec::from_iter(words.iter().skip(1).filter_map(|word| word.to_str()));
    let (&command, arguments) = words.split_first()?;
    let is_replay = command == "run" && arguments.iter().any(|word| word.starts_with("--replay"));
    if command != "verify" && !is_replay {
        return None;
    }
    let named = arguments.iter().map(|word| word.strip_prefix("--replay=").unwrap_or(word));
    let run = named
        .chain([VerifyFixArgs::DEFAULT_RUN])
        .find_map(|word| RunDirectory::open(Path::new(word)).ok())?;
    // The run may name a pipe, which must not be read.
    let file = info_of(&run).ok()?.target_file.filter(|file| Path::new(file).is_file())?;
    let Ok(RunnableTarget::System(system)) = catalog.startable(&file) else { return None };
    Some(system)
}

/// Checks that no option of a target has the name of an option of the command.
fn check_options(catalog: &Catalog, parser: &clap::Command, path: &[&str]) -> Result<(), clap::Error> {
    let name = path.join(" ");
    let command = path.iter().try_fold(parser, |command, name| command.find_subcommand(name));
    let own = command.into_iter().flat_map(clap::Command::get_arguments);
    let own: BTreeSet<&str> = own
        .flat_map(|arg| {
            [arg.get_id().as_str(), "help"]
                .into_iter()
                .chain(arg.get_long())
                .chain(arg.get_all_aliases().into_iter().flatten())
        })
        .collect();
    match option_names(catalog).into_iter().find(|option| own.contains(option)) {
        None => Ok(()),
        Some(option) => {
            let why =
                format!("the target option --{option} conflicts with an option of the {name} command\n");
            Err(clap::Error::raw(ErrorKind::ArgumentConflict, why))
        }
    }
}

/// The names of all targets' options, each once.
fn option_names(catalog: &Catalog) -> BTreeSet<&str> {
    catalog.infos().flat_map(|info| info.options.iter().map(|option| option.name.as_str())).collect()
}

/// Adds the targets' own options to a subcommand. Whether the chosen target takes them is checked later.
fn with_target_options(
    catalog: &Catalog,
    target: Option<&TargetDeclaration>,
    command: clap::Command,
) -> clap::Command {
    command.args(option_names(catalog).into_iter().map(|name| {
        let arg = Arg::new(name.to_owned()).long(name.to_owned()).value_name("VALUE");
        let Some((target, option)) = target
            .and_then(|info| Some((&info.name, info.options.iter().find(|option| option.name == name)?)))
        else {
            return arg.hide(true);
        };
        let values = if option.values.is_empty() {
            String::new()
        } else {
            format!(" [possible values: {}]", option.values.join(", "))
        };
        arg.help(format!("{}{values} [default: {}]", option.about, option.default))
            .help_heading(format!("Options for {target}"))
    }))
}

/// The targets' own options that were given.
fn given(catalog: &Catalog, matches: &ArgMatches) -> BTreeMap<String, String> {
    let given = |name: &str| {
        let value = matches.try_get_one::<String>(name).ok().flatten()?;
        Some((name.to_owned(), value.clone()))
    };
    option_names(catalog).into_iter().filter_map(given).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(words: &[&str]) -> TestPlan {
        let words = ["ordalia"].iter().chain(words).map(OsString::from);
        match parse(&Catalog::default(), words).unwrap() {
            Command::Run(args) => args.plan(),
            Command::Sim(args) => {
                TestPlan { seeds: args.common.seed.map(Into::into).unwrap_or_default(), ..args.plan() }
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_written_command_is_parsed_to_the_same_plan() {
        assert_eq!(plan(&["run", "x"]), TestPlan { target: "x".to_owned(), ..TestPlan::default() });
        let words = "run x --bug b -w w -n 3 -t 1.5s -c 2n -r max --keys 3 --value-size 64 \
                     --set max-txn-length=9 --set max-writes-per-key=5 \
                     --client-timeout 300ms --faults kill --fault-interval 2s --liveness 9s --check-time 1m --check-memory 5 --seed 7 --set direct=true --randomize";
        let real = plan(&words.split_whitespace().collect::<Vec<_>>());
        for plan in
            [TestPlan { engine: Some(Engine::Sim), direct: false, randomize: false, ..real.clone() }, real]
        {
            let written = shlex_words(&plan.command("ordalia").to_string());
            let written: Vec<&str> = written.iter().skip(1).map(String::as_str).collect();
            assert_eq!(self::plan(&written), plan);
        }
    }

    fn shlex_words(command: &str) -> Vec<String> {
        command.split_whitespace().map(ToOwned::to_owned).collect()
    }

    #[test]
    fn every_command_is_well_formed() {
        Cli::command().debug_assert();
    }
}
