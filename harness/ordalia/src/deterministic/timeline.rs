//! Merges the engine's and the runner's records into `trace.jsonl`, which the report renders.
//!
//! All records use the same virtual clock, and only one thread runs at a time, so timestamp order is exact.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};

use ordalia_deterministic::{FileWrite, Host, Output, Records};
use ordalia_history::verdict::text::{many, payload, shorten};
use ordalia_history::{Event, EventType, FaultPhase, Process};
use ordalia_nemesis::Injection;
use ordalia_node::NodeId;
use ordalia_node::assertion::{AssertType, AssertionLine};
use ordalia_store::record::{
    Capture, ConfinedPath, Framing, RecordError, Redactor, RunDirectory, RunInfo, StatusSample, TraceEvent,
    TraceEventKind, Transfer, each_json_line, read_fault_records, write_json_lines,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;

/// The longest text of an event, in characters. The logs and the history have the rest.
const MAX_TEXT: usize = 400;
const MAX_MESSAGE_TEXT: usize = 200;
const MAX_TYPE_TEXT: usize = 40;

struct Timeline {
    events: Vec<TraceEvent>,
    /// The start of the load on the clock of the engine. The times of the runner count from there.
    load_start_ns: u64,
    /// The number of messages so far.
    messages: u64,
    redactor: Redactor,
    /// Whether the events of messages quote their bytes.
    shows_payloads: bool,
}

/// Writes the trace of a run from the engine's files in `records`, and adds the engine's packets to its capture.
pub(super) fn write(
    run: &RunDirectory,
    info: &RunInfo,
    records: &Path,
    capture: &mut Capture,
    redactor: &Redactor,
) -> Result<(), RecordError> {
    let directory = ConfinedPath::new(records);
    let file_of = |path: PathBuf| directory.join(path.file_name().unwrap_or_default());
    let load_start_ns = capture.load_start_ns;
    let mut timeline = Timeline {
        events: Vec::new(),
        load_start_ns,
        messages: 0,
        redactor: redactor.clone(),
        shows_payloads: info.plan.capture,
    };
    timeline.add_logs(&file_of(Records(records).output()));
    timeline.add_file_writes(&file_of(Records(records).file_writes()));
    timeline.add_traffic(&file_of(Records(records).traffic()), capture);
    timeline.add_operations(run, info.concurrency());
    timeline.add_faults(run);
    timeline.add_roles(run);
    let first_ns = timeline.events.iter().map(|event| event.at).min().unwrap_or(load_start_ns);
    let starts = NodeId::all(info.nodes)
        .into_iter()
        .map(|node| TraceEvent { at: first_ns, what: TraceEventKind::Up { node } });
    timeline.events.splice(..0, starts);
    timeline.events.sort_by_key(|event| event.at);
    write_json_lines(&run.trace(), timeline.events)
}

/// Returns the `type` of a JSON message, which the diagram shows in place of its bytes.
fn message_type(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(line);
    let name = text.split_once(r#""type":""#).and_then(|(_, rest)| rest.split('"').next());
    payload(name.unwrap_or("message").as_bytes(), MAX_TYPE_TEXT)
}

/// Visits the lines of a file as far as they can be read. After a failure of the engine, the last one may be torn.
fn each<T: DeserializeOwned>(file: &ConfinedPath, visit: impl FnMut(T)) {
    let _ = each_json_line(file, "a record", visit);
}

fn node_of(host: Host) -> NodeId {
    NodeId::new(host.0)
}

/// The messages of the `sometimes` and `reachable` assertions that have passed, in lines of Antithesis's SDK.
fn reached_points(text: &str) -> Vec<String> {
    let mut messages = Vec::new();
    for line in text.lines() {
        let Ok(AssertionLine { antithesis_assert: asserted, .. }) = serde_json::from_str(line) else {
            continue;
        };
        if asserted.assert_type != AssertType::Always && asserted.assertion().passed {
            messages.push(asserted.message);
        }
    }
    messages
}

impl Timeline {
    fn add(&mut self, at: u64, what: TraceEventKind) {
        self.events.push(TraceEvent { at, what });
    }

    /// A line gets the time of the write that has completed it.
    fn add_logs(&mut self, file: &ConfinedPath) {
        let mut unfinished = BTreeMap::<Host, String>::new();
        each(file, |Output { time_ns, host, text }| {
            let text = unfinished.remove(&host).unwrap_or_default() + &text;
            let (lines, rest) = text.rsplit_once('\n').unwrap_or(("", &text));
            let lines = self.redactor.redact(lines.to_owned());
            for line in lines.lines().filter(|line| !line.trim().is_empty()) {
                self.add(
                    time_ns,
                    TraceEventKind::Logged { node: node_of(host), line: shorten(line, MAX_TEXT) },
                );
            }
            unfinished.insert(host, shorten(rest, MAX_TEXT));
        });
    }

    /// Adds the files that the nodes have written, and what they have reached according to their files of assertions.
    fn add_file_writes(&mut self, file: &ConfinedPath) {
        each(file, |FileWrite { time_ns, host, name, text }| {
            let events = match text {
                Some(assertions) => reached_points(&assertions),
                None => vec![format!("writes {name}")],
            };
            for event in events {
                let event = shorten(&self.redactor.redact(event), MAX_TEXT);
                self.add(
                    time_ns,
                    TraceEventKind::Traced { node: node_of(host), event, detail: String::new(), term: None },
                );
            }
        });
    }

    /// Adds the traffic that the runner's proxies have captured, and the engine's packets. Those are added to `capture` too.
    fn add_traffic(&mut self, file: &ConfinedPath, capture: &mut Capture) {
        let mut transfers = Vec::from_iter(capture.traffic.iter().cloned());
        let mut packets = Vec::new();
        // After a failure of the engine, the file may be missing.
        let _ = file.open().and_then(|mut file| file.read_to_end(&mut packets));
        for transfer in Transfer::read_all(&packets) {
            transfers.push(transfer.clone());
            if transfer.payload.len() < transfer.length as usize {
                capture.traffic.note_gap(transfer.sent_ns);
            }
            capture.has_peer_traffic = true;
            capture.traffic.push(transfer);
        }
        self.redactor
            .mask_streams(transfers.iter_mut().map(|transfer| (transfer.flow(), &mut transfer.payload)));
        for transfer in &transfers {
            self.add_transfer(transfer);
        }
    }

    /// Adds the messages in a transfer between nodes.
    fn add_transfer(&mut self, transfer: &Transfer) {
        let (Some(from), Some(to)) = (transfer.from, transfer.to) else { return };
        let is_separator = |byte: &u8| transfer.framing == Framing::Lines && *byte == b'\n';
        for bytes in transfer.payload.split(is_separator).filter(|bytes| !bytes.is_empty()) {
            self.messages += 1;
            let message = self.messages;
            // The diagram takes the first word for the kind of a message, and a piece of a stream begins anywhere.
            let packet = || format!("packet of {}", many(transfer.length, "byte"));
            let text = match (transfer.framing, self.shows_payloads) {
                (Framing::Lines, true) => payload(bytes, MAX_MESSAGE_TEXT),
                (Framing::Lines, false) => message_type(bytes),
                (_, true) => format!("{}: {}", packet(), payload(bytes, MAX_MESSAGE_TEXT)),
                (_, false) => packet(),
            };
            self.add(transfer.sent_ns, TraceEventKind::Sent { node: from, to, message, text });
            match transfer.arrived_ns {
                Some(arrived_ns) => {
                    self.add(arrived_ns, TraceEventKind::Received { node: to, from, message })
                }
                None => self.add(transfer.sent_ns, TraceEventKind::Lost { node: from, to, message }),
            }
        }
    }

    fn add_operations(&mut self, run: &RunDirectory, threads: usize) {
        let mut open = BTreeMap::new();
        each(&run.history(), |event: Event| {
            let Process::Client(process) = event.process else { return };
            let thread = process as usize % threads.max(1);
            let at = self.load_start_ns + event.time;
            if event.kind == EventType::Invoke {
                let Some(node) = event.node.and_then(|name| name.parse().ok()) else { return };
                let key = event.key.map_or(String::new(), |key| format!(" {key}"));
                let value = if event.value.is_null() { String::new() } else { format!(" {}", event.value) };
                let text = shorten(&format!("{}{key}{value}", event.f), MAX_TEXT);
                open.insert(process, event.index);
                self.add(at, TraceEventKind::Asked { node, thread, call: event.index, text });
            } else if let Some(call) = open.remove(&process) {
                let text =
                    event.error.map_or_else(|| event.value.to_string(), |error| error.kind.to_string());
                let text = shorten(&text, MAX_TEXT);
                self.add(
                    at,
                    TraceEventKind::Ended { thread, call, outcome: event.kind, text, replied: false },
                );
            }
        });
    }

    fn add_faults(&mut self, run: &RunDirectory) {
        let mut injections = BTreeMap::new();
        for record in read_fault_records(&run.faults()).unwrap_or_default() {
            let at = self.load_start_ns + record.time;
            let begins = match record.phase {
                FaultPhase::Start => true,
                FaultPhase::Heal => false,
                _ => continue,
            };
            let text = format!("{} {}", if begins { "start of" } else { "end of" }, record.label);
            self.add(at, TraceEventKind::Fault { fault: record.fault, text });
            if let Ok(injection) = Injection::deserialize(&record.resolved) {
                injections.insert(record.fault, injection);
            }

            let Some(injection) = injections.get(&record.fault) else { continue };
            for &node in injection.nodes().into_iter().flatten() {
                match (injection, begins) {
                    (Injection::Kill(_) | Injection::PowerLoss { .. }, true) => {
                        self.add(at, TraceEventKind::Down { node, why: record.label.clone() });
                    }
                    (Injection::Kill(_) | Injection::PowerLoss { .. }, false) => {
                        self.add(at, TraceEventKind::Up { node })
                    }
                    (Injection::Pause(_), true) => self.add(at, TraceEventKind::Paused { node }),
                    (Injection::Pause(_), false) => self.add(at, TraceEventKind::Resumed { node }),
                    _ => {}
                }
            }
        }
    }

    /// The roles that the nodes have reported when they were asked.
    fn add_roles(&mut self, run: &RunDirectory) {
        let mut roles = BTreeMap::new();
        each(&run.status(), |StatusSample { time, node, status, .. }| {
            let role = status.map(|status| (status.role, status.term));
            let has_changed = roles.insert(node, role.clone()).as_ref() != Some(&role);
            if let Some((role, term)) = role.filter(|(role, _)| has_changed && !role.is_empty()) {
                self.add(self.load_start_ns + time, TraceEventKind::role(node, &role, term));
            }
        });
    }
}
