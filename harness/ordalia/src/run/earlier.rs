//! The tests that have preceded a run on its cluster. The run stores the settings and the schedule of each under `earlier/NUMBER`.

use std::io::Read;
use std::path::{Path, PathBuf};

use ordalia_store::plan::{Command, TestPlan};
use ordalia_store::record::{ConfinedPath, RecordError, RunDirectory};

use super::{RealTest, info_of, plan_of, read_info};
use crate::{Catalog, Error};

const DIRECTORY: &str = "earlier";
const SETTINGS: &str = "run.json";
const SCHEDULE: &str = "schedule.json";

/// The files of the tests on one cluster so far. They are held in memory, because a search deletes its valid runs.
#[derive(Default)]
pub(super) struct EarlierTests(Vec<[Vec<u8>; 2]>);

fn directory(run: &RunDirectory, number: usize) -> ConfinedPath {
    run.file(DIRECTORY).join(number.to_string())
}

fn content(file: &ConfinedPath) -> Result<Vec<u8>, RecordError> {
    let mut bytes = Vec::new();
    file.open().and_then(|mut opened| opened.read_to_end(&mut bytes)).map_err(RecordError::at(file))?;
    Ok(bytes)
}

impl EarlierTests {
    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn add(&mut self, run: &RunDirectory) -> Result<(), RecordError> {
        self.0.push([content(&run.file(SETTINGS))?, content(&run.file(SCHEDULE))?]);
        Ok(())
    }

    /// Stores the tests in the run that has followed them, and makes its command repeat them.
    pub fn store_in(&self, run: &RunDirectory) -> Result<(), Error> {
        let mut info = info_of(run)?;
        if !self.0.is_empty() && info.plan.after.is_none() {
            info.command +=
                &format!(" {}", Command::new(["--set", &format!("after={}", run.root().display())]));
            run.write_info(&info)?;
        }
        for (number, [settings, schedule]) in (1..).zip(&self.0) {
            let directory = directory(run, number);
            let write = || {
                directory.create_dir_all()?;
                directory.join(SETTINGS).write(settings)?;
                directory.join(SCHEDULE).write(schedule)
            };
            write().map_err(RecordError::at(&directory))?;
        }
        Ok(())
    }
}

/// Returns the value of `after` that repeats the tests before a run, if there were any.
///
/// # Errors
/// Fails if the run's settings cannot be read.
pub fn after_earlier_tests(run: &RunDirectory) -> Result<Option<PathBuf>, Error> {
    Ok(info_of(run)?.earlier_tests.map(|_| run.root().to_owned()))
}

/// Reads the tests that have preceded the stored `run`, and aims them at the system of `plan`. A run from a stranger must not
/// choose a program to execute.
pub(super) fn read(
    catalog: &Catalog,
    run: &Path,
    plan: &TestPlan,
    results: &Path,
) -> Result<Vec<RealTest>, Error> {
    let run = RunDirectory::open(run).map_err(|error| Error::setting("after", error.to_string()))?;
    let Some(count) = info_of(&run)?.earlier_tests else {
        let root = run.root().display();
        return Err(Error::setting(
            "after",
            format!("{root} was the first test on its cluster; omit this setting"),
        ));
    };
    let mut tests = Vec::new();
    for directory in (1..=count.get()).map(|number| directory(&run, number)) {
        let stored = plan_of(&read_info(&directory.join(SETTINGS))?);
        if stored.nodes != plan.nodes {
            let nodes = stored.nodes.unwrap_or_default();
            return Err(Error::setting("after", format!("the earlier tests need --nodes {nodes}")));
        }
        let schedule = directory.join(SCHEDULE);
        schedule.open().map_err(RecordError::at(&schedule))?;
        let earlier = TestPlan {
            target: plan.target.clone(),
            options: plan.options.clone(),
            bugs: plan.bugs.clone(),
            hosts: plan.hosts.clone(),
            schedule: Some(schedule.path().to_owned()),
            fail_fast: false,
            ..stored
        };
        tests.push(RealTest::new(catalog, &earlier, results)?);
    }
    Ok(tests)
}
