//! The intervals in which a sensor was down, had no session, or was the leader.

use std::collections::BTreeMap;

/// The events of one sensor. Times are in nanoseconds since the start of the load.
#[derive(Clone, Debug, Default)]
pub(super) struct SensorLog {
    /// The start of every event.
    pub events: Vec<u64>,
    /// The crashes that cut off an event.
    pub crashes: Vec<u64>,
    /// The sessions: opened (true) or expired.
    pub sessions: Vec<(u64, bool)>,
    /// The `lead` events: the time, the epoch, and true if the sensor stopped leading rather than began.
    pub leads: Vec<(u64, u64, bool)>,
    /// The time and epoch of its events as leader.
    pub leader_events: Vec<(u64, u64)>,
}

impl SensorLog {
    /// Sorts all entries by time.
    pub(super) fn sort(&mut self) {
        self.events.sort_unstable();
        self.crashes.sort_unstable();
        self.crashes.dedup();
        self.sessions.sort_by_key(|(at, _)| *at);
        self.leads.sort_by_key(|(at, ..)| *at);
        self.leader_events.sort_unstable();
    }

    /// The first crash after a time.
    fn crash_after(&self, at: u64) -> Option<u64> {
        self.crashes.get(self.crashes.partition_point(|crash| *crash <= at)).copied()
    }
}

/// Why a sensor did not take part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AbsenceKind {
    /// The sensor was down, from a crash to its next event.
    Down,
    /// The sensor had no session, from the end of one to the start of the next.
    NoSession,
}

/// A time in which a sensor did not take part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Absence {
    pub kind: AbsenceKind,
    pub start_ns: u64,
    pub end_ns: u64,
}

/// A time in which a sensor was the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leadership {
    /// The position of the sensor.
    pub sensor: usize,
    pub epoch: u64,
    pub start_ns: u64,
    pub end_ns: u64,
}

/// The absences of a sensor, sorted by their start. The log must be sorted.
pub(super) fn absences(log: &SensorLog, end_ns: u64) -> Vec<Absence> {
    let mut found = Vec::new();
    for &start_ns in &log.crashes {
        let next = log.events.partition_point(|event| *event <= start_ns);
        let end_ns = log.events.get(next).copied().unwrap_or(end_ns);
        found.push(Absence { kind: AbsenceKind::Down, start_ns, end_ns });
    }
    for (at, &(start_ns, open)) in log.sessions.iter().enumerate() {
        if open {
            continue;
        }
        let next = log.sessions.get(at + 1).map_or(end_ns, |(time, _)| *time);
        let end_ns = log.crash_after(start_ns).map_or(next, |crash| crash.min(next));
        found.push(Absence { kind: AbsenceKind::NoSession, start_ns, end_ns });
    }
    found.sort_by_key(|absence| absence.start_ns);
    found
}

/// The times in which a sensor was the leader. If the log has no end, a leadership ends with a crash, the next session
/// or the next epoch, but not before the sensor's last event as leader of this epoch. So the plot shows a leader that
/// continues after its session ended.
pub(super) fn leaderships(sensor: usize, log: &SensorLog, end_ns: u64) -> Vec<Leadership> {
    // The last event of each epoch. The events are sorted by time.
    let last: BTreeMap<u64, u64> = log.leader_events.iter().map(|(time, epoch)| (*epoch, *time)).collect();
    let opened: Vec<u64> = log.sessions.iter().filter(|(_, open)| *open).map(|(time, _)| *time).collect();

    let mut leaderships = Vec::new();
    for (position, &(start_ns, epoch, ended)) in log.leads.iter().enumerate() {
        if ended {
            continue;
        }
        let next_lead = log.leads.get(position + 1).map(|(time, ..)| *time);
        let next_session = opened.get(opened.partition_point(|time| *time <= start_ns)).copied();
        let next_crash = log.crash_after(start_ns);
        let first_end_ns =
            [next_lead, next_session, next_crash].into_iter().flatten().min().unwrap_or(end_ns);
        let last_event_ns = last.get(&epoch).copied().unwrap_or(start_ns);
        leaderships.push(Leadership { sensor, epoch, start_ns, end_ns: first_end_ns.max(last_event_ns) });
    }
    leaderships
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log() -> SensorLog {
        SensorLog {
            events: vec![0, 10, 40, 70, 90],
            crashes: vec![25],
            sessions: vec![(0, true), (41, true), (60, false), (75, true)],
            leads: vec![(10, 1, false), (50, 3, false), (80, 3, true)],
            leader_events: vec![(15, 1), (70, 3)],
        }
    }

    #[test]
    fn absences_end_with_the_next_event_or_session() {
        let found = absences(&log(), 100);
        assert_eq!(
            found,
            [
                Absence { kind: AbsenceKind::Down, start_ns: 25, end_ns: 40 },
                Absence { kind: AbsenceKind::NoSession, start_ns: 60, end_ns: 75 },
            ]
        );
        let last = SensorLog { crashes: vec![95], ..log() };
        assert_eq!(absences(&last, 100)[1].end_ns, 100);
    }

    #[test]
    fn a_leadership_ends_with_a_crash_a_new_session_or_its_last_event() {
        let found = leaderships(2, &log(), 100);
        assert_eq!(found[0], Leadership { sensor: 2, epoch: 1, start_ns: 10, end_ns: 25 });
        // The new session at 75 ends it, and there are no later events.
        assert_eq!(found[1], Leadership { sensor: 2, epoch: 3, start_ns: 50, end_ns: 75 });
        let stale = SensorLog { leader_events: vec![(78, 3)], ..log() };
        assert_eq!(leaderships(2, &stale, 100)[1].end_ns, 78);
    }
}
