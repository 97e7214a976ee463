//! Per-link state and the connection lifecycle.

use std::net::Shutdown;
use std::pin::pin;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use ordalia_node::NodeId;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use socket2::SockRef;
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::sync::{mpsc, watch};

use crate::lock;
use crate::network::Traffic;
use crate::network::proxy::abandoned;
use crate::network::proxy::bucket::Bucket;
use crate::network::proxy::close_reason::CloseReason;
use crate::network::proxy::counters::Counters;
use crate::network::proxy::frames::count_messages;
use crate::network::proxy::half_open::Survivor;
use crate::network::proxy::keepalive::Endpoint;
use crate::network::proxy::listener::Listener;
use crate::network::proxy::pump;
use crate::network::proxy::rules::Rules;
use crate::network::proxy::traffic::{Ports, TrafficLog};
use crate::network::proxy::upstream::Upstream;
use crate::network::proxy::{LinkCounters, Mode, Rule};

/// The backoff after `accept` fails, for example because file descriptors are exhausted.
const ACCEPT_RETRY: Duration = Duration::from_millis(10);

/// State shared by all connections on a link.
#[derive(Debug)]
pub(crate) struct Link {
    pub from: NodeId,
    pub to: NodeId,
    /// The real port of `from`.
    origin: Arc<Upstream>,
    /// The real port of `to`.
    pub upstream: Arc<Upstream>,
    /// Notified whenever a connection reaches `to`.
    pub reached: watch::Sender<()>,
    /// Traffic from `from` to `to`.
    pub requests: Direction,
    /// Traffic that `to` sends back on the same connections.
    pub responses: Direction,
    /// Notifies open connections when either node loses power.
    pub power_losses: watch::Sender<NodeId>,
    /// Tells open connections to close for the given reason.
    pub resets: watch::Sender<CloseReason>,
}

impl Link {
    /// Creates a link whose RNG streams depend only on the seed and the two nodes.
    pub fn new(from: NodeId, to: NodeId, origin: Arc<Upstream>, upstream: Arc<Upstream>, seed: u64) -> Self {
        let stream = u64::from(from.number()) << 16 | u64::from(to.number());
        let requests = Direction::new(seed, stream);
        let responses = Direction::new(seed, 1 << 32 | stream);
        responses.is_stream.store(true, Relaxed);
        Self {
            from,
            to,
            origin,
            upstream,
            reached: watch::Sender::new(()),
            requests,
            responses,
            power_losses: watch::Sender::new(from),
            resets: watch::Sender::new(CloseReason::Rejected),
        }
    }

    /// Whether the link [carries streams](super::Proxies::carry_streams).
    pub fn carries_streams(&self) -> bool {
        self.requests.is_stream.load(Relaxed)
    }

    /// Returns a snapshot of the traffic counters.
    pub fn counters(&self) -> LinkCounters {
        self.requests.counters.read(&self.responses.counters)
    }
}

/// State for one direction of a link, shared by all its connections.
#[derive(Debug)]
pub(crate) struct Direction {
    pub counters: Counters,
    /// Whether the protocol is not line-oriented, in which case the proxy must never wait for a newline.
    pub is_stream: AtomicBool,
    /// Set only if traffic is being captured.
    pub log: OnceLock<TrafficLog>,
    /// Set only if traffic is being watched.
    pub tap: Mutex<Option<Tap>>,
    rng: Mutex<ChaCha8Rng>,
    bucket: Mutex<Option<Bucket>>,
}

/// Reports traffic events for one direction. Events are discarded once the receiver is dropped.
#[derive(Debug)]
pub(crate) struct Tap {
    pub from: NodeId,
    pub to: NodeId,
    pub events: mpsc::UnboundedSender<Traffic>,
}

impl Direction {
    fn new(seed: u64, stream: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream);
        Self {
            counters: Counters::default(),
            is_stream: AtomicBool::new(false),
            log: OnceLock::new(),
            tap: Mutex::default(),
            rng: Mutex::new(rng),
            bucket: Mutex::new(None),
        }
    }

    /// Counts bytes that were read from the sender.
    pub fn note_offer(&self, bytes: &[u8]) {
        self.counters.offered.add(count_messages(bytes), bytes.len());
        if let Some(tap) = &*lock(&self.tap) {
            let _ = tap.events.send(Traffic::Sent(tap.from));
        }
    }

    /// Records bytes written to the receiver. `waited` is the time that they spent in the proxy.
    pub fn note_delivery(&self, bytes: &[u8], ports: Ports, waited: Duration) {
        self.counters.delivered.add(count_messages(bytes), bytes.len());
        if bytes.is_empty() {
            return;
        }
        self.capture(bytes, ports, waited);
        if let Some(tap) = &*lock(&self.tap) {
            let _ = tap.events.send(Traffic::Received(tap.to));
        }
    }

    /// Adds delivered bytes to the capture, if there is one.
    pub fn capture(&self, bytes: &[u8], ports: Ports, waited: Duration) {
        if let Some(log) = self.log.get() {
            log.add(bytes, ports, waited, self.is_stream.load(Relaxed));
        }
    }

    pub fn rng(&self) -> MutexGuard<'_, ChaCha8Rng> {
        lock(&self.rng)
    }

    /// Discards the token bucket, so that the next bandwidth limit starts with a fresh one.
    pub fn reset_bucket(&self) {
        *lock(&self.bucket) = None;
    }

    /// Calls `work` with the token bucket, replacing the bucket first if the rate has changed. A new bucket stays empty
    /// for the duration of `jam`.
    pub fn with_bucket<T>(
        &self,
        rate: u64,
        jam: Duration,
        now: Instant,
        work: impl FnOnce(&mut Bucket) -> T,
    ) -> T {
        let mut slot = lock(&self.bucket);
        let bucket = match slot.take() {
            Some(bucket) if bucket.rate() == rate => slot.insert(bucket),
            _ => slot.insert(Bucket::new(rate, jam, now)),
        };
        work(bucket)
    }
}

/// Accepts connections until the network is dropped.
pub(crate) async fn serve(link: Arc<Link>, listener: Arc<Listener>, mut rules: Rules) {
    loop {
        tokio::select! {
            changed = rules.requests.changed() => if changed.is_err() { return },
            accepted = listener.accept() => match accepted {
                Ok(from) => {
                    // If the sender's own port was last seen closed, probe it again: the sender may have just started,
                    // and may ask its peer to connect back.
                    link.origin.refresh_if_down();
                    link.requests.counters.accepted.fetch_add(1, Relaxed);
                    tokio::spawn(handle(Arc::clone(&link), from, rules.clone()));
                }
                Err(error) => {
                    tracing::warn!(from = %link.from, to = %link.to, %error, "cannot accept");
                    tokio::time::sleep(ACCEPT_RETRY).await;
                }
            },
        }
    }
}

/// A guard that counts a connection as open until it is dropped.
struct OpenConnection<'a>(&'a Counters);

impl<'a> OpenConnection<'a> {
    fn new(counters: &'a Counters) -> Self {
        counters.open.fetch_add(1, Relaxed);
        Self(counters)
    }
}

impl Drop for OpenConnection<'_> {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Relaxed);
    }
}

/// Handles an accepted connection until it ends.
async fn handle(link: Arc<Link>, from: TcpStream, mut rules: Rules) {
    let _open = OpenConnection::new(&link.requests.counters);
    // Best effort: the connection works without `TCP_NODELAY`.
    let _ = from.set_nodelay(true);
    let to = match connect_when_allowed(&link, &mut rules.requests).await {
        Ok(to) => to,
        Err(reason) => return prepare_close(&link, reason, &[&from]),
    };
    let _ = to.set_nodelay(true);
    link.reached.send_replace(());

    let from = Endpoint::new(from);
    let to = Endpoint::new(to);
    let mut resets = link.resets.subscribe();
    let mut undelivered = Vec::new();
    let reason = tokio::select! {
        // Poll in order, so that resets and rule changes take effect before any more data is forwarded.
        biased;
        reason = next_reset(&mut resets) => reason,
        Err(reason) = from.follow_cuts(rules.clone()), if link.carries_streams() => reason,
        Err(reason) = to.follow_cuts(rules.clone()), if link.carries_streams() => reason,
        reason = relay(&link, rules.clone(), &from, &to, &mut undelivered) => reason,
    };
    // Skip late delivery after a power loss: a sender would have lost its unsent data, and a rebooted receiver would no
    // longer know the connection.
    if reason == CloseReason::Abandoned && !from.is_half_open() && !to.is_half_open() {
        return abandoned::deliver_late(&link, rules, from.stream, to.stream, undelivered).await;
    }
    prepare_close(&link, reason, &[&from.stream, &to.stream]);
}

async fn next_reset(resets: &mut watch::Receiver<CloseReason>) -> CloseReason {
    match resets.changed().await {
        Ok(()) => *resets.borrow(),
        Err(_) => CloseReason::Shutdown,
    }
}

/// Forwards both directions until both are closed or one fails. Requests still queued are moved to `undelivered`.
async fn forward(
    link: &Link,
    rules: Rules,
    from: &Endpoint,
    to: &Endpoint,
    undelivered: &mut Vec<u8>,
) -> CloseReason {
    let mut lost_responses = Vec::new();
    let mut requests =
        pin!(pump::forward(&link.requests, rules.requests, &from.stream, &to.stream, undelivered));
    let mut responses =
        pin!(pump::forward(&link.responses, rules.responses, &to.stream, &from.stream, &mut lost_responses));
    let (reason, source, sink, other_direction) = tokio::select! {
        reason = &mut requests => (reason, from, to, responses),
        reason = &mut responses => (reason, to, from, requests),
    };
    if reason != CloseReason::Closed || source.is_half_open() || sink.is_half_open() {
        return reason;
    }

    // If this fails, the other direction will see the error.
    let _ = SockRef::from(&sink.stream).shutdown(Shutdown::Write);
    tokio::select! {
        biased;
        reason = other_direction => reason,
        // If the source has closed its socket completely, it responds to further data with a reset. Pass that on.
        _ = source.stream.ready(Interest::ERROR) => CloseReason::Broken,
    }
}

/// Forwards a connection until it ends. If a node loses power, its peer is not notified.
async fn relay(
    link: &Link,
    mut rules: Rules,
    from: &Endpoint,
    to: &Endpoint,
    undelivered: &mut Vec<u8>,
) -> CloseReason {
    let mut power_losses = link.power_losses.subscribe();
    let mut forwarding = pin!(forward(link, rules.clone(), from, to, undelivered));
    tokio::select! {
        biased;
        _ = power_losses.changed() => {}
        reason = &mut forwarding => return reason,
    }

    let endpoint = if *power_losses.borrow() == link.from { to } else { from };
    let Some(survivor) = Survivor::new(&endpoint.stream) else { return forwarding.await };
    endpoint.leave_half_open();
    if rules.is_blocked() {
        // Do not resume forwarding: data held by a cut stands for the sender's unsent buffer, which is lost with the
        // power. An error here means that the network was dropped, which the `select!` below detects.
        let _ = rules.wait_until_blocked(false).await;
    } else if let reason @ (CloseReason::Rejected | CloseReason::Shutdown) = forwarding.await {
        return reason;
    }
    tokio::select! {
        biased;
        rejected = rules.requests.wait_for(|rule| rule.mode == Mode::Reject) => rejected.map_or(CloseReason::Shutdown, |_| CloseReason::Rejected),
        () = survivor.wait_for_segment() => CloseReason::Broken,
    }
}

/// Connects to the receiver as soon as the rule allows it. A rule change other than a reject does not cancel the
/// attempt, because the receiver may already have accepted the connection.
async fn connect_when_allowed(
    link: &Link,
    rules: &mut watch::Receiver<Rule>,
) -> Result<TcpStream, CloseReason> {
    rules
        .wait_for(|rule| rule.mode != Mode::Drop || rule.accepts_connections)
        .await
        .map_err(|_| CloseReason::Shutdown)?;
    tokio::select! {
        // Check the rule first, so that a rejecting link never attempts to connect.
        biased;
        rejected = rules.wait_for(|rule| rule.mode == Mode::Reject) => {
            Err(rejected.map_or(CloseReason::Shutdown, |_| CloseReason::Rejected))
        }
        to = connect(link) => to,
    }
}

async fn connect(link: &Link) -> Result<TcpStream, CloseReason> {
    let Some(address) = link.upstream.address() else { return Err(CloseReason::Unreachable) };
    TcpStream::connect(address).await.map_err(|error| {
        tracing::debug!(from = %link.from, to = %link.to, %address, %error, "receiver not reachable");
        link.upstream.refresh();
        CloseReason::Unreachable
    })
}

/// Updates the link's counters for a closing connection. Unless the close is graceful, also configures the streams to
/// send a reset when they are dropped.
pub(super) fn prepare_close(link: &Link, reason: CloseReason, streams: &[&TcpStream]) {
    match reason {
        CloseReason::Rejected | CloseReason::Abandoned => {
            link.requests.counters.rejected.fetch_add(1, Relaxed);
        }
        CloseReason::Unreachable => {
            link.requests.counters.unreachable.fetch_add(1, Relaxed);
        }
        CloseReason::Broken => {}
        CloseReason::Closed | CloseReason::Shutdown => return,
    }

    // With a linger time of zero, closing a socket sends RST instead of FIN.
    for stream in streams {
        // This fails only if the socket is already closed.
        let _ = stream.set_zero_linger();
    }
}
