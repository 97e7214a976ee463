//! The tables: their rows are measured, and written between markers in the page.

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
    /// Generated histories of each model, beside Porcupine
    Grid,
    /// Recorded histories from the directory that ORDALIA_CORPUS names, beside Porcupine and the baseline
    Corpus,
    /// Millions of operations and transactions, beside the baseline and AWDIT
    Large,
    /// Weak isolation levels, beside AWDIT
    Weak,
}

/// The arguments of `tables`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Tables to measure; the others stay as they are
    #[arg(default_values = ["grid", "corpus", "large", "weak"])]
    tables: Vec<Name>,
    /// The program to measure
    #[arg(long, value_name = "FILE", default_value = "target/release/ordalia")]
    ordalia: PathBuf,
    /// The page with the tables
    #[arg(long, value_name = "FILE", default_value = "harness/docs/appendix/checking.md")]
    page: PathBuf,
    /// CPU time for each check by Ordalia, except in the table `large`
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    limit: u64,
    /// CPU time for each check by a peer, except in the table `large`
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    peer_limit: u64,
    /// Seed of the generated histories of objects
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

/// Measures the tables, and writes each into the page as soon as it is complete. False if Ordalia gave a wrong verdict.
///
/// # Errors
/// Fails if a file cannot be read or written, if a program cannot be started, or if the page lacks the markers of a table.
pub fn write(args: &Args) -> anyhow::Result<bool> {
    let page = args.page.display();
    let mut text = fs::read_to_string(&args.page).with_context(|| format!("cannot read {page}"))?;
    let mut is_right = true;
    for name in &args.tables {
        let marker = format!("{name:?}").to_lowercase();
        let place = between(&text, &marker)
            .with_context(|| format!("expected the lines <!-- {marker} --> and <!-- end --> in {page}"))?;
        let Some(table) = measure(*name, args)? else { continue };
        is_right &= table.is_right();
        text.replace_range(place, &table.markdown()?);
        fs::write(&args.page, &text).with_context(|| format!("cannot write {page}"))?;
    }
    Ok(is_right)
}

/// Measures the rows of a table. `None` if its histories are absent.
fn measure(name: Name, args: &Args) -> anyhow::Result<Option<Table>> {
    let directory = tempfile::tempdir()?;
    let table = |peers, own, others| Table::new((Program::ordalia(&args.ordalia), own), peers, others);
    let short = |peers| table(peers, args.limit.max(args.peer_limit), args.peer_limit);
    Ok(Some(match (name, std::env::var_os("ORDALIA_CORPUS")) {
        (Name::Grid, _) => generated::grid(short(vec![Program::porcupine()]), args.seed, directory.path())?,
        (Name::Corpus, Some(corpus)) => {
            let peers = vec![Program::porcupine(), Program::baseline()];
            corpus::rows(short(peers), corpus.as_ref(), directory.path())?
        }
        (Name::Corpus, None) => {
            crate::say("ORDALIA_CORPUS is not set, so the table of the corpus stays as it is");
            return Ok(None);
        }
        (Name::Weak, _) => generated::weak(short(vec![Program::awdit()]), directory.path())?,
        (Name::Large, _) => {
            let table = table(vec![Program::baseline(), Program::awdit()], LARGE_SECONDS, LARGE_SECONDS);
            generated::large(table, args.seed, directory.path())?
        }
    }))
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
        let page = include_str!("../../../../docs/appendix/checking.md");
        for marker in ["grid", "corpus", "large", "weak"] {
            assert!(!page[between(page, marker).unwrap()].contains("<!--"), "{marker}");
        }
    }
}
