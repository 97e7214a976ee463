//! A crate's `mutations.toml`, which lists the files to mutate, the sweeps to run and the equivalent mutants.

use std::fs;
use std::path::Path;

use anyhow::Context;
use serde::Deserialize;

use crate::find::Mutant;

/// The name of the file with a crate's plan.
pub const FILE: &str = "mutations.toml";

/// The content of `mutations.toml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    #[serde(default)]
    part: Vec<Part>,
    /// The mutants that change nothing that a test could or should notice.
    #[serde(default)]
    pub equivalent: Vec<Reason>,
    /// Incorrect mutants that no sweep detects, with explanations. They count against the score.
    #[serde(default)]
    pub missed: Vec<Reason>,
}

/// Files, and the tests for them.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Part {
    /// Files and directories, from the directory of the crate.
    files: Vec<String>,
    /// The arguments of `ordalia sim` for each sweep, without seeds.
    sweeps: Vec<String>,
}

/// Explains why a group of mutants survives. Omitted fields match anything.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    /// The file path, relative to the crate directory.
    pub file: String,
    function: Option<String>,
    /// Expressions, each with its replacement.
    mutants: Option<Vec<(String, String)>>,
    /// Why no sweep finds the mutant.
    pub because: String,
}

impl Plan {
    /// Reads the plan of a crate.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is invalid.
    pub fn read(directory: &Path) -> anyhow::Result<Self> {
        let path = directory.join(FILE);
        let text = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        toml::from_str(&text).with_context(|| path.display().to_string())
    }

    /// Returns the sweeps for a crate-relative path, or none if the file is not mutated. The first matching
    /// part wins.
    pub fn sweeps(&self, file: &Path) -> &[String] {
        let part = self.part.iter().find(|part| part.files.iter().any(|within| file.starts_with(within)));
        part.map_or(&[], |part| &part.sweeps)
    }

    /// Returns the reason why a mutant is equivalent, if one is recorded.
    pub fn reason(&self, mutant: &Mutant) -> Option<&Reason> {
        self.equivalent.iter().find(|reason| reason.covers(mutant))
    }
}

impl Reason {
    /// Returns whether this reason applies to a mutant. An expression ending in `…` matches as a prefix, as
    /// in the tables.
    pub fn covers(&self, mutant: &Mutant) -> bool {
        let is = |expected: &str, found: &str| match expected.strip_suffix('…') {
            Some(beginning) => found.starts_with(beginning),
            None => found == expected,
        };
        let is_it =
            |(from, to): &(String, String)| is(from, &mutant.expression) && is(to, &mutant.replacement);
        Path::new(&mutant.file).ends_with(&self.file)
            && self.function.as_ref().is_none_or(|function| *function == mutant.function)
            && self.mutants.as_ref().is_none_or(|mutants| mutants.iter().any(is_it))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = r#"
[[part]]
files = ["src/log.rs"]
sweeps = ["store -w register", "store -w transfer"]

[[part]]
files = ["src"]
sweeps = ["store"]

[[equivalent]]
file = "src/log.rs"
mutants = [["self.index < …", "true"]]
because = "only slower"
"#;

    #[test]
    fn the_first_part_with_a_file_counts() {
        let plan: Plan = toml::from_str(PLAN).unwrap();
        assert_eq!(plan.sweeps(Path::new("src/log.rs")).len(), 2);
        assert_eq!(plan.sweeps(Path::new("src/log/index.rs")), ["store"]);
        assert!(plan.sweeps(Path::new("tests/log.rs")).is_empty());
    }

    #[test]
    fn a_reason_covers_what_it_names() {
        let plan: Plan = toml::from_str(PLAN).unwrap();
        let mutant = |expression: &str, replacement: &str| Mutant {
            file: "store/src/log.rs".to_owned(),
            line: 1,
            column: 1,
            function: "append".to_owned(),
            expression: expression.to_owned(),
            replacement: replacement.to_owned(),
        };
        assert!(plan.equivalent[0].covers(&mutant("self.index < last", "true")));
        assert!(!plan.equivalent[0].covers(&mutant("self.index < last", "false")));
        assert!(!plan.equivalent[0].covers(&mutant("self.index > last", "true")));
    }
}
