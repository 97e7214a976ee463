//! Tests every protocol against a node that dies at each byte of its responses.

use std::net::SocketAddr;
use std::time::Duration;

use memchr::memmem;
use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_host::client::{ClientError, WireClient};
use ordalia_node::{Body, Value};
use ordalia_runner::target::{BoxedFuture, Client};
use ordalia_store::record::MALFORMED_RESPONSE;
use ordalia_tiers::{needs, nightly};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::NodeClient;
use super::testing::{FakeNode, NODE, deployment};
use super::zookeeper::{self, jute::Writer};

/// The value that every update writes.
const VALUE: &str = "4711";

fn read() -> Value {
    json!({"type": "read", "key": "key"})
}

fn write() -> Value {
    json!({"type": "write", "key": "key", "value": 4711})
}

fn cas() -> Value {
    json!({"type": "cas", "key": "key", "from": 1234, "to": 4711})
}

fn has(message: &[u8], part: &str) -> bool {
    memmem::find(message, part.as_bytes()).is_some()
}

/// Returns an HTTP response with each way of marking its end: a length, chunks, and closing the connection.
fn http_responses(status: u16, body: &str) -> [String; 3] {
    let length = body.len();
    [
        format!("HTTP/1.1 {status} -\r\nContent-Length: {length}\r\n\r\n{body}"),
        format!("HTTP/1.1 {status} -\r\nTransfer-Encoding: chunked\r\n\r\n{length:x}\r\n{body}\r\n0\r\n\r\n"),
        format!("HTTP/1.0 {status} -\r\n\r\n{body}"),
    ]
}

#[tokio::test]
async fn http() {
    let client = r#"protocol = "http"
        [requests]
        read = { path = "/{key}" }
        write = { path = "/{key}/{value}" }
        cas = { path = "/{key}/{from}/{to}", errors.mismatch = ['"swapped":false', "differs"] }
        [errors]
        absent = ["no such key"]
        definite = [503, "not the leader"]
        unknown = ["timed out"]"#;
    for (request, status, body, expected) in [
        (read(), 200, "1234", "1234"),
        (read(), 200, "error: no such key", "key-does-not-exist"),
        (write(), 200, "stored", "write_ok"),
        (write(), 200, "I am not the leader", "temporarily-unavailable"),
        (write(), 503, "replication timed out", "crash"),
        (cas(), 200, r#"{"swapped": false}"#, "precondition-failed"),
        (cas(), 200, "the value differs", "precondition-failed"),
    ] {
        for response in http_responses(status, body) {
            FakeNode::new("/key", &|_| response.clone().into()).check(client, &request, expected).await;
        }
    }
}

#[tokio::test]
async fn etcd() {
    for (request, body, expected) in [
        (read(), r#"{"kvs": [{"value": "MTIzNA=="}]}"#, "1234"),
        (cas(), r#"{"succeeded": true}"#, "cas_ok"),
        (json!({"type": "delete", "key": "key"}), r#"{"deleted": "1"}"#, "delete_ok"),
    ] {
        for response in http_responses(200, body) {
            let respond = |_: &[u8]| response.clone().into();
            FakeNode::new("/v3/kv", &respond).check("protocol = 'etcd'", &request, expected).await;
        }
    }
}

#[tokio::test]
async fn redis() {
    let client = r#"protocol = "redis"
        [requests]
        read = { command = "GET {key}" }
        write = { command = "SET {key} {value}", confirm = { command = "WAIT 10 0", at_least = 10 } }
        cas = { command = "CAS {key} {from} {to}", errors = { mismatch = [1], unknown = ["later"] } }"#;
    for (request, response, expected) in [
        (read(), "$4\r\n1234\r\n", "1234"),
        (write(), "+OK\r\n", "write_ok"),
        (cas(), ":12\r\n", "cas_ok"),
        (cas(), "-TRYAGAIN it may apply later\r\n", "crash"),
    ] {
        let respond = |message: &[u8]| if has(message, "WAIT") { ":10\r\n" } else { response }.into();
        FakeNode::new("key", &respond).check(client, &request, expected).await;
    }
}

#[tokio::test]
async fn nats() {
    let respond = |message: &[u8]| {
        let text = String::from_utf8_lossy(message);
        let ["HPUB", subject, inbox, ..] = text.split(' ').collect::<Vec<_>>()[..] else {
            return "INFO {}\r\nPONG\r\n".into();
        };
        let body = match subject.starts_with("$JS.API") {
            true => r#"{"message": {"seq": 12, "data": "MTIzNA=="}}"#,
            false => r#"{"seq": 13}"#,
        };
        format!("MSG {inbox} 1 {}\r\n{body}\r\n", body.len()).into()
    };
    FakeNode::new("key", &respond).check("protocol = 'nats'", &read(), "1234").await;
    FakeNode::new("Expected", &respond).check("protocol = 'nats'", &cas(), "cas_ok").await;
}

#[tokio::test]
async fn zookeeper() {
    let respond = |message: &[u8]| {
        let mut response = Writer::default();
        if !has(message, "/key") {
            return response.int(0).int(60_000).long(7).bytes(&[0; 16]).frame();
        }
        let xid = i32::from_be_bytes(message[4..8].try_into().unwrap());
        response.int(xid).long(9).int(0).bytes(b"1234").long(1).long(2).long(3).long(4).int(6);
        response.int(0).int(0).long(0).int(4).int(0).long(0).frame()
    };
    let connect = |address| match address {
        SocketAddr::V4(address) => zookeeper::client(address, false),
        SocketAddr::V6(_) => unreachable!("the node listens on IPv4"),
    };
    FakeNode::new("/key", &respond).check_client(&connect, &read(), "1234").await;
    FakeNode::new(VALUE, &respond).check_client(&connect, &cas(), "cas_ok").await;
    // A delete must be a `setData` (5) without data, which keeps the znode's version.
    let empties = FakeNode::new("\x05\0\0\0\x04/key\0\0\0\0", &respond);
    empties.check_client(&connect, &json!({"type": "delete", "key": "key"}), "delete_ok").await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn postgres() {
    let frame = |kind: u8, body: &[u8]| [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat();
    for (commit, expected) in [
        (frame(b'C', b"COMMIT\0"), "write_ok"),
        (frame(b'E', b"SERROR\0VERROR\0C40001\0Mconflict\0\0"), "txn-conflict"),
    ] {
        let respond = |message: &[u8]| {
            let response = match message[0] {
                b'Q' if has(message, "COMMIT") => commit.clone(),
                b'Q' => frame(b'C', b"DONE\0"),
                _ => frame(b'R', &[0; 4]),
            };
            [response, frame(b'Z', b"I")].concat()
        };
        FakeNode::new(VALUE, &respond).check("protocol = 'postgres'", &write(), expected).await;
    }
}

#[cfg(feature = "mysql")]
#[tokio::test]
async fn mysql() {
    const OK: &[u8] = b"\0\0\0\x02\0\0\0";
    const END: &[u8] = b"\xfe\0\0\x02\0";
    const COLUMN: &[u8] = b"\x03def\0\0\0\x01v\0\x0c\x21\0\xff\0\0\0\xfd\0\0\0\0\0";
    let packets = |first: u8, bodies: &[&[u8]]| -> Vec<u8> {
        let packet = |(number, body): (u8, &&[u8])| [&[body.len() as u8, 0, 0, number][..], body].concat();
        (first..).zip(bodies).flat_map(packet).collect()
    };
    let greeting = [
        &b"\x0a8.0.0\0\x01\0\0\0saltsalt\0"[..],
        // Protocol 4.1 with secure connections and authentication plugins.
        b"\x09\x82\x21\x02\0\x08\0\x15\0\0\0\0\0\0\0\0\0\0",
        b"saltsaltsalt\0mysql_native_password\0",
    ];
    for (request, marker, commit, expected) in [
        (read(), "key", OK, "1234"),
        (write(), VALUE, OK, "write_ok"),
        (write(), VALUE, b"\xff\xbd\x04#40001conflict", "txn-conflict"),
    ] {
        let respond = |message: &[u8]| match message {
            _ if has(message, "@@") => packets(1, &[b"\x02", COLUMN, COLUMN, END, b"\x0565536\x03600", END]),
            _ if has(message, "SELECT") => packets(1, &[b"\x01", COLUMN, END, b"\x041234", END]),
            _ if has(message, "COMMIT") => packets(1, &[commit]),
            _ => packets(message[3] + 1, &[OK]),
        };
        let node = FakeNode::new(marker, &respond).with_greeting(packets(0, &[&greeting.concat()]));
        node.check("protocol = 'mysql'", &request, expected).await;
    }
}

fn maelstrom_response(_: &[u8]) -> Vec<u8> {
    b"{\"body\": {\"type\": \"read_ok\", \"in_reply_to\": 1, \"value\": 1234}}\n".into()
}

#[tokio::test]
async fn maelstrom() {
    FakeNode::new("key", &maelstrom_response).check("protocol = 'maelstrom'", &read(), "1234").await;
}

/// Sends one request with the client of built-in targets.
struct Wire(SocketAddr);

impl Client for Wire {
    fn call<'a>(&'a mut self, request: &'a Body, timeout: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            let mut client = WireClient::connect(self.0, NODE, "c1".to_owned(), timeout).await.unwrap();
            match client.call(request, timeout).await {
                Ok(response) => Reply::Response(response),
                Err(ClientError::Malformed(_)) => Reply::Lost(OpError::new(MALFORMED_RESPONSE)),
                Err(error) if error.is_definite() => Reply::NotSent(OpError::new(error.kind())),
                Err(error) => Reply::Lost(OpError::new(error.kind())),
            }
        })
    }
}

#[tokio::test]
async fn wire_protocol() {
    let node = FakeNode::new("key", &maelstrom_response);
    node.check_client(&|address| Box::new(Wire(address)), &read(), "1234").await;
}

#[needs("bash")]
#[tokio::test]
async fn output_of_a_client_program() {
    // The program passes on the node's response, and exits when the node dies.
    let client = r#"protocol = "exec"
        command = ["bash", "-c", """echo '{"type": "ready"}'; read -r request; exec 3<>/dev/tcp/{host}/{port}
            echo "$request" >&3; exec cat <&3"""]"#;
    let respond = |_: &[u8]| b"{\"type\": \"read_ok\", \"value\": 1234}\n".into();
    FakeNode::new("key", &respond).check(client, &read(), "1234").await;
}

async fn check_example(interpreter: &str, file: &str) {
    let program = format!("{}/../examples/clients/{file}", env!("CARGO_MANIFEST_DIR"));
    let client = format!("protocol = 'exec'\ncommand = ['{interpreter}', '{program}', '{{client}}']");
    let respond = |_: &[u8]| b"HTTP/1.0 200 -\r\n\r\n{\"value\":12}".into();
    FakeNode::new("/key", &respond).check(&client, &read(), "12").await;
}

#[needs("python3")]
#[nightly]
#[tokio::test]
async fn example_client_in_python() {
    check_example("python3", "client.py").await;
}

#[needs("node")]
#[nightly]
#[tokio::test]
async fn example_client_in_javascript() {
    check_example("node", "client.js").await;
}

#[tokio::test]
async fn a_compressed_response_is_not_taken_for_a_success() {
    let directory = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let file = "protocol = 'http'\n[requests]\nread.path = '/{key}'\nwrite.path = '/{key}/{value}'";
    let deployment = deployment(file, listener.local_addr().unwrap(), directory.path());
    let serve = async {
        let mut stream = listener.accept().await.unwrap().0;
        assert!(stream.read(&mut [0; 1024]).await.unwrap() > 0);
        stream
            .write_all(b"HTTP/1.1 200 -\r\nContent-Encoding: gzip\r\nContent-Length: 1\r\n\r\n?")
            .await
            .unwrap();
    };
    let mut client = NodeClient::new(&deployment, NODE, "c1");
    let request = Body::new(&write());
    let (reply, ()) = tokio::join!(client.call(&request, Duration::from_secs(60)), serve);
    assert!(format!("{reply:?}").contains("Content-Encoding"), "{reply:?}");
}
