//! The gRPC transport for running the `gateway` target as real processes, as defined in
//! `proto/gateway.proto`.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! Nodes perform no I/O, and their host only supports a line-based protocol, so each process runs a *sidecar*
//! thread that translates:
//!
//! ```text
//! client ────────────────────────── gRPC Call ──────────▶ sidecar ── lines ──▶ node
//! node ── lines ──▶ sidecar ── gRPC Link ──▶ proxy ──▶ sidecar ── lines ──▶ node
//! ```
//!
//! The proxies see an HTTP/2 stream. They can cut, delay and throttle it, but cannot drop or reorder
//! individual messages.

mod client;
mod convert;
mod link;
mod server;

#[allow(clippy::all, missing_docs, reason = "generated")]
mod proto {
    tonic::include_proto!("ordalia.gateway");
}

use std::io;
use std::net::SocketAddr;

use ordalia_algorithms::gateway::Gateway;
use ordalia_host::{HostError, HostSettings};
use ordalia_runner::target::CustomTransport;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

/// The usual port of gRPC. Each node has it on a loopback address of its own.
const PORT: u16 = 50_051;
/// The maximum size of a message between nodes, in bytes.
const LONGEST_MESSAGE: usize = 32 << 20;

/// How clients and peers reach a node.
pub const TRANSPORT: CustomTransport = CustomTransport { address: grpc_address, client: client::client };

/// The gRPC address of the node that listens on this one.
fn grpc_address(listen: SocketAddr) -> SocketAddr {
    (ordalia_runner::placement::own_address(listen), PORT).into()
}

/// Runs a node and its sidecar until the node exits. The node logs its gRPC address. Peer addresses must also
/// be gRPC addresses, or proxies for them.
///
/// # Errors
/// Fails if the node or the sidecar cannot start, or if the node fails.
pub fn run(mut settings: HostSettings) -> Result<(), HostError> {
    let started = sidecar(&mut settings).and_then(|runtime| {
        std::thread::Builder::new().spawn(move || runtime.block_on(std::future::pending::<()>()))
    });
    started.map_err(|source| HostError::SetUp { what: "gRPC", source })?;
    ordalia_host::run::<Gateway>(settings)
}

/// Sets up the tasks of the sidecar, and makes the node send to it instead of to its peers.
fn sidecar(settings: &mut HostSettings) -> io::Result<Runtime> {
    let runtime = ordalia_host::runtime()?;
    let address = grpc_address(settings.listen);
    runtime.spawn(server::serve(runtime.block_on(TcpListener::bind(address))?, settings.clone()));
    tracing::info!("gRPC at {address}");
    for peer in settings.peers.values_mut() {
        let link = link::Link { from: settings.config.id, to: *peer, token: settings.token.clone() };
        let listener = runtime.block_on(TcpListener::bind((address.ip(), 0)))?;
        *peer = listener.local_addr()?;
        runtime.spawn(link.serve(listener));
    }
    Ok(runtime)
}
