//! `recovery`: measures how soon the system responded after a fault was healed.

mod quiet;
mod responses;

use std::time::Duration;

use quiet::QuietTimes;
pub use responses::ResponsesAfterFaults;
use serde::{Deserialize, Serialize};

use crate::verdict::details::Details;
use crate::verdict::text::duration;
use crate::verdict::{Budget, Checker, HistoryView, Judgement, OperationSource, Verdict};
use crate::{FaultWindow, Operation, nanos};

/// Measures the time from each heal to the first response to an operation *invoked after the heal*. If faults
/// overlap, timing starts once no fault is active. If one operation type keeps failing while others receive
/// responses, the system is not considered recovered until that type succeeds.
///
/// The verdict is invalid if the system never responds after the last heal, provided that clients kept trying
/// for long enough. If they did not, the verdict is unknown.
#[derive(Clone, Copy, Debug)]
pub struct RecoveryTimeChecker {
    /// How long clients must go without a response before the verdict is invalid.
    pub bound: Duration,
}

impl Default for RecoveryTimeChecker {
    /// Allows ten seconds for a recovery.
    fn default() -> Self {
        Self { bound: Duration::from_secs(10) }
    }
}

/// The recovery from one fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultRecovery {
    /// The fault's number in its schedule.
    pub fault: u64,
    /// The fault kind, such as `kill` or `partition`.
    pub kind: String,
    /// The fault's label in reports.
    pub label: String,
    /// When the fault was healed. All times in this struct are in nanoseconds since the start of the load
    /// phase.
    pub healed_ns: Option<u64>,
    /// When the last active fault was healed.
    pub clear_ns: Option<u64>,
    /// The time of the first response after `clear_ns`, or of the first success for an operation type that
    /// kept failing.
    pub first_ok_ns: Option<u64>,
    /// The time from `clear_ns` to `first_ok_ns`, excluding any long pause during which all clients were
    /// idle.
    pub recovery_ns: Option<u64>,
    /// The number of the next fault, if it started before any response arrived. In that case, recovery was
    /// not measured.
    pub interrupted_by: Option<u64>,
    /// The operation types that never succeeded after the fault, but were rarely attempted. Only the
    /// end-of-run probe can confirm whether they recovered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
}

impl Checker for RecoveryTimeChecker {
    fn name(&self) -> &str {
        Self::NAME
    }

    fn judge(&self, history: &HistoryView<'_>, _budget: &Budget) -> Judgement {
        self.judge_source(history)
    }

    fn judge_in_passes(&self, source: &dyn OperationSource) -> Option<Judgement> {
        Some(self.judge_source(source))
    }
}

impl RecoveryTimeChecker {
    /// The name of the checker in verdicts.
    pub const NAME: &str = "recovery";

    fn judge_source(&self, source: &dyn OperationSource) -> Judgement {
        let faults = source.faults();
        let mut responses = ResponsesAfterFaults::after(&faults);
        let mut quiet = QuietTimes::new(&faults);
        let mut attempt_span = AttemptSpan::after_last_heal(&faults);
        source.each_of_clients(&mut |operation| {
            responses.add(operation);
            quiet.add(operation);
            attempt_span.add(operation);
        });
        let mut recoveries = recoveries(&faults, &responses);
        for recovery in &mut recoveries {
            recovery.wait_for_each_kind(&quiet, &faults);
            recovery.leave_out_idle_time(&quiet);
        }
        let mut judgement = Judgement::new(Verdict::Valid);
        self.judge_the_end(&faults, attempt_span.length_ns(), &responses, &mut judgement);
        judgement.detail("worst_ns", recoveries.iter().filter_map(|recovery| recovery.recovery_ns).max());
        judgement.set(&FaultRecoverySummary { recoveries });
        judgement
    }

    /// Checks whether the system recovered after the last heal.
    fn judge_the_end(
        &self,
        faults: &[FaultWindow],
        tried_ns: u64,
        responses: &ResponsesAfterFaults,
        judgement: &mut Judgement,
    ) {
        if let Some(fault) = faults.iter().find(|fault| fault.end_ns.is_none()) {
            judgement.unknown("never-healed", format!("the fault \"{}\" was never healed", name(fault)));
            return;
        }
        let Some(last) = faults.iter().max_by_key(|fault| fault.end_ns) else { return };
        let healed = last.end_ns.unwrap_or(u64::MAX);
        if responses.first_from(healed).is_some() {
            return;
        }
        let fault = name(last);
        let tried = duration(tried_ns);
        if u128::from(tried_ns) >= self.bound.as_nanos() {
            let reason = format!(
                "the system did not recover: no operation received a response in the {tried} after \
                 {fault} was healed"
            );
            judgement.broken("not-recovered", reason);
        } else {
            let bound = duration(nanos(self.bound));
            let reason = format!(
                "no operation received a response after {fault} was healed, but clients tried for only \
                 {tried} of the required {bound}"
            );
            judgement.unknown("not-tried", reason);
        }
    }
}

/// Clients that ask for nothing for this long are waiting on purpose, as before their final reads.
const IDLE_NS: u64 = 1_000_000_000;

impl FaultRecovery {
    /// Does not count a long time after the heal in which no client asked for anything.
    fn leave_out_idle_time(&mut self, quiet: &QuietTimes) {
        let Some((clear_ns, recovery_ns)) =
            self.clear_ns.zip(self.recovery_ns).filter(|(_, ns)| *ns > IDLE_NS)
        else {
            return;
        };
        let idle_ns = quiet.idle_ns(clear_ns);
        if idle_ns > IDLE_NS {
            self.recovery_ns = Some(recovery_ns.saturating_sub(idle_ns));
        }
    }

    /// Moves the recovery time from the first response to the point at which no operation type keeps failing.
    fn wait_for_each_kind(&mut self, quiet: &QuietTimes, faults: &[FaultWindow]) {
        let Some((clear_ns, answered_ns)) = self.clear_ns.zip(self.first_ok_ns) else { return };
        let next = next_fault(faults, clear_ns);
        let next_ns = next.map_or(u64::MAX, |next| next.start_ns);
        let mut recovered_ns = answered_ns;
        for (kind, attempts) in quiet.attempts(clear_ns) {
            if attempts.keep_failing_from(answered_ns) {
                recovered_ns = recovered_ns.max(attempts.success_ns.unwrap_or(u64::MAX));
            } else if attempts.success_ns.is_none() {
                self.unconfirmed.push(kind.to_owned());
            }
        }
        self.first_ok_ns = Some(recovered_ns).filter(|ns| *ns <= next_ns && *ns < u64::MAX);
        self.recovery_ns = self.first_ok_ns.map(|ns| ns - clear_ns);
        self.interrupted_by = if self.first_ok_ns.is_none() { next.map(|next| next.fault) } else { None };
    }
}

/// The first fault that starts at this time or later.
fn next_fault(faults: &[FaultWindow], from_ns: u64) -> Option<&FaultWindow> {
    faults.iter().filter(|fault| fault.start_ns >= from_ns).min_by_key(|fault| fault.start_ns)
}

fn name(fault: &FaultWindow) -> &str {
    if fault.label.is_empty() { &fault.kind } else { &fault.label }
}

/// The period in which clients sent requests after the last heal: from the first such invocation to the last event of
/// any such operation.
struct AttemptSpan {
    healed_ns: u64,
    span_ns: Option<(u64, u64)>,
}

impl AttemptSpan {
    fn after_last_heal(faults: &[FaultWindow]) -> Self {
        Self {
            healed_ns: faults.iter().filter_map(|fault| fault.end_ns).max().unwrap_or(u64::MAX),
            span_ns: None,
        }
    }

    fn add(&mut self, operation: &Operation) {
        if operation.invoked_ns >= self.healed_ns {
            let (_, last_ns) = self.span_ns.get_or_insert((operation.invoked_ns, operation.invoked_ns));
            *last_ns = operation.completed_ns.unwrap_or(operation.invoked_ns).max(*last_ns);
        }
    }

    fn length_ns(&self) -> u64 {
        self.span_ns.map_or(0, |(first_ns, last_ns)| last_ns - first_ns)
    }
}

/// Measures the recovery from each fault, up to the first response of any type. The results are ordered by
/// fault start time.
pub fn recoveries(faults: &[FaultWindow], responses: &ResponsesAfterFaults) -> Vec<FaultRecovery> {
    faults.iter().map(|fault| measure(fault, faults, responses)).collect()
}

fn measure(fault: &FaultWindow, faults: &[FaultWindow], responses: &ResponsesAfterFaults) -> FaultRecovery {
    let clear_ns = fault.end_ns.and_then(|end| clear_from(end, faults));
    let first_ok_ns = clear_ns.and_then(|clear| responses.first_from(clear));
    let interrupted_by = clear_ns
        .and_then(|clear| next_fault(faults, clear))
        .filter(|next| first_ok_ns.is_none_or(|first| first > next.start_ns))
        .map(|next| next.fault);
    let first_ok_ns = if interrupted_by.is_some() { None } else { first_ok_ns };
    FaultRecovery {
        fault: fault.fault,
        kind: fault.kind.clone(),
        label: fault.label.clone(),
        healed_ns: fault.end_ns,
        clear_ns,
        first_ok_ns,
        recovery_ns: first_ok_ns.zip(clear_ns).map(|(first, clear)| first - clear),
        interrupted_by,
        unconfirmed: Vec::new(),
    }
}

/// The first time from `time` on at which no fault is active; `None` if there is none. Faults must be sorted
/// by their start.
fn clear_from(time: u64, faults: &[FaultWindow]) -> Option<u64> {
    let mut clear = time;
    for fault in faults {
        if fault.start_ns < clear && fault.end_ns.is_none_or(|end| end > clear) {
            clear = fault.end_ns?;
        }
    }
    Some(clear)
}

/// How the system recovered from its faults.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FaultRecoverySummary {
    /// One entry per fault.
    pub recoveries: Vec<FaultRecovery>,
}

impl Details for FaultRecoverySummary {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdict::History;
    use crate::{Event, EventType, FaultPhase, Outcome, Process, Value, fault_event_value};

    fn operation(f: &str, invoked_ns: u64, outcome: Outcome) -> Operation {
        Operation {
            process: Process::Client(0),
            f: f.into(),
            key: None,
            input: Value::Null,
            output: Value::Null,
            outcome,
            error: None,
            node: None,
            invoked_ns,
            intended_ns: None,
            completed_ns: Some(invoked_ns + 1),
            invoke_index: invoked_ns,
            complete_index: Some(invoked_ns + 1),
        }
    }

    /// What the checker says about the recovery from a fault that starts at 0.
    fn judged(healed_ns: u64, operations: Vec<Operation>) -> Value {
        let event = |(time, phase)| {
            let value = fault_event_value(0, phase, "");
            Event::new(0, time, Process::Nemesis, EventType::Info, "kill".into(), value)
        };
        let events = [(0, FaultPhase::Start), (healed_ns, FaultPhase::Healed)].map(event).into();
        let judgement = RecoveryTimeChecker::default().judge_source(&History { events, operations });
        serde_json::json!(judgement)["recoveries"][0].clone()
    }

    /// The recovery in milliseconds from a fault that ends at 1,000 ms. Each read has its start, its end and its outcome.
    fn recovery_ms(reads: &[(u64, u64, Outcome)]) -> Option<u64> {
        const MS: u64 = 1_000_000;
        let read = |(start, end, outcome): &(u64, u64, Outcome)| Operation {
            completed_ns: Some(end * MS),
            ..operation("read", start * MS, *outcome)
        };
        judged(1_000 * MS, reads.iter().map(read).collect())["recovery_ns"].as_u64().map(|ns| ns / MS)
    }

    #[test]
    fn only_a_long_time_in_which_no_client_waits_is_left_out() {
        use Outcome::{Info, Ok};
        assert_eq!(recovery_ms(&[(0, 500, Info), (6_000, 6_020, Ok)]), Some(20));
        assert_eq!(recovery_ms(&[(900, 3_000, Info), (6_000, 6_020, Ok)]), Some(2_020), "a client waited");
        assert_eq!(recovery_ms(&[(6_000, 7_000, Info), (7_000, 7_020, Ok)]), Some(1_020));
        assert_eq!(recovery_ms(&[(1_900, 4_000, Ok)]), Some(3_000), "the pause is short");
        assert_eq!(recovery_ms(&[(6_000, 7_000, Info)]), None);
    }

    /// The recovery from a fault that ends at 100, with a read that succeeds at 110 and writes at 120, 130, … with these
    /// outcomes.
    fn recovery(writes: &[Outcome]) -> (Option<u64>, Vec<String>) {
        let first = [operation("write", 50, Outcome::Ok), operation("read", 109, Outcome::Ok)];
        let writes = (119..).step_by(10).zip(writes).map(|(at, outcome)| operation("write", at, *outcome));
        let recovery = judged(100, first.into_iter().chain(writes).collect());
        let unconfirmed = serde_json::from_value(recovery["unconfirmed"].clone()).unwrap_or_default();
        (recovery["recovery_ns"].as_u64(), unconfirmed)
    }

    #[test]
    fn a_system_has_recovered_when_no_kind_keeps_failing() {
        use Outcome::{Fail, Info, Ok};
        assert_eq!(recovery(&[Fail, Ok]), (Some(10), vec![]));
        assert_eq!(recovery(&[Fail, Info, Fail, Fail, Fail, Ok]), (Some(70), vec![]));
        assert_eq!(recovery(&[Fail; 5]), (None, vec![]));
        assert_eq!(recovery(&[]), (Some(10), vec!["write".to_owned()]));
    }
}
