//! Delays, holds, reorders and duplicates packets in user space, for the router or a node's filter. We avoid `tc netem`
//! because it requires a module that many kernels lack.
//!
//! Only links that need it are routed through this queue. All other packets stay in the kernel.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use nix::libc;
use ordalia_nemesis::{CutMode, Link, LinkState, PacketAction, ShaperPacket, ShaperStats, TrafficShaper};
use ordalia_node::NodeId;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinHandle;
use tokio::time::sleep_until;

use super::hold::Hold;
use super::nfqueue::{Packet, Queue};
use super::segment;
use crate::lock;
use crate::network::Traffic;

/// The packet queue for one network namespace. Dropping it closes the queue, after which packets bypass it.
#[derive(Debug)]
pub(crate) struct PacketQueue {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct Shared {
    shapers: Mutex<BTreeMap<Link, TrafficShaper<Packet>>>,
    /// The packets that cuts are holding back, per link. Packets pass through the link's shaper before they get here.
    holds: Mutex<BTreeMap<Link, Hold>>,
    /// Receives an event for each packet that carries data.
    watcher: Mutex<Option<mpsc::UnboundedSender<Traffic>>>,
    seed: u64,
    /// The time origin for shapers and holds.
    opened: Instant,
    nodes: BTreeMap<Ipv4Addr, NodeId>,
    changed: Notify,
    /// Set if the background task has failed.
    failure: OnceLock<String>,
}

impl PacketQueue {
    /// Opens the queue in this thread's network namespace and serves it on the current runtime. The caller must install
    /// a rule that sends marked packets to it.
    pub(crate) fn open(seed: u64, addresses: &BTreeMap<NodeId, Ipv4Addr>) -> io::Result<Self> {
        let nodes = addresses.iter().map(|(node, address)| (*address, *node)).collect();
        let queue = Queue::open().map_err(queue_error)?;
        let copies = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::from(libc::IPPROTO_RAW)))?;
        copies.set_nonblocking(true)?;
        let shared = Arc::new(Shared {
            shapers: Mutex::default(),
            holds: Mutex::default(),
            watcher: Mutex::default(),
            seed,
            opened: Instant::now(),
            nodes,
            changed: Notify::new(),
            failure: OnceLock::new(),
        });
        let task_shared = Arc::clone(&shared);
        let task = tokio::spawn(async move {
            let Err(error) = task_shared.serve(&queue, &copies).await;
            task_shared.failure.get_or_init(|| format!("the packet queue has failed: {error}"));
        });
        Ok(Self { shared, task })
    }

    /// Sets a link's shaping parameters.
    pub(crate) fn set(&self, link: Link, state: LinkState) {
        self.shared.with_shaper(link, |shaper, now| shaper.set(state, now));
        self.shared.changed.notify_one();
    }

    /// Starts holding a link's packets in the given mode, or stops if `mode` is `None`.
    pub(crate) fn hold(&self, link: Link, mode: Option<CutMode>) {
        lock(&self.shared.holds).entry(link).or_default().set(mode, self.shared.opened.elapsed());
        self.shared.changed.notify_one();
    }

    pub(crate) fn is_holding(&self, link: Link) -> bool {
        lock(&self.shared.holds).get(&link).is_some_and(Hold::is_holding)
    }

    /// Returns the total number of packets held on a link, or an error if the queue has failed.
    pub(crate) fn held(&self, link: Link) -> io::Result<u64> {
        self.check()?;
        Ok(lock(&self.shared.holds).get(&link).map_or(0, |hold| hold.count))
    }

    /// Subscribes to events for queued packets that carry data, in place of any earlier subscriber.
    pub(crate) fn watch_traffic(&self) -> mpsc::UnboundedReceiver<Traffic> {
        let (sender, receiver) = mpsc::unbounded_channel();
        *lock(&self.shared.watcher) = Some(sender);
        receiver
    }

    /// Returns a link's cumulative shaper statistics, or an error if the queue has failed.
    pub(crate) fn shaped(&self, link: Link) -> io::Result<ShaperStats> {
        self.check()?;
        Ok(self.shared.with_shaper(link, |shaper, _| shaper.shaped()))
    }

    fn check(&self) -> io::Result<()> {
        self.shared.failure.get().map_or(Ok(()), |why| Err(io::Error::other(why.clone())))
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
            let next_time = self.run_due_actions(queue, copies)?;
            tokio::select! {
                packet = queue.receive(&mut buffer) => {
                    let packet = packet?;
                    match self.link(&packet.bytes) {
                        Some(link) => {
                            self.report(&packet, Traffic::Sent(link.from));
                            self.with_shaper(link, |shaper, now| shaper.offer(packet, now));
                        }
                        None => queue.set_verdict(packet.id, true)?,
                    }
                }
                () = sleep_until(next_time.unwrap_or_else(Instant::now).into()), if next_time.is_some() => {}
                () = self.changed.notified() => {}
            }
        }
    }

    /// Identifies an IPv4 packet's link from its source and destination addresses.
    fn link(&self, packet: &[u8]) -> Option<Link> {
        let node = |offset| self.nodes.get(&address_at(packet, offset)?).copied();
        Some(Link { from: node(12)?, to: node(16)? })
    }

    /// Calls `work` with the link's shaper and the current time.
    fn with_shaper<T>(&self, link: Link, work: impl FnOnce(&mut TrafficShaper<Packet>, Duration) -> T) -> T {
        let number = u64::from(link.from.number()) << 16 | u64::from(link.to.number());
        let mut shapers = lock(&self.shapers);
        let shaper = shapers.entry(link).or_insert_with(|| TrafficShaper::new(self.seed, number));
        work(shaper, self.opened.elapsed())
    }

    /// Executes all actions that are due, and returns when the next one is due.
    fn run_due_actions(&self, queue: &Queue, copies: &Socket) -> io::Result<Option<Instant>> {
        let now = self.opened.elapsed();
        let mut holds = lock(&self.holds);
        let mut times = Vec::new();
        for (link, shaper) in lock(&self.shapers).iter_mut() {
            let hold = holds.entry(*link).or_default();
            while let Some(action) = shaper.take_due(now) {
                hold.offer(action);
            }
            for action in hold.take_due(now) {
                match action {
                    PacketAction::Pass(packet) => {
                        self.report(&packet, Traffic::Received(link.to));
                        queue.set_verdict(packet.id, true)?;
                    }
                    PacketAction::Drop(packet) => queue.set_verdict(packet.id, false)?,
                    PacketAction::Copy(packet) => send_copy(copies, &packet.bytes)?,
                }
            }
            times.extend(shaper.next_time().into_iter().chain(hold.next_time()));
        }
        Ok(times.into_iter().min().map(|time| self.opened + time))
    }

    /// Reports a packet to the watcher, unless it is a TCP segment with no payload.
    fn report(&self, packet: &Packet, traffic: Traffic) {
        if let Some(watcher) = &*lock(&self.watcher)
            && (packet.stream_bytes() > 0 || segment::flow(&packet.bytes).is_none())
        {
            // The receiver is dropped when the workload ends.
            let _ = watcher.send(traffic);
        }
    }
}

impl ShaperPacket for Packet {
    fn size(&self) -> usize {
        self.bytes.len()
    }

    fn is_fragment(&self) -> bool {
        segment::is_fragment(&self.bytes)
    }

    fn stream_bytes(&self) -> usize {
        match segment::offsets(&self.bytes) {
            Some((_, payload)) if !self.is_fragment() => self.bytes.len() - payload,
            _ => 0,
        }
    }

    fn prefix(&self, length: usize) -> Option<Self> {
        Some(Self { id: self.id, bytes: segment::truncated(&self.bytes, length)? })
    }
}

fn send_copy(copies: &Socket, bytes: &[u8]) -> io::Result<()> {
    let receiver = SocketAddr::from((address_at(bytes, 16).unwrap_or(Ipv4Addr::UNSPECIFIED), 0));
    match copies.send_to(bytes, &receiver.into()) {
        // It is fine to lose an injected packet when the link is congested.
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(()),
        sent => sent.map(drop),
    }
}

fn address_at(packet: &[u8], offset: usize) -> Option<Ipv4Addr> {
    packet.get(offset..)?.first_chunk::<4>().copied().map(Ipv4Addr::from)
}

/// Adds a suggested fix to a kernel error about the queue.
pub(super) fn queue_error(error: impl Display) -> io::Error {
    let remedy = "the kernel may need: sudo modprobe -a nfnetlink_queue xt_NFQUEUE nft_compat";
    io::Error::other(format!("cannot delay packets on this machine: {error}; {remedy}"))
}
