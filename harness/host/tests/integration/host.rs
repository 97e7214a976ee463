//! A small node in a real host, with sockets, files and threads, in this process.

// Clippy allows `unwrap` in tests, but not in the functions that they call.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::path::Path;
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use ordalia_host::client::{ClientError, WireClient, status};
use ordalia_host::storage::{Directory, Disk};
use ordalia_host::{Host, HostError, HostSettings};
use ordalia_node::wire::peer_head;
use ordalia_node::{Body, ErrorCode, ErrorReply, Key, NodeConfig, NodeId, Value};
use serde_json::json;
use socket2::{Domain, Socket, Type};
use tempfile::tempdir;

use crate::ledger::{Ledger, Reply, Request};

/// Much longer than any step here takes. Only a hang reaches it.
const TIMEOUT: Duration = Duration::from_secs(30);

fn settings(data: &Path, node: u16, nodes: u16) -> HostSettings {
    let (options, bugs) = Default::default();
    HostSettings {
        config: NodeConfig { id: NodeId::new(node), nodes: NodeId::all(nodes), options, bugs },
        listen: ([127, 0, 0, 1], 0).into(),
        peers: BTreeMap::new(),
        data: data.to_owned(),
        events: None,
        token: String::new(),
        seed: 1,
        reuse_port: false,
        exit_on_stdin_eof: false,
    }
}

fn single(data: &Path) -> Host {
    Host::spawn::<Ledger>(settings(data, 1, 1)).unwrap()
}

async fn client(address: SocketAddr) -> WireClient {
    WireClient::connect(address, NodeId::new(1), "c\"1".into(), TIMEOUT).await.unwrap()
}

fn read(key: &str) -> Body {
    Body::new(&Request::Read { key: Key::new(key) })
}

fn write(key: &str, value: u64) -> Body {
    Body::new(&Request::Write { key: Key::new(key), value: value.into() })
}

fn delete(key: &str) -> Body {
    Body::new(&Request::Delete { key: Key::new(key) })
}

fn reply(reply: &Reply) -> Body {
    Body::new(reply)
}

/// A client that sends and receives lines, like a person with `nc`.
struct RawClient(BufReader<TcpStream>);

impl RawClient {
    fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        RawClient(BufReader::new(stream))
    }

    fn send(&mut self, bytes: &[u8]) {
        self.0.get_mut().write_all(bytes).unwrap();
    }

    fn reply(&mut self) -> Value {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        serde_json::from_str(&line).unwrap()
    }
}

#[tokio::test]
async fn requests_are_answered_and_refused() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut client = client(host.address()).await;
    let refused = client.call(&read("x"), TIMEOUT).await.unwrap_err();
    assert!(refused.is_definite());
    assert_eq!(refused.kind(), "key-does-not-exist");
    assert_eq!(client.call(&write("x", 5), TIMEOUT).await.unwrap(), reply(&Reply::WriteOk));
    assert_eq!(client.call(&read("x"), TIMEOUT).await.unwrap(), reply(&Reply::ReadOk { value: json!(5) }));
    host.stop().unwrap();
}

#[tokio::test]
async fn the_status_contains_node_and_process() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let body = status(host.address(), TIMEOUT).await.unwrap();
    assert_eq!((body.node, body.pid), (NodeId::new(1), std::process::id()));
    assert_eq!(body.status.role, "ledger");
    host.stop().unwrap();
}

#[tokio::test]
async fn a_restart_keeps_what_was_persisted_and_loses_what_was_written_behind() {
    let directory = tempdir().unwrap();
    for round in 0..3 {
        let host = single(directory.path());
        let mut client = client(host.address()).await;
        if round > 0 {
            let kept = client.call(&read("x"), TIMEOUT).await.unwrap();
            assert_eq!(kept, reply(&Reply::ReadOk { value: json!(round - 1) }));
        }
        client.call(&write("x", round), TIMEOUT).await.unwrap();
        if round == 1 {
            client.call(&Body::new(&Request::Compact), TIMEOUT).await.unwrap();
        }
        client.call(&delete("x"), TIMEOUT).await.unwrap();
        host.stop().unwrap();
    }
}

#[tokio::test]
async fn a_client_is_unusable_after_a_timeout() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut client = client(host.address()).await;
    let ignored = Body::new(&Request::Ignore);
    let error = client.call(&ignored, Duration::from_millis(1)).await.unwrap_err();
    assert_eq!((error.kind(), error.is_definite()), ("timeout", false));
    let error = client.call(&write("x", 1), TIMEOUT).await.unwrap_err();
    assert!(matches!(error, ClientError::ConnectFailed(_)) && error.is_definite(), "{error}");
    host.stop().unwrap();
}

#[tokio::test]
async fn a_closed_connection_is_indefinite_and_a_refused_one_definite() {
    let directory = tempdir().unwrap();
    // The port is reserved, so that no other process listens on it after the node has stopped.
    let (_reserved, address) = reserve();
    let mut settings = settings(directory.path(), 1, 1);
    settings.listen = address;
    settings.reuse_port = true;
    let host = Host::spawn::<Ledger>(settings).unwrap();
    let mut client = client(address).await;
    client.call(&write("x", 1), TIMEOUT).await.unwrap();
    host.stop().unwrap();
    let error = client.call(&write("x", 2), TIMEOUT).await.unwrap_err();
    assert_eq!((error.kind(), error.is_definite()), ("connection-closed", false));
    let error = status(address, TIMEOUT).await.unwrap_err();
    assert_eq!((error.kind(), error.is_definite()), ("connection-refused", true));
}

#[tokio::test]
async fn fifty_clients_are_served_at_once() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let address = host.address();
    let clients = (0..50_u64).map(|number| {
        tokio::spawn(async move {
            let mut client = client(address).await;
            let key = format!("k{number}");
            for value in 0..10 {
                client.call(&write(&key, value), TIMEOUT).await.unwrap();
                let response = client.call(&read(&key), TIMEOUT).await.unwrap();
                assert_eq!(response, reply(&Reply::ReadOk { value: json!(value) }));
            }
        })
    });
    for client in clients.collect::<Vec<_>>() {
        client.await.unwrap();
    }
    host.stop().unwrap();
}

#[test]
fn malformed_input_is_refused_or_ignored() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut raw = RawClient::connect(host.address());
    let cases = [
        (r#"{"src":"c1","dest":"n1","body":{"type":"read","msg_id":1}}"#, 12),
        (r#"{"src":"c1","dest":"n1","body":{"type":"fly","msg_id":1}}"#, 10),
        (r#"{"src":7,"dest":"n1","body":{"type":"read","msg_id":1}}"#, 12),
        (r#"{"src":"c1","dest":"n2","body":{"type":"read","key":1,"msg_id":1}}"#, 1),
        (r#"{"body":{"type":"read","key":1,"msg_id":1}}"#, 20),
    ];
    for (line, code) in cases {
        // None of these lines gets a reply.
        raw.send(b"\n{\n[]\nnull\n\"x\"\n{\"src\":\"n1\",\"body\":{}}\n{\"src\":\"n9\",\"dest\":\"n1\",\"body\":1}\n");
        raw.send(b"\xff\xfe\n{\"body\":{\"type\":\"read\",\"key\":1}}\n{\"body\":{\"type\":\"ping\"}}\n");
        raw.send(line.as_bytes());
        raw.send(b"\n");
        let reply = raw.reply();
        assert_eq!(reply["body"]["code"], code, "{line}: {reply}");
        assert_eq!(reply["body"]["in_reply_to"], 1);
    }
    raw.send(b"{\"body\":{\"type\":\"ping\",\"msg_id\":8}}\n");
    assert_eq!(raw.reply()["body"], json!({"type": "ping_ok", "in_reply_to": 8}));
    host.stop().unwrap();
}

#[tokio::test]
async fn only_who_has_the_token_of_the_run_is_heard_as_a_peer() {
    let directory = tempdir().unwrap();
    let host =
        Host::spawn::<Ledger>(HostSettings { token: "right".into(), ..settings(directory.path(), 1, 2) })
            .unwrap();
    let body = r#"{"type":"wrote","key":"x","value":1}}"#;
    for line in
        [r#"{"src":"n2","dest":"n1","body":"#.to_owned(), peer_head(NodeId::new(2), NodeId::new(1), "wrong")]
    {
        let mut forged = RawClient::connect(host.address());
        forged.send(format!("{line}{body}\n").as_bytes());
        assert_eq!(forged.0.read(&mut [0]).unwrap(), 0, "the connection is closed");
        assert!(!status(host.address(), TIMEOUT).await.unwrap().status.fields.contains_key("n2:x"), "{line}");
    }
    let mut peer = RawClient::connect(host.address());
    let head = peer_head(NodeId::new(2), NodeId::new(1), "right");
    // The client's ping comes after the message, so its reply shows that the message was read.
    peer.send(format!("{head}{body}\n{{\"body\":{{\"type\":\"ping\",\"msg_id\":1}}}}\n").as_bytes());
    assert_eq!(peer.reply()["body"]["type"], "ping_ok");
    assert_eq!(status(host.address(), TIMEOUT).await.unwrap().status.fields["n2:x"], 1);
    host.stop().unwrap();
}

#[test]
fn a_line_that_is_too_long_closes_only_its_connection() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut endless = RawClient::connect(host.address());
    let block = vec![b'x'; 1024 * 1024];
    // The node closes the connection with unread bytes, so a later write fails.
    let sent = (0..1000).take_while(|_| endless.0.get_mut().write_all(&block).is_ok()).count();
    assert!(sent < 1000);
    let mut other = RawClient::connect(host.address());
    other.send(b"{\"body\":{\"type\":\"ping\",\"msg_id\":1}}\n");
    assert_eq!(other.reply()["body"]["type"], "ping_ok");
    host.stop().unwrap();
}

#[test]
fn a_client_that_does_not_read_is_disconnected_and_blocks_no_other() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut deaf = RawClient::connect(host.address());
    deaf.0.get_mut().set_write_timeout(Some(TIMEOUT)).unwrap();
    let ask = "{\"body\":{\"type\":\"ping\",\"msg_id\":1}}\n".repeat(10_000);
    let error = (0..10_000).find_map(|_| deaf.0.get_mut().write_all(ask.as_bytes()).err());
    let error = error.expect("the connection should be closed");
    assert!(
        matches!(error.kind(), io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe),
        "closed, not stuck: {error}"
    );
    let mut other = RawClient::connect(host.address());
    other.send(b"{\"body\":{\"type\":\"ping\",\"msg_id\":1}}\n");
    assert_eq!(other.reply()["body"]["type"], "ping_ok");
    host.stop().unwrap();
}

#[test]
fn replies_are_sent_after_a_client_has_closed_its_sending_direction() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut raw = RawClient::connect(host.address());
    raw.send(b"{\"body\":{\"type\":\"write\",\"key\":\"x\",\"value\":1,\"msg_id\":1}}\n");
    raw.0.get_mut().shutdown(Shutdown::Write).unwrap();
    assert_eq!(raw.reply()["body"]["type"], "write_ok");
    host.stop().unwrap();
}

/// Reserves a port on which nobody listens.
fn reserve() -> (Socket, SocketAddr) {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.set_reuse_address(true).unwrap();
    socket.set_reuse_port(true).unwrap();
    socket.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
    let address = socket.local_addr().unwrap().as_socket().unwrap();
    (socket, address)
}

#[tokio::test]
async fn peers_reconnect_after_a_restart() {
    let reserved = [reserve(), reserve()];
    let directories = [tempdir().unwrap(), tempdir().unwrap()];
    let peers: BTreeMap<_, _> = NodeId::all(2).into_iter().zip(reserved.iter().map(|(_, at)| *at)).collect();
    let start = |node: usize| {
        let number = u16::try_from(node + 1).unwrap();
        let mut settings = settings(directories[node].path(), number, 2);
        settings.listen = reserved[node].1;
        settings.peers = peers.clone();
        settings.reuse_port = true;
        Host::spawn::<Ledger>(settings).unwrap()
    };
    let first = start(0);
    let mut client = client(first.address()).await;
    let mut value = 0;
    for _ in 0..2 {
        let second = start(1);
        let begun = Instant::now();
        // Messages are lost while the peer is down, so send them again until one is received.
        loop {
            value += 1;
            client.call(&write("x", value), TIMEOUT).await.unwrap();
            let received = status(second.address(), TIMEOUT).await.unwrap().status.fields;
            if received.contains_key("n1:x") {
                break;
            }
            assert!(begun.elapsed() < TIMEOUT, "the peer received no message");
        }
        second.stop().unwrap();
    }
    first.stop().unwrap();
}

#[tokio::test]
async fn damaged_storage_ends_the_node_with_an_error_that_names_file_and_offset() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut client = client(host.address()).await;
    for value in 0..3 {
        client.call(&write("x", value), TIMEOUT).await.unwrap();
    }
    host.stop().unwrap();
    let log = directory.path().join("log-0");
    let mut bytes = std::fs::read(&log).unwrap();
    bytes[10] ^= 1;
    std::fs::write(&log, bytes).unwrap();
    let error = single(directory.path()).wait().unwrap_err().to_string();
    assert!(error.contains("log-0 is damaged at offset 0"), "{error}");
}

#[tokio::test]
async fn a_panic_of_the_node_ends_it_with_an_error() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut client = client(host.address()).await;
    let error = client.call(&write("panic", 1), TIMEOUT).await.unwrap_err();
    assert_eq!((error.kind(), error.is_definite()), ("connection-closed", false));
    assert!(matches!(host.wait(), Err(HostError::Panicked { .. })));
}

/// A directory whose syncs wait for a signal.
struct GatedDisk {
    directory: Directory,
    gate: Receiver<()>,
}

impl Disk for GatedDisk {
    fn list(&mut self) -> io::Result<Vec<String>> {
        self.directory.list()
    }
    fn read(&mut self, file: &str) -> io::Result<Vec<u8>> {
        self.directory.read(file)
    }
    fn create(&mut self, file: &str) -> io::Result<()> {
        self.directory.create(file)
    }
    fn append(&mut self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.directory.append(file, bytes)
    }
    fn sync(&mut self, file: &str) -> io::Result<()> {
        self.gate.recv_timeout(TIMEOUT).map_err(io::Error::other)?;
        self.directory.sync(file)
    }
    fn truncate(&mut self, file: &str, length: u64) -> io::Result<()> {
        self.directory.truncate(file, length)
    }
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.directory.rename(from, to)
    }
    fn remove(&mut self, file: &str) -> io::Result<()> {
        self.directory.remove(file)
    }
    fn sync_directory(&mut self) -> io::Result<()> {
        self.directory.sync_directory()
    }
}

#[test]
fn effects_before_the_first_persist_do_not_wait_for_the_disk() {
    let directory = tempdir().unwrap();
    let (open, gate) = mpsc::channel();
    let disk = GatedDisk { directory: Directory::open(directory.path()).unwrap(), gate };
    let host = Host::spawn_on::<Ledger, _>(settings(directory.path(), 1, 1), disk).unwrap();
    let mut raw = RawClient::connect(host.address());
    // One segment, so that both are in one batch. Only the reply to the write has to wait for the disk.
    raw.send(
        b"{\"body\":{\"type\":\"read\",\"key\":\"x\",\"msg_id\":1}}\n\
          {\"body\":{\"type\":\"write\",\"key\":\"x\",\"value\":1,\"msg_id\":2}}\n",
    );
    assert_eq!(raw.reply()["body"]["in_reply_to"], 1);
    open.send(()).unwrap();
    assert_eq!(raw.reply()["body"], json!({"type": "write_ok", "in_reply_to": 2}));
    host.stop().unwrap();
}

#[test]
fn an_address_in_use_is_an_error() {
    let directory = tempdir().unwrap();
    let host = single(directory.path());
    let mut taken = settings(directory.path(), 1, 1);
    taken.listen = host.address();
    let error = Host::spawn::<Ledger>(taken).unwrap_err().to_string();
    assert!(error.starts_with(&format!("cannot listen on {}", host.address())), "{error}");
    host.stop().unwrap();
}

#[test]
fn each_error_is_definite_or_indefinite() {
    let refused = |code| ClientError::Refused(ErrorReply::new(code, ""));
    assert!(refused(ErrorCode::PreconditionFailed).is_definite());
    assert!(!refused(ErrorCode::Timeout).is_definite());
    assert!(!refused(ErrorCode::Other(99)).is_definite());
    assert!(!ClientError::Closed.is_definite());
    assert!(!ClientError::Malformed(String::new()).is_definite());
    assert!(!ClientError::Io(io::ErrorKind::BrokenPipe.into()).is_definite());
    assert!(ClientError::ConnectFailed(io::ErrorKind::ConnectionRefused.into()).is_definite());
}
