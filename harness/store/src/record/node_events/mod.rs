//! The events that nodes and the external service add to the history of a run.
//!
//! # Node events are paired in one place
//! `record::NodeEventConverter` converts node events to events of the history: in the simulator at once, for real runs when the files are
//! merged. The result is always a well-formed history, so a buggy target is checked, not rejected. The incarnation of a
//! killed node ends at the time of the fault, not at its last event, because some checkers ignore crashed nodes and need the
//! exact time.

mod merge;
mod slots;

pub use merge::{MergedNodeEvents, NodeEventsInfo, merge_node_events};
pub use slots::{NodeEventConverter, NodeEventSource, StoredEvent};
