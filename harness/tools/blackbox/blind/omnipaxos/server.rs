//! A key-value store on OmniPaxos that speaks Maelstrom messages over TCP.
//!
//! Usage: server NUMBER PEER_ADDRESS CLIENT_ADDRESS DATA [NUMBER=ADDRESS]...

use std::cell::RefCell;
use std::collections::HashMap;
use std::error::Error;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::messages::Message;
use omnipaxos::storage::{Entry, NoSnapshot, StopSign, Storage, StorageResult};
use omnipaxos::util::{LogEntry, NodeId};
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// By default, OmniPaxos checks its leader every 10 ticks.
const TICK: Duration = Duration::from_millis(20);
const NETWORK_TIMEOUT: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

// Ordalia's error codes. The outcome is unknown only after TIMEOUT.
const TIMEOUT: u32 = 0;
const UNAVAILABLE: u32 = 11;
const ABSENT: u32 = 20;
const MISMATCH: u32 = 22;

fn error(code: u32, text: &str) -> Value {
    json!({"type": "error", "code": code, "text": text})
}

fn line(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = serde_json::to_vec(value).expect("every map has string keys");
    bytes.push(b'\n');
    bytes
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Command {
    /// Unique among all nodes and their restarts.
    id: String,
    request: Value,
}

impl Entry for Command {
    type Snapshot = NoSnapshot;
}

#[derive(Serialize, Deserialize)]
enum Change {
    Append { prefix: u64, commands: Vec<Command> },
    Promise(Ballot),
    Accepted(Ballot),
    Decided(u64),
}

/// OmniPaxos's storage. The log is never compacted or reconfigured.
#[derive(Default)]
struct Store {
    log: Vec<Command>,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: u64,
    unsaved: Rc<RefCell<Vec<Change>>>,
}

impl Store {
    fn apply(&mut self, change: &Change) {
        match change {
            Change::Append { prefix, commands } => {
                self.log.truncate(*prefix as usize);
                self.log.extend_from_slice(commands);
            }
            Change::Promise(ballot) => self.promise = Some(*ballot),
            Change::Accepted(ballot) => self.accepted = Some(*ballot),
            Change::Decided(index) => self.decided = *index,
        }
    }

    fn record(&mut self, change: Change) -> StorageResult<()> {
        self.apply(&change);
        self.unsaved.borrow_mut().push(change);
        Ok(())
    }
}

impl Storage<Command> for Store {
    fn append_entry(&mut self, command: Command) -> StorageResult<u64> {
        self.append_entries(vec![command])
    }

    fn append_entries(&mut self, commands: Vec<Command>) -> StorageResult<u64> {
        self.append_on_prefix(self.get_log_len()?, commands)
    }

    fn append_on_prefix(&mut self, prefix: u64, commands: Vec<Command>) -> StorageResult<u64> {
        self.record(Change::Append { prefix, commands })?;
        self.get_log_len()
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.record(Change::Promise(ballot))
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.promise)
    }

    fn set_decided_idx(&mut self, index: u64) -> StorageResult<()> {
        self.record(Change::Decided(index))
    }

    fn get_decided_idx(&self) -> StorageResult<u64> {
        Ok(self.decided)
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.record(Change::Accepted(ballot))
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.accepted)
    }

    fn get_entries(&self, from: u64, to: u64) -> StorageResult<Vec<Command>> {
        Ok(self.log.get(from as usize..to as usize).unwrap_or_default().to_vec())
    }

    fn get_suffix(&self, from: u64) -> StorageResult<Vec<Command>> {
        self.get_entries(from, self.get_log_len()?)
    }

    fn get_log_len(&self) -> StorageResult<u64> {
        Ok(self.log.len() as u64)
    }

    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> {
        Ok(())
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }

    fn trim(&mut self, _: u64) -> StorageResult<()> {
        Err("the log is never compacted".into())
    }

    fn set_compacted_idx(&mut self, _: u64) -> StorageResult<()> {
        Err("the log is never compacted".into())
    }

    fn get_compacted_idx(&self) -> StorageResult<u64> {
        Ok(0)
    }

    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> StorageResult<()> {
        Err("the log is never compacted".into())
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
}

/// The file behind a [`Store`]. Each line holds all changes since the previous one, so they are saved atomically.
struct Journal {
    file: File,
    unsaved: Rc<RefCell<Vec<Change>>>,
}

impl Journal {
    fn open(data: &Path) -> io::Result<(Self, Store)> {
        let mut file = File::options().read(true).append(true).create(true).open(data.join("journal"))?;
        File::open(data)?.sync_all()?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes)?;

        let mut store = Store::default();
        let mut intact = 0;
        // Only the last line can be damaged, and nothing that depends on it has been sent.
        for line in bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n")) {
            let Ok(changes) = serde_json::from_slice::<Vec<Change>>(line) else { break };
            changes.iter().for_each(|change| store.apply(change));
            intact += line.len() as u64;
        }
        file.set_len(intact)?;
        file.sync_all()?;
        Ok((Self { file, unsaved: Rc::clone(&store.unsaved) }, store))
    }

    fn save(&mut self) -> io::Result<()> {
        let changes = self.unsaved.take();
        if changes.is_empty() {
            return Ok(());
        }
        self.file.write_all(&line(&changes))?;
        self.file.sync_data()
    }
}

enum Event {
    Message(Message<Command>),
    /// Messages to or from this peer may have been lost.
    Reconnected(NodeId),
    Request(Value, Sender<Value>),
}

/// Sends messages to one peer, and drops them while it is unreachable.
fn send_to_peer(peer: NodeId, address: SocketAddr, outbox: Receiver<Vec<u8>>, events: Sender<Event>) {
    let send_all = || -> io::Result<()> {
        let mut stream = TcpStream::connect_timeout(&address, NETWORK_TIMEOUT)?;
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(NETWORK_TIMEOUT))?;
        events.send(Event::Reconnected(peer)).ok();
        outbox.iter().try_for_each(|message| stream.write_all(&message))
    };
    while send_all().is_err() {
        outbox.try_iter().for_each(drop);
        thread::sleep(TICK);
    }
}

fn serve_peer(stream: TcpStream, events: Sender<Event>) -> Result<(), Box<dyn Error>> {
    for (number, text) in BufReader::new(stream).lines().enumerate() {
        let message: Message<Command> = serde_json::from_str(&text?)?;
        if number == 0 {
            events.send(Event::Reconnected(message.get_sender()))?;
        }
        events.send(Event::Message(message))?;
    }
    Ok(())
}

fn serve_client(mut stream: TcpStream, events: Sender<Event>) -> Result<(), Box<dyn Error>> {
    stream.set_nodelay(true)?;
    for text in BufReader::new(stream.try_clone()?).lines() {
        let message: Value = serde_json::from_str(&text?)?;
        let (responder, response) = channel();
        events.send(Event::Request(message["body"].clone(), responder))?;
        let mut body = response.recv_timeout(REQUEST_TIMEOUT).unwrap_or_else(|_| error(TIMEOUT, "undecided"));
        body["in_reply_to"] = message["body"]["msg_id"].clone();
        stream.write_all(&line(&json!({"src": message["dest"], "dest": message["src"], "body": body})))?;
    }
    Ok(())
}

type Handler = fn(TcpStream, Sender<Event>) -> Result<(), Box<dyn Error>>;

fn listen(address: &str, events: Sender<Event>, serve: Handler) -> io::Result<()> {
    let listener = TcpListener::bind(address)?;
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let events = events.clone();
            thread::spawn(move || serve(stream, events).ok());
        }
    });
    Ok(())
}

fn execute(values: &mut HashMap<String, Value>, request: &Value) -> Value {
    let key = request["key"].to_string();
    match (request["type"].as_str(), values.get_mut(&key)) {
        (Some("write"), _) => {
            values.insert(key, request["value"].clone());
            json!({"type": "write_ok"})
        }
        (_, None) => error(ABSENT, "no such key"),
        (Some("read"), Some(value)) => json!({"type": "read_ok", "value": value}),
        (_, Some(value)) if *value == request["from"] => {
            *value = request["to"].clone();
            json!({"type": "cas_ok"})
        }
        _ => error(MISMATCH, "another value"),
    }
}

struct Node {
    id: NodeId,
    paxos: OmniPaxos<Command, Store>,
    journal: Journal,
    outboxes: HashMap<NodeId, Sender<Vec<u8>>>,
    /// The clients whose commands are not yet decided.
    waiting: HashMap<String, Sender<Value>>,
    started: u128,
    proposed: u64,
    applied: u64,
    values: HashMap<String, Value>,
}

impl Node {
    fn handle(&mut self, event: Event) {
        match event {
            Event::Message(message) => self.paxos.handle_incoming(message),
            Event::Reconnected(peer) => self.paxos.reconnected(peer),
            Event::Request(request, responder) => match self.paxos.get_current_leader() {
                leader if request["type"] == "status" => {
                    responder.send(json!({"type": "status_ok", "leads": leader == Some(self.id)})).ok();
                }
                None => drop(responder.send(error(UNAVAILABLE, "there is no leader"))),
                Some(_) => {
                    self.proposed += 1;
                    let id = format!("{}-{}-{}", self.id, self.started, self.proposed);
                    self.waiting.insert(id.clone(), responder);
                    self.paxos.append(Command { id, request }).expect("the cluster is never reconfigured");
                }
            },
        }
    }

    /// Saves the changes, and only then tells peers and clients about them.
    fn flush(&mut self) -> io::Result<()> {
        let messages = self.paxos.outgoing_messages();
        self.journal.save()?;
        for message in messages {
            if let Some(outbox) = self.outboxes.get(&message.get_receiver()) {
                outbox.send(line(&message)).ok();
            }
        }
        for entry in self.paxos.read_decided_suffix(self.applied).unwrap_or_default() {
            let LogEntry::Decided(command) = entry else { break };
            self.applied += 1;
            let response = execute(&mut self.values, &command.request);
            if let Some(responder) = self.waiting.remove(&command.id) {
                responder.send(response).ok();
            }
        }
        Ok(())
    }

    fn run(mut self, events: Receiver<Event>) -> io::Result<()> {
        let mut last_tick = Instant::now();
        loop {
            let first = events.recv_timeout(TICK.saturating_sub(last_tick.elapsed()));
            first.into_iter().chain(events.try_iter().take(100)).for_each(|event| self.handle(event));
            if last_tick.elapsed() >= TICK {
                last_tick = Instant::now();
                self.paxos.tick();
            }
            self.flush()?;
        }
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [id, peer_address, client_address, data, peers @ ..] = arguments.as_slice() else {
        return Err("usage: server NUMBER PEER_ADDRESS CLIENT_ADDRESS DATA [NUMBER=ADDRESS]...".into());
    };
    let id = id.parse()?;
    let (journal, store) = Journal::open(Path::new(data))?;

    let (sender, events) = channel();
    listen(peer_address, sender.clone(), serve_peer)?;
    listen(client_address, sender.clone(), serve_client)?;
    let mut outboxes = HashMap::new();
    for peer in peers {
        let (peer, address) = peer.split_once('=').ok_or("expected NUMBER=ADDRESS")?;
        let (peer, address, sender) = (peer.parse()?, address.parse()?, sender.clone());
        let (outbox, messages) = channel();
        outboxes.insert(peer, outbox);
        thread::spawn(move || send_to_peer(peer, address, messages, sender));
    }

    let mut nodes = Vec::from_iter(outboxes.keys().copied().chain([id]));
    nodes.sort_unstable();
    let cluster = ClusterConfig { configuration_id: 1, nodes, flexible_quorum: None };
    let node = Node {
        id,
        paxos: cluster.build_for_server(ServerConfig { pid: id, ..ServerConfig::default() }, store)?,
        journal,
        outboxes,
        waiting: HashMap::new(),
        started: SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos(),
        proposed: 0,
        applied: 0,
        values: HashMap::new(),
    };
    Ok(node.run(events)?)
}
