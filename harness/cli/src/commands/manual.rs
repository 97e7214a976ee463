//! `ordalia manual`: man pages, the reference and completions, which are all made from the definition of the command line.

use std::io::Write;
use std::path::Path;

use anyhow::Context;
use clap::Command;
use clap_complete::Shell;
use ordalia::Catalog;
use ordalia::Error;

use super::list;
use crate::args::{FileKind, parser};
use crate::exit::Outcome;
use crate::streams::stdout;

/// Prints the script for a shell. It knows the names in the catalog.
pub fn completions(catalog: &Catalog, shell: Shell) -> Outcome {
    let with_names = |arg: clap::Arg| {
        let names: Vec<String> = match arg.get_id().as_str() {
            "target" => catalog.infos().map(|info| info.name.clone()).collect(),
            "workload" => catalog.workloads().iter().map(|info| info.name.clone()).collect(),
            "bugs" => catalog.infos().flat_map(|info| info.bugs).map(|bug| bug.name.to_owned()).collect(),
            "faults" => ordalia_nemesis::FaultKind::ALL
                .iter()
                .map(|kind| kind.name())
                .chain(["all", "none"])
                .map(str::to_owned)
                .collect(),
            _ => return arg,
        };
        arg.value_parser(names)
    };
    let mut parser = parser(catalog, None).map_err(Error::harness)?.mut_subcommands(|command| {
        command.mut_args(with_names).mut_subcommands(|inner| inner.mut_args(with_names))
    });
    clap_complete::generate(shell, &mut parser, catalog.program(), &mut stdout());
    Ok(None)
}

/// Writes a page for each command, or prints the main page.
pub fn man(catalog: &Catalog, directory: Option<&Path>) -> Outcome {
    let parser = parser(catalog, None).map_err(Error::harness)?;
    match directory {
        Some(directory) => std::fs::create_dir_all(directory)
            .and_then(|()| clap_mangen::generate_to(parser, directory))
            .with_context(|| directory.display().to_string())?,
        None => clap_mangen::Man::new(parser).render(&mut stdout())?,
    }
    Ok(None)
}

/// Prints the JSON Schema of a kind of file.
pub fn schema(catalog: &Catalog, file: FileKind) -> Outcome {
    match file {
        FileKind::Target => write!(stdout(), "{}", catalog.files()?.schema)?,
        FileKind::Campaign => writeln!(stdout(), "{:#}", ordalia_campaign::file_schema())?,
    }
    Ok(None)
}

/// Prints the whole reference as Markdown.
pub fn markdown(catalog: &Catalog) -> Outcome {
    write!(stdout(), "{}", reference(catalog, parser(catalog, None).map_err(Error::harness)?))?;
    Ok(None)
}

fn reference(catalog: &Catalog, parser: Command) -> String {
    let mut parser = parser.term_width(120).disable_help_subcommand(true);
    parser.build();
    let mut text = format!(
        "# Reference\n\n`{} manual markdown` prints this page.\n\n## Commands\n{}",
        catalog.program(),
        helps(&mut parser)
    );
    for rows in list::described(catalog).chunk_by(|previous, next| previous.0 == next.0) {
        text += &format!("\n## {}s\n\n| name | |\n|---|---|\n", rows[0].0);
        text.extend(
            rows.iter().map(|(_, name, about)| format!("| `{name}` | {} |\n", about.replace('|', "\\|"))),
        );
    }
    text
}

fn helps(command: &mut Command) -> String {
    let help = command.render_help().to_string();
    let own =
        format!("\n### {}\n\n```text\n{help}```\n", command.get_bin_name().unwrap_or(command.get_name()));
    command
        .get_subcommands_mut()
        .filter(|inner| !inner.is_hide_set())
        .fold(own, |text, inner| text + &helps(inner))
}
