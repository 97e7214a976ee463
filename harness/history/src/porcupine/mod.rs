//! The two log formats of Porcupine's tests.
//!
//! The log of Jepsen's etcd test, one register:
//! ```text
//! INFO  jepsen.util - 0   :invoke :cas    [3 0]
//! INFO  jepsen.util - 0   :fail   :cas    [3 0]
//! ```
//! A read that timed out counts as failed, because it changed nothing. A failed cas was refused because of
//! the value, which is an observation; it gets the error `precondition-failed`. A write or cas with unknown
//! outcome has no completion. Lines of other loggers are ignored.
//!
//! The key-value log, string keys and values:
//! ```text
//! {:process 0, :type :invoke, :f :append, :key "7", :value "x 0 1 y"}
//! {:process 0, :type :ok, :f :append, :key "7", :value "x 0 1 y"}
//! ```
//! Its operations are `get`, `put` and `append`. Both logs have no times, so the time of an event is its
//! position.

mod etcd;

use std::io::BufRead;
use std::path::Path;

pub(crate) use etcd::is_log;

use crate::edn::{self, after_blanks};
use crate::import::{Draft, Entries};
use crate::source::{CHUNK_BYTES, with_head};
use crate::{Event, Format, Import, ParseError};

/// Reads a history, and detects which of the two logs it is.
///
/// # Errors
/// Fails if the input cannot be read, or if a line belongs to neither log. The message names the line.
pub fn parse(input: impl BufRead) -> Result<Vec<Event>, ParseError> {
    Ok(Import::default().collect(Format::Porcupine, input, Path::new(""))?.events)
}

pub(crate) fn read(
    input: impl BufRead,
    import: &Import,
    draft: Option<Draft>,
    entries: Entries<'_>,
) -> Result<(), ParseError> {
    let (head, input) = with_head(input, CHUNK_BYTES)?;
    let text = after_blanks(&head);
    if text.starts_with(b"[")
        || text.strip_prefix(b"{").is_some_and(|rest| after_blanks(rest).starts_with(b"\""))
    {
        let found = "JSON; the format porcupine is that of the logs of its tests, and operations as Go writes them need no --format";
        return Err(ParseError::Foreign(found.to_owned()));
    }
    if text.starts_with(b"{") { edn::read(input, import, draft, entries) } else { etcd::read(input, entries) }
}
