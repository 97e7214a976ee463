//! A ledger of coins, each of which can be spent once.

use serde::{Deserialize, Serialize};

/// The node event of a reorganisation. Its value is the number of blocks that were given up.
pub const REORGANISE: &str = "reorganise";
/// The node event at the end of an attacker's race. Its value says whether it caught up.
pub const RACE: &str = "race";

/// A request to any node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LedgerRequest {
    /// Spends a coin. Of several payments with one coin, the ledger chooses one.
    Pay {
        /// The number of the coin that is spent.
        coin: u64,
        /// The number of the receiver.
        to: u64,
    },
    /// Reads the payments that are confirmed.
    Ledger,
}

impl LedgerRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["pay", "ledger"];
}

/// The answer of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LedgerAnswer {
    /// This payment, or another with its coin, will be confirmed.
    PayOk,
    /// What the node says will never change.
    LedgerOk {
        /// The number of confirmed blocks.
        height: u64,
        /// The coins of the confirmed blocks, each with its receiver.
        payments: Vec<(u64, u64)>,
    },
}
