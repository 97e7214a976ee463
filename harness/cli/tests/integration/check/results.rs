//! Results that say that an operation did nothing, that something is missing, or that a model does not look at.

use super::forms::serial;
use crate::transactions::Case;

#[test]
fn a_cas_that_returns_false_was_refused() {
    for flags in ["--model cas-register", "--model kv", "--checker sequential"] {
        let command = format!("check h {flags}");
        Case::of_operations("0 write 1 1; 0 cas [2,3] false; 0 read null 1").expect(&command, 0, "valid");
        Case::of_operations("0 write 1 1; 0 cas [1,3] false; 0 read null 3").expect(&command, 1, "invalid");
    }
}

#[test]
fn an_acquire_that_returns_false_was_refused() {
    Case::of_operations("0 acquire null true; 1 acquire null false").expect(
        "check h --model mutex",
        0,
        "valid",
    );
    Case::of_operations("1 acquire null false").expect("check h --model mutex", 1, "invalid");
}

#[test]
fn a_result_that_is_not_checked_prevents_a_pass_until_it_is_ignored() {
    for (operations, f) in [
        ("0 put 1 1; 0 delete null false; 0 get null null", "delete"),
        ("0 add 1 true; 0 add 2 false; 0 read null [1,2]", "add"),
        (r#"0 append "a" 1; 0 append "b" 7; 0 get null "ab""#, "append"),
        ("0 write 1 1; 0 cas [1,3] 2; 0 read null 3", "cas"),
    ] {
        let case = Case::of_operations(operations);
        case.expect("check h", 2, &format!("use --ignore {f}.result"));
        case.expect(&format!("check h --ignore {f}.result"), 0, "valid");
    }
}

#[test]
fn a_code_that_all_writes_return_is_an_acknowledgement() {
    Case::of_operations("0 write 5 0; 0 write 6 0; 0 read null 6").expect("check h", 0, "valid");
}

#[test]
fn nil_is_an_empty_set_or_a_counter_of_zero() {
    for (found, flags) in [("[2]", "--model set"), ("2", "--model counter"), ("2", "--checker counter")] {
        let command = format!("check h {flags}");
        Case::of_operations(&format!("0 read null null; 0 add 2 2; 0 read null {found}"))
            .expect(&command, 0, "valid");
        Case::of_operations("0 add 2 2; 0 read null null").expect(&command, 1, "invalid");
    }
}

#[test]
fn a_read_of_nil_is_excused_only_until_its_own_register_is_written() {
    let flags = "check h --model multi-register --initial x=0,y=0";
    let after_write_of = |register: &str| {
        let write = format!("0 txn [[:write,:{register},1]] [[:write,:{register},1]]");
        Case::new(&serial(&[&write, "1 txn [[:read,:x,nil]] [[:read,:x,nil],[:read,:z,nil]]"]))
    };
    after_write_of("y").expect(flags, 0, "is treated as unknown");
    after_write_of("x").expect(flags, 1, "invalid");
}

#[test]
fn updates_of_a_repeated_value_are_lost_only_if_they_outnumber_its_writes() {
    let history =
        "0 ok [:w :n 1]; 0 ok [:r :n 1] [:w :n 2]; 0 ok [:r :n 2] [:w :n 1]; 1 ok [:r :n 1] [:w :n 2]";
    Case::serial(history).expect("check h --level serializable", 2, "written twice");
    let lost = Case::serial(&format!("{history}; 2 ok [:r :n 1] [:w :n 2]"));
    lost.expect("check h --level serializable --certificate c --minimal m --html p", 1, "only 2 times");
    lost.expect("history verify h c --level serializable", 1, "verified");
    lost.expect("check h --level read-committed", 2, "written twice");
}

/// A directory with `history.jsonl`, in which each operation has its process, name, outcome, argument and result.
fn with_history(operations: &[(u64, &str, &str, &str, &str)]) -> tempfile::TempDir {
    let mut text = String::new();
    for (process, f, outcome, argument, result) in operations {
        for (kind, value) in [("invoke", argument), (outcome, result)] {
            text +=
                &format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n");
        }
    }
    let directory = crate::support::results();
    std::fs::write(directory.path().join("history.jsonl"), text).unwrap();
    directory
}

#[test]
fn an_argument_of_a_read_prevents_a_pass_until_it_is_ignored() {
    let directory = with_history(&[(0, "write", "ok", "1", "1"), (0, "read", "ok", r#"{"as_of":0}"#, "1")]);
    crate::support::expect_in(directory.path(), "check history.jsonl", 2, "--ignore read.argument");
    crate::support::expect_in(directory.path(), "check history.jsonl --ignore read.argument", 0, "valid");
}

#[test]
fn an_update_that_returned_false_is_not_blamed_on_the_system() {
    for (checker, update, read, result, status) in [
        ("counter", "add", "read", "2", 2),
        ("set-full", "add", "read", "[2]", 2),
        ("total-queue", "enqueue", "drain", "[2]", 0),
    ] {
        let operations = [
            (0, update, "ok", "2", "true"),
            (0, update, "ok", "3", "false"),
            (0, read, "ok", "null", result),
        ];
        let command = format!("check history.jsonl --checker {checker}");
        crate::support::expect_in(with_history(&operations).path(), &command, status, "");
    }
}

#[test]
fn an_empty_poll_of_a_new_consumer_shows_no_loss() {
    let directory = with_history(&[
        (0, "send", "ok", r#"[["send","a",1]]"#, r#"[["send","a",[0,1]]]"#),
        (1, "assign", "ok", r#"["a"]"#, r#"["a"]"#),
        (1, "poll", "ok", r#"[["poll"]]"#, r#"[["poll",{}]]"#),
    ]);
    crate::support::expect_in(directory.path(), "check history.jsonl --checker kafka", 2, "never polled");
}

#[test]
fn a_cas_that_returns_zero_may_have_been_refused() {
    Case::of_operations("0 write 1 1; 0 cas [1,2] 0; 0 read null 2").expect(
        "check h",
        2,
        "--ignore cas.result",
    );
}

#[test]
fn a_result_that_is_always_true_is_named_as_an_acknowledgement() {
    let case = Case::of_operations("0 add 1 true; 0 remove 7 true; 0 read null [1]");
    case.expect("check h --model set", 0, "when remove returns true, this is treated as an acknowledgement");
}

#[test]
fn a_set_holds_no_element_twice() {
    Case::of_operations("0 add 1 1; 0 read null [1,1]").expect("check h --model set", 1, "duplicate of");
}

#[test]
fn an_argument_is_noticed_at_the_end_of_a_long_history() {
    let operations = format!("0 write 1 1; {}0 read 7 1", "0 read null 1; ".repeat(10_001));
    Case::of_operations(&operations).expect("check h", 2, "--ignore read.argument");
}
