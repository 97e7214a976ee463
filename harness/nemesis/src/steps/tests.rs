use ordalia_node::{NodeGroup, NodeId};

use super::*;
use crate::{
    ClusterUnderTest, Fault, FaultSelection, Role, Roles, RoundPart, Schedule, SystemTiming, TimedFault,
    WaitCondition, generate_for,
};

/// Three nodes that elect a leader, and a cache.
fn cluster() -> ClusterUnderTest {
    let (store, cache) = NodeGroup::split(4, ("store", 3), "cache");
    ClusterUnderTest {
        groups: vec![NodeGroup { elects: true, takes_clients: true, ..store }, cache],
        ..ClusterUnderTest::new(4)
    }
}

fn step(fault: &str) -> ScriptStep {
    ScriptStep { fault: fault.to_owned(), origin: Some("faults.toml:3".to_owned()), ..ScriptStep::default() }
}

fn compile(steps: &[ScriptStep]) -> Result<Schedule, StepError> {
    Schedule::from_steps(steps, &cluster(), &[], &SystemTiming::default(), 1)
}

#[test]
fn step_starts_after_earlier_steps_end() {
    let until = HealTrigger::new(TimedFault::NEW_LEADER);
    let cut = ScriptStep { after_ms: 5_000, until: Some(until), ..step("partition:leader") };
    let faults = compile(&[cut, step("kill:cache")]).unwrap().faults;

    assert_eq!((faults[0].at_ms, faults[0].fault.role()), (5_000, Some(Role::Leader)));
    assert_eq!((faults[1].at_ms, faults[1].wait), (faults[0].end_ms(), Some(WaitCondition::EarlierFaults)));
    assert_eq!(faults[1].fault, Fault::kill(NodeId::all(4)[3]));
}

#[test]
fn unknown_role_error_lists_known_roles() {
    let error = compile(&[step("kill:cash")]).unwrap_err().to_string();
    assert!(
        error.starts_with("faults.toml:3: unknown role \"cash\"") && error.contains("store, cache"),
        "{error}"
    );
}

#[test]
fn unknown_setting_is_rejected() {
    let mut cut = step("partition");
    cut.settings.insert("mood".to_owned(), "reject".into());
    assert!(compile(&[cut]).unwrap_err().why.contains("unknown field `mood`"));
}

#[test]
fn conflicting_node_selections_are_rejected() {
    let at_n2 = |fault| ScriptStep { nodes: vec![NodeId::new(2)], ..step(fault) };
    for fault in ["kill:leader", "kill:all", "pause:cache", "partition:bridge", "power-loss:torn:leader"] {
        assert!(compile(&[at_n2(fault)]).unwrap_err().why.contains("use only one"), "{fault}");
    }
    let mut kill = step("kill:leader");
    kill.settings.insert("targets".to_owned(), serde_json::json!(["n2"]));
    assert!(compile(&[kill]).unwrap_err().why.contains("`targets`"));
    assert!(compile(&[at_n2("kill"), at_n2("power-loss:torn")]).is_ok());
}

#[test]
fn background_step_requires_a_following_round() {
    let delay = ScriptStep { round: Some(RoundPart::All), ..step("delay") };
    assert!(compile(&[delay, step("partition")]).unwrap_err().why.contains("round = \"next\""));
}

#[test]
fn leader_key_is_rejected_for_a_leaderless_target() {
    let round =
        ScriptStep { round: Some(RoundPart::Next), leader: Some(NodeId::new(1)), ..step("partition") };
    let mut leaderless = ClusterUnderTest::new(3);
    leaderless.groups[0].elects = false;
    let compiled = Schedule::from_steps(&[round], &leaderless, &[], &SystemTiming::default(), 1);
    assert_eq!(compiled.unwrap_err().why, "`leader` requires a target that elects one");
}

#[test]
fn pause_in_a_round_cannot_set_a_duration() {
    let round = ScriptStep { round: Some(RoundPart::Next), ..step("partition") };
    let pause = ScriptStep { round: Some(RoundPart::Same), for_ms: Some(10), ..step("pause") };
    assert!(compile(&[round, pause]).unwrap_err().why.contains("ends with its round"));
}

#[test]
fn background_delay_defaults_to_all_links() {
    let delay = ScriptStep { round: Some(RoundPart::All), ..step("delay") };
    let round = ScriptStep { round: Some(RoundPart::Next), ..step("partition") };
    let steps = [delay, round];
    // Try several seeds, because a sampled delay may cover all links by chance.
    for seed in 0..20 {
        let schedule = Schedule::from_steps(&steps, &cluster(), &[], &SystemTiming::default(), seed).unwrap();
        assert_eq!(schedule.faults[0].fault.links().len(), 4 * 3, "seed {seed}");
    }
}

#[test]
fn partition_that_lists_all_nodes_is_rejected() {
    let partition = ScriptStep { nodes: NodeId::all(4), ..step("partition") };
    assert!(compile(&[partition]).unwrap_err().why.contains("found all nodes"));
}

#[test]
fn unknown_node_is_rejected() {
    let kill = ScriptStep { nodes: vec![NodeId::all(9)[8]], ..step("kill") };
    assert!(compile(&[kill]).unwrap_err().why.contains("n9"));
}

#[test]
fn leader_cut_decompiles_to_partition_leader() {
    let leader = NodeId::all(4)[1];
    let cut = TimedFault::new(1_000, 2_000, Fault::cut(&[leader], 4));
    let schedule = Schedule { leader: Some(leader), ..Schedule::new(4, None, vec![cut]) };
    let steps = schedule.to_steps(&cluster().groups, &[]);
    assert_eq!((steps[0].fault.as_str(), steps[0].settings.len()), ("partition:leader", 0));
}

#[test]
fn schedule_round_trips_through_a_script() {
    let cluster = ClusterUnderTest { triggers: ClusterUnderTest::electing(4).triggers, ..cluster() };
    let selection = FaultSelection::parse("all,triggers,membership,upgrade:restart,clock:strobe").unwrap();
    let nodes = NodeId::all(4);
    let roles = Roles { leader: Some(nodes[1]), trigger: Some(nodes[2]), message: None };
    let effect = |timed: &TimedFault| {
        (
            timed.at_ms,
            timed.for_ms,
            timed.trigger.clone(),
            timed.trigger_delay_ms,
            timed.fault.resolve(&roles, &nodes),
        )
    };
    for seed in 0..50 {
        let original = generate_for(seed, &cluster, 30_000, &selection);
        let again = compile(&original.to_steps(&cluster.groups, &[])).unwrap();
        for (original, again) in original.faults.iter().zip(&again.faults) {
            assert_eq!(effect(original), effect(again), "seed {seed}");
        }
    }
}
