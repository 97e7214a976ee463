//! The polynomial algorithms, one module for each kind of object.

mod buffers;
mod counter;
mod holds;
mod rising;
mod set;
mod versions;
mod zones;

pub use buffers::{BagRules, QueueRules, StackRules};
pub use counter::CounterRules;
pub use holds::Holds;
pub use rising::{RevisionOrder, TokenOrder};
pub use set::SetRules;
pub use versions::VersionRules;
pub use zones::Zones;
