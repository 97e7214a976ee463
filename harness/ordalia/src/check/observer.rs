//! Progress reporting for checks.

use std::any::Any;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use ordalia_checker::linearizable::CheckProgress;
use ordalia_history::LoadedHistory;

/// A potentially slow phase of a check.
#[derive(Clone, Copy)]
pub enum Phase<'a> {
    /// Reading the file.
    Reading,
    /// Checking transactions.
    Isolation,
    /// Linearizability is checked. [`CheckProgress::interrupt`] ends the check with an unknown verdict.
    Linearizability(&'a Arc<CheckProgress>),
}

/// Receives a check's progress and notes. The check itself prints nothing.
pub trait ProgressObserver {
    /// Receives an assumption of the check, such as a guessed model, or a hint for the user.
    fn note(&self, _text: &str) {}

    /// Called when a phase starts. The returned guard is dropped when the phase ends.
    fn enter(&self, _phase: Phase<'_>) -> Box<dyn Any> {
        Box::new(())
    }
}

impl fmt::Debug for dyn ProgressObserver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observer")
    }
}

/// An observer that ignores everything.
pub(super) struct NoopCheckObserver;

impl ProgressObserver for NoopCheckObserver {}

/// What is known about a file that was read, with the observer of its check.
pub(super) struct Source {
    pub recorded: LoadedHistory,
    pub observer: Arc<dyn ProgressObserver>,
}

impl Source {
    /// Reports something about the way in which the file is read, and keeps it with the result.
    pub fn notice(&mut self, text: impl Into<String>) {
        let text = text.into();
        self.observer.note(&text);
        self.recorded.notices.push(text);
    }
}

impl Deref for Source {
    type Target = LoadedHistory;

    fn deref(&self) -> &LoadedHistory {
        &self.recorded
    }
}

impl DerefMut for Source {
    fn deref_mut(&mut self) -> &mut LoadedHistory {
        &mut self.recorded
    }
}
