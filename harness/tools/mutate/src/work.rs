//! Tests the mutants that have no result yet.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::Context;
use rayon::ThreadPoolBuilder;
use rayon::iter::{IntoParallelRefIterator, ParallelIterator};

use crate::args::Args;
use crate::compile::build;
use crate::crates::Crate;
use crate::find::Mutant;
use crate::progress::say;
use crate::results::{self, Outcome, Writer};
use crate::sweep::SweepRunner;

/// A mutant to test.
#[derive(Clone, Copy, Debug)]
struct Job<'a> {
    number: u32,
    mutant: &'a Mutant,
    sweeps: &'a [String],
}

/// Tests the chosen mutants, and returns all results.
///
/// # Errors
/// Fails if the program cannot be built or started, or if a file cannot be read or written.
pub fn work(args: &Args, crates: &[Crate]) -> anyhow::Result<BTreeMap<Mutant, Outcome>> {
    let path = args.directory.join("results.jsonl");
    let read = || results::read(&path).with_context(|| format!("cannot read {}", path.display()));
    let known = read()?;
    let jobs = chosen(args, crates, &known);
    if !jobs.is_empty() {
        test(args, crates, &known, jobs, &path)?;
    }
    read()
}

/// The mutants to test.
fn chosen<'a>(args: &'a Args, crates: &'a [Crate], known: &BTreeMap<Mutant, Outcome>) -> Vec<Job<'a>> {
    let mut jobs = Vec::new();
    for krate in crates {
        for (number, mutant) in krate.mutants() {
            let is_meant = args.paths.iter().any(|path| Path::new(&mutant.file).starts_with(path));
            let is_explained = krate.plan.reason(mutant).is_some();
            if is_meant && !(args.sample.is_some() && is_explained) {
                let sweeps = if args.sweep.is_empty() { krate.sweeps(mutant) } else { &args.sweep };
                jobs.push((is_explained, Job { number, mutant, sweeps }));
            }
        }
    }
    if let Some(size) = args.sample {
        // The location of a mutant does not count, so a change of the sources changes little of the sample.
        jobs.sort_by_cached_key(|(_, Job { mutant, .. })| {
            let Mutant { file, function, expression, replacement, .. } = mutant;
            let text = format!("{} {file} {function} {expression} {replacement}", args.seed);
            crc32fast::hash(text.as_bytes())
        });
        jobs.truncate(size);
    }
    let is_waiting = |(is_explained, job): &(bool, Job<'_>)| match known.get(job.mutant) {
        None => true,
        Some(Outcome::Survived { seeds }) => !is_explained && (*seeds < args.seeds || args.again),
        Some(_) => false,
    };
    jobs.into_iter().filter(is_waiting).map(|(_, job)| job).collect()
}

/// Builds the program with all mutants, and tests the given ones. Each result is stored at once.
fn test(
    args: &Args,
    crates: &[Crate],
    known: &BTreeMap<Mutant, Outcome>,
    mut jobs: Vec<Job<'_>>,
    results: &Path,
) -> anyhow::Result<()> {
    let sources: Vec<_> = crates.iter().flat_map(|krate| &krate.sources).collect();
    let (old, new): (Vec<_>, Vec<_>) = crates
        .iter()
        .flat_map(Crate::mutants)
        .partition(|(_, mutant)| known.get(*mutant) == Some(&Outcome::Unviable));
    let built = build(&args.directory, &sources, old.into_iter().map(|(number, _)| number).collect())?;
    let writer = Writer::open(results).with_context(|| format!("cannot write {}", results.display()))?;
    for (_, mutant) in new.into_iter().filter(|(number, _)| built.unviable.contains(number)) {
        writer.add(mutant, &Outcome::Unviable, 0.0)?;
    }
    jobs.retain(|job| !built.unviable.contains(&job.number));
    let done = AtomicUsize::new(0);
    let hunt = |job: &Job<'_>| {
        let started = Instant::now();
        let hunter = SweepRunner::for_thread(&built.program, args);
        let found = hunter.hunt(job.number, job.sweeps, args.seeds)?;
        let outcome = found.map_or(Outcome::Survived { seeds: args.seeds }, Outcome::Killed);
        writer.add(job.mutant, &outcome, started.elapsed().as_secs_f64())?;
        let done = done.fetch_add(1, Ordering::Relaxed) + 1;
        say(&format!("{done}/{} {}", jobs.len(), described(job.mutant, &outcome)));
        anyhow::Ok(())
    };
    let pool = ThreadPoolBuilder::new().num_threads(args.jobs.into()).build()?;
    pool.install(|| jobs.par_iter().try_for_each(hunt))
}

fn described(mutant: &Mutant, outcome: &Outcome) -> String {
    let Mutant { file, line, expression, replacement, .. } = mutant;
    let result = match outcome {
        Outcome::Killed(finding) => format!("killed by {}", finding.by),
        Outcome::Survived { .. } => "SURVIVED".to_owned(),
        Outcome::Unviable => "does not compile".to_owned(),
    };
    format!("{result}: {file}:{line}: {expression} → {replacement}")
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::crates::Source;
    use crate::find::find;

    #[test]
    fn mutants_without_a_result_are_chosen() {
        let text = "fn f() {\n    if a || b {\n        g();\n    }\n}\n".to_owned();
        let edits = (1..).zip(find("src/args.rs", &text).unwrap().edits).collect();
        let source = Source { path: "src/args.rs".to_owned(), text, is_root: true, edits };
        let plan =
            "[[equivalent]]\nfile = \"args.rs\"\nmutants = [['a', 'false']]\nbecause = \"a is never true\"\n";
        let krate =
            Crate { directory: "".into(), plan: toml::from_str(plan).unwrap(), sources: vec![source] };
        let crates = [krate];
        let outcomes = [Outcome::Unviable, Outcome::Survived { seeds: 9 }, Outcome::Survived { seeds: 9 }];
        let known = crates[0].mutants().map(|(_, mutant)| mutant.clone()).zip(outcomes).collect();
        let chosen = |more: &[&str]| {
            let args = Args::parse_from([&["ordalia-mutate", "src/args.rs"][..], more].concat());
            let mut numbers: Vec<_> = chosen(&args, &crates, &known).iter().map(|job| job.number).collect();
            numbers.sort_unstable();
            numbers
        };
        assert_eq!(chosen(&["--seeds", "9"]), [4, 5]);
        assert_eq!(chosen(&["--seeds", "9", "--again"]), [2, 4, 5]);
        assert_eq!(chosen(&["--seeds", "10"]), [2, 4, 5]);
        assert_eq!(chosen(&["--seeds", "10", "--sample", "9"]), [2, 4, 5]);
        assert!(chosen(&["--sample", "1"]).len() <= 1);
    }
}
