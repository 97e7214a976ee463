//! Small targets for Maelstrom's workloads, one per file.

mod broadcast;
mod echo;

pub use broadcast::Broadcast;
pub use echo::Echo;
