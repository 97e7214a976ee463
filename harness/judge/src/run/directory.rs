//! Judges a stored run.
//!
//! The verdict depends only on the recorded files. A run can therefore be judged even if its controller was killed, and
//! judging it again gives the same verdict.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::io::Write;

use ordalia_history::Operation;
use ordalia_history::verdict::{
    Budget, Checker, EvidenceFile, Finding, Judgement, OperationSource, Verdict, VerdictCriteria,
};
use ordalia_nemesis::Schedule;
use ordalia_store::record::JudgeError;

use super::online_checker::follow;
use super::outages::judge_outages;
use super::recorded_run::StreamedRun;
use super::status::StatusJudge;
use super::{STATUS, conclude, judge_claim};
use crate::coverage::LeaderTracker;
use crate::trail::has_plain_values;
use crate::{LIVENESS, RunVerdict, StoredTrails, Trail, TrailSource};
use ordalia_store::record::write_whole;
use ordalia_store::record::{
    Capture, RecordError, RunDirectory, RunInfo, StoredHistory, TrafficExcerpt, each_json_line,
    merge_node_events, read_fault_records, read_json, write_json,
};

/// Judges a stored run against the criteria for its workload and claim, and writes `verdict.json` and the
/// checkers' evidence files.
///
/// A long history is loaded into memory only if a checker requires all of it at once.
///
/// # Errors
/// Fails if the run is still in progress, one of its files is missing or corrupt, or a checker fails.
pub fn judge_directory(
    directory: &RunDirectory,
    criteria: &VerdictCriteria,
    budget: &Budget,
) -> Result<RunVerdict, JudgeError> {
    judge_captured(directory, None, criteria, budget)
}

/// Like [`judge_directory`], for a test whose capture is still in memory. If the run is invalid, this also writes its
/// [`StoredTrails`] and its [`TrafficExcerpt`], so that later checks and reports do not need the capture.
///
/// # Errors
/// Fails like [`judge_directory`].
pub fn judge_captured(
    directory: &RunDirectory,
    capture: Option<Capture>,
    criteria: &VerdictCriteria,
    budget: &Budget,
) -> Result<RunVerdict, JudgeError> {
    let checkers = criteria.checkers.as_slice();
    let directory = &directory.locked()?;
    let info = RunInfo::read(&directory.run_json())?;
    let schedule: Schedule = read_json(&directory.schedule(), "a fault schedule")?;
    let faults = read_fault_records(&directory.faults())?;
    // This is a no-op unless the runner was killed before it could merge the events.
    let merged = merge_node_events(directory, &info.deaths)?.unwrap_or_default();
    let history = StoredHistory::open(&directory.history())?;
    let is_torn = history.is_torn() || merged.torn_history;
    let run = StreamedRun { info: &info, schedule: &schedule, faults: &faults, history: &history, is_torn };

    let mut judgements = BTreeMap::new();
    let mut evidence = Vec::new();
    for checker in checkers {
        let (judgement, files) = check(checker.as_ref(), &history, budget);
        if let Some(why) = checker.failure() {
            return Err(JudgeError::Checker(why));
        }
        judgements.insert(checker.name().to_owned(), judgement);
        evidence.extend(files);
    }
    // A run whose nodes never came up has no samples.
    let mut tracker = LeaderTracker::new(&info);
    if directory.status().exists() {
        let mut judge = (!info.reported.is_empty()).then(|| StatusJudge::new(&info, history.faults()));
        let read = each_json_line(&directory.status(), "the status of a node", |sample| {
            tracker.add(&sample);
            if let Some(judge) = &mut judge {
                judge.add(sample);
            }
        });
        // Ignore a corrupt file if the verdict does not depend on the samples.
        if judge.is_some() || info.has_leader {
            read?;
        }
        judgements.extend(judge.map(|judge| (STATUS.to_owned(), judge.finish().with_property(STATUS))));
    }

    // Ignore a corrupt capture or trail, because it is needed only to explain violations. The report mentions the
    // corruption.
    let fresh = capture.map(TrailSource::Capture);
    let stored = LazyCell::new(|| TrailSource::read(directory).ok().flatten());
    let mut trails = StoredTrails::default();
    let mut first_write_ns = None;
    let trace = &mut |finding: &Finding, cited: &[&Operation]| {
        let trail = Trail::new(finding, cited, &history, &info, fresh.as_ref().or_else(|| stored.as_ref()))?;
        trails.add(finding, &trail);
        first_write_ns.get_or_insert(trail.followed.write.invoked_ns);
        Some(trail)
    };
    let verdict = conclude(&run, history.in_memory(), &tracker.leadership, criteria, judgements, trace);
    if let Some(TrailSource::Capture(capture)) = fresh {
        if verdict.valid == Verdict::Invalid {
            trails.stores_plain_values = has_plain_values(&capture, &history, &info);
            trails.write(directory)?;
        }
        if verdict.valid == Verdict::Invalid || info.plan.capture {
            let failed = verdict.checkers.values().filter(|judgement| judgement.valid == Verdict::Invalid);
            let found = failed.map(|judgement| judgement.main_finding().and_then(Finding::time_ns));
            let mut moments = Vec::from_iter(found.map(|ns| ns.unwrap_or(u64::MAX)).chain(first_write_ns));
            if moments.is_empty() {
                moments.push(history.faults().first().map_or(0, |fault| fault.start_ns));
            }
            TrafficExcerpt::around(&capture, &moments).write(directory)?;
        }
    }
    let claim = judge_claim(criteria, &verdict, history.in_memory(), budget);
    let verdict = verdict.with_claim(claim);
    history.confirm_passes()?;
    write_evidence(directory, evidence)?;
    write_json(&directory.verdict(), &*verdict)?;
    Ok(verdict)
}

/// Reads the records of a test that is still in its load phase, and returns a liveness finding if the cluster failed
/// to recover between faults.
///
/// # Errors
/// Fails if a record cannot be read.
pub fn find_outage(
    directory: &RunDirectory,
    info: &RunInfo,
    schedule: &Schedule,
) -> Result<Option<Finding>, JudgeError> {
    let faults = read_fault_records(&directory.faults())?;
    let history = StoredHistory::open(&directory.history())?;
    let run = StreamedRun { info, schedule, faults: &faults, history: &history, is_torn: false };
    let mut judgement = Judgement::new(Verdict::Valid);
    judge_outages(&run, &mut judgement);
    Ok(judgement.with_property(LIVENESS).findings.pop())
}

/// Runs a checker, streaming the history if it is not already in memory and the checker supports that.
fn check(checker: &dyn Checker, history: &StoredHistory, budget: &Budget) -> (Judgement, Vec<EvidenceFile>) {
    if history.in_memory().is_none() {
        if let Some(judgement) = checker.judge_in_passes(history) {
            return (judgement, Vec::new());
        }
        if let Some(online) = checker.online(budget) {
            return follow(online, checker.scope(), history);
        }
    }
    checker.check_with_evidence(history.whole(), budget)
}

/// Writes the checkers' evidence files, and removes stale ones from an earlier verdict. If several files have the same
/// name, the last one with content wins.
fn write_evidence(directory: &RunDirectory, files: Vec<EvidenceFile>) -> Result<(), RecordError> {
    let mut by_name: BTreeMap<&str, Option<Vec<u8>>> = BTreeMap::new();
    for file in files {
        let kept = by_name.entry(file.name).or_default();
        *kept = file.content.or(kept.take());
    }
    for (name, content) in by_name {
        let file = directory.file(name);
        match content {
            Some(content) => write_whole(&file, |writer| writer.write_all(&content))?,
            None => file.remove().map_err(RecordError::at(&file))?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::Stats;
    use ordalia_history::verdict::{
        AvailabilityChecker, HistoryReloader, HistoryView, OnlineChecker, OnlineCheckerStatus,
        RecoveryTimeChecker, Verdict,
    };
    use ordalia_history::{Event, Operation};
    use serde_json::json;

    use super::*;
    use ordalia_store::record::{ConfinedPath, write_history};

    /// Stores a history with a write to `a` during a fault, a read of `b`, a node event, and an incomplete read of `a`.
    fn stored(directory: &tempfile::TempDir, max_loaded: usize) -> StoredHistory {
        let fault = |phase| json!({"process": "nemesis", "type": "info", "f": "kill", "value": {"fault": 0, "phase": phase}});
        let lines = [
            json!({"process": 0, "type": "invoke", "f": "write", "key": "a", "value": 1}),
            fault("start"),
            json!({"process": 1, "type": "invoke", "f": "read", "key": "b"}),
            json!({"process": "node:0", "type": "invoke", "f": "lead"}),
            json!({"process": 1, "type": "ok", "f": "read", "key": "b"}),
            fault("healed"),
            json!({"process": 0, "type": "ok", "f": "write"}),
            json!({"process": 1, "type": "invoke", "f": "read", "key": "a"}),
        ];
        let event = |(index, mut line): (u64, serde_json::Value)| -> Event {
            (line["index"], line["time"]) = (index.into(), (index * 1_000_000_000).into());
            serde_json::from_value(line).unwrap()
        };
        let file = ConfinedPath::new(directory.path()).join("history.jsonl");
        write_history(&file, &Vec::from_iter((0..).zip(lines).map(event))).unwrap();
        StoredHistory::open_with_limit(&file, max_loaded).unwrap()
    }

    #[test]
    fn streamed_and_loaded_histories_get_the_same_judgements() {
        let directory = tempfile::tempdir().unwrap();
        let short = stored(&directory, 8);
        let long = stored(&directory, 7);
        let stats = Stats::default().observing(&["write"], |_| true);
        for checker in
            [&stats as &dyn Checker, &AvailabilityChecker::default(), &RecoveryTimeChecker::default()]
        {
            let judged =
                |history| check(checker, history, &Budget::default()).0.with_property(checker.name());
            assert_eq!(judged(&long), judged(&short));
        }
        assert!(short.in_memory().is_some() && long.in_memory().is_none());
    }

    /// Records the indices of the operations that it receives, and of the events that it reloads.
    #[derive(Default)]
    struct RecordingChecker {
        is_online: bool,
        received: Vec<String>,
    }

    impl Checker for RecordingChecker {
        fn name(&self) -> &str {
            "notes"
        }

        fn judge(&self, _: &HistoryView<'_>, _: &Budget) -> Judgement {
            Judgement::new(Verdict::Valid)
        }

        fn online(&self, _: &Budget) -> Option<Box<dyn OnlineChecker + '_>> {
            self.is_online.then(|| Box::new(Self::default()) as _)
        }
    }

    impl OnlineChecker for RecordingChecker {
        fn invoked(&mut self, operation: &Operation) {
            self.received.push(format!("+{}", operation.invoke_index));
        }

        fn completed(&mut self, operation: &Operation) {
            self.received.push(format!("-{}", operation.invoke_index));
        }

        fn status(&mut self) -> OnlineCheckerStatus {
            OnlineCheckerStatus::default()
        }

        fn finish(self: Box<Self>, reread: &HistoryReloader<'_>) -> (Judgement, Vec<EvidenceFile>) {
            let mut judgement = Judgement::new(Verdict::Valid);
            let events = reread(&[Some("a".into())]).unwrap().events;
            judgement.detail("told", self.received.join(" "));
            judgement.detail("reread", Vec::from_iter(events.iter().map(|event| event.index)));
            (judgement, Vec::new())
        }
    }

    #[test]
    fn long_history_is_loaded_only_for_offline_checkers() {
        let directory = tempfile::tempdir().unwrap();
        let history = stored(&directory, 0);
        let budget = Budget::default();
        let (judgement, _) =
            check(&RecordingChecker { is_online: true, ..RecordingChecker::default() }, &history, &budget);
        assert_eq!(json!(judgement)["told"], "+0 +2 -2 -0 +7 -7");
        assert_eq!(json!(judgement)["reread"], json!([0, 1, 5, 6, 7]));
        assert!(history.in_memory().is_none());
        check(&RecordingChecker::default(), &history, &budget);
        assert!(history.in_memory().is_some());
    }
}
