//! `ordalia history convert`.

use std::fs;

use crate::support::{ordalia_with, results, status, stderr_of};

const HISTORY: &str = r#"{"index":0,"time":7,"process":0,"type":"invoke","f":"txn","value":[["append",1,2]],"node":"n1"}
{"index":1,"time":8,"process":1,"type":"invoke","f":"cas","key":"k","value":[1,2]}
{"index":2,"time":9,"process":1,"type":"fail","f":"cas","key":"k","value":[1,2],"error":["precondition-failed","was 3"]}
"#;

#[test]
fn a_history_survives_a_round_trip() {
    let directory = results();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    fs::write(path("a.jsonl"), HISTORY).unwrap();
    for (from, to) in [("a.jsonl", "b.edn.zst"), ("b.edn.zst", "c.edn.gz"), ("c.edn.gz", "d.jsonl")] {
        let output = ordalia_with(&["history", "convert", &path(from), &path(to)]);
        assert_eq!(status(&output), 0, "{from} to {to}: {}", stderr_of(&output));
    }
    assert_eq!(fs::read_to_string(path("d.jsonl")).unwrap(), HISTORY);
    let output = ordalia_with(&["history", "convert", &path("b.edn.zst"), "-", "--to", "edn"]);
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(
        text.starts_with("{:index 0, :time 7, :process 0, :type :invoke, :f :txn, :value [[:append 1 2]]")
    );
}

#[test]
fn a_change_of_meaning_is_reported() {
    let directory = results();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let edn =
        "{:process 0, :type :invoke, :f :read, :value nil}\n{:process 0, :type :ok, :f :read, :value nil}\n";
    fs::write(path("a.edn"), edn).unwrap();
    for (from, to, warned) in
        [("a.edn", "b.jsonl", true), ("a.edn", "c.edn", false), ("b.jsonl", "d.jsonl", false)]
    {
        let output = ordalia_with(&["history", "convert", &path(from), &path(to)]);
        let stderr = stderr_of(&output);
        assert_eq!(status(&output), 0, "{stderr}");
        assert_eq!(stderr.contains("1 read of nil written as null"), warned, "{from} to {to}: {stderr}");
    }
    // The warning is true.
    let verdict =
        |name: &str| status(&ordalia_with(&["check", &path(name), "--model", "register", "--initial", "0"]));
    assert_eq!((verdict("a.edn"), verdict("b.jsonl")), (2, 1));
}

#[test]
fn an_unknown_output_format_is_reported_before_anything_is_written() {
    let directory = results();
    let path = directory.path().join("history.txt");
    let output = ordalia_with(&["history", "convert", "/no/such/file", path.to_str().unwrap()]);
    assert_eq!(status(&output), 254, "{}", stderr_of(&output));
    assert!(stderr_of(&output).contains("a file name ending in .jsonl or .edn"));
    let output =
        ordalia_with(&["history", "convert", "/no/such/file", path.to_str().unwrap(), "--to", "edn"]);
    assert_eq!(status(&output), 254, "{}", stderr_of(&output));
    assert!(stderr_of(&output).contains("/no/such/file"));
    assert!(!path.exists());
}
