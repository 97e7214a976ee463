//! The bridge between this project's nodes and real ZooKeeper servers.
//!
//! It runs in the process of the controller. Each server has an *endpoint* at the address where a member of our own
//! ensemble would listen. The endpoint accepts `Ask` from the sensors and requests from clients, and sends `Answer`
//! and `Events`, with our own protocol. So the links between sensors and servers go through the proxies as usual, and
//! kills and pauses affect the server, not the bridge.
//!
//! ```text
//! sensor ──proxy──▶ endpoint n2 ─┐              ┌─▶ server n2
//!        ◀──proxy──              ├─ session ────┤      one connection, to the server
//! sensor ──proxy──▶ endpoint n3 ─┘              └─▶ server n3   that got the last request
//! ```
//!
//! - A session is a session of ZooKeeper with the same number. It moves with its client from server to server, with
//!   its watches (`session`, `zk_session`, `watches`). The bridge forwards the heartbeats of clients, and sends
//!   none of its own.
//! - A numbered write is carried out exactly once, with a `marker`.
//! - The bridge numbers the events, and keeps them until they are acknowledged (`outbox`).
//! - Requests without a session use a `shared_session`.
//!
//! Not supported: long polls, the simple forms that write or wait, recipes, and values that are not JSON. The protocol
//! of 3.8 does not send the number of the transaction with an event, so events have the last number that was known
//! before.

mod endpoint;
mod hub;
mod marker;
mod outbox;
mod peers;
mod protocol;
mod request;
mod session;
mod shared_session;
mod terms;
#[cfg(test)]
mod tests;
mod watches;
mod zk_session;

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::{io, thread};

use endpoint::Endpoint;
use hub::Hub;
use ordalia_node::NodeId;
use ordalia_node::wire::peer_head;
use ordalia_runner::placement::Listeners;
use peers::PeerLink;
use shared_session::SharedSession;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{mpsc, oneshot};

/// The number of connections that may wait to be accepted.
const BACKLOG: i32 = 256;

/// The addresses of a server and its endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndpointPlace {
    /// The node of the server.
    pub node: NodeId,
    /// The address that the endpoint listens on; its port is reserved.
    pub listen: SocketAddr,
    /// The client address of the server.
    pub server: SocketAddrV4,
    /// The addresses of the sensors, for the endpoint.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// The token of the run, for the messages between the endpoint and the sensors.
    pub token: String,
}

/// A running bridge. Dropping it closes all endpoints and connections.
#[derive(Debug)]
pub struct Bridge {
    _running: oneshot::Sender<()>,
}

impl Bridge {
    /// Starts the endpoints. The servers may be started later.
    ///
    /// # Errors
    /// Fails if an address cannot be listened on, or if no thread can be started.
    pub fn start(places: &[EndpointPlace], sync_reads: bool) -> io::Result<Self> {
        let places = places.to_vec();
        let (running, stopped) = oneshot::channel();
        let (report, started) = std::sync::mpsc::channel();
        // The runtime never leaves its thread, because it must not be dropped within another runtime. Tokio's own
        // threads would panic if they could not be started.
        let body = move || match open(&places, sync_reads) {
            Ok(runtime) => {
                let _ = report.send(Ok(()));
                let _ = runtime.block_on(stopped);
            }
            Err(error) => drop(report.send(Err(error))),
        };
        thread::Builder::new().name("bridge".to_owned()).spawn(body)?;
        started.recv().map_err(io::Error::other)??;
        Ok(Self { _running: running })
    }
}

/// Starts the endpoints in a new runtime.
fn open(places: &[EndpointPlace], sync_reads: bool) -> io::Result<Runtime> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let entered = runtime.enter();
    let mut shared = BTreeMap::new();
    for place in places {
        let (requests, waiting) = mpsc::channel(hub::WAITING);
        tokio::spawn(SharedSession::new(place.server, sync_reads).run(waiting));
        shared.insert(place.node, requests);
    }
    let servers = places.iter().map(|place| (place.node, place.server)).collect();
    let hub = Arc::new(Hub::new(servers, sync_reads, shared));
    for place in places {
        let listener = TcpListener::from_std(listen(place.listen)?)?;
        let peers = place.peers.iter().map(|(peer, address)| (*peer, link(place, *peer, *address)));
        let endpoint = Endpoint {
            me: place.node,
            server: place.server,
            peers: peers.collect(),
            token: place.token.clone(),
            hub: Arc::clone(&hub),
            listeners: Listeners::default(),
        };
        tokio::spawn(Arc::new(endpoint).serve(listener));
    }
    drop(entered);
    Ok(runtime)
}

/// Starts a link, which reconnects by itself.
fn link(place: &EndpointPlace, peer: NodeId, address: SocketAddr) -> Arc<PeerLink> {
    let (link, waiting) = PeerLink::new(peer_head(place.node, peer, &place.token));
    let link = Arc::new(link);
    let kept = Arc::clone(&link);
    tokio::spawn(async move { kept.keep(address, waiting).await });
    link
}

fn listen(address: SocketAddr) -> io::Result<std::net::TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_reuse_address(true)?;
    // The socket that reserves the port is bound to it too.
    socket.set_reuse_port(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}
