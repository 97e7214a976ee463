//! Histories of transactions, and histories in the forms of other tools.

use std::fs;
use std::path::Path;

use ordalia_tiers::second_tier;
use tempfile::TempDir;

use crate::support::{ROOT, expect_in, results};

/// A directory with a history in the file `h`.
pub struct Case(TempDir);

impl Case {
    pub fn new(text: &str) -> Self {
        let directory = results();
        fs::write(directory.path().join("h"), text).unwrap();
        Self(directory)
    }

    /// Transactions that run one after the other: `PROCESS TYPE STEPS; …`.
    pub fn serial(text: &str) -> Self {
        let events = text.split("; ").flat_map(|txn| {
            let words: Vec<&str> = txn.splitn(3, ' ').collect();
            ["invoke", words[1]]
                .map(|kind| format!("{{:process {} :type :{kind} :value [{}]}}\n", words[0], words[2]))
        });
        Self::new(&events.collect::<String>())
    }

    /// Operations without times that run one after the other: `PROCESS NAME ARGUMENT RESULT; …`, with values as JSON.
    pub fn of_operations(text: &str) -> Self {
        let events = text.split("; ").flat_map(|operation| {
            let [process, f, argument, result] = Vec::from_iter(operation.split(' '))[..] else {
                panic!("{operation}")
            };
            [("invoke", argument), ("ok", result)].map(|(kind, value)| {
                format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n")
            })
        });
        Self::new(&events.collect::<String>())
    }

    /// The content of a file that a command has written.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    #[track_caller]
    pub fn expect(&self, command: &str, status: i32, text: &str) -> String {
        expect_in(self.0.path(), command, status, text)
    }
}

#[second_tier]
#[test]
fn each_anomaly_of_the_glossary_is_found_under_its_name_and_proved() {
    let page = fs::read_to_string(format!("{ROOT}/harness/docs/reference/glossary.md")).unwrap();
    let entries: Vec<&str> = page
        .split("\n## ")
        .find(|part| part.starts_with("Anomalies"))
        .unwrap()
        .split("\n### ")
        .skip(1)
        .collect();
    assert_eq!(entries.len(), 22);
    for entry in entries {
        let name = entry.lines().next().unwrap();
        let level = entry.split('`').nth(1).unwrap();
        let case = Case::new(entry.split("```").nth(1).unwrap().trim_start_matches("clojure"));
        case.expect(
            &format!("check h --level {level} --certificate c --minimal m --html p"),
            1,
            &format!("\n{name}: "),
        );
        case.expect(&format!("history verify h c --level {level}"), 1, "verified");
        case.expect(&format!("check m --level {level} --json"), 1, "\"violated\"");
        case.expect(&format!("explain {name}"), 0, ":type :ok");
    }
}

/// The history, the level, the status, and a part of the output.
#[test]
fn the_weak_spots_of_elle() {
    for (history, level, status, text) in [
        // Appends that nobody has read have an order too.
        (
            "0 ok [r x []] [append y 1] [append z 1]; 1 ok [r y []] [append x 1] [append z 2]",
            "snapshot-isolation",
            1,
            "G-single",
        ),
        // A chain of versions leads through a writer with an unknown outcome.
        (
            "0 ok [w x 1]; 1 info [w x 2]; 2 ok [r x 2] [w x 3]; 3 ok [r x 1]",
            "strict-serializable",
            1,
            "G-single-realtime",
        ),
        ("0 ok [w x 1]; 1 ok [r x 2]", "read-uncommitted", 1, "garbage-read"),
        // Cyclic versions of one key do not hide the anomaly of another.
        (
            "0 ok [r x 2] [w x 1]; 1 ok [r x 1] [w x 2]; 2 ok [r y nil] [w z 1]; 3 ok [r z nil] [w y 1]",
            "serializable",
            1,
            "G2-item:",
        ),
        // Nothing is assumed about the order of versions.
        ("0 ok [w x 1]; 0 ok [w x 2]; 0 ok [r x 1]", "serializable", 0, "valid"),
        // The order of transactions gives one of versions, and that gives an edge.
        (
            "0 ok [w x 1] [w y 1]; 1 ok [r y 1] [w x 2] [w z 1]; 2 ok [r x 1] [r z 1]",
            "serializable",
            1,
            "G-single:",
        ),
        ("0 ok [append x 1] [append y 1]; 1 ok [r x []] [r y [1]]", "repeatable-read", 1, "G-single:"),
        ("0 ok [append x 1]; 0 ok [r x []]", "strong-session-snapshot-isolation", 1, "G-single-process"),
        // Lists that contradict each other give no artefacts.
        (
            "0 ok [append x 1]; 1 ok [append x 2]; 2 ok [r x [2 1]]; 3 ok [r x [1 2]]",
            "strict-serializable",
            1,
            "anomalies  incompatible-order\n",
        ),
        // The order of a process leads to a transaction with an unknown outcome, but not away from it.
        (
            "0 ok [append x 1]; 0 info [append x 2]; 1 ok [r x [2 1]]",
            "strong-session-serializable",
            1,
            "G0-process",
        ),
        ("0 info [append x 1]; 0 ok [append x 2]; 1 ok [r x [2 1]]", "strict-serializable", 0, "valid"),
        // A duplicate spoils only its own key.
        ("0 ok [append x 1]; 1 ok [append x 1]; 2 ok [r x [1 1]]", "serializable", 2, "key x"),
        (
            "0 ok [append x 1]; 1 ok [append x 1] [append y 1]; 2 ok [r y []]",
            "strict-serializable",
            1,
            "G-single-realtime",
        ),
    ] {
        Case::serial(history).expect(&format!("check h --level {level}"), status, text);
    }
}

#[test]
fn real_time_is_that_of_the_clock_and_not_of_the_file() {
    let table = |call| format!("process,value,call,return\n0,[[:w 1 1]],10,20\n1,[[:r 1 nil]],{call},40\n");
    Case::new(&table(15)).expect("check h", 0, "valid");
    Case::new(&table(20)).expect("check h", 0, "valid");
    Case::new(&table(25)).expect("check h", 1, "G-single-realtime");
}

#[second_tier]
#[test]
fn a_long_cycle_needs_no_time_and_a_search_that_gives_up_is_no_pass() {
    let ring: Vec<String> =
        (0..600).map(|at| format!("{at} ok [r {at} []] [append {} 1]", (at + 1) % 600)).collect();
    Case::serial(&ring.join("; ")).expect("check h --level serializable --check-time 1ms", 1, "G2-item:");
    let stale: Vec<String> =
        (1..300).map(|at| format!("{at} ok [w x {at}]; {at} ok [r x {}]", at / 2 + 1)).collect();
    Case::serial(&stale.join("; ")).expect(
        "check h --level strong-session-serializable --check-memory 1KB",
        2,
        "memory",
    );
}

#[test]
fn wrong_transactions_and_flags_are_explained() {
    Case::serial("0 ok [w x 1]; 0 ok [pop x 1]").expect("check h", 2, "unsupported step pop");
    Case::serial("0 ok [w x 1]; 0 ok [w]").expect("check h", 255, "h:3");
    Case::serial("0 ok [w x 1]; 0 ok [append x 2]; 0 ok [r x 1]").expect("check h", 2, "key x");
    let case = Case::serial("0 ok [w x 1]; 1 ok [r x nil]");
    case.expect("check h --level best", 254, "snapshot-isolation");
    case.expect("check h --level serializable --model set", 254, "list-append");
    case.expect("check h --level serializable --certificate c", 0, "valid");
    case.expect("history verify h c", 255, "strict-serializable");
    case.expect("explain G-singel", 254, "G-single");
}

#[test]
fn the_example_of_each_form_has_a_read_of_7_that_nobody_wrote() {
    let directory = Path::new(ROOT).join("harness/history/tests/forms");
    let page = fs::read_to_string(format!("{ROOT}/harness/docs/reference/formats.md")).unwrap();
    for name in
        fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap())
    {
        let said = expect_in(&directory, &format!("check {name}"), 1, "invalid");
        assert!(said.contains("never written") || said.contains("ever wrote"), "{name}: {said}");
        assert!(said.contains(" 7") && page.contains(&format!("forms/{name})")), "{name}: {said}");
    }
}

#[test]
fn a_history_that_may_be_misread_gets_a_hint() {
    let case = Case::new("process,f,value,call,return\n0,read,0,1,2\n0,write,1,3,4\n");
    case.expect("check h", 1, "valid with --initial 0");
    let case = Case::new(
        r#"{"who":0,"f":"store","value":8,"call":1,"return":2} {"who":0,"f":"read","value":"8","call":3,"return":4}"#,
    );
    case.expect("check h", 254, "--rename");
    case.expect("check h --map process=who --rename store=write", 1, "--coerce");
    case.expect("check h --map process=who --rename store=write --coerce", 0, "valid");
    Case::new(r#"{"name":"a package"}"#).expect("check h", 254, "expected a history");
}

#[second_tier]
#[test]
fn each_isolation_of_raft_kv_holds_and_the_next_stronger_one_does_not() {
    let case = Case::new("");
    let levels =
        ["read-uncommitted", "read-committed", "snapshot-isolation", "serializable", "strict-serializable"];
    for (at, level) in levels.iter().enumerate() {
        let test = format!(
            "sim raft-kv -w list-append --isolation {level} --faults none -n 3 -c 10 -r 1000 -t 1s --keys 3 --seeds 0..2 --shrink-time 1ms"
        );
        case.expect(&test, 0, "valid");
        levels.get(at + 1).map(|stronger| case.expect(&format!("{test} --claim {stronger}"), 1, "isolation"));
    }
    case.expect("run raft-kv -w rw-register -n 3 -t 2s -r 200 --faults none", 0, "VALID");
}

#[test]
fn the_outcome_of_a_whole_operation_is_found_in_any_usual_field() {
    for (table, flags, status) in [
        ("status,value\n0,1,committed,[[:w 1 1]]\n2,3,aborted,[[:w 1 2]]\n4,5,committed,[[:r 1 1]]", "", 0),
        ("status,value\n0,1,perhaps,[[:w 1 1]]", "", 255),
        ("op,input,output\n0,1,write,1,\n2,3,cas,[5 6],false\n4,5,read,,1", "", 0),
        ("op,value,result\n0,1,write,1,ok\n2,3,read,9,ok", "", 1),
        ("op,value,ok\n0,1,write,1,true\n2,3,write,2,false\n4,5,read,1,true", "", 0),
        ("op,v,error\n0,1,write,1,false\n2,3,read,9,false", "", 1),
        ("ops\n0,1,[[:r 1 0] [:w 1 1]]", "", 1),
        ("ops\n0,1,[[:r 1 0] [:w 1 1]]", "--initial 0", 0),
    ] {
        Case::new(&format!("call,return,{table}\n")).expect(&format!("check h {flags}"), status, "");
    }
}

#[test]
fn steps_can_be_renamed() {
    let case = Case::serial("0 ok [:w :x 1]; 1 ok [:put :x 2]; 2 ok [:r :x 2]");
    case.expect("check h", 2, "--rename");
    case.expect("check h --rename put=w", 0, "valid");
    case.expect("check h --rename set=w", 2, "no operation, outcome or micro-operation has that name");
    Case::serial(r#"0 ok {:op "put" :key 1 :value 2}; 1 ok {:op "get" :key 1 :value 2}"#).expect(
        "check h --rename put=w,get=r",
        0,
        "valid",
    );
    // Steps on integers have a parser of their own.
    let invoked = "{:process 0 :type :invoke :f :txn :value [[:w 1 2] [:r 1 [2]]]}\n";
    Case::new(&(invoked.to_owned() + &invoked.replace("invoke", "ok"))).expect(
        "check h --rename w=append",
        0,
        "list-append",
    );
}
