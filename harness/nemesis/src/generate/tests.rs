//! Tests of generated schedules.

use std::collections::BTreeSet;

use ordalia_node::{NodeGroup, NodeId};

use super::*;
use crate::{
    Bandwidth, Disk, DiskFault, Fault, FaultKind, Partition, PartitionShape, Role, SystemTiming, Targets,
    TimedFault,
};

#[test]
fn schedule_is_determined_by_the_seed() {
    let selection = FaultSelection::parse("all,mixed,figure-8").unwrap();
    let text = |seed| generate_for(seed, &ClusterUnderTest::electing(5), 30_000, &selection).to_json();
    assert_eq!(text(7), text(7));
    assert_ne!(text(7), text(8));
}

#[test]
fn the_first_fault_of_seed_1_does_not_change() {
    let schedule = generate(1, 5, 20_000, &FaultSelection::default());
    let first = schedule.to_json().lines().nth(5).map(str::trim).map(str::to_owned);
    assert_eq!(first.as_deref(), Some(FIRST_OF_SEED_1));
}

const FIRST_OF_SEED_1: &str =
    r#"{"id":0,"at_ms":926,"for_ms":138,"kind":"kill","targets":{"role":"leader"}},"#;

#[test]
fn schedules_for_real_processes_do_not_change() {
    let kinds = "kill,pause,partition,delay,loss,duplicate,reorder,bandwidth";
    let real = FaultSelection::parse(kinds).unwrap();
    let schedule = |seed| generate_for(seed, &ClusterUnderTest::electing(5), 60_000, &real);
    let text: Vec<String> = (1..9).map(|seed| schedule(seed).to_json()).collect();
    let sum = text.concat().bytes().fold(0xcbf2_9ce4_8422_2325_u64, |sum, byte| {
        (sum ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    assert_eq!(sum, SUM_OF_EIGHT_SEEDS);
}

/// FNV-1a over the schedules.
const SUM_OF_EIGHT_SEEDS: u64 = 0x6f01_96b5_1b94_fac0;

fn two_groups(first: u16, all: u16) -> ClusterUnderTest {
    let (ensemble, sensors) = NodeId::all(all).into_iter().partition(|node| node.number() <= first);
    let group = |name, nodes| NodeGroup { takes_clients: true, elects: true, ..NodeGroup::new(name, nodes) };
    let groups = vec![group("ensemble", ensemble), group("sensors", sensors)];
    ClusterUnderTest { groups, ..ClusterUnderTest::electing(all) }
}

#[test]
fn empty_group_does_not_change_the_schedule() {
    let selection = FaultSelection::parse("all,mixed,figure-8,triggers").unwrap();
    for seed in 0..10 {
        let whole = generate_for(seed, &ClusterUnderTest::electing(5), 30_000, &selection);
        assert_eq!(generate_for(seed, &two_groups(5, 5), 30_000, &selection).to_json(), whole.to_json());
    }
}

#[test]
fn first_group_is_split_only_if_it_has_internal_links() {
    let inner = |within_first| {
        let selection = FaultSelection::parse("partition:halves,partition:one").unwrap();
        let cluster = ClusterUnderTest { within_first, ..two_groups(3, 7) };
        let schedules = (0..10).map(|seed| generate_for(seed, &cluster, 60_000, &selection));
        let faults: Vec<_> = schedules.flat_map(|schedule| schedule.faults).collect();
        let is_inner = |fault: &Fault| {
            let Fault::Partition(Partition { links, .. }) = fault else { panic!("{fault:?}") };
            links.iter().all(|link| link.from.number() <= 3 && link.to.number() <= 3)
        };
        faults.iter().filter(|timed| is_inner(&timed.fault)).count()
    };
    assert!(inner(true) > 0);
    assert_eq!(inner(false), 0);
}

#[test]
fn faults_target_every_group_and_few_or_all_nodes_of_a_large_group() {
    let selection = FaultSelection::parse("kill,pause,clock,disk,partition").unwrap();
    let mut hits = [0, 0];
    let mut inner = 0;
    let mut outer = 0;
    for seed in 0..30 {
        let schedule = generate_for(seed, &two_groups(3, 13), 60_000, &selection);
        assert_eq!(schedule.check(), Ok(()));
        for timed in &schedule.faults {
            if let Fault::Partition(Partition { links, shape, .. }) = &timed.fault {
                let within = links.iter().all(|link| link.from.number() <= 3 && link.to.number() <= 3);
                let counts = if within { &mut inner } else { &mut outer };
                *counts += i32::from(*shape != PartitionShape::Leader);
            }
            let Some(Targets::Nodes(nodes)) = timed.fault.targets() else { continue };
            let sensors = nodes.iter().filter(|node| node.number() > 3).count();
            assert!(sensors == 0 || sensors == nodes.len(), "{nodes:?} are of one group");
            assert!(sensors <= 3 || sensors == 10, "{nodes:?}");
            hits[usize::from(sensors > 0)] += 1;
            if timed.fault.is_lasting() {
                assert_eq!(sensors, 0, "{nodes:?}");
            }
        }
    }
    assert!(hits[0] > 100 && hits[1] > 100, "{hits:?}");
    assert!(inner > 30 && outer > 30, "{inner} {outer}");
}

#[test]
fn disk_faults_vary_and_leave_a_majority_intact() {
    for seed in 0..50 {
        let schedule = generate(seed, 5, 60_000, &FaultSelection::parse("clock,disk").unwrap());
        assert_eq!(schedule.check(), Ok(()));
        let count =
            |test: fn(&Fault) -> bool| schedule.faults.iter().filter(|timed| test(&timed.fault)).count();
        assert_eq!(count(|fault| matches!(fault, Fault::Disk(Disk { fault: DiskFault::Flip, .. }))), 2);
        assert!(count(|fault| matches!(fault, Fault::Disk(Disk { fault: DiskFault::Full, .. }))) > 2);
        assert!(count(|fault| matches!(fault, Fault::Disk(Disk { fault: DiskFault::Slow { .. }, .. }))) > 2);
        assert!(count(|fault| fault.kind() == FaultKind::Clock) > 5);
    }
    let flips = generate(1, 7, 60_000, &FaultSelection::parse("disk:flip").unwrap());
    assert_eq!(flips.faults.len(), 3);
}

#[test]
fn triggers_preset_waits_for_every_trigger() {
    let cluster = ClusterUnderTest::electing(5);
    let schedule = generate_for(1, &cluster, 60_000, &FaultSelection::parse("triggers").unwrap());
    let awaited = BTreeSet::from_iter(schedule.faults.into_iter().filter_map(|timed| timed.trigger));
    assert_eq!(awaited, BTreeSet::from_iter(cluster.triggers));
}

#[test]
fn triggers_preset_makes_every_trigger_required() {
    let cluster = ClusterUnderTest::electing(5);
    let selection = FaultSelection {
        agenda: GuaranteedFaults::Required,
        ..FaultSelection::parse("kill,triggers").unwrap()
    };
    assert_eq!(generate_for(1, &cluster, 60_000, &selection).request.unwrap().triggers, cluster.triggers);
}

/// The book's appendix on detection quotes these numbers.
#[test]
fn only_the_agenda_guarantees_a_failover_of_a_slow_system() {
    let timing = SystemTiming {
        first_write_ms: 4_000,
        failover_ms: Some(20_000),
        recovery_ms: 10_000,
        timeouts_ms: Vec::new(),
    };
    let causes_failover = |timed: &TimedFault| {
        timed.fault.role() == Some(Role::Leader) && timed.for_ms >= timing.shortest_failover_ms()
    };
    for (agenda, expected) in [(GuaranteedFaults::Empty, 516), (GuaranteedFaults::Full, 1_000)] {
        let selection = FaultSelection {
            agenda,
            timing: Some(timing.clone()),
            needs_failover: true,
            ..FaultSelection::default()
        };
        let schedules = (0..1_000).map(|seed| generate(seed, 3, 120_000, &selection));
        assert_eq!(
            schedules.filter(|schedule| schedule.faults.iter().any(causes_failover)).count(),
            expected
        );
    }
}

#[test]
fn triggers_preset_is_empty_without_triggers() {
    assert_eq!(generate(1, 5, 60_000, &FaultSelection::parse("triggers").unwrap()).faults, []);
}

#[test]
fn leaderless_cluster_gets_no_leader_faults() {
    let cluster = ClusterUnderTest { groups: NodeGroup::all_leaderless(5), ..ClusterUnderTest::electing(5) };
    let selection = FaultSelection::parse("all,triggers,mixed").unwrap();
    for seed in 0..10 {
        let schedule = generate_for(seed, &cluster, 60_000, &selection);
        assert!(schedule.faults.len() > 10);
        assert!(schedule.faults.iter().all(|timed| timed.fault.role() != Some(Role::Leader)), "{schedule:?}");
    }
}

#[test]
fn mean_interval_matches_the_setting() {
    for faults in ["kill,partition", "kill", "partition", "clock,disk:slow", "all"] {
        for interval_ms in [500, 1500, 4000] {
            let selection = FaultSelection { interval_ms, ..FaultSelection::parse(faults).unwrap() };
            let schedule = generate(1, 5, 2_000_000, &selection);
            let mean = 2_000_000 / schedule.faults.len() as u64;
            assert!(mean.abs_diff(interval_ms) < interval_ms / 8, "{faults} {interval_ms}: {mean}");
        }
    }
}

#[test]
fn default_selection_covers_key_variants_in_30_seconds() {
    for seed in 0..50 {
        let schedule = generate(seed, 5, 30_000, &FaultSelection::default());
        let labels: BTreeSet<String> = schedule.faults.iter().map(|timed| timed.fault.label(None)).collect();
        let long_leader_cut = schedule
            .faults
            .iter()
            .any(|timed| timed.fault.label(None) == "partition leader" && timed.for_ms >= 1500);
        assert!(long_leader_cut, "{labels:?}");
        assert!(labels.contains("kill n1 n2 n3 n4 n5"), "{labels:?}");
        assert!(labels.contains("kill leader"), "{labels:?}");
        assert!(schedule.faults[0].at_ms >= 500 && schedule.faults[0].at_ms <= 1000);
    }
}

#[test]
fn at_most_two_faults_overlap() {
    let schedule = generate(3, 5, 600_000, &FaultSelection::default());
    let in_force = |at: u64| schedule.faults.iter().filter(|f| f.at_ms <= at && at < f.end_ms()).count();
    let most = schedule.faults.iter().map(|fault| in_force(fault.at_ms)).max();
    assert_eq!(most, Some(2));
}

#[test]
fn short_tests_have_faults_too() {
    for duration_ms in [1000, 2000, 5000] {
        for seed in 0..20 {
            assert!(!generate(seed, 3, duration_ms, &FaultSelection::default()).faults.is_empty());
        }
    }
    assert!(generate(1, 3, 0, &FaultSelection::default()).faults.is_empty());
    assert!(generate(1, 1, 9000, &FaultSelection::parse("partition").unwrap()).faults.is_empty());
}

/// Generates schedules with these kinds for 40 seeds, including the variants that only sweeps use by default.
fn swept(kinds: &[FaultKind]) -> Vec<Schedule> {
    let selection = FaultSelection::new(kinds.iter().copied());
    let schedules =
        (0..40).map(|seed| generate_for(seed, &ClusterUnderTest::electing(5), 60_000, &selection));
    schedules.inspect(|schedule| assert_eq!(schedule.check(), Ok(()))).collect()
}

#[test]
fn sweep_variants_appear_only_in_sweeps_or_by_name() {
    let count = |schedules: &[Schedule], test: fn(&TimedFault) -> bool| {
        schedules.iter().flat_map(|schedule| &schedule.faults).filter(|timed| test(timed)).count()
    };
    let waits = |timed: &TimedFault| timed.trigger.as_deref() == Some(TimedFault::MESSAGE);
    let jams = |timed: &TimedFault| matches!(timed.fault, Fault::Bandwidth(Bandwidth { jam_ms: 1.., .. }));
    let kinds = [FaultKind::Partition, FaultKind::Bandwidth];
    let schedules = swept(&kinds);
    assert!(count(&schedules, waits) > 20 && count(&schedules, jams) > 20);
    let named = |names: &str| [generate(1, 5, 60_000, &FaultSelection::parse(names).unwrap())];
    let usual = named("partition,bandwidth");
    assert_eq!((count(&usual, waits), count(&usual, jams)), (0, 0));
    assert!(count(&named("partition:unanswered"), waits) > 5 && count(&named("bandwidth:jam"), jams) > 5);
}

#[test]
fn some_pauses_are_as_long_as_an_election_timeout() {
    let selection = FaultSelection::new([FaultKind::Pause]);
    let cluster = ClusterUnderTest {
        election_timeout: Some(std::time::Duration::from_millis(1000)),
        ..ClusterUnderTest::electing(5)
    };
    let schedules = (0..20).map(|seed| generate_for(seed, &cluster, 60_000, &selection));
    let lengths: Vec<u64> =
        schedules.flat_map(|schedule| schedule.faults).map(|timed| timed.for_ms).collect();
    let near = |range: std::ops::RangeInclusive<u64>| lengths.iter().filter(|ms| range.contains(*ms)).count();
    assert!(near(900..=1000) > 10 && near(1000..=1100) > 10, "{lengths:?}");
}

/// The default faults for a system that needs 20 s to fail over and 10 s to recover.
fn slow_selection() -> FaultSelection {
    let timing = crate::SystemTiming {
        first_write_ms: 4_000,
        failover_ms: Some(20_000),
        recovery_ms: 10_000,
        timeouts_ms: vec![],
    };
    FaultSelection {
        timing: Some(timing),
        agenda: GuaranteedFaults::Full,
        needs_failover: true,
        ..FaultSelection::default()
    }
}

/// Generates schedules for 30 seeds, with a load phase just long enough for the guaranteed faults.
fn slow_schedules(cluster: &ClusterUnderTest, selection: &FaultSelection) -> Vec<Schedule> {
    let duration_ms = needed_ms(cluster, selection).agenda_ms;
    (0..30).map(|seed| generate_for(seed, cluster, duration_ms, selection)).collect()
}

#[test]
fn first_fault_waits_for_a_write_and_outlasts_a_slow_failover() {
    for schedule in slow_schedules(&ClusterUnderTest::new(3), &slow_selection()) {
        let first = &schedule.faults[0];
        assert!(matches!(first.wait, Some(crate::WaitCondition::Recovery { .. })));
        assert_eq!(first.fault.role(), Some(crate::Role::Leader));
        assert!(first.for_ms >= 30_000, "{first:?}");
    }
}

#[test]
fn durations_fall_below_near_and_above_each_timeout() {
    let mut selection = slow_selection();
    selection.timing.as_mut().unwrap().timeouts_ms = vec![100_000];
    for schedule in slow_schedules(&ClusterUnderTest::new(3), &selection) {
        for timeout_ms in [20_000, 100_000] {
            for percent in [20..=40, 85..=115, 140..=190] {
                let is_within =
                    |timed: &crate::TimedFault| percent.contains(&(100 * timed.for_ms / timeout_ms));
                assert!(
                    schedule.faults.iter().any(is_within),
                    "{percent:?} % of {timeout_ms} ms in {schedule:?}"
                );
            }
        }
    }
}

#[test]
fn each_group_is_targeted_separately() {
    let cluster = two_groups(3, 5);
    for schedule in slow_schedules(&cluster, &slow_selection()) {
        for group in &cluster.groups {
            assert!(
                schedule.faults.iter().any(|timed| timed.group.as_ref() == Some(&group.name)),
                "{schedule:?}"
            );
        }
    }
}

#[test]
fn every_node_is_isolated_and_killed_if_the_leader_is_unknown() {
    let cluster =
        ClusterUnderTest { groups: ordalia_node::NodeGroup::all_leaderless(5), ..ClusterUnderTest::new(5) };
    let nodes = ordalia_node::NodeId::all(5);
    for schedule in slow_schedules(&cluster, &slow_selection()) {
        let mut removed = std::collections::BTreeSet::new();
        for timed in schedule.faults.iter().take(10).filter(|timed| timed.for_ms >= 30_000) {
            let injection =
                timed.fault.resolve(&crate::Roles { leader: None, trigger: None, message: None }, &nodes);
            removed.insert((timed.fault.kind(), injection.unwrap().removed(&nodes)));
        }
        assert_eq!(removed.len(), 10, "{schedule:?}");
    }
}

#[test]
fn every_group_with_a_leader_gets_a_failover() {
    let mut cluster = two_groups(3, 6);
    for group in &mut cluster.groups {
        group.elects = true;
    }
    for schedule in slow_schedules(&cluster, &slow_selection()) {
        let is_failover = |timed: &&crate::TimedFault| {
            timed.fault.role() == Some(crate::Role::Leader) && timed.for_ms >= 30_000
        };
        let mut failovers = schedule.faults.iter().filter(is_failover);
        assert!(failovers.any(|timed| timed.group.as_ref() == Some(&cluster.groups[1].name)), "{schedule:?}");
    }
}

#[test]
fn most_but_not_all_faults_wait_for_recovery() {
    let schedule = generate_for(1, &ClusterUnderTest::new(3), 3_600_000, &slow_selection());
    let waiting = schedule.faults.iter().filter(|timed| timed.wait.is_some()).count();
    let percent = 100 * waiting / schedule.faults.len();
    assert!((51..90).contains(&percent), "{percent} %");
}

#[test]
fn failover_fits_in_the_reported_minimum_load() {
    let cluster = ClusterUnderTest::new(3);
    let selection =
        FaultSelection { kinds: FaultSelection::new([FaultKind::Kill]).kinds, ..slow_selection() };
    let duration_ms = needed_ms(&cluster, &selection).failover_ms.unwrap();
    for seed in 0..30 {
        let schedule = generate_for(seed, &cluster, duration_ms, &selection);
        assert!(schedule.faults[0].for_ms >= 24_000, "{schedule:?}");
    }
}

#[test]
fn quick_system_is_guaranteed_a_failover() {
    let selection =
        FaultSelection { agenda: GuaranteedFaults::Brief, needs_failover: true, ..FaultSelection::default() };
    for seed in 0..200 {
        let schedule = generate_for(seed, &ClusterUnderTest::new(5), 10_000, &selection);
        let fails_over = |timed: &crate::TimedFault| {
            timed.fault.role() == Some(crate::Role::Leader) && timed.for_ms >= 1_200
        };
        assert!(schedule.faults.iter().any(fails_over), "seed {seed}");
    }
}

#[test]
fn fixed_duration_applies_to_every_fault() {
    for selection in [FaultSelection::default(), slow_selection()] {
        let schedule = generate_for(
            1,
            &ClusterUnderTest::new(3),
            200_000,
            &FaultSelection { fixed_ms: Some(7_000), ..selection },
        );
        assert!(
            schedule.faults.len() > 3 && schedule.faults.iter().all(|timed| timed.for_ms == 7_000),
            "{schedule:?}"
        );
    }
}

/// Parses an explicit `--faults` list for a fast system.
fn requested(faults: &str) -> FaultSelection {
    FaultSelection {
        agenda: GuaranteedFaults::Required,
        needs_failover: true,
        ..FaultSelection::parse(faults).unwrap()
    }
}

#[test]
fn each_requested_kind_is_scheduled_even_in_a_short_load() {
    // Custom faults need a target that defines them.
    for kind in FaultKind::ALL.iter().filter(|kind| **kind != FaultKind::Custom) {
        let selection = requested(&format!("kill,partition,{kind}"));
        for seed in 0..20 {
            let schedule = generate_for(seed, &ClusterUnderTest::electing(5), 2_000, &selection);
            assert!(schedule.request.as_ref().unwrap().faults.iter().any(|fault| fault.kind == *kind));
            assert!(schedule.missing_faults().is_empty(), "{schedule:?}");
        }
    }
}

#[test]
fn number_of_omitted_faults_does_not_depend_on_the_seed() {
    for seed in 0..20 {
        let schedule =
            generate_for(seed, &ClusterUnderTest::new(3), 500, &requested("kill,partition,pause,delay"));
        assert_eq!(schedule.missing_faults().len(), 2, "{schedule:?}");
    }
}

#[test]
fn the_order_of_the_requested_faults_does_not_matter() {
    let cluster = two_groups(3, 5);
    let allowed = crate::AllowedFaults::everything().with_groups(cluster.groups.clone());
    let [first, second] = [0, 1].map(|position| format!("kill:{}", cluster.groups[position].name));
    let schedule = |faults: String| {
        let selection = FaultSelection {
            agenda: GuaranteedFaults::Required,
            ..FaultSelection::parse_for(&faults, &allowed).unwrap()
        };
        generate_for(1, &cluster, 10_000, &selection)
    };
    assert_eq!(schedule(format!("{first},pause,{second}")), schedule(format!("{second},{first},pause")));
}

#[test]
fn kill_one_targets_the_leader_first() {
    let schedule = generate_for(1, &ClusterUnderTest::new(3), 10_000, &requested("kill:one"));
    assert_eq!(schedule.faults[0].fault.role(), Some(crate::Role::Leader));
}

#[test]
fn no_failover_is_required_if_the_faults_cannot_cause_one() {
    for faults in ["kill:all", "delay"] {
        assert_eq!(
            generate_for(1, &ClusterUnderTest::new(3), 10_000, &requested(faults)).request.unwrap().failovers,
            []
        );
    }
}

#[test]
fn a_requested_partition_cuts_both_directions_at_least_once() {
    let is_two_way = |timed: &TimedFault| matches!(&timed.fault, Fault::Partition(partition) if partition.shape != PartitionShape::OneWay);
    let selection = FaultSelection { needs_failover: false, ..requested("kill,partition") };
    for seed in 0..200 {
        let schedule = generate_for(seed, &ClusterUnderTest::new(2), 4_000, &selection);
        assert!(schedule.faults.iter().any(is_two_way), "{schedule:?}");
    }
}

#[test]
fn every_named_variant_is_required_and_scheduled() {
    for seed in 0..50 {
        let schedule = generate_for(
            seed,
            &ClusterUnderTest::new(3),
            8_000,
            &requested("kill:one,kill:all,kill:majority"),
        );
        let requested = schedule.request.iter().flat_map(|request| &request.faults).map(ToString::to_string);
        assert_eq!(Vec::from_iter(requested), ["kill:all", "kill:majority", "kill:one"]);
        assert!(schedule.missing_faults().is_empty(), "{schedule:?}");
    }
}

#[test]
fn minority_faults_require_a_failover() {
    for faults in ["kill:minority", "partition:minority", "partition:halves", "partition:majority"] {
        let schedule = generate_for(1, &ClusterUnderTest::new(5), 10_000, &requested(faults));
        assert!(schedule.faults.iter().any(|timed| timed.fault.role().is_some()), "{schedule:?}");
        assert_eq!(schedule.request.unwrap().failovers, [None], "{faults}");
    }
}

#[test]
fn halves_partition_puts_the_leader_on_the_smaller_side() {
    let schedule = generate_for(1, &ClusterUnderTest::new(5), 10_000, &requested("partition:halves"));
    let timed = schedule.faults.iter().find(|timed| timed.fault.role().is_some()).unwrap();
    let nodes = NodeId::all(5);
    let roles = crate::Roles { leader: Some(nodes[3]), trigger: None, message: None };
    let Some(crate::Injection::Links { links, .. }) = timed.fault.resolve(&roles, &nodes) else { panic!() };
    assert_eq!(links, crate::both_ways(&[nodes[3], nodes[0]], &[nodes[1], nodes[2], nodes[4]]));
}

#[test]
fn equal_halves_require_no_failover() {
    let schedule = generate_for(1, &ClusterUnderTest::new(4), 10_000, &requested("partition:halves"));
    assert_eq!(schedule.request.unwrap().failovers, []);
}

#[test]
fn a_restart_follows_the_last_required_disk_error() {
    let selection = FaultSelection {
        timing: Some(crate::SystemTiming::default()),
        agenda: GuaranteedFaults::Full,
        ..FaultSelection::parse("disk:failed-write,disk:failed-sync,power-loss").unwrap()
    };
    for seed in 0..20 {
        let faults = generate(seed, 3, 30_000, &selection).faults;
        let mut errors = faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Disk);
        let next = &faults[errors.nth(1).unwrap().id as usize + 1];
        assert_eq!(next.fault.kind(), FaultKind::PowerLoss, "seed {seed}");
    }
}

/// Returns the selection that a search uses for a system with this failover time.
fn searching(faults: &str, failover_ms: u64) -> FaultSelection {
    FaultSelection {
        timing: Some(SystemTiming { failover_ms: Some(failover_ms), ..SystemTiming::default() }),
        agenda: GuaranteedFaults::Brief,
        is_randomized: true,
        needs_failover: true,
        interval_ms: 700,
        ..FaultSelection::parse(faults).unwrap()
    }
}

#[test]
fn required_disk_errors_hit_every_node_of_a_cluster_without_failover() {
    let selection = FaultSelection {
        timing: Some(SystemTiming { failover_ms: None, ..SystemTiming::default() }),
        needs_failover: false,
        ..searching("disk:failed-write,disk:failed-sync,power-loss:all", 0)
    };
    for seed in 0..20 {
        let faults = generate(seed, 3, 30_000, &selection).faults;
        let errors = faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Disk).take(2);
        let all = Targets::Nodes(NodeId::all(3));
        assert_eq!(Vec::from_iter(errors.map(|timed| timed.fault.targets())), [Some(&all); 2], "seed {seed}");
    }
}

#[test]
fn hurried_test_needs_only_a_short_load() {
    let selection = searching("kill,restart-all,power-loss", 300);
    let agenda_ms = needed_ms(&ClusterUnderTest::electing(3), &selection).agenda_ms;
    assert!(agenda_ms < 30_000, "{agenda_ms}");
}

#[test]
fn first_fault_of_a_hurried_test_still_outlasts_a_failover() {
    for seed in 0..20 {
        let schedule = generate_for(seed, &ClusterUnderTest::electing(3), 10_000, &searching("kill", 1_000));
        assert!(schedule.faults[0].for_ms >= 3_000, "seed {seed}");
    }
}

#[test]
fn presets_do_not_waive_the_failover() {
    let requires_failover = |faults, needs_failover| {
        let selection = FaultSelection {
            agenda: GuaranteedFaults::Brief,
            needs_failover,
            ..FaultSelection::parse(faults).unwrap()
        };
        let schedule = generate_for(1, &ClusterUnderTest::electing(3), 20_000, &selection);
        schedule.request.unwrap().failovers == [None]
    };
    for faults in ["rounds", "churn", "mixed", "kill,blackouts"] {
        assert!(requires_failover(faults, true) && !requires_failover(faults, false), "{faults}");
    }
    assert!(!requires_failover("blackouts", true));
}
