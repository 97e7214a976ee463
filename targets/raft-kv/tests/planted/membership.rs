//! Simulates membership changes. Correct nodes must pass, and the planted bugs must be caught by the rules, the
//! invariants and the history checker.

use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_nemesis::{
    ClusterUnderTest, Disk, DiskFault, Fault, FaultKind, FaultSelection, Membership, Pause, Schedule,
    Targets, TimedFault, generate_for,
};
use ordalia_node::{FaultModel, Node, NodeId};
use ordalia_raft_kv::RaftKv;
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, simulate};
use ordalia_tiers::second_tier;

/// Which checks run in addition to the history checker.
#[derive(Clone, Copy, PartialEq)]
enum CheckLevel {
    Rules,
    Invariants,
    HistoryOnly,
}

fn run(seed: u64, faults: &str, bugs: &[&str], level: CheckLevel) -> (SimRun, TestVerdict) {
    let selection = FaultSelection { interval_ms: 500, ..FaultSelection::parse(faults).unwrap() };
    let rules = if level == CheckLevel::Rules { "on" } else { "off" };
    let reads = if seed.is_multiple_of(2) { "read-index" } else { "lease" };
    let options =
        [("election-timeout-ms", "100"), ("snapshot-every", "40"), ("reads", reads), ("rules", rules)];
    let options = options.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let FaultModel { triggers, election_timeout, .. } = RaftKv::fault_model(&options);
    let cluster = ClusterUnderTest {
        triggers: triggers.iter().map(|trigger| trigger.name.to_owned()).collect(),
        election_timeout,
        ..ClusterUnderTest::new(5)
    };
    let schedule = generate_for(seed, &cluster, 3_000, &selection);
    let invariants = level != CheckLevel::HistoryOnly;
    let mut settings = SimSettings { seed, ..SimSettings::under(schedule) };
    settings.plan.no_invariants = !invariants;
    settings.plan.options = options;
    settings.plan.bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
    simulate_and_judge(&settings)
}

fn simulate_and_judge(settings: &SimSettings) -> (SimRun, TestVerdict) {
    let workload = (ordalia_workloads::find("register").unwrap().make)(&settings.workload());
    let run = simulate::<RaftKv>(settings, workload.as_ref(), RecordingOptions::default());
    let verdict = run.clone().judge(settings, workload.as_ref(), &Budget::default()).unwrap();
    (run, verdict)
}

fn nodes(numbers: &[u16]) -> Targets {
    Targets::Nodes(numbers.iter().copied().map(NodeId::new).collect())
}

/// Removes n3 from a three-node cluster for two seconds, optionally while another fault is active.
fn remove_n3_during(other: Option<Fault>) -> (SimRun, TestVerdict) {
    let removal = TimedFault::new(600, 2_000, Membership { targets: nodes(&[3]), replaces: false });
    let faults = other.map(|other| TimedFault::new(500, 2_200, other)).into_iter().chain([removal]);
    simulate_and_judge(&SimSettings::under(Schedule::new(3, None, faults.collect())))
}

/// Simulates the first 40 seeds with `bug` enabled, under the faults that `RaftKv::SHOWN_UNDER` lists for that bug.
fn runs_with(bug: &str, level: CheckLevel) -> impl Iterator<Item = (SimRun, TestVerdict)> {
    let (_, faults) = RaftKv::SHOWN_UNDER.iter().find(|(name, _)| *name == bug).unwrap();
    (0..40).map(move |seed| run(seed, faults, &[bug], level))
}

fn first_violated(bug: &str, level: CheckLevel) -> String {
    let first = runs_with(bug, level).find_map(|(run, _)| run.info.findings.into_iter().next());
    first.map_or("nothing".to_owned(), |finding| finding.property)
}

#[second_tier]
#[test]
fn correct_nodes_pass_under_membership_changes() {
    for faults in ["membership,kill,partition,loss,duplicate,reorder,triggers", "split-change"] {
        let mut removals = 0;
        for seed in 0..8 {
            let (run, verdict) = run(seed, faults, &[], CheckLevel::Rules);
            assert_eq!(verdict.valid, Verdict::Valid, "seed {seed}, {faults}: {verdict:#?}");
            let records = run.faults.iter().filter(|record| record.kind == FaultKind::Membership.name());
            removals += records.filter(|record| record.effective == Some(true)).count();
        }
        assert!(removals > 0, "{faults}");
    }
}

#[test]
fn unconfirmed_removal_does_not_count_as_coverage() {
    assert_eq!(remove_n3_during(None).1.valid, Verdict::Valid);
    let (_, verdict) = remove_n3_during(Some(Pause::new(nodes(&[1, 2])).into()));
    assert_eq!(verdict.checkers["coverage"].valid, Verdict::Unknown, "{verdict:#?}");
}

#[test]
fn verdict_is_unknown_if_damaged_node_cannot_rejoin() {
    let (run, verdict) = remove_n3_during(Some(Disk { targets: nodes(&[3]), fault: DiskFault::Flip }.into()));
    let expected = "the cluster did not confirm that all nodes had rejoined (membership change 2)";
    assert!(run.info.ended_early.unwrap().starts_with(expected));
    assert_eq!(verdict.valid, Verdict::Unknown);
}

#[test]
fn premature_changes_violate_change_rule() {
    for bug in ["change-before-commit", "overlapping-changes"] {
        assert_eq!(first_violated(bug, CheckLevel::Rules), "change-rule", "{bug}");
    }
}

#[test]
fn each_bug_violates_an_invariant() {
    for (bug, invariant) in [
        ("change-before-commit", "leader-completeness"),
        ("overlapping-changes", "one-change-at-a-time"),
        ("forget-members", "latest-configuration"),
    ] {
        assert_eq!(first_violated(bug, CheckLevel::Invariants), invariant, "{bug}");
    }
}

#[test]
fn each_bug_is_visible_to_clients() {
    for bug in ordalia_raft::bugs::membership::INFO {
        let is_detected =
            |(_, verdict): (_, TestVerdict)| verdict.checkers["linearizable"].valid == Verdict::Invalid;
        assert!(runs_with(bug.name, CheckLevel::HistoryOnly).any(is_detected), "{}", bug.name);
    }
}
