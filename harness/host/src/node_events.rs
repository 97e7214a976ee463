//! The file of events that a node adds to the history. The controller reads it after the run.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use nix::time::{ClockId, clock_gettime};
use ordalia_node::wire::NodeEventLine;
use ordalia_node::{NodeEvent, NodeId};

use crate::HostError;
use crate::driver::Outbound;

/// Returns the system-wide monotonic time in nanoseconds, or 0 if the clock cannot be read.
pub fn monotonic_ns() -> u64 {
    let Ok(now) = clock_gettime(ClockId::CLOCK_MONOTONIC) else { return 0 };
    let seconds = u64::try_from(now.tv_sec());
    let nanos = u64::try_from(now.tv_nsec());
    seconds.unwrap_or(0).saturating_mul(1_000_000_000).saturating_add(nanos.unwrap_or(0))
}

/// The file of a node's events. It is created with the first event, so most targets have none.
#[derive(Debug)]
pub(crate) struct NodeEventLog {
    node: NodeId,
    path: Option<PathBuf>,
    file: Option<File>,
    began_ns: u64,
}

impl NodeEventLog {
    /// A file for a new incarnation.
    pub(crate) fn new(node: NodeId, path: Option<PathBuf>) -> Self {
        Self { node, path, file: None, began_ns: monotonic_ns() }
    }

    /// Removes the node events from a batch and writes them to the file with one system call, so that they survive a
    /// crash of the process.
    pub(crate) fn write(&mut self, batch: &mut Vec<Outbound>) -> Result<(), HostError> {
        let is_event = |outbound: &mut Outbound| matches!(outbound, Outbound::NodeEvent(_));
        let events: Vec<Outbound> = batch.extract_if(.., is_event).collect();
        let events = events.into_iter().filter_map(|outbound| match outbound {
            Outbound::NodeEvent(event) => Some(event),
            _ => None,
        });
        let Some(path) = self.path.clone() else {
            for event in events {
                tracing::info!(node = %self.node, slot = event.slot, f = event.f, "{:?}", event.kind);
            }
            return Ok(());
        };
        self.append(&path, events).map_err(|source| HostError::NodeEvents { path, source })
    }

    fn append(&mut self, path: &Path, events: impl Iterator<Item = NodeEvent>) -> io::Result<()> {
        let mut events = events.peekable();
        if events.peek().is_none() {
            return Ok(());
        }
        let time = monotonic_ns();
        let mut bytes = Vec::new();
        let file = match &mut self.file {
            Some(file) => file,
            closed => {
                let (file, is_torn) = open(path)?;
                if is_torn {
                    bytes.push(b'\n');
                }
                let start =
                    NodeEventLine::Incarnation { time: self.began_ns, incarnation: std::process::id() };
                write_line(&mut bytes, &start)?;
                closed.insert(file)
            }
        };
        for event in events {
            write_line(&mut bytes, &NodeEventLine::new(event, time))?;
        }
        file.write_all(&bytes)
    }
}

fn write_line(bytes: &mut Vec<u8>, line: &NodeEventLine) -> io::Result<()> {
    serde_json::to_writer(&mut *bytes, line)?;
    bytes.push(b'\n');
    Ok(())
}

/// Opens the file for appending, and returns whether its last line was cut off by a crash.
fn open(path: &Path) -> io::Result<(File, bool)> {
    let mut file = OpenOptions::new().create(true).read(true).append(true).open(path)?;
    if file.metadata()?.len() == 0 {
        return Ok((file, false));
    }
    let mut last = [0];
    file.seek(SeekFrom::End(-1))?;
    file.read_exact(&mut last)?;
    Ok((file, last != *b"\n"))
}

#[cfg(test)]
mod tests {
    use ordalia_node::NodeEventKind;
    use ordalia_node::process::Payload;

    use super::*;

    fn batch(f: &'static str) -> Vec<Outbound> {
        let event = Outbound::NodeEvent(NodeEvent::new(1, NodeEventKind::Invoke, f, 7));
        vec![Outbound::Send { to: NodeId::new(2), message: Payload::new(()) }, event]
    }

    #[test]
    fn a_new_incarnation_starts_a_new_line_after_a_torn_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("events.jsonl");
        let mut first = NodeEventLog::new(NodeId::new(1), Some(path.clone()));
        let mut nothing: Vec<Outbound> = Vec::new();
        first.write(&mut nothing).unwrap();
        assert!(!path.exists(), "there were no events");
        let mut written = batch("measure");
        first.write(&mut written).unwrap();
        assert_eq!(written.len(), 1, "the other effects stay in the batch");
        File::options().append(true).open(&path).unwrap().write_all(br#"{"time":"#).unwrap();
        NodeEventLog::new(NodeId::new(1), Some(path.clone())).write(&mut batch("wait")).unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        let lines: Vec<_> = text.lines().map(serde_json::from_str::<NodeEventLine>).collect();
        assert_eq!(lines.len(), 5, "{text}");
        assert!(lines[2].is_err() && matches!(lines[3], Ok(NodeEventLine::Incarnation { .. })), "{text}");
        assert!(matches!(&lines[4], Ok(NodeEventLine::NodeEvent { f, .. }) if f == "wait"), "{text}");
    }
}
