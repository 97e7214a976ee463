//! `ordalia check --certificate --minimal`, and `ordalia history verify`.

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;

use crate::support;
use crate::support::{json, ordalia_with, results, status, stderr_of};
use crate::transactions::Case;

/// A history of sequential writes and reads: `w1 r1` writes 1 and then reads it.
fn history(words: &str) -> String {
    let mut text = String::new();
    for (at, word) in words.split_whitespace().enumerate() {
        let (f, value) = if word.starts_with('w') { ("write", word) } else { ("read", word) };
        let value = value.trim_start_matches(['w', 'r']);
        for (index, kind) in [(2 * at, "invoke"), (2 * at + 1, "ok")] {
            text += &format!(
                "{{\"index\":{index},\"time\":{index},\"process\":{at},\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"k\",\"value\":{value}}}\n"
            );
        }
    }
    text
}

struct Files {
    _directory: TempDir,
    history: PathBuf,
    certificate: PathBuf,
    minimal: PathBuf,
}

/// Checks a history and requests both files. Returns the exit status and the standard error.
fn checked(text: &str) -> (Files, i32, String) {
    checked_with(text, &[])
}

fn checked_with(text: &str, more: &[&str]) -> (Files, i32, String) {
    let directory = results();
    let at = |name: &str| directory.path().join(name);
    let files = Files {
        history: at("history.jsonl"),
        certificate: at("certificate.json"),
        minimal: at("minimal.jsonl"),
        _directory: directory,
    };
    fs::write(&files.history, text).unwrap();
    let paths = [&files.history, &files.certificate, &files.minimal].map(|path| path.to_str().unwrap());
    let args = ["check", paths[0], "--model", "register", "--certificate", paths[1], "--minimal", paths[2]];
    let output = ordalia_with(&[&args, more].concat());
    (files, status(&output), stderr_of(&output))
}

/// Verifies the certificate. Returns the exit status and the whole output.
fn verified(files: &Files) -> (i32, String) {
    verified_with(files, &[])
}

fn verified_with(files: &Files, more: &[&str]) -> (i32, String) {
    let paths = [&files.history, &files.certificate].map(|path| path.to_str().unwrap());
    let output = ordalia_with(&[&["history", "verify", paths[0], paths[1]], more].concat());
    (status(&output), String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output))
}

#[test]
fn the_certificate_of_a_valid_history_holds_only_for_it() {
    let (files, status, said) = checked(&history("w1 r1 w2 r2"));
    assert_eq!(status, 0, "{said}");
    assert!(said.contains("minimal.jsonl was not written") && !files.minimal.exists(), "{said}");
    let (status, text) = verified(&files);
    let proved = "verified: the history is linearizable as a register with the initial value null\n";
    assert!(status == 0 && text.starts_with(proved), "{text}");
    let honest = fs::read_to_string(&files.certificate).unwrap();
    fs::write(&files.certificate, honest.replace("[0,2,4,6]", "[0,4,2,6]")).unwrap();
    let (status, text) = verified(&files);
    assert!(status == 255 && text.contains("entry 2 of the order (event 2)"), "{text}");
    fs::write(&files.certificate, honest).unwrap();
    fs::write(&files.history, history("w1 r1 w2 r2 r2")).unwrap();
    let (status, text) = verified(&files);
    assert!(status == 255 && text.contains("a different history: expected 4 operations"), "{text}");
}

#[test]
fn a_violation_has_a_minimal_history_and_a_certificate() {
    let (files, status, said) = checked(&history("w1 r1 w2 r2 w3 r3 w4 r4 r2 r4 w5 r5"));
    assert_eq!(status, 1, "{said}");
    let (status, text) = verified(&files);
    let proved = "verified: the history is not linearizable as a register with the initial value null\n";
    assert!(status == 1 && text.starts_with(proved), "{text}");
    let kept = &json(&files.certificate)["violation"]["operations"];
    assert_eq!(*kept, serde_json::json!([4, 12, 16]));
    let lines = fs::read_to_string(&files.minimal).unwrap();
    assert_eq!(lines.lines().count(), 7, "{lines}");
    let output = ordalia_with(&["check", files.minimal.to_str().unwrap(), "--model", "register"]);
    assert_eq!(support::status(&output), 1);
    let edn = files.minimal.with_extension("edn");
    let paths = [files.history.to_str().unwrap(), edn.to_str().unwrap()];
    ordalia_with(&["check", paths[0], "--model", "register", "--minimal", paths[1]]);
    assert_eq!(support::status(&ordalia_with(&["check", paths[1], "--model", "register"])), 1);
    let fewer = fs::read_to_string(&files.certificate).unwrap().replace("[4,12,16]", "[4,16]");
    fs::write(&files.certificate, fewer).unwrap();
    let (status, text) = verified(&files);
    assert!(status == 255 && text.contains("the 2 operations can be ordered"), "{text}");
}

#[test]
fn the_caller_chooses_what_is_to_be_proved() {
    // Nobody wrote the 5, so this history is legal only for registers that hold it at first.
    let (files, status, said) = checked_with(&history("r5 w1 r1"), &["--initial", "5"]);
    assert_eq!(status, 0, "{said}");
    let refused = |more: &[&str], words: &str| {
        let (status, text) = verified_with(&files, more);
        assert!(status == 255 && text.contains(words), "{more:?}: {text}");
    };
    let register = "expected a proof for a register with the initial value";
    refused(&[], &format!("{register} null, found one for a register with the initial value 5"));
    refused(&["--initial", "6"], &format!("{register} 6, found one for a register with the initial value 5"));
    refused(
        &["--initial", "5", "--model", "cas-register"],
        "for a cas-register with the initial value 5, found",
    );
    let (status, text) = verified_with(&files, &["--initial", "5"]);
    let proved = "verified: the history is linearizable as a register with the initial value 5\n";
    assert!(status == 0 && text.starts_with(proved), "{text}");
    let forged = fs::read_to_string(&files.certificate).unwrap().replace("\"initial\":5", "\"initial\":null");
    fs::write(&files.certificate, forged).unwrap();
    refused(&[], "is not legal when the register was nil");
    assert_eq!(verified_with(&files, &["--initial", "{"]).0, 254);
}

#[test]
fn wrong_certificates_are_errors() {
    let (files, ..) = checked(&history("w1 r1"));
    for (text, words) in [
        ("{", "certificate.json: line 1: expected a certificate"),
        ("{\"ordalia_certificate\": 7}", "expected certificate version 1, found version 7"),
        ("[]", "expected a certificate"),
    ] {
        fs::write(&files.certificate, text).unwrap();
        let (status, text) = verified(&files);
        assert!(status == 255 && text.contains(words), "{text}");
    }
    fs::remove_file(&files.certificate).unwrap();
    let (status, text) = verified(&files);
    assert!(status == 254 && text.contains("certificate.json"), "{text}");
    assert_eq!(support::status(&ordalia_with(&["history", "verify"])), 254);
}

#[test]
fn the_flags_of_the_check_are_asked_for() {
    let case =
        Case::new("start,end,commit_ts,ops\n1,5,10,[[:w 1 1]]\n1,5,20,[[:w 1 2]]\n6,7,30,[[:r 1 1]]\n");
    case.expect("check h --map commit=commit_ts --certificate c", 1, "invalid");
    case.expect("history verify h c", 255, "used input flags");
    case.expect("history verify h c --map commit=commit_ts", 1, "verified");
    let case = Case::of_operations(r#"0 write 1 1; 0 read null "1""#);
    case.expect("check h --coerce --certificate c", 0, "valid");
    case.expect("history verify h c", 255, "used input flags");
    let case = Case::of_operations("0 enqueue 1 1; 0 dequeue null 1");
    case.expect("check h --model fifo-queue --certificate c", 0, "valid");
    assert!(
        !case.expect("history verify h c", 254, "the certificate is for fifo-queue").contains("--checker")
    );
}
