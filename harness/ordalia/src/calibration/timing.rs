//! Reads the timing of a system from the records of its calibration, and passes it on to plans.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_history::verdict::OperationSource;
use ordalia_history::verdict::only_reads;
use ordalia_history::verdict::text::duration;
use ordalia_history::{FaultPhase, Outcome, Process};
use ordalia_nemesis::{FaultRecord, Injection, Schedule, TimedFault, Until, Waited};
use ordalia_node::NodeId;
use ordalia_store::plan::{Failover, Preload, SETTINGS, Section, Setting, TestPlan, span};
use ordalia_store::record::{RunDirectory, RunInfo, StoredHistory, read_fault_records, read_json};
use serde::Deserialize;

use super::script::CALM_MS;
use crate::run::info_of;
use crate::{Catalog, Failure};

const NANOS_PER_MS: u64 = 1_000_000;
/// The load counts as sustained if the system serves this share of it. Then the limit of the system is not known.
const SUSTAINED_SHARE: f64 = 0.8;

/// The result of a calibration.
pub(super) struct Measured {
    /// A plan that has only the settings of the timing. It is empty if the system never served.
    pub timing: TestPlan,
    pub problem: Option<Problem>,
    /// Why a time is uncertain, in a system without a known leader.
    pub notes: Vec<String>,
}

/// What a calibration has waited for in vain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Problem {
    /// No write was acknowledged, or the cluster never passed its probes.
    NoService,
    /// No other node became the leader.
    NoSuccessor,
    /// The cluster did not work again after the fault with this label.
    NoRecovery(String),
}

impl Problem {
    pub(super) fn describe(&self, limit: Duration) -> String {
        let limit = span::text(limit);
        match self {
            Self::NoService => {
                format!("the calibration has failed: the system acknowledged no write within {limit}")
            }
            Self::NoSuccessor => format!(
                "the system did not fail over: {limit} after its leader was taken away, no other node had become the leader. If it \
                 needs longer, set failover-time in [defaults], such as \"3m\". If it has no failover, set failover-time = \"none\"."
            ),
            Self::NoRecovery(fault) => {
                format!(
                    "the system did not recover during the calibration, within {limit} after the end of: {fault}"
                )
            }
        }
    }
}

/// Reads what a calibration has measured.
pub(super) fn read(run: &RunDirectory) -> Result<Measured, Failure> {
    let info = info_of(run)?;
    let schedule: Schedule = read_json(&run.schedule(), "a fault schedule")?;
    let records = read_fault_records(&run.faults())?;
    let history = StoredHistory::open(&run.history())?;

    let mut first_write_ns = None;
    let mut answers_ns = Vec::new();
    let mut refusals_ns = Vec::new();
    history.each_of_clients(&mut |operation| {
        let Some(completed_ns) = operation.completed_ns else { return };
        if !operation.is_answered() {
            if operation.outcome == Outcome::Fail {
                refusals_ns.push(completed_ns);
            }
            return;
        }
        answers_ns.push(completed_ns);
        if operation.outcome == Outcome::Ok && !only_reads(&operation.f, &operation.input) {
            first_write_ns =
                Some(first_write_ns.map_or(completed_ns, |first_ns: u64| first_ns.min(completed_ns)));
        }
    });
    let has_begun = schedule.faults.is_empty() || !records.is_empty();
    let first_write_ns = match first_write_ns {
        Some(time_ns) if has_begun => time_ns,
        _ => {
            return Ok(Measured {
                timing: TestPlan::default(),
                problem: Some(Problem::NoService),
                notes: Vec::new(),
            });
        }
    };

    // The rate is that of the last part of the calm, after connections have been opened and caches are warm.
    let load_end_ns = info.phases.first().map_or(0, |load| load.end_ns);
    let calm_end_ns = records.first().map_or(load_end_ns, |record| record.time);
    let window_ns = CALM_MS * NANOS_PER_MS * 3 / 4;
    let window = calm_end_ns.saturating_sub(window_ns)..calm_end_ns;
    let rate_of = |times_ns: &[u64]| {
        let count = times_ns.iter().filter(|time_ns| window.contains(time_ns)).count();
        count as f64 * 1e9 / window_ns as f64
    };
    let rate = rate_of(&answers_ns);

    // In the deterministic engine, computing takes no time. So a node that refuses a request there is not overloaded, but does not serve.
    let handled_rate = if info.plan.deterministic { rate + rate_of(&refusals_ns) } else { rate };
    let is_saturated = info.rate().is_none_or(|offered| handled_rate < SUSTAINED_SHARE * offered);

    let mut measured = from_faults(&info, &schedule, &records, &history);
    measured.timing.first_write_time = Some(rounded(first_write_ns));
    measured.timing.sustained_rate = is_saturated.then_some((rate as u64).max(1));
    Ok(measured)
}

/// Reads the slowest failover and the slowest recovery.
fn from_faults(
    info: &RunInfo,
    schedule: &Schedule,
    records: &[FaultRecord],
    history: &dyn OperationSource,
) -> Measured {
    let record =
        |fault: u64, phase| records.iter().find(|record| record.fault == fault && record.phase == phase);
    let mut failover_ns = None;
    let mut recovery_ns = 0;
    let mut problem = None;
    let mut is_needed = false;
    let mut note = None;
    for timed in &schedule.faults {
        let (Some(start), Some(heal)) =
            (record(timed.id, FaultPhase::Start), record(timed.id, FaultPhase::Heal))
        else {
            break;
        };
        if let Some(until) = &timed.until {
            if heal.evidence[Until::FIRED] == true {
                let interruption_ns = match until.trigger.as_str() {
                    TimedFault::SERVED => interruption_ns(history, start, heal.time, info),
                    _ => None,
                };
                failover_ns = failover_ns.max(interruption_ns.or(Some(heal.time.saturating_sub(start.time))));
            } else if until.trigger == TimedFault::SERVED {
                let waited_ns = heal.time.saturating_sub(start.time);
                let fault = format!("{} of the fault \"{}\"", duration(waited_ns), start.label);
                if has_late_write(history, start, heal.time, info) {
                    // Some keys have failed over and others have not, so no time can be measured. Long faults are the safe guess.
                    failover_ns = failover_ns.max(Some(waited_ns / 3));
                    note = Some(format!(
                        "after {fault}, the other nodes still failed some requests, so the failover time is a guess"
                    ));
                } else {
                    // The others cannot do without this node, even if they can without another one.
                    is_needed = true;
                    note = Some(format!(
                        "after {fault}, no other node served. So the system is taken to have no failover; if it has a slower one, \
                         set failover-time"
                    ));
                }
            } else if failover_ns.is_none() {
                problem = Some(Problem::NoSuccessor);
            }
        }

        // The next fault has waited for the recovery. After the last one, the final heal has.
        let waited =
            record(timed.id + 1, FaultPhase::Start).and_then(|next| Waited::deserialize(&next.evidence).ok());
        let heal_start_ns = info.phases.get(1).map_or(0, |phase| phase.start_ns);
        let recovered_ns = match (waited, &info.heal) {
            (Some(waited), _) => waited.has_recovered.then_some(waited.waited_until_ns),
            (None, Some(last)) if last.problems.is_empty() => {
                // If a later fault has waited in vain, the probes pass but no write succeeds.
                let is_last =
                    timed.id + 1 == schedule.faults.len() as u64 || heal.evidence[Until::FIRED] == false;
                is_last.then_some(heal_start_ns + last.took_ms * NANOS_PER_MS)
            }
            (None, _) => None,
        };
        match recovered_ns {
            Some(recovered_ns) => recovery_ns = recovery_ns.max(recovered_ns.saturating_sub(heal.time)),
            None => {
                // The recovery takes longer than the calibration has waited, if it ever comes.
                recovery_ns = recovery_ns.max(heal_start_ns.saturating_sub(heal.time));
                problem = problem.or(Some(Problem::NoRecovery(start.label.clone())));
            }
        }
    }

    let mut notes = Vec::from_iter(note);
    if problem.is_none() && !info.has_leader {
        notes.extend(describe_slow_rejoin(&info.plan, Duration::from_nanos(recovery_ns)));
    }

    let failover = match failover_ns {
        Some(time_ns) if !is_needed => Failover::After(rounded(time_ns)),
        _ => Failover::Never,
    };
    let timing = TestPlan {
        failover_time: Some(failover),
        recovery_time: Some(rounded(recovery_ns)),
        ..TestPlan::default()
    };
    Measured { timing, problem, notes }
}

/// A warning, if a recovery took so long that the calibration may have gone on without a node.
fn describe_slow_rejoin(plan: &TestPlan, recovery: Duration) -> Option<String> {
    let limit = plan.rejoin_limit();
    if recovery < limit {
        return None;
    }
    Some(format!(
        "the calibration waits only {} for each node to take writes again, so its times may be wrong; if a node needs longer to \
         rejoin, set recovery-time and failover-time",
        span::text(limit)
    ))
}

/// The names of the nodes that a fault has taken away.
fn affected_nodes(start: &FaultRecord, info: &RunInfo) -> Vec<String> {
    let Ok(injection) = Injection::deserialize(&start.resolved) else { return Vec::new() };
    injection.removed(&NodeId::all(info.nodes)).iter().map(NodeId::to_string).collect()
}

/// True if a node that a fault has left alone has acknowledged a write in the second half of the fault.
fn has_late_write(history: &dyn OperationSource, start: &FaultRecord, end_ns: u64, info: &RunInfo) -> bool {
    let affected = affected_nodes(start, info);
    let second_half = start.time.midpoint(end_ns)..end_ns;
    let mut has_write = false;
    history.each_of_clients(&mut |operation| {
        let is_write = operation.outcome == Outcome::Ok && !only_reads(&operation.f, &operation.input);
        let is_late = operation.completed_ns.is_some_and(|time_ns| second_half.contains(&time_ns));
        let is_elsewhere =
            operation.node.as_deref().is_some_and(|node| !affected.iter().any(|hit| hit == node));
        has_write |= is_write && is_late && is_elsewhere;
    });
    has_write
}

/// How long a fault has interrupted the node that was the first to serve without the affected ones: until the first answer after its
/// last failure, or for its slowest answer.
///
/// The length of the fault would be too much. It ends only after many answers, and those come slowly while most clients wait for the
/// affected node.
fn interruption_ns(
    history: &dyn OperationSource,
    start: &FaultRecord,
    end_ns: u64,
    info: &RunInfo,
) -> Option<u64> {
    let affected = affected_nodes(start, info);
    // For each node: its longest latency, and the time of its first answer since its last failure.
    let mut by_node = BTreeMap::<String, (u64, Option<u64>)>::new();
    let mut previous = BTreeMap::new();
    history.each_of_clients(&mut |operation| {
        // A client may be stuck with one request that the system always refuses. Its retries say nothing about the others.
        let Process::Client(process) = operation.process else { return };
        let request = (operation.f.clone(), operation.key.clone(), operation.input.clone());
        let is_retry =
            previous.insert(process % info.concurrency().max(1) as u64, request.clone()) == Some(request);
        if is_retry && !operation.is_answered() {
            return;
        }

        let Some(node) = operation.node.as_deref().filter(|node| !affected.iter().any(|hit| hit == node))
        else {
            return;
        };
        let Some(completed_ns) =
            operation.completed_ns.filter(|time_ns| (start.time..=end_ns).contains(time_ns))
        else {
            return;
        };
        let invoked_ns = operation.invoked_ns.max(start.time);
        let (latency_ns, served_ns) = by_node.entry(node.to_owned()).or_default();
        if !operation.is_answered() {
            *served_ns = None;
            return;
        }
        *latency_ns = (*latency_ns).max(completed_ns.saturating_sub(invoked_ns));
        // An earlier request may have been served before the fault.
        if operation.invoked_ns >= start.time {
            served_ns.get_or_insert(completed_ns - start.time);
        }
    });
    by_node.into_values().filter_map(|(latency_ns, served_ns)| Some(served_ns?.max(latency_ns))).min()
}

/// A time, rounded up to two digits. More would only suggest a precision that one sample does not have.
fn rounded(time_ns: u64) -> Duration {
    let time_ms = time_ns.div_ceil(NANOS_PER_MS).max(1);
    Duration::from_millis(time_ms.next_multiple_of(10_u64.pow(time_ms.ilog10().saturating_sub(1))))
}

/// The settings that a calibration finds.
fn timing_settings() -> impl Iterator<Item = &'static Setting> {
    SETTINGS
        .iter()
        .filter(|setting| setting.spec.section == Section::Timing || setting.spec.name == "preload")
}

/// A plan with only the timing of another one.
pub(super) fn only_timing(plan: &TestPlan) -> TestPlan {
    let mut timing = TestPlan::default();
    for setting in timing_settings() {
        setting.copy(&mut timing, plan);
    }
    timing
}

/// A timing as lines for the table `[defaults]` of a target file.
pub fn lines(timing: &TestPlan) -> Vec<String> {
    let mut lines = Vec::new();
    for setting in timing_settings() {
        let Some(value) = setting.get(timing) else { continue };
        let quote = if value.parse::<u64>().is_ok() { "" } else { "\"" };
        lines.push(format!("{} = {quote}{value}{quote}", setting.spec.name));
    }
    lines
}

/// A plan with a measured timing, as far as neither the plan nor its target has a value.
///
/// # Errors
/// Fails if the target of the plan does not exist.
pub fn with_timing(catalog: &Catalog, plan: &TestPlan, timing: &TestPlan) -> Result<TestPlan, Failure> {
    let declared = catalog.startable_with(&plan.target, &plan.options)?.with_defaults(plan.clone());
    let mut plan = plan.clone();
    for setting in timing_settings().filter(|setting| setting.get(&declared).is_none()) {
        setting.copy(&mut plan, timing);
    }
    Ok(plan)
}

/// The timing that suits all of these systems: the longest times and the lowest rate, and data only if all can store it.
pub fn slowest(timings: &[TestPlan]) -> TestPlan {
    let timeouts =
        std::collections::BTreeSet::from_iter(timings.iter().flat_map(|plan| plan.timeouts.iter().flatten()));
    let preload = timings.iter().map(|plan| plan.preload).min().flatten();
    let has_any_preload = timings.iter().any(|plan| plan.preload.is_some());
    TestPlan {
        first_write_time: timings.iter().filter_map(|plan| plan.first_write_time).max(),
        failover_time: timings.iter().filter_map(|plan| plan.failover_time).max(),
        recovery_time: timings.iter().filter_map(|plan| plan.recovery_time).max(),
        sustained_rate: timings.iter().filter_map(|plan| plan.sustained_rate).min(),
        timeouts: (!timeouts.is_empty()).then(|| timeouts.into_iter().copied().collect()),
        // A side must not get the preload of its own file if the others get none.
        preload: preload.or(has_any_preload.then_some(Preload(0))),
        ..TestPlan::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timing(settings: &[(&str, &str)]) -> TestPlan {
        let mut plan = TestPlan::default();
        for (name, value) in settings {
            plan.set(name, value).unwrap();
        }
        plan
    }

    #[test]
    fn a_time_is_rounded_up_to_two_digits() {
        let rounded_ms = [0, 7, 432, 20_001].map(|ms| rounded(ms * NANOS_PER_MS).as_millis());
        assert_eq!(rounded_ms, [1, 7, 440, 21_000]);
    }

    #[test]
    fn only_a_recovery_that_reaches_the_limit_of_the_wait_gets_a_warning() {
        let plan = timing(&[("liveness", "90s")]);
        assert_eq!(describe_slow_rejoin(&plan, Duration::from_secs(44)), None);
        assert!(describe_slow_rejoin(&plan, Duration::from_secs(45)).unwrap().contains("waits only 45s"));
    }

    #[test]
    fn the_lines_of_a_timing_are_a_table_of_defaults() {
        let measured = timing(&[("failover-time", "1.5s"), ("sustained-rate", "90"), ("preload", "500KB")]);
        let table: ordalia_store::plan::SettingsTable = toml::from_str(&lines(&measured).join("\n")).unwrap();
        assert_eq!(table.0, measured);
    }

    #[test]
    fn a_comparison_suits_the_slowest_side_in_each_respect() {
        let quick = timing(&[("failover-time", "1s"), ("recovery-time", "9s"), ("preload", "500KB")]);
        let slow = timing(&[("failover-time", "20s"), ("recovery-time", "2s"), ("sustained-rate", "90")]);
        let expected = [
            ("failover-time", "20s"),
            ("recovery-time", "9s"),
            ("sustained-rate", "90"),
            ("preload", "none"),
        ];
        assert_eq!(slowest(&[quick, slow]), timing(&expected));
    }
}
