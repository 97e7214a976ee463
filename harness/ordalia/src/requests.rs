//! Determines which workloads send each of a target's request types.
//!
//! A workload cannot find a bug in a request that it never sends, so requests are recorded in short,
//! fault-free simulations rather than declared.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ordalia_checker::Checker;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, unsupported};
use ordalia_node::Body;
use ordalia_sim::RecordingOptions;
use ordalia_store::plan::TestPlan;

use crate::Catalog;
use crate::Error;
use crate::catalog::{TargetEntry, WorkloadDescriptor};
use crate::run::SimTests;

/// The length of each recorded test.
const TIME_LIMIT: Duration = Duration::from_secs(3);

/// The seeds to record, until all requests that the workload requires were made.
const SEEDS: Range<u64> = 0..4;

/// A type of request that a target supports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestType {
    /// The target's name.
    pub target: String,
    /// The type on the wire.
    pub name: String,
    /// The workloads for this target that make such requests.
    pub made_by: Vec<String>,
}

/// Returns the request types of all targets.
///
/// # Errors
/// Fails if a workload cannot be simulated.
pub fn request_types(catalog: &Catalog) -> Result<Vec<RequestType>, Error> {
    let mut recorded: Vec<(&WorkloadDescriptor, BTreeSet<String>)> = Vec::new();
    for workload in catalog.workloads() {
        // One that only external programs can run is taken at its word.
        let declared = || Ok(workload.requires.iter().cloned().collect());
        recorded.push((
            workload,
            target_for(catalog, workload)
                .map_or_else(declared, |target| record(catalog, target, workload))?,
        ));
    }
    let mut types = Vec::new();
    for info in catalog.infos() {
        let fits = |workload: &WorkloadDescriptor| unsupported(&workload.requires, &info.supports).is_none();
        for name in &info.supports {
            let making = recorded.iter().filter(|(workload, made)| made.contains(name) && fits(workload));
            let made_by = making.map(|(workload, _)| workload.name.clone()).collect();
            types.push(RequestType { target: info.name.clone(), name: name.clone(), made_by });
        }
    }
    Ok(types)
}

/// The target for the recorded tests of a workload: one that lists it, or else one that supports it.
fn target_for<'a>(catalog: &'a Catalog, workload: &WorkloadDescriptor) -> Option<&'a TargetEntry> {
    let lists = |target: &&TargetEntry| target.workloads.contains(&workload.name.as_str());
    let supports = |target: &&TargetEntry| unsupported(&workload.requires, target.info.supports).is_none();
    let targets = catalog.targets();
    targets.iter().find(lists).or_else(|| targets.iter().find(supports))
}

/// The types of the requests that a workload makes.
fn record(
    catalog: &Catalog,
    target: &TargetEntry,
    workload: &WorkloadDescriptor,
) -> Result<BTreeSet<String>, Error> {
    if !target.simulator.abilities().is_in_process {
        // The requests are made in another process, so the workload's declaration stands for them.
        return Ok(workload.requires.iter().cloned().collect());
    }
    let plan = TestPlan {
        target: target.info.name.to_owned(),
        workload: Some(workload.name.clone()),
        faults: Some("none".to_owned()),
        time_limit: Some(TIME_LIMIT),
        ..TestPlan::default()
    };
    let tests = SimTests::new(catalog, &plan)?;
    let mut made = BTreeSet::new();
    for seed in SEEDS {
        let test = tests.test(seed);
        let recorder = Recorder { workload: test.workload(), made: Mutex::default() };
        target.simulator.simulate(&test.settings, &workload.name, &recorder, RecordingOptions::default())?;
        made.append(&mut recorder.made.into_inner().unwrap_or_else(PoisonError::into_inner));
        if workload.requires.iter().all(|name| made.contains(name)) {
            break;
        }
    }
    Ok(made)
}

/// Records the types of a workload's requests.
struct Recorder {
    workload: Box<dyn Workload>,
    made: Mutex<BTreeSet<String>>,
}

impl Workload for Recorder {
    fn load(&self) -> Box<dyn Generator> {
        self.workload.load()
    }

    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        self.workload.final_phase(invoked)
    }

    fn final_reads(&self, invoked: u64) -> Vec<Op> {
        self.workload.final_reads(invoked)
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        let request = self.workload.request(op, process);
        self.made.lock().unwrap_or_else(PoisonError::into_inner).insert(request.kind().to_owned());
        request
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        self.workload.complete(op, request, reply)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        self.workload.checkers()
    }
}
