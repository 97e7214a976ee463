//! Shards: the parts of a campaign, a sweep or a comparison that run on different machines.
//!
//! Workers do not talk to each other. Each derives its tests from its number, and writes their results to a [`Storage`], in the
//! directory `shards/NAME-CHECKSUM/` that all shards with the same [`Settings`] share:
//!
//! | file | content |
//! |---|---|
//! | `settings.json` | [`Settings`]: the build, the number of shards, and the tests; every worker writes the same bytes |
//! | `campaign.toml` | a copy of the campaign's file |
//! | `I-of-N.ATTEMPT.start.json` | [`AttemptStart`]: written before any real test, unless a scheduler has started the shard |
//! | `I-of-N.ATTEMPT.jsonl` | the result of one attempt at a shard: a [`Header`], a line for each test, and a checksum |
//! | `I-of-N.ATTEMPT.interrupted.jsonl` | the same, of an attempt that was interrupted |
//! | `runs/I-of-N.ATTEMPT/` | the files of the runs that the result refers to; they are written before it |
//!
//! A scheduler may start a shard again while it still runs elsewhere. So nothing is claimed or overwritten: each attempt has its
//! own files, and [`Shards::merge`] counts each test once.

mod error;
mod file;
mod merge;
mod number;
mod outdated;
mod set;
mod storage;
#[cfg(test)]
mod tests;

pub use error::ShardError;
pub use file::{Header, RunFiles, checksum};
pub use merge::{Attempt, MergedResults, MissingResults, Shards};
pub use number::{Shard, ranges};
pub use outdated::AttemptStart;
pub use set::{FORMAT, SETTINGS, SHARDS, Settings, ShardSet};
pub use storage::{DirectoryStorage, Storage};
