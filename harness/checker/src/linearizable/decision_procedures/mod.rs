//! The polynomial algorithms, one module for each kind of object.

mod buffers;
mod counter;
mod holds;
mod rising;
mod set;
mod versions;
mod zones;

pub use buffers::{QueueDecisionProcedure, StackDecisionProcedure, UnorderedQueueDecisionProcedure};
pub use counter::CounterDecisionProcedure;
pub use holds::FencedLockDecisionProcedure;
pub use rising::{LeaseDecisionProcedure, RevisionRegisterDecisionProcedure};
pub use set::SetDecisionProcedure;
pub use versions::VersionedRegisterDecisionProcedure;
pub use zones::RegisterDecisionProcedure;
