//! The EDN history format used by Jepsen and Knossos.
//!
//! A history is a sequence of operation maps, optionally wrapped in a vector or list: `{:process 0, :type
//! :invoke, :f :cas, :value [1 2], :time 123, :index 4}`. Each map may be tagged `#jepsen.history.Op`. Fields
//! and values may be keywords or strings; both become strings. Lists, vectors and sets become arrays, and
//! a set is sorted. Maps become objects, and a map key that is neither a keyword nor a string is replaced
//! with its JSON representation. Unknown fields are ignored.
//!
//! Events are sorted by time and then numbered. As in Elle, an operation with a vector value and no `:f` is a
//! `txn`. If no operation has a `:process`, each is assigned its own, in which case operations must not
//! overlap.
//!
//! An independent test's `[key value]` tuple is indistinguishable from a plain vector, so it is treated as
//! the value unless it is tagged (`#jepsen.independent/tuple`, `#jepsen.independent.Tuple` or
//! `#clojure.lang.MapEntry`) or [`KeyEncoding::Plain`] is used. Other tags are dropped. Numbers that would
//! change, such as ratios, exact decimals and `1.10`, are kept as strings.

mod draft;
mod number;
mod operations;
mod parser;
mod set;
mod text;
mod writer;

use std::io::{BufReader, Read};
use std::path::Path;

pub(crate) use operations::read;
pub(crate) use parser::Parser;
pub use writer::write_event;

pub use crate::import::KeyEncoding;
use crate::{Event, Format, ImportOptions, ParseError};

/// Reads a history with tagged keys; see [`parse_with`].
///
/// # Errors
/// Fails if the input cannot be read or contains anything other than operations. The message includes the
/// line number.
pub fn parse(input: impl Read) -> Result<Vec<Event>, ParseError> {
    parse_with(input, KeyEncoding::Tagged)
}

/// Reads a history, buffering only one operation's text at a time in addition to the parsed events.
///
/// # Errors
/// Fails if the input cannot be read or contains anything other than operations. The message includes the
/// line number.
pub fn parse_with(input: impl Read, keys: KeyEncoding) -> Result<Vec<Event>, ParseError> {
    Ok(ImportOptions { keys, ..ImportOptions::default() }
        .collect(Format::Edn, BufReader::new(input), Path::new(""))?
        .events)
}

/// The text after white space and comments.
pub(crate) fn after_blanks(mut text: &[u8]) -> &[u8] {
    loop {
        match text {
            [b';', comment @ ..] => {
                let length = comment.iter().position(|byte| *byte == b'\n').unwrap_or(comment.len());
                text = &comment[length..];
            }
            [byte, rest @ ..] if parser::is_blank(*byte) => text = rest,
            _ => return text,
        }
    }
}
