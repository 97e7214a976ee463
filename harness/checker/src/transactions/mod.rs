//! Determines which isolation levels a transaction history satisfies, and which anomalies rule out the
//! others.
//!
//! A transaction is a list of `["r", key, value]`, `["w", key, value]` and `["append", key, element]`
//! micro-operations. Each value is written to a key only once, so a read identifies its writer. Registers
//! also support deletes and predicate reads.
//!
//! | step | module | source |
//! |---|---|---|
//! | convert events to compact tables | `history/` | |
//! | find single-read anomalies, and each version's readers and writer | `facts/` | Kingsbury and Alvaro, *Elle*, VLDB 2020 |
//! | build the dependency graph and find cycles | `graph/` | Adya, *Weak Consistency*, 1999 |
//! | check monotonic atomic view, read atomic and causal | `visibility.rs` | Biswas and Enea, OOPSLA 2019; Møldrup and Pavlogiannis, *AWDIT*, PLDI 2025 |
//! | check cursor stability | `cursor.rs` | Adya |
//! | resolve ambiguous versions of absent rows | `cases.rs` | |
//! | search for version orders that no read reveals | `search/` | Papadimitriou 1979; Zhang et al., *Viper*, EuroSys 2023 |
//! | produce explanations, a minimal history and a certificate | `explanation.rs`, `minimal.rs`, `certificate.rs` | |
//!
//! Unlike Elle, this checker is complete and makes no assumptions about the version order: a level holds only
//! if a suitable order exists.

mod analysis;
mod cases;
mod certificate;
mod claim;
mod cursor;
mod edge_kind;
mod explanation;
mod facts;
mod finding;
mod graph;
mod groups;
mod history;
mod judgement;
mod level;
mod minimal;
mod part;
mod search;
mod visibility;

pub use analysis::Analysis;
pub use certificate::{Certificate, CertificateError};
pub use explanation::{AnomalyExample, AnomalyTransaction, CycleEdge};
#[doc(hidden)]
pub use history::COARSE_CLOCK_OPERATIONS;
pub use history::{HistoryAssumptions, TransactionEventError, TransactionHistory, TransactionHistoryBuilder};
pub use judgement::{IsolationChecker, IsolationDetails};
pub use level::{BaseIsolationLevel, Level, OrderConstraint, ParseIsolationLevelError};

/// The position of a transaction, a key or a version in its table.
type Id = u32;
const NONE: Id = Id::MAX;
