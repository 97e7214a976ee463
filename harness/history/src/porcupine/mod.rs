//! The two log formats used in Porcupine's tests.
//!
//! The Jepsen etcd test log describes a single register:
//! ```text
//! INFO  jepsen.util - 0   :invoke :cas    [3 0]
//! INFO  jepsen.util - 0   :fail   :cas    [3 0]
//! ```
//! A read that timed out is treated as failed, because it changed nothing. A failed cas means that the value
//! did not match, so it counts as an observation and is assigned the `precondition-failed` error. An
//! indeterminate write or cas has no completion. Lines from other loggers are ignored.
//!
//! The key-value log has string keys and values:
//! ```text
//! {:process 0, :type :invoke, :f :append, :key "7", :value "x 0 1 y"}
//! {:process 0, :type :ok, :f :append, :key "7", :value "x 0 1 y"}
//! ```
//! Its operations are `get`, `put` and `append`. Neither log has timestamps, so each event's position serves
//! as its time.

mod etcd;

use std::io::BufRead;
use std::path::Path;

pub(crate) use etcd::is_log;

use crate::edn::{self, after_blanks};
use crate::import::{Draft, Entries, Spellings};
use crate::source::{CHUNK_BYTES, with_head};
use crate::{Event, Format, ImportOptions, ParseError};

/// Reads a history, detecting which of Porcupine's two log formats it uses.
///
/// # Errors
/// Fails if the input cannot be read or a line matches neither format. The message includes the line number.
pub fn parse(input: impl BufRead) -> Result<Vec<Event>, ParseError> {
    Ok(ImportOptions::default().collect(Format::Porcupine, input, Path::new(""))?.events)
}

pub(crate) fn read(
    input: impl BufRead,
    spellings: &mut Spellings,
    draft: Option<Draft>,
    entries: Entries<'_>,
) -> Result<(), ParseError> {
    let (head, input) = with_head(input, CHUNK_BYTES)?;
    let text = after_blanks(&head);
    if text.starts_with(b"[")
        || text.strip_prefix(b"{").is_some_and(|rest| after_blanks(rest).starts_with(b"\""))
    {
        let found = "JSON; the porcupine format is for Porcupine's test logs, so omit --format for operations \
             serialized from Go";
        return Err(ParseError::Foreign(found.to_owned()));
    }
    if text.starts_with(b"{") {
        edn::read(input, spellings, draft, entries)
    } else {
        etcd::read(input, entries)
    }
}
