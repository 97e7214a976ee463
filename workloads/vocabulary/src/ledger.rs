//! A ledger of coins, each of which can be spent once.

use serde::{Deserialize, Serialize};

/// The node event that reports a reorganisation. Its value is the number of orphaned blocks.
pub const REORGANISE: &str = "reorganise";
/// The node event that reports the end of an attacker's race. Its value indicates whether the attacker caught
/// up.
pub const RACE: &str = "race";

/// A ledger request, which any node accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LedgerRequest {
    /// Spends a coin. If several payments spend the same coin, the ledger confirms only one.
    Pay {
        /// The ID of the coin to spend.
        coin: u64,
        /// The recipient's ID.
        to: u64,
    },
    /// Reads the confirmed payments.
    Ledger,
}

impl LedgerRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["pay", "ledger"];
}

/// A response to a [`LedgerRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LedgerResponse {
    /// Either this payment or another that spends the same coin will be confirmed.
    PayOk,
    /// The part of the ledger that the node considers final.
    LedgerOk {
        /// The number of confirmed blocks.
        height: u64,
        /// The coins spent in the confirmed blocks, each with its recipient.
        payments: Vec<(u64, u64)>,
    },
}
