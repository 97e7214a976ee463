use std::time::Duration;

use ordalia_history::verdict::History;
use ordalia_history::verdict::Verdict;
use ordalia_history::{Event, EventType, Process, Value};
use ordalia_nemesis::{FaultRecord, Kill, PowerLoss, Roles, Schedule, Targets, Unsynced};
use ordalia_node::Status;
use ordalia_store::record::{HealInfo, Phase, StatusSample};

use super::*;

const SECOND_NS: u64 = 1_000_000_000;

/// A complete run of 100 s on three nodes, with one fault.
struct Run {
    info: RunInfo,
    schedule: Schedule,
    writes_s: Vec<u64>,
    changes_s: Vec<u64>,
    heal_evidence: Value,
}

impl Run {
    fn new(fault: TimedFault, writes_s: &[u64]) -> Self {
        let load = Phase { name: "load".to_owned(), start_ns: 0, end_ns: 100 * SECOND_NS };
        let heal = Some(HealInfo::default());
        let info = RunInfo { nodes: 3, has_leader: true, phases: vec![load], heal, ..RunInfo::default() };
        let schedule = Schedule::new(3, Some(1), vec![fault]);
        Self {
            info,
            schedule,
            writes_s: writes_s.to_vec(),
            changes_s: Vec::new(),
            heal_evidence: Value::Null,
        }
    }

    /// At these times, n1 and n2 take turns as the leader.
    fn changes(&self) -> Vec<LeaderChange> {
        let mut changes = Vec::new();
        let mut previous = NodeId::new(1);
        for second in &self.changes_s {
            let leader = NodeId::new(3 - previous.number());
            changes.push(LeaderChange { time_ns: second * SECOND_NS, previous, leader });
            previous = leader;
        }
        changes
    }

    fn judged(&self) -> (Judgement, Stakes) {
        let timed = &self.schedule.faults[0];
        let injection =
            timed.fault.resolve(&Roles { leader: Some(NodeId::new(1)), trigger: None }, &NodeId::all(3));
        let start = FaultRecord {
            time: timed.at_ms * 1_000_000,
            fault: 0,
            kind: timed.fault.name().to_owned(),
            phase: FaultPhase::Start,
            label: timed.label(None),
            effects: timed.fault.kind().effects().to_vec(),
            resolved: serde_json::to_value(injection).unwrap(),
            effective: Some(true),
            evidence: Value::Null,
            error: None,
        };
        let time = timed.end_ms() * 1_000_000;
        let healed = FaultRecord {
            time,
            phase: FaultPhase::Healed,
            evidence: self.heal_evidence.clone(),
            ..start.clone()
        };
        let faults = [start, healed];

        let mut events = Vec::from_iter(faults.iter().map(FaultRecord::event));
        for second in &self.writes_s {
            for (offset_ns, kind) in [(1, EventType::Invoke), (2, EventType::Ok)] {
                events.push(Event::new(
                    0,
                    second * SECOND_NS + offset_ns,
                    Process::Client(0),
                    kind,
                    "write".into(),
                    1.into(),
                ));
            }
        }
        events.sort_by_key(|event| event.time);
        for (index, event) in (0..).zip(&mut events) {
            event.index = index;
        }
        let history = History::new(events).unwrap();

        let run = Replayed {
            info: &self.info,
            schedule: &self.schedule,
            faults: &faults,
            history: &history,
            is_torn: false,
        };
        let mut judgement = Judgement::new(Verdict::Valid);
        judge(&run, &self.changes(), &mut judgement);
        judge_steps(&run, &mut judgement);
        let stakes = Stakes::deserialize(&judgement.details[Stakes::DETAIL]).unwrap();
        (judgement, stakes)
    }
}

fn power_loss(at_s: u64) -> TimedFault {
    let targets = Targets::Nodes(NodeId::all(3));
    TimedFault::new(1_000 * at_s, 200, PowerLoss { targets, loses: Unsynced::Everything, directories: None })
}

/// A run whose leader is killed from 10 s to 40 s, in a system that fails over in 20 s.
fn leader_kill(writes_s: &[u64]) -> Run {
    let mut run =
        Run::new(TimedFault::new(10_000, 30_000, Kill { targets: Targets::Role(Role::Leader) }), writes_s);
    run.info.plan.failover_time = Some(Failover::After(Duration::from_secs(20)));
    run
}

#[test]
fn a_power_loss_before_the_first_write_is_unknown() {
    let (judgement, _) = Run::new(power_loss(2), &[20, 21]).judged();
    assert_eq!(
        (judgement.valid, judgement.findings[0].kind.as_str()),
        (Verdict::Unknown, "nothing-at-stake")
    );
}

#[test]
fn only_recent_writes_are_at_risk_at_a_power_loss() {
    let (judgement, stakes) = Run::new(power_loss(50), &[1, 30, 49, 51]).judged();
    assert_eq!((judgement.valid, stakes.writes_at_risk), (Verdict::Valid, vec![2]));
}

#[test]
fn a_run_without_the_failover_that_was_due_is_unknown() {
    let (judgement, stakes) = leader_kill(&[1, 50]).judged();
    assert_eq!(judgement.findings[0].kind, "no-failover");
    assert_eq!(stakes.not_tested[0], "a failover");
}

#[test]
fn a_failover_counts_only_if_a_write_follows_it() {
    for (writes_s, failovers) in [([1, 35], 1), ([1, 2], 0)] {
        let run = Run { changes_s: vec![30], ..leader_kill(&writes_s) };
        assert_eq!(run.judged().1.failovers, Some(failovers));
    }
}

#[test]
fn the_return_of_a_leader_whose_successor_has_served_nobody_is_no_failover() {
    let run = Run { changes_s: vec![30, 41], ..leader_kill(&[1, 50]) };
    assert_eq!(run.judged().1.failovers, Some(0));
}

#[test]
fn a_kind_of_fault_that_has_replaced_no_leader_is_named() {
    let run = Run { changes_s: vec![70], ..leader_kill(&[1, 80]) };
    assert_eq!(run.judged().1.not_tested[0], "a failover by kill");
}

#[test]
fn a_group_whose_leader_was_never_replaced_is_named() {
    let mut run = Run { changes_s: vec![30], ..leader_kill(&[1, 50]) };
    let groups = <[Group; 2]>::from(Group::split(4, ("store", 2), "metadata"));
    run.info.groups = groups.map(|group| Group { elects: true, ..group }).to_vec();
    assert_eq!(run.judged().1.not_tested[0], "a failover of metadata");
}

#[test]
fn without_a_known_leader_the_nodes_that_were_never_away_are_named() {
    let mut run = leader_kill(&[1, 35]);
    run.info.has_leader = false;
    assert_eq!(run.judged().1.not_tested[0], "a failover by kill, if n2 or n3 leads");
}

#[test]
fn without_a_known_leader_a_node_is_named_if_the_others_took_no_write_in_its_absence() {
    let mut run = leader_kill(&[1, 10, 50]);
    run.info.has_leader = false;
    assert_eq!(run.judged().1.not_tested[0], "a failover by kill, if n1 or n2 or n3 leads");
}

#[test]
fn a_side_without_failover_needs_none_under_the_timing_of_another_side() {
    let mut run = leader_kill(&[1, 50]);
    run.info.lacks_failover = true;
    assert_eq!(run.judged().0.valid, Verdict::Valid);
}

#[test]
fn a_system_may_declare_that_it_has_no_failover() {
    let mut run = leader_kill(&[1, 50]);
    run.info.plan.failover_time = Some(Failover::Never);
    assert_eq!(run.judged().0.valid, Verdict::Valid);
}

#[test]
fn a_role_that_no_fault_has_hit_is_not_tested() {
    let mut run = leader_kill(&[1, 50]);
    run.info.groups = <[Group; 2]>::from(Group::split(3, ("store", 2), "cache")).to_vec();
    run.info.plan.failover_time = None;
    let (_, stakes) = run.judged();
    assert_eq!(
        (&stakes.roles[..], &stakes.not_tested[0][..]),
        (&["store".to_owned()][..], "the role cache alone")
    );
}

#[test]
fn a_step_that_waits_in_vain_is_named_with_its_line() {
    let mut run = Run {
        heal_evidence: serde_json::json!({ Until::FIRED: false }),
        changes_s: vec![30],
        ..leader_kill(&[1, 50])
    };
    run.schedule.faults[0].until = Some(Until::at(NodeId::new(2), "elected"));
    run.schedule.faults[0].origin = Some("faults.toml:3".to_owned());
    assert!(run.judged().0.findings[0].to_string().contains("faults.toml:3 waited for elected in vain"));
}

#[test]
fn a_deposed_leader_that_still_claims_the_lead_is_no_second_failover() {
    let info = RunInfo::default();
    let mut changes = LeaderChanges::new(&info);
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
        changes.found,
        [LeaderChange { time_ns: 3, previous: NodeId::new(1), leader: NodeId::new(2) }]
    );
}
