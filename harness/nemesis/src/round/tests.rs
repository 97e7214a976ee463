//! Tests for generating, executing and describing rounds.

use ordalia_node::{CrashLimit, CrashModel, NodeId, Status, SystemAssumptions};

use super::*;
use crate::{
    AllowedFaults, ClusterUnderTest, ClusterView, CutMode, FaultHandle, FaultKind, FaultRecord,
    FaultSelection, HealTrigger, Injection, Input, Link, LinkChange, Nemesis, NemesisAction, Outcome,
    Partition, PartitionShape, Pause, PollingConfig, PowerLoss, SystemTiming, Targets, UnsyncedDataLoss,
    WaitCondition, WakeReason, both_ways, generate_for,
};

const MS: u64 = 1_000_000;
const LIMIT_MS: u64 = 1_000;

/// Creates a round that isolates `excluded` in a three-node cluster.
fn round(excluded: u16, until: HealTrigger) -> TimedFault {
    let (minority, quorum): (Vec<NodeId>, Vec<NodeId>) =
        NodeId::all(3).into_iter().partition(|node| node.number() == excluded);
    let links = both_ways(&minority, &quorum);
    let partition = Partition { shape: PartitionShape::Majority, links, mode: CutMode::Stall, hub: None };
    TimedFault { round: Some(RoundPart::Next), ..TimedFault::new(0, LIMIT_MS, partition).until(until) }
}

fn companion(fault: impl Into<Fault>) -> TimedFault {
    TimedFault { round: Some(RoundPart::Same), ..TimedFault::new(0, 1, fault) }
}

fn only(node: u16) -> Targets {
    Targets::Nodes(vec![NodeId::new(node)])
}

fn writes(count: u64) -> HealTrigger {
    HealTrigger { count, ..HealTrigger::new(TimedFault::ACKNOWLEDGED) }
}

fn led_by(leader: u16, timed: TimedFault) -> TimedFault {
    TimedFault { leader: Some(NodeId::new(leader)), ..timed }
}

/// Drives one series on three nodes, and logs its injections.
struct Driver {
    nemesis: Nemesis,
    series: FaultHandle,
    view: ClusterView,
    alarm: Option<(u64, WakeReason)>,
    records: Vec<FaultRecord>,
    log: Vec<String>,
}

impl Driver {
    /// Starts a series at time 0, with n1 as the leader.
    fn start(faults: Vec<TimedFault>) -> Self {
        let schedule = Schedule::new(3, None, faults);
        assert_eq!(schedule.check(), Ok(()));
        let nemesis = Nemesis::new(&schedule, PollingConfig { interval_ns: 20 * MS, triggers: Vec::new() });
        let series = nemesis.planned().next().unwrap();
        let mut driver = Self {
            nemesis,
            series,
            view: ClusterView::default(),
            alarm: None,
            records: Vec::new(),
            log: Vec::new(),
        };
        driver.elect(1, 1);
        driver.step(0, Input::Start);
        driver.run_until(0);
        driver
    }

    fn step(&mut self, now_ms: u64, input: Input) {
        let step = self.nemesis.step(self.series, now_ms * MS, input);
        self.records.extend(step.records);
        let (verb, injection) = match step.next {
            NemesisAction::Wait(until_ns, reason) => return self.alarm = Some((until_ns / MS, reason)),
            NemesisAction::Observe => return self.step(now_ms, Input::View(self.view.clone())),
            NemesisAction::Begin(_, injection) => ("+", injection),
            NemesisAction::End(_, injection) => ("-", injection),
            NemesisAction::Request { node, count } => {
                self.log.push(format!("{count} to {}", node.unwrap()));
                return self.step(now_ms, Input::Done(Outcome::default()));
            }
            NemesisAction::CheckRecovery { .. } | NemesisAction::Idle => return,
        };
        let what = match &injection {
            Injection::Links { links, change: LinkChange::Cut(_) } if links.len() == 6 => "hold".to_owned(),
            Injection::Links { .. } => format!("cut {}", injection.removed(&NodeId::all(3))[0]),
            other => other.nodes().unwrap()[0].to_string(),
        };
        self.log.push(format!("{verb}{what}"));
        self.step(now_ms, Input::Done(Outcome::default()));
    }

    fn run_until(&mut self, until_ms: u64) {
        while let Some((at_ms, reason)) = self.alarm.take_if(|(at_ms, _)| *at_ms <= until_ms) {
            self.step(at_ms, Input::Alarm(reason));
        }
    }

    fn fire(&mut self, now_ms: u64, trigger: &str, node: u16) {
        self.run_until(now_ms);
        if !self.nemesis.listeners(trigger, now_ms * MS).is_empty() {
            let (trigger, node) = (trigger.to_owned(), NodeId::new(node));
            self.step(now_ms, Input::Fired { trigger, node, receiver: None, view: ClusterView::default() });
        }
    }

    fn elect(&mut self, node: u16, term: u64) {
        self.view.update(
            NodeId::new(node),
            Some(Status { role: "leader".into(), term: Some(term), ..Status::default() }),
        );
    }

    /// Returns the injections since the last call.
    fn injections(&mut self) -> String {
        std::mem::take(&mut self.log).join(", ")
    }
}

#[test]
fn all_links_are_held_between_two_rounds() {
    let mut driver = Driver::start(vec![round(3, writes(1)), round(1, writes(1))]);
    assert_eq!(driver.injections(), "+hold, +cut n3, -hold");
    driver.fire(5, TimedFault::ACKNOWLEDGED, 1);
    assert_eq!(driver.injections(), "+hold, -cut n3, +cut n1, -hold");
}

#[test]
fn round_ends_once_its_trigger_has_fired_enough_times() {
    let mut driver = Driver::start(vec![round(3, writes(2))]);
    driver.injections();
    driver.fire(5, TimedFault::ACKNOWLEDGED, 1);
    driver.fire(6, TimedFault::DISK_WRITE, 1);
    assert_eq!(driver.injections(), "");
    driver.fire(7, TimedFault::ACKNOWLEDGED, 1);
    assert_eq!(driver.injections(), "+hold, -cut n3, -hold");
}

#[test]
fn write_invoked_in_an_earlier_round_is_ignored() {
    let mut driver = Driver::start(vec![round(3, writes(1)), round(1, writes(1))]);
    driver.fire(5, TimedFault::ACKNOWLEDGED, 1);
    assert_eq!(driver.nemesis.listeners(TimedFault::ACKNOWLEDGED, 4 * MS), []);
}

#[test]
fn round_times_out_if_its_trigger_never_fires() {
    let mut driver = Driver::start(vec![round(3, writes(1))]);
    driver.injections();
    driver.run_until(LIMIT_MS - 1);
    assert_eq!(driver.injections(), "");
    driver.run_until(LIMIT_MS);
    assert_eq!(driver.injections(), "+hold, -cut n3, -hold");
}

#[test]
fn round_ends_early_once_its_quorum_serves_writes() {
    for trigger in [TimedFault::NEW_LEADER, TimedFault::DISK_WRITE] {
        let mut driver = Driver::start(vec![round(3, HealTrigger::new(trigger))]);
        driver.injections();
        for now_ms in 1..=3 {
            driver.fire(now_ms, TimedFault::ACKNOWLEDGED, 1);
        }
        assert_eq!(driver.injections(), "+hold, -cut n3, -hold", "{trigger}");
    }
}

#[test]
fn acknowledged_writes_do_not_end_a_round_that_is_counting_disk_writes() {
    let until = HealTrigger { count: 5, ..HealTrigger::new(TimedFault::DISK_WRITE) };
    let mut driver = Driver::start(vec![round(3, until)]);
    driver.injections();
    driver.fire(1, TimedFault::DISK_WRITE, 1);
    for now_ms in 2..=9 {
        driver.fire(now_ms, TimedFault::ACKNOWLEDGED, 1);
    }
    assert_eq!(driver.injections(), "");
}

#[test]
fn an_acknowledged_write_reveals_a_new_leader_before_the_next_poll() {
    let mut driver = Driver::start(vec![round(1, HealTrigger::new(TimedFault::NEW_LEADER))]);
    driver.injections();
    driver.elect(2, 2);
    driver.fire(5, TimedFault::ACKNOWLEDGED, 2);
    assert_eq!(driver.injections(), "+hold, -cut n1, -hold");
}

#[test]
fn a_disk_write_reveals_a_new_leader_before_the_next_poll() {
    let mut driver = Driver::start(vec![round(1, HealTrigger::new(TimedFault::NEW_LEADER))]);
    driver.injections();
    driver.elect(2, 2);
    driver.fire(5, TimedFault::DISK_WRITE, 2);
    assert_eq!(driver.injections(), "+hold, -cut n1, -hold");
}

#[test]
fn crashed_node_restarts_mid_round_but_paused_node_resumes_at_the_end() {
    let crash = PowerLoss { targets: only(2), loses: UnsyncedDataLoss::Everything, directories: None };
    let mut driver =
        Driver::start(vec![round(1, writes(1)), companion(crash), companion(Pause::new(only(1)))]);
    driver.run_until(1);
    assert_eq!(driver.injections(), "+hold, +n2, +n1, +cut n1, -hold, -n2");
    driver.fire(5, TimedFault::ACKNOWLEDGED, 2);
    assert_eq!(driver.injections(), "+hold, -cut n1, -n1, -hold");
}

#[test]
fn torn_power_loss_starts_after_the_requests() {
    let crash = PowerLoss { targets: only(2), loses: UnsyncedDataLoss::Torn, directories: None };
    let partition = TimedFault { requests: 3, ..led_by(1, round(3, writes(1))) };
    let mut driver = Driver::start(vec![partition, companion(crash)]);
    driver.run_until(LIMIT_MS - 1);
    assert_eq!(driver.injections(), "+hold, +cut n3, -hold, 3 to n1, +n2, -n2");
}

#[test]
fn stop_heals_the_current_round_and_skips_the_rest() {
    let mut driver =
        Driver::start(vec![round(1, writes(1)), companion(Pause::new(only(1))), round(2, writes(1))]);
    driver.injections();
    driver.step(5, Input::Stop);
    driver.run_until(10 * LIMIT_MS);
    assert_eq!(driver.injections(), "-cut n1, -n1");
}

#[test]
fn stale_alarm_does_not_cut_a_delay_short() {
    let delayed = HealTrigger { delay_ms: 50, ..writes(1) };
    let mut driver = Driver::start(vec![round(3, delayed)]);
    driver.injections();
    driver.fire(5, TimedFault::ACKNOWLEDGED, 1);
    driver.step(6, Input::Alarm(WakeReason::GiveUp));
    assert_eq!(driver.injections(), "");
}

#[test]
fn later_rounds_follow_the_elected_leader() {
    let mut driver = Driver::start(vec![led_by(1, round(1, writes(1))), led_by(2, round(2, writes(1)))]);
    driver.injections();
    driver.elect(3, 2);
    driver.fire(5, TimedFault::ACKNOWLEDGED, 3);
    assert_eq!(driver.injections(), "+hold, -cut n1, +cut n3, -hold");
}

#[test]
fn round_requests_go_to_the_actual_leader() {
    let mut driver = Driver::start(vec![TimedFault { requests: 8, ..led_by(2, round(2, writes(1))) }]);
    assert_eq!(driver.injections(), "+hold, +cut n1, -hold, 8 to n1");
}

#[test]
fn leader_outside_the_previous_quorum_is_not_swapped() {
    let mut driver = Driver::start(vec![led_by(1, round(1, writes(1))), led_by(2, round(2, writes(1)))]);
    driver.injections();
    driver.run_until(LIMIT_MS);
    assert_eq!(driver.injections(), "+hold, -cut n1, +cut n2, -hold");
}

#[test]
fn round_descriptions_name_their_triggers() {
    let crash = PowerLoss { targets: only(2), loses: UnsyncedDataLoss::Everything, directories: None };
    let election = HealTrigger::new(TimedFault::NEW_LEADER);
    let mut driver = Driver::start(vec![round(3, writes(1)), round(1, election), companion(crash)]);
    driver.fire(5, TimedFault::ACKNOWLEDGED, 1);
    driver.elect(3, 2);
    driver.run_until(100);

    let schedule = driver.nemesis.schedule();
    let played = schedule.played_rounds(&schedule.series()[0], &driver.records);
    assert_eq!(
        Vec::from_iter(played.iter().map(|round| round.description.as_str())),
        [
            "n1 and n2 ran without n3 until n1 acknowledged a write",
            "n2 lost power and restarted; n2 and n3 ran without n1 until n3 became the leader"
        ]
    );
}

#[test]
fn a_wait_or_a_gap_begins_a_new_series() {
    let later = |at_ms, wait| TimedFault { at_ms, wait, ..round(1, writes(1)) };
    let faults = vec![
        later(0, None),
        later(LIMIT_MS, None),
        later(2 * LIMIT_MS, Some(WaitCondition::EarlierFaults)),
        later(3 * LIMIT_MS + 1, None),
    ];
    let lengths =
        Vec::from_iter(Schedule::new(3, None, faults).series().iter().map(|series| series.rounds.len()));
    assert_eq!(lengths, [2, 1, 1]);
}

#[test]
fn a_round_must_begin_with_a_partition() {
    let pause = TimedFault { round: Some(RoundPart::Next), ..companion(Pause::new(only(1))) };
    let error = Schedule::new(3, None, vec![pause]).check().unwrap_err();
    assert_eq!(error.to_string(), "fault 0: a round must begin with a partition");
}

fn generated(nodes: u16) -> Schedule {
    let selection =
        FaultSelection { timing: Some(SystemTiming::default()), ..FaultSelection::parse("rounds").unwrap() };
    generate_for(1, &ClusterUnderTest::electing(nodes), 60_000, &selection)
}

#[test]
fn consecutive_quorums_are_bare_majorities_that_share_one_node() {
    let schedule = generated(5);
    assert!(schedule.series().len() > 5);
    for series in schedule.series() {
        let rounds = series.rounds.iter().filter(|round| schedule.faults[round.partition].until.is_some());
        let quorums = Vec::from_iter(rounds.map(|round| {
            let cut = schedule.faults[round.partition].fault.links();
            let is_in_quorum =
                |node: &NodeId| cut.iter().filter(|link: &&Link| link.from == *node).count() == 2;
            Vec::from_iter(NodeId::all(5).into_iter().filter(is_in_quorum))
        }));
        for pair in quorums.windows(2) {
            assert_eq!(pair[1].len(), 3);
            assert_eq!(pair[1].iter().filter(|node| pair[0].contains(node)).count(), 1, "{pair:?}");
        }
    }
}

#[test]
fn round_outlasts_a_slow_failover() {
    let timing = SystemTiming { failover_ms: Some(6_000), ..SystemTiming::default() };
    let selection = FaultSelection { timing: Some(timing), ..FaultSelection::parse("rounds").unwrap() };
    let mut rounds = generate_for(1, &ClusterUnderTest::electing(3), 60_000, &selection).faults;
    rounds.retain(|timed| timed.round.is_some() && timed.until.is_some());
    assert!(rounds.iter().map(|round| round.for_ms).min() > Some(6_000));
}

#[test]
fn a_script_reproduces_generated_rounds() {
    let outline = |schedule: &Schedule| {
        let describe = |position: usize| {
            let timed = &schedule.faults[position];
            let injection = timed.fault.resolve(&Default::default(), &NodeId::all(3));
            (injection, timed.until.clone(), timed.leader, timed.requests)
        };
        Vec::from_iter(schedule.series().iter().map(|series| Vec::from_iter(series.faults().map(describe))))
    };
    let cluster = ClusterUnderTest::electing(3);
    let schedule = generated(3);
    let steps = schedule.to_steps(&cluster.groups, &[]);
    let again = Schedule::from_steps(&steps, &cluster, &[], &SystemTiming::default(), 1).unwrap();
    assert_eq!(outline(&again), outline(&schedule));
}

#[test]
fn script_omits_a_trigger_that_never_fired() {
    let election = HealTrigger::new(TimedFault::NEW_LEADER);
    let mut driver = Driver::start(vec![round(3, election), round(2, writes(1))]);
    for now_ms in [5, 6, 7, 20] {
        driver.fire(now_ms, TimedFault::ACKNOWLEDGED, 1);
    }
    let steps = driver.nemesis.schedule().to_steps(&[], &driver.records);
    assert_eq!(
        Vec::from_iter(steps.into_iter().map(|step| (step.until, step.for_ms))),
        [(None, Some(7)), (Some(writes(1)), Some(LIMIT_MS))]
    );
}

#[test]
fn rounds_omit_crashes_under_a_crash_limit() {
    let crashes = CrashModel::Limited(CrashLimit { nodes: 1, repair_ms: 500 });
    let allowed = AllowedFaults::new(
        FaultKind::ALL,
        SystemAssumptions { crashes, ..SystemAssumptions::ASYNCHRONOUS },
        true,
    );
    let selection = FaultSelection::parse_for("rounds", &allowed).unwrap();
    let schedule = generate_for(1, &ClusterUnderTest::electing(3), 60_000, &selection);
    assert!(schedule.has_rounds());
    assert!(!schedule.faults.iter().any(|timed| timed.fault.kind().crashes()));
}
