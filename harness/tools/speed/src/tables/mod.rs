//! Measures the tables and writes them between markers in the results page.

mod corpus;
mod generated;
mod table;

use std::fs;
use std::path::PathBuf;

use anyhow::Context;
use clap::ValueEnum;
use table::Table;

use crate::programs::Program;

/// The CPU time that each program gets for a large history, in seconds.
const LARGE_SECONDS: u64 = 120;

/// The name of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Name {
    /// Generated histories for each model, compared with Porcupine
    Grid,
    /// Generated histories of 100 to 1,000,000 operations, compared with Porcupine
    Sizes,
    /// Recorded histories from the ORDALIA_CORPUS directory, compared with Porcupine and the baseline
    Corpus,
    /// Millions of operations and transactions, compared with the baseline and AWDIT
    Large,
    /// Weak isolation levels, compared with AWDIT
    Weak,
}

/// The arguments of `tables`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Tables to measure; the others are left unchanged
    #[arg(default_values = ["grid", "sizes", "large", "weak"])]
    tables: Vec<Name>,
    /// The `ordalia` binary to measure
    #[arg(long, value_name = "FILE", default_value = "target/release/ordalia")]
    ordalia: PathBuf,
    /// The Markdown file to update
    #[arg(long, value_name = "FILE", default_value = "results/measurements/checking.md")]
    page: PathBuf,
    /// CPU time limit per check for Ordalia, except in the `large` table
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    limit: u64,
    /// CPU time limit per check for the other checkers, except in the `large` table
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    peer_limit: u64,
    /// Random seed for the generated object histories
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

/// Measures the tables, writing each to the page as soon as it is complete. Returns `false` if Ordalia
/// reported an incorrect verdict.
///
/// # Errors
/// Fails if a file cannot be read or written, a program cannot be started, the page lacks a table's markers,
/// or `corpus` is requested without `ORDALIA_CORPUS`.
pub fn write(args: &Args) -> anyhow::Result<bool> {
    let page = args.page.display();
    let mut text = fs::read_to_string(&args.page).with_context(|| format!("cannot read {page}"))?;
    let mut is_right = true;
    for name in &args.tables {
        let marker = format!("{name:?}").to_lowercase();
        let place = between(&text, &marker)
            .with_context(|| format!("expected the lines <!-- {marker} --> and <!-- end --> in {page}"))?;
        let table = measure(*name, args)?;
        is_right &= table.is_right();
        text.replace_range(place, &table.markdown()?);
        fs::write(&args.page, &text).with_context(|| format!("cannot write {page}"))?;
    }
    Ok(is_right)
}

/// Measures the rows of a table.
fn measure(name: Name, args: &Args) -> anyhow::Result<Table> {
    let directory = tempfile::tempdir()?;
    let table = |peers, own, others| Table::new((Program::ordalia(&args.ordalia), own), peers, others);
    let short = |peers| table(peers, args.limit.max(args.peer_limit), args.peer_limit);
    match name {
        Name::Grid => generated::grid(short(vec![Program::porcupine()]), args.seed, directory.path()),
        Name::Sizes => generated::sizes(short(vec![Program::porcupine()]), args.seed, directory.path()),
        Name::Corpus => {
            let corpus = std::env::var_os("ORDALIA_CORPUS").context(
                "cannot measure `corpus`: set ORDALIA_CORPUS to a directory of recorded histories",
            )?;
            let peers = vec![Program::porcupine(), Program::baseline()];
            corpus::rows(short(peers), corpus.as_ref(), directory.path())
        }
        Name::Weak => generated::weak(short(vec![Program::awdit()]), directory.path()),
        Name::Large => {
            let table = table(vec![Program::baseline(), Program::awdit()], LARGE_SECONDS, LARGE_SECONDS);
            generated::large(table, args.seed, directory.path())
        }
    }
}

/// The part of a page between the marker of a table and the next end marker.
fn between(page: &str, marker: &str) -> Option<std::ops::Range<usize>> {
    let marker = format!("<!-- {marker} -->\n");
    let start = page.find(&marker)? + marker.len();
    Some(start..start + page[start..].find("<!-- end -->")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_has_a_place_for_each_table() {
        let page = include_str!("../../../../../results/measurements/checking.md");
        for marker in ["grid", "corpus", "large", "weak"] {
            assert!(!page[between(page, marker).unwrap()].contains("<!--"), "{marker}");
        }
    }
}
