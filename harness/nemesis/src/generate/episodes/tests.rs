use std::collections::BTreeSet;

use super::*;
use crate::{AllowedFaults, Fault, GuaranteedFaults, Schedule, generate_for};

/// The schedules of 20 seeds for a system that fails over in ten seconds.
fn schedules(faults: &str, cluster: &ClusterUnderTest) -> Vec<Schedule> {
    let allowed = AllowedFaults::everything().with_groups(cluster.groups.clone());
    let selection = FaultSelection {
        is_randomized: true,
        needs_failover: cluster.size() > 1,
        agenda: GuaranteedFaults::Brief,
        timing: Some(SystemTiming {
            failover_ms: Some(10_000),
            recovery_ms: 2_000,
            ..SystemTiming::default()
        }),
        ..FaultSelection::parse_for(faults, &allowed).unwrap()
    };
    let load_ms = crate::needed_ms(cluster, &selection).agenda_ms;
    (0..20).map(|seed| generate_for(seed, cluster, load_ms, &selection)).collect()
}

fn episodes(schedule: &Schedule) -> impl Iterator<Item = &[TimedFault]> {
    schedule.faults.chunk_by(|_, next| !matches!(next.wait, Some(WaitCondition::Recovery { .. })))
}

/// The leader of three database nodes holds a lease in a fourth node.
fn with_lease() -> ClusterUnderTest {
    let database = NodeGroup { takes_clients: true, elects: true, ..NodeGroup::new("db", NodeId::all(3)) };
    let groups = vec![database, NodeGroup::new("lease", vec![NodeId::new(4)])];
    ClusterUnderTest { groups, ..ClusterUnderTest::electing(4) }
}

#[test]
fn every_schedule_is_valid_and_has_up_to_three_faults_in_an_episode() {
    let leaderless = ClusterUnderTest { groups: NodeGroup::all_leaderless(3), ..ClusterUnderTest::new(3) };
    let sizes = [1, 2, 3, 5].map(ClusterUnderTest::electing);
    for cluster in sizes.into_iter().chain([leaderless, with_lease()]) {
        let allowed = AllowedFaults::everything().with_groups(cluster.groups.clone());
        for schedule in schedules("kill,pause,power-loss,partition,delay,disk,upgrade,client-cut", &cluster) {
            assert_eq!((schedule.check(), allowed.check_schedule(&schedule)), (Ok(()), Ok(())));
            let sizes = BTreeSet::from_iter(episodes(&schedule).map(<[_]>::len));
            assert!(sizes.is_subset(&[1, 2, 3].into()) && sizes.len() > 1, "{sizes:?}");
        }
    }
}

#[test]
fn a_fault_waits_for_a_disk_write_only_if_that_can_be_seen() {
    for shows_disk_writes in [true, false] {
        let cluster = ClusterUnderTest { shows_disk_writes, ..ClusterUnderTest::electing(3) };
        let schedules = schedules("kill,partition", &cluster);
        let mut triggers =
            schedules.iter().flat_map(|schedule| &schedule.faults).flat_map(TimedFault::triggers);
        assert_eq!(triggers.any(|name| name == TimedFault::DISK_WRITE), shows_disk_writes);
    }
}

#[test]
fn each_test_of_a_slow_system_has_many_faults_that_end_at_a_failover() {
    for schedule in schedules("kill,partition", &ClusterUnderTest::new(3)) {
        assert!(schedule.faults.iter().filter(|timed| timed.until.is_some()).count() >= 8);
    }
}

#[test]
fn each_test_kills_a_node_right_after_an_acknowledgement() {
    for schedule in schedules("kill", &ClusterUnderTest::new(1)) {
        assert!(
            schedule.faults.iter().any(|timed| timed.trigger.as_deref() == Some(TimedFault::ACKNOWLEDGED))
        );
    }
}

#[test]
fn a_leader_fails_while_one_follower_lags_and_the_other_is_down() {
    let is_wanted = |episode: &[TimedFault]| {
        let [lag, down, failover] = episode else { return false };
        let (Fault::Partition(cut), Some(leader)) = (&lag.fault, lag.leader) else { return false };
        let ends = Vec::from_iter(cut.links.iter().map(|link| link.from));
        cut.links.len() == 2
            && ends.contains(&leader)
            && matches!(down.fault.targets(), Some(Targets::Nodes(nodes)) if !ends.contains(&nodes[0]))
            && failover.fault.role() == Some(Role::Leader)
            && failover.at_ms < lag.end_ms().min(down.end_ms())
    };
    assert!(schedules("kill,partition", &with_lease()).iter().flat_map(episodes).any(is_wanted));
}

#[test]
fn two_nodes_are_down_together_only_if_the_faults_allow_it() {
    let has_overlap = |faults| {
        let overlaps = |pair: &[TimedFault]| pair[1].at_ms < pair[0].end_ms();
        let schedules = schedules(faults, &ClusterUnderTest::new(3));
        schedules.iter().any(|schedule| schedule.faults.windows(2).any(overlaps))
    };
    assert_eq!(["kill:one,kill:leader,pause:one", "kill"].map(has_overlap), [false, true]);
}

#[test]
fn a_bare_kind_hits_each_role_and_outlasts_a_common_timeout() {
    let faults = Vec::from_iter(schedules("partition", &with_lease()).into_iter().flat_map(|own| own.faults));
    assert!(faults.iter().filter(|timed| timed.group.as_deref() == Some("lease")).count() > 20);
    assert!(faults.iter().any(|timed| timed.for_ms > 60_000));
}

#[test]
fn the_first_fault_that_outlasts_the_longest_timeout_is_a_partition() {
    let schedules = schedules("kill,pause,partition", &ClusterUnderTest::electing(3));
    let firsts = schedules.iter().filter_map(|own| own.faults.iter().find(|timed| timed.for_ms > 60_000));
    assert_eq!(BTreeSet::from_iter(firsts.map(|timed| timed.fault.kind())), [FaultKind::Partition].into());
}
