//! The scenarios.

mod effects;
mod incarnations;
mod node_events;
mod storage;
mod timers;

use std::panic::{AssertUnwindSafe, catch_unwind};

use ordalia_node::NodeId;

use crate::conformance::{Setup, TestDriver};

/// A test that every driver must pass.
pub struct Scenario {
    /// The name for reports.
    pub name: &'static str,
    /// What must hold, in one sentence.
    pub about: &'static str,
    /// Runs the scenario with a new driver; panics if it fails.
    pub play: fn(),
}

/// All scenarios for one driver.
pub fn scenarios<S: TestDriver>() -> Vec<Scenario> {
    [
        node_events::scenarios::<S>(),
        effects::scenarios::<S>(),
        timers::scenarios::<S>(),
        storage::scenarios::<S>(),
        incarnations::scenarios::<S>(),
    ]
    .into_iter()
    .flatten()
    .map(|(name, about, play)| Scenario { name, about, play })
    .collect()
}

/// Runs all scenarios with one driver; returns the names and descriptions of those that fail.
pub fn failures<S: TestDriver>() -> Vec<String> {
    let fails = |scenario: &Scenario| catch_unwind(AssertUnwindSafe(scenario.play)).is_err();
    let described = |scenario: Scenario| format!("{} of {}: {}", scenario.name, S::NAME, scenario.about);
    scenarios::<S>().into_iter().filter(fails).map(described).collect()
}

/// The fields of a [`Scenario`].
type Entry = (&'static str, &'static str, fn());

const N1: NodeId = NodeId::new(1);
const N2: NodeId = NodeId::new(2);

/// Starts three nodes that do nothing by themselves.
fn three<S: TestDriver>() -> S {
    S::running(&Setup::default())
}

/// The journal of `n1` after its writes are finished.
fn journal<S: TestDriver>(driver: &mut S) -> Vec<String> {
    driver.finish_writes(N1);
    driver.journal(N1)
}

/// The inputs of `n1` since its start.
fn inputs<S: TestDriver>(driver: &mut S) -> Vec<String> {
    let seen = driver.seen(N1).expect("n1 runs");
    seen[1..].to_vec()
}

/// Restarts `n1`; returns the durable state that it recovered.
fn restarted<S: TestDriver>(driver: &mut S) -> String {
    driver.kill(N1);
    assert!(driver.start(N1), "n1 starts again");
    let seen = driver.seen(N1).expect("n1 runs");
    seen[0].trim_start_matches("start with ").to_owned()
}
