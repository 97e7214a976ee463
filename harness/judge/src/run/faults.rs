//! Checks that the faults of a test took effect. A test without effective faults proves nothing.
//!
//! One rule holds for real and simulated runs: **if a fault had no effect, the run is unknown**, and the reason names the
//! fault. Only faults that were drawn from a seed may miss, because their times and nodes are random: another fault has
//! stopped their nodes already, no node has their role or reaches their trigger in time, or by chance they affect no
//! message and no write. Then others must have had an effect:
//!
//! - one of each kind, except for kinds that only wait for triggers of the target, which may never fire;
//! - in the simulator and with `--draw`, where each test draws its kinds too, one of any kind.
//!
//! A drawn schedule has its `seed`. It has no fault that is due after the load, so such a fault was added by the user, and
//! may not miss.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::FaultPhase;
use ordalia_history::verdict::{Judgement, Verdict};
use ordalia_nemesis::{FaultKind, Schedule, TimedFault, Until};

use ordalia_store::record::{FaultRecord, RunInfo};

/// The detail of the judgement `faults` with the names of the triggers that never fired. It is absent if there are none.
pub const NEVER_FIRED: &str = "never_fired";

/// The detail of the judgement `faults` with the unsynced changes that power losses have spared. It is absent if there are none.
pub const SPARED: &str = "spared";

/// The detail of the judgement `faults` with the number of faults that an injector has failed to carry out. It is absent if there
/// are none.
pub const FAILED_FAULTS: &str = "failed";

/// How many faults without effect are named.
const NAMED: usize = 10;

/// Judges the evidence of the faults in a schedule.
///
/// If the run did not come to its end, the faults after that are not missed. Such a run is not valid anyway.
pub fn judge_faults(info: &RunInfo, schedule: &Schedule, records: &[FaultRecord]) -> Judgement {
    let mut judgement = Judgement::new(Verdict::Valid);

    // For each fault with evidence, whether it took effect. A single record without an effect refutes the fault.
    let mut shown: BTreeMap<u64, bool> = BTreeMap::new();
    for record in records {
        let Some(effective) = record.effective else { continue };
        *shown.entry(record.fault).or_insert(true) &= effective;
        if !effective {
            judgement.unknown("no-effect", describe(record));
        }
    }

    // Count the effective faults of each kind.
    let mut effective: BTreeMap<Kind<'_>, u64> = BTreeMap::new();
    for fault in &schedule.faults {
        *effective.entry(kind_of(fault)).or_default() += u64::from(shown.get(&fault.id) == Some(&true));
    }

    // In a complete run, each fault that the user has written needs evidence.
    if info.heal.is_some() && info.ended_early.is_none() {
        let may_miss = |fault: &TimedFault| schedule.seed.is_some() && fault.at_ms < info.time_limit_ms();
        let missed = |fault: &&TimedFault| !shown.contains_key(&fault.id) && !may_miss(fault);
        name_missed(schedule.faults.iter().filter(missed), records, &mut judgement);
    }

    for name in &info.unscheduled_faults {
        let why = format!(
            "{name} was not tested, because the schedule of this seed has no such fault; use a longer --time-limit or a shorter \
             --fault-interval"
        );
        judgement.unknown("not-scheduled", why);
    }

    // Drawn faults may miss, so they are judged by kind.
    if schedule.seed.is_some() {
        // A fault that is shown to have had no effect has a better reason already.
        let is_refuted = |kind| {
            schedule.faults.iter().any(|timed| kind_of(timed) == kind && shown.get(&timed.id) == Some(&false))
        };
        // What is only a part of another fault is shown by that fault too.
        let is_implied = |kind| {
            let has_effective_whole = |timed: &TimedFault| {
                effective.get(&(timed.fault.kind(), timed.fault.name())).is_some_and(|count| *count > 0)
            };
            schedule.faults.iter().any(|timed| kind_of(timed) == kind && has_effective_whole(timed))
        };
        let mut to_judge = BTreeMap::new();
        for (&kind, &count) in &effective {
            if count > 0 || (!is_refuted(kind) && !is_implied(kind)) {
                to_judge.insert(kind, count);
            }
        }
        judge_kinds(info, schedule, records, &to_judge, &mut judgement);
    }

    let failed = shown.values().filter(|is_effective| !**is_effective).count();
    if failed > 0 {
        judgement.detail(FAILED_FAULTS, failed);
    }
    let never_fired = never_fired(info, schedule, records);
    if !never_fired.is_empty() {
        judgement.detail(NEVER_FIRED, never_fired);
    }
    let spared = spared(schedule, records);
    if !spared.is_empty() {
        judgement.detail(SPARED, spared);
    }
    judgement.detail("scheduled", schedule.faults.len());
    judgement
        .detail("effective", BTreeMap::from_iter(effective.iter().map(|((_, name), count)| (name, count))));
    judgement
}

/// Describes the unsynced changes that the power losses of a run could not discard. The run does not show that the system
/// survives the loss of these changes.
fn spared(schedule: &Schedule, records: &[FaultRecord]) -> BTreeSet<String> {
    let customs = schedule.faults.iter().filter(|timed| timed.fault.kind() == FaultKind::Custom);
    let customs = BTreeSet::from_iter(customs.map(|timed| timed.id));
    let mut spared = BTreeSet::new();
    let mut has_run_command = false;
    for record in records {
        has_run_command |= customs.contains(&record.fault);
        for node_evidence in record.evidence.as_array().into_iter().flatten() {
            let lost = &node_evidence["lost"];
            if has_run_command && lost.is_object() {
                spared.insert("what a node wrote before the command of a custom fault ran on it".to_owned());
            }
            for change in lost["kept"].as_array().into_iter().flatten() {
                if spared.len() < NAMED {
                    spared.extend(change.as_str().map(str::to_owned));
                }
            }
        }
    }
    spared
}

/// The triggers for which faults have waited in vain throughout a run, to begin or to end. The drawn faults of the simulator wait
/// for all triggers in turn, so they are left out.
fn never_fired<'a>(info: &RunInfo, schedule: &'a Schedule, records: &[FaultRecord]) -> BTreeSet<&'a str> {
    if (info.simulated && schedule.seed.is_some()) || info.heal.is_none() {
        return BTreeSet::new();
    }

    let begun = records.iter().filter(|record| record.phase == FaultPhase::Start);
    let begun = BTreeSet::from_iter(begun.map(|record| record.fault));
    let ended = records.iter().filter(|record| record.evidence[Until::FIRED] == true);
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
        // A fault waits for the trigger that ends it only after it has begun.
        if has_begun && let Some(until) = &timed.until {
            awaited.insert(until.trigger.as_str());
            if ended.contains(&timed.id) {
                fired.insert(until.trigger.as_str());
            }
        }
    }
    &awaited - &fired
}

/// A kind with its name. Each custom fault is a kind of its own, because one says nothing about another.
type Kind<'a> = (FaultKind, &'a str);

fn kind_of(timed: &TimedFault) -> Kind<'_> {
    (timed.fault.kind(), timed.fault.evidence_name())
}

/// Names the faults that had no effect, if they are few, and counts the others.
fn name_missed<'a>(
    mut missed: impl Iterator<Item = &'a TimedFault>,
    records: &[FaultRecord],
    judgement: &mut Judgement,
) {
    for fault in missed.by_ref().take(NAMED) {
        let own_records: Vec<&FaultRecord> =
            records.iter().filter(|record| record.fault == fault.id).collect();
        let why = match own_records.iter().find_map(|record| record.error.as_ref()) {
            Some(error) => format!(": {error}"),
            None if own_records.is_empty() => ": the load ended before it could begin".to_owned(),
            None => format!("; missing: {}", fault.fault.kind().evidence()),
        };
        let reason = format!("{} ({}) had no effect{why}", fault.name(), fault.label(None));
        judgement.unknown("no-effect", reason);
    }
    match missed.count() {
        0 => {}
        more => judgement.unknown("no-effect", format!("{more} more of the faults had no effect")),
    }
}

/// Judges drawn faults, of which some may miss. `effective` has the number of effective faults of each kind.
fn judge_kinds(
    info: &RunInfo,
    schedule: &Schedule,
    records: &[FaultRecord],
    effective: &BTreeMap<Kind<'_>, u64>,
    judgement: &mut Judgement,
) {
    let nothing_took_effect = effective.values().all(|count| *count == 0);
    let is_certain = |fault: &TimedFault| fault.target_trigger().is_none();
    for (&(kind, name), _) in effective.iter().filter(|(_, count)| **count == 0) {
        let faults = Vec::from_iter(schedule.faults.iter().filter(|fault| kind_of(fault) == (kind, name)));
        // A kind needs an effect of its own only in a real run with given kinds, and only if one of its faults does not
        // depend on a trigger of the target.
        let needs_own_effect =
            !info.simulated && !info.has_drawn_kinds && faults.iter().copied().any(is_certain);
        if nothing_took_effect || needs_own_effect {
            let ids = BTreeSet::from_iter(faults.iter().map(|fault| fault.id));
            let mut own_records = records.iter().filter(|record| ids.contains(&record.fault));
            let error = own_records.find_map(|record| record.error.as_ref());
            let error = error.map(|error| format!(" ({error})")).unwrap_or_default();
            let why =
                format!("no {name} fault is shown to have taken effect; missing: {}{error}", kind.evidence());
            judgement.unknown("no-effect", why);
        }
    }
}

/// Describes a fault that did not take effect.
fn describe(record: &FaultRecord) -> String {
    let why = record.error.clone().unwrap_or_else(|| record.evidence.to_string());
    format!("fault {} ({}) had no effect: {why}", record.fault, record.label)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ordalia_nemesis::{Kill, Pause, Targets, Upgrade, Version};
    use ordalia_node::NodeId;
    use serde_json::Value;

    use super::*;
    use ordalia_store::plan::TestPlan;
    use ordalia_store::record::HealInfo;

    fn short_load() -> TestPlan {
        TestPlan { time_limit: Some(Duration::from_millis(100)), ..TestPlan::default() }
    }

    fn kill(at_ms: u64) -> TimedFault {
        TimedFault::new(at_ms, 1, Kill { targets: Targets::Nodes(vec![NodeId::new(1)]) })
    }

    fn pause(at_ms: u64) -> TimedFault {
        TimedFault::new(at_ms, 1, Pause { targets: Targets::Nodes(vec![NodeId::new(1)]) })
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
            evidence: Value::Null,
            error: None,
        }
    }

    /// The reasons in a simulated run and in a real one, each with a load of 100 ms. `seed`: that of a drawn schedule.
    fn reasons(seed: Option<u64>, faults: &[TimedFault], records: &[FaultRecord]) -> [Vec<String>; 2] {
        let schedule = Schedule::new(3, seed, faults.to_vec());
        [true, false].map(|simulated| {
            let heal = Some(HealInfo::default());
            let info = RunInfo { simulated, heal, plan: short_load(), ..RunInfo::default() };
            let judgement = judge_faults(&info, &schedule, records);
            assert_eq!(judgement.valid == Verdict::Valid, judgement.reasons().is_empty());
            judgement.reasons()
        })
    }

    fn counts(reasons: &[Vec<String>; 2]) -> [usize; 2] {
        [reasons[0].len(), reasons[1].len()]
    }

    #[test]
    fn what_a_power_loss_has_spared_is_named() {
        let loss = |kept: &[&str]| FaultRecord {
            evidence: serde_json::json!([{"lost": {"kept": kept}}]),
            ..record(1, Some(true))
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
    fn a_fault_that_has_missed_has_not_failed() {
        let schedule = Schedule::new(3, Some(7), vec![kill(1), kill(2)]);
        let judgement =
            judge_faults(&RunInfo::default(), &schedule, &[record(0, None), record(1, Some(false))]);
        assert_eq!(judgement.details[FAILED_FAULTS], 1);
    }

    #[test]
    fn only_effects_with_evidence_count() {
        let judged = |records: &[FaultRecord]| counts(&reasons(None, &[kill(1)], records));
        assert_eq!(judged(&[record(0, Some(true)), record(0, None)]), [0, 0]);
        assert_eq!(judged(&[record(0, None)]), [1, 1]);
        assert_eq!(judged(&[record(0, Some(true)), record(0, Some(false))]), [1, 1]);
        assert_eq!(judged(&[]), [1, 1]);
        assert_eq!(counts(&reasons(None, &[], &[])), [0, 0], "a test without faults needs no evidence");
    }

    #[test]
    fn each_fault_without_effect_is_named_in_real_and_simulated_runs() {
        let left_alone = [record(0, Some(true)), record(1, None), record(2, Some(true))];
        for reasons in reasons(None, &[kill(1), pause(2), pause(3)], &left_alone) {
            assert_eq!(
                reasons,
                ["fault 1 (pause n1) had no effect; missing: a process in the state \"stopped\""]
            );
        }
        for seed in [None, Some(7)] {
            for reasons in reasons(seed, &[pause(1), pause(100)], &[record(0, Some(true))]) {
                assert_eq!(
                    reasons,
                    ["fault 1 (pause n1) had no effect: the load ended before it could begin"]
                );
            }
        }
        let many: Vec<TimedFault> = (1..50).map(kill).collect();
        let [named, _] = reasons(None, &many, &[]);
        assert_eq!((named.len(), named[NAMED].as_str()), (11, "39 more of the faults had no effect"));
    }

    #[test]
    fn a_rolling_restart_is_no_evidence_for_an_upgrade() {
        let to = |at_ms, to| {
            TimedFault::new(at_ms, 1, Upgrade { targets: Targets::Nodes(vec![NodeId::new(1)]), to })
        };
        let records = [record(0, None), record(1, Some(true))];
        let [_, real] = reasons(Some(7), &[to(1, Some(Version::New)), to(2, None)], &records);
        assert!(real[0].starts_with("no upgrade fault is shown to have taken effect"), "{real:?}");
        let records = [record(0, Some(true)), record(1, None)];
        assert_eq!(counts(&reasons(Some(7), &[to(1, Some(Version::New)), to(2, None)], &records)), [0, 0]);
    }

    #[test]
    fn a_trigger_that_never_fired_is_named() {
        let faults = vec![kill(1).on("snapshot", 0), kill(2).on("election", 0), kill(3).on("election", 0)];
        let begun = FaultRecord { phase: FaultPhase::Start, ..record(2, Some(true)) };
        let info = RunInfo { heal: Some(HealInfo::default()), plan: short_load(), ..RunInfo::default() };
        let judgement = judge_faults(&info, &Schedule::new(3, Some(7), faults), &[begun]);
        assert_eq!(judgement.details[NEVER_FIRED], serde_json::json!(["snapshot"]));
    }

    #[test]
    fn drawn_faults_may_miss_if_others_had_an_effect() {
        let two = [kill(1), pause(2)];
        let judged = |records: &[FaultRecord]| counts(&reasons(Some(7), &two, records));
        assert_eq!(judged(&[record(0, Some(true)), record(1, Some(true))]), [0, 0]);
        assert_eq!(judged(&[record(0, Some(true)), record(1, None)]), [0, 1], "a sweep draws the kinds too");
        assert_eq!(judged(&[record(0, None), record(1, None)]), [2, 2]);
        let triggered = [kill(1), pause(2).on("snapshot", 0)];
        assert_eq!(counts(&reasons(Some(7), &triggered, &[record(0, Some(true))])), [0, 0]);
        assert_eq!(
            counts(&reasons(Some(7), &triggered[1..], &[record(0, None)])),
            [1, 1],
            "nothing happened"
        );
    }
}
