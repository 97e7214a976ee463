//! Checks that the simulator detects each planted bug within a few seeds, and that the expected invariant or rule
//! reports it. A failed assertion inside the Raft node is reported under the name `assertions`. Also checks that
//! nodes without planted bugs violate nothing, and that their reads are linearizable during leadership transfers.

mod membership;
mod rotate_leaders;
mod targeted_reads;

use ordalia_checker::{Budget, Verdict};
use ordalia_generator::Workload;
use ordalia_nemesis::{ClusterUnderTest, FaultSelection, generate_for};
use ordalia_node::{FaultModel, Node};
use ordalia_raft_kv::RaftKv;
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, simulate};
use ordalia_tiers::{nightly, second_tier};

/// Simulates one seed under a mix of faults, some of which are triggered during elections.
fn run(
    seed: u64,
    workload: &str,
    [reads, rules]: [&str; 2],
    bugs: &[&str],
) -> (SimRun, SimSettings, Box<dyn Workload>) {
    let faults = "kill,partition,loss,duplicate,reorder,crash-points,triggers";
    let selection = FaultSelection { interval_ms: 300, ..FaultSelection::parse(faults).unwrap() };
    let options =
        [("election-timeout-ms", "100"), ("snapshot-every", "40"), ("reads", reads), ("rules", rules)];
    let options = options.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let FaultModel { triggers, election_timeout, .. } = RaftKv::fault_model(&options);
    let cluster = ClusterUnderTest {
        triggers: triggers.iter().map(|trigger| trigger.name.to_owned()).collect(),
        election_timeout,
        ..ClusterUnderTest::new(5)
    };
    let mut settings =
        SimSettings { seed, ..SimSettings::under(generate_for(seed, &cluster, 3_000, &selection)) };
    settings.plan.options = options;
    settings.plan.bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
    let workload = (ordalia_workloads::find(workload).unwrap().make)(&settings.workload());
    let run = simulate::<RaftKv>(&settings, workload.as_ref(), RecordingOptions::default());
    (run, settings, workload)
}

/// Returns the first invariant or rule violated with this seed, if any.
fn violated(seed: u64, bugs: &[&str], options: [&str; 2]) -> Option<String> {
    let workload = if bugs == ["lease-kept"] { "transfer" } else { "register" };
    let (run, ..) = run(seed, workload, options, bugs);
    run.info.findings.first().map(|finding| finding.property.clone())
}

/// Asserts that the first invariant or rule that `bug` violates is one of `names`.
fn assert_first(bug: &str, rules: &str, names: &[&str]) {
    let reads = if bug.starts_with("lease") { "lease" } else { "read-index" };
    let found = (0..60).find_map(|seed| violated(seed, &[bug], [reads, rules]));
    assert!(found.as_deref().is_some_and(|found| names.contains(&found)), "{bug}: found {found:?}");
}

/// Asserts that `bug` violates one of `invariants`. The per-step rule checks are disabled, because a rule violation
/// would end the run before any invariant failed.
fn assert_violates(bug: &str, invariants: &[&str]) {
    assert_first(bug, "off", invariants);
}

#[test]
fn bugs_violate_the_expected_rules() {
    for (bug, rule) in [
        ("ack-before-commit", "commit-rule"),
        ("commit-old-term", "commit-rule"),
        ("forget-log", "persist-before-send"),
        ("forget-vote", "persist-before-send"),
        ("truncate-always", "append-rule"),
        ("quorum-of-alive", "role-transitions"),
        ("snapshot-off-by-one", "log-compaction"),
        ("any-vote", "vote-rule"),
        ("stale-read", "read-confirmation"),
        ("no-noop-read", "read-confirmation"),
        ("lease-kept", "read-confirmation"),
    ] {
        assert_first(bug, "on", &[rule]);
    }
}

#[nightly]
#[test]
fn correct_nodes_violate_no_invariants() {
    for reads in ["read-index", "lease"] {
        assert_eq!((0..30).find_map(|seed| violated(seed, &[], [reads, "on"])), None, "{reads}");
    }
}

#[second_tier]
#[test]
fn reads_are_linearizable_during_leadership_transfer() {
    for (seed, reads) in (0..20).zip(["read-index", "lease"].into_iter().cycle()) {
        let (run, settings, workload) = run(seed, "transfer", [reads, "on"], &[]);
        let verdict = run.judge(&settings, workload.as_ref(), &Budget::default()).unwrap();
        assert_ne!(verdict.valid, Verdict::Invalid, "seed {seed}, {reads}: {verdict:#?}");
    }
}

#[test]
fn forget_vote_bug_violates_monotonic_term_or_election_safety() {
    assert_violates("forget-vote", &["monotonic-term", "election-safety"]);
}

#[test]
fn quorum_of_alive_bug_violates_safety() {
    let invariants = ["committed-on-quorum", "election-safety", "leader-completeness"];
    assert_violates("quorum-of-alive", &invariants);
}

#[test]
fn ack_before_commit_bug_commits_without_quorum() {
    assert_violates("ack-before-commit", &["committed-on-quorum"]);
}

/// The invariants that protect committed entries. Which one fails first depends on the interleaving.
const COMMITTED: [&str; 5] = [
    "leader-completeness",
    "state-machine-safety",
    "committed-immutable",
    "committed-on-quorum",
    "assertions",
];

#[test]
fn any_vote_bug_loses_committed_entries() {
    assert_violates("any-vote", &COMMITTED);
}

#[test]
fn forget_log_bug_loses_committed_entries() {
    assert_violates("forget-log", &[&COMMITTED[..], &["log-matching", "match-index"]].concat());
}

#[test]
fn truncate_always_bug_loses_acknowledged_entries() {
    assert_violates("truncate-always", &[&COMMITTED[..], &["match-index"]].concat());
}

#[test]
fn ignore_term_bug_makes_logs_diverge() {
    assert_violates("ignore-term", &[&COMMITTED[..], &["log-matching", "match-index"]].concat());
}

#[test]
fn session_bugs_break_exactly_once_semantics() {
    assert_violates("apply-twice", &["exactly-once"]);
    assert_violates("lost-session", &["exactly-once", "replica-consistency"]);
}

#[test]
fn snapshot_off_by_one_bug_violates_state_ordering() {
    assert_violates("snapshot-off-by-one", &["state-ordering"]);
}

#[test]
fn unconfirmed_reads_miss_committed_entries() {
    for bug in ["stale-read", "lease-forever", "no-noop-read"] {
        assert_violates(bug, &["read-index"]);
    }
}
