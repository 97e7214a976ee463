//! The settings with which a history is read.

use crate::Format;

/// The end of an entry of [`ImportOptions::ignored`] that stands for the results of an operation, as in `delete.result`.
pub(super) const RESULT: &str = ".result";

/// The same for its arguments. These are still read: the entry only tells the caller not to insist on them. In
/// [`ImportOptions::fields`], such an entry makes the argument the key.
pub(super) const ARGUMENT: &str = ".argument";

/// How an EDN history encodes an operation's key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KeyEncoding {
    /// Only tagged vectors are key-value pairs: `#jepsen.independent/tuple [key value]`.
    #[default]
    Tagged,
    /// Every client value that is a two-element vector is a key-value pair, which is how Jepsen prints
    /// independent tuples. This is not the default, because a cas on a single register looks the same.
    Plain,
}

/// Options for reading a history from a file: its format, its field names and the conversions to apply.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The format of the file; `None` to detect it from the content.
    pub format: Option<Format>,
    /// How an EDN history encodes an operation's key.
    pub keys: KeyEncoding,
    /// Maps entries in `FIELDS` to their names in the file. Several fields can be combined to form the key.
    /// As a key, `F.argument` refers to the argument of operation F.
    pub fields: Vec<(String, String)>,
    /// The fields in the file to ignore, regardless of their contents. `F.result` refers to the results of
    /// operation F.
    pub ignored: Vec<String>,
    /// Maps operation names in the file to new names, and outcome words to `ok`, `fail` or `info`.
    pub renames: Vec<(String, String)>,
    /// Whether to convert operation names to lower case.
    pub fold_case: bool,
    /// Whether different spellings of a value are the same value: `"812"` becomes 812, and `1.50` becomes 1.5.
    pub coerce: bool,
    /// A placeholder value that represents nil, such as `NotFound`.
    pub nil: Option<String>,
    /// The memory limit for the events, in bytes.
    pub max_bytes: Option<u64>,
}
