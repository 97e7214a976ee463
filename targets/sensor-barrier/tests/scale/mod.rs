//! Scale tests with many sensors and a three-member ensemble.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::{Budget, Checker, History, Verdict};
use ordalia_history::EventType;
use ordalia_workloads::sensors::checkers;

use crate::simulation::Simulation;

/// Runs without faults. Expects no violations, and at least `min_rounds` rounds that include every sensor.
fn assert_full_rounds(sensors: u16, duration_ms: u64, period_ms: u64, min_rounds: usize) {
    let options = BTreeMap::from([("sampling-period-ms".to_owned(), period_ms.to_string())]);
    let events = Simulation { options, duration_ms, ..Simulation::new(3 + sensors) }.run();
    let mut passes: BTreeMap<u64, BTreeSet<String>> = BTreeMap::new();
    for event in events.iter().filter(|event| event.f == "wait" && event.kind == EventType::Ok) {
        let round = event.value["round"].as_u64();
        let sensor = event.value["sensor"].as_str();
        passes.entry(round.unwrap()).or_default().insert(sensor.unwrap().to_owned());
    }
    let sizes: Vec<(u64, usize)> = passes.iter().map(|(round, passed)| (*round, passed.len())).collect();
    let full = sizes.iter().filter(|(_, size)| *size == usize::from(sensors)).count();
    assert!(full >= min_rounds, "{full} rounds with all sensors; passes by round: {sizes:?}");
    let history = History::new(events).unwrap();
    for property in
        [&checkers::BarrierSafety as &dyn Checker, &checkers::SingleLeaderChecker, &checkers::MeansChecker]
    {
        let judgement = property.check(&history, &Budget::default());
        assert_eq!(judgement.valid, Verdict::Valid, "{}: {judgement:?}", property.name());
    }
}

#[test]
fn thirty_sensors_stay_synchronised() {
    assert_full_rounds(30, 2_500, 100, 3);
}

/// Run with `cargo test --release -p ordalia-sensor-barrier -- --ignored two_hundred`.
#[test]
#[ignore = "takes long in a debug build"]
fn two_hundred_sensors_stay_synchronised() {
    assert_full_rounds(200, 20_000, 500, 5);
}
