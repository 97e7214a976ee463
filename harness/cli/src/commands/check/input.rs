//! Reads a history as transactions, or as the operations of objects.

use std::path::Path;

use anyhow::anyhow;
use ordalia::Failure;
use ordalia_checker::History;
use ordalia_checker::transactions::{Assumptions, Builder, Transactions};
use ordalia_history::verdict::text::{many, value};
use ordalia_history::{
    Dropped, Event, Import, Outcome, PackedEvents, PairError, ReadError, Recorded, Streamed, Value, too_large,
};

use super::{flags, keys};
use crate::streams::note;

/// The number of client events that are searched for a transaction, to guess the kind of a history.
const LOOKED_AT: usize = 200;

pub enum Input {
    /// The transactions, and all that is known about their file apart from its events.
    Transactions(Box<Transactions>, Recorded),
    /// The events, and all else that is known about their file.
    Events(PackedEvents, Recorded),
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

fn tell(file: &Path, recorded: &Recorded) {
    for notice in &recorded.notices {
        note!("ordalia: {notice}");
    }
    if recorded.torn_tail {
        note!("ordalia: the last line of {} is incomplete and is ignored", file.display());
    }
}

/// Prints something about the way in which a file is read, and keeps it for the JSON output.
pub fn notice(source: &mut Recorded, text: impl Into<String>) {
    let text = text.into();
    note!("ordalia: {text}");
    source.notices.push(text);
}

/// Whether events with equal times may have happened in any order. The history of a run has them in their true order.
pub fn has_ties(file: &Path) -> bool {
    ![file.with_file_name("run.json"), file.join("run.json")].iter().any(|run| run.is_file())
}

/// The initial value that a file implies for registers and keys, if the user has named none.
pub fn implied_initial(source: &mut Recorded, model: Option<&str>, import: &Import) -> Option<Value> {
    let applies = import.nil.is_none() && model.is_none_or(|model| super::writes::MODELS.contains(&model));
    let initial = source.initial.clone().filter(|_| applies)?;
    notice(
        source,
        format!(
            "using the initial value {initial}, which Go writes for a missing value; --initial selects another"
        ),
    );
    Some(initial)
}

/// Checks that the processes of a history are its sessions, for checkers that depend on sessions.
///
/// # Errors
/// Fails if an unused field may hold the sessions.
pub fn demand_plain_sessions(source: &Recorded) -> Result<(), Failure> {
    source.reading.session_candidate.as_ref().map_or(Ok(()), |name| {
        Err(Failure::usage(format!(
            "the unused field {name} looks like a session, and the verdict depends on sessions; use --map process={name}, or --ignore {name}"
        )))
    })
}

/// Reads all events, and prints what was repaired or ignored.
pub fn recorded(file: &Path, import: &Import) -> Result<Recorded, Failure> {
    let recorded = import.read(file).map_err(failure)?;
    tell(file, &recorded);
    Ok(recorded)
}

/// Reads all events like [`recorded`], and leaves them packed.
fn packed(file: &Path, import: &Import) -> Result<(PackedEvents, Recorded), Failure> {
    let (events, recorded) = import.read_packed(file).map_err(failure)?;
    tell(file, &recorded);
    Ok((events, recorded))
}

/// Checks that packed events may be unpacked.
///
/// # Errors
/// Fails if they would need more memory than a history may take.
pub fn demand_room(
    file: &Path,
    import: &Import,
    events: &PackedEvents,
    source: &Recorded,
) -> Result<(), Failure> {
    let most = import.most_bytes.unwrap_or(u64::MAX);
    let Some(beyond) = events.first_beyond(most) else { return Ok(()) };
    Err(anyhow!("{}: {}", source.lines.location(file, beyond), too_large(most)).into())
}

/// Puts packed events into their source.
///
/// # Errors
/// Fails if they would need more memory than a history may take.
pub fn unpack(
    file: &Path,
    import: &Import,
    events: &PackedEvents,
    source: &mut Recorded,
) -> Result<(), Failure> {
    demand_room(file, import, events, source)?;
    source.events = events.iter().collect();
    Ok(())
}

/// The error for events that cannot be paired.
pub fn unpaired(file: &Path, source: &Recorded, error: PairError) -> Failure {
    anyhow!("{}: {}", source.lines.location(file, error.index()), error.renumbered(&source.numbering)).into()
}

/// Reads a history as transactions or as operations on objects. If `as_transactions` is `None`, the kind is guessed.
pub fn read(
    file: &Path,
    import: &Import,
    as_transactions: Option<bool>,
    initial: Option<&Value>,
) -> Result<Input, Failure> {
    read_keys(file, import, as_transactions, initial, (&[], true))
}

/// Like [`read`]. Of transactions, only the micro-operations on these keys are kept, unless there are none. Without
/// `guesses_keys`, no value is taken for a key with a value, unless the file or a flag says so.
pub fn read_keys(
    file: &Path,
    import: &Import,
    as_transactions: Option<bool>,
    initial: Option<&Value>,
    (keys, guesses_keys): (&[String], bool),
) -> Result<Input, Failure> {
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
        && let Some(input) = streamed(file, import, builder(), as_transactions.is_some())?
    {
        return Ok(input);
    }
    let (mut events, mut recorded) = packed(file, import)?;
    flags::for_reading(&mut recorded)?;
    if guesses_keys && events.split_evident_keys() {
        notice(
            &mut recorded,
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
    unpack(file, import, &events, &mut recorded)?;
    keys::keep_steps(&mut recorded, keys)?;
    let history = builder()
        .finish_with(&recorded.events)
        .map_err(|(event, why)| anyhow!("{}: {why}", recorded.lines.location(file, event)))?;
    recorded.events = Vec::new();
    Ok(transactions(history, recorded))
}

fn transactions(mut history: Transactions, mut source: Recorded) -> Input {
    history.numbering = source.numbering.clone();
    history.has_sessions = !source.reading.lacks_processes;
    source.reading.drop_records(Dropped::NoTransaction, history.ignored / source.events_per_record());
    Input::Transactions(Box::new(history), source)
}

/// Reads transactions without keeping their events, which take fifty times the memory. `None` if the file has none, or if
/// sorting or splitting its events may help.
fn streamed(
    file: &Path,
    import: &Import,
    mut builder: Builder,
    mut is_certain: bool,
) -> Result<Option<Input>, Failure> {
    let mut seen = 0;
    let most = import.most_bytes.unwrap_or(u64::MAX);
    let read = import.stream(file, &mut |streamed| {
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
        Ok(mut recorded) if is_certain && !recorded.has_whole_operations => {
            tell(file, &recorded);
            flags::for_reading(&mut recorded)?;
            Ok(Some(transactions(builder.finish(), recorded)))
        }
        Err(error) if builder.bytes() > most / 10 => Err(failure(error)),
        _ => Ok(None),
    }
}

/// Takes the events out of a file, and pairs them.
pub fn history(file: &Path, recorded: &mut Recorded, initial: Option<&Value>) -> Result<History, Failure> {
    let initial = initial.unwrap_or(&Value::Null);
    let unknown_reads = recorded.forget_unknown_reads(initial);
    if unknown_reads > 0 {
        note!(
            "ordalia: the initial value is {initial}, so the result of {} of nil counts as unknown, as in Knossos; after a write it would not",
            many(unknown_reads, "read")
        );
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
