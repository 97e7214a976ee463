//! A [`TestCluster`] that is controlled by a script.
//!
//! | command | effect |
//! |---|---|
//! | `cluster 3 option=value bug=NAME` | starts the nodes |
//! | `wait 100` | lets 100 ms pass; no timer fires |
//! | `run 100` | lets 100 ms pass; messages arrive and timers fire when they are due, and each line has its time |
//! | `deliver`, `deliver n1 n2` | delivers messages until none are in flight, or only those now in flight from n1 to n2 |
//! | `lose n1 n2` | drops in-flight messages from n1 to n2 |
//! | `partition n1 n2 / n3`, `heal` | drops all messages between the sides, including in-flight ones; heals the partition |
//! | `hold n1`, `sync n1` | stalls n1's disk writes; completes them |
//! | `crash n1`, `restart n1` | discards unsynced records and in-flight messages; restarts from disk |
//! | `pause n1`, `resume n1` | stops n1's process, as SIGSTOP does; resumes it |
//! | `request n1 write key=k value=3` | sends a client request; values are parsed as JSON, falling back to strings |
//! | `fire n1 Election` | fires a timer that is set, by its `Debug` text; no time passes |
//! | `byzantine n1 equivocate` | from now on, [`Node::falsify`] falsifies n1's messages with this strategy |
//! | `status` | prints the status of every node |
//! | `repeat 3 COMMAND` | executes a command several times |
//! | `quietly COMMAND` | prints nothing; for the steps that only prepare a scenario |
//! | `COMMAND \| Vote, n1 ->` | prints only the lines that contain one of these strings, including messages that are usually hidden |
//!
//! A target adds its own commands: client requests and timers.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use ordalia_node::{Body, ErrorReply, MessagePurpose, Node, NodeId, RequestHandle, Status};

use super::golden::transcript;
use super::{ObservedEvent, TestCluster};

/// The commands for one kind of node, and how its messages and replies are printed.
pub trait ScriptDialect {
    /// The type of the nodes that scripts in this dialect control.
    type Node: Node;

    /// Executes a target-specific command. Returns false if the command is unknown.
    fn command(script: &mut ScriptedCluster<Self>, words: &[&str]) -> bool;

    /// Formats a message for the output. `None` hides the message.
    fn message(message: &<Self::Node as Node>::Message) -> Option<String> {
        Some(format!("{message:?}"))
    }

    /// Formats a response or error for the output.
    fn reply(result: &Result<<Self::Node as Node>::Reply, ErrorReply>) -> String {
        match result {
            Ok(reply) => format!("{reply:?}"),
            Err(refusal) => refusal.to_string(),
        }
    }

    /// Formats a running node's status.
    fn status(node: &Self::Node) -> String {
        let Status { role, term, leader, fields } = node.status();
        let fields: String = fields.iter().map(|(name, value)| format!(", {name} {value}")).collect();
        let term = term.map_or(String::new(), |term| format!(", term {term}"));
        role + &term + &leader.map_or(String::new(), |leader| format!(", follows {leader}")) + &fields
    }
}

/// The default dialect, which adds no commands. It prints all messages except those for
/// [`MessagePurpose::Maintenance`].
pub struct DefaultDialect<N>(std::marker::PhantomData<N>);

impl<N: Node> ScriptDialect for DefaultDialect<N> {
    type Node = N;

    fn command(_: &mut ScriptedCluster<Self>, _: &[&str]) -> bool {
        false
    }

    fn message(message: &N::Message) -> Option<String> {
        (N::purpose(message) != MessagePurpose::Maintenance).then(|| format!("{message:?}"))
    }
}

/// The cluster that a script controls.
pub struct ScriptedCluster<D: ScriptDialect + ?Sized> {
    /// The cluster, which is empty until the `cluster` command runs.
    pub cluster: TestCluster<D::Node>,
    handles: u64,
}

impl<D: ScriptDialect> ScriptedCluster<D> {
    /// Sends a client's request to a node. Requests are numbered from 1.
    pub fn ask(&mut self, id: NodeId, request: <D::Node as Node>::Request) {
        self.handles += 1;
        self.cluster.ask(id, RequestHandle(self.handles), request);
    }

    /// Executes a command that exists for every kind of node. False if it is none.
    fn command(&mut self, words: &[&str]) -> bool {
        let cluster = &mut self.cluster;
        match *words {
            ["cluster", count, ref settings @ ..] => {
                let options: Vec<_> = settings.iter().map(|word| word.split_once('=').unwrap()).collect();
                *cluster = TestCluster::new(count.parse().unwrap(), &options);
            }
            ["wait", ms] => cluster.wait(Duration::from_millis(ms.parse().unwrap())),
            ["run", ms] => cluster.run(Duration::from_millis(ms.parse().unwrap())),
            ["deliver"] => cluster.deliver_all(),
            ["deliver", from, to] => cluster.deliver(node(from), node(to)),
            ["lose", from, to] => cluster.lose(node(from), node(to)),
            ["partition", ref sides @ ..] => self.partition(sides),
            ["request", id, kind, ref fields @ ..] => self.ask(node(id), request::<D::Node>(kind, fields)),
            ["heal"] => cluster.heal(),
            ["hold", id] => cluster.hold_disk(node(id)),
            ["sync", id] => cluster.release_disk(node(id)),
            ["crash", id] => cluster.crash(node(id)),
            ["restart", id] => cluster.start(node(id)),
            ["pause", id] => cluster.pause(node(id)),
            ["resume", id] => cluster.resume(node(id)),
            ["fire", id, name] => self.fire(node(id), name),
            ["byzantine", id, strategy] => {
                cluster.make_byzantine(node(id), serde_json::from_value(strategy.into()).unwrap());
            }
            _ => return false,
        }
        true
    }

    /// Executes any command, and returns its output.
    fn execute(&mut self, words: &[&str], shows_hidden: bool) -> String {
        match *words {
            ["status"] => self.status(),
            ["repeat", count, ref command @ ..] => {
                (0..count.parse::<u32>().unwrap()).map(|_| self.execute(command, shows_hidden)).collect()
            }
            ["quietly", ref command @ ..] => {
                self.execute(command, shows_hidden);
                String::new()
            }
            _ => {
                assert!(self.command(words) || D::command(self, words), "unknown command {words:?}");
                self.report(words[0] == "run", shows_hidden)
            }
        }
    }

    fn fire(&mut self, id: NodeId, name: &str) {
        let timers: Vec<_> = self.cluster.timers(id).collect();
        let timer = timers.iter().find(|timer| format!("{timer:?}") == name);
        let timer = timer.unwrap_or_else(|| panic!("expected one of the timers {timers:?}, found {name}"));
        self.cluster.fire(id, *timer);
    }

    fn partition(&mut self, words: &[&str]) {
        let side = |words: &[&str]| -> BTreeSet<NodeId> { words.iter().map(|id| node(id)).collect() };
        let sides: Vec<BTreeSet<NodeId>> = words.split(|word| *word == "/").map(side).collect();
        let nodes: Vec<NodeId> = self.cluster.nodes().map(|(id, _)| id).collect();
        for from in &nodes {
            for to in
                nodes.iter().filter(|to| !sides.iter().any(|side| side.contains(from) && side.contains(to)))
            {
                self.cluster.cut(*from, *to);
            }
        }
    }

    /// The observations since the last command, one per line, with the time in ms if `has_times`. Messages that the
    /// dialect does not print are included if `shows_hidden`.
    fn report(&mut self, has_times: bool, shows_hidden: bool) -> String {
        let mut lines = String::new();
        for (at, observed) in self.cluster.take_observed() {
            let line = match observed {
                ObservedEvent::Message { from, to, message } => match D::message(&message) {
                    Some(text) => format!("{from} -> {to} {text}"),
                    None if shows_hidden => format!("{from} -> {to} {message:?}"),
                    None => continue,
                },
                ObservedEvent::Reply { node, handle, result } => {
                    format!("{node} replies to request {}: {}", handle.0, D::reply(&result))
                }
                ObservedEvent::Trace { node, event, detail } => format!("{node} {event}: {detail}"),
                ObservedEvent::NodeEvent(event) => {
                    format!("{} {} {}", event.kind.name(), event.f, event.value)
                }
            };
            if has_times {
                write!(lines, "{:>5} ms  ", at.as_nanos() / 1_000_000).unwrap();
            }
            lines = lines + &line + "\n";
        }
        lines
    }

    fn status(&self) -> String {
        let line = |(id, node): (NodeId, Option<&D::Node>)| match node {
            Some(node) => format!("{id} {}\n", D::status(node)),
            None => format!("{id} is down\n"),
        };
        self.cluster.nodes().map(line).collect()
    }
}

/// A request in a script.
fn request<N: Node>(kind: &str, fields: &[&str]) -> N::Request {
    let mut body = serde_json::json!({ "type": kind });
    for (name, value) in fields.iter().map(|field| field.split_once('=').unwrap()) {
        body[name] = serde_json::from_str(value).unwrap_or_else(|_| value.into());
    }
    N::INFO.read(&Body::new(&body)).unwrap()
}

/// A node's name in a script.
fn node(word: &str) -> NodeId {
    word.parse().unwrap_or_else(|error| panic!("expected a node such as n1, found {word:?}: {error}"))
}

/// Runs the commands of a script and returns it with their output.
///
/// # Panics
/// Panics if a command is unknown or malformed.
pub fn play<D: ScriptDialect>(script: &str) -> String {
    let mut cluster = ScriptedCluster::<D> { cluster: TestCluster::new(0, &[]), handles: 0 };
    transcript(script, |line| {
        let (command, texts) =
            line.split_once(" | ").map_or((line, None), |(command, texts)| (command, Some(texts)));
        let words: Vec<&str> = command.split_whitespace().collect();
        let is_wanted =
            |line: &&str| texts.is_none_or(|texts| texts.split(", ").any(|text| line.contains(text)));
        cluster.execute(&words, texts.is_some()).split_inclusive('\n').filter(is_wanted).collect()
    })
}
