//! EDN, as Jepsen and Knossos write their histories.
//!
//! A history is a sequence of operation maps, which may be in a vector or list: `{:process 0, :type :invoke,
//! :f :cas, :value [1 2], :time 123, :index 4}`. Each may have the tag `#jepsen.history.Op`. Fields and
//! values may be keywords or strings; both become strings. Lists, vectors and sets become arrays. Maps become
//! objects; a map key that is neither keyword nor string becomes its JSON text. Unknown fields are ignored.
//!
//! Events are sorted by their times, and then numbered. A missing `:f` with a vector as value means `txn`, as
//! for Elle. If no operation has a `:process`, each gets its own, which requires that the operations do not
//! overlap.
//!
//! `[key value]` of an independent test cannot be distinguished from a plain vector. So it stays the value,
//! unless it has a tag (`#jepsen.independent/tuple`, `#jepsen.independent.Tuple` or
//! `#clojure.lang.MapEntry`), or [`Keys::Plain`] is used. Other tags are dropped. Numbers that would lose
//! digits, such as ratios and exact decimals, are kept as text.

mod draft;
mod number;
mod operations;
mod parser;
mod text;
mod writer;

use std::io::{BufReader, Read};
use std::path::Path;

pub(crate) use operations::read;
pub(crate) use parser::Parser;
pub use writer::write_event;

pub use crate::import::Keys;
use crate::{Event, Format, Import, ParseError};

/// Reads a history with tagged keys; see [`parse_with`].
///
/// # Errors
/// Fails if the input cannot be read, or contains anything but operations. The message names the line.
pub fn parse(input: impl Read) -> Result<Vec<Event>, ParseError> {
    parse_with(input, Keys::Tagged)
}

/// Reads a history. Besides the events, only the text of one operation is in memory.
///
/// # Errors
/// Fails if the input cannot be read, or contains anything but operations. The message names the line.
pub fn parse_with(input: impl Read, keys: Keys) -> Result<Vec<Event>, ParseError> {
    Ok(Import { keys, ..Import::default() }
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
