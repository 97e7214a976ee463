//! Recipes on top of a [`Session`](crate::client::Session): locks, elections, barriers, queues.
//!
//! The sources are ZooKeeper's page *Recipes and Solutions* and §2.4 of the paper. A recipe is a value. It starts when
//! it is created with a session. Pass every [`SessionEvent`](crate::client::SessionEvent) of the session to its `on`, which
//! may return an outcome. Several recipes can share a session. The documentation of each recipe states its guarantees
//! and limits. In common:
//!
//! - A recipe belongs to one session. When the session ends, the recipe fails, and a new session needs a new recipe. (A
//!   [`Configuration`] is renewed instead, and keeps its value.)
//! - A failed step gives `Failed` with the error. Its code says whether the step certainly had no effect.
//! - Reads that set a watch go through the log, whatever `reads` says. A recipe uses a plain read only where a stale
//!   answer does no damage, and says why.
//! - A watch may fire before the read that set it is answered. Then the read is repeated.
//! - Missing parents are created.
//!
//! | recipe | file | watches |
//! |---|---|---|
//! | [`Lock`], with a fencing token | `lock` | the predecessor |
//! | [`Election`], with an epoch | `election` | the predecessor |
//! | [`Barrier`] | `barrier` | the barrier's node |
//! | [`DoubleBarrier`] | `double_barrier` | the nodes of those who entered |
//! | [`Counter`] | `counter` | nothing |
//! | [`Configuration`] | `configuration` | the node, persistently |
//! | [`Membership`], [`Members`] | `membership` | the group |
//! | [`Enqueue`], [`Dequeue`] | `queue` | nothing |

mod barrier;
mod configuration;
mod contender;
mod counter;
mod creation;
mod double_barrier;
pub mod election;
mod lock;
mod membership;
mod queue;
mod watched_node;

pub use barrier::{Barrier, BarrierOutcome, Opens};
pub use configuration::{Configuration, ConfigurationOutcome};
pub use counter::{Counter, CounterOutcome};
pub use creation::Creation;
pub use double_barrier::{DoubleBarrier, DoubleBarrierOutcome};
pub use election::{Election, ElectionOutcome};
pub use lock::{Lock, LockOutcome};
pub use membership::{Members, Membership, MembershipOutcome};
use ordalia_node::{ErrorCode, Refusal};
use ordalia_vocabulary::coordination::CoordinationAnswer;
pub use queue::{Dequeue, DequeueOutcome, Enqueue, EnqueueOutcome};
pub use watched_node::{View, WatchedNode};

/// The error for an answer of the wrong type. The effect of the request is unknown.
fn unexpected(answer: &CoordinationAnswer) -> Refusal {
    Refusal::new(ErrorCode::Crash, format!("unexpected answer: {answer:?}"))
}
