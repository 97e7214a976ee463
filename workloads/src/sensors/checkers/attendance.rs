//! Determines which sensors a release was required to wait for.
//!
//! The leader may omit a sensor whose session ended during the round, even if it rejoins before the release,
//! because the mean may have been computed in between. A sensor is therefore required only if a single
//! session lasted from the start of the round until after the release started. A measurement proves that the
//! session was open at the start, because only members measure. A later write to the ensemble proves that it
//! was open at the end; passing the barrier does not.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::{Operation, Outcome};

use super::node_events::{NodeEvents, Step};

/// The steps of the sensors, each list in order of invocation.
pub(super) struct Attendance<'a> {
    node_events: &'a NodeEvents<'a>,
    /// The measurements of each round, with any outcome.
    rounds: BTreeMap<u64, Vec<Step<'a>>>,
    /// The measurements and increments of each sensor, with any outcome.
    writes: BTreeMap<&'a str, Vec<Step<'a>>>,
}

impl<'a> Attendance<'a> {
    pub(super) fn new(node_events: &'a NodeEvents<'a>) -> Self {
        let mut attendance = Self { node_events, rounds: BTreeMap::new(), writes: BTreeMap::new() };
        for step in node_events.steps.iter().filter(|step| step.operation.f != "wait") {
            attendance.writes.entry(step.sensor).or_default().push(*step);
            if step.operation.f == "measure" {
                attendance.rounds.entry(step.round).or_default().push(*step);
            }
        }
        attendance
    }

    /// The sensors that began to measure in a round.
    pub(super) fn sensors(&self, round: u64) -> BTreeSet<&'a str> {
        self.measurements(round).map(|step| step.sensor).collect()
    }

    /// The last measurement that a sensor has written in a round.
    pub(super) fn written(&self, round: u64, who: &str) -> Option<&Step<'a>> {
        self.measurements(round).rfind(|step| step.sensor == who && step.operation.outcome == Outcome::Ok)
    }

    /// Whether the release certainly had to wait for the sensor. `is_listed` says whether the release itself names it as
    /// expected.
    pub(super) fn had_to_be_awaited(
        &self,
        round: u64,
        release: &Operation,
        who: &str,
        is_listed: bool,
    ) -> bool {
        // First find a time at which the sensor was certainly a member.
        let since =
            if is_listed { self.listed_since(round, release, who) } else { self.member_before(round, who) };
        let Some(since) = since else { return false };

        // A successful write after the release began proves that the sensor had a session then.
        let (_, later_writes) = self.writes_around(who, release.invoked_ns);
        let proof = later_writes.iter().find(|step| step.operation.outcome == Outcome::Ok);
        let Some(until) = proof.and_then(|step| step.operation.completed_ns) else { return false };

        // Both times must belong to the same session.
        self.node_events.unbroken(who, since, until)
    }

    /// Returns the time from which a sensor that the release expects must have kept its session.
    ///
    /// The leader has counted the sensor as a member, so only its session in this round matters: the one in which it last
    /// began to measure before the release, or else the one that it had when the first sensor began.
    fn listed_since(&self, round: u64, release: &Operation, who: &str) -> Option<u64> {
        let mut earlier =
            self.measurements(round).filter(|step| step.operation.invoked_ns <= release.invoked_ns);
        let own = earlier.clone().rfind(|step| step.sensor == who);
        let begun = own.or_else(|| earlier.next()).map(|step| step.operation.invoked_ns);
        begun.or_else(|| Some(self.node_events.first_release(round.checked_sub(1)?)?.invoked_ns))
    }

    /// When the sensor last began to measure before the round was opened. That its session was open then is not enough: a
    /// restarted sensor joins only when its earlier session has ended, and in between the leader sees it leave.
    fn member_before(&self, round: u64, who: &str) -> Option<u64> {
        let opened = self.node_events.first_release(round.checked_sub(1)?)?.invoked_ns;
        let (earlier_writes, _) = self.writes_around(who, opened);
        let last = earlier_writes.iter().rfind(|step| step.operation.f == "measure");
        last.map(|step| step.operation.invoked_ns)
    }

    fn measurements(&self, round: u64) -> std::slice::Iter<'_, Step<'a>> {
        self.rounds.get(&round).map_or(&[][..], Vec::as_slice).iter()
    }

    /// The writes of a sensor that began up to a time, and those that began later.
    fn writes_around(&self, who: &str, time_ns: u64) -> (&[Step<'a>], &[Step<'a>]) {
        let writes = self.writes.get(who).map_or(&[][..], Vec::as_slice);
        writes.split_at(writes.partition_point(|step| step.operation.invoked_ns <= time_ns))
    }
}
