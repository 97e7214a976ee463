//! Merges of missing, repeated, damaged and foreign shards.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;

use ordalia_history::verdict::Verdict::{self, Invalid, Valid};
use tempfile::TempDir;

use super::*;
use crate::Row;

fn row(seed: u64, verdict: Verdict) -> Row {
    Row { seed, verdict, ..Row::default() }
}

/// The directory of two shards.
struct Fixture {
    directory: TempDir,
    set: ShardSet,
    header: Header<()>,
}

impl Fixture {
    fn new(build: &str, tests: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let storage: Arc<dyn Storage> = Arc::new(DirectoryStorage::new(directory.path()));
        let set = ShardSet::new(&storage, "set");
        let build = build.to_owned();
        let version = "1".to_owned();
        let settings =
            Settings { format: FORMAT, version, build, shards: 2, inputs: Default::default(), tests };
        let content = serde_json::to_vec(&settings).unwrap();
        set.put(SETTINGS, &content).unwrap();
        let header = Header {
            settings: checksum(&content),
            build: settings.build,
            shard: Shard::WHOLE,
            attempt: String::new(),
            started: String::new(),
            ended: String::new(),
            can_be_outdated: false,
            interrupted: false,
            runs: BTreeMap::new(),
            totals: (),
        };
        Self { directory, set, header }
    }

    fn header(&self, shard: &str, attempt: &str) -> Header<()> {
        Header { shard: shard.parse().unwrap(), attempt: attempt.to_owned(), ..self.header.clone() }
    }

    /// Returns the path of the result.
    fn put(&self, shard: &str, attempt: &str, tests: &[Row]) -> String {
        self.set.put_result(&self.header(shard, attempt), tests).unwrap()
    }

    /// Records that a real test has begun at this hour, and returns the header of its result an hour later.
    fn start_real(&self, shard: &str, hour: u8, continues: bool) -> Header<()> {
        let header = Header {
            started: format!("2026-01-01T{hour:02}:00:00Z"),
            ended: format!("2026-01-01T{hour:02}:59:00Z"),
            can_be_outdated: true,
            ..self.header(shard, &hour.to_string())
        };
        self.set.put_start(&AttemptStart { continues, ..AttemptStart::of(&header) }).unwrap();
        header
    }

    fn put_real(&self, shard: &str, hour: u8, test: Row) {
        self.set.put_result(&self.start_real(shard, hour, false), &[test]).unwrap();
    }

    fn merge(&self) -> Result<MergedResults<(), Row>, ShardError> {
        let storage: Arc<dyn Storage> = Arc::new(DirectoryStorage::new(self.directory.path()));
        Shards::open(ShardSet::find(&storage)?, "here")?.merge(|shard, test: &Row| shard.has(test.seed))
    }
}

#[test]
fn each_test_counts_once_with_its_worst_verdict() {
    for (first, second) in [(Valid, Invalid), (Invalid, Valid)] {
        let fixture = Fixture::new("build", "tests");
        fixture.put("1/2", "a", &[row(0, first), row(2, Valid)]);
        fixture.put("1/2", "b", &[row(0, second), row(2, Valid)]);
        fixture.put("2/2", "a", &[row(1, Valid)]);
        let merged = fixture.merge().unwrap();
        assert_eq!((merged.repeated, &merged.gaps[..]), (2, &[][..]));
        let tests: Vec<Row> = merged.tests.into_iter().map(|(_, test)| test).collect();
        assert_eq!(tests, [row(0, Invalid), row(1, Valid), row(2, Valid)]);
    }
}

#[test]
fn a_shard_of_an_earlier_submission_does_not_replace_a_missing_one() {
    let fixture = Fixture::new("build", "tests");
    fixture.put_real("1/2", 1, row(0, Valid));
    fixture.put_real("2/2", 1, row(1, Valid));
    fixture.put_real("1/2", 9, row(0, Valid));
    assert_eq!(fixture.merge().unwrap().gaps, [MissingResults::Missing { shards: vec![2], of: 2 }]);
}

#[test]
fn a_violation_of_an_earlier_submission_does_not_count() {
    let fixture = Fixture::new("build", "tests");
    for (hour, verdict) in [(1, Invalid), (9, Valid)] {
        fixture.put_real("1/2", hour, row(0, verdict));
        fixture.put_real("2/2", hour, row(1, verdict));
    }
    let merged = fixture.merge().unwrap();
    assert_eq!(merged.outdated, 2);
    assert!(merged.gaps.is_empty() && merged.tests.iter().all(|(_, test)| test.verdict == Valid));
}

#[test]
fn a_shard_of_an_unfinished_submission_does_not_complete_the_next_one() {
    let fixture = Fixture::new("build", "tests");
    fixture.start_real("1/2", 1, false);
    fixture.put_real("2/2", 1, row(1, Valid));
    fixture.put_real("1/2", 9, row(0, Valid));
    assert_eq!(fixture.merge().unwrap().gaps, [MissingResults::Missing { shards: vec![2], of: 2 }]);
}

#[test]
fn a_submission_without_any_result_replaces_the_earlier_one() {
    let fixture = Fixture::new("build", "tests");
    fixture.put_real("1/2", 1, row(0, Valid));
    fixture.put_real("2/2", 1, row(1, Valid));
    fixture.start_real("1/2", 9, false);
    assert_eq!(fixture.merge().unwrap().gaps, [MissingResults::Missing { shards: vec![1, 2], of: 2 }]);
}

#[test]
fn a_resumed_retry_before_the_last_shard_has_finished_belongs_to_the_same_submission() {
    let fixture = Fixture::new("build", "tests");
    fixture.put_real("1/2", 1, row(0, Invalid));
    fixture.put_real("2/2", 2, row(1, Valid));
    fixture.set.put_result(&fixture.start_real("1/2", 2, true), &[row(0, Valid)]).unwrap();
    let merged = fixture.merge().unwrap();
    assert_eq!((merged.outdated, &merged.tests[0].1), (0, &row(0, Invalid)));
}

#[test]
fn neither_a_copy_nor_an_interrupted_attempt_replaces_a_shard() {
    let fixture = Fixture::new("build", "tests");
    let first = fixture.put("1/2", "a", &[row(0, Valid)]);
    let interrupted = Header { interrupted: true, ..fixture.header("2/2", "a") };
    fixture.set.put_result(&interrupted, &[row(1, Invalid)]).unwrap();
    assert_eq!(Vec::from_iter(fixture.set.finished().unwrap()), [1]);
    fs::copy(&first, first.replace("1-of-2", "2-of-2")).unwrap();
    let merged = fixture.merge().unwrap();
    assert_eq!(merged.gaps, [MissingResults::Missing { shards: vec![2], of: 2 }]);
    assert_eq!(merged.tests[1].1, row(1, Invalid));
}

#[test]
fn every_truncation_and_every_changed_byte_is_a_gap() {
    let fixture = Fixture::new("build", "tests");
    fixture.put("1/2", "a", &[row(0, Valid)]);
    fixture.put("2/2", "a", &[row(1, Valid), row(3, Valid)]);
    // Another attempt has all of its tests, but only this one has the violation.
    let path = fixture.put("2/2", "b", &[row(1, Valid), row(3, Invalid)]);
    let whole = fs::read(&path).unwrap();
    for at in 0..whole.len() - 1 {
        let mut changed = whole.clone();
        changed[at] ^= 1;
        for content in [&whole[..at], &changed] {
            fs::write(&path, content).unwrap();
            let gaps = fixture.merge().unwrap().gaps;
            assert!(
                matches!(&gaps[..], [MissingResults::Damaged { address, .. }] if *address == path),
                "{at}: {gaps:?}"
            );
        }
    }
}

#[test]
fn a_shard_cannot_answer_for_the_tests_of_another() {
    let fixture = Fixture::new("build", "tests");
    fixture.put("1/2", "a", &[row(0, Valid), row(1, Valid)]);
    let merged = fixture.merge().unwrap();
    assert!(merged.tests.is_empty());
    assert!(
        merged.gaps[1].to_string().contains("expected a test from shard 1/2 on line 3"),
        "{:?}",
        merged.gaps
    );
}

#[test]
fn other_builds_and_other_tests_are_refused() {
    let cases =
        [("other", "tests", "different builds, build and other"), ("build", "other", "different tests")];
    for (build, tests, expected) in cases {
        let own = Fixture::new("build", "tests");
        let other = Fixture::new(build, tests);
        let apart = Shards::open(vec![own.set.clone(), other.set.clone()], "here").err().unwrap();
        assert_eq!(apart.to_string().contains("starting with /tests"), tests == "other", "{apart}");
        own.put("1/2", "a", &[row(0, Valid)]);
        own.set.put_result(&other.header("2/2", "a"), &[row(1, Valid)]).unwrap();
        for error in [apart, own.merge().err().unwrap()] {
            assert!(
                matches!(error, ShardError::Mixed { .. }) && error.to_string().contains(expected),
                "{error}"
            );
        }
    }
}

#[test]
fn secrets_are_hidden_without_moving_anything() {
    let hidden = file::hide(b"key=long-secret, 1, long-secret".to_vec(), &["long-secret", "1"]);
    assert_eq!(hidden, b"key=***********, 1, ***********");
}

#[test]
fn impossible_settings_are_errors() {
    let fixture = Fixture::new("build", "tests");
    let text = String::from_utf8(fixture.set.get(SETTINGS).unwrap()).unwrap();
    for (content, expected) in [
        (text.replace("\"shards\":2", "\"shards\":0"), "expected 1 to 10000 shards, found 0"),
        (text.replace("\"format\":1", "\"format\":2"), "expected format 1, found 2"),
        (String::new(), "expected shard settings"),
    ] {
        fixture.set.put(SETTINGS, content.as_bytes()).unwrap();
        let error = fixture.merge().err().unwrap().to_string();
        assert!(error.contains(expected) && error.contains(SETTINGS), "{error}");
    }
}
