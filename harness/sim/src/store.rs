//! Stores a simulated run as a run directory.
//!
//! # Simulated and real runs have the same files
//! `sim` writes the same records, so `judge` and `report` read the same layout. It adds `sim.json`, which
//! allows an exact replay, and `trace.jsonl`.
//!
//! # A stored run is not kept in memory
//! [`simulate_into`] writes the history and the status samples as they come, and limits the trace.

use std::io::{self, BufWriter, Write};

use ordalia_generator::Workload;
use ordalia_history::Event;
use ordalia_nemesis::Schedule;
use ordalia_node::process::Program;
use ordalia_store::record::{
    RecordError, RunDirectory, StatusSample, write_history, write_json, write_json_lines, write_whole,
};
use serde::Serialize;

use crate::trace::TraceLimits;
use crate::world::World;
use crate::{RecordingOptions, SimRun, SimSettings, TraceEvent};

/// Runs one test, and writes the files of [`SimRun::store_history`]. The returned run lacks their records.
///
/// # Errors
/// Fails if a file cannot be written.
pub fn simulate_into(
    program: &dyn Program,
    settings: &SimSettings,
    workload: &dyn Workload,
    directory: &RunDirectory,
) -> Result<SimRun, RecordError> {
    let keeps_history = needs_history(settings, workload);
    let mut run = SimRun::default();
    let mut simulate = |history: &mut dyn Write, status: &mut dyn Write| {
        let mut written = Ok(());
        let mut outlet = |events: &mut Vec<Event>, samples: &mut Vec<StatusSample>| {
            if !keeps_history {
                move_lines(events, history, &mut written);
            }
            move_lines(samples, status, &mut written);
        };
        let world = World::new(program, settings, workload, RecordingOptions { status: true, trace: true });
        run = world.bounded(&mut outlet, TraceLimits::STORED).run();
        move_lines(&mut run.events, history, &mut written);
        move_lines(&mut run.status, status, &mut written);
        written
    };
    write_whole(&directory.history(), |history| {
        directory.status().replace(|file| {
            let mut status = BufWriter::new(file);
            simulate(history, &mut status)?;
            status.flush()
        })
    })?;
    Ok(run)
}

/// Writes each value as a line of JSON, and removes it. `written` keeps the first error, because a simulation cannot fail.
fn move_lines<T: Serialize>(values: &mut Vec<T>, file: &mut dyn Write, written: &mut io::Result<()>) {
    if written.is_ok() {
        let mut lines = Vec::new();
        let add = |value| serde_json::to_writer(&mut lines, value).map(|()| lines.push(b'\n'));
        let encoded = values.iter().try_for_each(add).map_err(io::Error::from);
        *written = encoded.and_then(|()| file.write_all(&lines));
    }
    values.clear();
}

/// Runs a test again, and returns its trace up to `end_ns` since the start of the simulation. A [gap](SimRun::trace_gap) is
/// then before that time.
pub fn trace_until(
    program: &dyn Program,
    settings: &SimSettings,
    workload: &dyn Workload,
    end_ns: u64,
) -> Vec<TraceEvent> {
    let keeps_history = needs_history(settings, workload);
    let mut discard = |events: &mut Vec<Event>, samples: &mut Vec<StatusSample>| {
        if !keeps_history {
            events.clear();
        }
        samples.clear();
    };
    let world = World::new(program, settings, workload, RecordingOptions { status: false, trace: true });
    world.bounded(&mut discard, TraceLimits { end_ns, ..TraceLimits::STORED }).run().trace
}

/// Whether the driver checks eventual properties during the run, for which it needs the whole history.
fn needs_history(settings: &SimSettings, workload: &dyn Workload) -> bool {
    let criteria = workload.criteria(settings.plan.claim.as_deref(), &settings.plan.options);
    criteria.checkers.iter().any(|checker| checker.is_eventual())
}

impl SimRun {
    /// Writes the files of the run, except `sim.json`, which the caller writes.
    pub fn store(&self, schedule: &Schedule, directory: &RunDirectory) -> Result<(), RecordError> {
        self.store_history(directory)?;
        self.store_rest(schedule, directory)
    }

    /// Writes the history and the status samples.
    pub fn store_history(&self, directory: &RunDirectory) -> Result<(), RecordError> {
        write_json_lines(&directory.status(), &self.status)?;
        write_history(&directory.history(), &self.events)
    }

    /// Writes the other files of [`store`](Self::store).
    pub fn store_rest(&self, schedule: &Schedule, directory: &RunDirectory) -> Result<(), RecordError> {
        directory.write_info(&self.info)?;
        write_json(&directory.schedule(), schedule)?;
        write_json_lines(&directory.faults(), &self.faults)?;
        write_json_lines(&directory.trace(), &self.trace)?;
        write_json(&directory.links(), &self.links)?;
        write_json(&directory.disks(), &self.disks)
    }
}
