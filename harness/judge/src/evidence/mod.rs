//! The evidence that a history must contain for the absence of violations to be meaningful.

mod imported_history;
mod keys;
mod late_writes;
mod loss;
mod opaque_keys;
mod shapes;
mod stats;

pub use imported_history::require_observation;
pub use loss::{LossCount, violation_size};
pub use opaque_keys::judge_opaque_keys;
pub use stats::{Stats, WriteCounts, WriteDetails};
