//! gRPC for the real processes of the target `gateway`, with the interfaces of `proto/gateway.proto`.
//!
//! A node does no I/O, and the proxies that inject faults understand only lines. So each process has a *sidecar* thread
//! that translates:
//!
//! ```text
//! client ──────────────────── gRPC Call ──▶ sidecar ── lines ──────────▶ node
//! node ── lines ──▶ sidecar ── gRPC Link ──▶ sidecar ── lines ▶ proxy ─▶ node
//! ```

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

pub use client::client;
use ordalia_algorithms::gateway::Gateway;
use ordalia_host::{HostError, HostSettings};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

/// The usual port of gRPC. Each node has it on a loopback address of its own.
const PORT: u16 = 50_051;
/// The most bytes of a message between nodes.
const LONGEST_MESSAGE: usize = 32 << 20;

/// The gRPC address of the node that listens on this one.
fn grpc_address(listen: SocketAddr) -> SocketAddr {
    (ordalia_runner::placement::own_address(listen), PORT).into()
}

/// Runs a node with its sidecar, until the node ends. Its log has the gRPC address.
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
    let listed = std::env::var(HostSettings::ADDRESSES).unwrap_or_default();
    for (peer, via) in &mut settings.peers {
        // Nodes that were started without a controller have no proxies.
        let listen = listed.split(',').nth(peer.index()).and_then(|text| text.parse().ok()).unwrap_or(*via);
        let link = link::Link {
            from: settings.config.id,
            to: grpc_address(listen),
            via: *via,
            token: settings.token.clone(),
        };
        let listener = runtime.block_on(TcpListener::bind((address.ip(), 0)))?;
        *via = listener.local_addr()?;
        runtime.spawn(link.serve(listener));
    }
    Ok(runtime)
}
