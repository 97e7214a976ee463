//! A history that stays packed gets the verdict that it gets as lists.

use std::fs;

use serde_json::Value;

use super::check;
use crate::support::results;

/// Histories as `time process type f value`, each with its flags, its exit status and a part of its output.
const CASES: [(&str, &[&str], i32, &str); 12] = [
    (
        "1 0 invoke write 1; 2 0 ok write 1; 3 1 invoke cas [1 2]; 4 1 info cas nil; 5 0 invoke read nil; 6 0 ok read 2",
        &[],
        0,
        "cas-register",
    ),
    (
        "1 0 invoke write [7 1]; 2 0 ok write [7 1]; 3 0 invoke read [7 nil]; 4 0 ok read [7 nil]",
        &[],
        1,
        "stale-read",
    ),
    ("1 0 invoke write 1; 2 0 fail write 1; 3 0 invoke read nil; 4 0 ok read 1", &[], 1, "that failed"),
    ("1 0 invoke write 1; 2 0 ok write 1; 3 0 invoke read nil; 4 0 ok read \"1\"", &[], 1, "--coerce"),
    // Equal times order nothing.
    ("1 0 invoke write 1; 2 0 ok write 1; 2 1 invoke read nil; 3 1 ok read nil", &[], 0, "register"),
    (
        "1 0 invoke write 1; 2 0 ok write 1; 2 1 invoke read nil; 3 1 ok read 1; 4 1 invoke read nil; 5 1 ok read nil",
        &[],
        1,
        "stale-read",
    ),
    (
        "1 0 invoke write 1; 2 0 ok write nil; 3 0 invoke write 2; 4 0 ok write 1; 5 0 invoke write 3; 6 0 ok write 1",
        &[],
        1,
        "as a swap",
    ),
    (
        "1 0 invoke read nil; 2 0 ok read nil; 3 0 invoke write 1; 4 0 ok write 1; 5 0 invoke read nil; 6 0 ok read 1",
        &["--initial", "0"],
        0,
        "unknown_reads",
    ),
    (
        "1 0 invoke write 5; 2 0 ok write 5; 3 0 invoke read nil; 4 0 ok read [5 0]",
        &[],
        2,
        "versioned-register",
    ),
    ("1 0 invoke add 1; 2 0 ok add 1", &["--model", "register"], 2, "other_models"),
    ("1 0 invoke write 1; 2 0 invoke write 1", &[], 255, "history.edn:2: event 2: process 0 invokes write"),
    ("1 0 invoke write 1 :key 1; 2 0 ok write 1 :key 2", &[], 255, "expected the invocation's key 1"),
];

fn edn(events: &str) -> String {
    let line = |event: &str| {
        let [time, process, kind, f, value] = Vec::from_iter(event.splitn(5, ' '))[..] else {
            panic!("{event}")
        };
        format!("{{:time {time} :process {process} :type :{kind} :f :{f} :value {value}}}\n")
    };
    events.split("; ").map(line).collect()
}

#[test]
fn the_verdict_does_not_depend_on_whether_the_history_is_unpacked() {
    let directory = results();
    let path = directory.path().join("history.edn");
    let minimal = directory.path().join("minimal.jsonl");
    for (events, flags, expected, part) in CASES {
        fs::write(&path, edn(events)).unwrap();
        // A file that is to be written needs the lists.
        let [packed, listed] = [&[][..], &["--minimal", minimal.to_str().unwrap()]].map(|more| {
            let (status, stdout, stderr) = check(&path, &[flags, more, &["--json"]].concat());
            assert!(
                status == expected && (stdout.clone() + &stderr).contains(part),
                "{events}: {status} {stdout}{stderr}"
            );
            let mut verdict: Value = serde_json::from_str(&stdout).unwrap_or_default();
            verdict["checkers"]["linearizable"]["seconds"].take();
            verdict
        });
        assert_eq!(packed, listed, "{events}");
    }
}
