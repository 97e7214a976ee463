//! Delivers the requests of a connection after their sender has given it up.
//!
//! A sender that times out repeats its request on a new connection. The old segments may still be in the network, and arrive after
//! the new ones. TCP orders only the bytes of each connection, so the receiver must cope with that.

use std::time::{Duration, Instant};

use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::link::{Link, Rules, end};
use super::pump::Ending;
use super::socket::set_dropping;
use super::traffic::ports;

/// The longest time for which the requests wait on a link that works.
const MAX_LATENESS: Duration = Duration::from_secs(1);
/// How long the receiver may take to read the requests and to close the connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The most that is taken from the sender, in bytes. The rest is lost, as if it had never left the sender's buffer.
const MAX_BYTES: usize = 1024 * 1024;

/// Resets `from`, and later sends the receiver the `queued` bytes and those that were still unread. The receiver is
/// then reset too, unless the sender had closed its side.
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
    end(link, Ending::Abandoned, &[&from]);
    drop(from);
    // The sender may be in the middle of a request, which an orderly end would make look complete.
    end(link, Ending::Broken, &[&to]);
    if queued.is_empty() {
        return;
    }

    // The requests do the most harm just before the next cut, when the sender has no time left to correct them.
    if rules.wait_until_blocked(false).await.is_err() {
        return;
    }
    if let Ok(Err(_)) = timeout(MAX_LATENESS, rules.wait_until_blocked(true)).await {
        return;
    }

    // The responses are read until the receiver closes the connection, because an early reset could discard the requests.
    set_dropping(&to, false);
    let delivery = async {
        to.write_all(&queued).await?;
        link.requests.capture(&queued, ports, abandoned_at.elapsed());
        if has_closed {
            to.shutdown().await?;
        }
        copy(&mut to, &mut sink()).await
    };
    // The receiver may have closed the connection or restarted. Then the requests are lost.
    let _ = timeout(CLOSE_TIMEOUT, delivery).await;
}
