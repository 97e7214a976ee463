//! A service as a target of a catalog.

use std::any::type_name;
use std::collections::BTreeMap;

use ordalia::Catalog;
use ordalia::catalog::{Engine, TargetEntry};
use ordalia::generator::Workload;
use ordalia::node::{FaultModel, Group, Topology, at_least};
use ordalia_nemesis::FaultKind;
use ordalia_sim::{SimRun, SimSettings, Watch};

use crate::process::{Job, Launcher};
use crate::{Service, cluster, sandbox};

/// The entry of the service `S` for [`Catalog::with_entry`]. In a test, call it on the thread of the test.
pub fn target<S: Service>() -> TargetEntry {
    let engine = Turmoil {
        service: type_name::<S>(),
        launcher: Launcher::of_this_thread(),
        run: |job, workload, fail| {
            let Job { settings, watch, .. } = job;
            sandbox::run(settings.seed, S::STEP_LIMIT, fail, || {
                cluster::run::<S>(settings, workload(), *watch)
            })
        },
    };
    TargetEntry {
        workloads: S::WORKLOADS,
        nodes: S::SIZES.first().copied().unwrap_or(1),
        // Entries can be copied, and a program makes only a few.
        ..TargetEntry::of_engine(S::INFO, topology::<S>(), Box::leak(Box::new(engine)))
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

pub(crate) fn groups<S: Service>(nodes: u16) -> Vec<Group> {
    let (elects, followers_refuse) = (S::ELECTION_TIMEOUT.is_some(), S::FOLLOWERS_REFUSE);
    Group::of_all(nodes).into_iter().map(|group| Group { elects, followers_refuse, ..group }).collect()
}

pub(crate) fn fault_model<S: Service>() -> FaultModel {
    FaultModel { election_timeout: S::ELECTION_TIMEOUT, ..FaultModel::default() }
}

/// Each step of turmoil visits each pair of hosts for each host.
const MOST_NODES: u16 = 25;

fn check_size<S: Service>(nodes: u16, _: &BTreeMap<String, String>) -> Result<(), String> {
    if nodes > MOST_NODES {
        return Err(format!("expected at most {MOST_NODES} nodes in turmoil, found {nodes}"));
    }
    at_least(S::SIZES.iter().copied().min().unwrap_or(1), nodes, "Service::SIZES has no smaller cluster")
}

/// Runs a job in this process. The workload is made inside of the sandbox.
type Run = fn(&Job, &(dyn Fn() -> Box<dyn Workload> + Sync), sandbox::Fail) -> Result<SimRun, String>;

#[derive(Debug)]
struct Turmoil {
    /// The type of the service. Two services in one test function may have the same name.
    service: &'static str,
    launcher: Launcher,
    run: Run,
}

impl Engine for Turmoil {
    fn faults(&self) -> &[FaultKind] {
        &[FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Partition, FaultKind::Delay]
    }

    fn simulate(&self, settings: &SimSettings, workload: &str, watch: Watch) -> anyhow::Result<SimRun> {
        let (service, workload) = (self.service.to_owned(), workload.to_owned());
        self.launcher.run(&Job { service, workload, settings: settings.clone(), watch })
    }

    fn take_over(&self, catalog: &Catalog) -> bool {
        let Some(job) = Job::of_this_process() else { return false };
        if let Some(workload) =
            catalog.find_workload(&job.workload).ok().filter(|_| job.service == self.service)
        {
            let make = || (workload.make)(&job.settings.workload());
            Job::finish(&(self.run)(&job, &make, |why| Job::finish(&Err(why))));
        }
        true
    }
}
