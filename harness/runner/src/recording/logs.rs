//! Compacts a run's logs. A log that exceeds its size limit has holes punched in it, and an archive would expand those
//! holes to their full size.
//!
//! The programs of a target without secrets write directly to their logs, so this is also when the headers that they have
//! logged are redacted.

use std::io::{self, Read};

use ordalia_node::NodeId;
use ordalia_store::record::{
    ConfinedPath, LogSizeSample, RecordError, Redactor, RunDirectory, read_json_lines, write_json_lines,
};

use crate::ControllerLog;
use crate::placement::{LogGaps, copy_log, is_capped};

/// Compacts all logs and adjusts the [`LogSizeSample`] offsets to match. All processes must have exited.
pub(crate) fn compact_logs(directory: &RunDirectory, nodes: u16) -> Result<(), RecordError> {
    compact_others(&directory.file(""))?;
    for node in NodeId::all(nodes) {
        compact_others(&directory.node(node))?;
        let gaps = compact(&directory.node(node).join("log"))?;
        if !gaps.is_empty() {
            let file = directory.file(LogSizeSample::FILE);
            let mut samples: Vec<LogSizeSample> = read_json_lines(&file, "the length of a log")?;
            for sample in samples.iter_mut().filter(|sample| sample.node == node) {
                sample.bytes = gaps.offset_in_copy(sample.bytes);
            }
            write_json_lines(&file, samples)?;
        }
    }
    Ok(())
}

/// Compacts the command and client logs in a directory. These have no size samples to adjust.
fn compact_others(directory: &ConfinedPath) -> Result<(), RecordError> {
    let entries = directory.entries().map_err(RecordError::at(directory))?;
    let mut logs = entries.iter().filter(|(name, _)| name.ends_with(".log") && name != ControllerLog::FILE);
    logs.try_for_each(|(name, _)| compact(&directory.join(name)).map(drop))
}

fn compact(path: &ConfinedPath) -> Result<LogGaps, RecordError> {
    // A node that never started has no log.
    let Ok(log) = path.open() else { return Ok(LogGaps::default()) };
    let mut gaps = LogGaps::default();
    if is_capped(&log) {
        gaps = path.replace(|mut copy| copy_log(&log, &mut copy)).map_err(RecordError::at(path))?;
    }
    mask_headers(path).map_err(RecordError::at(path))?;
    Ok(gaps)
}

fn mask_headers(log: &ConfinedPath) -> io::Result<()> {
    let mut bytes = Vec::new();
    log.open()?.read_to_end(&mut bytes)?;
    if Redactor::default().mask(&mut bytes) { log.write(bytes) } else { Ok(()) }
}
