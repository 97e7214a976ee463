//! Postpones faults until a [`WaitCondition`] is met. A *stage* is a fault with such a condition, plus all later faults
//! up to the next condition. Its faults are *held* until the condition is met, which *opens* the stage.

use super::progress::Progress;
use super::{Input, NemesisAction, WakeReason};
use crate::{RecoveryWaitOutcome, TimedFault, WaitCondition};

const NANOS_PER_MS: u64 = 1_000_000;

/// A schedule's stages, in order. Faults before the first wait belong to no stage.
#[derive(Debug)]
pub(super) struct Stages(Vec<Stage>);

#[derive(Debug)]
struct Stage {
    /// The index of the stage's first fault, which carries the wait condition.
    first: usize,
    wait: WaitCondition,
    /// The planned start of the first fault, in milliseconds.
    planned_ms: u64,
    /// The planned time between the end of the earlier faults and the first fault, in milliseconds.
    gap_ms: u64,
    /// When all earlier faults were first observed to have ended.
    quiet_since_ns: Option<u64>,
    /// The actual start of the first fault, in milliseconds, once the stage is open.
    start_ms: Option<u64>,
}

/// What to do with a held fault.
pub(super) enum Decision {
    /// Keep holding the fault, and have the driver perform this action.
    Hold(NemesisAction),
    /// Start the fault at `start_ms`. A stage's first fault also receives the outcome of its wait for recovery.
    Release { start_ms: u64, waited: Option<RecoveryWaitOutcome> },
}

impl Stages {
    pub(super) fn new(faults: &[TimedFault]) -> Self {
        let mut stages = Vec::new();
        let mut earlier_end_ms = 0;
        for (position, timed) in faults.iter().enumerate() {
            if let Some(wait) = timed.wait {
                stages.push(Stage {
                    first: position,
                    wait,
                    planned_ms: timed.at_ms,
                    gap_ms: timed.at_ms.saturating_sub(earlier_end_ms),
                    quiet_since_ns: None,
                    start_ms: None,
                });
            }
            earlier_end_ms = earlier_end_ms.max(timed.end_ms());
        }
        Self(stages)
    }

    /// True if the fault at this position belongs to a stage.
    pub(super) fn holds(&self, position: usize) -> bool {
        self.0.first().is_some_and(|stage| stage.first <= position)
    }

    /// True if the fault at this position is the first of a stage.
    pub(super) fn begin_at(&self, position: usize) -> bool {
        self.0.binary_search_by_key(&position, |stage| stage.first).is_ok()
    }

    /// True if the fault at this position belongs to a stage that has not opened.
    pub(super) fn is_closed_at(&self, position: usize) -> bool {
        self.index_of(position).is_some_and(|index| self.0[index].start_ms.is_none())
    }

    fn index_of(&self, position: usize) -> Option<usize> {
        self.0.partition_point(|stage| stage.first <= position).checked_sub(1)
    }

    /// Decides whether to release the held fault at `position`. Only a stage's first fault can open it; the others poll
    /// until it does.
    pub(super) fn decide(
        &mut self,
        position: usize,
        faults: &[Progress],
        now_ns: u64,
        input: &Input,
        poll_interval_ns: u64,
    ) -> Decision {
        let index = self.index_of(position).expect("a held fault belongs to a stage");
        let is_next = index == 0 || self.0[index - 1].start_ms.is_some();
        let stage = &mut self.0[index];
        if let Some(start_ms) = stage.start_ms {
            let offset_ms = faults[position].timed.at_ms.saturating_sub(stage.planned_ms);
            return Decision::Release { start_ms: start_ms.saturating_add(offset_ms), waited: None };
        }

        let retry_after = |wait_ns: u64| {
            Decision::Hold(NemesisAction::Wait(now_ns.saturating_add(wait_ns), WakeReason::Due))
        };
        if position != stage.first {
            // Even if the stage opened right now, its faults would not be due until after the gap, so wait that long
            // before checking again.
            return retry_after(stage.gap_ms.saturating_mul(NANOS_PER_MS).max(poll_interval_ns));
        }
        if !is_next {
            // The previous stage has not opened yet, and this one cannot open until that stage's gap has elapsed, so
            // wait that long before checking again.
            let earlier_gap_ms = self.0[index - 1].gap_ms;
            return retry_after(earlier_gap_ms.saturating_mul(NANOS_PER_MS).max(poll_interval_ns));
        }
        if stage.quiet_since_ns.is_none() && !faults[..position].iter().all(Progress::is_over) {
            return retry_after(poll_interval_ns);
        }

        let since_ns = *stage.quiet_since_ns.get_or_insert(now_ns);
        let mut waited = None;
        if let WaitCondition::Recovery { limit_ms } = stage.wait {
            let Input::Recovered(has_recovered) = *input else {
                return Decision::Hold(NemesisAction::CheckRecovery { since_ns });
            };
            let is_over_limit = now_ns.saturating_sub(since_ns) >= limit_ms.saturating_mul(NANOS_PER_MS);
            if !has_recovered && !is_over_limit {
                return retry_after(poll_interval_ns);
            }
            waited = Some(RecoveryWaitOutcome { waited_until_ns: now_ns, has_recovered });
        }
        let start_ms = (now_ns / NANOS_PER_MS).saturating_add(stage.gap_ms);
        stage.start_ms = Some(start_ms);
        Decision::Release { start_ms, waited }
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::FaultPhase;
    use ordalia_node::NodeId;

    use super::*;
    use crate::{Fault, FaultRecord, HealTrigger, Nemesis, Outcome, PollingConfig, Schedule};

    fn kill(at_ms: u64, for_ms: u64, wait: Option<WaitCondition>) -> TimedFault {
        TimedFault { wait, ..TimedFault::new(at_ms, for_ms, Fault::kill(NodeId::new(1))) }
    }

    /// Runs a schedule, and returns each fault's first record. The cluster is healthy from `recovered_ms` onwards, and
    /// triggers fire immediately.
    fn starts(faults: Vec<TimedFault>, recovered_ms: u64) -> Vec<FaultRecord> {
        let polling = PollingConfig { interval_ns: 10 * NANOS_PER_MS, triggers: Vec::new() };
        let mut nemesis = Nemesis::new(&Schedule::new(3, None, faults), polling);
        let mut pending = Vec::from_iter(nemesis.planned().map(|fault| (0, fault, Input::Start)));
        let mut records = Vec::new();
        while !pending.is_empty() {
            pending.sort_by_key(|(at_ns, ..)| *at_ns);
            let (now_ns, fault, input) = pending.remove(0);
            let step = nemesis.step(fault, now_ns, input);
            records.extend(step.records.into_iter().filter(|record| record.phase == FaultPhase::Start));
            let (at_ns, input) = match step.next {
                NemesisAction::Wait(_, WakeReason::GiveUp) => {
                    let (trigger, view) = (String::new(), Default::default());
                    (now_ns, Input::Fired { trigger, node: NodeId::new(2), receiver: None, view })
                }
                NemesisAction::Wait(until_ns, alarm) => (until_ns.max(now_ns), Input::Alarm(alarm)),
                NemesisAction::CheckRecovery { .. } => {
                    (now_ns, Input::Recovered(now_ns >= recovered_ms * NANOS_PER_MS))
                }
                NemesisAction::Begin(..) | NemesisAction::End(..) => {
                    (now_ns, Input::Done(Outcome::default()))
                }
                NemesisAction::Observe | NemesisAction::Request { .. } | NemesisAction::Idle => continue,
            };
            pending.push((at_ns, fault, input));
        }
        records
    }

    fn times_ms(records: &[FaultRecord]) -> Vec<u64> {
        records.iter().map(|record| record.time / NANOS_PER_MS).collect()
    }

    #[test]
    fn late_recovery_shifts_the_whole_stage() {
        let recovery = Some(WaitCondition::Recovery { limit_ms: 60_000 });
        let faults = vec![kill(100, 100, None), kill(500, 100, recovery), kill(550, 100, None)];
        assert_eq!(times_ms(&starts(faults, 5_000)), [100, 5_300, 5_350]);
    }

    #[test]
    fn stage_opens_when_its_wait_times_out() {
        let records =
            starts(vec![kill(500, 100, Some(WaitCondition::Recovery { limit_ms: 2_000 }))], u32::MAX.into());
        assert_eq!(times_ms(&records), [2_500]);
        assert!(!records[0].evidence.recovery_wait().unwrap().has_recovered);
    }

    #[test]
    fn a_stage_begins_early_if_a_trigger_ends_the_fault_before_it() {
        let until = HealTrigger::new("elected");
        let faults =
            vec![kill(100, 60_000, None).until(until), kill(60_400, 100, Some(WaitCondition::EarlierFaults))];
        let times_ms = times_ms(&starts(faults, 0));
        assert!((400..=410).contains(&times_ms[1]), "{times_ms:?}");
    }

    #[test]
    fn follow_leader_leaves_later_stages_unchanged() {
        let recovery = Some(WaitCondition::Recovery { limit_ms: 1_000 });
        let first = TimedFault { leader: Some(NodeId::new(1)), ..kill(0, 10, recovery) };
        let schedule = Schedule::new(3, None, vec![first, kill(20, 10, None), kill(40, 10, recovery)]);
        let mut nemesis = Nemesis::new(&schedule, PollingConfig { interval_ns: 1, triggers: Vec::new() });
        nemesis.follow_leader(nemesis.planned().next().unwrap(), NodeId::new(3));

        let faults = nemesis.schedule().faults;
        assert_eq!(
            Vec::from_iter(faults.iter().map(|timed| timed.label(None))),
            ["kill n3", "kill n3", "kill n1"]
        );
        assert_eq!(faults[0].leader, Some(NodeId::new(3)));
    }
}
