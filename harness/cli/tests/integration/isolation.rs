//! Predicate reads, commit timestamps, cursor stability, and what is judged of keys with duplicates.

use crate::transactions::Case;

/// Transactions that all run at once, each in its own process and with these further fields.
fn concurrent(txns: &[(&str, &str)]) -> Case {
    let events = |kind: &'static str| {
        txns.iter().enumerate().map(move |(process, (steps, fields))| {
            let fields = if kind == "ok" { fields } else { "" };
            format!("{{:process {process}, :type :{kind}, :f :txn, :value [{steps}] {fields}}}\n")
        })
    };
    Case::new(&events("invoke").chain(events("ok")).collect::<String>())
}

/// Checks a violation with its page, its certificate and its minimal history.
#[track_caller]
fn proved(case: &Case, level: &str, flags: &str, text: &str) {
    case.expect(&format!("check h --level {level} {flags} --certificate c --minimal m --html p"), 1, text);
    case.expect(&format!("history verify h c --level {level} {flags}"), 1, "verified");
    case.expect(&format!("check m --level {level}"), 1, "invalid");
}

#[test]
fn a_phantom_violates_serializability_but_not_repeatable_read() {
    let case = concurrent(&[("[:rp :true {}] [:insert :a 1]", ""), ("[:rp :true {}] [:insert :b 2]", "")]);
    proved(&case, "serializable", "", "G2: T3 read all rows without key b");
    case.expect("check h", 1, "holds      repeatable-read, strong-snapshot-isolation");
    case.expect("check h --level repeatable-read --certificate c", 0, "valid");
    case.expect("history verify h c --level repeatable-read", 0, "verified");
}

#[test]
fn each_version_that_explains_an_absent_row_is_tried() {
    let rows = "0 ok [insert 5 1]; 0 ok [r 5 1] [delete 5]; 0 ok [r 5 nil] [insert 5 2]";
    let late = Case::serial(&format!("{rows}; 1 ok [rp true {{}}]"));
    proved(&late, "strict-serializable", "", "saw key 5 after T4 deleted it");
    late.expect("check h --level strong-session-serializable --certificate c", 0, "valid");
    late.expect("history verify h c --level strong-session-serializable", 0, "verified");
    Case::serial(&format!("{rows}; 1 ok [rp true {{5 2}}]")).expect("check h", 0, "valid");
}

#[test]
fn a_predicate_covers_only_the_keys_of_its_object() {
    let history = |rows: &str| {
        Case::new(&format!(
            "{{:process 0 :type :ok :f :init :key 1 :value {{7 0}}}} {{:process 0 :type :ok :f :init :key 2 :value {{8 0}}}}\n\
             {{:process 1 :type :ok :f :txn :key 2 :value [[:rp :true {rows}]]}}"
        ))
    };
    history("{8 0}").expect("check h", 0, "valid");
    proved(&history("{}"), "serializable", "", "predicate-read-miss");
}

#[test]
fn an_init_that_overlaps_a_read_is_an_ordinary_transaction() {
    let [invoke, ok] = ["invoke", "ok"].map(|kind| {
        [
            format!("{{:process 0 :type :{kind} :f :init :value {{:x 0}}}}\n"),
            format!("{{:process 1 :type :{kind} :f :txn :value [[:rp :true {{}}]]}}\n"),
        ]
    });
    Case::new(&(invoke.concat() + &ok.concat())).expect("check h", 0, "valid");
    Case::new(&[&invoke[0], &ok[0], &invoke[1], &ok[1]].map(String::as_str).concat())
        .expect("check h", 1, "miss");
}

#[test]
fn what_is_not_supported_is_named_and_unknown() {
    Case::serial("0 ok [w x 1]; 0 ok [rp [> 0] {}]").expect("check h", 2, r#"the predicate [">",0]"#);
    Case::serial("0 ok [w x 1]; 0 ok [rp [> 0] {x 2}]").expect("check h", 1, "garbage-read");
    Case::serial("0 ok [w x 1]; 0 ok [swap x y]; 0 ok [r y 1]").expect("check h", 2, "unsupported step swap");
    Case::serial("0 ok [append x 1]; 0 ok [r x [1]] [rp true {}]").expect(
        "check h",
        2,
        "predicate reads of lists",
    );
    Case::serial("0 ok [w x 1]; 0 ok [rp true 7]").expect("check h", 255, "h:4");
}

#[test]
fn commit_timestamps_order_the_writes_of_a_key() {
    let stamped =
        |first, second| concurrent(&[("[:r :a nil] [:w :b 1]", first), ("[:w :a 2] [:w :b 3]", second)]);
    let case = stamped(":commit-ts 20", ":commit-ts 10");
    let check = "check h --level serializable --map commit=commit-ts";
    case.expect("check h --level serializable", 0, "--map commit=commit-ts");
    proved(&case, "serializable", "--map commit=commit-ts", "T4 has commit timestamp 10, and T3 has 20");
    stamped(":commit-ts 1700000000.000000002", ":commit-ts 1700000000.000000001").expect(
        check,
        1,
        "G-single:",
    );
    stamped(":commit-ts 10", ":commit-ts 20").expect(check, 0, "valid");
    stamped(":commit-ts 10", ":commit-ts 10").expect(check, 0, "valid");
    stamped(":commit-ts 20", "").expect(check, 0, "no commit timestamp for 1 committed writer");
    stamped(":commit-ts :soon", "").expect(check, 255, "h:3");
    stamped("", "").expect(check, 254, "has no effect");
}

#[test]
fn cursor_stability_forbids_lost_updates_but_not_read_skew() {
    let lost = concurrent(&[("[:r 1 nil] [:w 1 1]", ""), ("[:r 1 nil] [:w 1 2]", "")]);
    proved(&lost, "cursor-stability", "", "lost-update");
    lost.expect("check h --level read-committed", 0, "valid");
    // The blind write comes after the version that the update has read, and before the update.
    let between =
        Case::serial("0 ok [w x 1] [w y 1]; 1 ok [r y 1] [w x 2] [w z 1]; 2 ok [r x 1] [r z 1] [w x 3]");
    proved(&between, "cursor-stability", "", "G-cursor");
    Case::serial("0 ok [w x 1] [w y 1]; 1 ok [r x nil] [r y 1]").expect("check h --level PL-CS", 0, "valid");
}

#[test]
fn a_key_with_a_duplicate_still_shows_the_anomalies_of_single_reads() {
    let case = Case::serial("0 ok [w 1 5] [r 1 9]; 1 ok [w 1 5]");
    proved(&case, "read-uncommitted", "", "garbage-read");
    case.expect("check h", 1, "internal:");
    Case::serial("0 ok [w 1 5]; 1 ok [w 1 5]; 2 fail [w 1 6]; 3 ok [r 1 6]").expect("check h", 1, "G1a");
    Case::serial("0 fail [w 1 5]; 1 ok [w 1 5]; 2 ok [w 1 5] [r 1 5]").expect("check h", 2, "written twice");
}

#[test]
fn writes_that_interleave_in_a_register_violate_read_uncommitted() {
    let case = concurrent(&[
        ("[:w 3 1] [:r 3 50] [:w 3 2] [:r 3 2]", ""),
        ("[:r 3 1] [:w 3 50] [:r 3 2] [:w 3 51]", ""),
    ]);
    proved(&case, "read-uncommitted", "", "internal");
}

#[test]
fn the_text_of_the_tests_of_awdit_is_read() {
    Case::new("w 0 1\nw 1 1\n=====\nr 0 1\n-----\nr 1 1\n").expect("check h", 0, "3 transactions");
    Case::new("w 0 0\n-----\nw 0 1\n-----\nr 0 0\n").expect("check h --level causal", 1, "invalid");
}
