//! Histories of logs, watches, queues and leases in the forms of other tools.

use std::fs;
use std::path::Path;

use crate::support::{ROOT, expect_in, results};

#[test]
fn logs_watches_and_leases_have_the_right_verdict() {
    let directory = Path::new(ROOT).join("harness/cli/tests/integration/check/logs");
    for (command, status, text) in [
        ("kafka-ok.edn --checker kafka", 0, "valid"),
        ("kafka-lost.edn --checker kafka", 1, "lost-write: key k: send by process 0 (events 4–5)"),
        ("kafka-rebalance.edn --checker kafka", 0, "valid"),
        ("kafka-rebalance.edn --checker kafka-strict", 1, "int-nonmonotonic-poll"),
        ("redelivery.edn --checker total-queue", 1, "dequeued 2 times"),
        ("redelivery.edn --checker total-queue-at-least-once", 0, "valid"),
        ("watch.edn --checker watch", 1, "watch by process 1 (events 6–7) reported 3 directly after 1"),
        ("lease.edn --model fenced-lock", 1, "token 9"),
        ("lease.edn --model lease", 0, "valid"),
        ("version-gaps.edn --model versioned-register", 1, "version 4"),
        ("version-gaps.edn --model revision-register", 0, "valid"),
    ] {
        expect_in(&directory, &format!("check {command}"), status, text);
    }
}

#[test]
fn the_documented_form_of_watches_is_valid() {
    let page = fs::read_to_string(format!("{ROOT}/harness/docs/reference/formats.md")).unwrap();
    let directory = results();
    let section = page.split("\n## Watches\n").nth(1).unwrap();
    let example = section.split("```").nth(1).unwrap().trim_start_matches("json\n");
    fs::write(directory.path().join("h"), example).unwrap();
    expect_in(directory.path(), "check h --checker watch", 0, "valid");
}
