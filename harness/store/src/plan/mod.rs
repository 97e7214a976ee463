//! The [`TestPlan`]: all settings of a test as one value.
//!
//! The command line, the cells of a campaign, `run.json` and `sim.json` are all converted to and from it.
//! [`TestPlan::command`] writes the command that repeats the test.
//!
//! | part | content |
//! |---|---|
//! | `plan`, `check` | the test plan, and which values are possible |
//! | `target` | a target as text: `kv --reads lease --bug NAME` |
//! | `command` | a command line for a shell |
//! | `concurrency`, `rate`, `seeds`, [`span`], [`bytes`] | values in the format of files and of the command line |
//! | `text` | values that are written as text in files |
//! | `unknown` | the message for an unknown name |
//!
//! This crate depends on no particular target, workload or fault, so it cannot check whether their names exist.

pub mod bytes;
mod check;
mod command;
mod concurrency;
mod error;
mod mode;
mod rate;
mod seeds;
pub mod span;
mod target;
mod test_plan;
mod text;
mod unknown;

pub use command::Command;
pub use concurrency::Concurrency;
pub use error::PlanError;
pub use mode::Mode;
pub use rate::Rate;
pub use seeds::Seeds;
pub use test_plan::TestPlan;
pub use unknown::unknown;
