//! The [`TestPlan`]: all of a test's settings as one value.
//!
//! Flags, campaign cells and target file defaults all populate a plan, which is stored in `run.json`.
//! [`TestPlan::command`] generates the command that reproduces the test.
//!
//! | module | contents |
//! |---|---|
//! | `settings` | the definition of each setting; start here |
//! | `setting`, `stored` | setting lookup by name, and plan serialization |
//! | `test_plan`, `check` | plan defaults, command generation and validation |
//! | `profiles` | combinations of faults and loads from which seeds choose |
//! | `timing` | a system's timings, from which test timings are derived |
//! | `target` | a target as text: `kv --reads lease --bug NAME` |
//! | `command` | shell command lines |
//! | `concurrency`, `rate`, `seeds`, `value_size`, `values`, [`span`], [`bytes`] | value formats for files and the command line |
//! | `text` | values that are serialized as strings |
//! | `unknown` | the message for an unknown name |
//!
//! This crate depends on no particular target, workload or fault, so it cannot check whether their names
//! exist.

pub mod bytes;
mod check;
mod command;
mod concurrency;
mod engine;
mod error;
mod profiles;
mod rate;
pub mod schema;
mod seeds;
mod setting;
mod settings;
pub mod span;
mod stored;
mod system_timing;
mod target;
mod test_plan;
mod text;
mod timing;
mod unknown;
mod value_size;
mod values;

pub use command::Command;
pub use concurrency::Concurrency;
pub use engine::Engine;
pub use error::{PlanError, ValueError};
pub use profiles::{DEFAULT_LOAD, HOT_LOAD, LoadProfile, SIMULATED_SHARES, SimulatedProfile};
pub use rate::Rate;
pub use seeds::Seeds;
pub use setting::{HelpSection, Setting, SettingSpec};
pub use settings::{SETTINGS, TestPlan};
pub use stored::SettingsTable;
pub use timing::FailoverExpectation;
pub use unknown::{most_similar, unknown};
pub use value_size::{PreloadSize, ValueSize};
