//! When timers fire.

use std::time::Duration;

use super::{Entry, N1, N2, inputs, journal, three};
use crate::conformance::Action::{Cancel, Persist, Reply, Send, SetTimer};
use crate::conformance::{Action, BOOT, TestDriver};

pub(super) fn scenarios<S: TestDriver>() -> Vec<Entry> {
    vec![
        ("a-timer-fires-once", "a timer fires once, at its deadline", once::<S>),
        ("a-timer-is-replaced", "setting a timer again replaces its deadline", replaced::<S>),
        (
            "a-timer-is-cancelled",
            "a cancelled timer does not fire, and cancelling an unknown timer has no effect",
            cancelled::<S>,
        ),
        ("own-clock", "timers use the node's own clock", own_clock::<S>),
        (
            "messages-before-timers",
            "waiting inputs are handled before timers that are due, and can cancel or reset them",
            messages_first::<S>,
        ),
        ("a-timer-set-to-zero", "a timer set to zero fires after the inputs of its batch", zero::<S>),
        (
            "a-repeated-timer",
            "a timer that sets itself to zero again fires each time, and does not block inputs",
            again::<S>,
        ),
        (
            "equal-deadlines",
            "timers with the same deadline fire in the order in which they were set",
            equal::<S>,
        ),
        (
            "timers-in-order",
            "timers that became due during a pause fire in the order of their deadlines",
            in_order::<S>,
        ),
        ("a-timer-cancels-a-timer", "a timer can cancel another one that is also due", cancels_another::<S>),
        (
            "timers-wait-for-a-write",
            "a timer that becomes due during a write fires after it",
            during_a_write::<S>,
        ),
    ]
}

/// Sets a timer with a delay in microseconds and an empty script.
fn set(timer: char, after_us: u64) -> Action {
    SetTimer(timer, after_us, vec![])
}

const fn micros(micros: u64) -> Duration {
    Duration::from_micros(micros)
}

/// How long `n1` has run when all three nodes are started, in microseconds.
const STARTED: u64 = 2 * BOOT.as_micros() as u64;

/// The timers of `n1` that fired, with the time since [`STARTED`].
fn fired<S: TestDriver>(driver: &mut S) -> Vec<(char, u64)> {
    let inputs = inputs(driver);
    let timers = inputs.iter().filter_map(|input| input.strip_prefix("timer ")?.split_once(" at "));
    let timer = |(name, at): (&str, &str)| Some((name.chars().next()?, at.parse::<u64>().ok()? - STARTED));
    timers.filter_map(timer).collect()
}

fn once<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![set('a', 5_000)]);
    driver.advance(micros(4_999));
    assert_eq!(fired(&mut driver), []);
    driver.advance(micros(1));
    assert_eq!(fired(&mut driver), [('a', 5_000)]);
    driver.advance(micros(20_000));
    assert_eq!(fired(&mut driver), [('a', 5_000)]);
}

fn replaced<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![set('a', 5_000), set('b', 5_000)]);
    driver.request(N1, vec![set('a', 7_000), set('b', 2_000)]);
    driver.advance(micros(20_000));
    assert_eq!(fired(&mut driver), [('b', 2_000), ('a', 7_000)]);
}

fn cancelled<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![set('a', 5_000), set('b', 5_000), Cancel('a'), Cancel('z')]);
    driver.advance(micros(20_000));
    assert_eq!(fired(&mut driver), [('b', 5_000)]);
}

fn own_clock<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![SetTimer('a', 5_000, vec![Send(N2, 1)])]);
    driver.request(N2, vec![SetTimer('a', 5_000, vec![Send(N1, 2)])]);
    driver.advance(micros(1_000));
    driver.jump_clock(N1, micros(3_000));
    driver.advance(micros(999));
    assert_eq!(journal(&mut driver), [""; 0]);
    driver.advance(micros(1));
    assert_eq!(journal(&mut driver), ["send 1 to n2"]);
    assert_eq!(fired(&mut driver), [('a', 5_000)], "by its own clock");
    driver.advance(micros(2_999));
    assert_eq!(driver.journal(N2), [""; 0]);
    driver.advance(micros(1));
    assert_eq!(driver.journal(N2), ["send 2 to n1"]);
}

fn messages_first<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![set('a', 1_000), set('b', 1_000), SetTimer('c', 1_000, vec![Send(N2, 2)])]);
    driver.pause(N1);
    driver.advance(micros(3_000));
    driver.deliver(N2, N1, 7, vec![Cancel('a'), set('b', 1_000), Send(N2, 1)]);
    driver.resume(N1);
    assert_eq!(journal(&mut driver), ["send 1 to n2", "send 2 to n2"]);
    assert_eq!(fired(&mut driver), [('c', 3_000)]);
    driver.advance(micros(3_000));
    assert_eq!(fired(&mut driver), [('c', 3_000), ('b', 4_000)]);
}

fn zero<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.pause(N1);
    driver.request(N1, vec![SetTimer('a', 0, vec![Send(N2, 1)])]);
    driver.request(N1, vec![Send(N2, 2), Reply]);
    driver.resume(N1);
    assert_eq!(journal(&mut driver), ["send 2 to n2", "answer 1", "send 1 to n2"]);
    assert_eq!(fired(&mut driver), [('a', 0)]);
}

fn again<S: TestDriver>() {
    let mut driver = three::<S>();
    let thrice = SetTimer('a', 0, vec![SetTimer('a', 0, vec![SetTimer('a', 0, vec![Send(N2, 1)])])]);
    driver.request(N1, vec![thrice]);
    driver.advance(micros(10));
    assert_eq!(fired(&mut driver), [('a', 0); 3]);
    driver.request(N1, vec![Reply]);
    assert_eq!(journal(&mut driver), ["send 1 to n2", "answer 1"]);
}

fn equal<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![set('c', 1_000), set('a', 1_000), set('b', 1_000), set('c', 1_000)]);
    driver.advance(micros(1_000));
    assert_eq!(fired(&mut driver), [('a', 1_000), ('b', 1_000), ('c', 1_000)]);
    driver.request(N1, vec![set('b', 1_000), set('a', 1_000)]);
    driver.advance(micros(1_000));
    assert_eq!(fired(&mut driver)[3..], [('b', 2_000), ('a', 2_000)]);
}

fn in_order<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![set('a', 3_000), set('b', 1_000), set('c', 2_000)]);
    driver.pause(N1);
    driver.advance(micros(5_000));
    driver.resume(N1);
    driver.advance(micros(10));
    assert_eq!(fired(&mut driver), [('b', 5_000), ('c', 5_000), ('a', 5_000)]);
}

fn cancels_another<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![SetTimer('a', 1_000, vec![Cancel('b')]), set('b', 1_000)]);
    driver.advance(micros(5_000));
    assert_eq!(fired(&mut driver), [('a', 1_000)]);
}

fn during_a_write<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![SetTimer('a', 50, vec![Send(N2, 1)]), Persist(1), Reply]);
    driver.advance(micros(60));
    driver.deliver(N2, N1, 7, vec![Send(N2, 2)]);
    assert_eq!(journal(&mut driver), ["disk [1]", "answer 0", "send 2 to n2", "send 1 to n2"]);
    assert_eq!(fired(&mut driver), [('a', 100)]);
}
