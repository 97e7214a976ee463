//! Runs the same socket scenarios through the proxy and through network namespaces with a real firewall. Both networks
//! must behave as expected.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;
use std::{env, thread};

use nix::sched::{CloneFlags, setns};
use ordalia_nemesis::{CutMode, Link, LinkChange};
use ordalia_node::NodeId;
use ordalia_runner::network::proxy::Proxies;
use ordalia_runner::network::{NamespaceNetwork, Network, ProxyNetwork, namespaces};
use ordalia_runner::placement::{LaunchSpec, PortReservation, reserve_port};
use ordalia_runner::target::{Transport, Wiring};
use ordalia_tiers::needs;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::timeout;

use crate::proxy::support::{DEADLINE, FROM, TO};

const FORWARD: Link = Link { from: FROM, to: TO };
const BACKWARD: Link = Link { from: TO, to: FROM };
/// How long to wait for something that must not happen. A slow machine cannot cause a false failure here.
const SILENCE: Duration = Duration::from_millis(150);
/// Set in the child process that reruns a test in a user namespace.
const IN_NAMESPACE: &str = "ORDALIA_TEST_IN_NAMESPACE";

/// A client on `FROM` and a server on `TO`.
struct Pair {
    network: Box<dyn Network>,
    /// Where the server listens.
    server: SocketAddr,
    /// Where the client connects.
    peer: SocketAddr,
    _port: Option<PortReservation>,
}

impl Pair {
    fn with_proxy() -> Self {
        let port = reserve_port().unwrap();
        let proxies = Proxies::start_where(&[FROM, TO], 1, |from, _| from == FROM).unwrap();
        proxies.set_upstream(TO, port.addr).unwrap();
        let peer = proxies.address(FROM, TO).unwrap();
        let network =
            ProxyNetwork::new(proxies, Wiring { transport: Transport::Streams, ..Wiring::default() });
        Self { network: Box::new(network), server: port.addr, peer, _port: Some(port) }
    }

    async fn with_namespaces() -> Self {
        let network = NamespaceNetwork::enter(&[FROM, TO]).unwrap();
        // A new interface may lose its first packets.
        while !network.broken_links().await.is_empty() {}
        // The namespace is private, so every port is free.
        let server = (namespaces::address(TO), 7000).into();
        Self { network: Box::new(network), server, peer: server, _port: None }
    }

    /// Creates a socket in the node's network namespace, if it has one.
    #[expect(clippy::disallowed_methods, reason = "a test may fail by panicking")]
    fn socket(&self, node: NodeId) -> TcpSocket {
        let mut launch = LaunchSpec::default();
        self.network.amend(node, &mut launch);
        let create = move || {
            if let Some(path) = launch.network_namespace {
                setns(File::open(path).unwrap(), CloneFlags::CLONE_NEWNET).unwrap();
            }
            TcpSocket::new_v4().unwrap()
        };
        thread::spawn(create).join().unwrap()
    }

    fn listen(&self) -> TcpListener {
        let socket = self.socket(TO);
        socket.set_reuseport(true).unwrap();
        socket.bind(self.server).unwrap();
        socket.listen(8).unwrap()
    }

    /// Listens and notifies the network, as the runner does when a node is ready.
    fn start_server(&self) -> TcpListener {
        let listener = self.listen();
        self.network.refresh_port(TO);
        listener
    }

    async fn dial(&self) -> io::Result<TcpStream> {
        self.socket(FROM).connect(self.peer).await
    }

    /// Returns the client's and the server's end of a new connection.
    async fn connect(&self) -> (TcpStream, TcpStream) {
        let listener = self.start_server();
        (self.dial().await.unwrap(), listener.accept().await.unwrap().0)
    }

    async fn cut(&self, links: &[Link], mode: CutMode) {
        assert_eq!(self.network.change_links(1, links, LinkChange::Cut(mode)).await.error, None);
    }

    async fn heal(&self) {
        assert_eq!(self.network.end(1).await.error, None);
    }
}

fn run(pair: impl Future<Output = Pair>, scenario: impl AsyncFn(&Pair)) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime
        .block_on(async move { timeout(DEADLINE, scenario(&pair.await)).await.expect("the scenario hangs") });
}

/// Runs a scenario on both networks. A multi-threaded process cannot enter a user namespace, so the current test is
/// rerun in a child process.
fn on_both_networks(scenario: impl AsyncFn(&Pair)) {
    if env::var_os(IN_NAMESPACE).is_some() {
        return run(Pair::with_namespaces(), scenario);
    }
    let mut child = Command::new("unshare");
    child.arg("-Urn").arg(env::current_exe().unwrap()).env(IN_NAMESPACE, "1");
    let output =
        child.args(["--include-ignored", "--exact", thread::current().name().unwrap()]).output().unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("ok. 1 passed"), "the scenario fails between namespaces: {report}");
    run(async { Pair::with_proxy() }, scenario);
}

async fn is_silent(operation: impl Future) -> bool {
    timeout(SILENCE, operation).await.is_err()
}

async fn read_to_end(stream: &mut TcpStream) -> Result<String, ErrorKind> {
    let mut text = String::new();
    stream.read_to_string(&mut text).await.map_err(|error| error.kind())?;
    Ok(text)
}

/// Sends a request and a response, half-closing the connection after each.
async fn exchange(mut first: TcpStream, mut second: TcpStream) {
    first.write_all(b"request").await.unwrap();
    first.shutdown().await.unwrap();
    assert_eq!(read_to_end(&mut second).await.unwrap(), "request");
    second.write_all(b"response").await.unwrap();
    second.shutdown().await.unwrap();
    assert_eq!(read_to_end(&mut first).await.unwrap(), "response");
}

fn enable_keepalive(stream: &TcpStream) {
    let second = Duration::from_secs(1);
    let keepalive = TcpKeepalive::new().with_time(second).with_interval(second).with_retries(1);
    SockRef::from(stream).set_tcp_keepalive(&keepalive).unwrap();
}

#[needs("namespaces ip nft")]
#[test]
fn client_can_receive_after_half_close() {
    on_both_networks(async |pair| {
        let (client, server) = pair.connect().await;
        exchange(client, server).await;
    });
}

#[needs("namespaces ip nft")]
#[test]
fn server_can_receive_after_half_close() {
    on_both_networks(async |pair| {
        let (client, server) = pair.connect().await;
        exchange(server, client).await;
    });
}

#[needs("namespaces ip nft")]
#[test]
fn writing_to_a_closed_peer_breaks_the_connection() {
    on_both_networks(async |pair| {
        let (mut client, server) = pair.connect().await;
        drop(server);
        assert_eq!(read_to_end(&mut client).await.unwrap(), "");
        client.write_u8(1).await.unwrap();
        client.ready(Interest::ERROR).await.unwrap();
        assert_eq!(client.write_u8(2).await.unwrap_err().kind(), ErrorKind::BrokenPipe);
    });
}

#[needs("namespaces ip nft")]
#[test]
fn connect_hangs_if_either_direction_drops() {
    on_both_networks(async |pair| {
        let listener = pair.start_server();
        for links in [&[FORWARD, BACKWARD][..], &[FORWARD], &[BACKWARD]] {
            pair.cut(links, CutMode::Drop).await;
            assert!(is_silent(pair.dial()).await, "{links:?}");
            pair.heal().await;
        }
        assert!(is_silent(listener.accept()).await, "an abandoned attempt reached the server");
    });
}

#[needs("namespaces ip nft")]
#[test]
fn a_pending_connect_completes_after_the_heal() {
    on_both_networks(async |pair| {
        let listener = pair.start_server();
        pair.cut(&[FORWARD, BACKWARD], CutMode::Drop).await;
        let mut pending = Box::pin(pair.dial());
        assert!(is_silent(&mut pending).await);
        pair.heal().await;
        exchange(pending.await.unwrap(), listener.accept().await.unwrap().0).await;
    });
}

#[needs("namespaces ip nft")]
#[test]
fn connect_is_refused_while_the_link_rejects() {
    on_both_networks(async |pair| {
        let listener = pair.start_server();
        pair.cut(&[FORWARD, BACKWARD], CutMode::Reject).await;
        assert_eq!(pair.dial().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        pair.heal().await;
        exchange(pair.dial().await.unwrap(), listener.accept().await.unwrap().0).await;
    });
}

#[needs("namespaces ip nft")]
#[test]
fn connect_hangs_if_only_responses_are_rejected() {
    on_both_networks(async |pair| {
        let _listener = pair.start_server();
        pair.cut(&[BACKWARD], CutMode::Reject).await;
        assert!(is_silent(pair.dial()).await);
    });
}

#[needs("namespaces ip nft")]
#[test]
fn connect_is_refused_until_the_server_listens() {
    on_both_networks(async |pair| {
        assert_eq!(pair.dial().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        let listener = pair.listen();
        // The proxy is not notified, so it has to discover the open port.
        let client = loop {
            if let Ok(client) = pair.dial().await {
                break client;
            }
        };
        exchange(client, listener.accept().await.unwrap().0).await;
    });
}

#[needs("namespaces ip nft")]
#[test]
fn connect_is_refused_after_the_server_has_exited() {
    on_both_networks(async |pair| {
        let listener = pair.start_server();
        SockRef::from(&listener).shutdown(std::net::Shutdown::Both).unwrap();
        pair.network.refresh_port(TO);
        assert_eq!(pair.dial().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    });
}

#[needs("namespaces ip nft")]
#[test]
fn connect_to_a_closed_port_hangs_during_a_cut() {
    on_both_networks(async |pair| {
        pair.cut(&[BACKWARD], CutMode::Drop).await;
        assert!(is_silent(pair.dial()).await);
        pair.heal().await;
        assert_eq!(pair.dial().await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    });
}

#[needs("namespaces ip nft")]
#[test]
fn a_one_way_cut_delivers_the_request_and_holds_the_response() {
    on_both_networks(async |pair| {
        let (mut client, mut server) = pair.connect().await;
        pair.cut(&[BACKWARD], CutMode::Drop).await;
        client.write_u8(1).await.unwrap();
        assert_eq!(server.read_u8().await.unwrap(), 1);
        server.write_u8(2).await.unwrap();
        assert!(is_silent(client.read_u8()).await);
        assert_eq!(pair.network.end(1).await.effective, Some(true));
        assert_eq!(client.read_u8().await.unwrap(), 2);
    });
}

#[needs("namespaces ip nft")]
#[test]
fn half_close_during_a_cut_is_delivered_after_the_heal() {
    on_both_networks(async |pair| {
        let (mut client, mut server) = pair.connect().await;
        pair.cut(&[FORWARD], CutMode::Drop).await;
        client.shutdown().await.unwrap();
        assert!(is_silent(server.read_u8()).await);
        pair.heal().await;
        assert_eq!(read_to_end(&mut server).await.unwrap(), "");
    });
}

#[needs("namespaces ip nft")]
#[test]
fn a_rejecting_link_resets_a_sender() {
    on_both_networks(async |pair| {
        let (mut client, _server) = pair.connect().await;
        pair.cut(&[FORWARD], CutMode::Reject).await;
        client.write_u8(1).await.unwrap();
        assert_eq!(read_to_end(&mut client).await, Err(ErrorKind::ConnectionReset));
    });
}

#[needs("namespaces ip nft")]
#[test]
fn keepalive_detects_a_cut_and_the_resulting_half_open_connection() {
    on_both_networks(async |pair| {
        let (mut client, mut server) = pair.connect().await;
        pair.cut(&[FORWARD], CutMode::Drop).await;
        enable_keepalive(&client);
        assert_eq!(read_to_end(&mut client).await, Err(ErrorKind::TimedOut));
        pair.heal().await;
        enable_keepalive(&server);
        assert_eq!(read_to_end(&mut server).await, Err(ErrorKind::ConnectionReset));
    });
}
