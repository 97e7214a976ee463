//! What a reader made of a file: the fields that it used and ignored, and the records that it dropped.

use std::collections::{BTreeMap, BTreeSet};

/// An account of how a file was read, so that nothing is left out in silence.
#[derive(Clone, Debug, Default)]
pub struct Reading {
    /// The number of records. A record is an event, or a whole operation with its call and its return.
    pub records: u64,
    /// The fields that were used, by their names in the file, each with its name in [`FIELDS`](crate::FIELDS). Empty for a
    /// format whose fields have no names.
    pub used: BTreeMap<String, &'static str>,
    /// The fields that were never used, by their names in the file.
    pub ignored: BTreeSet<String>,
    /// The number of records that are not checked, for each reason.
    pub dropped: BTreeMap<Dropped, u64>,
    /// The settings of the [`Import`](crate::Import) that changed nothing.
    pub idle: Vec<Setting>,
    /// The number of operations that are taken for ok although no field says so.
    pub assumed_ok: u64,
    /// Whether the operations have no process, so that nothing is known about sessions.
    pub lacks_processes: bool,
    /// An ignored field that may name the sessions.
    pub session_candidate: Option<String>,
}

impl Reading {
    /// Counts records that are not checked.
    pub fn drop_records(&mut self, why: Dropped, count: u64) {
        if count > 0 {
            *self.dropped.entry(why).or_default() += count;
        }
    }
}

/// Why a record is not checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dropped {
    /// The record is the last line, and its writer was killed while writing it.
    Torn,
    /// The record is a line of Jepsen's table that is not an operation.
    NoOperation,
    /// The record is an event of the nemesis.
    Nemesis,
    /// The record is an event of a node or a service, and the checkers see only clients.
    NoClient,
    /// The record is not a transaction, and the checker judges an isolation level.
    NoTransaction,
    /// The key of the record was not selected.
    OtherKey,
    /// The record is the result of a read of nil, which counts as unknown.
    NilRead,
}

/// One setting of an [`Import`](crate::Import).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Setting {
    /// A pair of [`Import::fields`](crate::Import::fields).
    Map(String, String),
    /// A name of [`Import::ignored`](crate::Import::ignored).
    Ignore(String),
    /// A pair of [`Import::renames`](crate::Import::renames).
    Rename(String, String),
    /// [`Keys::Plain`](crate::edn::Keys::Plain).
    PlainKeys,
    /// [`Import::coerce`](crate::Import::coerce).
    Coerce,
    /// [`Import::nil`](crate::Import::nil).
    Nil(String),
}
