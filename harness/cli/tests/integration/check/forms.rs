//! The forms in which people record common workloads, and the advice that `check` gives about them.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::{ROOT, expect_in, results};

fn forms() -> PathBuf {
    Path::new(ROOT).join("harness/cli/tests/integration/check/forms")
}

/// A history in EDN of operations `process f argument result`, one after the other. A result of `fail` or `info` is the outcome.
pub(super) fn serial(operations: &[&str]) -> String {
    let mut text = String::new();
    for (at, operation) in (0..).step_by(2).zip(operations) {
        let [process, f, argument, result] = operation.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{operation}")
        };
        let end = if ["fail", "info"].contains(&result) { (result, argument) } else { ("ok", result) };
        for (index, (kind, value)) in (at..).zip([("invoke", argument), end]) {
            let time = index * 3_000_000_000_u64;
            text += &format!(
                "{{:index {index} :time {time} :process {process} :type :{kind} :f :{f} :value {value}}}\n"
            );
        }
    }
    text
}

#[test]
fn each_form_has_the_right_verdict() {
    for (command, status, text) in [
        ("absent-word.csv", 1, "hint: valid with --nil NotFound"),
        ("absent-word.csv --nil NotFound", 0, "valid"),
        ("leftover-initial.edn", 1, "hint: valid with --initial any"),
        ("leftover-initial.edn --initial any", 0, "valid"),
        ("leftover-initial.edn --initial any --checker sequential", 254, "requires the linearizable checker"),
        ("leftover-initial.edn --initial any --certificate c", 254, "require a known initial value"),
        ("final-sum.edn", 1, "using the final-sum checker"),
        (
            "final-sum.edn --checker final-sum",
            1,
            "the final counter value on process 1 is 0, but the additions total 3",
        ),
        ("broadcast.edn", 0, "using the set-full checker"),
        ("broadcast.edn --rename broadcast=add", 1, "hint: valid with --checker set-full"),
        ("broadcast.edn --rename broadcast=add --checker set-full", 0, "valid"),
        ("generate.edn", 1, "using the unique-ids checker"),
        ("set-nil-read.edn --checker set-full", 0, "valid"),
        ("set-nil-read.edn --initial any", 254, "registers or keys"),
        ("one-client-overlaps.jsonl", 0, "process 0 has overlapping operations"),
        ("one-client-overlaps.jsonl --checker read-your-writes", 2, "no sessions"),
        ("bank-vector.edn", 1, "a sum of 17 across all accounts, expected 20"),
        ("bank-overdraft.edn", 1, "use --negative-balances"),
        ("bank-overdraft.edn --negative-balances", 0, "valid"),
        ("dequeue-null.jsonl --rename offer=enqueue,poll=dequeue --model fifo-queue", 1, "found nothing"),
        ("per-key.edn --key a", 1, "G-single-realtime"),
        ("per-key.edn --key b", 0, "only the micro-operations on b"),
        ("per-key.edn --key c", 254, "its keys are a, b"),
        ("per-key.edn --level SERIALIZABLE", 0, "valid: serializable"),
        ("per-key.edn --level prefix", 2, "isolation level prefix is not supported"),
        ("per-key.edn --level update-atomic --json", 2, "unsupported-level"),
        ("comments.edn", 0, "using the causal-reverse checker"),
    ] {
        expect_in(&forms(), &format!("check {command}"), status, text);
    }
}

#[test]
fn advice_is_given_only_if_it_makes_the_history_valid() {
    let directory = results();
    for (operations, flags) in [
        (&["0 read nil -1", "0 write 1 1", "0 delete nil nil", "0 read nil -1"][..], Some("--nil -1")),
        (&["0 write [1,5] [1,5]", "0 write [2,6] [2,6]", "0 read nil [1,5]"], Some("--plain-keys")),
        (&["0 add 1 1", "1 read nil 0", "1 read nil 1"], Some("--checker final-sum")),
        (&["0 write 1 1", "0 read nil :missing"], None),
        (&["0 write [1,5] [1,5]", "0 write [1,6] [1,6]", "0 read nil [1,5]"], None),
        (
            &["0 read [1,nil] [1,7]", "0 read [2,nil] [2,8]", "0 write [1,5] [1,5]", "0 read [1,nil] [1,7]"],
            None,
        ),
        (&["0 add 1 1", "1 read nil [1]", "1 read nil []"], None),
    ] {
        fs::write(directory.path().join("h"), serial(operations)).unwrap();
        let said = expect_in(directory.path(), "check h", 1, flags.unwrap_or_default());
        assert_eq!(said.contains("hint"), flags.is_some(), "{said}");
        if let Some(flags) = flags {
            expect_in(directory.path(), &format!("check h {flags}"), 0, "valid");
        }
    }
}

#[test]
fn overlapping_operations_of_one_client_keep_their_times() {
    let directory = results();
    for (read, status) in [("1,6,7", 0), ("2,6,7", 0), ("1,5,5", 0), ("1,11,12", 0), ("1,13,14", 1)] {
        let history = format!(
            "client,op,value,start,end\n7,write,1,0,4\n7,write,2,5,11\n7,read,1,3,9\n7,read,{read}\n"
        );
        fs::write(directory.path().join("h"), history).unwrap();
        expect_in(
            directory.path(),
            "check h",
            status,
            if status == 1 { "read by process 7" } else { "valid" },
        );
    }
}

#[test]
fn an_assumed_initial_value_is_no_evidence_of_a_write() {
    let directory = results();
    let round = |process| [format!("{process} write {process} info"), "0 read nil 77".to_owned()];
    let operations: Vec<String> = (1..=12).flat_map(round).collect();
    fs::write(directory.path().join("h"), serial(&Vec::from_iter(operations.iter().map(String::as_str))))
        .unwrap();
    expect_in(directory.path(), "check h --initial any --json", 2, "nothing-observed");
}

#[test]
fn the_key_of_any_completion_counts() {
    let directory = results();
    let operation = |process: u8, f: &str, value: &str, end: &str| {
        let event = |rest: &str| format!("{{:process {process} :f :{f} :value {value} :type {rest}}}\n");
        event(":invoke") + &event(&format!("{end} :key :a"))
    };
    for (second, read, status) in [
        (operation(0, "write", "2", ":info"), "2", 0),
        (operation(0, "cas", "[1 2]", ":fail :error :precondition-failed"), "1", 1),
    ] {
        let history = operation(0, "write", "1", ":ok") + &second + &operation(1, "read", read, ":ok");
        fs::write(directory.path().join("h"), history).unwrap();
        expect_in(directory.path(), "check h", status, "valid");
    }
}

#[test]
fn nil_replaces_initial_values_but_no_elements_and_no_versions() {
    let directory = results();
    for (operations, flags, status, text) in [
        (&["0 read nil 0", "0 write 5 5", "0 read nil 5"][..], "--initial 0", 0, "valid"),
        (
            &[
                "0 txn [[:r,1,nil]] [[:r,1,0]]",
                "0 txn [[:append,1,0]] [[:append,1,0]]",
                "0 txn [[:r,1,nil]] [[:r,1,[0]]]",
            ],
            "",
            0,
            "valid",
        ),
        (
            &["0 write 5 3", "0 write 6 0"],
            "--model revision-register",
            254,
            "would also replace version numbers",
        ),
    ] {
        fs::write(directory.path().join("h"), serial(operations)).unwrap();
        expect_in(directory.path(), &format!("check h --nil 0 {flags}"), status, text);
    }
}
