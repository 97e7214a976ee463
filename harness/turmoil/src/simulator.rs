//! Adapts a service to a catalog target.

use std::any::TypeId;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use ordalia::Catalog;
use ordalia::catalog::{Simulator, SimulatorCapabilities, TargetEntry};
use ordalia::generator::Workload;
use ordalia::node::{ClusterSizeError, Topology, at_least};
use ordalia_nemesis::{CutMode, FaultCapabilities, FaultKind, SupportedFaultVariants, UnsyncedDataLoss};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings};

use crate::process::{Job, Launcher};
use crate::service::{fault_model, groups};
use crate::{Service, cluster, sandbox};

/// Creates an entry for the service `S`, to pass to [`Catalog::with_entry`]. In a test, call this from the
/// test's own thread.
pub fn target<S: Service>() -> TargetEntry {
    let engine = Turmoil {
        service: TypeId::of::<S>(),
        turn: AtomicU64::new(0),
        launcher: Launcher::for_this_thread(),
        run: |job, workload, fail| {
            let Job { settings, recording, .. } = job;
            sandbox::run(settings.seed, S::STEP_LIMIT, fail, || {
                cluster::run::<S>(settings, workload(), *recording).map_err(|error| error.to_string())
            })
        },
    };
    TargetEntry {
        workloads: S::WORKLOADS,
        nodes: S::SIZES.first().copied().unwrap_or(1),
        // Entries can be copied, and a program makes only a few.
        ..TargetEntry::simulated(S::INFO, topology::<S>(), Box::leak(Box::new(engine)))
    }
}

fn topology<S: Service>() -> Topology {
    const { assert!(!S::SIZES.is_empty(), "Service::SIZES needs at least one size") };
    Topology {
        groups: |nodes, _| groups::<S>(nodes),
        neighbours: |config| config.peers().collect(),
        fault_model: |_| fault_model::<S>(),
        external_service: |_, _, _| None,
        check_size: check_size::<S>,
        sizes: || S::SIZES,
        theory: |_, _| Vec::new(),
        invariants: Vec::new,
        has_records: true,
    }
}

/// Each step of turmoil visits each pair of hosts for each host.
const MAX_NODES: u16 = 25;

fn check_size<S: Service>(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
    if nodes > MAX_NODES {
        return Err(ClusterSizeError::Unsupported(format!(
            "expected at most {MAX_NODES} nodes in turmoil, found {nodes}"
        )));
    }
    at_least(
        S::SIZES.iter().copied().min().unwrap_or(1),
        nodes,
        "this is the smallest size in Service::SIZES",
    )
}

/// Runs a job in this process. The workload is made inside of the sandbox.
type Run =
    fn(&Job, &(dyn Fn() -> Box<dyn Workload> + Sync), sandbox::FailureHandler) -> Result<SimRun, String>;

#[derive(Debug)]
struct Turmoil {
    service: TypeId,
    /// The value of [`TURNS`] when its test began.
    turn: AtomicU64,
    launcher: Launcher,
    run: Run,
}

thread_local! {
    /// How many tests have begun on this thread. A function may have several, and a new process must reach the right one.
    static TURNS: Cell<u64> = const { Cell::new(0) };
}

impl Turmoil {
    fn test(&self) -> String {
        format!("{} of {:?}", self.turn.load(Relaxed), self.service)
    }
}

impl Simulator for Turmoil {
    fn abilities(&self) -> SimulatorCapabilities {
        let support = FaultCapabilities {
            variants: SupportedFaultVariants {
                cuts: vec![CutMode::Drop],
                losses: vec![UnsyncedDataLoss::Everything],
                always_loses_names: true,
            },
            // A kill keeps the unsynced data, so sweeps need power losses too.
            swept: vec![FaultKind::PowerLoss],
            missing_kind_hint: Some(
                " in its simulator, which supports kill, power-loss, partition and delay",
            ),
            ..FaultCapabilities::default()
        };
        SimulatorCapabilities {
            faults: vec![FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Partition, FaultKind::Delay],
            support,
            triggers: &[],
            // All hosts share one clock.
            has_clock_drift: false,
            is_in_process: false,
        }
    }

    fn simulate(
        &self,
        settings: &SimSettings,
        name: &str,
        _: &dyn Workload,
        recording: RecordingOptions,
    ) -> anyhow::Result<SimRun> {
        let test = self.test();
        let workload = name.to_owned();
        self.launcher.run(&Job { test, workload, settings: settings.clone(), recording })
    }

    fn take_over(&self, catalog: &Catalog) -> bool {
        self.turn.store(TURNS.replace(TURNS.get() + 1), Relaxed);
        let Some(job) = Job::for_this_process() else { return false };
        if let Ok(workload) = catalog.find_workload(&job.workload)
            && job.test == self.test()
        {
            let make = || (workload.make)(&job.settings.workload());
            Job::finish(&(self.run)(&job, &make, |why| Job::finish(&Err(why))));
        }
        true
    }
}
