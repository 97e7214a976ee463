//! The constraints of a guarantee on the order of the writes to each key.

use std::collections::{BTreeMap, HashMap};

use ordalia_history::Operation;

use super::guarantee::SessionGuaranteeKind;
use super::traces::{Access, Step, Traces};
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// A constraint: one version comes before another.
pub(super) struct Constraint<'a> {
    /// The earlier version.
    pub(super) from: usize,
    /// The later version; `None`: the initial value, so the constraint cannot be satisfied.
    pub(super) to: Option<usize>,
    /// Whether the constraint belongs to the guarantee; otherwise it is only assumed.
    pub(super) own: bool,
    /// The operations that give rise to the constraint.
    pub(super) cause: ConstraintCause<'a>,
}

/// The operations that give rise to a constraint, in the order in which the message names them.
#[derive(Clone, Copy)]
pub(super) enum ConstraintCause<'a> {
    /// One session did the first operation and then the second.
    Did(&'a Operation, &'a Operation),
    /// A session did `saw` and then `then`. The session that wrote the value that `saw` read had done
    /// `earlier` before that write.
    ReadFrom {
        /// A write or read of the writer, before the write that was read.
        earlier: &'a Operation,
        /// The read that returned the later write.
        saw: &'a Operation,
        /// The later read.
        then: &'a Operation,
    },
}

/// Steps between two checks of the clock.
const STEPS_PER_CLOCK_CHECK: usize = 1024;

/// All constraints, by key.
///
/// # Errors
/// Fails if the time is up.
pub(super) fn constraints<'a>(
    guarantee: SessionGuaranteeKind,
    traces: &Traces<'a>,
    tracker: &BudgetTracker,
) -> Result<Vec<Vec<Constraint<'a>>>, BudgetLimit> {
    let mut constraints: Vec<Vec<Constraint<'a>>> = traces.keys.iter().map(|_| Vec::new()).collect();
    let past = SessionPast::new(guarantee, traces);
    for (number, session) in traces.sessions.iter().enumerate() {
        let mut walk =
            Walk { guarantee, number, traces, past: &past, last: HashMap::new(), seen: BTreeMap::new() };
        for (at, step) in session.iter().enumerate() {
            if at % STEPS_PER_CLOCK_CHECK == 0 {
                tracker.check_time()?;
            }
            walk.step(step, &mut constraints[step.key]);
        }
    }
    Ok(constraints)
}

/// For each write, the earlier operations of its session that a reader of the write must respect: its writes,
/// or the versions that it read.
struct SessionPast<'a> {
    /// By session and key: events, and the versions that were written or read there, in order.
    by_key: HashMap<(usize, usize), Vec<(usize, VersionAccess<'a>)>>,
}

impl<'a> SessionPast<'a> {
    fn new(guarantee: SessionGuaranteeKind, traces: &Traces<'a>) -> Self {
        let mut by_key: HashMap<_, Vec<_>> = HashMap::new();
        for (number, session) in traces.sessions.iter().enumerate() {
            for step in session {
                let from_others = match (guarantee, step.access) {
                    (SessionGuaranteeKind::MonotonicWrites, Access::Write(version)) => Some(version),
                    (SessionGuaranteeKind::WritesFollowReads, Access::Read(version)) => version,
                    _ => None,
                };
                if let Some(version) = from_others {
                    let event = step.operation.invoke_index as usize;
                    by_key.entry((number, step.key)).or_default().push((event, (version, step.operation)));
                }
            }
        }
        Self { by_key }
    }

    /// The last such version of a key before an event of a session.
    fn before(&self, session: usize, key: usize, event: usize) -> Option<VersionAccess<'a>> {
        let from_others = self.by_key.get(&(session, key))?;
        let (_, access) = from_others[..from_others.partition_point(|(at, _)| *at < event)].last()?;
        Some(*access)
    }
}

/// A version with the operation that read or wrote it.
type VersionAccess<'a> = (usize, &'a Operation);

/// A session's latest accesses to one key.
#[derive(Default)]
struct LastAccesses<'a> {
    write: Option<VersionAccess<'a>>,
    read: Option<VersionAccess<'a>>,
    /// The versions read since that write.
    reads: Vec<VersionAccess<'a>>,
}

/// Goes through one session.
struct Walk<'t, 'a> {
    guarantee: SessionGuaranteeKind,
    number: usize,
    traces: &'t Traces<'a>,
    past: &'t SessionPast<'a>,
    last: HashMap<usize, LastAccesses<'a>>,
    /// For each other session, the event of its latest write that was read, and the read.
    seen: BTreeMap<usize, (usize, &'a Operation)>,
}

impl<'a> Walk<'_, 'a> {
    fn step(&mut self, step: &Step<'a>, constraints: &mut Vec<Constraint<'a>>) {
        match step.access {
            Access::Write(version) => self.write(step, version, constraints),
            Access::Read(version) => self.read(step, version, constraints),
        }
    }

    fn write(&mut self, step: &Step<'a>, version: usize, constraints: &mut Vec<Constraint<'a>>) {
        let last = self.last.entry(step.key).or_default();
        let mut constraint = |(from, before): VersionAccess<'a>, own| {
            constraints.push(Constraint {
                from,
                to: Some(version),
                own,
                cause: ConstraintCause::Did(before, step.operation),
            });
        };
        if let Some(write) = last.write {
            constraint(write, self.guarantee == SessionGuaranteeKind::MonotonicWrites);
        }
        // Only writes follow reads stores them.
        for read in last.reads.drain(..) {
            constraint(read, true);
        }
        last.write = Some((version, step.operation));
    }

    fn read(&mut self, step: &Step<'a>, version: Option<usize>, constraints: &mut Vec<Constraint<'a>>) {
        let last = self.last.entry(step.key).or_default();
        let mut constraint = |before: Option<VersionAccess<'a>>, own: bool| {
            let Some((from, operation)) = before.filter(|(from, _)| Some(*from) != version) else { return };
            constraints.push(Constraint {
                from,
                to: version,
                own,
                cause: ConstraintCause::Did(operation, step.operation),
            });
        };
        match self.guarantee {
            SessionGuaranteeKind::ReadYourWrites => constraint(last.write, true),
            SessionGuaranteeKind::MonotonicReads => constraint(last.read, true),
            // Monotonic reads are assumed for these two guarantees, except for reads of the initial value.
            _ if version.is_some() => constraint(last.read, false),
            _ => {}
        }
        last.read = version.map(|version| (version, step.operation)).or(last.read);
        if self.guarantee == SessionGuaranteeKind::WritesFollowReads {
            let again = |version: &usize| last.reads.last().is_some_and(|(known, _)| known == version);
            let fresh = version.filter(|version| !again(version));
            last.reads.extend(fresh.map(|version| (version, step.operation)));
        }
        if matches!(
            self.guarantee,
            SessionGuaranteeKind::MonotonicWrites | SessionGuaranteeKind::WritesFollowReads
        ) {
            self.add_from_others(step, version, constraints);
        }
    }

    /// Adds the constraints from other sessions whose writes were read, and records what is read now.
    fn add_from_others(
        &mut self,
        step: &Step<'a>,
        version: Option<usize>,
        constraints: &mut Vec<Constraint<'a>>,
    ) {
        for (session, (event, saw)) in &self.seen {
            let from_others = self.past.before(*session, step.key, *event);
            let Some((from, earlier)) = from_others.filter(|(from, _)| Some(*from) != version) else {
                continue;
            };
            let cause = ConstraintCause::ReadFrom { earlier, saw, then: step.operation };
            constraints.push(Constraint { from, to: version, own: true, cause });
        }
        let Some(version) = version else { return };
        let write = &self.traces.keys[step.key].writes[version];
        let event = write.operation.invoke_index as usize;
        if write.session != self.number
            && self.seen.get(&write.session).is_none_or(|(known, _)| *known < event)
        {
            self.seen.insert(write.session, (event, step.operation));
        }
    }
}
