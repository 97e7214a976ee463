//! Evidence of faults: which ones took effect, and whether data was at risk at the time.

use std::collections::BTreeMap;
use std::ops::Range;

use ordalia_history::verdict::text::duration;
use ordalia_history::{FaultEffect, FaultPhase, FaultWindow};
use ordalia_nemesis::{FaultRecord, Injection, RequestedFault, TimedFault};
use ordalia_node::NodeId;
use serde::Deserialize;

use super::derive::is_transient_disk_error;
use super::writes::Writes;
use super::{CoverageEntry, RequirementScope};
use crate::run::StreamedRun;

/// A fault that took effect.
pub(super) struct EffectiveFault<'a> {
    pub timed: &'a TimedFault,
    pub window: FaultWindow,
    /// What was injected, with roles resolved to nodes. `None` if the record is missing or malformed.
    pub injection: Option<Injection>,
    /// From when the injection completed until the heal began, in nanoseconds since the start of the load.
    pub active_ns: Range<u64>,
    pub has_data_at_risk: bool,
}

/// The faults that took effect in a run.
pub(super) struct EffectiveFaults<'a> {
    run: &'a StreamedRun<'a>,
    pub effective: Vec<EffectiveFault<'a>>,
    /// The records for each fault ID.
    records: BTreeMap<u64, Vec<&'a FaultRecord>>,
    /// True if the nodes share state without ever sending a message, for example through a file. Network faults then
    /// have no effect.
    is_silent: bool,
    first_write_ns: Option<u64>,
}

/// Maps each fault ID to whether the fault took effect, omitting faults whose records do not say. If a fault's records
/// disagree, it is considered to have had no effect.
pub(crate) fn recorded_effects(records: &[FaultRecord]) -> BTreeMap<u64, bool> {
    let mut effects = BTreeMap::new();
    for record in records {
        if let Some(effective) = record.effective {
            *effects.entry(record.fault).or_insert(true) &= effective;
        }
    }
    effects
}

/// Explains why a script step ended before its trigger fired, and what to change.
fn explain_missed_event(step: &EffectiveFault<'_>, trigger: &str) -> String {
    if step.timed.round.is_some() && [TimedFault::NEW_LEADER, TimedFault::DISK_WRITE].contains(&trigger) {
        let time = duration(step.active_ns.end.saturating_sub(step.active_ns.start));
        return format!(
            "it ended after {time} without {trigger}; a round stops waiting for that after its `for`, or as soon as \
             three writes are acknowledged"
        );
    }
    let time = duration(step.timed.for_ms.saturating_mul(1_000_000));
    format!("it timed out after {time} waiting for {trigger}; increase its `for`")
}

impl<'a> EffectiveFaults<'a> {
    /// Collects the evidence. `has_state` is true if the workload stores data.
    pub fn new(run: &'a StreamedRun<'a>, writes: &Writes, has_state: bool) -> Self {
        let has_no_traffic =
            run.info.traffic.is_some_and(|sent| sent.between_nodes == 0 && sent.with_services == 0);
        let is_silent = has_no_traffic && has_state;
        let mut records = BTreeMap::<_, Vec<_>>::new();
        for record in run.faults {
            records.entry(record.fault).or_default().push(record);
        }

        let effects = recorded_effects(run.faults);
        let mut effective = Vec::new();
        for window in run.history.faults() {
            let Some(timed) = run.schedule.faults.get(window.fault as usize) else { continue };
            if effects.get(&window.fault) != Some(&true) || (is_silent && timed.fault.kind().is_of_links()) {
                continue;
            }
            let fault_records = records.get(&window.fault).map_or(&[][..], Vec::as_slice);
            let record = |phase| fault_records.iter().find(|record| record.phase == phase);
            let start_ns = record(FaultPhase::Started).map_or(window.start_ns, |record| record.time);
            let end_ns = record(FaultPhase::Heal).map(|record| record.time).or(window.end_ns);
            effective.push(EffectiveFault {
                timed,
                injection: record(FaultPhase::Start)
                    .and_then(|start| Injection::deserialize(&start.resolved).ok()),
                active_ns: start_ns..end_ns.unwrap_or(u64::MAX),
                has_data_at_risk: writes.is_exposed_to(&window),
                window,
            });
        }
        Self { run, effective, records, is_silent, first_write_ns: writes.first_ns() }
    }

    /// Returns the faults that count towards coverage: those that took effect while data was at risk.
    pub fn counted(&self) -> impl Iterator<Item = &EffectiveFault<'a>> + Clone {
        self.effective.iter().filter(|fault| fault.has_data_at_risk)
    }

    /// Returns the scheduled faults that satisfy a request. Weaker variants of a fault, such as a rolling restart in
    /// place of an upgrade, are returned only if the schedule has nothing else that matches.
    pub fn candidates(&self, requested: &RequestedFault) -> Vec<&'a TimedFault> {
        let mut candidates =
            Vec::from_iter(self.run.schedule.faults.iter().filter(|timed| requested.matches(timed)));
        let is_whole = |timed: &&TimedFault| timed.fault.evidence_name() == timed.fault.name();
        if candidates.iter().any(is_whole) {
            candidates.retain(is_whole);
        }
        candidates
    }

    /// Counts the `candidates` that took effect while data was at risk. They must be in schedule order.
    pub fn count(&self, candidates: &[&TimedFault]) -> u64 {
        let is_candidate = |id: u64| candidates.binary_search_by_key(&id, |timed| timed.id).is_ok();
        self.counted().filter(|fault| is_candidate(fault.timed.id)).count() as u64
    }

    /// Explains why none of the `candidates` counts towards coverage, and what to change.
    pub fn advise(&self, candidates: &[&TimedFault]) -> String {
        let Some(first) = candidates.first() else {
            return "no such fault was scheduled, because the load phase is too short or the cluster is \
                 too small; use a longer --time-limit, or more --nodes"
                .to_owned();
        };
        let is_handwritten = self.run.schedule.seed.is_none();
        let took_effect =
            self.effective.iter().any(|fault| candidates.iter().any(|timed| timed.id == fault.timed.id));
        if took_effect {
            let Some(first_write_ns) = self.first_write_ns else {
                return "no write was acknowledged during the load phase; use a longer --time-limit"
                    .to_owned();
            };
            let change = if is_handwritten { "start the fault later" } else { "use a longer --time-limit" };
            return format!(
                "the first write was acknowledged only after {}; {change}",
                duration(first_write_ns)
            );
        }
        if is_handwritten {
            // The per-step requirements already explain this.
            return String::new();
        }
        let attempted = candidates.iter().find(|timed| self.records.contains_key(&timed.id));
        self.explain_miss(attempted.unwrap_or(first))
    }

    /// Explains why a handwritten fault did not meet its requirement, or returns `None` if it did.
    pub fn check_step(&self, id: u64) -> Option<String> {
        let Some(timed) = self.run.schedule.faults.get(id as usize) else { return Some(String::new()) };
        let Some(effective) = self.effective.iter().find(|fault| fault.timed.id == id) else {
            return Some(self.explain_miss(timed));
        };
        // Only script steps, which have an `origin`, must end on their trigger. A fault from a recorded schedule may
        // time out instead.
        timed.origin.as_ref()?;
        for record in self.records.get(&id).into_iter().flatten() {
            if let Some(until) = &timed.until
                && record.evidence.trigger_fired() == Some(false)
            {
                return Some(explain_missed_event(effective, &until.trigger));
            }
        }
        let why = "it timed out waiting for the cluster to recover and acknowledge a write; increase it with --set recovery-time=TIME";
        self.lacked_recovery(id).then(|| why.to_owned())
    }

    /// Returns whether a fault was healed because the injector saw another node become the leader or serve a write.
    pub fn ended_at_failover(&self, timed: &TimedFault) -> bool {
        self.was_ended_by(timed, TimedFault::NEW_LEADER) || self.was_ended_by(timed, TimedFault::SERVED)
    }

    fn was_ended_by(&self, timed: &TimedFault, trigger: &str) -> bool {
        let mut records = self.records.get(&timed.id).into_iter().flatten();
        timed.until.as_ref().is_some_and(|until| until.trigger == trigger)
            && records.any(|record| record.evidence.trigger_fired() == Some(true))
    }

    /// Records how many rounds (back-to-back partitions that each last until a trigger fires) were ended by `trigger`.
    pub fn record_round_event(&self, entry: &mut CoverageEntry, trigger: &str) {
        let mut rounds = Vec::from_iter(&self.run.schedule.faults);
        rounds.retain(|timed| timed.round.is_some() && timed.triggers().any(|name| name == trigger));
        let count = rounds.iter().filter(|timed| self.was_ended_by(timed, trigger)).count();
        let is_generated = self.run.schedule.seed.is_some();

        // Do not require a trigger if the test's time limit cut short every round that waited for it.
        if is_generated && count == 0 && !rounds.iter().any(|timed| self.has_reached_limit(timed)) {
            entry.scope = RequirementScope::Optional;
            return entry.record(0, || format!("no round waited for {trigger} until its limit"));
        }
        let change = if is_generated {
            "increase --rate, or --failover-time if a bare majority needs longer to take over"
        } else {
            "increase their `for_ms`, or choose another `until`"
        };
        entry.record(count as u64, || {
            format!("all rounds that waited for {trigger} ended without it; {change}")
        });
    }

    /// Returns whether a fault ran for its maximum duration. Timers are imprecise, so 90% of that duration is enough.
    fn has_reached_limit(&self, timed: &TimedFault) -> bool {
        let Some([first, .., last]) = self.records.get(&timed.id).map(Vec::as_slice) else { return false };
        last.time.saturating_sub(first.time) >= timed.for_ms.saturating_mul(900_000)
    }

    /// Whether a fault timed out waiting for the cluster to recover from the previous one.
    pub fn lacked_recovery(&self, id: u64) -> bool {
        self.records
            .get(&id)
            .into_iter()
            .flatten()
            .any(|record| record.evidence.recovery_wait().is_some_and(|waited| !waited.has_recovered))
    }

    /// Explains why a fault had no effect, and what to change.
    fn explain_miss(&self, timed: &TimedFault) -> String {
        if self.is_silent && timed.fault.kind().is_of_links() {
            return "it had no effect, because the nodes never sent a message; if they share data some \
                 other way, omit it from --faults"
                .to_owned();
        }
        let Some(records) = self.records.get(&timed.id) else {
            // A search skips the episodes that its budget has no room for.
            let may_be_skipped = self.run.info.plan.randomize && self.run.schedule.tail_ms.is_some();
            let limit = if may_be_skipped { "--budget or --time-limit" } else { "--time-limit" };
            return format!(
                "it had no effect, because the load phase ended before it could start; use a longer {limit}"
            );
        };
        let change = if self.run.schedule.seed.is_some() && timed.target_trigger().is_some() {
            "check that its trigger can fire, use a longer --time-limit, or omit it from --faults"
        } else if self.run.schedule.seed.is_some() {
            "use a longer --time-limit, or omit it from --faults"
        } else if timed.fault.kind() == ordalia_nemesis::FaultKind::Crash {
            "its nodes did not reach the crash point, so choose another `point` or a longer `for`"
        } else {
            "change its timing or the nodes it targets"
        };
        match records.iter().find_map(|record| record.error.as_ref()) {
            Some(error) => format!("it had no effect: {error}; {change}"),
            None => format!("it had no effect (missing: {}); {change}", timed.fault.kind().evidence()),
        }
    }

    /// Counts the transient disk errors after which an affected node had to recover from its files.
    pub fn restarted_disk_errors(&self) -> u64 {
        let is_restarted = |error: &&EffectiveFault<'_>| {
            let mut records = self.records.get(&error.timed.id).into_iter().flatten();
            let ends_node = |later: &EffectiveFault<'_>| {
                later.window.start_ns > error.window.start_ns
                    && later.window.has(FaultEffect::EndsProcess)
                    && !later.window.has(FaultEffect::DisturbsDisk)
                    && later.window.nodes.iter().any(|node| error.window.nodes.contains(node))
            };
            records.any(|record| record.evidence.has_restart_after_disk_error())
                || self.effective.iter().any(ends_node)
        };
        self.counted().filter(|fault| is_transient_disk_error(fault.timed)).filter(is_restarted).count()
            as u64
    }

    /// Returns whether a fault affected only nodes with this role.
    pub fn hits_role(&self, fault: &EffectiveFault<'_>, role: &str) -> bool {
        let cluster = NodeId::all(self.run.info.nodes);
        let removed =
            fault.injection.as_ref().map(|injection| injection.removed(&cluster)).unwrap_or_default();
        // Partitioning off a whole role isolates no individual node, so also check the group that the fault targets.
        fault.timed.group.as_deref() == Some(role)
            || (!removed.is_empty() && removed.iter().all(|node| self.run.info.group_of(*node) == Some(role)))
    }
}
