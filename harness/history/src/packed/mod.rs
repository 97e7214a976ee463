//! Histories as bytes: about 20 for each event, where an [`Event`](crate::Event) and its share of an
//! [`Operation`](crate::Operation) take 400.
//!
//! Every file is read into [`PackedEvents`]. Packing loses nothing, so code that needs a list of events unpacks them. Code that
//! visits each operation once and then looks at a few, as the check of linearizability does, takes [`Operations`] and works on
//! both forms.

mod events;
mod history;
mod operations;
#[cfg(test)]
mod tests;
mod value;

pub use events::{EventHeader, PackedEvents};
pub use history::PackedHistory;
pub use operations::Operations;
