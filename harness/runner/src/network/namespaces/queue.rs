//! Delays, reorders and duplicates packets in the router, or in the filter of a node. `tc netem` would need a module that many kernels lack.
//!
//! Only packets of links with such a fault come here. All others stay in the kernel.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use nix::libc;
use ordalia_nemesis::{Link, LinkState};
use ordalia_node::NodeId;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::sleep_until;

use super::nfqueue::Queue;
use super::shaper::{Action, Shaped, Shaper};
use crate::lock;

/// The queue of the network namespace in which this thread is. Dropping it closes the queue, and packets pass again.
#[derive(Debug)]
pub(crate) struct PacketQueue {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct Shared {
    shaper: Mutex<Shaper>,
    nodes: BTreeMap<Ipv4Addr, NodeId>,
    changed: Notify,
    /// Why the task has ended.
    failure: OnceLock<String>,
}

impl PacketQueue {
    /// Opens the queue, and serves it in the current runtime. A rule must send the marked packets to it.
    pub(crate) fn open(seed: u64, addresses: &BTreeMap<NodeId, Ipv4Addr>) -> io::Result<Self> {
        let nodes = addresses.iter().map(|(node, address)| (*address, *node)).collect();
        let queue = Queue::open().map_err(refused)?;
        let copies = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::from(libc::IPPROTO_RAW)))?;
        copies.set_nonblocking(true)?;
        let shaper = Mutex::new(Shaper::new(seed));
        let changed = Notify::new();
        let failure = OnceLock::new();
        let shared = Arc::new(Shared { shaper, nodes, changed, failure });
        let of_task = Arc::clone(&shared);
        let task = tokio::spawn(async move {
            let Err(error) = of_task.serve(&queue, &copies).await;
            of_task.failure.get_or_init(|| format!("the packet queue has failed: {error}"));
        });
        Ok(Self { shared, task })
    }

    /// Changes the faults of a link.
    pub(crate) fn set(&self, link: Link, state: LinkState) {
        lock(&self.shared.shaper).set(link, state, Instant::now());
        self.shared.changed.notify_one();
    }

    /// The packets of a link that were affected so far. Fails if the queue does not work any more.
    pub(crate) fn shaped(&self, link: Link) -> io::Result<Shaped> {
        let shaped = lock(&self.shared.shaper).shaped(link);
        self.shared.failure.get().map_or(Ok(shaped), |why| Err(io::Error::other(why.clone())))
    }
}

impl Drop for PacketQueue {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Shared {
    async fn serve(&self, queue: &Queue, copies: &Socket) -> io::Result<std::convert::Infallible> {
        let mut buffer = vec![0; 1 << 17];
        loop {
            let next_time = self.act(queue, copies)?;
            tokio::select! {
                packet = queue.receive(&mut buffer) => {
                    let packet = packet?;
                    match self.link(&packet.bytes) {
                        Some(link) => lock(&self.shaper).offer(link, packet, Instant::now()),
                        None => queue.decide(packet.id, true)?,
                    }
                }
                () = sleep_until(next_time.unwrap_or_else(Instant::now).into()), if next_time.is_some() => {}
                () = self.changed.notified() => {}
            }
        }
    }

    /// The link of an IPv4 packet, by the addresses in its header.
    fn link(&self, packet: &[u8]) -> Option<Link> {
        let node = |offset| self.nodes.get(&address_at(packet, offset)?).copied();
        Some(Link { from: node(12)?, to: node(16)? })
    }

    /// Does all that is due, and returns the time of the next action.
    fn act(&self, queue: &Queue, copies: &Socket) -> io::Result<Option<Instant>> {
        let mut shaper = lock(&self.shaper);
        while let Some(action) = shaper.take_due(Instant::now()) {
            match action {
                Action::Pass(id) => queue.decide(id, true)?,
                Action::Drop(id) => queue.decide(id, false)?,
                Action::Copy(bytes) => {
                    let receiver =
                        SocketAddr::from((address_at(&bytes, 16).unwrap_or(Ipv4Addr::UNSPECIFIED), 0));
                    match copies.send_to(&bytes, &receiver.into()) {
                        // A full link may lose a copy.
                        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                        sent => drop(sent?),
                    }
                }
            }
        }
        Ok(shaper.next_time())
    }
}

fn address_at(packet: &[u8], offset: usize) -> Option<Ipv4Addr> {
    packet.get(offset..)?.first_chunk::<4>().copied().map(Ipv4Addr::from)
}

/// Adds the remedy to an error of the kernel about the queue.
pub(super) fn refused(error: impl Display) -> io::Error {
    let remedy = "the kernel may need: sudo modprobe -a nfnetlink_queue xt_NFQUEUE nft_compat";
    io::Error::other(format!("packets cannot be delayed here: {error}; {remedy}"))
}
