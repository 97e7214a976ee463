//! Tests for failovers and operations that were attempted but failed.

use ordalia_history::verdict::Interval;

use super::FailoverOutcome::{Completed, Failed, Inconclusive, Missed};
use super::*;

const LEADER: Targets = Targets::Role(Role::Leader);

/// A run with a failover time of 1 s and a liveness limit of 30 s.
fn with_failover_time(faults: Vec<TimedFault>, writes: &[(u64, u16)]) -> Run {
    let mut run = Run::new(faults, writes).with_failover();
    run.info.plan.failover_time = Some(FailoverExpectation::After(Duration::from_secs(1)));
    run.info.plan.liveness = Some(Duration::from_secs(30));
    run
}

/// A run in which the leader is killed at 10 s, and n2 rejects writes until the leader restarts.
fn stuck(for_s: u64) -> Run {
    let failed_writes = Vec::from_iter((10..10 + for_s).map(|second| (second, 2)));
    Run { failed_writes, ..with_failover_time(vec![kill(10, for_s, LEADER)], &[(1, 1)]) }
}

/// A run in which n2 takes over from a killed leader.
fn failing_over(after_s: u64) -> Run {
    Run {
        changes_s: vec![10 + after_s],
        ..with_failover_time(vec![kill(10, 20, LEADER)], &[(1, 1), (11 + after_s, 2)])
    }
}

fn outcomes(run: &Run) -> Vec<FailoverOutcome> {
    run.coverage().failover_attempts.iter().map(|attempt| attempt.outcome).collect()
}

/// Judges a batch given as `(copies, run)` pairs. Like a large batch, it drops coverage that the ledger does not need.
fn batch(runs: &[(usize, Run)]) -> Verdict {
    let mut ledger = Ledger::default();
    for (copies, run) in runs {
        let verdict = run.verdict(Verdict::Valid);
        for _ in 0..*copies {
            ledger.add(verdict.valid, Some(verdict.coverage()).filter(|coverage| ledger.needs(coverage)));
        }
    }
    ledger.conclude().verdict()
}

#[test]
fn a_completed_failover_is_recorded_with_its_fault_and_duration() {
    let [attempt] = &failing_over(2).coverage().failover_attempts[..] else { panic!() };
    assert_eq!((attempt.fault, attempt.outcome, attempt.waited_ns), (0, Completed, 2 * SECOND_NS));
}

#[test]
fn failover_outcome_depends_on_fault_duration() {
    assert_eq!([1, 5, 31].map(|for_s| outcomes(&stuck(for_s))), [vec![], vec![Missed], vec![Failed]]);
}

#[test]
fn miss_on_an_overloaded_machine_is_inconclusive() {
    let mut run = stuck(31);
    run.info.controller_delay_us = Some(50_000);
    assert_eq!(outcomes(&run), [Inconclusive]);
}

#[test]
fn miss_during_a_controller_stall_is_inconclusive() {
    let mut run = stuck(31);
    run.info.stalls.push(Interval { start_ns: 12 * SECOND_NS, end_ns: 20 * SECOND_NS });
    assert_eq!(outcomes(&run), [Inconclusive]);
}

#[test]
fn miss_is_not_a_violation_if_the_failover_time_is_unknown() {
    let mut run = stuck(31);
    run.info.plan.failover_time = Some(FailoverExpectation::Unknown);
    assert_eq!(outcomes(&run), [Missed]);
}

#[test]
fn miss_is_not_a_violation_if_writes_still_succeed() {
    let run = Run { writes: vec![(1, 1), (35, 3)], failed_writes: vec![(36, 2)], ..stuck(31) };
    assert_eq!(outcomes(&run), [Missed]);
}

#[test]
fn no_failover_is_due_while_a_second_node_is_down() {
    assert_eq!(
        outcomes(&with_failover_time(vec![kill(9, 40, node(2)), kill(10, 31, LEADER)], &[(1, 1)])),
        []
    );
}

#[test]
fn failover_after_a_kill_is_not_attributed_to_an_earlier_pause() {
    let pause = TimedFault::new(5_000, 5_200, Pause::new(LEADER));
    let crash = TimedFault::new(10_400, 9_000, Kill { targets: LEADER });
    let run = Run { changes_s: vec![11], ..with_failover_time(vec![pause, crash], &[(1, 1), (12, 2)]) };
    assert_eq!(run.unmet(), ["a failover after a partition or pause"]);
}

#[test]
fn failover_during_two_faults_is_attributed_to_the_later_one() {
    let pause = TimedFault::new(5_000, 9_000, Pause::new(LEADER));
    let run = Run {
        changes_s: vec![11],
        ..with_failover_time(vec![pause, kill(10, 9, LEADER)], &[(1, 1), (12, 2)])
    };
    assert_eq!(run.unmet(), ["a failover after a partition or pause"]);
}

#[test]
fn miss_is_not_a_violation_in_a_two_node_cluster() {
    let mut run = stuck(31);
    run.info.nodes = 2;
    assert_eq!(outcomes(&run), [Missed]);
}

#[test]
fn misses_in_passing_runs_count_against_the_batch() {
    let faults = vec![kill(10, 5, LEADER), kill(30, 20, LEADER)];
    let recovering = Run { changes_s: vec![31], ..with_failover_time(faults, &[(1, 1), (32, 2)]) };
    assert!(recovering.unmet().is_empty());
    assert_eq!(batch(&[(1, failing_over(1)), (2, recovering)]), Verdict::Unknown);
}

#[test]
fn an_election_that_waits_for_the_old_leader_is_a_miss() {
    let crash = TimedFault::new(10_000, 4_500, Kill { targets: LEADER });
    let run = Run { changes_s: vec![15], ..with_failover_time(vec![crash], &[(1, 1), (16, 2)]) };
    assert_eq!(outcomes(&run), [Missed]);
}

#[test]
fn write_during_the_fault_confirms_a_failover_observed_late() {
    let crash = TimedFault::new(10_000, 4_500, Kill { targets: LEADER });
    let run = Run { changes_s: vec![15], ..with_failover_time(vec![crash], &[(1, 1), (14, 2), (16, 2)]) };
    assert_eq!(outcomes(&run), [Completed]);
}

#[test]
fn crash_failover_is_listed_as_untested_if_kills_are_too_short() {
    let pause = TimedFault::new(10_000, 9_000, Pause::new(LEADER));
    let run = Run {
        changes_s: vec![11],
        ..with_failover_time(vec![pause, kill(30, 1, node(3))], &[(1, 1), (12, 2)])
    };
    assert!(run.unmet().is_empty());
    assert!(run.coverage().not_tested().contains(&"a failover after a crash".to_owned()));
}

#[test]
fn earlier_failover_does_not_excuse_a_miss() {
    let faults = vec![kill(10, 5, LEADER), kill(30, 5, node(2))];
    let run = Run { changes_s: vec![11], ..with_failover_time(faults, &[(1, 1), (12, 2)]) };
    assert_eq!(run.unmet(), ["the failovers that were due"]);
}

/// A run without a known leader. It survives one crash per node, misses a failover when n1 crashes again, and then
/// survives crashes of the `later` nodes.
fn leaderless_miss(later: &[u16]) -> Run {
    let mut faults = Vec::new();
    let mut writes = vec![(1, 1)];
    for (position, number) in (0..).zip([1, 2, 3, 1].iter().chain(later)) {
        let start_s = 10 + 10 * position;
        faults.push(kill(start_s, 5, node(*number)));
        if position != 3 {
            writes.extend([(start_s, number % 3 + 1), (start_s + 4, number % 3 + 1)]);
        }
    }
    let mut run = Run { failed_writes: vec![(44, 2)], ..with_failover_time(faults, &writes) };
    run.info.has_leader = false;
    run
}

#[test]
fn miss_with_unknown_leader_is_not_resolved_by_removing_some_nodes() {
    assert_eq!(leaderless_miss(&[1, 2]).unmet(), ["the failovers that were due"]);
}

#[test]
fn miss_with_unknown_leader_is_resolved_by_removing_every_node() {
    assert!(leaderless_miss(&[1, 2, 3]).unmet().is_empty());
}

#[test]
fn misses_after_crashes_and_pauses_are_counted_together() {
    let pause = |at_s: u64| TimedFault::new(at_s * 1_000, 9_000, Pause::new(LEADER));
    let silent = with_failover_time(vec![pause(10)], &[(1, 1)]);
    let silent_failover =
        Run { changes_s: vec![11], ..with_failover_time(vec![pause(10)], &[(1, 1), (12, 2)]) };
    let runs = [(50, failing_over(1)), (50, silent_failover), (1, stuck(5)), (1, silent)];
    assert_eq!([batch(&runs[..3]), batch(&runs)], [Verdict::Valid, Verdict::Unknown]);
}

#[test]
fn many_failovers_do_not_excuse_repeated_misses() {
    assert_eq!(batch(&[(100, failing_over(1)), (2, stuck(5))]), Verdict::Unknown);
}

#[test]
fn runs_without_a_due_failover_do_not_count_against_the_batch() {
    assert_eq!(batch(&[(2, failing_over(1)), (6, stuck(1))]), Verdict::Valid);
}

#[test]
fn rare_misses_pass_if_other_failovers_were_similarly_slow() {
    assert_eq!(batch(&[(100, failing_over(1)), (1, failing_over(3)), (2, stuck(5))]), Verdict::Valid);
}

#[test]
fn a_slow_failover_does_not_excuse_frequent_misses() {
    assert_eq!(batch(&[(6, failing_over(3)), (2, stuck(5))]), Verdict::Unknown);
}

#[test]
fn failed_operations_count_as_missing_evidence_only_during_a_fault() {
    let is_thin = |fault_s| {
        let responses = CoverageEntry::new(Requirement::Responses("write".to_owned()), RequirementScope::Run);
        let run = Run {
            operations: vec![responses],
            failed_writes: Vec::from_iter((20..80).map(|second| (second, 1))),
            ..Run::new(vec![kill(10, fault_s, node(2))], &[(1, 1)])
        };
        run.verdict(Verdict::Valid).coverage().is_thin
    };
    assert_eq!([is_thin(1), is_thin(80)], [false, true]);
}
