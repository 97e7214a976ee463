mod attempts;

use std::time::Duration;

use ordalia_history::verdict::{Budget, Checker, History, HistoryView, VerdictCriteria};
use ordalia_history::{Event, EventType, FaultPhase, Process};
use ordalia_nemesis::{
    CutMode, Evidence, EvidenceItem, FaultKind, FaultRecord, FaultRequest, HealTrigger, Kill, Partition,
    PartitionShape, Pause, PowerLoss, RequestedFault, Role, Roles, Schedule, Targets, TimedFault,
    UnsyncedDataLoss, Upgrade, Version, WaitCondition, both_ways,
};
use ordalia_node::{NodeGroup, NodeId, Status};
use ordalia_store::plan::FailoverExpectation;
use ordalia_store::record::{HealInfo, Phase, RunInfo, StatusSample};

use super::failovers::LeaderChange;
use super::*;
use crate::run::StreamedRun;

const SECOND_NS: u64 = 1_000_000_000;

/// A checker that accepts every history.
struct AcceptingChecker;

impl Checker for AcceptingChecker {
    fn name(&self) -> &str {
        "lenient"
    }

    fn judge(&self, _: &HistoryView<'_>, _: &Budget) -> Judgement {
        Judgement::new(Verdict::Valid)
    }
}

/// A complete 100 s run on three nodes, with n1 as the first leader.
struct Run {
    info: RunInfo,
    schedule: Schedule,
    /// The acknowledged writes, as `(second, node number)`.
    writes: Vec<(u64, u16)>,
    /// The failed writes, as `(second, node number)`.
    failed_writes: Vec<(u64, u16)>,
    /// The times, in seconds, at which leadership alternates between n1 and n2.
    changes_s: Vec<u64>,
    /// The IDs of the faults that have no effect.
    missed: Vec<u64>,
    heal_evidence: Evidence,
    /// The workload's requirements, in addition to `ObservedWrite`.
    operations: Vec<CoverageEntry>,
}

impl Run {
    /// Creates a run that requires each of these fault kinds, but no failover.
    fn new(faults: Vec<TimedFault>, writes: &[(u64, u16)]) -> Self {
        let load = Phase { name: "load".to_owned(), start_ns: 0, end_ns: 100 * SECOND_NS };
        let mut info = RunInfo { nodes: 3, has_leader: true, phases: vec![load], ..RunInfo::default() };
        info.heal = Some(HealInfo::default());
        info.plan.time_limit = Some(Duration::from_secs(100));
        let mut requested = Vec::from_iter(faults.iter().map(RequestedFault::satisfied_by));
        requested.dedup();
        let request = Some(FaultRequest { faults: requested, ..FaultRequest::default() });
        let schedule = Schedule { request, ..Schedule::new(3, Some(1), faults) };
        Self {
            info,
            schedule,
            writes: writes.to_vec(),
            failed_writes: Vec::new(),
            changes_s: Vec::new(),
            missed: Vec::new(),
            heal_evidence: Evidence::default(),
            operations: Vec::new(),
        }
    }

    fn request(&mut self) -> &mut FaultRequest {
        self.schedule.request.as_mut().unwrap()
    }

    fn with_failover(mut self) -> Self {
        self.request().failovers.push(None);
        self
    }

    fn without_leader(mut self) -> Self {
        self.info.has_leader = false;
        self.with_failover()
    }

    fn into_script(mut self) -> Self {
        self.schedule = Schedule::new(3, None, self.schedule.faults);
        for timed in &mut self.schedule.faults {
            timed.origin = Some("faults.toml:3".to_owned());
        }
        self
    }

    fn leadership(&self) -> Leadership {
        let mut changes = Vec::new();
        let mut previous = NodeId::new(1);
        for second in &self.changes_s {
            let leader = NodeId::new(3 - previous.number());
            changes.push(LeaderChange { time_ns: second * SECOND_NS, previous, leader });
            previous = leader;
        }
        Leadership { first: vec![NodeId::new(1)], changes }
    }

    fn records(&self) -> Vec<FaultRecord> {
        let mut records = Vec::new();
        for timed in &self.schedule.faults {
            let roles = Roles { leader: Some(NodeId::new(1)), trigger: None, message: None };
            let start = FaultRecord {
                time: timed.at_ms * 1_000_000,
                fault: timed.id,
                kind: timed.fault.name().to_owned(),
                phase: FaultPhase::Start,
                label: timed.label(None),
                effects: timed.fault.kind().effects().to_vec(),
                resolved: serde_json::to_value(timed.fault.resolve(&roles, &NodeId::all(3))).unwrap(),
                effective: (!self.missed.contains(&timed.id)).then_some(true),
                evidence: Evidence::default(),
                error: None,
            };
            let evidence = self.heal_evidence.clone();
            let healed = FaultRecord {
                time: timed.end_ms() * 1_000_000,
                phase: FaultPhase::Healed,
                evidence,
                ..start.clone()
            };
            records.extend([start, healed]);
        }
        records
    }

    fn history(&self, records: &[FaultRecord]) -> History {
        let mut events = Vec::from_iter(records.iter().map(FaultRecord::event));
        let acknowledged = self.writes.iter().map(|write| (write, EventType::Ok));
        let failed = self.failed_writes.iter().map(|write| (write, EventType::Fail));
        for ((second, node), outcome) in acknowledged.chain(failed) {
            for (offset_ns, kind) in [(1, EventType::Invoke), (2, outcome)] {
                let event = Event::new(
                    0,
                    second * SECOND_NS + offset_ns,
                    Process::Client(0),
                    kind,
                    "write".into(),
                    1.into(),
                );
                events.push(Event { node: Some(format!("n{node}").as_str().into()), ..event });
            }
        }
        events.sort_by_key(|event| event.time);
        for (index, event) in (0..).zip(&mut events) {
            event.index = index;
        }
        History::new(events).unwrap()
    }

    fn coverage(&self) -> Coverage {
        let faults = self.records();
        let history = self.history(&faults);
        let run = StreamedRun {
            info: &self.info,
            schedule: &self.schedule,
            faults: &faults,
            history: &history,
            is_torn: false,
        };
        let criteria = VerdictCriteria::from(vec![Box::new(AcceptingChecker) as Box<dyn Checker>]);
        let judgements = [("lenient".to_owned(), Judgement::new(Verdict::Valid))].into();
        let observed = CoverageEntry {
            observed: 1,
            ..CoverageEntry::new(Requirement::ObservedWrite, RequirementScope::Run)
        };
        let operations = [vec![observed], self.operations.clone()].concat();
        measure(&run, &self.leadership(), &criteria, &judgements, operations)
    }

    fn unmet(&self) -> Vec<String> {
        self.coverage().unmet().map(|entry| entry.requirement.to_string()).collect()
    }

    fn advice(&self) -> String {
        self.coverage().unmet().map(CoverageEntry::explain).collect()
    }

    /// Returns the run's verdict, given the combined verdict of its other judgements.
    fn verdict(&self, others: Verdict) -> RunVerdict {
        let verdict = TestVerdict::compose([("lenient".to_owned(), Judgement::new(others))].into());
        RunVerdict::new(verdict, self.coverage(), others == Verdict::Valid, true)
    }
}

const NONE: [&str; 0] = [];

fn node(number: u16) -> Targets {
    Targets::Nodes(vec![NodeId::new(number)])
}

fn kill(at_s: u64, for_s: u64, targets: Targets) -> TimedFault {
    TimedFault::new(1_000 * at_s, 1_000 * for_s, Kill { targets })
}

fn power_loss(at_s: u64) -> TimedFault {
    let targets = Targets::Nodes(NodeId::all(3));
    TimedFault::new(
        1_000 * at_s,
        200,
        PowerLoss { targets, loses: UnsyncedDataLoss::Everything, directories: None },
    )
}

/// A run that requires a failover, and whose leader is down from 10 s to 40 s.
fn leader_kill(writes: &[(u64, u16)]) -> Run {
    Run::new(vec![kill(10, 30, Targets::Role(Role::Leader))], writes).with_failover()
}

/// A run without a known leader, in which the nodes are killed at 10, 30 and 50 s, for 10 s each.
fn kills_in_turn(writes: &[(u64, u16)]) -> Run {
    Run::new(vec![kill(10, 10, node(1)), kill(30, 10, node(2)), kill(50, 10, node(3))], writes)
        .without_leader()
}

/// A run without a known leader, in which n1 is partitioned from `others` from 10 s to 40 s.
fn cut_from_n1(others: &[u16], writes: &[(u64, u16)]) -> Run {
    let links = both_ways(&[NodeId::new(1)], &Vec::from_iter(others.iter().copied().map(NodeId::new)));
    let partition = Partition { shape: PartitionShape::One, mode: CutMode::Drop, hub: None, links };
    Run::new(vec![TimedFault::new(10_000, 30_000, partition)], writes).without_leader()
}

#[test]
fn a_power_loss_before_the_first_write_has_no_data_at_risk() {
    let advice = Run::new(vec![power_loss(2)], &[(20, 1)]).advice();
    assert!(
        advice.starts_with("not tested: power-loss with") && advice.contains("only after 20"),
        "{advice}"
    );
}

#[test]
fn only_recent_writes_are_at_risk_at_a_power_loss() {
    let run = Run::new(vec![power_loss(50)], &[(1, 1), (30, 1), (49, 1), (51, 1)]);
    assert_eq!(run.coverage().writes_at_risk, [2]);
}

#[test]
fn requested_fault_kinds_are_required() {
    for &kind in FaultKind::ALL {
        let mut run = Run::new(Vec::new(), &[(1, 1)]);
        run.request().faults.push(RequestedFault::new(kind));
        assert_eq!(run.unmet(), [format!("{kind} with acknowledged data at risk")]);
    }
}

#[test]
fn only_one_sampled_fault_must_take_effect() {
    let pause = TimedFault::new(20_000, 1_000, Pause::new(node(1)));
    let mut run = Run::new(vec![kill(10, 1, node(1)), pause], &[(1, 1)]);
    *run.request() = FaultRequest { is_sampled: true, ..FaultRequest::default() };
    run.missed = vec![1];
    assert_eq!(run.unmet(), NONE);
    run.missed = vec![0, 1];
    assert_eq!(run.unmet(), ["any fault with acknowledged data at risk"]);
}

#[test]
fn requested_triggers_must_start_a_fault() {
    let mut run = Run::new(vec![kill(10, 1, node(1)), kill(20, 1, node(2)).on("snapshot", 0)], &[(1, 1)]);
    run.request().triggers.push("snapshot".to_owned());
    assert_eq!(run.unmet(), NONE);
    run.missed = vec![1];
    assert_eq!(run.unmet(), ["a fault at one of the target's triggers"]);
}

#[test]
fn summary_lists_reached_crash_points() {
    let mut run = Run::new(vec![kill(10, 1, node(1))], &[(1, 1)]);
    let hits =
        serde_json::json!([{"node": "n1", "point": "after unlink(log)"}, {"node": "n2", "point": null}]);
    run.heal_evidence = serde_json::from_value(hits).unwrap();
    assert!(run.coverage().tested().contains(&"a crash after unlink(log)".to_owned()));
}

#[test]
fn stalled_threads_are_not_listed_as_a_pause() {
    let stalls = TimedFault::new(10_000, 1_000, Pause { targets: node(1), stall_ms: Some(20) });
    let entries = Run::new(vec![stalls], &[(1, 1)]).coverage().requirements;
    let is_met = |fault| entries.iter().any(|entry| entry.requirement == fault && entry.is_met());
    assert!(is_met(Requirement::Fault(RequestedFault::stalls())));
    assert!(!is_met(Requirement::Fault(RequestedFault::new(FaultKind::Pause))));
}

#[test]
fn rolling_restart_does_not_count_as_an_upgrade() {
    let upgrade = |at_ms, to| TimedFault::new(at_ms, 1, Upgrade { targets: node(1), to, when: None });
    let mut run = Run::new(vec![upgrade(10_000, Some(Version::New)), upgrade(20_000, None)], &[(1, 1)]);
    run.missed = vec![0];
    assert_eq!(run.unmet(), ["upgrade with acknowledged data at risk"]);
}

#[test]
fn failover_requires_a_later_write_on_another_node() {
    for (write, unmet) in [((35, 2), &NONE[..]), ((35, 1), &["a failover"]), ((2, 2), &["a failover"])] {
        assert_eq!(Run { changes_s: vec![30], ..leader_kill(&[(1, 1), write]) }.unmet(), unmet);
    }
}

#[test]
fn new_leader_must_serve_before_the_old_one_returns() {
    assert_eq!(Run { changes_s: vec![12], ..leader_kill(&[(1, 1), (50, 2)]) }.unmet(), ["a failover"]);
}

#[test]
fn writes_only_at_the_start_of_an_outage_are_not_a_failover() {
    assert_eq!(kills_in_turn(&[(1, 1), (11, 2), (35, 1), (55, 1)]).unmet(), ["a failover"]);
}

#[test]
fn old_leader_replacing_an_idle_successor_is_not_a_failover() {
    assert_eq!(Run { changes_s: vec![30, 41], ..leader_kill(&[(1, 1), (50, 3)]) }.unmet(), ["a failover"]);
}

#[test]
fn fault_longer_than_the_failover_time_must_cause_a_failover() {
    let mut run = Run { changes_s: vec![70], ..leader_kill(&[(1, 1), (80, 2)]) };
    run.info.plan.failover_time = Some(FailoverExpectation::After(Duration::from_secs(20)));
    assert_eq!(run.unmet(), ["a failover after a crash"]);
    assert!(run.advice().contains("--failover-time above 20s"), "{}", run.advice());
}

#[test]
fn each_group_with_a_leader_must_fail_over() {
    let mut run = Run { changes_s: vec![30], ..leader_kill(&[(1, 1), (35, 2)]) };
    let groups = <[NodeGroup; 2]>::from(NodeGroup::split(4, ("store", 2), "metadata"));
    run.info.groups = groups.map(|group| NodeGroup { elects: true, ..group }).to_vec();
    run.request().failovers.push(Some("metadata".to_owned()));
    assert_eq!(run.unmet(), ["a failover of metadata"]);
}

#[test]
fn unknown_leader_requires_writes_while_each_node_is_down() {
    assert_eq!(kills_in_turn(&[(1, 1), (15, 2), (35, 1), (55, 1)]).unmet(), NONE);
    let advice = kills_in_turn(&[(1, 1), (25, 2), (35, 1), (55, 1)]).advice();
    assert!(advice.contains("while n1 was unavailable"), "{advice}");
}

#[test]
fn writes_on_both_sides_of_a_partition_count_as_a_failover() {
    assert_eq!(cut_from_n1(&[2, 3], &[(35, 1), (36, 2)]).unmet(), NONE);
    assert_eq!(cut_from_n1(&[2, 3], &[(35, 1)]).unmet(), ["a failover"]);
}

#[test]
fn indirectly_reachable_node_is_not_isolated() {
    assert_eq!(cut_from_n1(&[2], &[(35, 1), (36, 2), (37, 3)]).unmet(), ["a failover"]);
}

#[test]
fn partition_has_no_effect_if_nodes_send_no_messages() {
    let mut run = cut_from_n1(&[2, 3], &[(35, 1), (36, 2)]);
    run.info.traffic = Some(ordalia_store::record::Traffic::default());
    assert!(run.advice().contains("the nodes never sent a message"), "{}", run.advice());
}

#[test]
fn target_can_declare_that_it_never_fails_over() {
    let mut declared = leader_kill(&[(1, 1)]);
    declared.info.plan.failover_time = Some(FailoverExpectation::Never);
    assert_eq!(declared.unmet(), NONE);
    assert_eq!(
        declared.coverage().not_tested()[0],
        "a failover, because the target declares that it does not fail over"
    );

    // In a comparison, the plan holds the slowest target's failover time, so `lacks_failover` records the
    // declaration instead.
    let mut side = leader_kill(&[(1, 1)]);
    side.info.lacks_failover = true;
    assert_eq!(side.unmet(), NONE);
}

#[test]
fn script_requires_a_failover_only_for_a_long_leader_outage() {
    let mut run = leader_kill(&[(1, 1)]).into_script();
    assert_eq!(run.unmet(), ["a failover"]);
    run.schedule.faults[0].for_ms = 200;
    assert_eq!(run.unmet(), NONE);
}

#[test]
fn script_that_immediately_kills_the_new_leader_requires_no_failover() {
    let unmet_after = |pause_s: u64| {
        let elected = HealTrigger::new(TimedFault::NEW_LEADER);
        let first = kill(10, 30, Targets::Role(Role::Leader)).until(elected);
        let second =
            TimedFault { wait: Some(WaitCondition::EarlierFaults), ..kill(40 + pause_s, 1, node(2)) };
        let mut run = Run::new(vec![first, second], &[(1, 1)]).into_script();
        run.heal_evidence = EvidenceItem::HealTrigger { trigger_fired: true, trigger_node: None }.into();
        run.unmet()
    };
    assert_eq!(unmet_after(0), NONE);
    assert_eq!(unmet_after(5), ["a failover"]);
}

#[test]
fn killing_a_named_node_requires_a_failover_only_if_it_is_the_leader() {
    let killing = |number| Run::new(vec![kill(10, 30, node(number))], &[(1, 1)]).into_script();
    assert_eq!(killing(1).unmet(), ["a failover"]);
    assert_eq!(killing(2).unmet(), NONE);
}

#[test]
fn timed_out_step_is_reported_with_its_line_number() {
    let mut run = Run::new(vec![kill(10, 1, node(2))], &[(1, 1)]).into_script();
    run.heal_evidence = EvidenceItem::HealTrigger { trigger_fired: false, trigger_node: None }.into();
    run.schedule.faults[0].until = Some(HealTrigger::at(NodeId::new(2), "elected"));
    let advice = run.advice();
    assert!(advice.contains("faults.toml:3") && advice.contains("waiting for elected"), "{advice}");
}

#[test]
fn untargeted_role_is_listed_but_not_required() {
    let mut run = Run::new(vec![kill(10, 1, node(1))], &[(1, 1)]);
    run.info.groups = <[NodeGroup; 2]>::from(NodeGroup::split(3, ("store", 2), "cache")).to_vec();
    assert_eq!(run.unmet(), NONE);
    assert!(run.coverage().not_tested().contains(&"a fault on only the cache role".to_owned()));
}

#[test]
fn stale_claim_from_a_deposed_leader_is_not_a_leader_change() {
    let info = RunInfo::default();
    let mut changes = LeaderTracker::new(&info);
    let roles = [(1, "leader"), (2, "follower"), (1, "leader"), (2, "leader"), (1, "leader"), (2, "leader")];
    for (time, (node, role)) in (0..).zip(roles) {
        changes.add(&StatusSample {
            time,
            node: NodeId::new(node),
            status: Some(Status::new(role)),
            pid: None,
        });
    }
    assert_eq!(
        changes.leadership.changes,
        [LeaderChange { time_ns: 3, previous: NodeId::new(1), leader: NodeId::new(2) }]
    );
}

#[test]
fn reelection_between_samples_is_detected() {
    let info = RunInfo::default();
    let mut changes = LeaderTracker::new(&info);
    let roles = [(1, "leader"), (2, "follower"), (2, "leader"), (2, "follower"), (1, "leader")];
    for (time, (node, role)) in (0..).zip(roles) {
        changes.add(&StatusSample {
            time,
            node: NodeId::new(node),
            status: Some(Status::new(role)),
            pid: None,
        });
    }
    assert_eq!(changes.leadership.leader_at(5, &NodeId::all(2)), Some(NodeId::new(1)));
}

/// Returns the verdict of a run that failed over, and a *thin* run: one whose only flaw is that it lacks a failover.
fn covered_and_thin() -> (RunVerdict, Run) {
    let covered = Run { changes_s: vec![30], ..leader_kill(&[(1, 1), (35, 2)]) };
    (covered.verdict(Verdict::Valid), leader_kill(&[(1, 1)]))
}

fn conclude(runs: &[&RunVerdict]) -> BatchVerdict {
    let mut ledger = Ledger::default();
    for run in runs {
        ledger.add_run(run);
    }
    ledger.conclude()
}

#[test]
fn batch_passes_if_another_run_supplies_the_missing_evidence() {
    let (covered, thin) = covered_and_thin();
    let batch = conclude(&[&thin.verdict(Verdict::Valid), &covered]);
    assert_eq!((batch.verdict(), batch.thin), (Verdict::Valid, 1));
}

#[test]
fn batch_lists_requirements_that_no_run_met() {
    let thin = covered_and_thin().1.verdict(Verdict::Valid);
    let batch = conclude(&[&thin, &thin]);
    assert_eq!(batch.verdict(), Verdict::Unknown);
    assert!(batch.unmet[0].starts_with("not tested: a failover;"), "{:?}", batch.unmet);
}

#[test]
fn unknown_judgement_makes_the_batch_unknown() {
    let (covered, thin) = covered_and_thin();
    assert_eq!(conclude(&[&thin.verdict(Verdict::Unknown), &covered]).verdict(), Verdict::Unknown);
}

#[test]
fn a_batch_without_coverage_is_unknown() {
    let mut ledger = Ledger::default();
    ledger.add(Verdict::Valid, None);
    assert_eq!(ledger.conclude().verdict(), Verdict::Unknown);
}

#[test]
fn operation_counts_are_pooled_per_workload() {
    let thin = |workload: &str| {
        let entry = CoverageEntry {
            needed: 10,
            observed: 9,
            ..CoverageEntry::new(Requirement::Responses("cas".to_owned()), RequirementScope::Run)
        };
        Coverage {
            workload: workload.to_owned(),
            requirements: vec![entry],
            is_thin: true,
            ..Coverage::default()
        }
    };
    for (second, verdict) in [("register", Verdict::Valid), ("versions", Verdict::Unknown)] {
        let mut ledger = Ledger::default();
        ledger.add(Verdict::Unknown, Some(&thin("register")));
        ledger.add(Verdict::Unknown, Some(&thin(second)));
        assert_eq!(ledger.conclude().verdict(), verdict);
    }
}

#[test]
fn a_pool_needs_only_coverage_that_adds_evidence() {
    let (covered, thin) = covered_and_thin();
    let mut ledger = Ledger::default();
    ledger.add_run(&thin.verdict(Verdict::Valid));
    assert!(ledger.needs(covered.coverage()));
    ledger.add_run(&covered);
    assert!(!ledger.needs(covered.coverage()));
}

#[test]
fn batch_with_sampled_outages_requires_a_failover() {
    let mut run = Run::new(vec![kill(10, 5, node(2))], &[(1, 1)]);
    run.request().is_sampled = true;
    let batch = conclude(&[&run.verdict(Verdict::Valid)]);
    assert!(batch.unmet.iter().any(|unmet| unmet.contains("a failover")), "{batch:?}");
}

#[test]
fn large_values_are_tested_only_if_one_was_acknowledged() {
    for (largest_value_bytes, is_tested) in [(12, false), (100_000, true)] {
        let mut run = Run::new(Vec::new(), &[(1, 1)]);
        run.info.plan.set("value-size", "100KB").unwrap();
        run.info.largest_value_bytes = Some(largest_value_bytes);
        assert_eq!(run.coverage().not_tested().contains(&"large values".to_owned()), !is_tested);
    }
}
