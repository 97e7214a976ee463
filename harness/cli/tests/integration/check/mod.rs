//! `ordalia check`.

mod arguments;
mod clocks;
mod files;
mod forms;
mod guesses;
mod jepsen;
mod logs;
mod packed;
mod porcupine;
mod results;
mod revisions;
mod wording;

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use ordalia_checker::linearizable::MODELS;
use ordalia_tiers::second_tier;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::{ordalia, ordalia_with, results, status, stderr_of};

/// A history of sequential operations: key, name, value of the invocation, value of the completion.
fn history(operations: &[(&str, &str, &str, &str)]) -> (TempDir, PathBuf) {
    let mut lines = String::new();
    for (at, (key, f, input, output)) in operations.iter().enumerate() {
        for (index, kind, value) in [(2 * at, "invoke", input), (2 * at + 1, "ok", output)] {
            let time = 1000 * index;
            let key = if key.is_empty() { String::new() } else { format!("\"key\":\"{key}\",") };
            lines += &format!(
                "{{\"index\":{index},\"time\":{time},\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",{key}\"value\":{value}}}\n"
            );
        }
    }
    let directory = results();
    let path = directory.path().join("history.jsonl");
    fs::write(&path, lines).unwrap();
    (directory, path)
}

/// Exit status, standard output and standard error.
fn check(path: &std::path::Path, args: &[&str]) -> (i32, String, String) {
    let output = ordalia_with(&[&["check", path.to_str().unwrap()], args].concat());
    (status(&output), String::from_utf8_lossy(&output.stdout).into_owned(), stderr_of(&output))
}

/// Key b has a stale read.
const STALE: [(&str, &str, &str, &str); 6] = [
    ("a", "write", "1", "1"),
    ("b", "write", "1", "1"),
    ("b", "write", "2", "2"),
    ("a", "read", "null", "1"),
    ("b", "read", "null", "1"),
    ("b", "read", "null", "2"),
];

#[test]
fn a_violation_is_explained_as_text_and_as_json() {
    let (_directory, path) = history(&STALE);
    let (status, stdout, stderr) = check(&path, &[]);
    assert_eq!(status, 1, "{stdout}{stderr}");
    for part in [
        "invalid: register, 6 operations on 2 keys",
        "key b: read by process 0 (events 8–9) returned 1, but the value 1 had been overwritten by write 2",
        "expected     read 2",
        "state        2, since write 2 by process 0 (events 4–5)",
        "--html FILE writes a visualization",
    ] {
        assert!(stdout.contains(part), "expected {part:?} in: {stdout}");
    }
    assert!(stderr.contains("using the register model"), "{stderr}");
    let (status, json, _) = check(&path, &["--json"]);
    let verdict: Value = serde_json::from_str(&json).unwrap();
    let found = &verdict["checkers"]["linearizable"];
    assert_eq!((status, &verdict["valid"]), (1, &Value::Bool(false)));
    assert_eq!(found["legal"][0], "read 2");
    assert_eq!(found["since"]["invoke_index"], 4);
    assert_eq!(found["operation"]["invoke_index"], 8);
}

#[test]
fn an_error_in_a_history_names_the_line() {
    let (directory, path) = history(&STALE);
    let lines = fs::read_to_string(&path).unwrap();
    let twice = lines.lines().next().unwrap();
    // Two empty lines, and then the invocation of line 1 again, although it is pending.
    fs::write(&path, format!("{twice}\n\n\n{}\n", twice.replace("\"index\":0", "\"index\":1"))).unwrap();
    let (status, _, stderr) = check(&path, &[]);
    assert!(status == 255 && stderr.contains("history.jsonl:4: event 1: "), "{status}: {stderr}");
    let certificate = directory.path().join("proof.json");
    fs::write(&path, &lines).unwrap();
    check(&path, &["--certificate", certificate.to_str().unwrap()]);
    fs::write(&path, format!("{twice}\n{}\n", twice.replace("\"index\":0", "\"index\":1"))).unwrap();
    let verified =
        ordalia_with(&["history", "verify", path.to_str().unwrap(), certificate.to_str().unwrap()]);
    assert!(stderr_of(&verified).contains("history.jsonl:2: event 1: "), "{}", stderr_of(&verified));
}

#[test]
fn only_the_checker_for_linearizability_writes_proofs() {
    let (_directory, path) = history(&STALE);
    let (status, stdout, stderr) = check(&path, &["--checker", "read-your-writes"]);
    assert_eq!(status, 1, "{stdout}{stderr}");
    assert!(!stdout.contains("--html") && !stdout.contains("--minimal"), "{stdout}");
    for flag in ["--minimal", "--certificate"] {
        let (status, _, stderr) =
            check(&path, &["--checker", "read-your-writes", flag, "/no/such/directory/file"]);
        let expected = format!("{flag} has no effect: it requires the linearizable or isolation checker");
        assert!(status == 254 && stderr.contains(&expected), "{status}: {stderr}");
    }
    let (status, stdout, _) = check(&path, &["--checker", "read-your-writes,linearizable"]);
    assert!(status == 1 && stdout.matches("--html FILE writes a visualization").count() == 1, "{stdout}");
}

#[second_tier]
#[test]
fn the_list_of_checkers_says_which_ones_check_accepts() {
    let listed = String::from_utf8(ordalia_with(&["list", "checkers"]).stdout).unwrap();
    assert!(listed.starts_with("linearizable ") && listed.contains("\nstats "), "{listed}");
    for line in listed.lines() {
        // Names are checked before the file is read, which fails with another message.
        let name = line.split(' ').next().unwrap();
        let output = ordalia_with(&["check", "/no/such/file", "--checker", name]);
        assert_eq!(
            stderr_of(&output).contains("No such file"),
            !line.contains(" live runs only: "),
            "{line}: {}",
            stderr_of(&output)
        );
    }
    assert!(!listed.contains("former"), "{listed}");
}

#[second_tier]
#[test]
fn an_interrupted_check_is_unknown() {
    // Forty concurrent appends, and a read that no order of them explains.
    let directory = results();
    let path = directory.path().join("history.jsonl");
    let event = |index: usize, process: usize, kind: &str, f: &str, value: Value| {
        let event = serde_json::json!({"index": index, "time": index, "process": process, "type": kind, "f": f,
            "value": value});
        format!("{event}\n")
    };
    let clients = 0..40;
    let begin = clients.clone().map(|at| event(at, at, "invoke", "append", format!("{at} ").into()));
    let end = clients.map(|at| event(40 + at, at, "ok", "append", format!("{at} ").into()));
    let read = [event(80, 0, "invoke", "get", Value::Null), event(81, 0, "ok", "get", "?".into())];
    fs::write(&path, begin.chain(end).chain(read).collect::<String>()).unwrap();
    let args = ["--algorithm", "wgl", "--check-memory", "1000GB", "--check-time", "1h", "--plain"];
    let mut command = ordalia();
    command.arg("check").arg(&path).args(args).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut running = command.spawn().unwrap();
    let mut stderr = BufReader::new(running.stderr.take().unwrap());
    let mut line = String::new();
    while !line.contains("checking:") {
        line.clear();
        assert!(stderr.read_line(&mut line).unwrap() > 0, "it ended by itself");
    }
    let id = running.id().to_string();
    assert!(Command::new("kill").args(["-INT", &id]).status().unwrap().success());
    let output = running.wait_with_output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(status(&output), 2, "{stdout}");
    assert!(stdout.contains("undecided: the check was interrupted after "), "{stdout}");
}

#[test]
fn a_single_key_can_be_checked() {
    let (_directory, path) = history(&STALE);
    assert_eq!(check(&path, &["--key", "a"]).0, 0);
    assert_eq!(check(&path, &["--key", "b"]).0, 1);
    assert_eq!(check(&path, &["--key", "\"a\"", "--key", "b"]).0, 1);
    let (status, _, stderr) = check(&path, &["--key", "z"]);
    assert!(status == 254 && stderr.contains("no key \"z\"; its keys are a, b"), "{status}: {stderr}");
    let (_directory, single) = history(&[("", "write", "1", "1")]);
    let (status, _, stderr) = check(&single, &["--key", "a"]);
    assert!(status == 254 && stderr.contains("single object"), "{status}: {stderr}");
}

#[test]
fn models_that_fit_are_suggested() {
    let (_directory, path) = history(&[("", "write", "1", "1"), ("", "cas", "[1,2]", "[1,2]")]);
    assert_eq!(check(&path, &[]).0, 0);
    let (status, stdout, _) = check(&path, &["--model", "register"]);
    assert_eq!(status, 2, "{stdout}");
    assert!(stdout.contains("event 2: the register model expected read or write"), "{stdout}");
    assert!(stdout.contains("try --model cas-register"), "{stdout}");
    let (_directory, path) = history(&[("", "write", "1", "1"), ("", "explode", "1", "1")]);
    let (status, _, stderr) = check(&path, &[]);
    assert!(status == 254 && stderr.contains("no model supports the operations explode, write"), "{stderr}");
    let (status, stdout, _) = check(&path, &["--model", "register"]);
    assert!(status == 2 && stdout.contains("no other model supports"), "{status}: {stdout}");
    let (_directory, queue) = history(&[("", "enqueue", "1", "1"), ("", "dequeue", "null", "1")]);
    let (status, _, stderr) = check(&queue, &[]);
    assert!(status == 254 && stderr.contains("fifo-queue or unordered-queue"), "{status}: {stderr}");
}

#[test]
fn an_unsupported_operation_is_unknown_in_every_model() {
    let (_directory, path) = history(&[("", "explode", "1", "1")]);
    for model in MODELS {
        let (status, stdout, stderr) = check(&path, &["--model", model.name]);
        assert_eq!(status, 2, "{}: {stdout}{stderr}", model.name);
        let reason = format!("event 0: the {} model expected ", model.name);
        assert!(stdout.contains(&reason) && stdout.contains("\"explode\""), "{reason}: {stdout}");
    }
}

#[test]
fn a_check_beyond_its_limits_is_unknown_and_has_hints() {
    let (_directory, path) = history(&STALE);
    let (status, stdout, _) = check(&path, &["--algorithm", "wgl", "--check-memory", "1B"]);
    assert_eq!(status, 2, "{stdout}");
    for part in
        ["unknown", "the memory limit of 1 bytes", "higher --check-memory", "--algorithm auto", "--key KEY"]
    {
        assert!(stdout.contains(part), "expected {part:?} in: {stdout}");
    }
    let (status, _, stderr) = check(&path, &["--algorithm", "magic"]);
    assert!(status == 254 && stderr.contains("wgl"), "{status}: {stderr}");
}

#[test]
fn the_page_is_written_or_an_error_is_reported() {
    let (directory, path) = history(&STALE);
    let page = directory.path().join("view.html");
    let (status, stdout, _) = check(&path, &["--html", page.to_str().unwrap()]);
    assert!(status == 1 && stdout.contains("page written to"), "{stdout}");
    let html = fs::read_to_string(&page).unwrap();
    assert!(html.contains("had been overwritten by write 2") && html.contains("id=\"timeline\""));
    let (status, _, stderr) = check(&path, &["--html", "/no/such/directory/x.html"]);
    assert!(status == 254 && stderr.contains("cannot write /no/such/directory/x.html"), "{status}: {stderr}");
}
