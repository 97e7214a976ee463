//! Delivers a connection's requests after the sender has abandoned it.
//!
//! A sender that times out retries its request on a new connection. The old segments may still be in flight and arrive
//! after the new ones. TCP orders bytes only within a connection, so the receiver must handle this.

use std::time::{Duration, Instant};

use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::close_reason::CloseReason;
use super::link::{Link, prepare_close};
use super::rules::Rules;
use super::socket::set_dropping;
use super::traffic::ports;

/// Maximum time that the requests are delayed after the link is restored.
const MAX_LATENESS: Duration = Duration::from_secs(1);
/// How long to wait for the receiver to read the requests and close the connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum amount of data to deliver late. The rest is lost, as if it had never left the sender's buffer.
const MAX_BYTES: usize = 1024 * 1024;

/// Resets `from`, and later delivers `queued` and any unread data to `to`. The receiver is then reset too, unless the
/// sender had already closed its side.
pub(super) async fn deliver_late(
    link: &Link,
    mut rules: Rules,
    from: TcpStream,
    mut to: TcpStream,
    mut queued: Vec<u8>,
) {
    let ports = ports(&from, &to);
    let abandoned_at = Instant::now();
    let mut has_closed = false;
    while !has_closed && queued.len() < MAX_BYTES {
        let Ok(count) = from.try_read_buf(&mut queued) else { break };
        has_closed = count == 0;
    }
    prepare_close(link, CloseReason::Abandoned, &[&from]);
    drop(from);
    // Make the eventual close of `to` a reset. The data may end in the middle of a request, which a graceful close
    // would make look complete.
    prepare_close(link, CloseReason::Broken, &[&to]);
    if queued.is_empty() {
        return;
    }

    // Wait for the link to be restored, then for the next cut or `MAX_LATENESS`. Stale requests do the most damage just
    // before a cut, when the sender has no time to correct their effect.
    if rules.wait_until_blocked(false).await.is_err() {
        return;
    }
    if let Ok(Err(_)) = timeout(MAX_LATENESS, rules.wait_until_blocked(true)).await {
        return;
    }

    // Drain responses until the receiver closes the connection, because an early reset could discard the requests.
    set_dropping(&to, false);
    let delivery = async {
        to.write_all(&queued).await?;
        link.requests.capture(&queued, ports, abandoned_at.elapsed());
        if has_closed {
            to.shutdown().await?;
        }
        copy(&mut to, &mut sink()).await
    };
    // If the receiver has closed the connection or restarted, the requests are simply lost.
    let _ = timeout(CLOSE_TIMEOUT, delivery).await;
}
