//! Files that `check` could misread, and flags that it could drop, without a word.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::support::{ROOT, expect_in, ordalia_with, results};

/// Checks a history with this text. It must give this status, and print this text.
#[track_caller]
fn expect(history: &str, flags: &str, status: i32, text: &str) -> String {
    let directory = results();
    fs::write(directory.path().join("h"), history).unwrap();
    expect_in(directory.path(), &format!("check h {flags}"), status, text)
}

/// The output of `--json` for a history with this text.
fn verdict(history: &str, flags: &[&str]) -> Value {
    let directory = results();
    let path = directory.path().join("h");
    fs::write(&path, history).unwrap();
    serde_json::from_slice(
        &ordalia_with(&[&["check", path.to_str().unwrap(), "--json"], flags].concat()).stdout,
    )
    .unwrap()
}

/// A write of 1, a write of 2 and a read of 1, one after the other, with a further column. It is valid only if the second
/// write has failed, or is on another key.
fn with_column(name: &str, [first, second, third]: [&str; 3]) -> String {
    format!(
        "client,op,value,start,end,{name}\n1,write,1,1,2,{first}\n1,write,2,3,4,{second}\n2,read,1,5,6,{third}\n"
    )
}

#[test]
fn files_from_other_people_have_the_right_verdict() {
    let directory = Path::new(ROOT).join("harness/cli/tests/integration/check/files");
    for (command, status, text) in [
        ("bank-total.edn --initial 100", 254, "use --total"),
        ("bank-total.edn --total 100", 1, "97"),
        ("bank-total.edn --total 97", 0, "valid"),
        ("future-read.edn --level read-committed", 1, "future-read"),
        ("put-returns-old.jsonl", 1, "checked as a swap"),
        ("renumbered.edn", 1, "read by process 1 (events 2–3)"),
        ("mostly-failed.edn", 0, "42 transactions, 2 committed"),
        ("committed-false.jsonl", 254, "--map type=committed"),
        ("committed-false.jsonl --map type=committed", 1, "G1a: T2 read 1 from key x, but its writer T1"),
        ("session-id.jsonl", 1, "G-single-process"),
        ("session-id.jsonl --ignore session_id --level strong-session-serializable", 2, "no sessions"),
        ("err.jsonl", 0, "err (as error)"),
        ("result-word.csv", 0, "result (as type)"),
        ("otherkey.csv", 254, "--map key=register"),
        ("otherkey.csv --map key=register", 0, "valid"),
        ("nemesisname.jsonl", 1, "returned 7"),
        ("okvalue-differs.edn", 255, "okvalue-differs.edn:2: expected all micro-operations"),
        ("initial0.jsonl --initial 0", 1, "read nil from key x"),
        ("info-session.jsonl --level strong-session-serializable", 1, "G0-process"),
        ("own-write.edn --level read-committed", 1, "internal"),
        ("own-write.edn --level read-uncommitted", 1, "internal"),
        ("nsfloat.csv", 1, "returned nil"),
        ("ties-events.jsonl", 0, "valid"),
        ("ties.csv", 2, "the clock is too coarse"),
        ("append-result.jsonl", 1, "each append returns the value from before the append"),
        ("put-version.jsonl", 1, "invalid: versioned-kv"),
        ("cas-not-ok.jsonl", 1, "is treated as rejected"),
        ("cas-not-ok.jsonl --rename false=info", 0, "1 with an unknown outcome)"),
        ("zero-values.jsonl --rename 0=get,1=put,2=append", 0, "valid: kv"),
        ("versioned-puts.jsonl --rename 0=get,1=put,null=ok", 0, "5 ok, 1 failed, 0 with an unknown outcome"),
        ("no-put.jsonl --rename 0=get,1=put,2=append", 0, "--rename 1=put has no effect"),
        ("revision-falls.jsonl --model revision-register", 1, "valid with --checker linearizable"),
        ("revision-falls.jsonl --model revision-register --checker linearizable", 0, "valid"),
        ("stale-set", 1, "using the set-full-linearizable checker"),
        ("stale-set --checker set-full", 0, "results.edn reports the test as invalid"),
        ("stale-set --checker set-full", 0, "allows the stale reads of 1 element"),
        ("lost-increment.edn --level serializable --initial 0", 1, "T2 and T3 both read 0 from key n"),
        ("stale-range", 1, "saw the store at revision 2"),
        ("stale-range/client-2/operations.json", 254, "check the directory stale-range"),
        ("counter-nil.edn --checker counter", 0, "valid"),
        ("counter-nil.edn", 0, "valid: counter"),
        ("kafka-tail.edn", 1, "lost-write"),
        ("wiped-register.edn --initial 0", 1, "returned nil"),
    ] {
        expect_in(&directory, &format!("check {command}"), status, text);
    }
}

#[test]
fn an_unused_field_that_looks_like_an_outcome_is_refused() {
    for (name, values, flags) in [
        ("errno", ["0", "11", "0"], "--map error=errno"),
        ("Exception", ["", "IOException", ""], "--map error=Exception"),
        ("httpStatus", ["200", "503", "200"], "--map type=httpStatus --rename 200=ok,503=info"),
        ("aborted", ["false", "true", "false"], "--map type=aborted"),
        ("acked", ["true", "", "true"], "--map type=acked --rename null=info"),
        ("landed", ["true", "false", "true"], "--map type=landed"),
        ("how", ["fine", "refused", "fine"], "--map type=how --rename fine=ok,refused=fail"),
    ] {
        let history = with_column(name, values);
        expect(&history, "", 254, &format!("the unused field {name} looks like an outcome"));
        expect(&history, &format!("--ignore {name}"), 1, &format!("fields ignored: {name}"));
        expect(&history, flags, 0, "valid");
    }
    expect(&with_column("result", ["ok", "EIO", "ok"]), "", 254, "h:3: the result field marks another write");
    expect(&with_column("result", ["ok", "EIO", "ok"]), "--rename EIO=info", 0, "valid");
    expect(&with_column("result", ["", "EIO", ""]), "", 254, "h:3: the result \"EIO\"");
    expect(&with_column("status", ["ok", "", "ok"]), "", 254, "h:3: the status field");
    expect(&with_column("status,committed", ["ok,true", "ok,false", "ok,true"]), "", 254, "committed");
}

#[test]
fn a_return_is_not_yet_a_success() {
    expect(&with_column("status", ["ok", "timeout", "ok"]).replace(",op,", ",type,"), "", 0, "valid");
    let events = "event,client,op,value,ok\ncall,1,write,1,\nreturn,1,write,1,true\ncall,1,write,2,\n\
                  return,1,write,2,false\ncall,2,read,,\nreturn,2,read,1,true\n";
    expect(events, "", 0, "(1 with an unknown outcome)");
}

#[test]
fn an_unused_field_that_looks_like_a_key_or_a_session_is_refused() {
    for name in ["account_id", "objectName", "target"] {
        expect(&with_column(name, ["x", "y", "x"]), "", 254, &format!("--map key={name}"));
    }
    let tables = with_column("key,table", ["k,a", "k,b", "k,a"]);
    expect(&tables, "", 254, "--map key=table,key=key");
    expect(&tables, "--map key=table,key=key", 0, "on 2 keys");
    let own = |index: u64, kind: &str, register: &str| {
        format!(
            "{}\n",
            json!({"index": index, "time": index, "process": 0, "type": kind, "f": "read", "reg": register})
        )
    };
    expect(
        &[own(0, "invoke", "x"), own(1, "ok", "x"), own(2, "invoke", "y"), own(3, "ok", "y")].concat(),
        "",
        254,
        "--map key=reg",
    );
    let sessions = "conn,status,ops\n1,ok,[[:w 1 1]]\n2,ok,[[:r 1 1]]\n1,ok,[[:r 1 nil]]\n";
    expect(sessions, "", 254, "--map process=conn");
    expect(sessions, "--map process=conn", 1, "G-single-process");
    let holds = verdict(sessions, &["--level", "serializable"])["holds"].to_string();
    assert!(
        holds.contains("serializable") && !holds.contains("session") && !holds.contains("causal"),
        "{holds}"
    );
    expect("op,value,start,end\nwrite,1,1,2\nread,1,3,4\n", "--checker read-your-writes", 2, "no sessions");
}

#[test]
fn harmless_fields_are_ignored_and_named() {
    let history = with_column(
        "latency_ms,server,request,retry,rc",
        ["1,a,r1,false,0", "1,b,r2,false,0", "2,a,r3,false,0"],
    ) + "nemesis,kill,,7,8,,,,,\n";
    let said = expect(&history, "", 1, "fields ignored: latency_ms, rc, request, retry, server\n");
    assert!(said.contains("read 4 records, dropped 1 (1 from the nemesis)"), "{said}");
    let input = &verdict(&history, &[])["input"];
    assert_eq!(
        (&input["records"], &input["dropped"], &input["assumed_ok"]),
        (&json!(4), &json!(1), &json!(3))
    );
    assert_eq!(
        (&input["fields_used"]["start"], &input["fields_ignored"][0]),
        (&json!("call"), &json!("latency_ms"))
    );
    expect(&with_column("key", ["x", "y", "x"]), "--key x", 0, "dropped 1 (1 on other keys)");
    let mixed = "process,f,value,call,return\n0,txn,[[:w 1 1]],1,2\n0,ping,,3,4\n0,txn,[[:r 1 1]],5,6\n";
    expect(mixed, "", 0, "dropped 1 (1 without a transaction)");
}

#[test]
fn a_read_or_a_write_outside_a_transaction_is_not_dropped_silently() {
    let mixed = |plain: &str, read: u8| {
        format!(
            "process,f,value,call,return\n0,txn,[[:w 1 1]],1,2\n0,{plain},3,4\n0,txn,[[:r 1 {read}]],5,6\n"
        )
    };
    expect(&mixed("read,7", 1), "", 2, "a read outside a transaction");
    expect(&mixed("write,7", 7), "", 2, "a write outside a transaction");
}

#[test]
fn an_outcome_inside_an_object_is_not_overlooked() {
    let history = |name: &str| {
        let write = json!({"f": "write", "value": 2, "call": 1, "return": 2, name: {"ok": false}});
        format!("{write}\n{}\n", json!({"f": "read", "value": null, "call": 3, "return": 4}))
    };
    expect(&history("meta"), "", 254, "the unused field meta");
    expect(&history("output"), "", 0, "operations: 1 ok, 0 failed, 1 with an unknown outcome");
}

#[test]
fn a_missing_row_is_an_observation_except_for_knossos() {
    let flags = "--model multi-register --initial x=0";
    expect("f,value,call,return\ntxn,[[:read :x 0]],1,2\ntxn,[[:read :x nil]],3,4\n", flags, 1, "invalid");
    let edn = "{:f :txn :value [[:read :x 0]] :call 1 :return 2} {:f :txn :value [[:read :x nil]] :call 3 :return 4}";
    expect(edn, flags, 0, "1 read of nil is treated as unknown");
    let deleted = "ops,call,return\n[[:r 1 0] [:w 1 nil] [:r 2 nil]],1,2\n[[:r 1 nil] [:append 2 1] [:w 3 1]],3,4\n[[:r 3 1]],5,6\n";
    expect(deleted, "--initial 0", 0, "valid");
}

#[test]
fn no_client_is_dropped_for_its_name() {
    for name in ["nemesis-2", "node:1", "service:0", "-1"] {
        expect(
            &format!("client,op,value,start,end\na,write,1,1,2\na,read,1,3,4\n{name},read,7,5,6\n"),
            "",
            1,
            "dropped 0",
        );
    }
}

#[test]
fn a_flag_without_an_effect_is_an_error() {
    let registers = with_column("key", ["x", "y", "x"]);
    let lists = "process,value,call,return\n0,[[:append 1 1]],1,2\n0,[[:r 1 [1]]],3,4\n";
    for (history, flags) in [
        (&*registers, "--total 3"),
        (&registers, "--checker sequential --model register"),
        (&registers, "--checker sequential --algorithm auto"),
        (&registers, "--checker set-full --initial 0"),
        (&registers, "--checker counter --initial empty"),
        (&registers, "--checker counter --check-time 1s"),
        (&registers, "--checker counter --check-memory 1GB"),
        (&registers, "--model barrier --minimal m"),
        (&registers, "--map time=when"),
        (&registers, "--plain-keys"),
        (&registers, "--coerce"),
        (lists, "--initial 0"),
        (lists, "--model rw-register"),
        (lists, "--negative-balances"),
        (lists, "--algorithm wgl"),
        (lists, "--total 3"),
        ("w(1,1,0,0)\nr(1,1,1,1)\n", "--initial 5"),
        ("w(1,1,0,0)\nr(1,1,1,1)\n", "--coerce"),
        ("w(1,1,0,0)\nr(1,1,1,1)\n", "--map process=session"),
    ] {
        expect(history, flags, 254, "has no effect");
    }
    expect(&registers, "--checker sequential --initial 0 --check-time 9s", 0, "valid");
}

#[test]
fn a_flag_that_another_history_of_the_test_may_need_gets_a_notice() {
    for flag in ["--ignore colour", "--rename store=write", "--rename busy=fail", "--nil NotFound"] {
        expect(&with_column("key", ["x", "y", "x"]), flag, 0, &format!("{flag} has no effect"));
    }
}

#[test]
fn an_unused_field_that_looks_like_an_argument_is_refused() {
    let history = with_column("key,expected_version", ["x,0", "y,7", "x,"]);
    expect(&history, "", 254, "use --ignore expected_version");
    expect(&history, "--ignore expected_version", 0, "valid");
}

#[test]
fn the_version_of_a_format_is_no_argument() {
    expect(&with_column("key,version", ["x,2", "y,2", "x,2"]), "", 0, "fields ignored: version");
}

#[test]
fn an_empty_outcome_can_be_renamed() {
    let history = r#"{"f":"write","value":1,"call":1,"return":2,"status":""}
        {"f":"read","value":1,"call":3,"return":4,"status":""}"#;
    expect(history, "", 255, "use the word null for an empty field");
    expect(history, "--rename null=ok", 0, "valid");
}

#[test]
fn results_of_writes_are_checked_or_named() {
    let history = |results: [&str; 3]| {
        let rows = (1..).zip(results).map(|(at, result)| format!("0,write,{at}0,{result},{at}0,{at}5\n"));
        format!("process,f,input,output,call,return\n{}0,read,,30,40,45\n", rows.collect::<String>())
    };
    expect(&history(["", "10", "20"]), "--model register", 0, "swap");
    expect(&history(["", "10", "10"]), "", 1, "swap");
    expect(&history(["", "10", ""]), "", 1, "swap");
    expect(&history(["1", "2", "3"]), "", 2, "use --ignore write.result");
    expect(&history(["1", "2", "3"]), "--ignore write.result", 0, "valid");
    let events = |ok: &str| {
        format!(
            "process,type,f,key,value\n0,invoke,write,x,1\n0,ok,write,{ok}\n0,invoke,read,x,\n0,ok,read,x,1\n"
        )
    };
    expect(&events("x,2"), "", 255, "h:3: expected the write of 1");
    expect(&events("y,1"), "", 255, "h:3: expected the invocation's key");
}

#[test]
fn findings_name_events_as_the_file_does() {
    let history = "process,f,value,call,return\n1,read,,30,40\n0,write,1,10,20\n";
    expect(history, "", 1, "read by process 1 (event 2)");
    let found = &verdict(history, &[])["checkers"]["linearizable"];
    assert_eq!((&found["findings"][0]["wrong"], &found["since"]["invoke_index"]), (&json!(2), &json!(3)));
    let aborted = "{:index 70 :process 0 :type :ok :value [[:r :x [1]]]}\n{:index 50 :process 1 :type :fail :value [[:append :x 1]]}\n";
    expect(aborted, "", 1, "T70 read 1 from key x, but its writer T50");
    let finding = &verdict(aborted, &[])["checkers"]["isolation"]["findings"][0];
    assert_eq!(
        (&finding["operations"], &finding["wrong"], &finding["key"]),
        (&json!([70, 50]), &json!(70), &json!("x"))
    );
}

#[test]
fn a_direct_anomaly_comes_before_a_cycle() {
    let history = "process,status,value\n0,ok,[[:append :x 1] [:append :y 1]]\n1,ok,[[:append :x 2] [:append :y 2]]\n\
                   2,fail,[[:append :z 1]]\n3,ok,[[:r :x [1 2]] [:r :y [2 1]] [:r :z [1]]]\n";
    let findings = &verdict(history, &[])["checkers"]["isolation"]["findings"];
    assert_eq!((&findings[0]["kind"], &findings[1]["kind"]), (&json!("G1a"), &json!("G0")));
}

#[test]
fn times_keep_their_digits_in_every_format() {
    let [a, b, c, d] = [1, 20, 50, 90].map(|ns| format!("1700000000.0000000{ns:02}"));
    let json = format!(
        r#"{{"f":"write","value":1,"t0":{a},"end":{b}}} {{"f":"read","value":null,"t0":{c},"end":{d}}}"#
    );
    expect(&json, "--map call=t0", 1, "returned nil");
    expect(
        &format!("{{:f :write :value 1 :call {a} :return {b}}} {{:f :read :call {c}M :return {d}}}"),
        "",
        1,
        "returned nil",
    );
}

#[test]
fn equal_times_order_only_the_operations_of_one_process() {
    let events = |reader: u8, write: &str, read: &str| {
        format!(
            "time,process,type,f,value\n4,0,invoke,{write}\n5,0,ok,{write}\n5,{reader},invoke,{read}\n6,{reader},ok,{read}\n"
        )
    };
    let directory = results();
    let seen = "7,2,invoke,txn,[[:r 1 nil]]\n8,2,ok,txn,[[:r 1 1]]\n";
    // The violation in the last line is there in any order, and both processes go on at the time 5.
    let coarse = "process,f,value,call,return\n0,write,1,0,5\n0,write,2,5,9\n1,read,,0,5\n1,read,1,5,9\n1,read,,10,11\n";
    for (history, status) in [
        (events(1, "write,1", "read,"), 0),
        (events(0, "write,1", "read,"), 1),
        (events(1, "txn,[[:w 1 1]]", "txn,[[:r 1 nil]]") + seen, 0),
        (events(0, "txn,[[:w 1 1]]", "txn,[[:r 1 nil]]") + seen, 1),
        (coarse.to_owned(), 1),
    ] {
        fs::write(directory.path().join("h"), history).unwrap();
        expect_in(directory.path(), "check h --certificate c --minimal m", status, "");
        expect_in(directory.path(), "history verify h c", status, "verified");
        if status == 1 {
            expect_in(directory.path(), "check m", 1, "invalid");
        }
    }
}

#[test]
fn deeply_nested_values_get_a_message_or_a_verdict() {
    for depth in [120, 200, 100_000] {
        let deep = "[".repeat(depth) + &"]".repeat(depth);
        let (status, text) = if depth < 128 { (1, "false") } else { (254, "nested at most 128 deep") };
        let json = format!(
            "{{\"f\":\"write\",\"value\":1,\"call\":1,\"return\":2}}\n{{\"f\":\"read\",\"value\":{deep},\"call\":3,\"return\":4}}\n"
        );
        expect(&json, "--json --html p --minimal m", status, text);
        expect(
            &format!("{{:process 0 :type :ok :value [[:r 1 {deep}]]}}"),
            "--json --html p --minimal m",
            status,
            text,
        );
        expect(&format!("f,value,call,return\nwrite,1,1,2\nread,{deep},3,4\n"), "--json", 1, "false");
    }
}

#[test]
fn an_unused_field_that_has_the_values_is_refused() {
    let stale = "client,op,payload,start,end\n1,write,1,1,2\n1,write,2,3,4\n2,read,1,5,6\n";
    expect(stale, "", 254, "use --map value=payload");
    expect(stale, "--map value=payload", 1, "overwritten");
    let correct = "client,op,value,got,start,end\n1,write,1,,1,2\n2,read,,1,3,4\n";
    let returned = r#"[{"op":"write","arg":1,"t0":1,"t1":2,"success":true},{"op":"read","ret":1,"t0":3,"t1":4,"success":true}]"#;
    expect(returned, "--map call=t0,return=t1", 254, "use --map output=ret");
    expect(&correct.replace("got", "answered_with"), "", 254, "use --map output=answered_with");
}

#[test]
fn a_nested_key_and_the_result_of_a_cas_are_not_ignored() {
    let record = |op: &str, value: Value, start: u64, name: &str, more: Value| {
        json!({"client": 0, "op": op, "value": value, "start": start, "end": start + 1, "status": "ok", name: more}).to_string()
    };
    let nested = [("write", 0, "a"), ("read", 2, "b")]
        .map(|(op, start, key)| record(op, json!(1), start, "meta", json!({"key": key})));
    expect(&nested.join("\n"), "", 254, "the unused field meta looks like a key");
    expect(&record("cas", json!([null, 1]), 0, "swapped", json!(false)), "", 254, "the unused field swapped");
}

#[test]
fn the_terminal_and_the_page_cite_the_lines_and_names_of_the_file() {
    let directory = results();
    let history =
        "client,op,value,start,end\ncarol,read,1,104.5,105\nbob,write,2,102.5,103\nalice,write,1,100.5,101\n";
    fs::write(directory.path().join("h"), history).unwrap();
    let said = expect_in(
        directory.path(),
        "check h --html page",
        1,
        "read 1 by process carol, event 2, from 4.000000 s",
    );
    let page = fs::read_to_string(directory.path().join("page")).unwrap();
    for text in [&said, &page] {
        for cited in [
            "read by process carol (event 2)",
            "by process carol, event 2",
            "write 2 by process bob",
            "are relative to the earliest timestamp in the file, 100.5",
        ] {
            assert!(text.contains(cited), "{cited}: {text}");
        }
        assert!((0..3).all(|number| !text.contains(&format!("process {number}"))), "{text}");
    }
    assert!(page.contains(r#"<td>process alice</td><td>–</td><td class="number">4</td>"#), "{page}");
}

#[test]
fn an_ignored_field_that_looks_like_the_time_is_refused_if_it_would_change_the_order() {
    let directory = results();
    let header = "process,type,f,value,wallclock";
    let records = "0,invoke,write,1,30\n0,ok,write,1,40\n1,invoke,read,,10\n1,ok,read,,20";
    std::fs::write(directory.path().join("f.csv"), format!("{header}\n{records}\n")).unwrap();
    expect_in(directory.path(), "check f.csv", 254, "--map time=wallclock");
    expect_in(directory.path(), "check f.csv --map time=wallclock", 0, "valid");
    expect_in(directory.path(), "check f.csv --ignore wallclock", 1, "the file has no timestamps");
}
