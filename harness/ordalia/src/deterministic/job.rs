//! What the first guest is given. A run depends on each byte of it, so it has nothing that differs between two runs of a test.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fs};

use ordalia_deterministic::{CodeLocation, GUEST_DIRECTORY, Settings, next_start_date_s};
use ordalia_runner::TestSettings;
use ordalia_store::record::{ConfinedPath, RunDirectory, read_text};
use serde::{Deserialize, Serialize};

use super::environment;
use crate::Error;
use crate::guest::{GUEST_COMMAND, TEST_FILE};

/// The environment variable that stops the allocator from returning memory. It reads the clock when it plans to do that, and each
/// call takes virtual time. So the times of a run would depend on the layout of the heap, which a longer schedule changes.
pub(super) const NO_PURGE: (&str, &str) = ("MIMALLOC_PURGE_DELAY", "-1");

/// The directories that guests do not share with the machine, except for the entries that a test names.
const PRIVATE_DIRECTORIES: [&str; 2] = ["/tmp/", "/run/"];

/// A test with its surroundings.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Job {
    pub test: TestSettings,
    environment: BTreeMap<String, String>,
    /// The names of the [mentioned variables](Self::mentioned_variables) that were set.
    #[serde(default)]
    pub passed_variables: BTreeSet<String>,
    /// The names of the variables to pass although the target file does not mention them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    extra_variables: Vec<String>,
    pub working_directory: PathBuf,
    /// The wall clock at the start, in seconds since 1970.
    #[serde(default)]
    start_date_s: u32,
    /// The polling loops that earlier attempts at this run have found.
    #[serde(default)]
    pub breakpoints: Vec<CodeLocation>,
}

/// The directory of a run that has the files of the engine.
pub(super) fn engine_directory(run: &RunDirectory) -> ConfinedPath {
    run.file("engine")
}

impl Job {
    pub const FILE: &str = "job.json";

    pub fn new(test: &TestSettings, extra_variables: &[String], secrets: &[String]) -> Result<Self, Error> {
        let mut environment = environment::common();
        // A secret may have a name such as `DB_ROOT`. The target file mentions it, so the guests still receive it.
        environment.retain(|_, value| !secrets.contains(value));
        // Otherwise the guest would read the key that seals runs, which does not exist before the user's first run.
        environment.insert("XDG_STATE_HOME".to_owned(), "/run/state".to_owned());

        let results = Path::new(GUEST_DIRECTORY).join("results");
        let test = TestSettings { results, command: String::new(), ..test.clone() };
        let mut job = Self {
            test,
            environment,
            passed_variables: BTreeSet::new(),
            extra_variables: extra_variables.to_vec(),
            working_directory: env::current_dir()?,
            start_date_s: next_start_date_s(),
            breakpoints: Vec::new(),
        };
        job.passed_variables = job.mentioned_variables().into_keys().collect();
        Ok(job)
    }

    /// The variables of this process that the target file or an option mentions. Their values are not stored.
    pub fn mentioned_variables(&self) -> BTreeMap<String, String> {
        let plan = &self.test.plan;
        let description = read_text(Path::new(&plan.target)).unwrap_or_default();
        let text = format!("{description} {:?} {:?}", plan.options, self.extra_variables);
        let mut variables = environment::mentioned_in(text.as_bytes());
        variables.retain(|name, _| !self.environment.contains_key(name));
        variables
    }

    /// The settings of an engine that runs this job, and puts its records into a directory.
    pub fn settings(&self, records: &Path) -> Result<Settings, Error> {
        let program = env::current_exe()?;
        let test = serde_json::to_string(&self.test)?;
        let mut visible = vec![program.clone()];
        let plan = &self.test.plan;
        let description = read_text(Path::new(&plan.target)).unwrap_or_default();
        let mut environment = self.mentioned_variables();
        environment.extend(self.environment.clone());
        for text in environment.values().chain([&test, &description]) {
            visible.extend(private_paths(text));
        }
        for name in plan.options.values().chain([&plan.target]) {
            visible.extend(fs::canonicalize(name));
        }
        visible.retain(|path| !path.starts_with(GUEST_DIRECTORY));

        environment.insert(NO_PURGE.0.to_owned(), NO_PURGE.1.to_owned());

        Ok(Settings {
            seed: self.test.seed(),
            start_date_s: self.start_date_s,
            breakpoints: self.breakpoints.clone(),
            command: vec![program.display().to_string(), GUEST_COMMAND.to_owned()],
            environment,
            working_directory: self.working_directory.clone(),
            visible,
            files: [(TEST_FILE.to_owned(), test)].into(),
            records: std::path::absolute(records)?,
            quoted_files: Some(ordalia_node::assertion::FILES.to_owned()),
            ..Settings::default()
        })
    }
}

/// The entries of the private directories that a text mentions.
fn private_paths(text: &str) -> Vec<PathBuf> {
    let is_in_name = |character: char| character.is_alphanumeric() || "._-+@=".contains(character);
    let mut paths = Vec::new();
    for directory in PRIVATE_DIRECTORIES {
        for rest in text.split(directory).skip(1) {
            let name = String::from_iter(rest.chars().take_while(|character| is_in_name(*character)));
            if !name.is_empty() {
                paths.push(Path::new(directory).join(name));
            }
        }
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_entries_that_a_text_names_are_visible() {
        let paths = private_paths(
            r#"command = "/tmp/my-db/server --socket /tmp/{id}" /usr/bin:/run/current-system/bin"#,
        );
        assert_eq!(paths, [Path::new("/tmp/my-db"), Path::new("/run/current-system")]);
    }
}
