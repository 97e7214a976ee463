//! Reading the history of a run.

use std::path::{Path, PathBuf};

use ordalia_history::{Event, LoadedHistory, ReadError, decompress, jsonl};

use crate::format::RUN;
use crate::record::reading::read_bytes;
use crate::record::{ConfinedPath, RecordError, plain_or_compressed};
use ordalia_history::numbers::MAX;

/// Reads the history of a run, `history.jsonl` of its directory.
///
/// # Errors
/// Fails if the file cannot be read, or is not a history.
pub fn read_history(file: &ConfinedPath) -> Result<LoadedHistory, ReadError> {
    let mut events = Vec::new();
    let recorded = stream_history(file, &mut |mut block| events.append(&mut block))?;
    Ok(LoadedHistory { events, ..recorded })
}

/// Reads the history of a run, and hands its events to `take` in order, some thousands at a time. The result has no events.
pub(crate) fn stream_history(
    file: &ConfinedPath,
    take: &mut dyn FnMut(Vec<Event>),
) -> Result<LoadedHistory, ReadError> {
    let path = file.path();
    let mut late = None;
    let unreadable = |source| ReadError::Io { path: path.to_owned(), source };
    let recorded =
        jsonl::stream(file.open().and_then(decompress).map_err(unreadable)?, path, &mut |block| {
            late = late.or_else(|| {
                block.iter().find(|event| event.time > MAX).map(|event| (event.index, event.time))
            });
            if late.is_none() {
                take(block);
            }
        })?;
    let Some((index, time)) = late else { return Ok(recorded) };
    let line = recorded.lines.line(index).unwrap_or_default();
    let expected = "a time up to 2^57 ns".to_owned();
    Err(ReadError::Form { path: path.to_owned(), line, expected, found: time.to_string() })
}

/// Returns the path to a user-specified history, or to its compressed form if only that exists.
///
/// # Errors
/// Fails if the path refers to a run or one of its files, and the file to be read is a link, pipe or device.
/// Outside run directories, such files belong to the user and are allowed. Also fails if a newer version of Ordalia
/// stored the run.
pub fn history_file(named: &Path) -> Result<PathBuf, RecordError> {
    let path = plain_or_compressed(ConfinedPath::new(named));
    let (directory, prefix) = match (named.is_dir(), named.parent(), named.file_name()) {
        (false, Some(parent), Some(name)) => (ConfinedPath::new(parent), name.to_string_lossy()),
        _ => (ConfinedPath::new(named), "".into()),
    };
    let settings = directory.join("run.json");
    if settings.exists() {
        if let Ok(text) = read_bytes(&settings) {
            RUN.version(settings.path(), &text)?;
        }
        let entries = directory.entries().map_err(RecordError::at(&directory))?;
        for (name, _) in
            entries.iter().filter(|(name, is_directory)| !is_directory && name.starts_with(&*prefix))
        {
            let file = directory.join(name);
            file.open().map_err(RecordError::at(&file))?;
        }
    }
    Ok(path.path().to_owned())
}
