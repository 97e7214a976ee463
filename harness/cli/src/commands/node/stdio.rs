//! `ordalia node TARGET --stdio`: one of our nodes as a Maelstrom program.
//!
//! The node runs as always, on a port of 127.0.0.1. Threads carry lines between it and the standard streams. Maelstrom
//! counts nodes from n0, and we from n1; so n0 stands for our last node.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use anyhow::{Context, anyhow};
use ordalia_node::{NodeId, Value};
use serde_json::json;

use crate::streams::{note, print_message};

/// The type of the body that carries a message between our nodes, which may be any JSON.
const PEER: &str = "peer";

/// What the first message says.
#[derive(Clone)]
pub(super) struct Init {
    pub id: NodeId,
    /// Maelstrom's name of each node, in our order.
    names: Vec<String>,
    answer: Value,
}

impl Init {
    pub fn read() -> anyhow::Result<Self> {
        let line = io::stdin().lines().next().transpose()?.unwrap_or_default();
        Self::parse(&line)
            .ok_or_else(|| anyhow!("expected an init message with node_id and node_ids, found {line:?}"))
    }

    fn parse(line: &str) -> Option<Self> {
        let init: Value = serde_json::from_str(line).ok()?;
        let body = &init["body"];
        let own = &init["body"]["node_id"];
        let mut names: Vec<String> = serde_json::from_value(body["node_ids"].clone()).ok()?;
        names.sort_by_key(|name| (name == "n0", name.len(), name.clone()));
        let id = NodeId::all(u16::try_from(names.len()).ok()?)[names.iter().position(|name| own == name)?];
        let answer = json!({"src": own, "dest": init["src"], "body": {"type": "init_ok", "in_reply_to": body["msg_id"]}});
        Some(Self { id, names, answer })
    }

    pub fn nodes(&self) -> Vec<NodeId> {
        NodeId::all(self.names.len() as u16)
    }

    /// Starts to carry lines for a node that will listen at this address. Returns the address of all its peers. At the end
    /// of the input it calls `end`.
    pub fn carry(
        self,
        node: SocketAddr,
        token: String,
        end: impl FnOnce() + Send + 'static,
    ) -> anyhow::Result<SocketAddr> {
        let peers = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = peers.local_addr()?;
        let outward = self.clone();
        thread::Builder::new()
            .spawn(move || peers.incoming().flatten().try_for_each(|link| outward.print_all(link)))?;
        thread::Builder::new().spawn(move || {
            self.feed(node, &token).unwrap_or_else(|error| note!("ordalia: {error:#}"));
            end();
        })?;
        Ok(address)
    }

    fn feed(&self, node: SocketAddr, token: &str) -> anyhow::Result<()> {
        // If the node fails to start, the process ends.
        let mut node = loop {
            match TcpStream::connect(node) {
                Ok(node) => break node,
                Err(_) => thread::sleep(Duration::from_millis(5)),
            }
        };
        node.set_nodelay(true)?;
        self.print_all(node.try_clone()?)?;
        print_message(&self.answer);
        for line in io::stdin().lines() {
            let theirs: Value = serde_json::from_str(&line?).context("expected one JSON message per line")?;
            node.write_all(format!("{}\n", self.inward(&theirs, token)).as_bytes())?;
        }
        Ok(())
    }

    fn ours(&self, name: &str) -> String {
        self.names
            .iter()
            .position(|known| known == name)
            .map_or_else(|| name.to_owned(), |at| format!("n{}", at + 1))
    }

    fn inward(&self, theirs: &Value, token: &str) -> Value {
        let ours = |name: &Value| self.ours(name.as_str().unwrap_or_default());
        let mut body = theirs["body"].clone();
        if body["type"] == PEER {
            body = body["message"].take();
        } else if let Some(topology) = theirs["body"]["topology"].as_object() {
            let renamed = |(node, near): (&String, &Value)| {
                (self.ours(node), near.as_array().into_iter().flatten().map(ours).collect::<Value>())
            };
            body["topology"] = topology.iter().map(renamed).collect();
        }
        json!({"src": ours(&theirs["src"]), "dest": self.id, "token": token, "body": body})
    }

    /// Converts a message of our node to Maelstrom's form. `None` for the pings of idle links.
    fn outward(&self, ours: &Value) -> Option<Value> {
        let src = &self.names[self.id.index()];
        let body = &ours["body"];
        match ours["dest"].as_str()?.parse::<NodeId>() {
            Ok(_) if *body == json!({"type": "ping"}) => None,
            Ok(peer) => Some(
                json!({"src": src, "dest": self.names.get(peer.index())?, "body": {"type": PEER, "message": body}}),
            ),
            Err(_) => Some(json!({"src": src, "dest": ours["dest"], "body": body})),
        }
    }

    /// Prints the lines of a connection, in a new thread.
    fn print_all(&self, connection: TcpStream) -> io::Result<()> {
        let init = self.clone();
        let lines = BufReader::new(connection).lines().map_while(Result::ok);
        let messages = lines.filter_map(move |line| init.outward(&serde_json::from_str(&line).ok()?));
        thread::Builder::new().spawn(move || messages.for_each(|message| print_message(&message))).map(drop)
    }
}
