//! The one-shot watches that a session has set on one node.

use ordalia_history::{Operation, Outcome};
use ordalia_vocabulary::coordination::{Event, WatchEventType};

/// Whether an event is the next change of a node that has this version, or that does not exist.
pub(super) fn continues(version: Option<u64>, event: &Event) -> bool {
    match (event.what, version) {
        (WatchEventType::Created, None) => event.version == Some(0),
        (WatchEventType::Changed, Some(before)) => event.version == before.checked_add(1),
        (WatchEventType::Removed, Some(_)) => true,
        _ => false,
    }
}

/// A watch that was definitely set, and whose event has not arrived yet.
pub(super) struct ArmedWatch<'a> {
    pub set: &'a Operation,
    /// The invocation of the first `unwatch` after it.
    until: u64,
}

impl ArmedWatch<'_> {
    /// Returns whether `write` must have fired the watch before `poll`, assuming that no earlier change did.
    pub fn is_due(&self, write: &Operation, poll: &Operation) -> bool {
        Some(write.invoke_index) > self.set.complete_index
            && write.complete_index < Some(self.until.min(poll.invoke_index))
    }
}

#[derive(Default)]
pub(super) struct OneShots<'a> {
    pub armed: Vec<ArmedWatch<'a>>,
    /// The maximum number of events that the watches can still report.
    pub unfired: usize,
    /// The number of armed watches whose events have arrived.
    pub fired: usize,
    /// Whether a watch may take effect after an `unwatch`, in which case events may continue after it.
    pub may_outlast: bool,
    has_unwatch: bool,
    /// Whether an `unwatch` is indeterminate and could therefore remove any later watch.
    pub has_stray_unwatch: bool,
}

impl<'a> OneShots<'a> {
    /// Records a `watch_once` that did not fail.
    pub fn set(&mut self, set: &'a Operation) {
        self.unfired += 1;
        self.may_outlast |= self.has_unwatch || set.outcome == Outcome::Info;
        if set.outcome == Outcome::Ok && !self.has_stray_unwatch {
            self.armed.push(ArmedWatch { set, until: u64::MAX });
        }
    }

    /// Records an `unwatch` that did not fail.
    pub fn unset(&mut self, unwatch: &Operation) {
        self.has_unwatch = true;
        self.has_stray_unwatch |= unwatch.outcome == Outcome::Info;
        for armed in &mut self.armed {
            armed.until = armed.until.min(unwatch.invoke_index);
        }
    }

    /// Records an event for the node. A single event fires all pending watches.
    pub fn tell(&mut self, event: &Event) {
        self.fired += self.armed.extract_if(.., |armed| continues(armed.set.output.as_u64(), event)).count();
    }
}
