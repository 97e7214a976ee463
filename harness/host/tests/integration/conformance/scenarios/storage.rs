//! Which data survives a crash.

use std::collections::BTreeSet;

use super::{Entry, N1, N2, journal, restarted, three};
use crate::conformance::Action::{Persist, Reply, Send, Snapshot, WriteBehind};
use crate::conformance::{BOOT, TestDriver};

pub(super) fn scenarios<S: TestDriver>() -> Vec<Entry> {
    vec![
        (
            "durable-records-survive",
            "after each restart a node finds all durable records, in order",
            durable_records_survive::<S>,
        ),
        (
            "an-interrupted-write",
            "of an interrupted write a prefix of the records survives, and effects that waited for it are not carried out",
            a_write_interrupted::<S>,
        ),
        (
            "an-interrupted-snapshot",
            "an interrupted snapshot replaces all stored data or nothing, and effects that waited for it are not carried out",
            a_snapshot_interrupted::<S>,
        ),
        (
            "a-snapshot-replaces-all",
            "a snapshot replaces the stored data and all earlier records, and later records follow it",
            a_snapshot_replaces_all::<S>,
        ),
        ("damaged-storage", "a node with damaged storage does not start", damage::<S>),
    ]
}

/// Enough to reach all points at which a write can be interrupted.
const FAILURES: u32 = 80;

fn durable_records_survive<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![Persist(1), Persist(2), Reply]);
    driver.finish_writes(N1);
    assert_eq!(restarted(&mut driver), "disk [1, 2]");
    driver.request(N1, vec![Persist(3)]);
    driver.finish_writes(N1);
    assert_eq!(restarted(&mut driver), "disk [1, 2, 3]");
    assert_eq!(restarted(&mut driver), "disk [1, 2, 3]");
}

/// Interrupts a write at all points. `judge` gets the surviving state and the effects that were carried out.
fn interrupted<S: TestDriver>(
    script: &[crate::conformance::Action],
    mut judge: impl FnMut(&mut S, &str, &[String]),
) {
    for failure in 0..FAILURES {
        let mut driver = three::<S>();
        driver.request(N1, vec![Persist(1), Reply]);
        journal(&mut driver);
        driver.fail_next_write(N1, failure);
        driver.request(N1, script.to_vec());
        driver.advance(BOOT);
        assert!(!driver.is_up(N1), "the failure ends the process");
        let happened = driver.journal(N1);
        let survived = restarted(&mut driver);
        judge(&mut driver, &survived, &happened);
    }
}

fn a_write_interrupted<S: TestDriver>() {
    const ALL: &str = "disk [1, 2, 3, 4]";
    let mut outcomes = BTreeSet::new();
    let script = [Send(N2, 1), Persist(2), WriteBehind(3), Persist(4), WriteBehind(5), Send(N2, 2), Reply];
    interrupted::<S>(&script, |driver, survived, happened| {
        assert!(["disk [1]", "disk [1, 2]", "disk [1, 2, 3]", ALL].contains(&survived), "{survived}");
        assert_eq!(happened[0], "send 1 to n2", "it does not wait for the write");
        let is_complete = happened.len() > 1;
        if is_complete {
            assert_eq!(happened[1], ALL);
            assert_eq!(survived, ALL);
        }
        driver.request(N1, vec![Persist(9)]);
        driver.finish_writes(N1);
        assert_eq!(
            restarted(driver),
            format!("{}, 9]", survived.trim_end_matches(']')),
            "later records are complete"
        );
        outcomes.insert((survived.to_owned(), is_complete));
    });
    let survivors: BTreeSet<&str> = outcomes.iter().map(|(survived, _)| survived.as_str()).collect();
    assert!(survivors.len() > 2 && survivors.contains("disk [1]"), "{outcomes:?}");
    let both_ends = [(ALL.to_owned(), false), (ALL.to_owned(), true)];
    assert!(both_ends.iter().all(|end| outcomes.contains(end)), "{outcomes:?}");
}

fn a_snapshot_interrupted<S: TestDriver>() {
    const AFTER: &str = "disk 7 [8, 9]";
    let mut outcomes = BTreeSet::new();
    let script = [WriteBehind(6), Snapshot(7, vec![8]), Persist(9), WriteBehind(10), Send(N2, 2), Reply];
    interrupted::<S>(&script, |driver, survived, happened| {
        assert!(["disk [1]", AFTER].contains(&survived), "{survived}");
        if let Some(first) = happened.first() {
            assert_eq!((first.as_str(), survived), (AFTER, AFTER));
        }
        driver.request(N1, vec![Snapshot(11, vec![]), Persist(12)]);
        driver.finish_writes(N1);
        assert_eq!(restarted(driver), "disk 11 [12]");
        outcomes.insert((survived.to_owned(), happened.len() > 1));
    });
    let all = [("disk [1]", false), (AFTER, false), (AFTER, true)];
    assert_eq!(outcomes, all.map(|(survived, left)| (survived.to_owned(), left)).into());
}

fn a_snapshot_replaces_all<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![Persist(1), WriteBehind(2)]);
    driver.finish_writes(N1);
    let script = [WriteBehind(3), Persist(4), Send(N2, 1), Snapshot(5, vec![6]), Send(N2, 2), WriteBehind(7)];
    driver.request(N1, script.to_vec());
    assert_eq!(journal(&mut driver), ["disk [1]", "disk 5 [6]", "send 1 to n2", "send 2 to n2"]);
    driver.request(N1, vec![Persist(8), Reply]);
    assert_eq!(journal(&mut driver), ["disk 5 [6, 7, 8]", "answer 2"]);
    driver.request(N1, vec![Snapshot(9, vec![1]), Snapshot(10, vec![]), WriteBehind(11), Reply]);
    assert_eq!(journal(&mut driver), ["disk 10 []", "answer 3"], "the last snapshot of a batch wins");
    assert_eq!(restarted(&mut driver), "disk 10 []");
}

fn damage<S: TestDriver>() {
    for script in [vec![Persist(1), Persist(2), Persist(3)], vec![Snapshot(123, vec![])]] {
        let mut driver = three::<S>();
        assert!(!driver.damage(N1), "there is no stored data");
        driver.request(N1, script);
        driver.finish_writes(N1);
        driver.kill(N1);
        assert!(driver.damage(N1));
        driver.journal(N1);
        for _ in 0..2 {
            assert!(!driver.start(N1) && !driver.is_up(N1));
        }
        assert_eq!(driver.journal(N1), [""; 0]);
        assert_eq!(driver.seen(N2).map(|seen| seen.len()), Some(1), "other nodes are not affected");
    }
}
