//! Reads the files of a run, and notes which are missing or damaged.

use std::collections::{BTreeSet, HashSet};
use std::os::unix::fs::FileExt;

use ordalia_history::verdict::{TestVerdict, Visualization};
use ordalia_history::{Event, FaultWindow, Operation, Process, fault_windows, pair};
use ordalia_node::NodeId;
use ordalia_store::record::{
    ConfinedPath, FaultRecord, Happened, LinkTotals, RecordError, RunDirectory, RunInfo, StatusSample,
    read_history, read_json, read_json_lines,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::names::Names;

/// The data of a run.
#[derive(Debug, Default)]
pub(crate) struct Loaded {
    /// The run's directory.
    pub root: ConfinedPath,
    /// The settings, if they could be read.
    pub info: Option<RunInfo>,
    /// All operations in order of invocation: those of clients, and the events of nodes and external services.
    pub operations: Vec<Operation>,
    /// Only the clients' operations; `None` if there are no others.
    pub clients: Option<Vec<Operation>>,
    /// The faults with their times, in order of their start.
    pub windows: Vec<FaultWindow>,
    /// The records of the faults, in time order.
    pub faults: Vec<FaultRecord>,
    /// The status samples of the nodes, in time order.
    pub status: Vec<StatusSample>,
    /// The totals of the links; empty if there are none.
    pub links: Vec<LinkTotals>,
    /// The verdict, if the run was judged.
    pub verdict: Option<TestVerdict>,
    /// The result of the linearizability checker, for its page.
    pub visualization: Option<Visualization>,
    /// The file with the minimal failing history, if there is one.
    pub minimal: Option<ConfinedPath>,
    /// Whether there is a space–time diagram. Only simulated runs have one.
    pub space_time: bool,
    /// The events of that diagram. They are read only for the page.
    pub trace: Vec<ordalia_store::record::TraceEvent>,
    /// The last recorded time, in nanoseconds since the start of the load; at least 1.
    pub end_ns: u64,
    /// Sentences on the files that are missing or damaged.
    pub missing: Vec<String>,
}

impl Loaded {
    /// Reads a run. Files that cannot be read are noted in `missing`.
    pub(crate) fn read(run: &RunDirectory) -> Self {
        let mut loaded = Self { root: ConfinedPath::new(run.root()), ..Self::default() };
        loaded.info = loaded.single(&run.run_json(), "the settings of a run");
        loaded.verdict = loaded.single(&run.verdict(), "a verdict");
        if run.linearization().exists() {
            loaded.visualization =
                loaded.single(&run.linearization(), "the result of the linearizability checker");
        }
        loaded.minimal = Some(run.minimal()).filter(ConfinedPath::is_file);
        loaded.links = loaded.single(&run.links(), "a list of link totals").unwrap_or_default();
        loaded.faults = loaded.lines(&run.faults(), "a fault's record");
        loaded.status = loaded.lines(&run.status(), "a node's status");
        let events = loaded.read_history(&run.history());
        loaded.windows = loaded.fault_windows(&events);
        loaded.end_ns = loaded.last_time(&events).max(1);
        if !loaded.operations.iter().all(Operation::is_client) {
            loaded.clients = Some(loaded.operations.iter().filter(|one| one.is_client()).cloned().collect());
        }
        loaded
    }

    /// The clients' operations. Latency and throughput count only these.
    pub(crate) fn clients(&self) -> &[Operation] {
        self.clients.as_deref().unwrap_or(&self.operations)
    }

    /// The nodes of the run, from the settings; without settings, from the other files.
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        if let Some(info) = &self.info {
            return NodeId::all(info.nodes);
        }
        let named = self.links.iter().flat_map(|link| [&link.from, &link.to]).filter_map(|n| n.parse().ok());
        let nodes: BTreeSet<NodeId> = self.status.iter().map(|sample| sample.node).chain(named).collect();
        nodes.into_iter().collect()
    }

    pub(crate) fn names(&self) -> Names {
        Names { concurrency: self.info.as_ref().map(|info| info.concurrency as u64) }
    }

    /// The operation whose invocation has that index in the history.
    pub(crate) fn operation(&self, invoke_index: u64) -> Option<&Operation> {
        let at = self.operations.binary_search_by_key(&invoke_index, |one| one.invoke_index).ok()?;
        self.operations.get(at)
    }

    /// How many clients have invoked something.
    pub(crate) fn active_clients(&self) -> usize {
        let processes: HashSet<Process> = self.clients().iter().map(|one| one.process).collect();
        processes.into_iter().map(|process| self.names().client(process)).collect::<HashSet<_>>().len()
    }

    /// When the load began on the clock of the trace. The first operation of a client, or else the first fault, has a time
    /// on both.
    pub(crate) fn load_start(&self) -> u64 {
        let first =
            |is: fn(&Happened) -> bool| self.trace.iter().find(|event| is(&event.what)).map(|event| event.at);
        let by_client = first(|what| matches!(what, Happened::Asked { .. }))
            .zip(self.clients().first().map(|one| one.invoked_ns));
        let by_fault = || {
            first(|what| matches!(what, Happened::Fault { .. }))
                .zip(self.faults.first().map(|fault| fault.time))
        };
        by_client.or_else(by_fault).map_or(0, |(traced, recorded)| traced.saturating_sub(recorded))
    }

    /// Reads a file with one JSON value, and notes if it is missing or damaged.
    fn single<T: DeserializeOwned>(&mut self, path: &ConfinedPath, expected: &'static str) -> Option<T> {
        match read_json(path, expected) {
            Ok(value) => Some(value),
            Err(error) => {
                self.note(path, &error);
                None
            }
        }
    }

    /// Reads a file with one JSON value per line, and notes if it is missing or damaged.
    pub(crate) fn lines<T: DeserializeOwned>(
        &mut self,
        path: &ConfinedPath,
        expected: &'static str,
    ) -> Vec<T> {
        if !path.exists() {
            self.missing.push(format!("{} is missing.", self.short(path)));
            return Vec::new();
        }
        if ends_within_a_line(path) {
            self.missing.push(format!("{} ends in the middle of a line.", self.short(path)));
        }
        read_json_lines(path, expected).unwrap_or_else(|error| {
            self.note(path, &error);
            Vec::new()
        })
    }

    /// Notes that a file could not be read.
    fn note(&mut self, path: &ConfinedPath, error: &RecordError) {
        let name = self.short(path);
        self.missing.push(match error {
            RecordError::Io { source, .. } if source.kind() == std::io::ErrorKind::NotFound => {
                match name.as_str() {
                    "verdict.json" => "verdict.json is missing: the run was not judged.".to_owned(),
                    _ => format!("{name} is missing."),
                }
            }
            error => format!("{name} cannot be read: {error}"),
        });
    }

    /// The path relative to the run's directory.
    fn short(&self, path: &ConfinedPath) -> String {
        path.path().strip_prefix(&self.root).unwrap_or(path.path()).display().to_string()
    }

    /// Reads the history and pairs its events into operations, up to the first event that is not valid.
    fn read_history(&mut self, path: &ConfinedPath) -> Vec<Event> {
        let recorded = match read_history(path) {
            Ok(recorded) => recorded,
            Err(error) => {
                self.missing.push(format!("The history cannot be read: {error}"));
                return Vec::new();
            }
        };
        if recorded.torn_tail {
            self.missing.push(
                "The last line of history.jsonl is incomplete; all lines before it are drawn.".to_owned(),
            );
        }
        self.operations = match pair(&recorded.events) {
            Ok(operations) => operations,
            Err(error) => {
                self.missing
                    .push(format!("The history is drawn only up to an event that is not valid: {error}"));
                let valid = recorded.events.iter().take_while(|event| event.index < error.index());
                pair(&valid.cloned().collect::<Vec<_>>()).unwrap_or_default()
            }
        };
        recorded.events
    }

    /// The faults with their times, from the history; if it has none, from the fault records.
    fn fault_windows(&self, events: &[Event]) -> Vec<FaultWindow> {
        let windows = fault_windows(events);
        if windows.is_empty() { FaultRecord::windows(&self.faults) } else { windows }
    }

    /// The last recorded time.
    fn last_time(&self, events: &[Event]) -> u64 {
        let phases = self.info.iter().flat_map(|info| &info.phases).map(|phase| phase.end_ns);
        let events = events.last().map(|event| event.time);
        let status = self.status.last().map(|sample| sample.time);
        let faults = self.faults.last().map(|fault| fault.time);
        phases.chain(events).chain(status).chain(faults).max().unwrap_or(0)
    }
}

fn ends_within_a_line(path: &ConfinedPath) -> bool {
    let mut last = [b'\n'];
    let read = path.open().and_then(|file| file.read_at(&mut last, file.metadata()?.len().saturating_sub(1)));
    read.is_ok() && last != [b'\n']
}

/// A member of an object, if it is a whole number.
pub(crate) fn number(value: &Value, member: &str) -> Option<u64> {
    value.get(member).and_then(Value::as_u64)
}
