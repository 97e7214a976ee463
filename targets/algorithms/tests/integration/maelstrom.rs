//! Each target with the workload of the same name, in the simulator with faults.

use std::time::Duration;

use ordalia_algorithms::maelstrom::{Broadcast, Echo};
use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_nemesis::{Profile, generate};
use ordalia_node::Node;
use ordalia_sim::{SimSettings, Watch, simulate};
use ordalia_store::record::TargetSettings;

const NODES: u16 = 5;

/// One test of ten virtual seconds, with the workload of the target's name.
fn test<N: Node>(seed: u64, faults: &str, bug: Option<&str>) -> TestVerdict {
    let profile = Profile { interval_ms: 2_000, ..Profile::parse(faults).expect("a profile") };
    let settings = SimSettings {
        seed,
        target: TargetSettings {
            name: N::INFO.name.to_owned(),
            options: Default::default(),
            bugs: bug.map(str::to_owned).into_iter().collect(),
        },
        concurrency: 5,
        rate: Some(50.0),
        time_limit: Duration::from_secs(10),
        client_timeout: Duration::from_secs(1),
        ..SimSettings::under(generate(seed, NODES, 10_000, &profile))
    };
    let workload = ordalia_workloads::find(N::INFO.name).expect("a workload of the target's name");
    let workload = (workload.make)(&settings.workload());
    let run = simulate::<N>(&settings, workload.as_ref(), Watch::default());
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
    for (bug, faults) in [("no-retry", "loss"), ("early-answer", "kill:one")] {
        let lost = |seed| {
            let verdict = test::<Broadcast>(seed, faults, Some(bug));
            verdict.checkers["set-full"].valid == Verdict::Invalid
        };
        assert!((0..10).any(lost), "{bug} is not found");
    }
}
