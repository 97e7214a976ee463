//! Tests leader rotation, which makes each node the leader during the final phase so that clients read every
//! replica.

use std::collections::BTreeSet;

use ordalia_checker::{Budget, Verdict};
use ordalia_nemesis::{Disk, DiskFault, Schedule, Targets, TimedFault};
use ordalia_node::NodeId;
use ordalia_raft_kv::RaftKv;
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use ordalia_store::plan::Rate;

/// Runs a fault-free simulation, and returns the number of distinct leaders and the number of history events.
fn leaders_and_events(nodes: u16, rotate_leaders: bool) -> (usize, usize) {
    let mut settings = SimSettings::under(Schedule::empty(nodes));
    settings.plan.rotate_leaders = rotate_leaders;
    settings.plan.rate = Some(Rate(Some(50.0)));
    let workload = (ordalia_workloads::find("register").unwrap().make)(&settings.workload());
    let run = simulate::<RaftKv>(
        &settings,
        workload.as_ref(),
        RecordingOptions { status: true, ..RecordingOptions::default() },
    );
    let leaders =
        run.status.iter().filter(|sample| sample.status.as_ref().is_some_and(|status| status.is_leader()));
    let history = ordalia_checker::History::new(run.events.clone()).unwrap();
    let verdict = run.judge_history(&history, &settings, workload.as_ref(), &Budget::default());
    assert_eq!(verdict.valid, Verdict::Valid, "{verdict:?}");
    let contacted =
        BTreeSet::from_iter(run.events.iter().rev().take(24).filter_map(|event| event.node.as_deref()));
    assert_eq!(contacted.len() == 1, rotate_leaders, "a round asks only its leader: {contacted:?}");
    (BTreeSet::from_iter(leaders.map(|sample| sample.node)).len(), run.events.len())
}

#[test]
fn final_reads_are_repeated_with_each_node_as_leader() {
    for nodes in [3, 4, 5] {
        let (one, few) = leaders_and_events(nodes, false);
        let (all, many) = leaders_and_events(nodes, true);
        assert_eq!((one, all), (1, nodes.into()));
        // The final reads are repeated under each leader. They cover at least 12 keys, and each read adds two
        // events: an invocation and a completion.
        assert!(many >= few + usize::from(nodes) * 24, "{few} and {many}");
    }
}

#[test]
fn rotation_does_not_abort_run_with_one_damaged_node() {
    let damage = Disk { targets: Targets::Nodes(vec![NodeId::new(2)]), fault: DiskFault::Flip };
    let schedule = Schedule::new(4, None, vec![TimedFault::new(500, 100, damage)]);
    let mut settings = SimSettings::under(schedule);
    settings.plan.rotate_leaders = true;
    settings.plan.rate = Some(Rate(Some(100.0)));
    let workload = (ordalia_workloads::find("register").unwrap().make)(&settings.workload());
    assert_eq!(
        simulate::<RaftKv>(&settings, workload.as_ref(), RecordingOptions::default()).info.ended_early,
        None
    );
}
