//! The test driver of the scenarios: the ensemble, and clients with sessions.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use ordalia_coordination::{Message, Request, ServiceResponse};
use ordalia_node::{ErrorReply, NodeId, RequestHandle, Time, Value};
use ordalia_vocabulary::coordination::{
    CoordinationRequest as Ask, CoordinationResponse, CreateMode, SessionNumber, WatchMode, WriteOp,
};
use ordalia_vocabulary::kv::KvRequest;

use super::show;
use crate::network::{Network, Observation, leader};

/// The offset of client node numbers: `s1` is n11.
const CLIENTS: u16 = 10;

#[derive(Default)]
struct Client {
    session: SessionNumber,
    timeout: Duration,
    /// The number of the last event received.
    seen: u64,
    /// The member that gets its heartbeats, and when the next one is due.
    heartbeats: Option<(NodeId, Time)>,
    is_paused: bool,
    /// The messages that arrived while it was paused.
    inbox: Vec<(NodeId, Message)>,
}

pub struct TestDriver {
    network: Network,
    clients: BTreeMap<NodeId, Client>,
    /// The text of each request.
    requests: BTreeMap<u64, String>,
    last: u64,
    started: Time,
    /// The output since the last command.
    output: String,
}

fn node(word: &str) -> NodeId {
    word.parse().unwrap()
}

fn client(word: &str) -> NodeId {
    NodeId::new(CLIENTS + word.strip_prefix('s').unwrap().parse::<u16>().unwrap())
}

fn value(word: &str) -> Value {
    serde_json::from_str(word).unwrap()
}

fn ms(number: u64) -> Duration {
    Duration::from_millis(number)
}

impl TestDriver {
    pub fn new() -> Self {
        Self {
            network: Network::new(0, &[]),
            clients: BTreeMap::new(),
            requests: BTreeMap::new(),
            last: 0,
            started: Time::ZERO,
            output: String::new(),
        }
    }

    fn print(&mut self, line: &str) {
        writeln!(self.output, "{line}").unwrap();
    }

    /// Executes a command and returns the output.
    pub fn command(&mut self, line: &str) -> String {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["ensemble", count, ref settings @ ..] => self.ensemble(count.parse().unwrap(), settings),
            ["lead", id] => self.lead(node(id)),
            ["wait", span] => self.run(ms(span.parse().unwrap())),
            ["crash", id] => self.network.crash(node(id)),
            ["restart", id] => self.network.start(node(id)),
            ["pause", id] => self.network.pause(node(id)),
            ["resume", id] => self.network.resume(node(id)),
            ["isolate", id] => self.network.isolate(node(id)),
            ["cut", id, from] => self.network.cut(node(id), node(from)),
            ["heal"] => self.network.heal(),
            ["ask", id, ref what @ ..] => self.ask(node(id), what),
            [name, ref what @ .., "at", id] => self.request(client(name), what, node(id)),
            [name, "stops", "heartbeats"] => self.clients.get_mut(&client(name)).unwrap().heartbeats = None,
            [name, "pauses"] => self.clients.get_mut(&client(name)).unwrap().is_paused = true,
            [name, "resumes"] => self.resume(client(name)),
            _ => panic!("unknown command {line:?}"),
        }
        self.run(ms(10));
        std::mem::take(&mut self.output)
    }

    fn ensemble(&mut self, count: u16, settings: &[&str]) {
        let pairs: Vec<_> = settings.iter().map(|word| word.split_once('=').unwrap()).collect();
        self.network = Network::new(count, &pairs);
        while leader(&self.network).is_none() {
            self.network.run(ms(10));
        }
        self.network.run(ms(100));
        self.network.take_observed();
        self.started = self.network.now();
    }

    /// Transfers leadership.
    fn lead(&mut self, to: NodeId) {
        let leading = leader(&self.network).unwrap();
        if leading != to {
            self.network.ask(leading, RequestHandle(0), Request::Kv(KvRequest::Transfer { to: Some(to) }));
            self.run(ms(100));
        }
        assert_eq!(leader(&self.network), Some(to), "{}", self.output);
    }

    fn ask(&mut self, id: NodeId, what: &[&str]) {
        self.last += 1;
        let handle = RequestHandle(self.last);
        let path = what.get(1).map(|path| (*path).to_owned());
        let request = match (what, path) {
            (["GET", _], Some(path)) => Ask::SimpleGet { path },
            (["LIST", _], Some(path)) => Ask::SimpleList { path },
            (["DELETE", _], Some(path)) => Ask::SimpleDelete { path },
            (["WATCH", _], Some(path)) => Ask::SimpleWatch { path, wait_ms: None },
            (["SET", _, word], Some(path)) => Ask::SimpleSet { path, value: value(word) },
            (["sync"], _) => Ask::Sync {},
            _ => panic!("unknown request {what:?}"),
        };
        self.requests.insert(self.last, what.join(" "));
        self.network.ask(id, handle, Request::Coordination(request));
    }

    fn request(&mut self, name: NodeId, what: &[&str], at: NodeId) {
        let state = self.clients.entry(name).or_default();
        let session = Some(state.session);
        let seen = state.seen;
        let path = what.get(1).map_or(String::new(), |path| (*path).to_owned());
        let request = match what {
            ["opens", span] => {
                let timeout_ms = span.parse().unwrap();
                *state = Client { timeout: ms(timeout_ms), ..Client::default() };
                Ask::OpenSession { timeout_ms }
            }
            ["heartbeats"] => {
                let every = state.timeout / 3;
                state.heartbeats = Some((at, self.network.now() + every));
                return self.heartbeat(name, at, seen);
            }
            ["closes"] => Ask::CloseSession { session: state.session },
            ["creates", _, word, rest @ ..] => {
                let mode = match rest {
                    [] => CreateMode::Persistent,
                    ["ephemeral"] => CreateMode::Ephemeral,
                    ["sequential"] => CreateMode::Sequential,
                    _ => panic!("unknown mode {rest:?}"),
                };
                Ask::Create { path, value: value(word), mode, session, seq: None }
            }
            ["sets", _, word] => Ask::Set { path, value: value(word), version: None, session, seq: None },
            ["removes", _] => Ask::Remove { path, version: None, session, seq: None },
            ["writes", seq, path] => {
                let seq = Some(seq.trim_start_matches('#').parse().unwrap());
                let path = (*path).to_owned();
                let mode = CreateMode::Sequential;
                Ask::Create { path, value: Value::Null, mode, session, seq }
            }
            ["watches", _, mode] => {
                let once = *mode == "once";
                let watch = Some(if once { WatchMode::Once } else { WatchMode::Persistent });
                Ask::Exists { path, watch, session }
            }
            ["multi", rest @ ..] => Ask::Multi { ops: ops(&rest.join(" ")), session, seq: None },
            _ => panic!("unknown request {what:?}"),
        };
        self.send(name, at, request, what.join(" "));
    }

    fn heartbeat(&mut self, name: NodeId, at: NodeId, seen: u64) {
        let session = self.clients[&name].session;
        self.send(name, at, Ask::Heartbeat { session, seen }, String::new());
    }

    fn send(&mut self, name: NodeId, at: NodeId, request: Ask, about: String) {
        self.last += 1;
        let id = self.last;
        self.requests.insert(id, about);
        self.network.send(name, at, Message::Ask { id, request });
    }

    fn resume(&mut self, name: NodeId) {
        let state = self.clients.get_mut(&name).unwrap();
        state.is_paused = false;
        for (from, message) in std::mem::take(&mut state.inbox) {
            self.receive(name, from, message);
        }
    }

    /// Runs the network in steps of a millisecond, and sends the heartbeats that are due.
    fn run(&mut self, span: Duration) {
        let end = self.network.now() + span;
        while self.network.now() < end {
            let now = self.network.now();
            let mut due = Vec::new();
            for (name, state) in self.clients.iter_mut().filter(|(_, state)| !state.is_paused) {
                let every = state.timeout / 3;
                if let Some((at, next)) = &mut state.heartbeats
                    && *next <= now
                {
                    *next = now + every;
                    due.push((*name, *at, state.seen));
                }
            }
            for (name, at, seen) in due {
                self.heartbeat(name, at, seen);
            }
            self.network.run(ms(1));
            self.collect();
        }
    }

    fn collect(&mut self) {
        for (at, observation) in self.network.take_observed() {
            let time = at.since(self.started).as_millis();
            match observation {
                // The messages between the members.
                Observation::Message { to, .. } if to.number() <= CLIENTS => {}
                Observation::Message { from, to, message } if self.clients[&to].is_paused => {
                    self.clients.get_mut(&to).unwrap().inbox.push((from, message));
                }
                Observation::Message { from, to, message } => self.receive(to, from, message),
                Observation::Reply { node, handle, result } => {
                    let about = self.requests.get(&handle.0).cloned().unwrap_or_default();
                    if !about.is_empty() {
                        self.print(&format!("{time} {node} answers {about}: {}", show::result(&result)));
                    }
                }
                Observation::Trace { node, event: event @ ("become-leader" | "session-expire"), detail } => {
                    self.print(&format!("{time} {node} {event}: {detail}"));
                }
                Observation::Trace { .. } | Observation::NodeEvent(_) => {}
            }
        }
    }

    fn receive(&mut self, name: NodeId, from: NodeId, message: Message) {
        let time = self.network.now().since(self.started).as_millis();
        let client = format!("s{}", name.number() - CLIENTS);
        match message {
            Message::Response { id, result } => {
                let about = self.requests.remove(&id).unwrap_or_default();
                self.take(name, &result);
                let shown = show::result(&result.map(ServiceResponse::Coordination));
                // Responses to heartbeats without events are not shown.
                if !about.is_empty() {
                    self.print(&format!("{time} {from} answers {client} {about}: {shown}"));
                } else if shown != "alive" {
                    self.print(&format!("{time} {from} answers {client} heartbeat: {shown}"));
                }
            }
            Message::Events { events, .. } => {
                let state = self.clients.get_mut(&name).unwrap();
                let is_next = events.first().is_some_and(|event| event.number <= state.seen + 1);
                if is_next && let Some(last) = events.last() {
                    state.seen = state.seen.max(last.number);
                }
                let gap = if is_next { "" } else { " (ignored, because earlier events are missing)" };
                self.print(&format!("{time} {from} sends {client} {}{gap}", show::events(&events)));
            }
            _ => {}
        }
    }

    fn take(&mut self, name: NodeId, result: &Result<CoordinationResponse, ErrorReply>) {
        let state = self.clients.get_mut(&name).unwrap();
        match result {
            Ok(CoordinationResponse::SessionOpened { session }) => state.session = *session,
            Ok(CoordinationResponse::Alive { events }) => {
                state.seen = state.seen.max(events.last().map_or(0, |event| event.number));
            }
            Err(refusal) if refusal.code.number() == 1001 => state.heartbeats = None,
            _ => {}
        }
    }
}

fn ops(text: &str) -> Vec<WriteOp> {
    let op = |words: Vec<&str>| match words[..] {
        ["create", path] => {
            WriteOp::Create { path: path.into(), value: Value::Null, mode: CreateMode::Persistent }
        }
        ["set", path, version] => {
            let value = Value::from("by multi");
            let version = Some(version.parse().unwrap());
            WriteOp::Set { path: path.into(), value, version }
        }
        ["remove", path] => WriteOp::Remove { path: path.into(), version: None },
        ["check", path, version] => {
            WriteOp::Check { path: path.into(), version: Some(version.parse().unwrap()) }
        }
        _ => panic!("unknown operation {words:?}"),
    };
    text.split(';').map(|part| op(part.split_whitespace().collect())).collect()
}
