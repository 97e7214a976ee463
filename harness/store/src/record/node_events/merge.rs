//! Merges the events of the nodes into the history of a real run.
//!
//! Each node writes its events to a file of its own, with times of the system's monotonic clock. They are merged when
//! the cluster has stopped, or, if the controller of the run was killed, when the run is judged. Merging is idempotent.

use std::io;

use ordalia_history::{Event, Name, OpError, Process, jsonl};

use ordalia_node::wire::NodeEventLine;
use ordalia_node::{NodeEventKind, NodeId, Value};
use serde::{Deserialize, Serialize};

use super::slots::event_type;
use super::{NodeEventConverter, NodeEventSource, StoredEvent};
use crate::record::directory::write_whole;
use crate::record::history::stream_history;
use crate::record::{
    ConfinedPath, FaultRecord, NodeDeath, RecordError, RunDirectory, each_line, read_fault_records,
    read_json, write_json,
};
use ordalia_history::numbers::MAX;

/// `node-events.json`: what is needed to merge the events of the nodes into the history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEventsInfo {
    /// When the load began, on the system's monotonic clock in nanoseconds.
    pub load_start_ns: u64,
    /// When the history ended, in nanoseconds since the start of the load. Later events belong to the probe, and are not
    /// merged. Absent if the run did not get that far.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_ns: Option<u64>,
    /// What was merged; absent before the merge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merged: Option<MergedNodeEvents>,
}

/// What was merged into a history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergedNodeEvents {
    /// The number of events of nodes.
    pub events: u64,
    /// The number of lines that were skipped, because they were cut off when their writer was killed.
    pub torn: u64,
    /// Whether the last line of the history itself was cut off, and was removed.
    #[serde(default)]
    pub torn_history: bool,
}

/// One incarnation of a node, with times as in the history.
#[derive(Debug, Default)]
struct Incarnation {
    begin_ns: u64,
    events: Vec<(u64, StoredEvent)>,
}

/// Merges the events of all nodes into the history, unless this was done before. Returns `None` if the nodes
/// wrote no events.
///
/// Operations still open when an incarnation ended become `info`. An incarnation killed by a fault ends at
/// the time of the kill. If it exited on its own, the exact time is unknown, so the time of its last event is
/// used.
///
/// # Errors
/// Fails if a file cannot be read or written, or is malformed. Also fails if the run is still in progress,
/// because the history cannot be replaced while the recorder is appending to it.
pub fn merge_node_events(
    directory: &RunDirectory,
    deaths: &[NodeDeath],
) -> Result<Option<MergedNodeEvents>, RecordError> {
    let directory = &directory.locked()?;
    let info_file = directory.node_events_json();
    if !info_file.exists() {
        return Ok(None);
    }
    let info: NodeEventsInfo = read_json(&info_file, "the start time of the load phase")?;
    if info.merged.is_some() {
        return Ok(info.merged);
    }
    let mut merged = MergedNodeEvents::default();
    let mut stored_events = Vec::new();
    for node in nodes(directory)? {
        let incarnations =
            read_incarnations(&directory.node_events(node), info.load_start_ns, &mut merged.torn)?;
        if !incarnations.is_empty() {
            stored_events.extend(with_ends(node, incarnations, &kills(directory, node)?, deaths));
        }
    }
    if stored_events.is_empty() && merged.torn == 0 {
        // There is nothing to merge, now or later.
        info_file.remove().map_err(RecordError::at(&info_file))?;
        return Ok(None);
    }
    stored_events.retain(|(time, ..)| info.end_ns.is_none_or(|end_ns| *time <= end_ns));
    // The sort is stable, so the events of each node keep their order.
    stored_events.sort_by_key(|(time, ..)| *time);
    let mut slots = NodeEventConverter::default();
    let mut events: Vec<Event> = Vec::new();
    for (time, node, stored) in stored_events {
        let actor = NodeEventSource::Node(node);
        let converted = match stored {
            Some(stored) => slots.events(actor, stored),
            None => slots.end_incarnation(actor),
        };
        events.extend(converted.into_iter().map(|event| Event { time, ..event }));
    }
    merged.events = events.len() as u64;
    merged.torn_history = insert(&directory.history(), events)?;
    write_json(&info_file, &NodeEventsInfo { merged: Some(merged), ..info })?;
    Ok(Some(merged))
}

/// Replaces the events of nodes in a history by these, which are in order of time. At equal times they come first. Returns
/// whether the last line of the history was cut off.
fn insert(history: &ConfinedPath, of_nodes: Vec<Event>) -> Result<bool, RecordError> {
    let mut of_nodes = of_nodes.into_iter().peekable();
    let mut read = Ok(false);
    let written = write_whole(history, |writer| {
        let mut index = 0;
        let mut written = Ok(());
        let mut write = |event: Event| {
            if written.is_ok() {
                written = jsonl::write_event(writer, &Event { index, ..event });
            }
            index += 1;
        };
        let recorded = stream_history(history, &mut |block| {
            for event in block.into_iter().filter(|event| !matches!(event.process, Process::Node(_))) {
                std::iter::from_fn(|| of_nodes.next_if(|next| next.time <= event.time)).for_each(&mut write);
                write(event);
            }
        });
        of_nodes.for_each(write);
        read = recorded.map(|recorded| recorded.torn_tail);
        // Any error keeps the old file.
        if read.is_ok() { written } else { Err(io::ErrorKind::InvalidData.into()) }
    });
    let is_torn = read?;
    written.map(|()| is_torn)
}

/// The nodes that have a directory, in order.
fn nodes(directory: &RunDirectory) -> Result<Vec<NodeId>, RecordError> {
    let path = directory.file("nodes");
    let entries = path.entries().map_err(RecordError::at(&path))?;
    let mut nodes: Vec<NodeId> = entries.iter().filter_map(|(name, _)| name.parse().ok()).collect();
    nodes.sort_unstable();
    Ok(nodes)
}

/// Reads the incarnations of a node from its file. Lines that do not parse were cut off.
fn read_incarnations(
    path: &ConfinedPath,
    load_start_ns: u64,
    torn: &mut u64,
) -> Result<Vec<Incarnation>, RecordError> {
    let mut incarnations: Vec<Incarnation> = Vec::new();
    let mut last_ns = 0;
    // A later time could not be read from the history.
    let since_load = |time: u64| time.saturating_sub(load_start_ns).min(MAX);
    each_line(path, |_, line| {
        let Ok(line) = serde_json::from_slice::<NodeEventLine>(line) else {
            *torn += u64::from(!line.trim_ascii().is_empty());
            return Ok(());
        };
        match line {
            NodeEventLine::Incarnation { time, .. } => {
                incarnations.push(Incarnation { begin_ns: since_load(time), events: Vec::new() });
            }
            NodeEventLine::NodeEvent { time, slot, kind, f, key, value, error } => {
                last_ns = since_load(time).max(last_ns);
                let stored = stored(slot, kind, f, key.map(|key| key.0), value, error);
                if incarnations.is_empty() {
                    incarnations.push(Incarnation::default());
                }
                if let Some(incarnation) = incarnations.last_mut() {
                    incarnation.events.push((last_ns, stored.clone()));
                }
            }
        }
        Ok(())
    })?;
    Ok(incarnations)
}

fn stored(
    slot: u16,
    kind: NodeEventKind,
    f: String,
    key: Option<String>,
    value: Value,
    error: Option<(String, String)>,
) -> StoredEvent {
    let kind = event_type(kind);
    let error = error.map(|(kind, text)| OpError::with_text(kind, text));
    StoredEvent { slot, kind, f: Name::from(f), key: key.map(Value::String), value, error }
}

/// The events of a node, with `None` where an incarnation ended.
fn with_ends(
    node: NodeId,
    incarnations: Vec<Incarnation>,
    kills: &[u64],
    deaths: &[NodeDeath],
) -> Vec<(u64, NodeId, Option<StoredEvent>)> {
    let begins: Vec<u64> =
        incarnations.iter().skip(1).map(|incarnation| incarnation.begin_ns).chain([u64::MAX]).collect();
    let name = node.to_string();
    let mut timeline = Vec::new();
    for (incarnation, next_ns) in incarnations.into_iter().zip(begins) {
        let last_ns = incarnation.events.last().map_or(incarnation.begin_ns, |(time, _)| *time);
        let killed = kills.iter().find(|time| (incarnation.begin_ns..next_ns).contains(time));
        let died = || deaths.iter().any(|death| death.node == name && death.time >= incarnation.begin_ns);
        timeline.extend(incarnation.events.into_iter().map(|(time, stored)| (time, node, Some(stored))));
        match killed {
            Some(time) => timeline.push(((*time).max(last_ns), node, None)),
            None if next_ns < u64::MAX || died() => timeline.push((last_ns, node, None)),
            None => {}
        }
    }
    timeline
}

/// When faults began to kill a node, in order.
fn kills(directory: &RunDirectory, node: NodeId) -> Result<Vec<u64>, RecordError> {
    let records = read_fault_records(&directory.faults())?;
    let name = node.to_string();
    let faults = FaultRecord::windows(&records);
    let kills = faults.iter().filter(|fault| fault.kills_at_start() && fault.nodes.contains(&name));
    Ok(kills.map(|fault| fault.start_ns).collect())
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::Write;

    use ordalia_history::verdict::History;

    use super::*;
    use crate::record::read_history;

    /// A run whose load began at 1000 ns. A client's operation took from 50 to 60 ns, and n1 was killed at 300 ns.
    fn run(events: &[(u16, &str)]) -> (tempfile::TempDir, RunDirectory) {
        let results = tempfile::tempdir().unwrap();
        let directory = RunDirectory::create(results.path(), "t.w", "20260102T030405", 7).unwrap();
        fs::write(directory.run_json(), "{}").unwrap();
        let line = |index: u64, time: u64, kind: &str| {
            format!(
                r#"{{"index":{index},"time":{time},"process":0,"type":"{kind}","f":"read","value":null}}"#
            )
        };
        fs::write(directory.history(), format!("{}\n{}\n", line(0, 50, "invoke"), line(1, 60, "ok")))
            .unwrap();
        let info = NodeEventsInfo { load_start_ns: 1_000, ..NodeEventsInfo::default() };
        write_json(&directory.node_events_json(), &info).unwrap();
        let kill = r#"{"time":300,"fault":0,"kind":"kill","phase":"start","label":"kill n1","resolved":{"kill":["n1"]}}"#;
        fs::write(directory.faults(), format!("{kill}\n")).unwrap();
        for (node, text) in events {
            let path = directory.node_events(NodeId::new(*node));
            fs::create_dir_all(path.path().parent().unwrap()).unwrap();
            File::create(path).unwrap().write_all(text.as_bytes()).unwrap();
        }
        (results, directory)
    }

    fn described(directory: &RunDirectory) -> Vec<String> {
        let events = read_history(&directory.history()).unwrap().events;
        assert!(History::new(events.clone()).is_ok());
        events
            .iter()
            .map(|event| format!("{} {} {:?} {}", event.time, event.process, event.kind, event.f))
            .collect()
    }

    const N1: &str = concat!(
        r#"{"time":900,"incarnation":77}"#,
        "\n",
        r#"{"time":950,"slot":2,"type":"ok","f":"session","value":7}"#,
        "\n",
        r#"{"time":1055,"slot":0,"type":"invoke","f":"measure","value":1}"#,
        "\n",
        r#"{"time":1100,"la"#,
        "\n",
        r#"{"time":1400,"incarnation":78}"#,
        "\n",
        r#"{"time":1500,"slot":0,"type":"invoke","f":"measure","value":2}"#,
        "\n",
    );

    #[test]
    fn node_events_are_merged_in_time_order() {
        let (_results, directory) = run(&[(1, N1)]);
        let merged = merge_node_events(&directory, &[]).unwrap().unwrap();
        assert_eq!(merged, MergedNodeEvents { events: 5, torn: 1, torn_history: false });
        let expected = [
            "0 node:0 Invoke session",
            "0 node:0 Ok session",
            "50 0 Invoke read",
            "55 node:1 Invoke measure",
            "60 0 Ok read",
            "300 node:1 Info measure",
            "500 node:2 Invoke measure",
        ];
        assert_eq!(described(&directory), expected);
        assert_eq!(
            merge_node_events(&directory, &[]).unwrap(),
            Some(merged),
            "a second time changes nothing"
        );
        assert_eq!(described(&directory), expected);
        // The same state as after a crash of the controller between the writes of the two files.
        write_json(
            &directory.node_events_json(),
            &NodeEventsInfo { load_start_ns: 1_000, ..NodeEventsInfo::default() },
        )
        .unwrap();
        merge_node_events(&directory, &[]).unwrap();
        assert_eq!(described(&directory), expected);
    }

    #[test]
    fn a_killed_run_is_merged_once_however_many_try() {
        let (_results, directory) = run(&[(1, N1)]);
        let mut history = fs::read(directory.history()).unwrap();
        history.extend_from_slice(b"{\"index\":2,\"ti");
        fs::write(directory.history(), history).unwrap();
        let root = directory.root().to_owned();
        assert!(merge_node_events(&RunDirectory::open(&root).unwrap(), &[]).is_err(), "it is under way");
        drop(directory);
        let merge = || merge_node_events(&RunDirectory::open(&root).unwrap(), &[]).unwrap().unwrap();
        let merged: Vec<_> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..8).map(|_| scope.spawn(merge)).collect();
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        });
        assert_eq!(merged, [MergedNodeEvents { events: 5, torn: 1, torn_history: true }; 8]);
        assert_eq!(described(&RunDirectory::open(&root).unwrap()).len(), 7);
    }

    #[test]
    fn a_node_that_ended_by_itself_crashed_after_its_last_event() {
        let text = N1.lines().take(3).collect::<Vec<_>>().join("\n");
        let (_results, directory) = run(&[(2, &text)]);
        let death = NodeDeath { time: 900, node: "n2".to_owned(), ..NodeDeath::default() };
        merge_node_events(&directory, &[death]).unwrap();
        assert!(
            described(&directory).contains(&"55 node:1 Info measure".to_owned()),
            "{:?}",
            described(&directory)
        );
    }

    #[test]
    fn a_run_without_node_events_is_not_changed() {
        let (_results, directory) = run(&[]);
        let before = fs::read(directory.history()).unwrap();
        assert_eq!(merge_node_events(&directory, &[]).unwrap(), None);
        assert_eq!(fs::read(directory.history()).unwrap(), before);
    }
}
