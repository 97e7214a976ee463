//! Compares our verdicts on histories of other tools with the verdicts of these tools.
//!
//! The histories belong to other projects and are not in this repository. The environment variable ORDALIA_CORPUS
//! names their directory. Its table `verdicts.tsv` has the file, format, model, initial value and verdict of each history.
//! The tests of the program itself use small histories of our own.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ordalia_checker::certificate::VerifiedVerdict;
use ordalia_checker::linearizable::{ALGORITHMS, LinearizabilityChecker};
use ordalia_checker::{Budget, Certificate, History, Verdict, initial_value, linearizability_checker};
use ordalia_history::{Format, Value, read, read_auto};

use ordalia_tiers::needs_variable;

use crate::support;
use crate::support::{ordalia_with, results, status, stderr_of};

/// The limits for one history.
const BUDGET: Budget = Budget { time: Duration::from_secs(60), memory_bytes: 1 << 30 };

/// Files for which an unknown verdict is accepted, because the checker is too slow for them. A wrong verdict still
/// fails.
const TOO_SLOW: [&str; 0] = [];

/// The models in the table that are not supported yet. Their rows are skipped.
const UNSUPPORTED: [&str; 1] = ["list-append"];

/// One row of the table.
struct Row<'a> {
    file: &'a str,
    format: &'a str,
    model: &'a str,
    initial: &'a str,
    verdict: &'a str,
}

impl<'a> Row<'a> {
    fn parse(line: &'a str) -> Self {
        match line.split('\t').collect::<Vec<_>>()[..] {
            [file, format, model, initial, verdict] => Self { file, format, model, initial, verdict },
            _ => panic!("expected five columns in verdicts.tsv, found {line:?}"),
        }
    }

    fn format(&self) -> Format {
        match self.format {
            "jsonl" => Format::Jsonl,
            "edn" => Format::Edn,
            "porcupine" => Format::Porcupine,
            other => panic!("{}: no format {other:?} is known", self.file),
        }
    }

    /// The checker of the model with this algorithm; `None` if the model is not supported.
    fn checker_with(&self, algorithm: &str) -> Option<Box<dyn LinearizabilityChecker>> {
        if UNSUPPORTED.contains(&self.model) {
            return None;
        }
        Some(linearizability_checker(self.model, Some(&self.initial()), algorithm).unwrap())
    }

    /// The same with the default algorithm.
    fn checker(&self) -> Option<Box<dyn LinearizabilityChecker>> {
        self.checker_with("auto")
    }

    fn initial(&self) -> Value {
        match self.initial {
            "-" => Value::Null,
            text => initial_value(text).unwrap_or_else(|error| panic!("{}: {error}", self.file)),
        }
    }

    fn expected(&self) -> Verdict {
        match self.verdict {
            "valid" => Verdict::Valid,
            "invalid" => Verdict::Invalid,
            other => panic!("{}: no verdict {other:?} is known", self.file),
        }
    }
}

/// Whether an unknown verdict is accepted for this row.
fn may_be_unknown(row: &Row<'_>, verdict: Verdict) -> bool {
    verdict == Verdict::Unknown && TOO_SLOW.contains(&row.file)
}

/// The directory of the histories.
fn corpus() -> PathBuf {
    std::env::var_os("ORDALIA_CORPUS").expect("ORDALIA_CORPUS must name the corpus").into()
}

/// Calls a function for each row of the table.
fn for_each_row(mut judge: impl FnMut(&Path, &Row<'_>)) {
    let table = corpus().join("verdicts.tsv");
    let table = fs::read_to_string(&table).unwrap_or_else(|error| panic!("{}: {error}", table.display()));
    for line in table.lines().skip(1).filter(|line| !line.trim().is_empty()) {
        let row = Row::parse(line);
        judge(&corpus().join(row.file), &row);
    }
}

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn the_format_of_recorded_histories_is_detected() {
    for_each_row(|path, row| {
        let named = read(path, row.format()).unwrap_or_else(|error| panic!("{error}"));
        let detected = read_auto(path).unwrap_or_else(|error| panic!("{error}"));
        assert!(!named.events.is_empty(), "{}: no events", row.file);
        assert!(named.events == detected.events, "{}: the events differ if the format is detected", row.file);
        History::new(named.events).unwrap_or_else(|error| panic!("{}: {error}", row.file));
    });
}

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn recorded_histories_have_the_expected_verdicts() {
    let mut checked = Vec::new();
    let mut wrong = Vec::new();
    for_each_row(|path, row| {
        let mut recorded = read(path, row.format()).unwrap();
        recorded.forget_unknown_reads(&row.initial());
        let history = History::new(recorded.events).unwrap();
        for (algorithm, _) in ALGORITHMS {
            let Some(checker) = row.checker_with(algorithm) else { return };
            let begun = Instant::now();
            let judgement = checker.check(&history, &BUDGET);
            let name = format!("{} with {algorithm}", row.file);
            if judgement.valid != row.expected() && !may_be_unknown(row, judgement.valid) {
                let found = judgement.valid;
                wrong.push(format!("{name}: {found}, not {}: {:?}", row.verdict, judgement.reasons()));
            }
            checked.push((begun.elapsed(), name));
        }
    });
    assert!(!checked.is_empty(), "the corpus has no history of a supported model");
    checked.sort_by(|left, right| right.cmp(left));
    let mut out = io::stderr();
    writeln!(out, "{} verdicts, {} of them wrong; the slowest:", checked.len(), wrong.len()).unwrap();
    for (elapsed, file) in checked.iter().take(5) {
        writeln!(out, "  {:>9.1} ms  {file}", elapsed.as_secs_f64() * 1e3).unwrap();
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn the_certificates_of_recorded_histories_are_correct() {
    let mut summary = String::new();
    let mut failures = Vec::new();
    for_each_row(|path, row| {
        let Some(checker) = row.checker() else { return };
        let mut recorded = read(path, row.format()).unwrap();
        recorded.forget_unknown_reads(&row.initial());
        let history = History::new(recorded.events).unwrap();
        let found = checker.examine(&history, &BUDGET, &Arc::default());
        let begun = Instant::now();
        let failing = found.first_failure(&history);
        let shrunk = failing.and_then(|key| checker.shrink(&history, key, &BUDGET));
        let shrinking = begun.elapsed();
        let begun = Instant::now();
        let core = shrunk.as_ref().map(|shrunk| &shrunk.proof);
        let certificate = Certificate::new(row.model, Some(&row.initial()), &history, &found, core);
        let proved = certificate.map_err(|error| error.to_string()).and_then(|certificate| {
            checker.verify(&history, &certificate).map_err(|error| error.to_string())
        });
        match proved {
            Ok(VerifiedVerdict::Valid { .. }) if row.verdict == "valid" => {}
            Ok(VerifiedVerdict::Invalid { .. }) if row.verdict == "invalid" => {}
            other => failures.push(format!("{}: {other:?}", row.file)),
        }
        if let Some(shrunk) = shrunk {
            let events = shrunk.shown().events(&history.operations);
            let alone = History::new(events).unwrap();
            assert_eq!(checker.check(&alone, &BUDGET).valid, Verdict::Invalid, "{}", row.file);
            let proof = shrunk.proof.operations.len();
            let shown = shrunk.shown().operations.len();
            let all = history.operations.len();
            summary += &format!(
                "  {}: {all} operations, {proof} in the proof, {shown} shown; shrunk in {shrinking:.1?}, verified in {:.1?}\n",
                row.file,
                begun.elapsed()
            );
        }
    });
    io::stderr().write_all(summary.as_bytes()).unwrap();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Histories from public bug reports, in the directory `wild` of the corpus: the beginning of a file's name, the flags,
/// the exit status, and what the verdict says.
const WILD: &[(&str, &[&str], i32, &str)] = &[
    ("01_", &["--model", "register"], 1, "no operation ever wrote 7"),
    ("03_", &["--model", "counter"], 1, "returned 10"),
    ("04a_", &["--model", "multi-register", "--initial", r#"{"1":2}"#], 0, "valid: multi-register"),
    ("04b_", &["--model", "multi-register"], 0, "valid: multi-register"),
    (
        "15_",
        &["--model", "cas-register", "--check-time", "5s", "--check-memory", "16MB"],
        1,
        "no operation ever wrote",
    ),
    ("05_", &["--model", "register"], 0, "sorted"),
    ("06_", &[], 0, "--plain-keys"),
    ("07a_", &[], 2, "bank"),
    ("07c_", &[], 2, "specify the model"),
    ("09c_", &[], 254, "expected a history"),
    ("10a_", &["--model", "register"], 1, "ever wrote 2"),
    ("10b_", &["--model", "register"], 1, "ever wrote 3"),
    ("11_", &[], 1, "G-single-realtime"),
    ("14_", &[], 0, "no invocations"),
    ("16_", &["--model", "cas-register"], 0, "--plain-keys"),
    ("17_", &["--model", "register"], 1, "valid with --initial 0"),
    ("18_", &["--model", "register"], 1, "--coerce"),
    ("20_", &["--model", "set", "--rename", "write-set=add,read-set-all=read"], 0, "valid"),
    // These have only a write, each in another form.
    ("08a_", &["--model", "register"], 2, "nothing was observed"),
    ("08d_", &["--model", "register"], 2, "nothing was observed"),
    ("09a_", &["--model", "register"], 2, "nothing was observed"),
    ("09b_", &["--model", "register"], 2, "nothing was observed"),
    ("12_", &["--model", "register"], 2, "nothing was observed"),
    ("13a_", &["--model", "register"], 2, "nothing was observed"),
    ("13b_", &["--model", "register"], 2, "nothing was observed"),
    ("13c_", &["--model", "register"], 2, "nothing was observed"),
    ("13f_", &["--model", "register"], 2, "nothing was observed"),
    ("19_", &["--model", "register"], 2, "nothing was observed"),
];

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn histories_of_bug_reports_have_the_expected_verdicts() {
    let directory = corpus().join("wild");
    let files: Vec<_> = fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    for &(name, flags, expected, words) in WILD {
        let has_name = |path: &&PathBuf| path.file_name().unwrap().to_string_lossy().starts_with(name);
        let file =
            files.iter().find(has_name).unwrap_or_else(|| panic!("no {name}… in {}", directory.display()));
        let output = ordalia_with(&[&["check", file.to_str().unwrap()], flags].concat());
        let stdout = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output);
        assert!(status(&output) == expected && stdout.contains(words), "{name}: {stdout}");
    }
}

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn histories_with_ranges_of_keys_have_the_expected_verdicts() {
    let expect = |command, status, text| support::expect_in(&corpus().join("wild-3"), command, status, text);
    expect("check 14_range_skew.edn --level serializable", 1, "G2: ");
    expect("check 14_range_skew.edn --level repeatable-read", 0, "valid");
    expect("check 15_scan_stale.edn", 1, "key a no longer had the value 1");
}

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn banks_timestamps_and_lost_writes_are_explained() {
    let directory = corpus().join("releases-2/histories");
    let expect = |command, status, text| support::expect_in(&directory, command, status, text);
    expect("check stale-bank.jsonl", 0, "valid");
    expect("check stale-bank.jsonl --checker linearizable", 1, r#"{"0": 70, "1": 130}"#);
    expect("check timestamps.jsonl --checker monotonic,unique-ids", 1, "saw 11");
    expect("check last-write.jsonl", 1, "by write 2");
}

#[needs_variable("ORDALIA_CORPUS")]
#[test]
fn the_histories_of_elle_get_a_full_answer() {
    let expect = |command, status, text| support::expect_in(&corpus().join("elle"), command, status, text);
    expect("check paper-example.edn --level read-committed", 0, "valid");
    expect("check paper-example.edn --level snapshot-isolation", 1, "G-single:");
    expect("check huge-scc.edn --level serializable", 0, "valid");
    assert!(
        !expect("check huge-scc.edn --level strong-snapshot-isolation", 1, "-realtime").contains("undecided")
    );
}

/// Checks a history with this text, and returns the exit status and the standard error.
fn checked(text: &str, args: &[&str]) -> (i32, String) {
    let directory = results();
    let path = directory.path().join("history");
    fs::write(&path, text).unwrap();
    let output = ordalia_with(&[&["check", path.to_str().unwrap()], args].concat());
    (status(&output), stderr_of(&output))
}

#[test]
fn histories_of_other_tools_can_be_checked() {
    let edn = "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n\
               {:process 1 :type :invoke :f :read}\n{:process 1 :type :ok :f :read :value 1}\n";
    let lost = edn.replace(":read :value 1", ":read :value nil");
    let log = "INFO  jepsen.util - 0\t:invoke\t:cas\t[1 2]\nINFO  jepsen.util - 0\t:fail\t:cas\t[1 2]\n";
    for format in ["auto", "edn"] {
        assert_eq!(checked(edn, &["--format", format]).0, 0);
        assert_eq!(checked(&lost, &["--format", format]).0, 1);
    }
    for format in ["auto", "porcupine"] {
        assert_eq!(checked(log, &["--format", format]).0, 0);
        assert_eq!(checked(log, &["--format", format, "--initial", "1"]).0, 1);
    }
    assert_eq!(checked(&lost, &["--initial", "0"]).0, 1);
    // Until a write has succeeded, reads of nil count as unknown, as in Knossos, and the program says so.
    let unwritten = lost.replace(":ok :f :write", ":info :f :write");
    let (status, stderr) = checked(&unwritten, &["--initial", "0"]);
    assert_eq!(status, 2, "nothing was observed: {stderr}");
    assert!(stderr.contains("the result of 1 read of nil is treated as unknown"), "{stderr}");
}

#[test]
fn syntax_errors_name_the_file_and_the_line() {
    for (text, format, words) in [
        ("\n{:process 0 :type :invoke :f", "auto", "history:2: expected } to close the {"),
        ("\n{:process 0 :type :invoke :f", "edn", "history:2: expected } to close the {"),
        ("INFO  jepsen.util - 0 :invoke :pop nil", "porcupine", "history:1: expected the operation :read"),
        ("\nnonsense", "porcupine", "history:2: expected a line such as"),
        ("{:process 0}\n{:process 1}\n", "jsonl", "history:1: expected an event"),
    ] {
        let (status, stderr) = checked(text, &["--format", format]);
        assert!(status == 255 && stderr.contains(words), "{text}: {status}: {stderr}");
    }
    assert_eq!(checked("nonsense", &[]).0, 254);
    assert_eq!(checked("", &["--format", "xml"]).0, 254);
}
