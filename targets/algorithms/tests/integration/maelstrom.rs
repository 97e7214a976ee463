//! Each target with the workload of the same name, in the simulator with faults.

use std::time::Duration;

use ordalia_algorithms::maelstrom::{Broadcast, Echo};
use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_nemesis::{FaultSelection, generate};
use ordalia_node::Node;
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use ordalia_store::plan::{Concurrency, Rate};

const NODES: u16 = 5;

/// One test of ten virtual seconds, with the workload of the target's name.
fn test<N: Node>(seed: u64, faults: &str, bug: Option<&str>) -> TestVerdict {
    let selection =
        FaultSelection { interval_ms: 2_000, ..FaultSelection::parse(faults).expect("a profile") };
    let mut settings = SimSettings { seed, ..SimSettings::under(generate(seed, NODES, 10_000, &selection)) };
    settings.plan.target = N::INFO.name.to_owned();
    settings.plan.bugs = bug.map(str::to_owned).into_iter().collect();
    settings.plan.concurrency = Some(Concurrency::Total(5));
    settings.plan.rate = Some(Rate(Some(50.0)));
    settings.plan.time_limit = Some(Duration::from_secs(10));
    settings.plan.client_timeout = Some(Duration::from_secs(1));
    let workload = ordalia_workloads::find(N::INFO.name).expect("a workload of the target's name");
    let workload = (workload.make)(&settings.workload());
    let run = simulate::<N>(&settings, workload.as_ref(), RecordingOptions::default());
    run.judge(&settings, workload.as_ref(), &Budget::default()).expect("a history that pairs")
}

#[test]
fn echo_returns_each_request() {
    for seed in 0..3 {
        let verdict = test::<Echo>(seed, "kill:one,pause:one", None);
        assert_eq!(verdict.valid, Verdict::Valid, "seed {seed}: {verdict:#?}");
    }
}

#[test]
fn all_nodes_finally_have_all_messages() {
    for seed in 0..5 {
        let verdict = test::<Broadcast>(seed, "kill:one,partition:halves,loss", None);
        assert_eq!(verdict.valid, Verdict::Valid, "seed {seed}: {verdict:#?}");
    }
}

#[test]
fn planted_bugs_lose_messages() {
    for (bug, faults) in [("no-retry", "loss"), ("early-ack", "kill:one")] {
        let lost = |seed| {
            let verdict = test::<Broadcast>(seed, faults, Some(bug));
            verdict.checkers["set-full"].valid == Verdict::Invalid
        };
        assert!((0..10).any(lost), "{bug} is not found");
    }
}
