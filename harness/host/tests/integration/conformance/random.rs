//! Runs random scripts with both drivers, and compares their journals.

use std::time::Duration;

use ordalia_node::{NodeId, RequestHandle};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::conformance::{Action, HostDriver, Script, Setup, SimDriver, TestDriver};

const N1: NodeId = NodeId::new(1);
const N2: NodeId = NodeId::new(2);

/// A step of the test.
#[derive(Clone, Debug)]
enum Step {
    Request(Script),
    Message(Script),
    Advance(u64),
    Pause,
    Resume,
    JumpClock(u64),
    Restart,
}

/// Records, states and messages get their numbers later, so that all differ.
fn action(depth: u32) -> BoxedStrategy<Action> {
    let timer = prop::sample::select(vec!['a', 'b', 'c']);
    let simple = prop_oneof![
        3 => Just(Action::Persist(0)),
        2 => Just(Action::WriteBehind(0)),
        1 => (0..3_usize).prop_map(|left| Action::Snapshot(0, vec![0; left])),
        4 => Just(Action::Send(N2, 0)),
        1 => Just(Action::Send(N1, 0)),
        2 => Just(Action::Reply),
        1 => Just(Action::Refuse),
        2 => (0..3_u16, any::<bool>()).prop_map(|(slot, begins)| Action::NodeEvent(slot, begins)),
        1 => (0..4_u64).prop_map(Action::HttpCall),
        1 => timer.clone().prop_map(Action::Cancel),
    ];
    if depth == 0 {
        return simple.boxed();
    }
    // Some of these deadlines coincide with the end of a write.
    let after = prop::sample::select(vec![0_u64, 50, 100, 150, 1_000, 1_100]);
    let setting = (timer, after, vec(action(depth - 1), 0..4));
    prop_oneof![
        6 => simple,
        2 => setting.prop_map(|(timer, after_us, then)| Action::SetTimer(timer, after_us, then)),
    ]
    .boxed()
}

fn step() -> impl Strategy<Value = Step> {
    let script = || vec(action(2), 0..6);
    // Rarely a panic, after all other actions of the input.
    let last = prop_oneof![15 => Just(None), 1 => Just(Some(Action::Panic))];
    let requests = (script(), last).prop_map(|(script, last)| script.into_iter().chain(last).collect());
    prop_oneof![
        6 => requests.prop_map(Step::Request),
        3 => script().prop_map(Step::Message),
        5 => prop::sample::select(vec![0_u64, 30, 50, 100, 250, 2_000]).prop_map(Step::Advance),
        1 => Just(Step::Pause),
        2 => Just(Step::Resume),
        1 => prop::sample::select(vec![50_u64, 500]).prop_map(Step::JumpClock),
        1 => Just(Step::Restart),
    ]
}

/// Gives unique numbers to records, states and messages.
fn number(script: &mut Script, next: &mut u64) {
    for action in script {
        match action {
            Action::Persist(number) | Action::WriteBehind(number) | Action::Send(_, number) => {
                *number = fresh(next)
            }
            Action::Snapshot(state, records) => {
                *state = fresh(next);
                for record in records.iter_mut() {
                    *record = fresh(next);
                }
            }
            Action::SetTimer(_, _, then) => number(then, next),
            _ => {}
        }
    }
}

fn fresh(next: &mut u64) -> u64 {
    *next += 1;
    *next
}

fn play<S: TestDriver>(on_start: &Script, steps: &[Step]) -> Vec<String> {
    let mut driver = S::new(&Setup { nodes: 2, on_start: on_start.clone() });
    let mut lines = vec![format!("started: {}", driver.start(N1))];
    for step in steps {
        match step {
            Step::Request(script) => {
                let handle: Option<RequestHandle> = driver.request(N1, script.clone());
                lines.push(format!("accepted: {}", handle.is_some()));
            }
            Step::Message(script) => driver.deliver(N2, N1, 1, script.clone()),
            Step::Advance(micros) => driver.advance(Duration::from_micros(*micros)),
            // A host cannot be paused during a write.
            Step::Pause => {
                driver.finish_writes(N1);
                driver.pause(N1);
            }
            Step::Resume => driver.resume(N1),
            Step::JumpClock(micros) => driver.jump_clock(N1, Duration::from_micros(*micros)),
            Step::Restart => {
                driver.resume(N1);
                driver.finish_writes(N1);
                lines.extend(driver.seen(N1).unwrap_or_default());
                driver.kill(N1);
                lines.push(format!("started: {}", driver.start(N1)));
            }
        }
    }
    driver.resume(N1);
    driver.advance(Duration::from_millis(10));
    lines.extend(driver.seen(N1).unwrap_or_default());
    lines.extend(driver.journal(N1));
    lines
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn both_drivers_behave_the_same(on_start in vec(action(1), 0..4), steps in vec(step(), 1..25)) {
        let mut on_start = on_start;
        let mut steps = steps;
        let mut next = 0;
        number(&mut on_start, &mut next);
        for step in &mut steps {
            if let Step::Request(script) | Step::Message(script) = step {
                number(script, &mut next);
            }
        }
        prop_assert_eq!(play::<HostDriver>(&on_start, &steps), play::<SimDriver>(&on_start, &steps));
    }
}
