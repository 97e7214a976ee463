//! The command line.

use std::path::{Component, Path, PathBuf};

use clap::Parser;

use crate::benchmark::Half;

/// Mutate targets and count how many mutants the simulator detects.
///
/// Run this from the workspace root. Results are saved, so running it again resumes an interrupted run.
#[derive(Debug, Parser)]
#[command(name = "ordalia-mutate")]
pub struct Args {
    /// Crates that contain a mutations.toml, or files and directories within them
    #[arg(required_unless_present = "benchmark", value_name = "PATH", value_parser = inside)]
    pub paths: Vec<PathBuf>,
    /// Number of seeds per sweep that a mutant must pass to survive
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    pub seeds: u64,
    /// Number of mutants to test in parallel
    #[arg(short, long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub jobs: u16,
    /// Test a random sample of this size, excluding known equivalent mutants
    #[arg(long, value_name = "NUMBER")]
    pub sample: Option<usize>,
    /// Random seed for the sample
    #[arg(long, default_value_t = 0)]
    pub seed: u64,
    /// Retest the survivors, excluding known equivalent mutants
    #[arg(long)]
    pub again: bool,
    /// Maximum average time per seed, in seconds; a slower mutant counts as killed
    #[arg(long, value_name = "SECONDS", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub seed_time: u64,
    /// Fail if the percentage of killed mutants is below this value
    #[arg(long, value_name = "PERCENT", default_value_t = 0)]
    pub at_least: u8,
    /// Write the tables to this Markdown file
    #[arg(long, value_name = "FILE")]
    pub page: Option<PathBuf>,
    /// Arguments to `ordalia sim` that replace the sweeps in mutations.toml, such as "TARGET --no-invariants"
    #[arg(long, value_name = "ARGUMENTS")]
    pub sweep: Vec<String>,
    /// Run the benchmark of handwritten bugs instead of generating mutants
    #[arg(long, conflicts_with_all = ["paths", "seeds", "sample", "seed", "again", "sweep"])]
    pub benchmark: bool,
    /// Measure only this half of the benchmark
    #[arg(long, requires = "benchmark")]
    pub half: Option<Half>,
    /// Measure only this benchmark bug; can be repeated
    #[arg(long, value_name = "NAME", requires = "benchmark")]
    pub bug: Vec<String>,
    /// CPU time limit per benchmark sweep, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 60, requires = "benchmark")]
    pub cpu_time: u64,
    /// Directory for the mutated workspace, its build output and the results
    #[arg(long, value_name = "DIR", default_value = "target/mutate")]
    pub directory: PathBuf,
}

/// Parses a path that begins in the current directory.
fn inside(text: &str) -> Result<PathBuf, String> {
    let path: PathBuf = Path::new(text).components().filter(|part| *part != Component::CurDir).collect();
    let is_inside = path.components().all(|part| matches!(part, Component::Normal(_)));
    if is_inside && path.exists() { Ok(path) } else { Err("expected a path in this directory".to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_those_of_the_workspace() {
        assert_eq!(inside("./src/args.rs"), Ok(PathBuf::from("src/args.rs")));
        for wrong in ["/", "..", "src/../..", "nowhere"] {
            assert!(inside(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_arguments_are_consistent() {
        <Args as clap::CommandFactory>::command().debug_assert();
    }
}
