//! The drivers under test.

mod host;
mod sim;

pub use host::HostDriver;
pub use sim::SimDriver;
