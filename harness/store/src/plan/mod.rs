//! The [`TestPlan`]: all settings of a test as one value.
//!
//! Flags, the cells of a campaign and the defaults of a target file all fill a plan, and `run.json` stores it.
//! [`TestPlan::command`] writes the command that repeats the test.
//!
//! | part | content |
//! |---|---|
//! | `settings` | the definition of each setting; start here |
//! | `setting`, `stored` | a setting by its name, and a plan in files |
//! | `test_plan`, `check` | the defaults of a plan, its command, and which values are possible |
//! | `profiles` | faults and loads that belong together, from which seeds choose |
//! | `timing` | the times of a system, from which those of its test follow |
//! | `target` | a target as text: `kv --reads lease --bug NAME` |
//! | `command` | a command line for a shell |
//! | `concurrency`, `rate`, `seeds`, `value_size`, `values`, [`span`], [`bytes`] | values in the format of files and of the command line |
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
mod pace;
mod profiles;
mod rate;
pub mod schema;
mod seeds;
mod setting;
mod settings;
pub mod span;
mod stored;
mod target;
mod test_plan;
mod text;
mod timing;
mod unknown;
mod value_size;
mod values;

pub use command::Command;
pub use concurrency::Concurrency;
pub use error::{PlanError, ValueError};
pub use mode::Mode;
pub use profiles::{Load, PROFILES, QUICK_TURNS, SIMULATED_SHARES, SLOW_TURNS, TestProfile};
pub use rate::Rate;
pub use seeds::Seeds;
pub use setting::{Section, Setting, Spec};
pub use settings::{SETTINGS, TestPlan};
pub use stored::SettingsTable;
pub use timing::Failover;
pub use unknown::{current_name, unknown};
pub use value_size::{Preload, ValueSize};
