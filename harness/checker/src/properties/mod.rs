//! Checkers for properties other than linearizability, one per module.
//!
//! `ordalia explain NAME` describes a property and its operations. Each module's source also states the checker's assumptions about the
//! history, and the consequences of a violation. If a history is inconclusive or unsupported, the verdict is
//! `unknown` and includes the reason. No checker costs more than sorting the history, except [`Sequential`]
//! and [`EtcdRobustnessChecker`], whose searches are bounded by the budget.
//!
//! Workload-specific checkers are defined alongside their workloads.

mod bank;
mod causal_reverse;
mod convergence;
mod counter;
mod kafka;
mod long_fork;
mod monotonic;
mod registry;
mod revisions;
mod sequential;
mod session;
mod set_full;
mod total_queue;
mod unique_ids;
mod watch;

pub use bank::Bank;
pub(crate) use bank::balances;
pub use causal_reverse::CausalReverse;
pub use convergence::Convergence;
pub use counter::Counter;
pub use kafka::Kafka;
pub use long_fork::LongFork;
pub use monotonic::Monotonic;
pub use registry::PROPERTIES;
pub use revisions::{EtcdRobustnessChecker, RevisionOrderChecker};
pub use sequential::Sequential;
pub use session::{SessionGuarantee, SessionGuaranteeKind};
pub use set_full::{SetFull, StaleElements};
pub use total_queue::{PossiblyLostValues, TotalQueue};
pub use unique_ids::UniqueIds;
pub use watch::Watch;
