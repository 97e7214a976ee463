//! The bridge between Ordalia nodes and real ZooKeeper servers.
//!
//! The bridge runs in the controller process. Each server has an *endpoint* at the address where a member of
//! the built-in ensemble would listen. The endpoint speaks Ordalia's protocol: it accepts `Ask` from sensors
//! and requests from clients, and sends `Response` and `Events`. Links between sensors and servers therefore go
//! through the proxies as usual, and kills and pauses affect the server rather than the bridge.
//!
//! ```text
//! sensor ──proxy──▶ endpoint n2 ─┐              ┌─▶ server n2
//!        ◀──proxy──              ├─ session ────┤      one connection, to the server
//! sensor ──proxy──▶ endpoint n3 ─┘              └─▶ server n3   that received the last request
//! ```
//!
//! - Each session maps to a ZooKeeper session with the same ID. The session and its watches follow the client
//!   from server to server (`session`, `watches`). The bridge forwards client heartbeats and
//!   sends none of its own.
//! - A numbered write is executed exactly once, using a `marker`.
//! - The bridge numbers events and retains them until they are acknowledged (`outbox`).
//! - Requests without a session use a `shared_session`.
//!
//! Not supported: long polls, simple API requests that write or wait, recipes, and non-JSON values. The
//! ZooKeeper 3.8 protocol does not include a zxid in events, so each event carries the last zxid known before
//! it arrived.

mod endpoint;
mod hub;
mod marker;
mod outbox;
mod peers;
mod request;
mod session;
mod shared_session;
mod terms;
#[cfg(test)]
mod tests;
mod watches;

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::{io, thread};

use endpoint::Endpoint;
use hub::Hub;
use ordalia_node::NodeId;
use ordalia_node::wire::peer_head;
use ordalia_runner::placement::ListenerLookup;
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
pub struct EndpointConfig {
    /// The server's node ID.
    pub node: NodeId,
    /// The address that the endpoint listens on; its port is reserved.
    pub listen: SocketAddr,
    /// The client address of the server.
    pub server: SocketAddrV4,
    /// The addresses of the sensors, for the endpoint.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// The run token, which is included in messages between the endpoint and the sensors.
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
    pub fn start(places: &[EndpointConfig], sync_reads: bool) -> io::Result<Self> {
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
fn open(places: &[EndpointConfig], sync_reads: bool) -> io::Result<Runtime> {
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
            listeners: ListenerLookup::default(),
        };
        tokio::spawn(Arc::new(endpoint).serve(listener));
    }
    drop(entered);
    Ok(runtime)
}

/// Starts a link, which reconnects by itself.
fn link(place: &EndpointConfig, peer: NodeId, address: SocketAddr) -> Arc<PeerLink> {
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
