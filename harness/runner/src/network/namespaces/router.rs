//! Creates a cluster's network namespaces and the router that connects them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::{Ipv4Addr, UdpSocket};
use std::os::fd::{AsFd, AsRawFd};
use std::path::PathBuf;
use std::{io, thread};

use nix::poll::{PollFd, PollFlags, poll};
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{Pid, gettid};
use ordalia_node::NodeId;
use ordalia_supervisor::clock::TEST_NETWORK;
use tokio::task::spawn_blocking;

use crate::network::namespaces::rules::{self, PacketCounters, Path, Rule};
use crate::network::namespaces::tools::run;

/// How long to wait for a test packet to arrive.
const TEST_TIMEOUT_MS: u8 = 100;

/// Returns a node's IP address. Up to 255 nodes are supported.
pub fn address(node: NodeId) -> Ipv4Addr {
    Ipv4Addr::new(TEST_NETWORK[0], TEST_NETWORK[1], node.number() as u8, 2)
}

pub(in crate::network) fn router_address(node: NodeId) -> Ipv4Addr {
    Ipv4Addr::new(TEST_NETWORK[0], TEST_NETWORK[1], node.number() as u8, 1)
}

/// The router that connects a cluster's network namespaces. Use it only on the thread that created it.
#[derive(Debug)]
pub struct Router {
    hosts: BTreeMap<NodeId, Host>,
}

#[derive(Debug)]
struct Host {
    namespace: File,
    /// A socket in the namespace, used to send and receive test packets.
    socket: UdpSocket,
}

impl Router {
    /// Creates the network and **permanently** moves the calling thread into it, along with any threads and
    /// processes that it starts later.
    ///
    /// # Errors
    /// Fails if [`acquire`](crate::network::namespaces::acquire) has not succeeded or the kernel lacks a
    /// required feature.
    pub fn enter(nodes: &[NodeId]) -> io::Result<Self> {
        unshare(CloneFlags::CLONE_NEWNET)?;
        fs::write("/proc/sys/net/ipv4/ip_forward", "1")?;
        let router = gettid();
        let mut hosts = BTreeMap::new();
        let mut commands = "link set lo up\n".to_owned();
        for &node in nodes {
            let host = thread::Builder::new().spawn(move || Host::enter(node, router))?.join();
            hosts.insert(node, host.map_err(|_| io::Error::other("a thread panicked"))??);
            commands +=
                &format!("address add {}/24 dev {node}\nlink set dev {node} up\n", router_address(node));
        }
        run("ip", &["-batch", "-"], &commands)?;
        run("nft", &["-f", "-"], &rules::table(nodes))?;
        Ok(Self { hosts })
    }

    /// Returns a path to the network namespace that a node must run in. The path is valid only in this
    /// process.
    pub fn namespace(&self, node: NodeId) -> Option<PathBuf> {
        self.hosts.get(&node).map(|host| format!("/proc/self/fd/{}", host.namespace.as_raw_fd()).into())
    }

    /// Atomically replaces the rules for the given paths.
    ///
    /// # Errors
    /// Fails if nft rejects the rules.
    pub async fn set(&self, rules: &[(Path, Rule)]) -> io::Result<()> {
        let script: String = rules.iter().map(|(path, rule)| rule.script(*path)).collect();
        spawn_blocking(move || run("nft", &["-f", "-"], &script)).await?.map(drop)
    }

    /// Returns the packet counters for the given paths.
    ///
    /// # Errors
    /// Fails if nft does not list a path's counters.
    pub async fn packets(&self, paths: &[Path]) -> io::Result<Vec<PacketCounters>> {
        let listing = spawn_blocking(|| run("nft", &[PacketCounters::LISTING], "")).await??;
        paths.iter().map(|path| PacketCounters::new(*path, &listing)).collect()
    }

    /// Destroys a node's closed TCP sockets that would otherwise keep retransmitting their FIN. Has no effect on
    /// kernels without `CONFIG_INET_DIAG_DESTROY`.
    pub(super) async fn destroy_orphans(&self, node: NodeId) -> io::Result<()> {
        let Some(host) = self.hosts.get(&node) else { return Ok(()) };
        let namespace = host.namespace.try_clone()?;
        // Use a dedicated thread, because `setns` would leave a pooled thread in the node's namespace.
        let thread = thread::Builder::new().spawn(move || {
            setns(namespace, CloneFlags::CLONE_NEWNET)?;
            let arguments = "--kill --tcp --numeric state fin-wait-1 state last-ack state closing";
            run("ss", &Vec::from_iter(arguments.split(' ')), "").map(drop)
        })?;
        spawn_blocking(|| thread.join()).await?.map_err(|_| io::Error::other("a thread panicked"))?
    }

    /// Returns whether a test packet from one node reaches another. Blocks for 100 ms if it does not.
    pub fn passes(&self, from: NodeId, to: NodeId) -> bool {
        let Some((from, to)) = self.hosts.get(&from).zip(self.hosts.get(&to)) else { return false };
        let sent = to.socket.local_addr().and_then(|to| from.socket.send_to(&[0], to));
        let mut readable = [PollFd::new(to.socket.as_fd(), PollFlags::POLLIN)];
        sent.and_then(|_| Ok(poll(&mut readable, TEST_TIMEOUT_MS)?))
            .and_then(|_| to.socket.recv_from(&mut [0]))
            .is_ok_and(|(_, sender)| from.socket.local_addr().ok() == Some(sender))
    }
}

impl Host {
    /// Moves this thread into a new namespace, and connects it to the `router` thread's namespace with a veth pair.
    fn enter(node: NodeId, router: Pid) -> io::Result<Self> {
        unshare(CloneFlags::CLONE_NEWNET)?;
        let commands = [
            "link set lo up".to_owned(),
            format!("link add name eth0 type veth peer name {node} netns {router}"),
            format!("address add {}/24 dev eth0", address(node)),
            "link set eth0 up".to_owned(),
            format!("route add default via {}\n", router_address(node)),
        ];
        run("ip", &["-batch", "-"], &commands.join("\n"))?;
        let socket = UdpSocket::bind((address(node), 0))?;
        // On a compressed clock, a socket timeout would slow down this descriptor number in every node.
        socket.set_nonblocking(true)?;
        Ok(Self { namespace: File::open("/proc/thread-self/ns/net")?, socket })
    }
}
