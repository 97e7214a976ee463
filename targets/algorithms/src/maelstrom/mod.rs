//! Small targets for workloads of Maelstrom, one file each.

mod broadcast;
mod echo;

pub use broadcast::Broadcast;
pub use echo::Echo;
