//! The outgoing connection to a peer. Messages are sent in this direction only.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_node::process::Payload;
use ordalia_node::wire::peer_head;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedReadHalf;
use tokio::time::{Instant, sleep};

use super::outbox::{EnqueueError, Limit, Outbox};
use crate::connect::connect;
use crate::throttle::Throttle;

/// A ping is sent after this time without a message, so that the harness sees whether the link works.
const PING_EVERY: Duration = Duration::from_millis(200);

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The time between attempts to connect doubles from the first value to the last, with jitter.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LAST_PAUSE: Duration = Duration::from_millis(200);

const LIMIT: Limit = Limit { messages: 4096, bytes: 64 * 1024 * 1024 };

/// The outgoing connection to a peer.
#[derive(Debug)]
pub(super) struct Link {
    me: NodeId,
    peer: NodeId,
    address: SocketAddr,
    /// The part of each line before the body.
    head: String,
    outbox: Outbox,
    dropped: Throttle,
    rng: RefCell<ChaCha8Rng>,
}

impl Link {
    pub(super) fn new(me: NodeId, peer: NodeId, address: SocketAddr, token: &str, seed: u64) -> Self {
        let rng = ChaCha8Rng::seed_from_u64(seed ^ u64::from(peer.number()).rotate_left(32));
        Self {
            me,
            peer,
            address,
            head: peer_head(me, peer, token),
            outbox: Outbox::new(LIMIT),
            dropped: Throttle::default(),
            rng: RefCell::new(rng),
        }
    }

    /// Sends a message, or drops it if the peer is not connected or too slow.
    pub(super) fn send(&self, message: &Payload) {
        let pushed = self.outbox.push(|bytes| {
            bytes.extend_from_slice(self.head.as_bytes());
            message.write_json(bytes)?;
            bytes.push(b'}');
            Ok(())
        });
        let reason = match pushed {
            Ok(()) | Err(EnqueueError::Down) => return,
            Err(EnqueueError::Full) => "the queue is full".to_owned(),
            Err(EnqueueError::Unwritable(error)) => error.to_string(),
            Err(EnqueueError::TooLong(bytes)) => format!("the line is too long: {bytes} bytes"),
        };
        if let Some(count) = self.dropped.occur() {
            tracing::warn!(node = %self.me, peer = %self.peer, count, reason, "messages to a peer were dropped");
        }
    }

    /// Writes the waiting lines, as far as the socket accepts them now.
    pub(super) fn flush(&self) {
        self.outbox.flush();
    }

    /// Sends messages until the connection ends.
    async fn serve(&self, stream: TcpStream) -> io::Result<()> {
        let (reading, writing) = stream.into_split();
        self.outbox.connect(writing);
        let ended = tokio::select! {
            ended = until_closed(reading) => ended,
            ended = self.drain() => ended,
            () = self.ping() => Ok(()),
        };
        self.outbox.disconnect();
        ended
    }

    async fn drain(&self) -> io::Result<()> {
        loop {
            self.outbox.drain().await?;
        }
    }

    /// Sends a ping when nothing else was written for a while.
    async fn ping(&self) {
        let ping = format!(r#"{}{{"type":"ping"}}}}"#, self.head);
        loop {
            let idle = self.outbox.last_written().elapsed();
            if let Some(left) = PING_EVERY.checked_sub(idle).filter(|left| !left.is_zero()) {
                sleep(left).await;
                continue;
            }
            // If the queue is full, there is traffic anyway.
            let _ = self.outbox.push(|bytes| {
                bytes.extend_from_slice(ping.as_bytes());
                Ok(())
            });
            self.flush();
            sleep(PING_EVERY).await;
        }
    }

    fn pause(&self, attempt: u32) -> Duration {
        let full = FIRST_PAUSE.saturating_mul(1 << attempt.min(8)).min(LAST_PAUSE);
        full.mul_f64(self.rng.borrow_mut().random_range(0.5..1.0))
    }
}

/// Reads until the peer closes the connection. The peer sends nothing.
async fn until_closed(mut stream: OwnedReadHalf) -> io::Result<()> {
    let mut ignored = [0; 256];
    while stream.read(&mut ignored).await? > 0 {}
    Ok(())
}

/// Connects, and reconnects whenever the connection ends.
pub(super) async fn keep(link: std::rc::Rc<Link>) {
    let node = link.me;
    let peer = link.peer;
    let mut attempt = 0;
    loop {
        match connect(link.address, CONNECT_TIMEOUT).await {
            Ok(stream) => {
                tracing::debug!(%node, %peer, "connected");
                let since = Instant::now();
                let ended = link.serve(stream).await;
                tracing::debug!(%node, %peer, ?ended, "connection lost");
                // A proxy accepts the connection even if the peer is down, and closes it at once.
                if since.elapsed() > LAST_PAUSE {
                    attempt = 0;
                }
            }
            Err(error) => tracing::trace!(%node, %peer, %error, "cannot connect"),
        }
        sleep(link.pause(attempt)).await;
        attempt = attempt.saturating_add(1);
    }
}
