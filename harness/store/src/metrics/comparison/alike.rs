//! Checks whether runs can be compared.

use ordalia_history::verdict::text::many;
use ordalia_nemesis::Schedule;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::record::RunInfo;

/// The settings of one side's run.
#[derive(Clone, Debug)]
pub struct ComparisonInput {
    /// The position of the run's side in the list of sides.
    pub side: usize,
    /// The settings of the run.
    pub info: RunInfo,
    /// The fault schedule of the run.
    pub schedule: Schedule,
    /// The run directory, for messages.
    pub directory: String,
}

/// The common settings of all runs of a comparison.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SharedSettings {
    /// The name of the workload.
    pub workload: String,
    /// The number of nodes.
    pub nodes: u16,
    /// The number of clients.
    pub concurrency: usize,
    /// Operations per second. `None` for no rate limit.
    pub rate: Option<f64>,
    /// The length of the load, in milliseconds.
    pub time_limit_ms: u64,
    /// How long a client waits for a reply, in milliseconds.
    pub client_timeout_ms: u64,
    /// Whether the runs were simulated.
    pub simulated: bool,
    /// The seeds. For each seed, all sides have the same fault schedule and the same operations.
    pub seeds: Vec<u64>,
}

/// Why runs cannot be compared.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum IncomparableRunsError {
    /// There are fewer than two sides.
    #[error("expected at least two sides, found {0}")]
    Sides(usize),
    /// A side does not have exactly one run for a seed that another side has.
    #[error(
        "{side} has {} of seed {seed} and {other} has {expected}; expected one run of each seed on every side",
        many(*found, "run")
    )]
    Seeds {
        /// The name of the side that has no run of the seed, or several.
        side: String,
        /// The number of that side's runs with the seed.
        found: usize,
        /// The name of the side that it is compared with.
        other: String,
        /// The number of runs of the other side.
        expected: usize,
        /// The seed whose runs do not match.
        seed: u64,
    },
    /// A setting differs.
    #[error("the runs cannot be compared: {what} is {first} in {first_run} and {second} in {second_run}")]
    Setting {
        /// The name of the setting that differs.
        what: &'static str,
        /// The value of the setting in the first run.
        first: String,
        /// The directory of the first run.
        first_run: String,
        /// The value of the setting in the second run.
        second: String,
        /// The directory of the second run.
        second_run: String,
    },
    /// The faults differ.
    #[error(
        "the runs cannot be compared: their fault schedules differ: {first_run} has {}, \
         {second_run} has {second}, and {difference}; run both with the same --schedule",
        many(*first, "fault")
    )]
    Schedule {
        /// The directory of the first run.
        first_run: String,
        /// The number of faults in the first run.
        first: usize,
        /// The directory of the second run.
        second_run: String,
        /// The number of faults in the second run.
        second: usize,
        /// The first difference between the two schedules, in words.
        difference: String,
    },
}

/// A setting that must be equal in all runs.
type Setting = (&'static str, fn(&RunInfo) -> String);

const SETTINGS: [Setting; 7] = [
    ("the workload", |info| info.workload.clone()),
    ("the number of nodes", |info| info.nodes.to_string()),
    ("the number of clients", |info| info.concurrency().to_string()),
    ("the rate", |info| info.rate().map_or("max".to_owned(), |rate| rate.to_string())),
    ("the time limit in milliseconds", |info| info.time_limit_ms().to_string()),
    ("the client timeout in milliseconds", |info| info.client_timeout_ms().to_string()),
    ("whether it is simulated", |info| info.simulated.to_string()),
];

/// Returns the common settings of runs that are sorted by seed. `names` are the names of the sides.
///
/// # Errors
/// Fails if the runs cannot be compared. The error names two of them and the reason.
pub fn shared_settings(
    names: &[String],
    entries: &[ComparisonInput],
) -> Result<SharedSettings, IncomparableRunsError> {
    if names.len() < 2 {
        return Err(IncomparableRunsError::Sides(names.len()));
    }
    let Some(first) = entries.first() else { return Err(IncomparableRunsError::Sides(1)) };
    for entry in entries {
        for (what, setting) in SETTINGS {
            let expected = setting(&first.info);
            let found = setting(&entry.info);
            if expected != found {
                let first_run = first.directory.clone();
                let second_run = entry.directory.clone();
                return Err(IncomparableRunsError::Setting {
                    what,
                    first: expected,
                    first_run,
                    second: found,
                    second_run,
                });
            }
        }
    }
    let mut seeds: Vec<u64> = entries.iter().map(|entry| entry.info.seed).collect();
    seeds.dedup();
    for seed in &seeds {
        one_each(names, entries, *seed)?;
        same_faults(entries, *seed)?;
    }
    let info = &first.info;
    Ok(SharedSettings {
        workload: info.workload.clone(),
        nodes: info.nodes,
        concurrency: info.concurrency(),
        rate: info.rate(),
        time_limit_ms: info.time_limit_ms(),
        client_timeout_ms: info.client_timeout_ms(),
        simulated: info.simulated,
        seeds,
    })
}

fn one_each(names: &[String], entries: &[ComparisonInput], seed: u64) -> Result<(), IncomparableRunsError> {
    let runs_on =
        |side: usize| entries.iter().filter(|entry| entry.info.seed == seed && entry.side == side).count();
    let fullest_side = (0..names.len()).max_by_key(|side| runs_on(*side)).unwrap_or(0);
    let odd = (0..names.len()).find(|side| runs_on(*side) != 1);
    odd.map_or(Ok(()), |odd| {
        Err(IncomparableRunsError::Seeds {
            side: names[odd].clone(),
            found: runs_on(odd),
            other: names[fullest_side].clone(),
            expected: runs_on(fullest_side),
            seed,
        })
    })
}

fn same_faults(entries: &[ComparisonInput], seed: u64) -> Result<(), IncomparableRunsError> {
    let mut of_seed = entries.iter().filter(|entry| entry.info.seed == seed);
    let Some(first) = of_seed.next() else { return Ok(()) };
    let other = of_seed.find(|entry| entry.schedule.faults != first.schedule.faults);
    other.map_or(Ok(()), |other| {
        let first_faults = &first.schedule.faults;
        let other_faults = &other.schedule.faults;
        let at = first_faults
            .iter()
            .zip(other_faults)
            .position(|(left, right)| left != right)
            .unwrap_or(first_faults.len().min(other_faults.len()));
        let describe = |faults: &[ordalia_nemesis::TimedFault]| {
            faults.get(at).map_or("nothing".to_owned(), |fault| {
                format!("{} at {} ms", fault.fault.kind().name(), fault.at_ms)
            })
        };
        Err(IncomparableRunsError::Schedule {
            first_run: first.directory.clone(),
            first: first_faults.len(),
            second_run: other.directory.clone(),
            second: other_faults.len(),
            difference: format!("fault {at} is {} and {}", describe(first_faults), describe(other_faults)),
        })
    })
}
