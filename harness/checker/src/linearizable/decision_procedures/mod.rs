//! The polynomial algorithms, one module for each kind of object.

mod buffers;
mod counter;
mod holds;
mod rising;
mod set;
mod versions;
mod zones;

pub use buffers::{BagProcedure, QueueProcedure, StackProcedure};
pub use counter::CounterProcedure;
pub use holds::FencedLockProcedure;
pub use rising::{LeaseProcedure, RevisionProcedure};
pub use set::SetProcedure;
pub use versions::VersionedRegisterProcedure;
pub use zones::RegisterProcedure;
