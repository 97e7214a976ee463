//! A history, prepared for checkers.

use std::borrow::Cow;

use crate::{Event, EventPairingError, Operation, pair};

/// A history prepared for checking: its events and the operations they form.
#[derive(Clone, Debug)]
pub struct History {
    /// All events in chronological order, including faults.
    pub events: Vec<Event>,
    /// The operations of clients, nodes and services, in order of invocation.
    pub operations: Vec<Operation>,
}

impl History {
    /// Creates a history by pairing the events into operations.
    ///
    /// # Errors
    /// Fails if the events cannot be paired; see [`EventPairingError`].
    pub fn new(events: Vec<Event>) -> Result<Self, EventPairingError> {
        let operations = pair(&events)?;
        Ok(Self { events, operations })
    }

    /// Returns the part of the history that is visible to a checker with the given scope.
    pub fn view(&self, scope: CheckerScope) -> HistoryView<'_> {
        let is_whole = scope == CheckerScope::Everyone || self.operations.iter().all(Operation::is_client);
        let operations = if is_whole {
            Cow::Borrowed(self.operations.as_slice())
        } else {
            Cow::Owned(self.operations.iter().filter(|operation| operation.is_client()).cloned().collect())
        };
        HistoryView { events: &self.events, operations }
    }
}

/// Iterates over the client operations and their positions.
pub fn clients(operations: &[Operation]) -> impl Iterator<Item = (usize, &Operation)> {
    operations.iter().enumerate().filter(|(_, operation)| operation.is_client())
}

/// Determines which operations a checker sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckerScope {
    /// Client operations: requests to the system under test, and its responses.
    Clients,
    /// Operations from clients, nodes and external services.
    Everyone,
}

/// The part of a history that a checker sees.
#[derive(Clone, Debug)]
pub struct HistoryView<'a> {
    /// All events in chronological order, including faults.
    pub events: &'a [Event],
    /// The operations in the checker's scope, in invocation order.
    pub operations: Cow<'a, [Operation]>,
}
