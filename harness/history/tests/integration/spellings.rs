//! Keys, values and processes that a file writes differently are never merged.

use ordalia_history::{ImportOptions, ReadError, coerce};
use serde_json::json;

use crate::tables::{read, read_with};

const CSV: (&str, &str) = ("process,type,f,key,value\n", "0,invoke,write,@,@\n");
const JSON: (&str, &str) =
    ("", "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"key\":@,\"value\":@}\n");
const OWN_JSON: (&str, &str) = (
    "",
    "{\"index\":0,\"time\":0,\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"key\":@,\"value\":@}\n",
);
const EDN: (&str, &str) = ("", "{:process 0, :type :invoke, :f :write, :key @, :value @}\n");
const JEPSEN: (&str, &str) = ("", "0\t:invoke\t:write\t@\n");

/// A file with one invocation for each of the spellings.
fn file((header, record): (&str, &str), spellings: [&str; 2]) -> String {
    header.to_owned() + &spellings.map(|spelling| record.replace('@', spelling)).concat()
}

#[track_caller]
fn assert_distinct(format: (&str, &str), spellings: [&str; 2]) {
    let text = file(format, spellings);
    let events = read(&text).unwrap().events;
    assert_ne!(events[0].value, events[1].value, "{text}");
    assert!(events[0].key.is_none() || events[0].key != events[1].key, "{text}");
}

#[test]
fn numbers_keep_their_digits_in_every_format() {
    for format in [CSV, JSON, OWN_JSON, EDN, JEPSEN] {
        for spellings in [
            ["1.1", "1.10"],
            ["[1.1]", "[1.10]"],
            ["1.0", "1.00"],
            ["1e3", "10e2"],
            ["0.0", "-0.0"],
            ["0.1", "0.10000000000000001"],
            ["9007199254740992.0", "9007199254740993.0"],
        ] {
            assert_distinct(format, spellings);
        }
        assert_eq!(read(&file(format, ["1.5", "2"])).unwrap().events[0].value, json!(1.5));
    }
}

#[test]
fn a_text_without_quotes_is_read_whole() {
    for spellings in
        [["a", "a "], ["a", " a"], ["[1] a", "[1] b"], ["[18446744073709551616]", "[18446744073709551617]"]]
    {
        assert_distinct(CSV, spellings);
    }
    for spellings in [["1 apple", "1 pear"], ["a,b", "a,c"], ["a;b", "a;c"]] {
        assert_distinct(JEPSEN, spellings);
    }
}

#[test]
fn a_process_keeps_its_leading_zeros() {
    let events = read("process,type,f\n1,invoke,read\n01,invoke,read\n").unwrap().events;
    assert_ne!(events[0].process, events[1].process);
}

#[test]
fn two_spellings_of_one_value_are_refused_until_they_are_coerced() {
    let lost_write = "f,value,call,return\nwrite,NULL,1,2\nread,,3,4\n".to_owned();
    let long = "a".repeat(1_000);
    let many_values = String::from_iter((0..40_000).map(|number| EDN.1.replace('@', &format!(":v{number}"))));
    let coercing = ImportOptions { coerce: true, ..ImportOptions::default() };
    for text in [
        file(CSV, ["None", "NULL"]),
        file(CSV, ["true", "TRUE"]),
        file(CSV, ["a", "\"\"\"a\"\"\""]),
        file(JSON, ["1.10", "\"1.10\""]),
        file(EDN, [":a", "\"a\""]),
        file(EDN, ["[0 a]", "[0 :a]"]),
        file(EDN, ["1/2", "\"1/2\""]),
        file(EDN, ["#uuid \"a\"", "\"a\""]),
        file(EDN, [&format!(":{long}"), &format!("\"{long}\"")]),
        many_values + &file(EDN, [":a", "\"a\""]),
        lost_write,
    ] {
        let error = read(&text).unwrap_err();
        assert!(
            matches!(error, ReadError::Ambiguous { .. }) && error.to_string().contains("--coerce"),
            "{error}"
        );
        assert_eq!(read_with(&text, &coercing).unwrap().reading.idle, []);
    }
}

#[test]
fn a_name_or_an_empty_cell_is_no_spelling_of_a_value() {
    read(&file(EDN, ["[[:r \"r\" nil]]", "{:a \"a\"}"])).unwrap();
    read(&(file(EDN, ["\"n1\"", "1"]) + "{:process :nemesis, :type :info, :f :kill, :value :n1}")).unwrap();
    read("process,type,f,value\n0,invoke,read,\n0,ok,read,None\n0,invoke,read,\n0,info,read,\n").unwrap();
}

#[test]
fn coercion_compares_numbers_by_value_but_does_not_round() {
    let mut values =
        json!(["1.50", "812.00", "1e3", "-0.0", "0.10000000000000001", "1e-999", "007", "1.2.3"]);
    assert!(coerce(&mut values));
    assert_eq!(values, json!([1.5, 812, 1000, 0, "0.10000000000000001", "1e-999", "007", "1.2.3"]));
}
