//! The network of a node: a listening socket for peers and clients, and one outgoing connection to each peer.
//!
//! Each connection and the core has its own task. All tasks share one thread, so shared state needs no lock. Outgoing
//! lines are collected in the [`outbox`] of the connection, and one system call writes all of them. The core flushes
//! the outboxes before it writes to the disk.
//!
//! # Each connection has one direction
//! A node sends on the connections that it opened, and receives on those that it accepted. So a rule for the link n1→n2
//! affects exactly the messages from n1 to n2. An idle link has a ping every 200 ms, so a counter that does not change proves
//! the cut. Each message has the token of the run, which the controller gives to its nodes, so no other process can speak as
//! a node.

mod connection;
pub(crate) mod handles;
mod inbound;
pub(crate) mod lines;
mod link;
mod outbox;
mod router;

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use link::Link;
use ordalia_node::process::Program;
use ordalia_node::{NodeConfig, NodeId};
use router::Router;

use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use tokio::task::{LocalSet, spawn_local};

use crate::clock::Clock;
use crate::driver::{Inbound, NodeLoop, Outbound};
use crate::http::HttpClient;
use crate::inbox::Inbox;
use crate::node_events::NodeEventLog;
use crate::storage::Disk;
use crate::{HostError, HostSettings};

/// The pause after an error in accepting a connection, such as too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The maximum number of inputs that wait for the core. Beyond it messages are dropped and requests are refused.
const INBOX: usize = 16 * 1024;

/// The parts that [`serve`] needs.
pub(crate) struct Network {
    runtime: Runtime,
    listener: StdListener,
    config: NodeConfig,
    peers: BTreeMap<NodeId, SocketAddr>,
    events: Option<PathBuf>,
    token: String,
    seed: u64,
}

impl Network {
    pub(crate) fn new(settings: HostSettings, listener: StdListener, runtime: Runtime) -> Self {
        let HostSettings { config, peers, events, token, seed, .. } = settings;
        Self { runtime, listener, config, peers, events, token, seed }
    }
}

/// Runs the node until it fails or `stop` is dropped, then closes all connections.
pub(crate) fn serve<D: Disk + 'static>(
    program: &'static dyn Program,
    network: Network,
    disk: D,
    stop: oneshot::Receiver<()>,
) -> Result<(), HostError> {
    let Network { runtime, listener, config, peers, events, token, seed } = network;
    let events = NodeEventLog::new(config.id, events);
    let neighbours = (program.topology().neighbours)(&config);
    let local = LocalSet::new();
    local.block_on(&runtime, async move {
        let listener =
            TcpListener::from_std(listener).map_err(|source| HostError::SetUp { what: "network", source })?;
        let is_linked = |peer: &NodeId| *peer != config.id && neighbours.contains(peer);
        let links = peers.into_iter().filter(|(peer, _)| is_linked(peer)).map(|(peer, address)| {
            let link = Rc::new(Link::new(config.id, peer, address, &token, seed));
            spawn_local(link::keep(link.clone()));
            (peer, link)
        });
        let router = Rc::new(Router::new(program, &config, links.collect(), Inbox::new(INBOX), token));
        let accepting = router.clone();
        spawn_local(async move { accept(&listener, &accepting).await });
        let node = config.id;
        // The core is a separate task, so that it runs after all sockets that are ready, and its panics are caught.
        let core = spawn_local(core(program, config, seed, disk, router, events));
        tokio::select! {
            ended = core => ended.unwrap_or(Err(HostError::Panicked { node })),
            _ = stop => Ok(()),
        }
    })
}

/// Runs the core.
async fn core<D: Disk>(
    program: &'static dyn Program,
    config: NodeConfig,
    seed: u64,
    disk: D,
    router: Rc<Router>,
    mut events: NodeEventLog,
) -> Result<(), HostError> {
    let http_client = HttpClient::default();
    let outlet = |mut batch: Vec<Outbound>| {
        // Events are recorded before the effects that follow them become visible.
        events.write(&mut batch)?;
        for outbound in batch {
            match outbound {
                Outbound::HttpCall { call, url, body, timeout } => {
                    let http_client = http_client.clone();
                    let router = Rc::clone(&router);
                    spawn_local(async move {
                        let outcome = http_client.post(&url, &body, timeout).await;
                        router.inbox().push_own(Inbound::HttpReply { call, outcome });
                    });
                }
                outbound => router.dispatch(outbound),
            }
        }
        router.flush();
        Ok(())
    };
    match NodeLoop::start(program, &config, seed, disk, Clock::start(), outlet)?.run(router.inbox()).await? {}
}

async fn accept(listener: &TcpListener, router: &Rc<Router>) {
    loop {
        match listener.accept().await {
            Ok((stream, remote)) => {
                set_nodelay(&stream);
                spawn_local(connection::serve(stream, remote, router.clone()));
            }
            Err(error) => {
                tracing::warn!(%error, "a connection could not be accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Sets `TCP_NODELAY`. An error is no problem: the connection is only slower.
fn set_nodelay(stream: &TcpStream) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "TCP_NODELAY could not be set");
    }
}
