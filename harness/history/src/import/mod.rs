//! Reads histories as people have them. Whatever is repaired on the way is reported in a notice.
//!
//! Each format gives *records*, which are maps of fields. `records.rs` makes events of them, and `order.rs` sorts these.

mod adjust;
mod columns;
mod commit;
mod csv;
mod draft;
mod entry;
mod false_outcomes;
mod fields;
mod go;
mod jepsen;
mod nil;
mod order;
mod outcome;
mod overlaps;
mod processes;
mod records;
mod settings;
mod spellings;
/// The callback of [`ImportOptions::stream`]. An error stops the import, and is reported with the current line number.
pub type Receiver<'a> =
    dyn FnMut(StreamItem<'_>) -> Result<(), Box<dyn std::error::Error + Send + Sync>> + 'a;

#[cfg(test)]
mod tests;
mod time;
mod unused_data;
mod words;

use std::io::{self, BufRead, BufReader};
use std::path::Path;

pub(crate) use self::csv::has_header;
use adjust::Effects;
pub use adjust::coerce;
pub(crate) use draft::{Draft, FieldSet};
use entry::Events;
pub(crate) use entry::{Entries, Entry};
pub use fields::FIELDS;
pub(crate) use fields::Field;
pub(crate) use jepsen::{has_more_than_registers, is_jepsen};
pub use nil::replace_by_nil;
use order::Collector;
use records::Records;
pub use settings::{ImportOptions, KeyEncoding};
pub(crate) use spellings::Spellings;
use time::Time;

use crate::encoding::decode;
use crate::sessions::{self, SessionTxn};
use crate::source::{CHUNK_BYTES, open, with_head};
use crate::verdict::text::many;
use crate::{
    Event, Format, LoadedHistory, MicroOps, PackedEvents, ParseError, ReadError, RecordDropReason, detect,
    edn, jsonl, porcupine,
};

/// An item that [`ImportOptions::stream`] passes to its receiver.
#[derive(Debug)]
pub enum StreamItem<'a> {
    /// An event from a format that records invocations and completions.
    Event(Event),
    /// An event whose value is a list of micro-operations on integers. The value in the event itself is null.
    MicroOps(Event, MicroOps),
    /// A transaction from a format that records only sessions.
    Txn(&'a SessionTxn),
}

impl ImportOptions {
    /// Reads a history from a file, a Cobra or dbcop directory, or a directory containing one Porcupine
    /// operations file per client.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is not a history, or is too large. The message includes the path
    /// and, where applicable, the line number.
    pub fn read(&self, path: &Path) -> Result<LoadedHistory, ReadError> {
        let (format, input) = self.open(path)?;
        self.collect(format, input, path).map_err(|error| error.in_file(path))
    }

    /// Reads a file like [`Self::read`], but returns the events in packed form rather than in the
    /// [`LoadedHistory`]. The memory limit applies to [`PackedEvents::bytes`], so the history can be about four
    /// times as long.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is not a history, or is too large. The message includes the path
    /// and, where applicable, the line number.
    pub fn read_packed(&self, path: &Path) -> Result<(PackedEvents, LoadedHistory), ReadError> {
        let (format, mut input) = self.open(path)?;
        self.pack(format, &mut input, path, PackedEvents::bytes).map_err(|error| error.in_file(path))
    }

    pub(crate) fn collect(
        &self,
        format: Format,
        mut input: impl BufRead,
        path: &Path,
    ) -> Result<LoadedHistory, ParseError> {
        let (events, recorded) = self.pack(format, &mut input, path, PackedEvents::unpacked_bytes)?;
        Ok(LoadedHistory { events: events.iter().collect(), ..recorded })
    }

    /// Reads all events. `bytes` is the estimate of their memory that is limited.
    fn pack(
        &self,
        format: Format,
        input: &mut dyn BufRead,
        path: &Path,
        bytes: fn(&PackedEvents) -> u64,
    ) -> Result<(PackedEvents, LoadedHistory), ParseError> {
        let mut collector = Collector::new(bytes, self.max_bytes);
        let mut recorded = self.scan(format, input, path, false, &mut |event, _, time, line| {
            collector.push(event, time, line)
        })?;
        Ok((collector.finish(&mut recorded), recorded))
    }

    /// Streams a file without keeping it in memory. The result contains no events.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not a history, if the receiver rejects an item, or if the
    /// events would need sorting.
    pub fn stream(&self, path: &Path, receiver: &mut Receiver<'_>) -> Result<LoadedHistory, ReadError> {
        let (format, mut input) = self.open(path)?;
        let mut index = 0;
        let mut last = 0;
        let mut give = |streamed: StreamItem<'_>, line| {
            receiver(streamed).map_err(|why| ParseError::Refused { line, why: why.to_string() })
        };
        let recorded = if format.has_only_sessions() {
            self.stream_sessions(format, input, path, &mut |txn, line| give(StreamItem::Txn(txn), line))
        } else {
            let keeps_values = self.keys == KeyEncoding::Tagged && !self.coerce && self.nil.is_none();
            self.scan(format, &mut input, path, keeps_values, &mut |event, micro_ops, time, line| {
                let time = time
                    .map_or(Some(index.max(last)), |time| time.nanoseconds_like(event.time))
                    .filter(|time| *time >= last);
                index += 1;
                last =
                    time.ok_or_else(|| ParseError::form(line, "increasing integer timestamps", "another"))?;
                let event = Event { index: index - 1, time: last, ..event.take() };
                match micro_ops {
                    Some(micro_ops) => give(StreamItem::MicroOps(event, micro_ops), line),
                    None => give(StreamItem::Event(event), line),
                }
            })
        };
        recorded.map_err(|error| error.in_file(path))
    }

    /// Streams the transactions of a format with sessions. No setting applies to them, since they have no names and only
    /// integers.
    fn stream_sessions(
        &self,
        format: Format,
        input: impl BufRead,
        path: &Path,
        txns: sessions::Txns<'_>,
    ) -> Result<LoadedHistory, ParseError> {
        let mut recorded = LoadedHistory { format, ..LoadedHistory::default() };
        let effects = Effects::new(self);
        let mut count = 0;
        sessions::read(format, input, path, &mut |txn, line| {
            count += 1;
            txns(txn, line)
        })?;
        Records::new(self, format, &effects).finish(&mut recorded)?;
        recorded.reading.records = count;
        recorded.reading.idle.extend(effects.idle());
        Ok(recorded)
    }

    fn open(&self, path: &Path) -> Result<(Format, Box<dyn BufRead>), ReadError> {
        if let Some(input) = go::open_report(path).map_err(|error| error.in_file(path))? {
            return Ok((Format::Jsonl, input));
        }
        if path.is_dir() {
            let inside = ["history.bincode", "history.jsonl", "history.edn"].map(|name| path.join(name));
            return inside
                .iter()
                .find(|file| file.is_file())
                .map_or(Ok((Format::Cobra, Box::new(io::empty()))), |file| self.open(file));
        }
        let (head, input) = as_text(open(path)?).map_err(|error| ParseError::Io(error).in_file(path))?;
        let format = self.format.map_or_else(|| detect(&head), Ok).map_err(|error| error.in_file(path))?;
        Ok((format, input))
    }

    fn scan(
        &self,
        format: Format,
        input: &mut dyn BufRead,
        path: &Path,
        takes_micro_ops: bool,
        events: Events<'_>,
    ) -> Result<LoadedHistory, ParseError> {
        let effects = Effects::new(self);
        let mut recorded = LoadedHistory { format, ..LoadedHistory::default() };
        let mut records = Records::new(self, format, &effects);

        let mut spellings = Spellings::default();

        // The settings of the user are applied to each event before it is passed on.
        let events: Events<'_> = &mut |event, micro_ops, time, line| {
            effects.adjust(event);
            events(event, micro_ops, time, line)
        };

        // A reader may parse records directly into a draft only if no setting changes what our own field names mean.
        let is_own = |name: &String| Field::named(name).is_some();
        let has_own_names =
            self.fields.is_empty() && !self.ignored.iter().any(is_own) && !effects.has_outcomes();
        let takes_micro_ops = takes_micro_ops && !effects.renames_micro_ops();
        let draft = has_own_names.then(|| Draft::default().taking_micro_ops(takes_micro_ops));

        // The reader of each format yields entries, which `records` turns into events.
        let entries: Entries<'_> = &mut |entry, line| records.take(entry, line, events);
        match format {
            Format::Jsonl => {
                recorded.torn_tail = jsonl::objects::read(input, &mut spellings, draft, entries)?
            }
            Format::Edn => edn::read(input, &mut spellings, draft, entries)?,
            Format::Jepsen => {
                let (count, first) = jepsen::read(input, entries)?;
                recorded.reading.drop_records(RecordDropReason::NoOperation, count);
                if count > 0 {
                    recorded
                        .notices
                        .push(format!("skipped lines that are not operations, starting with {first:?}"));
                }
            }
            Format::Csv => {
                let skipped = csv::read(input, self, &mut spellings, entries)?;
                if skipped > 0 {
                    recorded.notices.push(format!("skipped {} above the header", many(skipped, "line")));
                }
            }
            Format::Porcupine => porcupine::read(input, &mut spellings, draft, entries)?,
            Format::Plume | Format::Dbcop | Format::Cobra => {
                sessions::read(format, input, path, &mut |txn, line| {
                    entries(Entry::Record(txn.record()), line)
                })?
            }
        }

        records.flush(events)?;
        if let Some(conflict) = spellings.conflict() {
            effects.merge_spellings(conflict)?;
        }
        records.finish(&mut recorded)?;
        recorded.reading.idle.extend(effects.idle());
        Ok(recorded)
    }
}

/// Decodes a file, and returns its first bytes too. dbcop's bincode is left alone: it begins with a number that may look like
/// a byte order mark.
fn as_text(file: Box<dyn BufRead>) -> io::Result<(Vec<u8>, Box<dyn BufRead>)> {
    let (head, file) = with_head(file, CHUNK_BYTES)?;
    if sessions::is_bincode(&head) {
        return Ok((head, Box::new(file)));
    }
    let (head, text) = with_head(BufReader::with_capacity(CHUNK_BYTES, decode(file)), CHUNK_BYTES)?;
    Ok((head, Box::new(text)))
}

/// Reads a history in a known format.
///
/// # Errors
/// Fails if the file cannot be read or is in a different format. The message includes the path and, where
/// applicable, the line number.
pub fn read(path: &Path, format: Format) -> Result<LoadedHistory, ReadError> {
    read_with(path, Some(format), KeyEncoding::Tagged)
}

/// Reads a history, and detects its format.
///
/// Porcupine's key-value logs are read as EDN, with the same result. An empty file has no events.
///
/// # Errors
/// Fails if the file cannot be read, if its format is unknown, or if its content is malformed.
pub fn read_auto(path: &Path) -> Result<LoadedHistory, ReadError> {
    read_with(path, None, KeyEncoding::Tagged)
}

/// Reads a history in the given format, or detects the format. `keys` specifies how keys are encoded in EDN.
///
/// # Errors
/// Fails if the file cannot be read, is in an unrecognized or unexpected format, or is malformed.
pub fn read_with(path: &Path, format: Option<Format>, keys: KeyEncoding) -> Result<LoadedHistory, ReadError> {
    ImportOptions { format, keys, ..ImportOptions::default() }.read(path)
}
