//! Checks a recorded history, exactly as `ordalia check` does.
//!
//! ```no_run
//! use ordalia::Catalog;
//! use ordalia::check::Check;
//! use ordalia::checker::Verdict;
//!
//! let catalog = Catalog::default().with_built_in_workloads();
//! let checked = Check::new("history.jsonl").run(&catalog)?;
//! assert_eq!(checked.verdict.valid, Verdict::Valid);
//! # Ok::<(), ordalia::Error>(())
//! ```
//!
//! The checkers judge operations whose meaning is known. This module finds that meaning: the model, the initial value, what
//! writes return, and the order of events with equal times.
//!
//! # A check ignores nothing in silence
//! The reader counts a field as used only when it takes its value, and refuses a file in which an unused field looks like an
//! outcome or a key. Each checker declares what it uses (`Checker::inputs`), and a flag that nothing claims is an error. So a
//! new flag or checker is refused until it says what it does.

mod alternatives;
mod any_initial;
mod appends;
mod checked;
mod choice;
mod errors;
mod flags;
mod hints;
mod input;
mod jepsen;
mod keys;
mod levels;
mod loaded;
mod model;
mod objects;
mod observer;
mod proof;
mod properties;
mod recognition;
mod report;
mod results;
mod run;
mod scans;
mod settings;
mod ties;
mod timeline;
mod transactions;
mod unsupported;
mod verify;
mod writes;

pub use checked::{Checked, Outcomes, Subject};
#[doc(hidden)]
pub use model::{LINEARIZABLE, TRANSACTION_MODELS, has_proofs};
use observer::Source;
pub use observer::{Observer, Phase};
pub use settings::Check;
pub use verify::Verified;
