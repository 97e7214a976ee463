//! A fake node for client tests, and a check that cuts off its responses at every byte.

use std::cell::Cell;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use memchr::memmem;
use ordalia_generator::Reply;
use ordalia_nemesis::Version;
use ordalia_node::{Body, ErrorCode, NodeId, Value};
use ordalia_runner::placement::Site;
use ordalia_runner::target::{Client, NodeEnvironment};
use ordalia_store::record::MALFORMED_RESPONSE;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::NodeClient;
use crate::deployment::Deployment;
use crate::file::Source;
use crate::template::Values;

pub(super) const NODE: NodeId = NodeId::new(1);

/// No request is expected to time out.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);

/// Deploys a target file, given from its `[client]` table on, with one node at `address` and its files in `directory`.
pub(super) fn deployment(client: &str, address: SocketAddr, directory: &Path) -> Arc<Deployment> {
    let text = format!("[node]\ncount = 1\ncommand = 'unused {{listen}}'\n[client]\n{client}");
    let file = Source::new("test.toml".to_owned(), text).read(&Values::new()).unwrap();
    let environment = NodeEnvironment {
        node: NODE,
        nodes: vec![NODE],
        listen: address,
        client_proxy: None,
        peers: [].into(),
        addresses: [(NODE, address)].into(),
        records: directory.to_owned(),
        host_directory: None,
        data: directory.join("data"),
        log: directory.join("log"),
        events: directory.join("events"),
        service_url: None,
        token: String::new(),
        allows_hazards: false,
        seed: 0,
        trace: directory.join("trace"),
        version: Version::Old,
        joined: None,
    };
    let common = Values::from([("directory".to_owned(), directory.display().to_string())]);
    Arc::new(Deployment::new(&Arc::new(file), &common, &Site::Here, &[environment], None))
}

/// Returns a reply's response, or the name of its error.
pub(super) fn summary(reply: &Reply) -> String {
    match reply {
        Reply::Response(body) => body.get("value").map_or_else(|| body.kind().to_owned(), Value::to_string),
        Reply::Refused(refusal) => refusal.code.name().to_owned(),
        Reply::NotSent(error) | Reply::Lost(error) => error.to_string(),
    }
}

/// A node that speaks just enough of a protocol to serve one operation.
pub(super) struct FakeNode<'a> {
    /// What the node sends as soon as it has accepted a connection.
    greeting: Vec<u8>,
    /// Returns the response to a message. Each message must arrive in one piece.
    respond: &'a dyn Fn(&[u8]) -> Vec<u8>,
    /// A part of the message that delivers the operation. Until it arrives, a failure is definite.
    marker: &'a str,
}

impl<'a> FakeNode<'a> {
    pub fn new(marker: &'a str, respond: &'a dyn Fn(&[u8]) -> Vec<u8>) -> Self {
        Self { greeting: Vec::new(), respond, marker }
    }

    #[cfg(feature = "mysql")]
    pub fn with_greeting(self, greeting: Vec<u8>) -> Self {
        Self { greeting, ..self }
    }

    /// Like [`Self::check_client`], with the client that a target file describes.
    pub async fn check(&self, client: &str, request: &Value, expected: &str) {
        let directory = tempfile::tempdir().unwrap();
        let connect = |address| -> Box<dyn Client> {
            Box::new(NodeClient::new(&deployment(client, address, directory.path()), NODE, "c1"))
        };
        self.check_client(&connect, request, expected).await;
    }

    /// Lets the node die after each number of bytes in turn, until it has sent everything.
    ///
    /// The client must report the `expected` [`summary`] in the end. Before that, it may also report an indeterminate
    /// outcome that does not blame the node for its format, or a definite failure if nothing was delivered.
    pub async fn check_client(
        &self,
        connect: &dyn Fn(SocketAddr) -> Box<dyn Client>,
        request: &Value,
        expected: &str,
    ) {
        let request = Body::new(request);
        for limit in 0.. {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let mut client = connect(listener.local_addr().unwrap());
            let is_delivered = Cell::new(false);
            let is_cut = Cell::new(false);
            let serve = async {
                let stream = listener.accept().await.unwrap().0;
                is_cut.set(self.converse(stream, limit, &is_delivered).await);
                loop {
                    let stream = listener.accept().await.unwrap().0;
                    // The kernel resets the connections that a dead process has not accepted.
                    if is_cut.get() {
                        stream.set_zero_linger().unwrap();
                    }
                }
            };
            let reply = tokio::select! {
                reply = client.call(&request, TIMEOUT) => reply,
                () = serve => unreachable!("the node accepts connections forever"),
            };
            if !is_cut.get() {
                assert_eq!(summary(&reply), expected, "{request} with a complete response");
                assert!(is_delivered.get() && limit > 0, "{request} was not served");
                return;
            }
            let is_sound = match &reply {
                _ if summary(&reply) == expected => is_delivered.get(),
                Reply::Lost(error) => ![MALFORMED_RESPONSE, "timeout"].contains(&&*error.kind),
                Reply::NotSent(error) => !is_delivered.get() && error.kind != MALFORMED_RESPONSE,
                Reply::Refused(refusal) => refusal.code == ErrorCode::Crash,
                Reply::Response(_) => false,
            };
            assert!(is_sound, "{request} with a cut after {limit} bytes: {reply:?}");
        }
    }

    /// Sends at most `limit` bytes and closes the connection. Returns whether there was more to send.
    async fn converse(&self, mut stream: TcpStream, mut limit: usize, is_delivered: &Cell<bool>) -> bool {
        let mut response = self.greeting.clone();
        let mut message = [0; 4096];
        loop {
            stream.write_all(&response[..limit.min(response.len())]).await.unwrap();
            let Some(rest) = limit.checked_sub(response.len()) else { return true };
            limit = rest;
            // HTTP/1.0 closes the connection after one response.
            if response.starts_with(b"HTTP/1.0") {
                return false;
            }
            let Ok(length @ 1..) = stream.read(&mut message).await else { return false };
            let message = &message[..length];
            is_delivered.set(is_delivered.get() || memmem::find(message, self.marker.as_bytes()).is_some());
            response = (self.respond)(message);
        }
    }
}
