//! No workload may pass a degenerate system.
//!
//! Each impostor wraps the nodes of a correct target, so its answers are well formed and its cluster looks healthy. The
//! runs are simulated without the invariants of the target, which someone else's system would not have either.

mod amnesia;
mod central;
mod changes;
mod impostor;

use std::collections::BTreeMap;
use std::time::Duration;

use central::Central;
use impostor::{Defect, Impostor};
use ordalia_algorithms::chain::Chain;
use ordalia_algorithms::dht::Dht;
use ordalia_algorithms::dissemination::{CausalBroadcast, Gossip};
use ordalia_algorithms::elections::Bully;
use ordalia_algorithms::failure_detector::FailureDetector;
use ordalia_algorithms::gateway::Gateway;
use ordalia_algorithms::maelstrom::Echo;
use ordalia_algorithms::map_reduce::MapReduce;
use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_coordination::Coordination;
use ordalia_generator::{WorkloadInfo, unsupported};
use ordalia_nemesis::{Kill, Schedule, Targets, TimedFault};
use ordalia_node::{Node, NodeGroup, NodeInfo, Topology};
use ordalia_raft_kv::RaftKv;
use ordalia_sensor_barrier::SensorBarrier;
use ordalia_sim::{Latency, RecordingOptions, SimSettings, SimulateFn, simulate};
use ordalia_store::plan::{Concurrency, Rate};
use ordalia_tiers::{nightly, second_tier};

/// The pairs in which the impostor is a correct system.
const CORRECT: [(&str, &[Defect]); 4] = [
    // Nothing is written, and the request is the answer.
    ("echo", &[Defect::StoresNothing, Defect::RefusesWrites, Defect::ReadOnlyAfterRestart, Defect::Echoes]),
    // Nothing is written: each job brings its input.
    ("word-count", &[Defect::StoresNothing, Defect::RefusesWrites, Defect::ReadOnlyAfterRestart]),
    // Nothing is written. A leader that never changes is allowed, if it is back at the end.
    (
        "leader",
        &[Defect::StoresNothing, Defect::RefusesWrites, Defect::ReadOnlyAfterRestart, Defect::Constant],
    ),
    // Nothing is written.
    ("detection", &[Defect::RefusesWrites, Defect::ReadOnlyAfterRestart]),
];

/// A correct target whose nodes an impostor can wrap.
struct Model {
    info: NodeInfo,
    topology: Topology,
    workloads: &'static [&'static str],
    nodes: u16,
    simulate: SimulateFn,
}

fn model<N: Node + 'static>(nodes: u16) -> Model {
    let simulate = simulate::<Impostor<N>>;
    Model { info: N::INFO, topology: Topology::new::<N>(), workloads: N::WORKLOADS, nodes, simulate }
}

/// The first target that names the workload as its own, or else the first that supports its requests.
fn model_for(workload: &WorkloadInfo) -> Model {
    let mut models = vec![
        model::<RaftKv>(3),
        model::<Coordination>(5),
        model::<SensorBarrier>(5),
        model::<Gossip>(3),
        model::<CausalBroadcast>(3),
        model::<Gateway>(5),
        model::<Bully>(3),
        model::<FailureDetector>(3),
        model::<Dht>(5),
        model::<Chain>(3),
        model::<MapReduce>(3),
        model::<Echo>(3),
        model::<Central>(3),
    ];
    let own = models.iter().position(|model| model.workloads.contains(&workload.name));
    let supports = |model: &Model| unsupported(workload.requires, model.info.supports).is_none();
    let found = own.or_else(|| models.iter().position(supports));
    models.swap_remove(
        found.unwrap_or_else(|| panic!("add a correct target for {} to this list", workload.name)),
    )
}

/// Simulates a workload. The first node that takes clients is killed, and restarts shortly before the load ends, so the
/// load before has enough successes of each kind.
fn verdict(info: &WorkloadInfo, defect: Defect) -> TestVerdict {
    let model = model_for(info);
    let victim = NodeGroup::for_clients(&(model.topology.groups)(model.nodes, &BTreeMap::new()))[0];
    let kill = TimedFault::new(4_000, 3_500, Kill { targets: Targets::Nodes(vec![victim]) });
    let mut settings = SimSettings::under(Schedule::new(model.nodes, None, vec![kill]));
    settings.plan.concurrency = Some(Concurrency::Total(usize::from(model.nodes)));
    settings.plan.rate = Some(Rate(Some(40.0)));
    settings.plan.time_limit = Some(Duration::from_secs(8));
    settings.plan.client_timeout = Some(Duration::from_millis(1_500));
    settings.plan.liveness = Some(Duration::from_secs(4));
    settings.plan.no_invariants = true;
    // Some final phases repeat a failed operation without a pause. Distant clients keep their number small.
    settings.environment.client = Latency::micros(5_000, 10_000);
    settings.plan.bugs = vec![format!("{defect:?}")];
    let workload = (info.make)(&settings.workload());
    let run = (model.simulate)(&settings, workload.as_ref(), RecordingOptions::default());
    assert_eq!(run.info.deaths, [], "{} with {defect:?}", info.name);
    run.judge(&settings, workload.as_ref(), &Budget::default()).unwrap()
}

/// Runs every workload of the catalog against one impostor.
fn assert_is_caught(defect: Defect) {
    let wrong = ordalia_workloads::ALL.iter().filter_map(|info| {
        let is_named = CORRECT.iter().any(|(name, defects)| *name == info.name && defects.contains(&defect));
        let verdict = verdict(info, defect);
        let reasons: Vec<_> = verdict.checkers.values().flat_map(|judgement| judgement.reasons()).collect();
        let is_right = (verdict.valid == Verdict::Valid) == (is_named || defect == Defect::None);
        (!is_right).then(|| format!("{} is {}: {reasons:?}", info.name, verdict.valid))
    });
    let wrong: Vec<String> = wrong.collect();
    assert!(wrong.is_empty(), "with {defect:?}:\n{}", wrong.join("\n"));
}

/// Otherwise the other tests would pass for the wrong reason.
#[second_tier]
#[test]
fn without_a_defect_every_workload_is_valid() {
    assert_is_caught(Defect::None);
}

#[nightly]
#[test]
fn a_system_that_stores_nothing_is_not_valid() {
    assert_is_caught(Defect::StoresNothing);
}

#[second_tier]
#[test]
fn a_system_that_refuses_all_writes_is_not_valid() {
    assert_is_caught(Defect::RefusesWrites);
}

#[second_tier]
#[test]
fn a_system_with_constant_answers_is_not_valid() {
    assert_is_caught(Defect::Constant);
}

#[nightly]
#[test]
fn a_system_that_echoes_its_requests_is_not_valid() {
    assert_is_caught(Defect::Echoes);
}

#[second_tier]
#[test]
fn a_node_that_is_read_only_after_its_restart_is_not_valid() {
    assert_is_caught(Defect::ReadOnlyAfterRestart);
}

#[second_tier]
#[test]
fn a_node_that_hangs_is_not_valid() {
    assert_is_caught(Defect::Hangs);
}

#[second_tier]
#[test]
fn a_node_that_hangs_after_its_restart_is_named() {
    let verdict = verdict(ordalia_workloads::find("register").unwrap(), Defect::HangsAfterRestart);
    let [finding] = &verdict.checkers["liveness"].findings[..] else { panic!("{verdict:?}") };
    assert_eq!((verdict.valid, finding.kind.as_str()), (Verdict::Invalid, "node-not-recovered"));
    assert_eq!(finding.facts.nodes, ["n1"]);
}
