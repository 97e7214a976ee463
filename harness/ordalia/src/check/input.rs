//! Reads a history as transactions, or as the operations of objects.

use crate::check::Source;
use std::path::Path;

use crate::Failure;
use anyhow::anyhow;
use ordalia_checker::History;
use ordalia_checker::transactions::{Assumptions, Builder, Transactions};
use ordalia_history::verdict::text::{many, value};
use ordalia_history::{
    Dropped, Event, Outcome, PackedEvents, PairError, ReadError, Recorded, Streamed, Value, too_large,
};

use super::{Check, flags, keys};

/// The number of client events that are searched for a transaction, to guess the kind of a history.
const LOOKED_AT: usize = 200;

pub enum Input {
    /// The transactions, and all that is known about their file apart from its events.
    Transactions(Box<Transactions>, Source),
    /// The events, and all else that is known about their file.
    Events(PackedEvents, Source),
}

/// Whether an event is a transaction in Elle's form. Those of Knossos have `read` and `write`, and use multi-register.
fn is_of_elle(event: &Event) -> bool {
    let verb = event.value[0][0].as_str().unwrap_or_default().trim_start_matches(':').to_lowercase();
    let has_objects = event.value[0].get("key").is_some() && Builder::takes(event);
    has_objects
        || ["append", "rp", "insert"].contains(&verb.as_str())
        || ["r", "w"].contains(&verb.as_str()) && !["read", "write"].contains(&event.f.as_str())
}

fn failure(error: ReadError) -> Failure {
    if matches!(error, ReadError::Foreign { .. } | ReadError::Ambiguous { .. }) {
        Failure::usage(error.to_string())
    } else {
        error.into()
    }
}

/// Notes what the reader has repaired or ignored.
fn observed(check: &Check, recorded: Recorded) -> Source {
    for notice in &recorded.notices {
        check.note(notice);
    }
    if recorded.torn_tail {
        check.note(&format!("the last line of {} is incomplete and is ignored", check.file.display()));
    }
    Source { recorded, observer: check.observer.clone() }
}

/// Whether events with equal times may have happened in any order. The history of a run has them in their true order.
pub fn has_ties(file: &Path) -> bool {
    ![file.with_file_name("run.json"), file.join("run.json")].iter().any(|run| run.is_file())
}

/// The initial value that a file implies for registers and keys, if the user has named none.
pub fn implied_initial(check: &Check, source: &mut Source) -> Option<Value> {
    let has_registers = check.model.as_deref().is_none_or(|model| super::writes::MODELS.contains(&model));
    if check.import.nil.is_some() || !has_registers {
        return None;
    }
    let initial = source.initial.clone()?;
    source.notice(format!(
        "using the initial value {initial}, which Go writes for a missing value; --initial selects another"
    ));
    Some(initial)
}

/// Checks that the processes of a history are its sessions, for checkers that depend on sessions.
///
/// # Errors
/// Fails if an unused field may hold the sessions.
pub fn require_plain_sessions(source: &Source) -> Result<(), Failure> {
    source.reading.session_candidate.as_ref().map_or(Ok(()), |name| {
        Err(Failure::usage(format!(
            "the unused field {name} looks like a session, and the verdict depends on sessions; use --map process={name}, or --ignore {name}"
        )))
    })
}

/// Reads all events.
pub fn read_events(check: &Check) -> Result<Source, Failure> {
    let recorded = check.reader().read(&check.file).map_err(failure)?;
    Ok(observed(check, recorded))
}

/// Checks that packed events may be unpacked.
///
/// # Errors
/// Fails if they would need more memory than a history may take.
pub fn require_room(check: &Check, events: &PackedEvents, source: &Source) -> Result<(), Failure> {
    let max_bytes = check.max_history_bytes();
    let Some(beyond) = events.first_beyond(max_bytes) else { return Ok(()) };
    Err(anyhow!("{}: {}", source.lines.location(&check.file, beyond), too_large(max_bytes)).into())
}

/// Puts packed events into their source.
///
/// # Errors
/// Fails if they would need more memory than a history may take.
pub fn unpack(check: &Check, events: &PackedEvents, source: &mut Source) -> Result<(), Failure> {
    require_room(check, events, source)?;
    source.events = events.iter().collect();
    Ok(())
}

/// The error for events that cannot be paired.
pub fn unpaired(file: &Path, source: &Recorded, error: PairError) -> Failure {
    anyhow!("{}: {}", source.lines.location(file, error.index()), error.renumbered(&source.numbering)).into()
}

/// Reads a history as transactions or as operations on objects. If `as_transactions` is `None`, the kind is guessed.
/// Without `guesses_keys`, no value is taken for a key with a value, unless the file or a flag says so.
pub fn read(
    check: &Check,
    as_transactions: Option<bool>,
    initial: Option<&Value>,
    guesses_keys: bool,
) -> Result<Input, Failure> {
    let file = check.file.as_path();
    let keys = &check.keys;
    let builder = || {
        Builder::assuming(Assumptions {
            initial: initial.cloned().unwrap_or_default(),
            ties_are_concurrent: has_ties(file),
        })
    };
    // A pipe could not be read again.
    if as_transactions != Some(false)
        && keys.is_empty()
        && (file.is_file() || file.is_dir())
        && let Some(input) = streamed(check, builder(), as_transactions.is_some())?
    {
        return Ok(input);
    }
    let (mut events, recorded) = check.reader().read_packed(file).map_err(failure)?;
    let mut recorded = observed(check, recorded);
    flags::for_reading(&mut recorded)?;
    if guesses_keys && events.split_evident_keys() {
        recorded.notice(
            "each value begins with a key, so the keys are checked independently, as with --plain-keys",
        );
    }
    if !as_transactions.unwrap_or_else(|| {
        events
            .iter()
            .filter(|event| event.process.is_client())
            .take(LOOKED_AT)
            .any(|event| is_of_elle(&event))
    }) {
        return Ok(Input::Events(events, recorded));
    }
    unpack(check, &events, &mut recorded)?;
    keys::keep_steps(&mut recorded, keys)?;
    let history = builder()
        .finish_with(&recorded.events)
        .map_err(|(event, why)| anyhow!("{}: {why}", recorded.lines.location(file, event)))?;
    recorded.events = Vec::new();
    Ok(transactions(history, recorded))
}

fn transactions(mut history: Transactions, mut source: Source) -> Input {
    history.numbering = source.numbering.clone();
    history.has_sessions = !source.reading.lacks_processes;
    let records = history.ignored / source.events_per_record();
    source.reading.drop_records(Dropped::NoTransaction, records);
    Input::Transactions(Box::new(history), source)
}

/// Reads transactions without keeping their events, which take fifty times the memory. `None` if the file has none, or if
/// sorting or splitting its events may help.
fn streamed(check: &Check, mut builder: Builder, mut is_certain: bool) -> Result<Option<Input>, Failure> {
    let mut seen = 0;
    let most = check.max_history_bytes();
    let read = check.reader().stream(&check.file, &mut |streamed| {
        let streamed = match streamed {
            Streamed::MicroOps(event, steps) if !is_certain => {
                Streamed::Event(Event { value: steps.to_value(), ..event })
            }
            other => other,
        };
        is_certain = is_certain || !matches!(&streamed, Streamed::Event(event) if !is_of_elle(event));
        seen += 1;
        match streamed {
            _ if !is_certain && seen > LOOKED_AT => Err(String::new()),
            _ if builder.bytes() > most => Err(too_large(most)),
            Streamed::Event(event) => builder.push(event).map_err(|error| error.to_string()),
            Streamed::MicroOps(event, steps) => {
                builder.push_micro_ops(event, steps).map_err(|error| error.to_string())
            }
            Streamed::Txn(txn) => builder.push_session(txn).map_err(|error| error.to_string()),
        }
    });
    match read {
        Ok(recorded) if is_certain && !recorded.has_whole_operations => {
            let mut recorded = observed(check, recorded);
            flags::for_reading(&mut recorded)?;
            Ok(Some(transactions(builder.finish(), recorded)))
        }
        Err(error) if builder.bytes() > most / 10 => Err(failure(error)),
        _ => Ok(None),
    }
}

/// Takes the events out of a file, and pairs them.
pub fn history(check: &Check, recorded: &mut Recorded, initial: Option<&Value>) -> Result<History, Failure> {
    let file = check.file.as_path();
    let initial = initial.unwrap_or(&Value::Null);
    let unknown_reads = recorded.forget_unknown_reads(initial);
    if unknown_reads > 0 {
        check.note(&format!("the initial value is {initial}, so the result of {} of nil counts as unknown, as in Knossos; after a write it would not",
            many(unknown_reads, "read")));
    }
    let mut history = History::new(std::mem::take(&mut recorded.events))
        .map_err(|error| unpaired(file, recorded, error))?;
    for operation in &mut history.operations {
        let Some(completion) = operation.complete_index.and_then(|index| history.events.get(index as usize))
        else {
            continue;
        };
        let Some(found) = &completion.key else { continue };
        let key = operation.key.get_or_insert_with(|| found.clone());
        if key != found && operation.outcome == Outcome::Ok {
            let location = recorded.lines.location(file, completion.index);
            return Err(anyhow!(
                "{location}: expected the key {} of the invocation, found {}",
                value(key),
                value(found)
            )
            .into());
        }
    }
    Ok(history)
}
