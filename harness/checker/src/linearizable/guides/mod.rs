//! What the structure of a model tells about histories that no polynomial algorithm decides.
//!
//! With repeated values the problem is NP-complete even for a register (Gibbons and Korach, *Testing shared memories*, 1997).
//! But most violations break a condition that one pass can check, and most legal histories have an order that a greedy
//! search finds, if it knows what the calls need.

mod bag;
mod cells;
mod counter;
mod kv;
mod multi_register;
mod ordered_map;
mod queue;

pub(crate) use bag::bag_guide;
pub(crate) use cells::{register_guide, set_guide};
pub(crate) use counter::counter_guide;
pub(crate) use kv::{kv_guide, observed_strings};
pub(crate) use multi_register::multi_register_guide;
pub(crate) use ordered_map::ordered_map_guide;
pub(crate) use queue::queue_guide;

use super::{BudgetLimit, BudgetTracker, StepCounter};

/// Model-specific necessary conditions and a guided search, prepared for one history. See
/// [`Model::guide`](super::Model::guide).
pub trait SearchHeuristic {
    /// Checks necessary conditions for linearizability in roughly linear time. If a condition is violated,
    /// returns the index of an event near the failure.
    ///
    /// # Errors
    /// Fails if the time or memory budget runs out.
    fn contradiction(&self, tracker: &BudgetTracker) -> Result<Option<u64>, BudgetLimit>;

    /// Searches for a legal order.
    ///
    /// # Errors
    /// Fails if the step limit is reached or the budget runs out. Returns [`BudgetLimit::NotApplicable`] if the
    /// search gives up.
    fn search(&self, steps: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit>;
}

/// The result of a [`SearchHeuristic`]'s search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeuristicResult {
    /// The history is linearizable.
    Legal {
        /// The positions of the calls, in a legal order. The order is validated against the model before it
        /// is accepted.
        order: Vec<usize>,
    },
    /// The history is not linearizable.
    Illegal {
        /// The index of an event near the failure.
        near: u64,
    },
}

/// An upper estimate of the memory of a guide for each call, in bytes.
const BYTES_PER_CALL: usize = 256;

/// Reserves the memory for a guide, and makes sure that its calls and values can be numbered with 32 bits.
fn reserve(calls: usize, reservation: &mut super::MemoryReservation<'_>) -> Result<(), BudgetLimit> {
    if calls >= 1 << 29 {
        return Err(BudgetLimit::NotApplicable("there are too many operations"));
    }
    reservation.charge(calls.saturating_mul(BYTES_PER_CALL))
}
