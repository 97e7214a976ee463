//! Textbook algorithms as targets. Each has a directory with a README that lists its paper, claims and
//! planted bugs.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.

pub mod block_store;
pub mod byzantine_register;
pub mod chain;
pub mod dht;
pub mod dissemination;
pub mod elections;
pub mod failure_detector;
pub mod gateway;
pub mod maelstrom;
pub mod map_reduce;
pub mod mutexes;
pub mod paxos;
pub mod pbft;
pub mod primary_backup;
pub mod state_machine;
