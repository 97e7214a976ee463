//! The link from an endpoint to a sensor: a one-way connection, like the links between nodes.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ordalia_coordination::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

/// The maximum number of waiting messages.
const WAITING: usize = 1024;
/// A ping is sent after this time without a message, so that the harness sees whether the link works.
const PING_EVERY: Duration = Duration::from_millis(200);
/// The pause between two attempts to connect.
const PAUSE: Duration = Duration::from_millis(100);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The link to a sensor.
#[derive(Debug)]
pub(super) struct PeerLink {
    /// The part of each line before the body.
    head: String,
    lines: mpsc::Sender<String>,
    is_up: AtomicBool,
}

impl PeerLink {
    /// Creates a link whose lines begin with `head`, and the queue of its messages.
    pub fn new(head: String) -> (Self, mpsc::Receiver<String>) {
        let (lines, waiting) = mpsc::channel(WAITING);
        (Self { head, lines, is_up: AtomicBool::new(false) }, waiting)
    }

    /// Sends a message, or drops it if the peer is not connected or too slow.
    pub fn send(&self, message: &Message) {
        if self.is_up.load(Ordering::Relaxed)
            && let Ok(body) = serde_json::to_string(message)
        {
            let _ = self.lines.try_send(format!("{}{body}}}", self.head));
        }
    }

    /// Connects, and reconnects whenever the connection ends.
    pub async fn keep(&self, address: SocketAddr, mut waiting: mpsc::Receiver<String>) {
        loop {
            let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
            // The system may connect a socket to itself if it chooses the same port for both ends.
            if let Ok(Ok(stream)) = connected
                && stream.local_addr().ok() != stream.peer_addr().ok()
            {
                while waiting.try_recv().is_ok() {}
                self.is_up.store(true, Ordering::Relaxed);
                self.send_messages(stream, &mut waiting).await;
                self.is_up.store(false, Ordering::Relaxed);
            }
            sleep(PAUSE).await;
        }
    }

    /// Sends messages until the connection ends.
    async fn send_messages(&self, stream: TcpStream, waiting: &mut mpsc::Receiver<String>) {
        let _ = stream.set_nodelay(true);
        let (mut reading, mut writing) = stream.into_split();
        let writing = async {
            loop {
                let line = timeout(PING_EVERY, waiting.recv()).await;
                let ping = || format!(r#"{}{{"type":"ping"}}}}"#, self.head);
                let mut line = match line {
                    Ok(Some(line)) => line,
                    Ok(None) => return,
                    Err(_) => ping(),
                };
                line.push('\n');
                if writing.write_all(line.as_bytes()).await.is_err() {
                    return;
                }
            }
        };
        let until_closed = async {
            let mut ignored = [0; 256];
            while matches!(reading.read(&mut ignored).await, Ok(1..)) {}
        };
        tokio::select! {
            () = writing => {}
            () = until_closed => {}
        }
    }
}
