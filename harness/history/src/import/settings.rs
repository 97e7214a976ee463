//! The settings with which a history is read.

use crate::Format;

/// How keys are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Keys {
    /// A tagged vector is a key and a value: `#jepsen.independent/tuple [key value]`.
    #[default]
    Tagged,
    /// Every client value that is a vector of two elements is a key and a value, as Jepsen prints independent
    /// tuples. The value of a cas on a single register looks the same, so this is not the default.
    Plain,
}

/// How a file is read.
#[derive(Clone, Debug, Default)]
pub struct Import {
    /// `None` to detect it.
    pub format: Option<Format>,
    /// How keys are written.
    pub keys: Keys,
    /// Pairs of one of our [`FIELDS`] and its name in the file. Several fields together can be the key.
    pub fields: Vec<(String, String)>,
    /// The names of fields in the file that are not used, whatever they look like.
    pub ignored: Vec<String>,
    /// Pairs of the name of an operation in the file and its new name, or of a word for an outcome and `ok`, `fail` or `info`.
    pub renames: Vec<(String, String)>,
    /// Whether names of operations are turned to lower case.
    pub fold_case: bool,
    /// Whether `"812"` becomes 812.
    pub coerce: bool,
    /// The most memory for the events, in bytes.
    pub most_bytes: Option<u64>,
}
