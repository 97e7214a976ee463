//! Routes each message and checks that nodes follow the protocol. It never blocks.

use std::collections::VecDeque;
use std::io;
use std::time::{Duration, Instant};

use ordalia_generator::Reply;
use ordalia_history::EventType;
use ordalia_history::OpError;
use ordalia_node::{Body, NodeId, Value};
use ordalia_runner::target::NodeEnvironment;
use ordalia_store::record::{TraceEventKind, Traffic};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::oneshot;

use super::calls::Calls;
use super::services::Services;
use super::trace::{Trace, summary};
use super::{Queue, Settings};
use crate::big_integers;

/// A node is flooding if, within `FLOOD_TIME`, it prints `FLOOD_LINES` lines at over 100 lines per request, or more
/// than `FLOOD_BYTES` bytes.
const FLOOD_LINES: u64 = 100_000;
const FLOOD_BYTES: usize = 1 << 30;
const FLOOD_TIME: Duration = Duration::from_secs(15);
/// The number of recent node-to-node messages to remember.
const REMEMBERED: usize = 1 << 20;
/// The sender of the hub's own requests.
pub(super) const OWN_CLIENT: &str = "c9999";
const TOPOLOGY: &str = "topology";
/// Requests that Maelstrom does not count as operations, because it treats them as part of setup and of a poll.
const NOT_OPERATIONS: [&str; 2] = [TOPOLOGY, "commit_offsets"];

/// Where to forward a line after routing.
pub(super) enum Onward {
    Nothing,
    /// Send the line over the link to a peer.
    Peer(NodeId, String),
    /// Deliver the line to the sending node, after this many network delays.
    Back(String, u32),
}

struct Slot {
    /// The node's Maelstrom name.
    name: String,
    input: Option<Queue>,
    starts: u32,
    is_ready: bool,
    has_topology: bool,
    /// Lines from peers, held until the node has responded to init. Many programs handle messages in
    /// parallel.
    early: Vec<String>,
    output: Meter,
}

/// A node's output volume in the current window, and the request count when that window started.
struct Meter {
    since: Instant,
    calls: u64,
    lines: u64,
    bytes: usize,
}

pub(super) struct Switch {
    slots: Vec<Slot>,
    settings: Settings,
    pub calls: Calls,
    pub trace: Trace,
    pub traffic: Traffic,
    services: Services,
    /// For each recent node-to-node message, its sender and whether it has been delivered.
    sent: VecDeque<(NodeId, bool)>,
    /// The number of older messages that have been evicted from `sent`.
    forgotten: usize,
    /// The topology request, which is sent once to each incarnation. `None` until a client first requests it.
    topology: Option<Body>,
    token: String,
    rng: ChaCha8Rng,
}

impl Meter {
    fn new(calls: u64) -> Self {
        Self { since: Instant::now(), calls, lines: 0, bytes: 0 }
    }

    fn count(&mut self, text: &str, calls: u64) -> Result<(), String> {
        if self.since.elapsed() > FLOOD_TIME {
            *self = Self::new(calls);
        }
        self.lines += 1;
        self.bytes += text.len();
        let lines = self.lines;
        let requests = calls - self.calls;
        match lines >= FLOOD_LINES && lines > 100 * requests || self.bytes > FLOOD_BYTES {
            true => Err(format!(
                "it is flooding the network: {lines} lines ({} MB) in {:.1?} for {requests} requests",
                self.bytes >> 20,
                self.since.elapsed()
            )),
            false => Ok(()),
        }
    }
}

impl Switch {
    pub fn new(environment: &NodeEnvironment, settings: Settings) -> io::Result<Self> {
        let slot = |node: &NodeId| Slot {
            name: format!("n{}", usize::from(node.number()) % environment.nodes.len()),
            input: None,
            starts: 0,
            is_ready: false,
            has_topology: false,
            early: Vec::new(),
            output: Meter::new(0),
        };
        Ok(Self {
            slots: environment.nodes.iter().map(slot).collect(),
            settings,
            calls: Calls::default(),
            trace: Trace::create(&environment.trace)?,
            traffic: Traffic::default(),
            services: Services::default(),
            sent: VecDeque::new(),
            forgotten: 0,
            topology: None,
            token: environment.token.clone(),
            rng: ChaCha8Rng::seed_from_u64(environment.seed),
        })
    }

    pub fn is_ready(&self, node: NodeId) -> bool {
        self.slots[node.index()].is_ready
    }

    pub fn input(&self, node: NodeId) -> Option<Queue> {
        self.slots[node.index()].input.clone()
    }

    pub fn latency(&mut self) -> Duration {
        self.settings.latency(&mut self.rng)
    }

    pub fn up(&mut self, node: NodeId, input: Queue) {
        let names: Vec<String> = (0..self.slots.len()).map(|number| format!("n{number}")).collect();
        let slot = &mut self.slots[node.index()];
        slot.input = Some(input);
        slot.starts += 1;
        slot.has_topology = false;
        let init = Body::new(&json!({"type": "init", "node_id": slot.name, "node_ids": names}));
        self.trace.add(|| TraceEventKind::Up { node });
        self.request(OWN_CLIENT, node, &init);
    }

    pub fn down(&mut self, node: NodeId) {
        let slot = &mut self.slots[node.index()];
        slot.input = None;
        slot.is_ready = false;
        self.calls.abandon(node);
        self.trace.add(|| TraceEventKind::Down { node, why: "its output was closed".to_owned() });
    }

    fn give(&self, node: NodeId, text: String) -> bool {
        self.slots[node.index()].input.as_ref().is_some_and(|input| input.try_send(text).is_ok())
    }

    fn request(&mut self, client: &str, node: NodeId, request: &Body) -> (u64, oneshot::Receiver<Reply>) {
        let (id, answer) = self.calls.open(client, node, request.kind());
        let slot = &mut self.slots[node.index()];
        let mut message = json!({"id": id, "src": client, "dest": slot.name, "body": request});
        message["body"]["msg_id"] = id.into();
        if !slot.is_ready && request.kind() != "init" {
            self.calls
                .complete(id, Reply::NotSent(OpError::with_text("connection-refused", "the node is down")));
        } else if request.kind() == TOPOLOGY && std::mem::replace(&mut slot.has_topology, true) {
            self.calls.complete(id, Reply::Response(Body::new(&json!({"type": "topology_ok"}))));
        } else {
            self.traffic.with_clients += 1;
            self.give(node, message.to_string());
        }
        (id, answer)
    }

    /// Sends the topology to ready nodes that lack it, because they have no client or were restarted.
    fn spread_topology(&mut self) {
        for node in NodeId::all(self.slots.len() as u16) {
            let slot = &self.slots[node.index()];
            if slot.is_ready
                && !slot.has_topology
                && let Some(topology) = self.topology.clone()
            {
                self.request(OWN_CLIENT, node, &topology);
            }
        }
    }

    /// Sends a client's request to a node.
    pub fn ask(&mut self, thread: usize, node: NodeId, request: &Body) -> (u64, oneshot::Receiver<Reply>) {
        let topology =
            || Body::new(&json!({"type": TOPOLOGY, TOPOLOGY: self.settings.topology(self.slots.len())}));
        let request =
            if request.kind() == TOPOLOGY { self.topology.get_or_insert_with(topology) } else { request }
                .clone();
        let (call, answer) = self.request(&format!("c{thread}"), node, &request);
        self.traffic.operations += u64::from(!NOT_OPERATIONS.contains(&request.kind()));
        self.spread_topology();
        self.trace.add(|| TraceEventKind::Asked { node, thread, call, text: summary(&json!(request)) });
        if self.is_ready(node) {
            self.trace.add(|| TraceEventKind::Heard { node, call });
        }
        (call, answer)
    }

    /// Records the completion of a client request in the trace and counts it towards `--availability`. `call`
    /// is the number returned by `ask`.
    ///
    /// Returns the reply for the workload, unchanged except for `topology_ok`. Because `ask` replaces the
    /// client's topology with the configured one, that response carries the topology that the node actually
    /// received, so that the history records it.
    pub fn end(&mut self, thread: usize, call: u64, reply: Reply) -> Reply {
        let (outcome, text) = match &reply {
            // The diagram shows no result for "null". The response itself is traced as `TraceEventKind::Replied`.
            Reply::Response(_) => (EventType::Ok, "null".to_owned()),
            Reply::Refused(refusal) if refusal.code.is_definite() => (EventType::Fail, refusal.to_string()),
            Reply::Refused(refusal) => (EventType::Info, refusal.to_string()),
            Reply::NotSent(error) => (EventType::Fail, error.kind.clone()),
            Reply::Lost(error) => (EventType::Info, error.kind.clone()),
        };
        let replied = matches!(reply, Reply::Response(_) | Reply::Refused(_));
        self.trace.add(|| TraceEventKind::Ended { thread, call, outcome, text, replied });
        self.calls.note_end(&reply);
        match (&reply, &self.topology) {
            (Reply::Response(answer), Some(told)) if answer.kind() == "topology_ok" => {
                Reply::Response(Body::new(&json!({"type": answer.kind(), TOPOLOGY: told.get(TOPOLOGY)})))
            }
            _ => reply,
        }
    }

    /// Routes a line printed by a node. The error describes any protocol violation.
    pub(crate) fn route(&mut self, node: NodeId, text: &str) -> Result<Onward, String> {
        self.slots[node.index()].output.count(text, self.calls.count())?;
        if text.is_empty() {
            return Ok(Onward::Nothing);
        }
        let message = parse(text)?;
        let dest = message["dest"].as_str().unwrap_or_default();
        let body = &message["body"];
        let to = self.slots.iter().position(|slot| slot.name == dest).map(|at| NodeId::new(at as u16 + 1));
        self.traffic.between_nodes += u64::from(to.is_some());
        match to {
            Some(to) if to == node => Ok(Onward::Back(text.to_owned(), 1)),
            Some(to) => {
                let number = self.forgotten + self.sent.len();
                if self.sent.len() == REMEMBERED {
                    self.sent.pop_front();
                    self.forgotten += 1;
                }
                self.sent.push_back((node, false));
                self.trace.add(|| TraceEventKind::Sent {
                    node,
                    to,
                    message: number as u64,
                    text: summary(body),
                });
                // Proxies classify messages by the start of their body, so the type must come first.
                let body = Body::deserialize(body).map_or_else(|_| body.to_string(), |body| body.to_string());
                let body = big_integers::unwrap(body);
                Ok(Onward::Peer(
                    to,
                    format!(
                        r#"{} {number} {{"id":{number},"src":{},"dest":"{dest}","body":{body}}}"#,
                        self.token, message["src"]
                    ),
                ))
            }
            None if dest.strip_prefix('c').is_some_and(|number| number.parse::<u64>().is_ok()) => {
                self.traffic.with_clients += 1;
                self.answer(node, dest, body).map(|()| Onward::Nothing)
            }
            None => {
                self.traffic.with_services += 2;
                let mut answer = self.services.answer(dest, node, body, &mut self.rng);
                self.trace.add(|| TraceEventKind::Traced {
                    term: None,
                    node,
                    event: dest.to_owned(),
                    detail: format!("{} → {}", summary(body), summary(&answer)),
                });
                answer["in_reply_to"] = body["msg_id"].clone();
                let reply = json!({"id": 0, "src": dest, "dest": message["src"], "body": answer});
                Ok(Onward::Back(big_integers::unwrap(reply.to_string()), 2))
            }
        }
    }

    fn answer(&mut self, node: NodeId, client: &str, body: &Value) -> Result<(), String> {
        let call = self.calls.answer((node, self.slots[node.index()].starts), client, body)?;
        match client {
            OWN_CLIENT if body["type"] == "error" => {
                return Err("it rejected the init or topology request".to_owned());
            }
            OWN_CLIENT => self.slots[node.index()].is_ready = true,
            _ => self.trace.add(|| TraceEventKind::Replied { node, call, text: summary(body) }),
        }
        self.spread_topology();
        for line in std::mem::take(&mut self.slots[node.index()].early) {
            self.arrive(node, &line);
        }
        Ok(())
    }

    /// Handles a line that arrived over a link. The line is dropped if the node is down or the sender is
    /// unknown.
    pub fn arrive(&mut self, node: NodeId, line: &str) -> Option<()> {
        let (number, text) = line.strip_prefix(&self.token)?.trim_start().split_once(' ')?;
        let slot = &mut self.slots[node.index()];
        if !slot.is_ready && (slot.input.is_some() || slot.starts == 0) {
            slot.early.push(line.to_owned());
            return None;
        }
        let message: u64 = number.parse().ok()?;
        let Some(position) = (message as usize).checked_sub(self.forgotten) else {
            // The message is too old to track, so assume that it may be a duplicate.
            self.calls.has_duplicates = true;
            return self.give(node, text.to_owned()).then_some(());
        };
        let (from, has_arrived) = self.sent.get_mut(position)?;
        self.calls.has_duplicates |= std::mem::replace(has_arrived, true);
        let from = *from;
        self.give(node, text.to_owned())
            .then(|| self.trace.add(|| TraceEventKind::Received { node, from, message }))
    }
}

fn parse(text: &str) -> Result<Value, String> {
    if !text.trim_start().starts_with('{') {
        return Err("this is not a message; if it is a log line, print it to standard error".to_owned());
    }
    let message: Value = serde_json::from_str(&big_integers::wrap(text)).map_err(|error| {
        format!("expected one message per line, found invalid JSON at column {}", error.column())
    })?;
    match message["src"].is_string() && message["dest"].is_string() && message["body"].is_object() {
        true => Ok(message),
        false => {
            Err("expected \"src\", \"dest\" and a \"body\"; print log lines to standard error".to_owned())
        }
    }
}
