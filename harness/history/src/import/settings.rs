//! The settings with which a history is read.

use crate::Format;

/// The end of an entry of [`Import::ignored`] that stands for the results of an operation, as in `delete.result`.
pub(super) const RESULT: &str = ".result";

/// The same for its arguments. These are still read: the entry only tells the caller not to insist on them.
pub(super) const ARGUMENT: &str = ".argument";

/// How an EDN history writes the key of an operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keys {
    /// A tagged vector is a key and a value: `#jepsen.independent/tuple [key value]`.
    #[default]
    Tagged,
    /// Every client value that is a vector of two elements is a key and a value, as Jepsen prints independent
    /// tuples. The value of a cas on a single register looks the same, so this is not the default.
    Plain,
}

/// The settings for reading a history from a file: its format, the names of its fields, and the repairs to make.
#[derive(Clone, Debug, Default)]
pub struct Import {
    /// The format of the file; `None` to detect it from the content.
    pub format: Option<Format>,
    /// How an EDN history writes the key of an operation.
    pub keys: Keys,
    /// Pairs of one of our `FIELDS` and its name in the file. Several fields together can be the key.
    pub fields: Vec<(String, String)>,
    /// The names of fields in the file that are not used, whatever they look like. `F.result` stands for the results of the
    /// operation F.
    pub ignored: Vec<String>,
    /// Pairs of the name of an operation in the file and its new name, or of a word for an outcome and `ok`, `fail` or `info`.
    pub renames: Vec<(String, String)>,
    /// Whether names of operations are turned to lower case.
    pub fold_case: bool,
    /// Whether strings that hold an integer become numbers: `"812"` becomes 812.
    pub coerce: bool,
    /// The text of a value that stands for nil, such as `NotFound`.
    pub nil: Option<String>,
    /// The most memory for the events, in bytes.
    pub max_bytes: Option<u64>,
}
