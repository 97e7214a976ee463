//! Which isolation levels a history of transactions satisfies, and which anomalies rule out the others.
//!
//! A transaction is a list of `["r", key, value]`, `["w", key, value]` and `["append", key, element]`. Each value is written
//! to a key only once, so a read names its writer. Registers can also be deleted, and read by predicates.
//!
//! | step | module | source |
//! |---|---|---|
//! | events become compact tables | `history/` | |
//! | anomalies of single reads; who read and wrote which version | `facts/` | Kingsbury and Alvaro, *Elle*, VLDB 2020 |
//! | the graph of dependencies, and its cycles | `graph/` | Adya, *Weak Consistency*, 1999 |
//! | monotonic atomic view, read atomic, causal | `visibility.rs` | Biswas and Enea, OOPSLA 2019; Møldrup and Pavlogiannis, *AWDIT*, PLDI 2025 |
//! | cursor stability | `cursor.rs` | Adya |
//! | versions of absent rows that no read shows | `cases.rs` | |
//! | orders of versions that no read shows | `search/` | Papadimitriou 1979; Zhang et al., *Viper*, EuroSys 2023 |
//! | sentences, a minimal history, a certificate | `explanation.rs`, `minimal.rs`, `certificate.rs` | |
//!
//! Unlike Elle it is complete, and assumes nothing about the order of versions: a level holds only if some order exists.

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
pub use explanation::{Arrow, Example, Shown};
pub use history::{Assumptions, Builder, EventError, Transactions};
pub use judgement::{Isolation, IsolationDetails};
pub use level::{Base, Level, Order, UnknownLevel};

/// The position of a transaction, a key or a version in its table.
type Id = u32;
const NONE: Id = Id::MAX;
