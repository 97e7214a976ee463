//! What a history must show, so that the absence of violations means something.

mod imported;
mod keys;
mod late;
mod loss;
mod opaque_keys;
mod shapes;
mod stats;

pub use imported::require_observation;
pub use loss::{LossCount, violation_size};
pub use opaque_keys::judge_opaque_keys;
pub use stats::{Stats, WriteCounts, WriteDetails};
