//! Tests each status invariant, and each situation that excuses an apparent violation.

use super::*;
use ordalia_store::record::NodeDeath;

const SECOND: u64 = 1_000_000_000;

/// A sample as `(second, node, status)`. The status is `(role, term, commit index)`, or `None` if there was no
/// response.
type Sample = (u64, u16, Option<(&'static str, u64, u64)>);

fn reporting(reported: &[ReportedStatusField]) -> RunInfo {
    RunInfo { reported: reported.to_vec(), ..RunInfo::default() }
}

/// A fault on n1 that lasts for the first half of the given second.
fn fault(effect: FaultEffect, second: u64) -> FaultWindow {
    let start_ns = second * SECOND + 1;
    let nodes = vec!["n1".to_owned()];
    let kind = String::new();
    let label = String::new();
    let end_ns = Some(start_ns + SECOND / 2);
    FaultWindow { fault: 0, kind, effects: vec![effect], label, nodes, start_ns, end_ns }
}

fn judged(info: &RunInfo, faults: &[FaultWindow], samples: &[Sample]) -> Judgement {
    judged_with_pids(info, faults, samples, |_| None)
}

/// Like `judged`, but `pid` returns the process ID for each second.
fn judged_with_pids(
    info: &RunInfo,
    faults: &[FaultWindow],
    samples: &[Sample],
    pid: fn(u64) -> Option<i32>,
) -> Judgement {
    let mut judge = StatusJudge::new(info, faults.to_vec());
    for &(second, node, status) in samples {
        let status = status.map(|(role, term, index)| {
            Status { term: Some(term), ..Status::new(role) }.with(Status::COMMIT_INDEX, index)
        });
        judge.add(StatusSample { time: second * SECOND, node: NodeId::new(node), status, pid: pid(second) });
    }
    judge.finish()
}

fn kinds(faults: &[FaultWindow], samples: &[Sample]) -> String {
    judged(&reporting(&[ReportedStatusField::Term, ReportedStatusField::CommitIndex]), faults, samples)
        .kinds()
        .join(" ")
}

/// Samples of n1 as a follower, one per second starting at 1 s, from `(term, commit index)` pairs.
fn follower(numbers: &[(u64, u64)]) -> Vec<Sample> {
    (1..).zip(numbers).map(|(second, &(term, index))| (second, 1, Some(("follower", term, index)))).collect()
}

fn has_detail(judgement: &Judgement, name: &str) -> bool {
    judgement.details().any(|(detail, _)| detail == name)
}

#[test]
fn two_leaders_in_one_term_are_a_violation_even_at_different_times() {
    let leads = |second, node, term| (second, node, Some(("leader", term, 0)));
    assert_eq!(kinds(&[], &[leads(1, 1, 2), leads(2, 2, 3), leads(3, 1, 2)]), "", "a deposed leader");
    let judgement = judged(&reporting(&[]), &[], &[leads(1, 1, 2), leads(5, 2, 2), leads(6, 2, 2)]);
    assert_eq!(
        judgement.reasons(),
        ["term 2 has two leaders: n1 claimed leadership at 1.000 s, and n2 at 5.000 s"]
    );
}

/// Judges a run in which n2 is the leader in term 3, while n1 reports these roles and terms.
fn with_n2_leading_term_3(responses: &[(&'static str, u64)]) -> Judgement {
    let mut samples = Vec::new();
    for (second, &(role, term)) in (1..).zip(responses) {
        samples.push((second, 1, Some((role, term, 0))));
        samples.push((second, 2, Some(("leader", 3, 0))));
    }
    judged(&reporting(&[]), &[], &samples)
}

#[test]
fn single_response_during_a_term_change_may_be_torn() {
    let old_role = [("leader", 2), ("leader", 3), ("follower", 3)];
    let old_term = [("follower", 3), ("leader", 3), ("leader", 4)];
    for responses in [&old_role[..], &old_role[..2], &old_term[..]] {
        let judgement = with_n2_leading_term_3(responses);
        assert_eq!(judgement.valid, Verdict::Valid, "{responses:?}");
        assert!(has_detail(&judgement, "doubtful_leader"), "{responses:?}");
    }
}

#[test]
fn second_leader_is_reported_if_its_claim_repeats_or_its_term_is_stable() {
    let repeated = [("follower", 2), ("leader", 3), ("leader", 3), ("follower", 4)];
    let steady = [("follower", 3), ("leader", 3), ("follower", 3)];
    for responses in [&repeated[..], &steady[..]] {
        assert_eq!(with_n2_leading_term_3(responses).kinds(), ["two-leaders"], "{responses:?}");
    }
}

#[test]
fn normal_leader_change_adds_no_caveat() {
    let judgement = with_n2_leading_term_3(&[("leader", 2), ("leader", 2), ("follower", 3)]);
    assert!(!has_detail(&judgement, "doubtful_leader"));
}

#[test]
fn term_and_commit_index_must_not_decrease_without_a_restart() {
    assert_eq!(kinds(&[], &follower(&[(1, 5), (1, 5), (2, 7)])), "");
    assert_eq!(kinds(&[], &follower(&[(2, 5), (1, 5)])), "term-fell");
    assert_eq!(kinds(&[], &follower(&[(2, 5), (2, 4)])), "commit-index-fell");
    assert_eq!(kinds(&[fault(FaultEffect::CutsLinks, 1)], &follower(&[(2, 5), (2, 4)])), "commit-index-fell");
}

#[test]
fn restart_may_lose_the_commit_index_and_a_recent_term() {
    let kill = |second| [fault(FaultEffect::EndsProcess, second)];
    let samples = follower(&[(2, 5), (2, 5), (2, 5), (3, 5), (2, 0)]);
    assert_eq!(kinds(&kill(4), &samples), "");
    assert_eq!(kinds(&kill(3), &samples), "", "the fourth response may predate the kill");
    assert_eq!(kinds(&kill(2), &samples), "term-fell commit-index-fell");
    assert_eq!(
        kinds(&[], &[samples[3], (5, 1, None), (6, 1, Some(("follower", 2, 0)))]),
        "",
        "restarted outside the harness"
    );
    let restarts = vec![NodeDeath { node: "n1".to_owned(), time: 4 * SECOND + 1, ..NodeDeath::default() }];
    assert_eq!(judged(&RunInfo { restarts, ..RunInfo::default() }, &[], &samples).valid, Verdict::Valid);
}

#[test]
fn rolling_restart_excuses_a_decrease_only_when_the_pid_changes() {
    let rolling = [FaultWindow { end_ns: Some(9 * SECOND), ..fault(FaultEffect::EndsProcess, 0) }];
    let kinds = |numbers: [(u64, u64); 5]| {
        let pid = |second| Some(if second < 5 { 100 } else { 101 });
        judged_with_pids(&reporting(&[]), &rolling, &follower(&numbers), pid).kinds().join(" ")
    };
    assert_eq!(kinds([(3, 5), (3, 5), (3, 5), (3, 5), (3, 0)]), "");
    assert_eq!(kinds([(3, 5), (3, 5), (3, 4), (3, 5), (3, 5)]), "commit-index-fell");
    assert_eq!(kinds([(3, 5), (3, 5), (3, 5), (3, 5), (1, 0)]), "term-fell");
}

#[test]
fn durable_term_must_survive_a_restart_unless_data_may_be_lost() {
    let samples = follower(&[(3, 5), (3, 5), (3, 5), (3, 5), (0, 0), (1, 0)]);
    assert_eq!(kinds(&[fault(FaultEffect::EndsProcess, 4)], &samples[..5]), "");
    assert_eq!(kinds(&[fault(FaultEffect::EndsProcess, 4)], &samples), "term-fell");
    for effect in &MAY_LOSE_DATA {
        assert_eq!(kinds(&[fault(*effect, 4)], &samples), "");
    }
}

#[test]
fn data_loss_fault_does_not_excuse_later_violations() {
    let custom = [fault(FaultEffect::Custom, 1)];
    assert_eq!(kinds(&custom, &follower(&[(2, 5), (1, 0), (2, 5), (2, 6), (2, 4)])), "commit-index-fell");
    let leads = |second, node, term| (second, node, Some(("leader", term, 0)));
    let mut samples = follower(&[(2, 0); 4]);
    samples.insert(0, leads(1, 2, 2));
    assert_eq!(kinds(&custom, &[&samples[..], &[leads(5, 1, 2)]].concat()), "");
    let both = [leads(5, 2, 3), leads(6, 1, 3), leads(7, 2, 3), leads(8, 1, 3)];
    assert_eq!(kinds(&custom, &[&samples[..], &both].concat()), "two-leaders");
}

#[test]
fn verdict_is_unknown_if_a_leader_reports_no_term() {
    let info = reporting(&[ReportedStatusField::Term]);
    let mut judge = StatusJudge::new(&info, Vec::new());
    for (node, term) in [(1, Some(1)), (2, None)] {
        let status = Some(Status { term, ..Status::new("leader") });
        judge.add(StatusSample { time: SECOND, node: NodeId::new(node), status, pid: None });
    }
    assert_eq!(judge.finish().valid, Verdict::Unknown);
}

#[test]
fn pauses_and_unrelated_exits_do_not_excuse_a_decrease() {
    let samples = [(1, 1, Some(("follower", 2, 5))), (2, 1, None), (3, 1, Some(("follower", 2, 4)))];
    assert_eq!(kinds(&[fault(FaultEffect::Pauses, 1)], &samples), "commit-index-fell");
    let restarts = vec![NodeDeath { node: "n1".to_owned(), time: 4 * SECOND + 1, ..NodeDeath::default() }];
    let samples = follower(&[(3, 5), (3, 4), (3, 5), (3, 5), (1, 0)]);
    assert_eq!(
        judged(&RunInfo { restarts, ..RunInfo::default() }, &[], &samples).kinds(),
        ["commit-index-fell", "term-fell"]
    );
}

#[test]
fn verdict_is_unknown_if_no_node_reports_a_term() {
    let judgement = judged(&reporting(&[ReportedStatusField::Term]), &[], &[(1, 1, None)]);
    assert_eq!((judgement.valid, judgement.findings.len()), (Verdict::Unknown, 1));
}

#[test]
fn states_are_compared_only_at_equal_indexes() {
    let judged = |states: &[(u16, u64, &str)]| {
        let state = |&(node, index, hash): &(u16, u64, &str)| StateHash {
            node: NodeId::new(node),
            index: index.to_string(),
            hash: hash.to_owned(),
        };
        let info = RunInfo {
            states: states.iter().map(state).collect(),
            ..reporting(&[ReportedStatusField::State])
        };
        let judgement = judged(&info, &[], &[]);
        (
            judgement.valid,
            ["states_not_compared", "state_left_out"].into_iter().find(|gap| has_detail(&judgement, gap)),
        )
    };
    assert_eq!(judged(&[(1, 7, "a"), (2, 6, "b"), (2, 7, "a")]), (Verdict::Valid, None));
    assert_eq!(judged(&[(1, 7, "a"), (2, 8, "b"), (3, 7, "a")]), (Verdict::Valid, Some("state_left_out")));
    assert_eq!(judged(&[(1, 7, "a"), (2, 8, "b")]), (Verdict::Valid, Some("states_not_compared")));
    assert_eq!(judged(&[(2, 8, "b"), (3, 8, "c")]), (Verdict::Invalid, None));
}
