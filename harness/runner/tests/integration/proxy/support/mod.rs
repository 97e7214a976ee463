//! Support for the proxy tests: a three-node network with real loopback sockets.

#![allow(dead_code, reason = "each test binary uses its own part")]

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use ordalia_node::NodeId;
use ordalia_runner::network::proxy::{LinkCounters, Proxies, Rule};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

/// Longer than any step takes, even on a loaded machine.
pub const DEADLINE: Duration = Duration::from_secs(30);

/// A delay that outlasts any test.
pub const FOREVER: Duration = Duration::from_hours(1);

pub const FROM: NodeId = NodeId::new(1);
pub const TO: NodeId = NodeId::new(2);
const THIRD: NodeId = NodeId::new(3);

/// A network in which FROM → TO is the link under test. [`TestNetwork::wait_a_while`] uses FROM → THIRD.
pub struct TestNetwork {
    pub network: Proxies,
    pub receiver: TcpListener,
    other: Connection,
}

/// Both ends of a connection through a link.
pub struct Connection {
    pub sender: TcpStream,
    pub receiver: BufReader<TcpStream>,
}

pub async fn test_network() -> TestNetwork {
    test_network_with_seed(1).await
}

pub async fn test_network_with_seed(seed: u64) -> TestNetwork {
    let network = Proxies::start(&[FROM, TO, THIRD], seed).unwrap();
    let receiver = listen(&network, TO).await;
    let third = listen(&network, THIRD).await;
    let sender = TcpStream::connect(network.address(FROM, THIRD).unwrap()).await.unwrap();
    let other = Connection { sender, receiver: accept(&third).await };
    TestNetwork { network, receiver, other }
}

async fn listen(network: &Proxies, node: NodeId) -> TcpListener {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    network.set_upstream(node, listener.local_addr().unwrap()).unwrap();
    listener
}

async fn accept(listener: &TcpListener) -> BufReader<TcpStream> {
    let (stream, _) = timeout(DEADLINE, listener.accept()).await.unwrap().unwrap();
    stream.set_nodelay(true).unwrap();
    BufReader::new(stream)
}

impl TestNetwork {
    pub fn set(&self, rule: Rule) {
        self.network.set_rule(FROM, TO, rule).unwrap();
    }

    pub fn counters(&self) -> LinkCounters {
        self.network.counters(FROM, TO).unwrap()
    }

    pub async fn dial(&self) -> TcpStream {
        let stream = TcpStream::connect(self.network.address(FROM, TO).unwrap()).await.unwrap();
        stream.set_nodelay(true).unwrap();
        stream
    }

    pub async fn accept(&self) -> BufReader<TcpStream> {
        accept(&self.receiver).await
    }

    pub async fn connect(&self) -> Connection {
        let sender = self.dial().await;
        Connection { sender, receiver: self.accept().await }
    }

    /// Sends 100 messages over another link. This gives the link under test time to deliver any data that it should
    /// have blocked.
    pub async fn wait_a_while(&mut self) {
        for _ in 0..100 {
            self.other.send("other\n").await;
            assert_eq!(self.other.receive().await, "other\n");
        }
    }

    /// Waits until the counters meet a condition.
    pub async fn until(&self, what: &str, condition: impl Fn(&LinkCounters) -> bool) {
        let started_at = Instant::now();
        while !condition(&self.counters()) {
            assert!(started_at.elapsed() < DEADLINE, "{what}: {:?}", self.counters());
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Checks that all data is accounted for as delivered, lost or still held.
    pub fn assert_balance(&self) {
        let c = self.counters();
        let out = c.delivered_messages + c.dropped_messages + c.discarded_messages + c.held_messages;
        assert_eq!(c.offered_messages + c.duplicated_messages, out, "{c:?}");
        let out = c.delivered_bytes + c.dropped_bytes + c.discarded_bytes + c.held_bytes;
        assert_eq!(c.offered_bytes + c.duplicated_bytes, out, "{c:?}");
    }
}

impl Connection {
    pub async fn send(&mut self, text: &str) {
        self.sender.write_all(text.as_bytes()).await.unwrap();
    }

    /// Returns the next line that the receiver gets, or an empty string at EOF.
    pub async fn receive(&mut self) -> String {
        let mut line = String::new();
        timeout(DEADLINE, self.receiver.read_line(&mut line)).await.expect("nothing arrived").unwrap();
        line
    }

    /// Sends the numbers below `count`, one per line, closes the connection, and returns the numbers that arrive.
    pub async fn numbers(mut self, count: u32) -> Vec<u32> {
        let text: String = (0..count).map(|number| format!("{number}\n")).collect();
        self.send(&text).await;
        drop(self.sender);
        let mut received = String::new();
        timeout(DEADLINE, self.receiver.read_to_string(&mut received)).await.unwrap().unwrap();
        received.lines().map(|line| line.parse().unwrap()).collect()
    }
}

/// Asserts that the connection ends with a reset.
pub async fn assert_reset(stream: &mut TcpStream) {
    let ended = timeout(DEADLINE, stream.read(&mut [0; 64])).await.expect("still open");
    assert_eq!(ended.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

/// Asserts that a new connection is reset, either while connecting or afterwards.
pub async fn assert_dial_is_reset(address: SocketAddr) {
    match TcpStream::connect(address).await {
        Ok(mut stream) => assert_reset(&mut stream).await,
        Err(error) => assert_eq!(error.kind(), ErrorKind::ConnectionReset),
    }
}

/// Asserts that the connection is closed gracefully.
pub async fn assert_closed(stream: &mut TcpStream) {
    assert_eq!(timeout(DEADLINE, stream.read(&mut [0; 64])).await.expect("still open").unwrap(), 0);
}
