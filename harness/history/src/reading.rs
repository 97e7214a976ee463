//! What a reader made of a file: the fields that it used and ignored, and the records that it dropped.

use std::collections::{BTreeMap, BTreeSet};

/// A report on how a file was imported, so that nothing is dropped silently.
#[derive(Clone, Debug, Default)]
pub struct ImportReport {
    /// The number of records. A record is either an event or a complete operation with both a call and a
    /// return.
    pub records: u64,
    /// Maps each used field's name in the file to its name in [`FIELDS`](crate::FIELDS). Empty for formats
    /// without named fields.
    pub used: BTreeMap<String, &'static str>,
    /// The names of the file's unused fields.
    pub ignored: BTreeSet<String>,
    /// The number of unchecked records, by reason.
    pub dropped: BTreeMap<RecordDropReason, u64>,
    /// The [`ImportOptions`](crate::ImportOptions) settings that had no effect.
    pub idle: Vec<ImportSetting>,
    /// The number of operations assumed to be ok because no field specifies their outcome.
    pub assumed_ok: u64,
    /// Whether the operations lack processes, in which case nothing is known about sessions.
    pub lacks_processes: bool,
    /// Whether the file has only reads and writes, and no field with their values.
    pub lacks_values: bool,
    /// An ignored field that may identify sessions.
    pub session_candidate: Option<String>,
}

impl ImportReport {
    /// Counts records that are not checked.
    pub fn drop_records(&mut self, why: RecordDropReason, count: u64) {
        if count > 0 {
            *self.dropped.entry(why).or_default() += count;
        }
    }
}

/// Why a record is not checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordDropReason {
    /// The record is a truncated last line, left behind when its writer was killed.
    Torn,
    /// The record is a line of Jepsen's table that is not an operation.
    NoOperation,
    /// The record is a nemesis event.
    Nemesis,
    /// The record is a node or service event, and the checkers see only client operations.
    NoClient,
    /// The record is not a transaction, and an isolation level is being checked.
    NoTransaction,
    /// The record's key was not selected.
    OtherKey,
    /// The record is the result of a nil read that is treated as indeterminate.
    NilRead,
}

/// One setting of an [`ImportOptions`](crate::ImportOptions).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportSetting {
    /// An entry in [`ImportOptions::fields`](crate::ImportOptions::fields).
    Map(String, String),
    /// An entry in [`ImportOptions::ignored`](crate::ImportOptions::ignored).
    Ignore(String),
    /// An entry in [`ImportOptions::renames`](crate::ImportOptions::renames).
    Rename(String, String),
    /// [`KeyEncoding::Plain`](crate::edn::KeyEncoding::Plain).
    PlainKeys,
    /// [`ImportOptions::coerce`](crate::ImportOptions::coerce).
    Coerce,
    /// [`ImportOptions::nil`](crate::ImportOptions::nil).
    Nil(String),
}
