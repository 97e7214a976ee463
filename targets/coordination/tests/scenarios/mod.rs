//! Golden scenarios, one per file.
//!
//! A line that begins with `>` is a command. The lines after it show its effects, with the time in ms since the
//! ensemble had a leader. Messages between members are not shown.
//!
//! | command | does |
//! |---|---|
//! | `ensemble 3 option=value bug=NAME` | starts the members and waits for a leader |
//! | `lead n1` | transfers leadership to n1 |
//! | `s1 opens 1000 at n1` | a client opens session s1, with a timeout of 1000 ms |
//! | `s1 heartbeats at n1` | it sends a heartbeat now, and then at intervals of a third of the timeout |
//! | `s1 stops heartbeats` | it sends no more heartbeats |
//! | `s1 pauses`, `s1 resumes` | its client's process is paused, and continues |
//! | `s1 closes at n1` | it closes its session |
//! | `s1 creates /a 1 at n1`, `… ephemeral`, `… sequential` | a write without a number |
//! | `s1 sets /a 2 at n1`, `s1 removes /a at n1` | likewise |
//! | `s1 writes #4 /q- at n1` | creates a sequential node, as write number 4 |
//! | `s1 watches /a once at n1` | `exists`, with a watch |
//! | `s1 multi OP; OP; … at n1` | `create PATH`, `set PATH VERSION`, `remove PATH`, `check PATH VERSION` |
//! | `ask n1 TYPE …` | a client without a session: `SET /a 1`, `GET /a`, `LIST /`, `DELETE /a`, `WATCH /a`, `sync` |
//! | `wait 500` | waits for 500 ms |
//! | `crash n1`, `restart n1`, `pause n1`, `resume n1` | faults of members |
//! | `isolate n1`, `cut n1 n2`, `heal` | n1 gets no messages from the other members, or from n2; ends these faults |

mod driver;
mod show;

use driver::TestDriver;
use ordalia_sim::testing::golden;

/// Plays the commands of a script.
fn play(script: &str) -> String {
    let mut driver = TestDriver::new();
    golden::transcript(script, |line| driver.command(line))
}

fn script(name: &str) -> String {
    golden::script("tests/scenarios", name)
}

ordalia_sim::golden_scenarios! { "tests/scenarios", play;
    client_paused
    exactly_once
    heartbeat_too_late
    multi_refused
    session_expires
    session_survives_leader
    simple_form
    sync_then_local_read
    watch_once
    watch_over_reconnect
    watch_persistent
}

/// The transcript of a scenario with a planted bug.
fn play_with(name: &str, bug: &str) -> String {
    play(&script(name).replacen("> ensemble 3", &format!("> ensemble 3 bug={bug}"), 1))
}

/// Asserts that a planted bug replaces the text `correct` in a transcript by the text `wrong`.
fn assert_changes(name: &str, bug: &str, correct: &str, wrong: &str) {
    let without = play(&script(name));
    let with = play_with(name, bug);
    assert!(without.contains(correct) && !without.contains(wrong), "{without}");
    assert!(with.contains(wrong) && !with.contains(correct), "{bug}: {with}");
}

#[test]
fn planted_bugs_change_the_scenarios() {
    let survives = "session_survives_leader";
    assert_changes(
        survives,
        "ephemeral-leak",
        "6932 n2 answers LIST /: []",
        "6932 n2 answers LIST /: [mine]",
    );
    assert_changes(survives, "early-expiry", "3682 n2 answers LIST /: [mine]", "3682 n2 answers LIST /: []");
    assert_changes("sync_then_local_read", "stale-sync", "sync: zxid 2", "sync: zxid 1");
    let twice = "q-0000000001, q-0000000002]";
    let once = "[q-0000000000, q-0000000001]";
    assert_changes("exactly_once", "double-create", once, twice);
    assert_changes(
        "multi_refused",
        "version-ignored",
        "operation 3 of the multi",
        "all done: created /b, removed",
    );
}

#[test]
fn lost_watch_loses_events_after_a_reconnect() {
    assert!(script("watch_over_reconnect").contains("event 3: changed /a"));
    let transcript = play_with("watch_over_reconnect", "lost-watch");
    assert!(transcript.contains("event 1: created /a") && !transcript.contains("event 3"), "{transcript}");
}

/// Checks that the heartbeat of the scenario arrives in the short time after the proposal; otherwise it tests nothing.
#[test]
fn the_late_heartbeat_arrives_after_the_proposal() {
    assert!(play(&script("heartbeat_too_late")).contains("s1 heartbeat: temporarily-unavailable"));
}
