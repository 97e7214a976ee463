//! Reads the timing of a system from the records of its calibration, and passes it on to plans.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_history::verdict::OperationSource;
use ordalia_history::verdict::only_reads;
use ordalia_history::verdict::text::duration;
use ordalia_history::{FaultPhase, Outcome, Process, nanos};
use ordalia_nemesis::{FaultRecord, FirstEpisodes, Injection, Schedule, TimedFault};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_store::plan::{FailoverExpectation, HelpSection, PreloadSize, SETTINGS, Setting, TestPlan, span};
use ordalia_store::record::{RunDirectory, RunInfo, StoredHistory, read_fault_records, read_json};
use serde::Deserialize;

use crate::run::info_of;
use crate::{Catalog, Error};

const NANOS_PER_MS: u64 = 1_000_000;
/// A failover of this length makes the tests noticeably longer.
const LONG_FAILOVER_NS: u64 = 5_000 * NANOS_PER_MS;
/// The load counts as sustained if the system serves this share of it. Then the limit of the system is not known.
const SUSTAINED_SHARE: f64 = 0.8;

/// What a calibration has measured.
#[derive(Default)]
pub(super) struct Measurements {
    /// A plan that has only the settings of the timing. It is empty if the system never served.
    pub timing: TestPlan,
    pub problem: Option<Problem>,
    /// Describes the fault during which no other node took over, if there was one.
    pub missed_failover: Option<String>,
    /// Explains a long failover during which the system was partly available, if there was one.
    pub partial_outage: Option<String>,
    /// True if no node took over during a fault, and no other fault caused a failover either.
    pub lacks_failover: bool,
}

/// Why a timing is incomplete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Problem {
    /// The deterministic engine stopped the run for this reason.
    Engine(String),
    /// No write was acknowledged, or the cluster never passed its probes.
    NoService,
    /// The cluster did not work again after the fault with this label.
    NoRecovery(String),
}

impl Problem {
    pub(super) fn describe(&self, limit: Duration) -> String {
        let limit = span::text(limit);
        match self {
            Self::Engine(why) => {
                format!("calibration failed because the deterministic engine stopped: {why}")
            }
            Self::NoService => {
                format!("calibration failed: the system did not acknowledge a write within {limit}")
            }
            Self::NoRecovery(fault) => {
                format!(
                    "during calibration, the system did not recover within {limit} after this fault \
                     was healed: {fault}"
                )
            }
        }
    }
}

/// Reads what a calibration has measured.
pub(super) fn read(run: &RunDirectory) -> Result<Measurements, Error> {
    let info = info_of(run)?;
    if let Some(why) = info.determinism.as_ref().and_then(|engine| engine.failure.clone()) {
        return Ok(Measurements { problem: Some(Problem::Engine(why)), ..Measurements::default() });
    }
    let schedule: Schedule = read_json(&run.schedule(), "a fault schedule")?;
    let records = read_fault_records(&run.faults())?;
    let history = StoredHistory::open(&run.history())?;

    let mut first_write_ns = None;
    let mut answers_ns = Vec::new();
    let mut refusals_ns = Vec::new();
    history.each_of_clients(&mut |operation| {
        let Some(completed_ns) = operation.completed_ns else { return };
        if !operation.received_response() {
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
    // Without a fault, the load ends soon after the cluster has begun to work.
    let has_timed_out = records.is_empty() && info.load_duration_ms() >= span::in_ms(recovery_limit(&info));
    let Some(first_write_ns) = first_write_ns.filter(|_| !has_timed_out) else {
        return Ok(Measurements { problem: Some(Problem::NoService), ..Measurements::default() });
    };

    // Measure the rate at the end of the fault-free period, once connections are open and caches are warm.
    let load_end_ns = info.phases.first().map_or(0, |load| load.end_ns);
    let calm_end_ns = records.first().map_or(load_end_ns, |record| record.time);
    let window_ns = FirstEpisodes::CALM_MS * NANOS_PER_MS * 3 / 4;
    let window = calm_end_ns.saturating_sub(window_ns)..calm_end_ns;
    let rate_of = |times_ns: &[u64]| {
        let count = times_ns.iter().filter(|time_ns| window.contains(time_ns)).count();
        count as f64 * 1e9 / window_ns as f64
    };
    let rate = rate_of(&answers_ns);

    // In the deterministic engine, computing takes no time. So a node that refuses a request there is not overloaded, but does not serve.
    let handled_rate = if info.plan.is_deterministic() { rate + rate_of(&refusals_ns) } else { rate };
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
) -> Measurements {
    let record =
        |fault: u64, phase| records.iter().find(|record| record.fault == fault && record.phase == phase);
    let mut measured = Measurements::default();
    let mut failover_ns = None;
    let mut recovery_ns = None;
    for timed in &schedule.faults {
        let (Some(start), Some(heal), Some(healed)) = (
            record(timed.id, FaultPhase::Start),
            record(timed.id, FaultPhase::Heal),
            record(timed.id, FaultPhase::Healed),
        ) else {
            continue;
        };
        if let Some(until) = &timed.until {
            let length_ns = heal.time.saturating_sub(start.time);
            if heal.evidence.trigger_fired() != Some(true) {
                measured.missed_failover = Some(describe_missed_failover(&start.label, length_ns));
            } else if until.trigger == TimedFault::SERVED {
                let outage_ns = interruption_ns(history, start, heal.time, info).unwrap_or(length_ns);
                if failover_ns < Some(outage_ns) {
                    failover_ns = Some(outage_ns);
                    measured.partial_outage = describe_partial_outage(history, start, outage_ns);
                }
            } else {
                failover_ns = failover_ns.max(Some(length_ns));
            }
        }

        // The next fault has waited for the recovery. After the last one, the end of the load has.
        let next = records.iter().find(|record| record.fault == timed.id + 1);
        let waited = next.and_then(|next| next.evidence.recovery_wait());
        let last_wait_end_ns =
            info.load_duration_ms().saturating_sub(FirstEpisodes::GAP_MS).saturating_mul(NANOS_PER_MS);
        let recovered_ns = waited.map_or(last_wait_end_ns, |waited| waited.waited_until_ns);
        recovery_ns = recovery_ns.max(Some(recovered_ns.saturating_sub(heal.time)));
        // The two ends of the wait are rounded differently.
        if recovered_ns.saturating_sub(healed.time) + NANOS_PER_MS >= nanos(recovery_limit(info)) {
            measured.problem = Some(Problem::NoRecovery(start.label.clone()));
        }
    }

    measured.lacks_failover = measured.missed_failover.is_some() && failover_ns.is_none();
    measured.timing.failover_time = Some(match failover_ns {
        Some(time_ns) => FailoverExpectation::After(rounded(time_ns)),
        None if NodeGroup::is_replicated(&info.all_groups()) => FailoverExpectation::Unknown,
        None => FailoverExpectation::Never,
    });
    // If no node was restarted or cut off, the start of the cluster is the best estimate of a recovery.
    let start_ns = info.start_ms.unwrap_or(0).saturating_mul(NANOS_PER_MS);
    measured.timing.recovery_time = Some(rounded(recovery_ns.unwrap_or(start_ns)));
    measured
}

/// Completes a timing that was measured without a failover. A deposed leader may take longer to rejoin than a node that was
/// only restarted, so the recovery is assumed to take at least as long as the failover.
pub(super) fn adopt_declared_failover(timing: &mut TestPlan, declared: &TestPlan) {
    timing.failover_time = declared.failover_time;
    timing.recovery_time =
        timing.recovery_time.max(declared.failover_time.and_then(FailoverExpectation::time));
}

/// The longest wait for the first write and for each recovery, as the plan of the calibration has it.
fn recovery_limit(info: &RunInfo) -> Duration {
    info.plan.recovery_time.unwrap_or_default()
}

fn describe_missed_failover(label: &str, length_ns: u64) -> String {
    format!(
        "the system did not fail over within {} of the fault \"{label}\". If it needs longer, set \
         failover-time in [defaults], for example to \"3m\". If it has no failover, set failover-time \
         = \"none\".",
        duration(length_ns)
    )
}

/// A failover lasts until all requests are served again, which is surprising if most of them were served all along.
fn describe_partial_outage(
    history: &dyn OperationSource,
    start: &FaultRecord,
    outage_ns: u64,
) -> Option<String> {
    let middle = start.time + outage_ns / 4..start.time + outage_ns / 4 * 3;
    let mut has_write = false;
    history.each_of_clients(&mut |operation| {
        let is_write = operation.outcome == Outcome::Ok && !only_reads(&operation.f, &operation.input);
        has_write |= is_write && operation.completed_ns.is_some_and(|time_ns| middle.contains(&time_ns));
    });
    (has_write && outage_ns >= LONG_FAILOVER_NS).then(|| {
        format!(
            "during the fault \"{}\", some requests kept failing for {} while other writes succeeded. That counts as the \
             failover time. If those requests only wait for a lock or a lease to expire, set failover-time in [defaults].",
            start.label,
            duration(outage_ns)
        )
    })
}

/// The names of the nodes that a fault has taken away.
fn affected_nodes(start: &FaultRecord, info: &RunInfo) -> Vec<String> {
    let Ok(injection) = Injection::deserialize(&start.resolved) else { return Vec::new() };
    injection.removed(&NodeId::all(info.nodes)).iter().map(NodeId::to_string).collect()
}

/// Returns how long a fault interrupted the first node to resume service without the affected nodes: the time
/// until its first response after its last failure, or its highest latency.
///
/// The fault's duration would be an overestimate. The fault ends only after many responses, which arrive
/// slowly while most clients are waiting for the affected node.
fn interruption_ns(
    history: &dyn OperationSource,
    start: &FaultRecord,
    end_ns: u64,
    info: &RunInfo,
) -> Option<u64> {
    let affected = affected_nodes(start, info);
    // Each node's highest latency, and the time of its first response since its last failure.
    let mut by_node = BTreeMap::<String, (u64, Option<u64>)>::new();
    let mut previous = BTreeMap::new();
    history.each_of_clients(&mut |operation| {
        // A client may be stuck with one request that the system always refuses. Its retries say nothing about the others.
        let Process::Client(process) = operation.process else { return };
        let request = (operation.f.clone(), operation.key.clone(), operation.input.clone());
        let is_retry =
            previous.insert(process % info.concurrency().max(1) as u64, request.clone()) == Some(request);
        if is_retry && !operation.received_response() {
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
        if !operation.received_response() {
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
pub(crate) fn rounded(time_ns: u64) -> Duration {
    let time_ms = time_ns.div_ceil(NANOS_PER_MS).max(1);
    Duration::from_millis(time_ms.next_multiple_of(10_u64.pow(time_ms.ilog10().saturating_sub(1))))
}

/// The settings that a calibration finds.
fn timing_settings() -> impl Iterator<Item = &'static Setting> {
    SETTINGS
        .iter()
        .filter(|setting| setting.spec.section == HelpSection::Timing || setting.spec.name == "preload")
}

/// A plan with only the timing of another one.
pub(super) fn only_timing(plan: &TestPlan) -> TestPlan {
    let mut timing = TestPlan::default();
    for setting in timing_settings() {
        setting.copy(&mut timing, plan);
    }
    timing
}

/// Returns a plan without the settings that a calibration measures.
pub(crate) fn without_timing(plan: &TestPlan) -> TestPlan {
    let mut plan = plan.clone();
    for setting in timing_settings() {
        setting.copy(&mut plan, &TestPlan::default());
    }
    plan
}

/// Formats a timing as lines for a target file's `[defaults]` table.
pub fn lines(timing: &TestPlan) -> Vec<String> {
    let mut lines = Vec::new();
    for setting in timing_settings() {
        let Some(value) = setting.get(timing) else { continue };
        let quote = if value.parse::<u64>().is_ok() { "" } else { "\"" };
        lines.push(format!("{} = {quote}{value}{quote}", setting.spec.name));
    }
    lines
}

/// Applies a measured timing to the settings that neither the plan nor its target specifies.
///
/// # Errors
/// Fails if the plan's target does not exist.
pub fn with_timing(catalog: &Catalog, plan: &TestPlan, timing: &TestPlan) -> Result<TestPlan, Error> {
    let declared = catalog.startable_with(&plan.target, &plan.options)?.with_defaults(plan.clone());
    let mut plan = plan.clone();
    for setting in timing_settings().filter(|setting| setting.get(&declared).is_none()) {
        setting.copy(&mut plan, timing);
    }
    Ok(plan)
}

/// Whether a test that was planned for the timing `earlier` is unfair to a system with the timing `now`.
pub(super) fn has_outgrown(now: &TestPlan, earlier: &TestPlan) -> bool {
    /// Two calibrations of one system often differ by less than this factor.
    const TOLERANCE: f64 = 1.5;
    let costs = |timing: &TestPlan| {
        let failover = match timing.failover_time {
            Some(FailoverExpectation::After(time)) => Some(time),
            _ => None,
        };
        let times = [timing.first_write_time, failover, timing.recovery_time];
        let time_per_request = timing.sustained_rate.map_or(0.0, |rate| 1.0 / rate as f64);
        times.map(|time| time.unwrap_or_default().as_secs_f64()).into_iter().chain([time_per_request])
    };
    now.preload < earlier.preload
        || costs(now).zip(costs(earlier)).any(|(now, earlier)| now > earlier * TOLERANCE)
}

/// Returns a timing that suits all of these systems: the longest times, the lowest rate, and preloaded data
/// only if all can store it.
pub fn slowest(timings: &[TestPlan]) -> TestPlan {
    let timeouts =
        std::collections::BTreeSet::from_iter(timings.iter().flat_map(|plan| plan.timeouts.iter().flatten()));
    let preload = timings.iter().map(|plan| plan.preload).min().flatten();
    let has_any_preload = timings.iter().any(|plan| plan.preload.is_some());
    let mut failover_time = timings.iter().filter_map(|plan| plan.failover_time).max();
    // A system without a timing must still fail over, even if the others do not.
    if failover_time == Some(FailoverExpectation::Never)
        && timings.iter().any(|plan| plan.failover_time.is_none())
    {
        failover_time = Some(FailoverExpectation::Unknown);
    }
    TestPlan {
        first_write_time: timings.iter().filter_map(|plan| plan.first_write_time).max(),
        failover_time,
        recovery_time: timings.iter().filter_map(|plan| plan.recovery_time).max(),
        sustained_rate: timings.iter().filter_map(|plan| plan.sustained_rate).min(),
        timeouts: (!timeouts.is_empty()).then(|| timeouts.into_iter().copied().collect()),
        // A side must not get the preload of its own file if the others get none.
        preload: preload.or(has_any_preload.then_some(PreloadSize(0))),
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
    fn a_timing_is_outgrown_only_by_a_clearly_slower_system() {
        for (name, earlier, similar, slower) in [
            ("failover-time", "2s", "2500ms", "4s"),
            ("recovery-time", "2s", "100ms", "4s"),
            ("sustained-rate", "100", "80", "50"),
            ("preload", "500000", "500000", "none"),
        ] {
            let outgrows = |now| has_outgrown(&timing(&[(name, now)]), &timing(&[(name, earlier)]));
            assert_eq!([similar, slower].map(outgrows), [false, true], "{name}");
        }
    }

    #[test]
    fn a_time_is_rounded_up_to_two_digits() {
        let rounded_ms = [0, 7, 432, 20_001].map(|ms| rounded(ms * NANOS_PER_MS).as_millis());
        assert_eq!(rounded_ms, [1, 7, 440, 21_000]);
    }

    /// The failover time of three nodes whose leader was killed once for each of these faults. Each fault has its length in
    /// seconds, and whether a successor ended it.
    fn failover_time(faults: &[(u64, bool)]) -> Option<FailoverExpectation> {
        let mut timed = Vec::new();
        let mut records = Vec::new();
        for (id, &(seconds, has_fired)) in (0_u64..).zip(faults) {
            let until = ordalia_nemesis::HealTrigger::new(TimedFault::NEW_LEADER);
            timed.push(TimedFault::new(id, 1, ordalia_nemesis::Fault::kill(NodeId::new(1))).until(until));
            for (phase, offset) in
                [(FaultPhase::Start, 0), (FaultPhase::Heal, seconds), (FaultPhase::Healed, seconds)]
            {
                let record = serde_json::json!({
                    "time": (100 * id + offset) * 1_000 * NANOS_PER_MS, "fault": id, "kind": "kill", "phase": phase,
                    "label": "kill n1", "evidence": {"trigger_fired": has_fired},
                });
                records.push(serde_json::from_value(record).unwrap());
            }
        }
        let info = RunInfo { nodes: 3, ..RunInfo::default() };
        let history = ordalia_history::verdict::History::new(Vec::new()).unwrap();
        from_faults(&info, &Schedule::new(3, None, timed), &records, &history).timing.failover_time
    }

    #[test]
    fn the_longest_observed_failover_counts_even_if_a_later_one_never_happened() {
        let measured = failover_time(&[(1, true), (60, true), (90, false)]);
        assert_eq!(measured, Some(FailoverExpectation::After(Duration::from_secs(60))));
    }

    #[test]
    fn a_replicated_system_is_never_taken_to_have_no_failover() {
        assert_eq!(failover_time(&[(90, false)]), Some(FailoverExpectation::Unknown));
        assert_eq!(failover_time(&[]), Some(FailoverExpectation::Unknown));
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
