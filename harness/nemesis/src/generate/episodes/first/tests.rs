use super::*;
use crate::{AllowedFaults, ScriptStep, SystemTiming};

/// A database of three nodes with a leader, and the cache n4.
fn with_cache() -> Vec<NodeGroup> {
    let database = NodeGroup { takes_clients: true, elects: true, ..NodeGroup::new("db", NodeId::all(3)) };
    vec![database, NodeGroup::new("cache", vec![NodeId::new(4)])]
}

fn settings(groups: &[NodeGroup]) -> FirstEpisodes<'_> {
    FirstEpisodes {
        groups,
        unknown: UnknownTimes::Failover,
        failover_limit_ms: 1_000,
        recovery_limit_ms: 1_000,
        is_exact: false,
        is_randomized: false,
    }
}

fn schedule(settings: FirstEpisodes<'_>, faults: &str) -> Schedule {
    let allowed = AllowedFaults::everything().with_groups(settings.groups.to_vec());
    settings.for_selection(&FaultSelection::parse_for(faults, &allowed).unwrap())
}

fn labels(schedule: &Schedule) -> Vec<String> {
    schedule.faults.iter().map(|timed| timed.fault.label(None)).collect()
}

fn for_list(groups: &[NodeGroup], faults: &str, is_exact: bool) -> Vec<String> {
    labels(&schedule(FirstEpisodes { is_exact, ..settings(groups) }, faults))
}

fn for_script(groups: &[NodeGroup], fault: &str, node: u16, is_exact: bool) -> Vec<String> {
    let step =
        ScriptStep { fault: fault.to_owned(), nodes: vec![NodeId::new(node)], ..ScriptStep::default() };
    let cluster = ClusterUnderTest { groups: groups.to_vec(), ..ClusterUnderTest::new(0) };
    let script = Schedule::from_steps(&[step], &cluster, &[], &SystemTiming::default(), 0).unwrap();
    labels(&FirstEpisodes { is_exact, ..settings(groups) }.for_script(&script))
}

#[test]
fn only_requested_kinds_are_injected() {
    let groups = with_cache();
    assert_eq!(for_list(&groups, "kill,partition", false), ["kill leader", "partition leader", "kill n4"]);
    assert_eq!(for_list(&groups, "pause", false), ["pause leader", "pause leader"]);
    assert!(for_list(&groups, "client-cut,delay,pause:thread", false).is_empty());
}

#[test]
fn the_leader_is_removed_until_another_node_serves_and_until_it_is_replaced() {
    let faults = schedule(settings(&with_cache()), "kill:leader").faults;
    let triggers = Vec::from_iter(faults.into_iter().filter_map(|timed| Some(timed.until?.trigger)));
    assert_eq!(triggers, [TimedFault::SERVED, TimedFault::NEW_LEADER]);
}

#[test]
fn the_leader_of_each_shard_is_removed() {
    let nodes = NodeId::all(6);
    let shard = |name, nodes: &[NodeId]| NodeGroup {
        takes_clients: true,
        elects: true,
        ..NodeGroup::new(name, nodes.to_vec())
    };
    let faults = schedule(settings(&[shard("a", &nodes[..3]), shard("b", &nodes[3..])]), "kill").faults;
    let labels = Vec::from_iter(faults.iter().map(|timed| timed.label(None)));
    assert_eq!(labels, ["kill leader until new-leader", "b: kill leader until new-leader"]);
}

#[test]
fn each_node_is_removed_if_no_leader_is_known() {
    let removed = |nodes| {
        let groups = NodeGroup::all_leaderless(nodes);
        for_list(&groups, "kill,pause", false)
    };
    assert_eq!(removed(3), ["kill n1", "pause n1", "pause n2", "kill n2", "pause n3"]);
    assert_eq!(removed(2), ["kill n1", "kill n1", "kill n2", "pause n1"]);
}

#[test]
fn a_search_also_kills_a_single_node_at_acknowledgements() {
    let triggered = |nodes, is_randomized| {
        let groups = NodeGroup::all_leaderless(nodes);
        let faults = schedule(FirstEpisodes { is_randomized, ..settings(&groups) }, "kill").faults;
        faults.iter().filter(|timed| timed.trigger.is_some()).count()
    };
    assert_eq!([triggered(1, true), triggered(1, false), triggered(3, true)], [ACKNOWLEDGED_RESTARTS, 0, 0]);
}

#[test]
fn only_requested_roles_are_hit() {
    assert_eq!(for_list(&with_cache(), "kill:cache", true), ["kill n4"]);
    assert_eq!(for_list(&with_cache(), "kill:leader", true), ["kill leader", "kill leader"]);
    assert_eq!(for_script(&with_cache(), "kill", 4, false), ["kill n4"]);
}

#[test]
fn a_role_that_serves_clients_is_measured_whichever_role_fails_over() {
    let nodes = NodeId::all(5);
    let proxies = NodeGroup { takes_clients: true, ..NodeGroup::new("proxy", nodes[3..].to_vec()) };
    let database = NodeGroup::new("db", nodes[..3].to_vec());
    let electing = [NodeGroup { elects: true, ..database.clone() }, proxies.clone()];
    assert_eq!(for_list(&electing, "kill:proxy", false), ["kill n4", "kill n5"]);
    assert!(for_list(&electing, "kill", false).contains(&"kill n4".to_owned()));

    let serving = [NodeGroup { takes_clients: true, ..database }, proxies];
    assert_eq!(for_script(&serving, "kill", 4, false), ["kill n4", "kill n5"]);
}

#[test]
fn a_kill_of_all_nodes_allows_no_failover() {
    assert_eq!(for_list(&with_cache(), "kill:all", false), ["kill n1 n2 n3 n4"]);
}

#[test]
fn a_preset_or_a_fault_of_several_nodes_implies_the_outage_of_one() {
    for faults in ["partition:bridge", "kill:db:majority", "rounds"] {
        let labels = for_list(&with_cache(), faults, false);
        assert!(labels.len() >= 2 && labels[0].ends_with(" leader"), "{faults}: {labels:?}");
    }
    assert_eq!(for_script(&with_cache(), "kill", 2, false), ["kill leader", "kill leader"]);
}

#[test]
fn a_running_system_gets_no_other_shape_of_partition() {
    assert!(for_list(&with_cache(), "partition:halves", true).is_empty());
}

#[test]
fn a_script_allows_only_its_own_nodes_of_a_running_system() {
    assert_eq!(for_script(&NodeGroup::all_leaderless(3), "kill", 3, true), ["kill n3"]);
}

#[test]
fn every_list_gives_a_valid_schedule() {
    let clusters = [NodeGroup::all_leaderless(1), NodeGroup::all_electing(2), NodeGroup::all_leaderless(5)];
    for groups in clusters.into_iter().chain([with_cache()]) {
        for name in FaultSelection::known() {
            let schedule = schedule(FirstEpisodes { is_randomized: true, ..settings(&groups) }, &name);
            for timed in &schedule.faults {
                timed.check(timed.id, 0, schedule.nodes).unwrap_or_else(|error| panic!("{name}: {error}"));
            }
        }
    }
}
