//! A batch job that counts the words in a set of texts.

use serde::{Deserialize, Serialize};

/// The request that runs a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "count_words")]
pub struct CountWords {
    /// The input texts, with words separated by whitespace.
    pub texts: Vec<String>,
}

impl CountWords {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["count_words"];
}

/// The output of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "count_words_ok")]
pub struct Counts {
    /// Each distinct word and its count, in any order.
    pub counts: Vec<(String, u64)>,
}
