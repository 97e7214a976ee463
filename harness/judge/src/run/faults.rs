//! The `faults` judgement, which checks that no fault injector failed.
//!
//! A fault that merely had nothing to act on, for example because its node was already down, only affects
//! [coverage](crate::Coverage). A failed injection makes the run unknown, and other runs cannot compensate for it.

use std::collections::BTreeSet;

use ordalia_history::FaultPhase;
use ordalia_history::verdict::details::Details;
use ordalia_history::verdict::{Judgement, TestVerdict, Verdict};
use ordalia_nemesis::{FaultKind, Schedule};
use ordalia_store::record::{FaultRecord, RunInfo};
use serde::{Deserialize, Serialize};

/// The judgement's name in a verdict.
pub(super) const FAULTS: &str = "faults";

/// The maximum number of entries to list in [`FaultLimitations::spared`].
const MAX_SPARED: usize = 10;

/// Ways in which a run's faults fell short, even though their injectors worked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultLimitations {
    /// The names of the triggers that faults waited for but that never fired.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub never_fired: BTreeSet<String>,
    /// Descriptions of the unsynced changes that power losses could not discard.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub spared: BTreeSet<String>,
}

impl Details for FaultLimitations {}

impl FaultLimitations {
    /// Reads the limitations from a verdict. They are empty for a standalone history.
    pub fn from_verdict(verdict: &TestVerdict) -> Self {
        verdict.checkers.get(FAULTS).and_then(Judgement::get).unwrap_or_default()
    }
}

/// Judges the injectors' records.
pub(super) fn judge_faults(info: &RunInfo, schedule: &Schedule, records: &[FaultRecord]) -> Judgement {
    let mut judgement = Judgement::new(Verdict::Valid);
    for record in records.iter().filter(|record| record.effective == Some(false)) {
        let why = record.error.clone().unwrap_or_else(|| record.evidence.to_string());
        judgement.unknown(
            crate::coverage::NO_EFFECT,
            format!("fault {} ({}) had no effect: {why}", record.fault, record.label),
        );
    }
    judgement.set(&FaultLimitations {
        never_fired: never_fired(info, schedule, records),
        spared: spared(schedule, records),
    });
    judgement.detail("scheduled", schedule.faults.len());
    judgement.detail(
        "effective",
        crate::coverage::recorded_effects(records).values().filter(|shown| **shown).count(),
    );
    judgement
}

/// Describes the unsynced changes that a run's power losses could not discard. The run does not show that the system
/// would survive losing them.
fn spared(schedule: &Schedule, records: &[FaultRecord]) -> BTreeSet<String> {
    let customs = schedule.faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Custom);
    let customs = BTreeSet::from_iter(customs.map(|timed| timed.id));
    let mut spared = BTreeSet::new();
    let mut has_run_command = false;
    for record in records {
        has_run_command |= customs.contains(&record.fault);
        for (_, lost) in record.evidence.data_losses() {
            if has_run_command {
                spared.insert("data that a node wrote before a custom fault's command ran on it".to_owned());
            }
            for change in &lost.kept {
                if spared.len() < MAX_SPARED {
                    spared.insert(change.clone());
                }
            }
        }
    }
    spared
}

/// Returns the start and heal triggers that faults waited for but that never fired. Generated schedules in the
/// simulator are skipped, because they cycle through every trigger.
fn never_fired(info: &RunInfo, schedule: &Schedule, records: &[FaultRecord]) -> BTreeSet<String> {
    if (info.simulated && schedule.seed.is_some()) || info.heal.is_none() {
        return BTreeSet::new();
    }

    let begun = records.iter().filter(|record| record.phase == FaultPhase::Start);
    let begun = BTreeSet::from_iter(begun.map(|record| record.fault));
    let ended = records.iter().filter(|record| record.evidence.trigger_fired() == Some(true));
    let ended = BTreeSet::from_iter(ended.map(|record| record.fault));

    let mut awaited = BTreeSet::new();
    let mut fired = BTreeSet::new();
    for timed in &schedule.faults {
        let has_begun = begun.contains(&timed.id);
        if let Some(trigger) = timed.trigger.as_deref() {
            awaited.insert(trigger);
            if has_begun {
                fired.insert(trigger);
            }
        }
        // A fault waits for its heal trigger only once it has started.
        if has_begun && let Some(until) = &timed.until {
            awaited.insert(until.trigger.as_str());
            if ended.contains(&timed.id) {
                fired.insert(until.trigger.as_str());
            }
        }
    }
    awaited.difference(&fired).map(|name| (*name).to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Evidence, EvidenceItem, Kill, LostData, Targets, TimedFault};
    use ordalia_node::NodeId;
    use ordalia_store::record::HealInfo;
    use serde_json::Value;

    use super::*;

    fn kill(at_ms: u64) -> TimedFault {
        TimedFault::new(at_ms, 1, Kill { targets: Targets::Nodes(vec![NodeId::new(1)]) })
    }

    fn record(fault: u64, effective: Option<bool>) -> FaultRecord {
        FaultRecord {
            time: 0,
            fault,
            kind: "kill".into(),
            phase: FaultPhase::Started,
            label: "kill n1".into(),
            effects: Vec::new(),
            resolved: Value::Null,
            effective,
            evidence: Evidence::default(),
            error: None,
        }
    }

    #[test]
    fn changes_spared_by_a_power_loss_are_listed() {
        let loss = |kept: &[&str]| {
            let kept = kept.iter().map(ToString::to_string).collect();
            let lost = Box::new(LostData { kept, ..LostData::default() });
            let evidence = EvidenceItem::DataLoss { node: NodeId::new(1), lost }.into();
            FaultRecord { evidence, ..record(1, Some(true)) }
        };
        let fault =
            r#"{"id":0,"at_ms":1,"for_ms":1,"kind":"custom","name":"compact","targets":{"nodes":["n1"]}}"#;
        let schedule =
            serde_json::from_str(&format!(r#"{{"version":1,"nodes":1,"faults":[{fault}]}}"#)).unwrap();
        let custom = record(0, Some(true));
        assert!(spared(&schedule, &[loss(&[]), custom.clone()]).is_empty());
        assert_eq!(spared(&schedule, &[custom, loss(&[])]).len(), 1);
        let truncation = "the truncation of a";
        assert_eq!(Vec::from_iter(spared(&schedule, &[loss(&[truncation])])), [truncation]);
    }

    #[test]
    fn only_a_failed_injection_makes_the_run_unknown() {
        let schedule = Schedule::new(3, Some(7), vec![kill(1)]);
        let judged = |effective| judge_faults(&RunInfo::default(), &schedule, &[record(0, effective)]).valid;
        assert_eq!([judged(Some(false)), judged(None)], [Verdict::Unknown, Verdict::Valid]);
    }

    #[test]
    fn triggers_that_never_fired_are_listed() {
        let faults = vec![kill(1).on("snapshot", 0), kill(2).on("election", 0), kill(3).on("election", 0)];
        let begun = FaultRecord { phase: FaultPhase::Start, ..record(2, Some(true)) };
        let info = RunInfo { heal: Some(HealInfo::default()), ..RunInfo::default() };
        let names = never_fired(&info, &Schedule::new(3, Some(7), faults), &[begun]);
        assert_eq!(Vec::from_iter(names), ["snapshot"]);
    }
}
