//! Reads a history as transactions, or as the operations of objects.

use crate::check::Source;
use std::path::Path;

use crate::Error;
use anyhow::anyhow;
use ordalia_checker::History;
use ordalia_checker::transactions::{HistoryAssumptions, TransactionHistory, TransactionHistoryBuilder};
use ordalia_history::verdict::text::{many, value};
use ordalia_history::{
    Event, EventPairingError, LoadedHistory, Outcome, PackedEvents, ReadError, RecordDropReason, StreamItem,
    Value, too_large,
};
use ordalia_store::record::{ConfinedPath, RecordError, RunInfo};

use super::{Check, flags, keys};

/// The number of client events that are searched for a transaction, to guess the kind of a history.
const MAX_EVENTS_TO_GUESS: usize = 200;

/// A history that was read from a file.
pub enum Input {
    /// The transactions, and all that is known about their file apart from its events.
    Transactions(Box<TransactionHistory>, Source),
    /// The events, and all else that is known about their file.
    Events(PackedEvents, Source),
}

/// True if the event is a transaction in Elle's form. The transactions of Knossos do not count: they use `read` and `write`,
/// and are checked with the model multi-register.
fn is_elle_transaction(event: &Event) -> bool {
    let verb = event.value[0][0].as_str().unwrap_or_default().trim_start_matches(':').to_lowercase();
    let has_objects = event.value[0].get("key").is_some() && TransactionHistoryBuilder::takes(event);
    has_objects
        || ["append", "rp", "insert"].contains(&verb.as_str())
        || ["r", "w"].contains(&verb.as_str()) && !["read", "write"].contains(&event.f.as_str())
}

/// Converts an error of the reader. A file that is foreign, ambiguous or too large is a usage error.
fn failure(error: ReadError) -> Error {
    if matches!(error, ReadError::Foreign { .. } | ReadError::Ambiguous { .. }) || error.exceeds_limit() {
        Error::usage_from(error)
    } else {
        error.into()
    }
}

/// Converts an error for another input file, which is a usage error if its content is at fault.
pub fn unreadable(error: RecordError) -> Error {
    if error.is_bad_content() { Error::usage_from(error) } else { error.into() }
}

/// Notes what the reader has repaired or ignored.
fn observed(check: &Check, recorded: LoadedHistory) -> Source {
    for notice in &recorded.notices {
        check.note(notice);
    }
    if recorded.torn_tail {
        check.note(&format!("the last line of {} is incomplete and is ignored", check.file.display()));
    }
    Source { recorded, observer: check.observer.clone() }
}

/// True if events with equal times may have happened in any order. This is false for the history of an Ordalia run,
/// which has its events in their true order. Such a history is recognized by the `run.json` beside it.
pub fn has_ties(file: &Path) -> bool {
    ![file.with_file_name("run.json"), file.join("run.json")].iter().any(|run| run.is_file())
}

/// The record of the Ordalia run to which a history belongs, if any.
pub fn run_info(history: &Path) -> Option<RunInfo> {
    RunInfo::read(&ConfinedPath::new(history.with_file_name("run.json"))).ok()
}

/// The initial value that a file implies for registers and keys, if the user has named none.
pub fn implied_initial(check: &Check, source: &mut Source) -> Option<Value> {
    let has_registers = check.model.as_deref().is_none_or(|model| super::writes::MODELS.contains(&model));
    if check.import.nil.is_some() || !has_registers {
        return None;
    }
    let initial = source.initial.clone()?;
    source.notice(format!(
        "using the initial value {initial}, which Go writes for a missing value; override with --initial"
    ));
    Some(initial)
}

/// Checks that the processes of a history are its sessions, for checkers that depend on sessions.
///
/// # Errors
/// Fails if an unused field may hold the sessions.
pub fn require_plain_sessions(source: &Source) -> Result<(), Error> {
    let Some(name) = &source.reading.session_candidate else { return Ok(()) };
    Err(Error::usage(format!(
        "the unused field {name} looks like a session, and the verdict depends on sessions; use --map process={name}, or --ignore {name}"
    )))
}

/// Reads all events.
pub fn read_events(check: &Check) -> Result<Source, Error> {
    let recorded = check.reader().read(&check.file).map_err(failure)?;
    Ok(observed(check, recorded))
}

/// Checks that packed events may be unpacked.
///
/// # Errors
/// Fails if they would need more memory than a history may take.
pub fn require_room(check: &Check, events: &PackedEvents, source: &Source) -> Result<(), Error> {
    let max_bytes = check.max_history_bytes();
    let Some(beyond) = events.first_beyond(max_bytes) else { return Ok(()) };
    Err(Error::usage(format!("{}: {}", source.lines.location(&check.file, beyond), too_large(max_bytes))))
}

/// Puts packed events into their source.
///
/// # Errors
/// Fails if they would need more memory than a history may take.
pub fn unpack(check: &Check, events: &PackedEvents, source: &mut Source) -> Result<(), Error> {
    require_room(check, events, source)?;
    source.events = events.iter().collect();
    Ok(())
}

/// The error for events that cannot be paired.
pub fn unpaired(file: &Path, source: &LoadedHistory, error: EventPairingError) -> Error {
    anyhow!("{}: {}", source.lines.location(file, error.index()), error.renumbered(&source.numbering)).into()
}

/// Reads a history as transactions or as operations on objects. If `as_transactions` is `None`, the kind is guessed.
/// If `guesses_keys` is true, values that are evidently `[key value]` pairs are split even if no flag asks for that.
pub fn read(
    check: &Check,
    as_transactions: Option<bool>,
    initial: Option<&Value>,
    guesses_keys: bool,
) -> Result<Input, Error> {
    let file = check.file.as_path();
    let keys = &check.keys;
    let builder = || {
        TransactionHistoryBuilder::assuming(HistoryAssumptions {
            initial: initial.cloned().unwrap_or_default(),
            ties_are_concurrent: has_ties(file),
        })
    };

    // Try to stream the file as transactions, which needs much less memory. If that fails, the file is read again below,
    // which is not possible for a pipe.
    if as_transactions != Some(false)
        && keys.is_empty()
        && (file.is_file() || file.is_dir())
        && let Some(input) = streamed(check, builder(), as_transactions.is_some())?
    {
        return Ok(input);
    }

    // Read all events in packed form.
    let (mut events, recorded) = check.reader().read_packed(file).map_err(failure)?;
    let mut recorded = observed(check, recorded);
    flags::for_reading(&mut recorded)?;
    if guesses_keys && events.split_evident_keys() {
        recorded.notice(
            "each value begins with a key, so the keys are checked independently, as with --plain-keys",
        );
    }

    // Unless the caller knows the kind of the history, guess it from the first events of clients.
    let has_transactions = as_transactions.unwrap_or_else(|| {
        let client_events = events.iter().filter(|event| event.process.is_client());
        client_events.take(MAX_EVENTS_TO_GUESS).any(|event| is_elle_transaction(&event))
    });
    if !has_transactions {
        return Ok(Input::Events(events, recorded));
    }

    // Build the transactions, and then free the events, which are no longer needed.
    unpack(check, &events, &mut recorded)?;
    keys::keep_steps(&mut recorded, keys)?;
    let history = builder()
        .finish_with(&recorded.events)
        .map_err(|(event, why)| anyhow!("{}: {why}", recorded.lines.location(file, event)))?;
    recorded.events = Vec::new();
    Ok(transactions(history, recorded))
}

/// Combines transactions with their source, and counts the records that were not transactions as dropped.
fn transactions(mut history: TransactionHistory, mut source: Source) -> Input {
    history.numbering = source.numbering.clone();
    history.has_sessions = !source.reading.lacks_processes;
    let records = history.ignored / source.events_per_record();
    source.reading.drop_records(RecordDropReason::NoTransaction, records);
    Input::Transactions(Box::new(history), source)
}

/// Reads transactions without keeping their events, which take fifty times the memory.
///
/// Returns `None` if the file has no transactions, or if sorting or splitting its events may help. `is_certain` is true if
/// the file is already known to hold transactions.
fn streamed(
    check: &Check,
    mut builder: TransactionHistoryBuilder,
    mut is_certain: bool,
) -> Result<Option<Input>, Error> {
    let mut event_count = 0;
    let max_bytes = check.max_history_bytes();
    let result = check.reader().stream(&check.file, &mut |streamed| {
        // Until the kind of the history is known, turn micro-operations into plain events, whose form can be inspected.
        let streamed = match streamed {
            StreamItem::MicroOps(event, steps) if !is_certain => {
                StreamItem::Event(Event { value: steps.to_value(), ..event })
            }
            other => other,
        };
        if !is_certain {
            is_certain = match &streamed {
                StreamItem::Event(event) => is_elle_transaction(event),
                StreamItem::MicroOps(..) | StreamItem::Txn(_) => true,
            };
        }

        // An error stops the reader. If the first events had no transaction, the error only serves to stop, so it has no text.
        event_count += 1;
        if !is_certain && event_count > MAX_EVENTS_TO_GUESS {
            return Err("".into());
        }
        if builder.bytes() > max_bytes {
            return Err(too_large(max_bytes).into());
        }
        match streamed {
            StreamItem::Event(event) => builder.push(event).map_err(Into::into),
            StreamItem::MicroOps(event, steps) => builder.push_micro_ops(event, steps).map_err(Into::into),
            StreamItem::Txn(txn) => builder.push_session(txn).map_err(Into::into),
        }
    });

    match result {
        Ok(recorded) if is_certain && !recorded.has_whole_operations => {
            let mut recorded = observed(check, recorded);
            flags::for_reading(&mut recorded)?;
            Ok(Some(transactions(builder.finish(), recorded)))
        }

        Err(error) if builder.bytes() > max_bytes => Err(Error::usage_from(error)),

        // The events take far more memory than the transactions, so reading such a large file again would not succeed.
        Err(error) if builder.bytes() > max_bytes / 10 => Err(failure(error)),
        _ => Ok(None),
    }
}

/// Takes the events out of `recorded`, and pairs them into operations.
pub fn history(
    check: &Check,
    recorded: &mut LoadedHistory,
    initial: Option<&Value>,
) -> Result<History, Error> {
    let file = check.file.as_path();
    let initial = initial.unwrap_or(&Value::Null);
    let unknown_reads = recorded.forget_unknown_reads(initial);
    if unknown_reads > 0 {
        check.note(&format!(
            "the initial value is {initial}, so the result of {} of nil is treated as unknown, as in \
             Knossos; this does not apply after a write",
            many(unknown_reads, "read")
        ));
    }

    let mut history = History::new(std::mem::take(&mut recorded.events))
        .map_err(|error| unpaired(file, recorded, error))?;

    // An operation without a key takes the key of its completion. If both have a key, they must agree for an ok operation.
    for operation in &mut history.operations {
        let Some(completion) = operation.complete_index.and_then(|index| history.events.get(index as usize))
        else {
            continue;
        };
        let Some(completion_key) = &completion.key else { continue };
        let key = operation.key.get_or_insert_with(|| completion_key.clone());
        if key != completion_key && operation.outcome == Outcome::Ok {
            let location = recorded.lines.location(file, completion.index);
            return Err(anyhow!(
                "{location}: expected the invocation's key {}, found {}",
                value(key),
                value(completion_key)
            )
            .into());
        }
    }
    Ok(history)
}
