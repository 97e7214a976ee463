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
use super::trace::{Trace, TraceDetail};
use super::{Queue, Settings};
use crate::big_integers;

/// The flood limits. A node is flooding if, within `FLOOD_TIME`, it prints more than `FLOOD_BYTES` bytes, or prints at
/// least `FLOOD_LINES` lines and more than 100 lines per client request.
const FLOOD_LINES: u64 = 100_000;
const FLOOD_BYTES: usize = 1 << 30;
const FLOOD_TIME: Duration = Duration::from_secs(15);
/// The number of recent node-to-node messages to remember.
const MAX_REMEMBERED: usize = 1 << 20;
/// The sender of the hub's own requests.
pub(super) const HUB_CLIENT: &str = "c9999";
const TOPOLOGY: &str = "topology";
/// Requests that Maelstrom does not count as operations: `topology` is part of setup, and `commit_offsets` is part of a
/// poll.
const NOT_OPERATIONS: [&str; 2] = [TOPOLOGY, "commit_offsets"];

/// Where to forward a line after routing.
pub(super) enum Route {
    Nothing,
    /// Send the line over the link to a peer.
    Peer(NodeId, String),
    /// Deliver the line to the sending node, after this many network delays.
    Back(String, u32),
}

struct NodeState {
    /// The node's Maelstrom name.
    name: String,
    input: Option<Queue>,
    starts: u32,
    is_ready: bool,
    has_topology: bool,
    /// Lines from peers, held back until the node has responded to init. Many programs handle messages concurrently,
    /// and could otherwise process one before they are initialized.
    early_lines: Vec<String>,
    output: OutputMeter,
}

/// A node's output volume in the current window, and the request count when that window started.
struct OutputMeter {
    since: Instant,
    calls: u64,
    lines: u64,
    bytes: usize,
}

pub(super) struct Switch {
    nodes: Vec<NodeState>,
    settings: Settings,
    pub calls: Calls,
    pub trace: Trace,
    detail: TraceDetail,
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

impl OutputMeter {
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
    pub fn new(environment: &NodeEnvironment, settings: Settings, detail: TraceDetail) -> io::Result<Self> {
        let state = |node: &NodeId| NodeState {
            name: format!("n{}", usize::from(node.number()) % environment.nodes.len()),
            input: None,
            starts: 0,
            is_ready: false,
            has_topology: false,
            early_lines: Vec::new(),
            output: OutputMeter::new(0),
        };
        Ok(Self {
            nodes: environment.nodes.iter().map(state).collect(),
            settings,
            calls: Calls::default(),
            trace: Trace::create(&environment.trace)?,
            detail,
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
        self.nodes[node.index()].is_ready
    }

    pub fn input(&self, node: NodeId) -> Option<Queue> {
        self.nodes[node.index()].input.clone()
    }

    pub fn latency(&mut self) -> Duration {
        self.settings.latency(&mut self.rng)
    }

    pub fn node_started(&mut self, node: NodeId, input: Queue) {
        let names: Vec<String> = (0..self.nodes.len()).map(|number| format!("n{number}")).collect();
        let state = &mut self.nodes[node.index()];
        state.input = Some(input);
        state.starts += 1;
        state.has_topology = false;
        let init = Body::new(&json!({"type": "init", "node_id": state.name, "node_ids": names}));
        self.trace.add(|| TraceEventKind::Up { node });
        self.request(HUB_CLIENT, node, &init);
    }

    pub fn node_exited(&mut self, node: NodeId) {
        let state = &mut self.nodes[node.index()];
        state.input = None;
        state.is_ready = false;
        self.calls.abandon(node);
        self.trace.add(|| TraceEventKind::Down { node, why: "its output was closed".to_owned() });
    }

    fn deliver(&self, node: NodeId, text: String) -> bool {
        self.nodes[node.index()].input.as_ref().is_some_and(|input| input.try_send(text).is_ok())
    }

    fn request(&mut self, client: &str, node: NodeId, request: &Body) -> (u64, oneshot::Receiver<Reply>) {
        let (id, response) = self.calls.open(client, node, request.kind());
        let state = &mut self.nodes[node.index()];
        let mut message = json!({"id": id, "src": client, "dest": state.name, "body": request});
        message["body"]["msg_id"] = id.into();
        if !state.is_ready && request.kind() != "init" {
            self.calls
                .complete(id, Reply::NotSent(OpError::with_text("connection-refused", "the node is down")));
        } else if request.kind() == TOPOLOGY && std::mem::replace(&mut state.has_topology, true) {
            self.calls.complete(id, Reply::Response(Body::new(&json!({"type": "topology_ok"}))));
        } else {
            self.traffic.with_clients += 1;
            self.deliver(node, message.to_string());
        }
        (id, response)
    }

    /// Sends the topology to each ready node that lacks it, either because no client uses it or because it restarted.
    fn spread_topology(&mut self) {
        for node in NodeId::all(self.nodes.len() as u16) {
            let state = &self.nodes[node.index()];
            if state.is_ready
                && !state.has_topology
                && let Some(topology) = self.topology.clone()
            {
                self.request(HUB_CLIENT, node, &topology);
            }
        }
    }

    /// Sends a client's request to a node.
    pub fn send_request(
        &mut self,
        thread: usize,
        node: NodeId,
        request: &Body,
    ) -> (u64, oneshot::Receiver<Reply>) {
        let topology =
            || Body::new(&json!({"type": TOPOLOGY, TOPOLOGY: self.settings.topology(self.nodes.len())}));
        let request =
            if request.kind() == TOPOLOGY { self.topology.get_or_insert_with(topology) } else { request }
                .clone();
        let (call, response) = self.request(&format!("c{thread}"), node, &request);
        self.traffic.operations += u64::from(!NOT_OPERATIONS.contains(&request.kind()));
        self.spread_topology();
        self.trace.add(|| TraceEventKind::Asked {
            node,
            thread,
            call,
            text: self.detail.of_operation(&json!(request)),
        });
        if self.is_ready(node) {
            self.trace.add(|| TraceEventKind::Heard { node, call });
        }
        (call, response)
    }

    /// Records the completion of a client request in the trace and counts it towards `--availability`. `call`
    /// is the number returned by `send_request`.
    ///
    /// Returns the reply for the workload, unchanged except for `topology_ok`. Because `send_request` replaces the
    /// client's topology with the configured one, that response carries the topology that the node actually
    /// received, so that the history records it.
    pub fn complete_request(&mut self, thread: usize, call: u64, reply: Reply) -> Reply {
        let (outcome, text) = match &reply {
            // "null" makes the space–time diagram show no result here, since `TraceEventKind::Replied` already shows
            // the response.
            Reply::Response(_) => (EventType::Ok, "null".to_owned()),
            Reply::Refused(refusal) if refusal.code.is_definite() => (EventType::Fail, refusal.to_string()),
            Reply::Refused(refusal) => (EventType::Info, refusal.to_string()),
            Reply::NotSent(error) => (EventType::Fail, error.kind.clone()),
            Reply::Lost(error) => (EventType::Info, error.kind.clone()),
        };
        let replied = matches!(reply, Reply::Response(_) | Reply::Refused(_));
        self.trace.add(|| TraceEventKind::Ended {
            thread,
            call,
            outcome,
            text: self.detail.line(text),
            replied,
        });
        self.calls.record_completion(&reply);
        match (&reply, &self.topology) {
            (Reply::Response(response), Some(topology)) if response.kind() == "topology_ok" => {
                Reply::Response(Body::new(
                    &json!({"type": response.kind(), TOPOLOGY: topology.get(TOPOLOGY)}),
                ))
            }
            _ => reply,
        }
    }

    /// Routes a line printed by a node. The error describes any protocol violation.
    pub(crate) fn route(&mut self, node: NodeId, text: &str) -> Result<Route, String> {
        self.nodes[node.index()].output.count(text, self.calls.count())?;
        if text.is_empty() {
            return Ok(Route::Nothing);
        }
        let message = parse(text)?;
        let dest = message["dest"].as_str().unwrap_or_default();
        let body = &message["body"];
        let to = self.nodes.iter().position(|state| state.name == dest).map(|at| NodeId::new(at as u16 + 1));
        self.traffic.between_nodes += u64::from(to.is_some());
        match to {
            Some(to) if to == node => Ok(Route::Back(text.to_owned(), 1)),
            Some(to) => {
                let number = self.forgotten + self.sent.len();
                if self.sent.len() == MAX_REMEMBERED {
                    self.sent.pop_front();
                    self.forgotten += 1;
                }
                self.sent.push_back((node, false));
                self.trace.add(|| TraceEventKind::Sent {
                    node,
                    to,
                    message: number as u64,
                    text: self.detail.of_message(body),
                });
                // Proxies classify messages by the start of their body, so the type must come first.
                let body = Body::deserialize(body).map_or_else(|_| body.to_string(), |body| body.to_string());
                let body = big_integers::unwrap(body);
                Ok(Route::Peer(
                    to,
                    format!(
                        r#"{} {number} {{"id":{number},"src":{},"dest":"{dest}","body":{body}}}"#,
                        self.token, message["src"]
                    ),
                ))
            }
            None if dest.strip_prefix('c').is_some_and(|number| number.parse::<u64>().is_ok()) => {
                self.traffic.with_clients += 1;
                self.handle_response(node, dest, body).map(|()| Route::Nothing)
            }
            None => {
                self.traffic.with_services += 2;
                let mut response = self.services.serve(dest, node, body, &mut self.rng);
                self.trace.add(|| TraceEventKind::Traced {
                    term: None,
                    node,
                    event: dest.to_owned(),
                    detail: format!(
                        "{} → {}",
                        self.detail.of_message(body),
                        self.detail.of_message(&response)
                    ),
                });
                response["in_reply_to"] = body["msg_id"].clone();
                let reply = json!({"id": 0, "src": dest, "dest": message["src"], "body": response});
                Ok(Route::Back(big_integers::unwrap(reply.to_string()), 2))
            }
        }
    }

    fn handle_response(&mut self, node: NodeId, client: &str, body: &Value) -> Result<(), String> {
        let call = self.calls.handle_response((node, self.nodes[node.index()].starts), client, body)?;
        match client {
            HUB_CLIENT if body["type"] == "error" => {
                return Err("it rejected the init or topology request".to_owned());
            }
            HUB_CLIENT => self.nodes[node.index()].is_ready = true,
            _ => self.trace.add(|| TraceEventKind::Replied {
                node,
                call,
                text: self.detail.of_operation(body),
            }),
        }
        self.spread_topology();
        for line in std::mem::take(&mut self.nodes[node.index()].early_lines) {
            self.arrive(node, &line);
        }
        Ok(())
    }

    /// Handles a line that arrived over a link. The line is dropped if the node is down or the sender is
    /// unknown.
    pub fn arrive(&mut self, node: NodeId, line: &str) -> Option<()> {
        let (number, text) = line.strip_prefix(&self.token)?.trim_start().split_once(' ')?;
        let state = &mut self.nodes[node.index()];
        if !state.is_ready && (state.input.is_some() || state.starts == 0) {
            state.early_lines.push(line.to_owned());
            return None;
        }
        let message: u64 = number.parse().ok()?;
        let Some(position) = (message as usize).checked_sub(self.forgotten) else {
            // The message is too old to track, so assume that it may be a duplicate.
            self.calls.has_duplicates = true;
            return self.deliver(node, text.to_owned()).then_some(());
        };
        let (from, has_arrived) = self.sent.get_mut(position)?;
        self.calls.has_duplicates |= std::mem::replace(has_arrived, true);
        let from = *from;
        self.deliver(node, text.to_owned())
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
