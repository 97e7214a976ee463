//! Renders the results page: per-file totals, what killed the mutants, and why each survivor survived.

use std::collections::BTreeMap;
use std::fmt::Write;

use crate::crates::Crate;
use crate::find::Mutant;
use crate::plan::Reason;
use crate::results::Outcome;

/// The number of characters of an expression in a table.
const WIDTH: usize = 90;

/// How many mutants had each result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The number of mutants that a sweep found.
    pub killed: usize,
    /// The number of mutants that were not found, and are argued to make no difference.
    pub equivalent: usize,
    /// The number of mutants that were not found, and are not known to be equivalent.
    pub survived: usize,
    /// The number of mutants that do not compile.
    pub unviable: usize,
    /// The number of mutants that are not tested yet.
    pub waiting: usize,
}

impl Totals {
    fn count(&mut self, outcome: Option<&Outcome>, is_explained: bool) {
        let count = match outcome {
            None => &mut self.waiting,
            Some(Outcome::Unviable) => &mut self.unviable,
            Some(Outcome::Killed(_)) => &mut self.killed,
            Some(Outcome::Survived { .. }) if is_explained => &mut self.equivalent,
            Some(Outcome::Survived { .. }) => &mut self.survived,
        };
        *count += 1;
    }

    /// Returns the percentage of mutants killed, excluding equivalent mutants.
    pub fn percent(&self) -> f64 {
        100.0 * self.killed as f64 / (self.killed + self.survived).max(1) as f64
    }
}

/// The name of the first row of the table, before those of the files.
const ALL: &str = "**all**";

/// A summary of the mutation results for a set of crates.
#[derive(Debug, Default)]
pub struct Summary<'a> {
    /// The totals of each file, and of all.
    files: BTreeMap<&'a str, Totals>,
    /// How many mutants each checker or invariant found.
    found_by: BTreeMap<&'a str, usize>,
    survivors: Vec<Survivor<'a>>,
    equivalent: Vec<Survivor<'a>>,
}

/// A mutant that was not found, the seeds of each of its sweeps, and the reason.
type Survivor<'a> = (&'a Mutant, u64, Option<&'a Reason>);

impl<'a> Summary<'a> {
    /// Summarizes the results.
    pub fn new(crates: &'a [Crate], results: &'a BTreeMap<Mutant, Outcome>) -> Self {
        let mut summary = Self { files: BTreeMap::from([(ALL, Totals::default())]), ..Self::default() };
        for krate in crates {
            for (_, mutant) in krate.mutants() {
                let outcome = results.get(mutant);
                let reason = krate.plan.reason(mutant);
                for file in [ALL, mutant.file.as_str()] {
                    summary.files.entry(file).or_default().count(outcome, reason.is_some());
                }
                match outcome {
                    Some(Outcome::Killed(finding)) => *summary.found_by.entry(&finding.by).or_default() += 1,
                    Some(Outcome::Survived { seeds }) if reason.is_some() => {
                        summary.equivalent.push((mutant, *seeds, reason))
                    }
                    Some(Outcome::Survived { seeds }) => {
                        let reason = krate.plan.missed.iter().find(|reason| reason.covers(mutant));
                        summary.survivors.push((mutant, *seeds, reason));
                    }
                    _ => {}
                }
            }
        }
        summary
    }

    /// Returns the totals across all files.
    pub fn totals(&self) -> Totals {
        self.files[ALL]
    }

    /// Renders the page as Markdown.
    pub fn page(&self) -> String {
        let mut page = HEAD.to_owned();
        for (file, totals) in &self.files {
            let Totals { killed, equivalent, survived, unviable, waiting } = totals;
            let percent = totals.percent();
            // Writing to a string cannot fail.
            let _ = writeln!(
                page,
                "| {file} | {killed} | {survived} | {percent:.0} % | {equivalent} | {unviable} | {waiting} |"
            );
        }
        page += "\n## Found by\n\n| checker or invariant | mutants |\n|---|---:|\n";
        for (by, count) in &self.found_by {
            let _ = writeln!(page, "| {by} | {count} |");
        }
        for (title, mutants) in [("Survivors", &self.survivors), ("Equivalent mutants", &self.equivalent)] {
            let _ = writeln!(
                page,
                "\n## {title}\n\n| where | function | expression | replaced by | seeds | why |"
            );
            page += "|---|---|---|---|---:|---|\n";
            for (Mutant { file, line, function, expression, replacement, .. }, seeds, reason) in mutants {
                let because = reason.map_or("", |reason| &reason.because);
                let expression = code(expression);
                let replacement = code(replacement);
                let _ = writeln!(
                    page,
                    "| {file}:{line} | {function} | {expression} | {replacement} | {seeds} | {because} |"
                );
            }
        }
        page
    }
}

/// The beginning of the page.
const HEAD: &str = "\
# Mutation testing: raw tables

[`ordalia-mutate`](../../harness/tools/mutate/README.md) generates this page. Each mutant changes one expression or
statement in a target, and is killed if a simulated run is invalid with the change and valid without it.

| file | killed | survived | score | equivalent | not compiled | not tested |
|---|---:|---:|---:|---:|---:|---:|
";

/// An expression in a table.
fn code(text: &str) -> String {
    let mut short: String = text.chars().take(WIDTH).collect();
    if short.len() < text.len() {
        short.push('…');
    }
    format!("`{}`", short.replace('|', "\\|"))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::crates::Source;
    use crate::find::find;
    use crate::results::Finding;

    #[test]
    fn the_page_has_totals_and_all_survivors() {
        let text = "fn f() {\n    if a || b {\n        g();\n    }\n}\n";
        let edits: Vec<_> = (1..).zip(find("log/src/lib.rs", text).unwrap().edits).collect();
        let mutants: Vec<_> = edits.iter().map(|(_, edit)| edit.mutant.clone()).collect();
        let source =
            Source { path: "log/src/lib.rs".to_owned(), text: text.to_owned(), is_root: true, edits };
        let plan = "[[equivalent]]\nfile = \"src/lib.rs\"\nmutants = [['a', 'false']]\nbecause = \"a is never true\"\n";
        let plan = toml::from_str(plan).unwrap();
        let crates = [Crate { directory: PathBuf::from("log"), plan, sources: vec![source] }];
        let by = |by: &str| {
            let sweep = "store".to_owned();
            let why = String::new();
            Outcome::Killed(Finding { sweep, seed: None, by: by.to_owned(), why })
        };
        // a || b → true, a || b → a && b, a → false, b → false, g() → ()
        let outcomes =
            [by("crash"), Outcome::Survived { seeds: 9 }, Outcome::Survived { seeds: 9 }, Outcome::Unviable];
        let results = mutants.into_iter().zip(outcomes).collect();
        let summary = Summary::new(&crates, &results);
        let expected = Totals { killed: 1, equivalent: 1, survived: 1, unviable: 1, waiting: 1 };
        assert_eq!((summary.totals(), summary.totals().percent()), (expected, 50.0));
        let page = summary.page();
        for line in [
            "| log/src/lib.rs | 1 | 1 | 50 % | 1 | 1 | 1 |",
            "| crash | 1 |",
            "| log/src/lib.rs:2 | f | `a \\|\\| b` | `a && b` | 9 |  |",
            "| log/src/lib.rs:2 | f | `a` | `false` | 9 | a is never true |",
        ] {
            assert!(page.lines().any(|found| found == line), "{line}\n{page}");
        }
    }

    #[test]
    fn long_expressions_are_cut_off() {
        assert_eq!(code("a | b"), "`a \\| b`");
        assert_eq!(code(&"ä".repeat(WIDTH + 1)), format!("`{}…`", "ä".repeat(WIDTH)));
    }
}
