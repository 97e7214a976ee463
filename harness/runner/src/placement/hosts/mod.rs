//! Runs nodes on remote hosts, one per host, using the user's own `ssh`.
//!
//! | file | purpose |
//! |---|---|
//! | `bootstrap.rs` | copies the running binary to a new directory on the host and starts it |
//! | `agent.rs` | the remote process: a [`LocalPlacement`](super::LocalPlacement) and a filter, controlled over stdin |
//! | `protocol.rs`, `connection.rs` | the messages, and the controller's end of the connection |
//! | `mirror.rs` | streams the logs to the run directory |
//! | `upload.rs` | copies the target's files to the host |
//!
//! # Nothing outlives the controller
//! The agent holds a [`LEASE`], which every message renews. When the lease expires or its input is closed,
//! the agent kills its node and exits. Its firewall rules are removed with it, and the shell that started it
//! deletes the directory. If the agent itself is killed, the node's guard and the kernel perform the same
//! cleanup.
//!
//! # An agent is a local placement behind a pipe
//! A target describes where its nodes run as plain data (`Site`), so a dry run can print it. Everything that a fault
//! does to a supervisor or a file is a [`MachineRequest`](super::MachineRequest), which is also plain data. Fault
//! injectors therefore do not need to know whether a node is remote.
//!
//! # Losing a host aborts the run without a verdict
//! The runner polls `Placement::failure` ten times per second, so that it notices a lost host and does not blame the
//! unreachable node on the system under test.

mod agent;
mod bootstrap;
mod connection;
pub(super) mod mirror;
pub(super) mod protocol;
mod upload;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub use agent::serve as serve_agent;
use connection::Connection;
use futures_util::future::{join_all, try_join_all};
use ordalia_node::NodeId;
pub use protocol::HostDirectory;
use protocol::{Hello, Request, Welcome};
use tokio::net::TcpStream;
use tokio::time::timeout;
pub use upload::Upload;

use super::{
    Exit, LaunchSpec, MachineRequest, MachineResponse, PauseEvidence, Pipes, Placement, PlacementError,
    StartEvidence, StopEvidence,
};
use crate::network::Network;
use crate::network::filter::{Filter, FilterNetwork, Lifetime, SharedHost};
use crate::target::{BoxedFuture, Ports, TargetError};

/// How long the agent and the controller each keep running without hearing from the other.
pub const LEASE: Duration = Duration::from_secs(10);

/// The configuration for running nodes on remote hosts.
#[derive(Clone, Debug, Default)]
pub struct HostsPlan {
    /// One `ssh` destination per node, optionally followed by `=` and the IPv4 address that the node listens
    /// on. The default is the address on which the host accepts the ssh connection.
    pub hosts: Vec<String>,
    /// The first of each node's three ports, or `None` for the default.
    pub port: Option<u16>,
    /// The files that are copied to each host.
    pub uploads: Vec<Upload>,
    /// The programs and files that must exist on each host, as names in `PATH` or as absolute paths.
    pub requires: Vec<String>,
    /// The command that installs the required programs and files.
    pub install: Option<String>,
}

impl HostsPlan {
    /// Returns the first of each node's ports.
    pub(crate) fn port(&self) -> u16 {
        self.port.unwrap_or(Ports::DEFAULT)
    }
}

/// Splits an entry in [`HostsPlan::hosts`] into the `ssh` destination and the optional address.
pub(crate) fn split(host: &str) -> (&str, Option<Ipv4Addr>) {
    let address = host.rsplit_once('=').and_then(|(name, address)| Some((name, Some(address.parse().ok()?))));
    address.unwrap_or((host, None))
}

/// A [`Placement`] that runs each node on its own host. Dropping it closes the connections, which makes the agents
/// clean up.
pub(super) struct Hosts {
    hosts: BTreeMap<NodeId, Host>,
    port: u16,
}

struct Host {
    connection: Arc<Connection>,
    welcome: Welcome,
}

impl Hosts {
    /// Starts an agent on each host, and checks that the hosts can run the test.
    pub(super) async fn connect(
        plan: &HostsPlan,
        records: &BTreeMap<NodeId, PathBuf>,
    ) -> Result<Self, PlacementError> {
        let program = bootstrap::program().map_err(PlacementError::Controller)?;
        let connect = async |((&node, records), host): ((&NodeId, &PathBuf), &String)| {
            Box::pin(Host::connect(node, host, records, plan, &program)).await.map(|host| (node, host))
        };
        let connected = join_all(records.iter().zip(&plan.hosts).map(connect)).await;
        let mut hosts = Self { hosts: BTreeMap::new(), port: plan.port() };
        let mut failures = Vec::new();
        for connection in connected {
            match connection {
                Ok((node, host)) => {
                    hosts.hosts.insert(node, host);
                }
                Err(failure) => failures.push(failure),
            }
        }
        match failures.into_iter().next() {
            None => Ok(hosts),
            // The user is likely to retry immediately, so release the other hosts before returning.
            Some(failure) => {
                let _ = hosts.release().await;
                Err(failure)
            }
        }
    }

    fn connection(&self, node: NodeId) -> Result<&Connection, PlacementError> {
        self.hosts
            .get(&node)
            .map(|host| &*host.connection)
            .ok_or(PlacementError::NotRunning { node, exit: None })
    }

    fn call<T: serde::de::DeserializeOwned>(
        &self,
        node: NodeId,
        request: Request,
    ) -> BoxedFuture<'_, Result<T, PlacementError>> {
        Box::pin(async move { self.connection(node)?.call(request).await })
    }
}

impl Host {
    async fn connect(
        node: NodeId,
        host: &str,
        records: &Path,
        plan: &HostsPlan,
        program: &[u8],
    ) -> Result<Self, PlacementError> {
        let (destination, address) = split(host);
        let connection = Arc::new(Connection::open(node, destination, records, program).await?);
        let prepared = async {
            let welcome = connection.call(Request::Hello(Hello { node, address, port: plan.port() })).await?;
            check_reachable(&connection, &welcome, plan.port()).await?;
            upload::send(&connection, &plan.uploads).await?;
            check_installed(&connection, plan).await.map(|()| welcome)
        };
        match prepared.await {
            Ok(welcome) => Ok(Self { connection, welcome }),
            Err(error) => {
                // A failed cleanup must not hide the original error.
                let _ = connection.close().await;
                Err(error)
            }
        }
    }
}

/// Checks that clients, which run on this machine, can reach the node's port. Without this check, a firewall would look
/// like a node that never starts. The agent must confirm that it received the connection, because a different machine
/// with the same address could have accepted it.
async fn check_reachable(
    connection: &Connection,
    welcome: &Welcome,
    port: u16,
) -> Result<(), PlacementError> {
    let address = SocketAddr::from((welcome.address, port));
    let _open = timeout(LEASE / 2, TcpStream::connect(address)).await;
    match connection.call(Request::Reached).await? {
        true => Ok(()),
        false => Err(connection.unusable(TargetError::Unavailable(format!(
            "clients on this machine cannot reach it at {address}; open that port, run Ordalia on the \
             hosts' network, or specify a different address with HOST=ADDRESS"
        )))),
    }
}

async fn check_installed(connection: &Connection, plan: &HostsPlan) -> Result<(), PlacementError> {
    for name in &plan.requires {
        if connection.call::<MachineResponse>(Request::Order(MachineRequest::Find(name.into()))).await?
            == MachineResponse::Done
        {
            let remedy = plan.install.as_ref().map(|command| format!("; install it there with: {command}"));
            return Err(connection.unusable(TargetError::NotInstalled(format!(
                "cannot find {name}{}",
                remedy.unwrap_or_default()
            ))));
        }
    }
    Ok(())
}

impl Placement for Hosts {
    fn reserve_address(&mut self, node: NodeId, _: Ports, _: usize) -> io::Result<SocketAddr> {
        let host = self.hosts.get(&node).ok_or_else(|| io::Error::other(format!("{node} has no host")))?;
        Ok((host.welcome.address, self.port).into())
    }

    fn host_directory(&self, node: NodeId) -> Option<HostDirectory> {
        Some(self.hosts.get(&node)?.welcome.directory.clone())
    }

    fn network(&self, for_peers: &BTreeMap<NodeId, SocketAddr>, seed: u64) -> Option<Arc<dyn Network>> {
        let nodes = self.hosts.iter().filter_map(|(node, Host { connection, welcome })| {
            Some((*node, connection.place(), SocketAddrV4::new(welcome.address, for_peers.get(node)?.port())))
        });
        let shared = |(node, host): (&NodeId, &Host)| {
            (
                *node,
                SharedHost { ancestor: host.welcome.pid, reserved: self.port..=self.port.saturating_add(2) },
            )
        };
        let hosts = self.hosts.iter().map(shared).collect();
        let agents = BTreeMap::from_iter(
            self.hosts.iter().map(|(node, host)| (*node, Arc::downgrade(&host.connection))),
        );
        let start =
            move |node| Ok(Box::new(agents.get(&node).cloned().unwrap_or_default()) as Box<dyn Filter>);
        Some(Arc::new(FilterNetwork::new(nodes, hosts, seed, Lifetime::Run, Box::new(start))))
    }

    fn start<'a>(
        &'a self,
        node: NodeId,
        spec: &'a LaunchSpec,
    ) -> BoxedFuture<'a, Result<(StartEvidence, Option<Pipes>), PlacementError>> {
        Box::pin(async move {
            let started = self.call(node, Request::Start(spec.clone())).await?;
            // Fetch the restart marker now, so that a search of the log cannot mistake the previous incarnation's
            // output for this one's.
            self.connection(node)?.catch_up().await?;
            Ok((started, None))
        })
    }

    fn exec(
        &self,
        node: NodeId,
        command: LaunchSpec,
    ) -> BoxedFuture<'_, Result<(Exit, String), PlacementError>> {
        self.call(node, Request::Exec(command))
    }

    fn kill(&self, node: NodeId) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        self.call(node, Request::Kill)
    }

    fn stop(&self, node: NodeId, grace: Duration) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        self.call(node, Request::Stop(grace))
    }

    fn pause(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        self.call(node, Request::Pause)
    }

    fn resume(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        self.call(node, Request::Resume)
    }

    fn stop_all(&self, grace: Duration) -> BoxedFuture<'_, Result<Vec<StopEvidence>, PlacementError>> {
        Box::pin(async move {
            let results = join_all(self.hosts.keys().map(|node| self.stop(*node, grace))).await;
            try_join_all(self.hosts.values().map(|host| host.connection.catch_up())).await?;
            results
                .into_iter()
                .filter(|result| !matches!(result, Err(PlacementError::NotRunning { .. })))
                .collect()
        })
    }

    fn release(&self) -> BoxedFuture<'_, Result<(), PlacementError>> {
        Box::pin(async {
            join_all(self.hosts.values().map(|host| host.connection.close())).await.into_iter().collect()
        })
    }

    fn failure(&self) -> Option<PlacementError> {
        self.hosts.values().find_map(|host| host.connection.failure())
    }

    fn pid(&self, node: NodeId) -> Option<i32> {
        self.connection(node).ok()?.process().pid
    }

    fn try_exit(&self, node: NodeId) -> Option<Exit> {
        self.connection(node).ok()?.process().exit
    }

    fn has_running_listener(&self, node: NodeId, address: SocketAddr) -> BoxedFuture<'_, bool> {
        Box::pin(async move { self.call(node, Request::Listens(address)).await.unwrap_or(false) })
    }

    fn send_request(
        &self,
        node: NodeId,
        request: MachineRequest,
    ) -> BoxedFuture<'_, io::Result<MachineResponse>> {
        Box::pin(async move { self.call(node, Request::Order(request)).await.map_err(io::Error::other) })
    }

    fn fetch<'a>(&'a self, node: NodeId, file: &'a Path) -> BoxedFuture<'a, io::Result<PathBuf>> {
        Box::pin(async move {
            let Host { connection, welcome } = self.hosts.get(&node).ok_or(io::ErrorKind::NotFound)?;
            // If the host is lost, a partial copy is better than nothing.
            let _ = connection.catch_up().await;
            Ok(connection.copy_of(file.strip_prefix(welcome.directory.node()).ok()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_entry_may_include_an_address() {
        assert_eq!(split("me@db1=10.0.0.7"), ("me@db1", Some(Ipv4Addr::new(10, 0, 0, 7))));
        assert_eq!(split("db1"), ("db1", None));
    }
}
