//! Choosing a free thread.

use crate::{Context, Thread};

/// Takes free threads in turn. If the first one were always taken, the other threads and their nodes would be idle at a
/// low rate.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Rotation {
    last: Option<Thread>,
}

impl Rotation {
    /// The first free thread after the last one; `None` if none is free.
    pub(crate) fn take(&mut self, context: &Context<'_>) -> Option<Thread> {
        let after = context.free.iter().copied().find(|thread| self.last.is_none_or(|last| *thread > last));
        let thread = after.or(context.free.first().copied())?;
        self.last = Some(thread);
        Some(thread)
    }
}
