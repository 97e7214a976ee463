//! Event indices in four bytes.

use crate::linearizable::Call;

/// A time in the history of one key: an event index, starting at 1. 0 is before all events.
pub(super) type Moment = u32;

/// The end of a call that never completed: after all other events.
pub(super) const NEVER: Moment = Moment::MAX;

/// Converts event indices to times.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clock {
    origin: u64,
}

impl Clock {
    /// The latest invocation. Completions after it are all treated the same.
    const LATEST: u64 = NEVER as u64 - 2;

    /// A clock for calls in order of invocation; `None` if there are too many events.
    pub(super) fn new<Op>(calls: &[Call<Op>]) -> Option<Self> {
        let origin = calls.first().map_or(0, |call| call.invoke);
        let span = calls.last().map_or(0, |call| call.invoke.saturating_sub(origin));
        (span < Self::LATEST).then_some(Self { origin })
    }

    /// The time of the invocation.
    pub(super) fn begin<Op>(self, call: &Call<Op>) -> Moment {
        (call.invoke.saturating_sub(self.origin).min(Self::LATEST - 1) + 1) as Moment
    }

    /// The time of the completion.
    pub(super) fn end<Op>(self, call: &Call<Op>) -> Moment {
        call.complete.map_or(NEVER, |end| (end.saturating_sub(self.origin).min(Self::LATEST) + 1) as Moment)
    }
}
