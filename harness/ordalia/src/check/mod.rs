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
//! Checkers require operations with known semantics. This module infers them: the model, the initial value,
//! what writes return, and the order of events with equal timestamps.
//!
//! # A check never silently ignores input
//! The reader marks a field as used only when it consumes the value, and rejects a file if an unused field
//! looks like an outcome or a key. Each checker declares the inputs it uses (`Checker::inputs`), and a flag
//! that no checker uses is an error. A new flag or checker is therefore rejected until it declares what it
//! does.

mod alternatives;
mod any_initial;
mod appends;
mod arguments;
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

pub use checked::{CheckedHistoryKind, ClientOutcomeCounts, HistoryCheckResult};
#[doc(hidden)]
pub use model::{LINEARIZABLE, TRANSACTION_MODELS, has_proofs};
use observer::Source;
pub use observer::{Phase, ProgressObserver};
pub use settings::Check;
pub use verify::CertificateVerification;
