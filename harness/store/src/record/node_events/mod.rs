//! The events that nodes and the external service add to the history of a run.

mod merge;
mod slots;

pub use merge::{MergedNodeEvents, NodeEventsInfo, merge_node_events};
pub use slots::{Actor, Slots, StoredEvent};
