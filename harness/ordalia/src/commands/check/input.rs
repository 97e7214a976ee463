//! Reads a history as transactions, or as the operations of objects.

use std::path::Path;

use anyhow::anyhow;
use ordalia_checker::History;
use ordalia_history::{Event, Format, Import, ReadError, Recorded, Streamed, Value, too_large};
use ordalia_record::type_processes;
use ordalia_transactions::{Builder, Transactions};
use ordalia_verdict::text::many;

use crate::exit::Failure;
use crate::streams::note;

/// The events of clients among which a transaction must be, for a history to be taken for one of transactions.
const LOOKED_AT: usize = 200;

pub enum Input {
    Transactions(Box<Transactions>, Format),
    Events(Recorded),
}

/// Knossos's transactions have `read` and `write`, and are for the model multi-register.
fn is_of_elle(event: &Event) -> bool {
    let verb = event.value[0][0].as_str().unwrap_or_default().trim_start_matches(':').to_lowercase();
    let has_objects = event.value[0].get("key").is_some() && Builder::takes(event);
    has_objects
        || verb == "append"
        || ["r", "w"].contains(&verb.as_str()) && !["read", "write"].contains(&event.f.as_str())
}

fn failure(error: ReadError) -> Failure {
    if matches!(error, ReadError::Foreign { .. }) { Failure::usage(error.to_string()) } else { error.into() }
}

fn tell(file: &Path, recorded: &Recorded) {
    recorded.notices.iter().for_each(|notice| note!("ordalia: {notice}"));
    if recorded.torn_tail {
        note!("ordalia: the last line of {} is incomplete and is ignored", file.display());
    }
}

/// Reads all events, and prints what was repaired or ignored.
pub fn recorded(file: &Path, import: &Import) -> Result<Recorded, Failure> {
    let mut recorded = import.read(file).map_err(failure)?;
    type_processes(file, &mut recorded.events);
    tell(file, &recorded);
    Ok(recorded)
}

/// `as_transactions` is `None` to guess that.
pub fn read(
    file: &Path,
    import: &Import,
    as_transactions: Option<bool>,
    initial: Option<&Value>,
) -> Result<Input, Failure> {
    let builder = || Builder::starting_at(initial.cloned().unwrap_or_default());
    // A pipe could not be read again.
    if as_transactions != Some(false)
        && (file.is_file() || file.is_dir())
        && let Some(input) = streamed(file, import, builder(), as_transactions.is_some())?
    {
        return Ok(input);
    }
    let mut recorded = recorded(file, import)?;
    if recorded.split_evident_keys() {
        note!(
            "ordalia: each value begins with a key, so the keys are checked independently, as with --plain-keys"
        );
    }
    if !as_transactions.unwrap_or_else(|| {
        recorded.events.iter().filter(|event| event.process.is_client()).take(LOOKED_AT).any(is_of_elle)
    }) {
        return Ok(Input::Events(recorded));
    }
    let history = builder()
        .finish_with(&recorded.events)
        .map_err(|(event, why)| anyhow!("{}: {why}", recorded.lines.place(file, event)))?;
    Ok(Input::Transactions(Box::new(history), recorded.format))
}

/// Reads transactions without keeping their events, which take fifty times the memory. `None` if the file has none, or if
/// sorting or splitting its events may help.
fn streamed(
    file: &Path,
    import: &Import,
    mut builder: Builder,
    mut is_certain: bool,
) -> Result<Option<Input>, Failure> {
    let (mut seen, most) = (0, import.most_bytes.unwrap_or(u64::MAX));
    let read = import.stream(file, &mut |streamed| {
        is_certain = is_certain || !matches!(&streamed, Streamed::Event(event) if !is_of_elle(event));
        seen += 1;
        match streamed {
            _ if !is_certain && seen > LOOKED_AT => Err(String::new()),
            _ if builder.bytes() > most => Err(too_large(most)),
            Streamed::Event(event) => builder.push(event),
            Streamed::Txn(txn) => builder.push_session(txn),
        }
    });
    match read {
        Ok(recorded) if is_certain && !recorded.has_whole_operations => {
            tell(file, &recorded);
            Ok(Some(Input::Transactions(Box::new(builder.finish()), recorded.format)))
        }
        Err(error) if builder.bytes() > most / 10 => Err(failure(error)),
        _ => Ok(None),
    }
}

/// Pairs the events. Also returns the number of reads whose result counts as unknown.
pub fn history(
    file: &Path,
    mut recorded: Recorded,
    initial: Option<&Value>,
) -> Result<(History, usize), Failure> {
    let initial = initial.unwrap_or(&Value::Null);
    let unknown_reads = recorded.forget_unknown_reads(initial);
    if unknown_reads > 0 {
        note!(
            "ordalia: the initial value is {initial}, so the result of {} of nil counts as unknown, as in Knossos",
            many(unknown_reads, "read")
        );
    }
    let history =
        History::new(recorded.events).map_err(|error| anyhow!(recorded.lines.explain(file, &error)))?;
    Ok((history, unknown_reads))
}
