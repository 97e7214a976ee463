//! The serialized names of each format, which may only grow while its version stays the same.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use ordalia_campaign::format::{PLAN, SUMMARY};
use ordalia_campaign::gate::{BASELINE, Baseline};
use ordalia_campaign::{Expectation, FirstDetection, PlanRecord, Row, Summary};
use ordalia_history::verdict::{self, LinearizabilityVisualization, TestVerdict};
use ordalia_judge::{BatchVerdict, Coverage, FaultLimitations, LossCount, WriteDetails};
use ordalia_nemesis::{self as nemesis, FaultRecord, Injection, Schedule};
use ordalia_report::FindingSummary;
use ordalia_runner::TestSettings;
use ordalia_sim::SimSettings;
use ordalia_store::format::{COMPARISON, Format, RUN, SCHEDULE, SIMULATION};
use ordalia_store::metrics::comparison::Comparison;
use ordalia_store::plan::{Engine, SETTINGS};
use ordalia_store::record::{
    DiskTotals, LinkTotals, LogSizeSample, NodeEventsInfo, RunInfo, ShrinkExperiment, StatusSample,
};
use serde::Deserialize;

use super::STORED;
use super::tracer::{Names, names_in};

/// Collects the names in several types, each under the given root.
macro_rules! names {
    ($($root:literal: $type:ty),+ $(,)?) => {
        Names::from_iter([$(names_in::<$type>($root)),+].into_iter().flatten())
    };
}

/// The names in a test plan.
fn plan() -> Names {
    let settings = SETTINGS.iter().map(|setting| ("plan", setting.spec.name));
    let engines = Engine::ALL.map(|engine| ("plan engine", engine.name()));
    settings.chain(engines).map(|(path, name)| (path.to_owned(), name.to_owned())).collect()
}

/// Describes the names that a list of the same version has, and that `now` lacks.
fn lost(listed: &str, format: &Format, now: &Names) -> Vec<String> {
    let Some(lines) = listed.strip_prefix(&format!("version {}\n", format.current)) else {
        return Vec::new();
    };
    let mut lost = Vec::new();
    for (path, names) in lines.lines().filter_map(|line| line.split_once(": ")) {
        let is_lost = |name: &&str| !now.contains(&(path.to_owned(), (*name).to_owned()));
        lost.extend(names.split(' ').filter(is_lost).map(|name| format!("{path}: {name}")));
    }
    lost
}

fn list(format: &Format, names: &Names) -> String {
    let mut by_path: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (path, name) in names {
        by_path.entry(path).or_default().push(name);
    }
    let lines = by_path.iter().map(|(path, names)| format!("{path}: {}\n", names.join(" ")));
    format!("version {}\n{}", format.current, String::from_iter(lines))
}

#[track_caller]
fn check(format: &Format, now: &Names) {
    let file = Path::new(STORED).join("names").join(format.file).with_extension("txt");
    let listed = fs::read_to_string(&file).unwrap_or_default();
    let lost = lost(&listed, format, now);
    assert!(
        lost.is_empty(),
        "a stored {} may contain these names, which were renamed or removed: {lost:#?}\nKeep them, or raise the \
         format's version and add a migration and a fixture, as CONTRIBUTING.md describes",
        format.name
    );
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        return fs::write(&file, list(format, now)).unwrap();
    }
    assert!(
        listed == list(format, now),
        "{} is out of date. Check that each new field is optional, and then run: UPDATE_GOLDEN=1 cargo test formats::names",
        file.display()
    );
}

#[test]
fn a_run_keeps_its_names() {
    let names = names! {
        "run.json": RunInfo,
        "verdict.json": TestVerdict,
        "verdict.json coverage": Coverage,
        "verdict.json details": FaultLimitations,
        "verdict.json details": LossCount,
        "verdict.json details": WriteDetails,
        "verdict.json finding": verdict::FindingEvidence,
        "verdict.json finding message": verdict::MessagePart,
        "faults.jsonl": FaultRecord,
        "faults.jsonl resolved": Injection,
        "faults.jsonl evidence": nemesis::AffectedNodes,
        "faults.jsonl evidence": nemesis::CrashPointHit,
        "faults.jsonl evidence": nemesis::RecoveryWaitOutcome,
        "faults.jsonl evidence": nemesis::StopEvidence,
        "faults.jsonl evidence damaged": nemesis::DamageSite,
        "faults.jsonl evidence lost": nemesis::LostData,
        "status.jsonl": StatusSample,
        "logs.jsonl": LogSizeSample,
        "links.json": LinkTotals,
        "disks.json": DiskTotals,
        "node-events.json": NodeEventsInfo,
        "linearization.json": LinearizabilityVisualization,
        "experiment.json": ShrinkExperiment,
        "engine/job.json test": TestSettings,
        "report/finding.json": FindingSummary,
    };
    check(&RUN, &(&names | &plan()));
}

#[test]
fn a_simulated_test_keeps_its_names() {
    check(&SIMULATION, &(&names! { "settings": SimSettings } | &plan()));
}

#[test]
fn a_schedule_keeps_its_names() {
    let names = names! {
        "schedule": Schedule,
        "fault round": nemesis::RoundPart,
        "fault until": nemesis::HealTrigger,
        "fault wait": nemesis::WaitCondition,
        "bandwidth": nemesis::Bandwidth,
        "byzantine": nemesis::Byzantine,
        "client-cut": nemesis::ClientCut,
        "clock": nemesis::Clock,
        "crash": nemesis::Crash,
        "custom": nemesis::Custom,
        "delay": nemesis::Delay,
        "disk": nemesis::Disk,
        "duplicate": nemesis::Duplicate,
        "hold": nemesis::Hold,
        "kill": nemesis::Kill,
        "loss": nemesis::Loss,
        "membership": nemesis::Membership,
        "partition": nemesis::Partition,
        "pause": nemesis::Pause,
        "power-loss": nemesis::PowerLoss,
        "reorder": nemesis::Reorder,
        "replay": nemesis::Replay,
        "restart-all": nemesis::RestartAll,
        "upgrade": nemesis::Upgrade,
    };
    check(&SCHEDULE, &names);
}

#[test]
fn a_campaign_keeps_its_names() {
    let summary = names! {
        "summary": Summary,
        "cell coverage": BatchVerdict,
        "cell detection": FirstDetection,
        "cell expect": Expectation,
        "cell findings": ordalia_campaign::Finding,
        "run": Row,
    };
    check(&SUMMARY, &(&summary | &plan()));
    check(&PLAN, &(&names! { "record": PlanRecord, "cell expect": Expectation } | &plan()));
}

#[test]
fn a_comparison_keeps_its_names() {
    check(&COMPARISON, &names! { "comparison": Comparison });
}

#[test]
fn a_baseline_keeps_its_names() {
    check(
        &BASELINE,
        &names! { "baseline": Baseline, "baseline cells metrics": ordalia_campaign::gate::Metric },
    );
}

#[test]
fn a_renamed_field_is_lost_until_the_version_rises() {
    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only the names are used")]
    enum Wait {
        Until { end_ms: Option<Vec<u64>> },
    }
    let now = names! { "wait": BTreeMap<u64, Option<Wait>> };
    let listed = format!("version {}\nwait: Until\nwait Until: end\n", RUN.current);
    assert_eq!(list(&RUN, &now), listed.replace("end", "end_ms"));
    assert_eq!(lost(&listed, &RUN, &now), ["wait Until: end"]);
    assert!(lost(&listed, &Format { current: RUN.current + 1, ..RUN }, &now).is_empty());
}
