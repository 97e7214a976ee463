//! The kinds of dependency between two transactions.

use serde::{Deserialize, Serialize};

use crate::transactions::OrderConstraint;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Kind {
    /// The second transaction overwrote a version that the first one wrote.
    Ww,
    /// The second transaction read a version that the first one wrote.
    Wr,
    /// The first did not see a write of the second: an anti-dependency.
    Rw,
    Process,
    Realtime,
    /// The rest of an edge, after a junction.
    Onward,
}

pub(super) const KINDS: [Kind; 8] =
    [Kind::Ww, Kind::Wr, Kind::Rw, Kind::Process, Kind::Realtime, Kind::Onward, Kind::Onward, Kind::Onward];

impl Kind {
    pub fn order(self) -> OrderConstraint {
        match self {
            Kind::Process => OrderConstraint::Session,
            Kind::Realtime => OrderConstraint::RealTime,
            _ => OrderConstraint::Any,
        }
    }
}
