//! Properties of all generated schedules.

use ordalia_nemesis::{Fault, FaultSelection, Link, Roles, Schedule, TimedFault, generate};
use ordalia_node::NodeId;
use proptest::prelude::*;

/// The message that a busy partition waits for.
const MESSAGE: Link = Link { from: NodeId::new(1), to: NodeId::new(2) };

/// Generates a selection from a random list of known names.
fn selection() -> impl Strategy<Value = FaultSelection> {
    let names = proptest::sample::subsequence(FaultSelection::known(), 1..6);
    (names, 50..5000_u64).prop_map(|(names, interval_ms)| {
        let selection = FaultSelection::parse(&names.join(",")).expect("known names");
        FaultSelection { interval_ms, ..selection }
    })
}

/// Returns a fault's links, with the last node as the leader.
fn links(timed: &TimedFault, nodes: u16) -> Vec<Link> {
    let roles = Roles { leader: Some(NodeId::new(nodes)), trigger: None, message: Some(MESSAGE) };
    match timed.fault.resolve(&roles, &NodeId::all(nodes)) {
        Some(ordalia_nemesis::Injection::Links { links, .. }) => links,
        _ => Vec::new(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn generated_schedules_are_valid(
        seed: u64, nodes in 1..9_u16, duration_ms in 0..60_000_u64, selection in selection(),
    ) {
        let schedule = generate(seed, nodes, duration_ms, &selection);
        prop_assert_eq!(schedule.check(), Ok(()));
        prop_assert_eq!(schedule.check_fits(nodes), Ok(()));
        prop_assert!(schedule.check_fits(nodes + 1).is_err());
        prop_assert!(schedule.end_ms() <= duration_ms);
        prop_assert_eq!(schedule.seed, Some(seed));
        for timed in &schedule.faults {
            prop_assert!(!timed.fault.label(None).is_empty());
            let roles = Roles { leader: Some(NodeId::new(1)), trigger: Some(NodeId::new(nodes)), message: Some(MESSAGE) };
            let resolved = timed.fault.resolve(&roles, &NodeId::all(nodes)).is_some();
            prop_assert!(resolved);
            prop_assert!(links(timed, nodes).iter().all(|link| link.from != link.to));
            let partition = matches!(timed.fault, Fault::Partition(_));
            prop_assert!(!partition || !links(timed, nodes).is_empty());
        }
    }

    #[test]
    fn generated_schedules_round_trip(seed: u64, nodes in 1..9_u16, selection in selection()) {
        let schedule = generate(seed, nodes, 20_000, &selection);
        let text = schedule.to_json();
        let read = Schedule::from_json(&text, "schedule.json").expect("what was written");
        prop_assert_eq!(&read, &schedule);
        prop_assert_eq!(read.to_json(), text);
        let plain: Schedule = serde_json::from_str(&serde_json::to_string(&schedule).expect("JSON")).expect("JSON");
        prop_assert_eq!(plain, schedule);
    }

    #[test]
    fn selection_round_trips_through_display(selection in selection()) {
        let shown = FaultSelection::parse(&selection.to_string()).expect("what was shown");
        prop_assert_eq!(FaultSelection { interval_ms: selection.interval_ms, has_all: selection.has_all, ..shown }, selection);
    }
}

#[test]
fn size_mismatch_names_the_offending_fault() {
    let schedule = generate(1, 5, 30_000, &FaultSelection::default());
    let error = schedule.check_fits(3).unwrap_err().to_string();
    assert!(error.starts_with("the schedule was created for 5 nodes: fault "), "{error}");
    let error = schedule.check_fits(7).unwrap_err().to_string();
    assert!(error.contains("but the cluster has 7"), "{error}");
}
