use ordalia_history::FaultEffect;
use ordalia_node::Status;

use super::*;
use crate::{AffectedNodes, HealTrigger, Kill, Pause, RestartAll, Role, Targets};

const MS: u64 = 1_000_000;

/// Drives the first fault of a three-node schedule, and logs the nemesis's actions.
struct Driver {
    nemesis: Nemesis,
    /// The node statuses that the driver reports.
    view: ClusterView,
    /// The pending alarms, with their times in milliseconds.
    alarms: Vec<(u64, WakeReason)>,
    records: Vec<FaultRecord>,
    log: Vec<String>,
}

impl Driver {
    fn new(fault: TimedFault) -> Self {
        let in_status: fn(&Status) -> bool = |status| status.role == "candidate";
        let election = FaultTrigger { name: "election", events: &[], in_status: Some(in_status) };
        let polling = PollingConfig { interval_ns: 10 * MS, triggers: vec![election] };
        let nemesis = Nemesis::new(&Schedule::new(3, None, vec![fault]), polling);
        let mut driver = Self {
            nemesis,
            view: ClusterView::default(),
            alarms: Vec::new(),
            records: Vec::new(),
            log: Vec::new(),
        };
        driver.send(0, Input::Start);
        driver
    }

    fn send(&mut self, now_ms: u64, input: Input) {
        let Step { records, next } = self.nemesis.step(FaultHandle(0), now_ms * MS, input);
        self.records.extend(records);
        let (what, injection) = match next {
            NemesisAction::Wait(until_ns, alarm) => return self.alarms.push((until_ns / MS, alarm)),
            NemesisAction::Observe => return self.send(now_ms, Input::View(self.view.clone())),
            NemesisAction::CheckRecovery { .. } => {
                return self.send(now_ms, Input::Recovered(self.view.settled()));
            }
            NemesisAction::Request { .. } | NemesisAction::Idle => return,
            NemesisAction::Begin(_, injection) => ("begin", injection),
            NemesisAction::End(_, injection) => ("end", injection),
        };
        let nodes = injection.nodes().unwrap_or_default();
        self.log.push(format!(
            "{now_ms} {what}{}",
            nodes.iter().map(|node| format!(" {node}")).collect::<String>()
        ));
        self.send(now_ms, Input::Done(Outcome::on(nodes, AffectedNodes::Killed)));
    }

    /// Delivers all alarms up to this time, in order.
    fn run_until(&mut self, until_ms: u64) -> &mut Self {
        loop {
            self.alarms.sort_by_key(|(at_ms, _)| *at_ms);
            if self.alarms.first().is_none_or(|(at_ms, _)| *at_ms > until_ms) {
                return self;
            }
            let (at_ms, alarm) = self.alarms.remove(0);
            self.send(at_ms, Input::Alarm(alarm));
        }
    }

    fn set(&mut self, node: u16, role: &str, term: u64) -> &mut Self {
        let status = Status { role: role.into(), term: Some(term), ..Status::default() };
        self.view.update(NodeId::new(node), Some(status));
        self
    }

    fn fire(&mut self, now_ms: u64, node: u16, receiver: Option<u16>) -> &mut Self {
        let node = NodeId::new(node);
        let receiver = receiver.map(NodeId::new);
        let view = self.view.clone();
        self.run_until(now_ms).send(now_ms, Input::Fired { trigger: String::new(), node, receiver, view });
        self
    }

    fn phases(&self) -> Vec<String> {
        self.records.iter().map(|record| format!("{} {:?}", record.time / MS, record.phase)).collect()
    }
}

fn kill(role: Role) -> TimedFault {
    TimedFault::new(100, 90, Kill { targets: Targets::Role(role) })
}

fn restart_all() -> TimedFault {
    TimedFault::new(100, 90, RestartAll { targets: Targets::Nodes(NodeId::all(3)) })
}

#[test]
fn fault_waits_for_its_role_and_records_each_phase() {
    let mut driver = Driver::new(kill(Role::Leader));
    driver.run_until(115).set(2, "leader", 1).run_until(150);
    assert_eq!(driver.nemesis.in_force().map(|(label, _)| label).collect::<Vec<_>>(), ["kill leader (n2)"]);
    assert_eq!(driver.run_until(999).log, ["120 begin n2", "190 end n2"]);
    assert_eq!(driver.phases(), ["120 Start", "120 Started", "190 Heal", "190 Healed"]);
    assert_eq!(driver.records[1].effective, Some(true));
    assert_eq!(driver.nemesis.in_force().count(), 0);
}

#[test]
fn history_event_includes_nodes_and_effects() {
    let mut driver = Driver::new(kill(Role::Leader));
    let first = driver.set(2, "leader", 1).run_until(999).records[0].event();
    assert_eq!(first.value["effects"], serde_json::json!(["ends-process", "keeps-down"]));
    assert_eq!(first.value["nodes"], serde_json::json!(["n2"]));
}

#[test]
fn fault_is_skipped_if_it_cannot_start_in_time() {
    let mut drivers =
        [kill(Role::Leader), kill(Role::Trigger).on("append", 0), kill(Role::Trigger).on("append", 50)]
            .map(Driver::new);
    drivers[2].fire(140, 1, None);
    let expected =
        [("190 Healed", "no node had"), ("190 Healed", "its trigger"), ("140 Healed", "its trigger")];
    for (mut driver, (phase, why)) in drivers.into_iter().zip(expected) {
        assert!(driver.run_until(999).log.is_empty() && !driver.nemesis.is_listening());
        assert_eq!(driver.phases(), [phase]);
        let FaultRecord { effective, error, effects, .. } = &driver.records[0];
        assert!(effective.is_none() && error.as_ref().unwrap().starts_with(why), "{error:?}");
        assert!(effects.contains(&FaultEffect::KeepsDown));
    }
}

#[test]
fn new_leader_trigger_ignores_the_current_leader() {
    let mut driver = Driver::new(kill(Role::Leader).on(TimedFault::NEW_LEADER, 7));
    driver.set(1, "leader", 1).run_until(125).set(3, "leader", 2);
    assert_eq!(driver.run_until(999).log, ["137 begin n3", "190 end n3"]);
}

#[test]
fn a_slow_election_is_polled_less_often() {
    let polling = PollingConfig { interval_ns: 10 * MS, triggers: Vec::new() };
    assert_eq!(polling.election_interval_ns(1_000 * MS), 10 * MS);
    assert_eq!(polling.election_interval_ns(30_000 * MS), 600 * MS);
}

#[test]
fn triggers_are_either_polled_or_reported() {
    let mut polled = Driver::new(kill(Role::Trigger).on("election", 0));
    assert!(!polled.run_until(105).nemesis.is_listening());
    assert_eq!(polled.set(3, "candidate", 1).run_until(999).log, ["110 begin n3", "190 end n3"]);

    let mut reported = Driver::new(kill(Role::Trigger).on("append", 0));
    reported.fire(50, 1, None).run_until(100);
    assert_eq!(["append", "snapshot"].map(|name| reported.nemesis.listeners(name, u64::MAX).len()), [1, 0]);
    assert_eq!(
        reported.fire(130, 2, None).fire(140, 3, None).run_until(999).log,
        ["130 begin n2", "190 end n2"]
    );
}

#[test]
fn message_trigger_ignores_unrelated_messages() {
    let cut = Fault::cut(&[NodeId::new(1)], 3);
    for fault in [cut, Fault::kill(NodeId::new(1))] {
        let mut driver = Driver::new(TimedFault::new(100, 90, fault).on(TimedFault::MESSAGE, 0));
        driver.fire(110, 2, Some(3)).fire(120, 1, Some(3));
        assert_eq!(driver.phases(), ["120 Start", "120 Started"]);
    }
}

#[test]
fn node_by_node_heal_collects_all_evidence() {
    let mut driver = Driver::new(restart_all());
    assert_eq!(driver.run_until(999).log, ["100 begin n1 n2 n3", "130 end n1", "160 end n2", "190 end n3"]);
    assert_eq!(driver.phases(), ["100 Start", "100 Started", "190 Heal", "190 Healed"]);
    assert_eq!(driver.records[3].evidence.items().len(), 3);
}

#[test]
fn stop_heals_active_faults_and_cancels_pending_ones() {
    let mut begun = Driver::new(restart_all());
    begun.run_until(140).send(140, Input::Stop);
    assert_eq!(begun.run_until(999).log, ["100 begin n1 n2 n3", "130 end n1", "140 end n2 n3"]);

    for stop_ms in [50, 105, 115] {
        let mut waiting = Driver::new(kill(Role::Trigger).on("append", 20));
        if stop_ms > 110 {
            waiting.fire(110, 1, None);
        }
        waiting.run_until(stop_ms).send(stop_ms, Input::Stop);
        assert!(waiting.fire(120, 1, None).run_until(999).records.is_empty(), "{stop_ms}");
    }
}

#[test]
fn added_fault_ids_match_the_final_schedule() {
    let targets = || Targets::Nodes(NodeId::all(1));
    let planned = [10, 20, 30].map(|at_ms| TimedFault::new(at_ms, 5, Kill { targets: targets() }));
    let polling = PollingConfig { interval_ns: MS, triggers: Vec::new() };
    let mut nemesis = Nemesis::new(&Schedule::new(3, None, planned.into()), polling);
    let added = nemesis.add(20, 100, Pause::new(targets()).into());
    let due = || Input::Alarm(WakeReason::Due);
    let inputs =
        [(FaultHandle(0), due()), (FaultHandle(1), due()), (added, Input::Start), (FaultHandle(2), due())];
    let numbers = inputs.map(|(handle, input)| nemesis.step(handle, 0, input).records[0].fault);
    assert_eq!(numbers, [0, 1, 2, 3]);
    nemesis.set_end(added, 27);
    let pause = &nemesis.schedule().faults[2];
    assert_eq!((pause.id, pause.label(None).as_str(), pause.for_ms), (2, "pause n1", 7));
}

fn pause_until(until: HealTrigger) -> TimedFault {
    TimedFault::new(100, 90, Pause::new(Targets::Nodes(vec![NodeId::new(1)]))).until(until)
}

#[test]
fn fault_heals_when_the_given_node_is_reelected() {
    let mut driver = Driver::new(pause_until(HealTrigger::at(NodeId::new(2), TimedFault::NEW_LEADER)));
    driver.set(2, "leader", 1).run_until(125).set(3, "leader", 2).run_until(145).set(2, "leader", 3);
    assert_eq!(driver.run_until(999).log, ["100 begin n1", "150 end n1"]);
    assert_eq!(driver.records[2].evidence.trigger_fired(), Some(true));
}

#[test]
fn heal_trigger_respects_its_node_and_delay() {
    let until = |trigger| HealTrigger { delay_ms: 7, ..HealTrigger::at(NodeId::new(3), trigger) };
    let mut reported = Driver::new(pause_until(until("append")));
    assert_eq!(reported.run_until(100).nemesis.listeners("append", u64::MAX), [FaultHandle(0)]);
    reported.fire(120, 2, None).fire(130, 3, None);
    assert_eq!(reported.run_until(999).log, ["100 begin n1", "137 end n1"]);
    let mut polled = Driver::new(pause_until(until("election")));
    polled.set(2, "candidate", 1).run_until(125).set(3, "candidate", 1);
    assert_eq!(polled.run_until(999).log, ["100 begin n1", "137 end n1"]);
}

#[test]
fn fault_heals_at_its_end_time_if_its_trigger_never_fires() {
    for trigger in [TimedFault::NEW_LEADER, "append", "election"] {
        let mut driver = Driver::new(pause_until(HealTrigger::at(NodeId::new(2), trigger)));
        assert_eq!(driver.set(2, "leader", 1).run_until(999).log, ["100 begin n1", "190 end n1"]);
        assert_eq!(driver.records[2].evidence.trigger_fired(), Some(false));
        assert!(!driver.nemesis.is_listening());
    }
}

#[test]
fn leader_elected_before_the_first_poll_heals_the_fault() {
    let until = HealTrigger::new(TimedFault::NEW_LEADER);
    let mut driver = Driver::new(pause_until(until));
    let before = driver.set(1, "leader", 1).view.clone();
    driver.set(2, "leader", 2).alarms.clear();
    assert_eq!(
        driver.nemesis.step(FaultHandle(0), 100 * MS, Input::Alarm(WakeReason::Due)).next,
        NemesisAction::Observe
    );
    driver.send(100, Input::View(before));
    assert_eq!(driver.log, ["100 begin n1", "100 end n1"]);
}

#[test]
fn other_shard_leader_is_not_a_successor() {
    let until = HealTrigger::new(TimedFault::NEW_LEADER);
    let mut driver = Driver::new(kill(Role::Leader).until(until));
    let status = |role: &str| Some(Status { role: role.into(), ..Status::default() });
    for (node, role) in [(1, "follower"), (2, "leader"), (3, "leader")] {
        driver.view.update(NodeId::new(node), status(role));
    }
    driver.run_until(145).view.update(NodeId::new(1), status("leader"));
    assert_eq!(driver.run_until(999).log, ["100 begin n3", "150 end n3"]);
}

#[test]
fn trigger_role_resolves_to_the_new_leader() {
    let mut driver = Driver::new(kill(Role::Trigger).on(TimedFault::NEW_LEADER, 0));
    driver.set(1, "leader", 1).run_until(115).set(2, "leader", 2);
    assert_eq!(driver.run_until(999).log, ["120 begin n2", "190 end n2"]);
}
