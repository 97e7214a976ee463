//! Collects what the calls say about each level.

use std::collections::BTreeMap;

use crate::linearizable::{Call, ValueId};
use crate::models::{VersionedOp, VersionedRegisterState};

/// Why there is no legal order.
pub(super) enum Stop {
    Abstain(&'static str),
    /// These observations and all writes have no legal order.
    Illegal(Vec<usize>),
}

/// A call and its interval. Times are event indices plus 1; 0 is before all events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) call: usize,
    pub(super) from: u64,
    /// The index of the call's completion; [`NEVER`] if the call crashed.
    pub(super) by: u64,
}

/// A time after all events.
pub(super) const NEVER: u64 = u64::MAX;

impl Span {
    fn new(at: usize, call: &Call<VersionedOp>) -> Self {
        let time = |event: u64| event.saturating_add(1).min(NEVER - 1);
        Self { call: at, from: time(call.invoke), by: call.complete.map_or(NEVER, time) }
    }
}

/// One version of the register.
#[derive(Clone, Debug, Default)]
pub(super) struct Level {
    /// The completed write or cas that created this version, if there is one.
    pub(super) writer: Option<Span>,
    /// The value, and a call that shows it.
    pub(super) value: Option<(ValueId, usize)>,
    pub(super) reads: Vec<Span>,
    /// The cas operations that were refused at this version. So each of them overlaps another level.
    pub(super) refused: Vec<Span>,
    /// Crashed cas operations that can only create this level, with their values.
    pub(super) bound: Vec<(ValueId, Span)>,
}

/// All levels, from the initial one to the highest one that is certainly reached.
#[derive(Debug)]
pub(super) struct Levels {
    pub(super) by_number: Vec<Level>,
    /// The crashed writes, which can create any level, in order of invocation.
    pub(super) free: Vec<(ValueId, Span)>,
    /// The cas operations that were refused at versions that the register never had.
    pub(super) refused_elsewhere: Vec<Span>,
    /// Crashed and refused cas operations above the highest level, by level.
    pub(super) above: BTreeMap<usize, Vec<CallAboveTop>>,
}

/// A call that names a level above the highest one.
#[derive(Clone, Copy, Debug)]
pub(super) enum CallAboveTop {
    Bound(ValueId, Span),
    Refused(Span),
}

/// The level that a call names: the version plus 1, or 0 for an empty register.
fn named(op: &VersionedOp) -> Result<Option<u64>, ()> {
    match *op {
        VersionedOp::Read(None) => Ok(Some(0)),
        VersionedOp::Read(Some((_, version))) | VersionedOp::Refused(version) => {
            version.checked_add(1).map(Some).ok_or(())
        }
        VersionedOp::Write(_, Some(version)) => version.checked_add(1).map(Some).ok_or(()),
        VersionedOp::Write(_, None) | VersionedOp::Attempt(..) => Ok(None),
        VersionedOp::Cas(at, _, returned) => match at.checked_add(1) {
            Some(next) if returned.is_none_or(|returned| returned == next) => {
                next.checked_add(1).map(Some).ok_or(())
            }
            _ => Err(()),
        },
    }
}

impl Levels {
    /// Collects the levels.
    ///
    /// # Errors
    /// Fails if two calls contradict each other, or if a write returned no version.
    pub(super) fn new(init: VersionedRegisterState, calls: &[Call<VersionedOp>]) -> Result<Self, Stop> {
        let base = init.map_or(0, |(_, version)| version.saturating_add(1));
        if base == u64::MAX {
            return Err(Stop::Abstain("there are too many versions"));
        }
        let without_version = |call: &Call<VersionedOp>| {
            matches!(call.op, VersionedOp::Write(_, None)) && call.complete.is_some()
        };
        if calls.iter().any(without_version) {
            return Err(Stop::Abstain("a write returned no version"));
        }
        if calls.iter().any(|call| matches!(call.op, VersionedOp::Attempt(..))) {
            return Err(Stop::Abstain("a cas did not report whether it took effect"));
        }
        let mut levels = Self::empty(init, calls, base)?;
        for (at, call) in calls.iter().enumerate() {
            levels.add(at, call, base)?;
        }
        Ok(levels)
    }

    /// Creates the levels that completed calls name.
    fn empty(init: VersionedRegisterState, calls: &[Call<VersionedOp>], base: u64) -> Result<Self, Stop> {
        let mut highest = (base, None);
        let mut writes = 0;
        for (at, call) in calls.iter().enumerate() {
            let writer = matches!(call.op, VersionedOp::Write(..) | VersionedOp::Cas(..));
            writes += usize::from(writer);
            if call.complete.is_none() || matches!(call.op, VersionedOp::Refused(_)) {
                continue;
            }
            match named(&call.op) {
                Ok(Some(level)) if level > highest.0 => highest = (level, Some(at)),
                Ok(_) => {}
                // There is no such version.
                Err(()) => return Err(Stop::Illegal(vec![at])),
            }
        }
        let count = usize::try_from(highest.0 - base).unwrap_or(usize::MAX);
        if count > writes {
            return Err(Stop::Illegal(highest.1.into_iter().collect()));
        }
        let mut by_number = vec![Level::default(); count + 1];
        by_number[0].value = init.map(|(value, _)| (value, usize::MAX));
        Ok(Self { by_number, free: Vec::new(), refused_elsewhere: Vec::new(), above: BTreeMap::new() })
    }

    fn add(&mut self, at: usize, call: &Call<VersionedOp>, base: u64) -> Result<(), Stop> {
        let span = Span::new(at, call);
        let completed = call.complete.is_some();
        let level = match named(&call.op) {
            Ok(Some(level)) => {
                level.checked_sub(base).map(|level| usize::try_from(level).unwrap_or(usize::MAX))
            }
            Ok(None) => {
                if let VersionedOp::Write(value, _) = call.op {
                    self.free.push((value, span));
                }
                return Ok(());
            }
            Err(()) => None,
        };
        match (call.op, level, completed) {
            (VersionedOp::Refused(_), Some(level), true) => match self.by_number.get_mut(level) {
                Some(entry) => entry.refused.push(span),
                None => self.above.entry(level).or_default().push(CallAboveTop::Refused(span)),
            },
            (VersionedOp::Refused(_), None, true) => self.refused_elsewhere.push(span),
            (VersionedOp::Refused(_) | VersionedOp::Read(_), _, false) | (VersionedOp::Attempt(..), ..) => {}
            (VersionedOp::Read(found), Some(level), true) => {
                self.read(level, found.map(|(value, _)| value), span)?
            }
            (VersionedOp::Write(value, _) | VersionedOp::Cas(_, value, _), Some(level), _) => {
                if level > 0 {
                    self.write(level, value, span, completed)?;
                } else if completed {
                    return Err(Stop::Illegal(vec![at]));
                }
            }
            (_, None, true) => return Err(Stop::Illegal(vec![at])),
            (_, None, false) => {}
        }
        Ok(())
    }

    fn read(&mut self, level: usize, found: Option<ValueId>, span: Span) -> Result<(), Stop> {
        // Completed calls name no level above the highest one.
        let entry = &mut self.by_number[level];
        entry.reads.push(span);
        match found {
            Some(value) => entry.holds(value, span.call),
            None => Ok(()),
        }
    }

    fn write(&mut self, level: usize, value: ValueId, span: Span, completed: bool) -> Result<(), Stop> {
        let Some(entry) = self.by_number.get_mut(level) else {
            self.above.entry(level).or_default().push(CallAboveTop::Bound(value, span));
            return Ok(());
        };
        if !completed {
            entry.bound.push((value, span));
            return Ok(());
        }
        if let Some(other) = entry.writer.replace(span) {
            return Err(Stop::Illegal(vec![other.call, span.call]));
        }
        entry.holds(value, span.call)
    }

    /// Adds a level above the highest one, with the calls that name it.
    pub(super) fn grow(&mut self) {
        let level = self.by_number.len();
        let mut entry = Level::default();
        for above in self.above.remove(&level).unwrap_or_default() {
            match above {
                CallAboveTop::Bound(value, span) => entry.bound.push((value, span)),
                CallAboveTop::Refused(span) => entry.refused.push(span),
            }
        }
        self.by_number.push(entry);
    }

    /// Collects the cas operations that were refused above the highest level.
    pub(super) fn settle(&mut self) {
        for above in std::mem::take(&mut self.above).into_values().flatten() {
            if let CallAboveTop::Refused(span) = above {
                self.refused_elsewhere.push(span);
            }
        }
    }
}

impl Level {
    fn holds(&mut self, value: ValueId, call: usize) -> Result<(), Stop> {
        match self.value {
            Some((held, shown_by)) if held != value => {
                let shown_by = Some(shown_by).filter(|call| *call != usize::MAX);
                Err(Stop::Illegal(shown_by.into_iter().chain([call]).collect()))
            }
            _ => {
                self.value.get_or_insert((value, call));
                Ok(())
            }
        }
    }
}
