//! A sharded, durable, strictly serializable store with switchable bugs.
//!
//! Every shard has one owner and no replicas, so its keys are unavailable while the owner is down.

mod bugs;
mod cache;
mod client;
mod http;
mod json;
mod migration;
mod participant;
mod router;
mod rpc;
mod state;
mod wal;

use std::net::{TcpListener, TcpStream};
use std::sync::{Condvar, Mutex, MutexGuard};
use std::time::Duration;
use std::{env, io, process, thread};

/// One server. Its threads share this structure, and each module adds the methods for its role.
pub struct Node {
    /// The index of this node, from 0.
    id: usize,
    state: Mutex<state::State>,
    /// Notified when a key is unlocked or a shard stops draining.
    unlocked: Condvar,
    peers: rpc::Peers,
    cache: cache::Cache,
}

impl Node {
    fn state(&self) -> MutexGuard<'_, state::State> {
        self.state.lock().unwrap()
    }
}

fn main() {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["client", address] => client::run(address),
        ["serve", index, client, listen, peers, data, bug] => {
            bugs::select(bug);
            serve(index.parse().expect("a node index"), client, listen, peers, data);
        }
        _ => {
            eprintln!("usage: shardkv serve INDEX CLIENT LISTEN PEERS DATA BUG | shardkv client ADDRESS");
            process::exit(2);
        }
    }
}

fn serve(id: usize, client: &str, listen: &str, peers: &str, data: &str) {
    let peers = rpc::Peers::parse(peers);
    let state = state::State::recover(id, peers.cluster_size(), data.as_ref());
    if state.boot > 1 {
        // Leases are not logged, so wait until those of the previous process have expired.
        thread::sleep(cache::LEASE);
    }
    let node: &Node = Box::leak(Box::new(Node {
        id,
        state: Mutex::new(state),
        unlocked: Condvar::new(),
        peers,
        cache: cache::Cache::default(),
    }));
    accept(node, listen, rpc::serve);
    accept(node, client, http::serve);
    eprintln!("INFO listening on {client}");
    thread::spawn(|| repeat(node, Node::resolve_in_doubt));
    thread::spawn(|| repeat(node, Node::resend_decisions));
    repeat(node, Node::resume_handoffs);
}

/// Listens in the background, and serves each connection on a thread of its own.
fn accept(node: &'static Node, address: &str, handler: fn(&Node, TcpStream) -> io::Result<()>) {
    let listener = TcpListener::bind(address).expect("a free address");
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            thread::spawn(move || stream.set_nodelay(true).and_then(|()| handler(node, stream)));
        }
    });
}

/// Runs a background task ten times a second.
fn repeat(node: &Node, task: fn(&Node)) {
    loop {
        thread::sleep(Duration::from_millis(100));
        task(node);
    }
}
