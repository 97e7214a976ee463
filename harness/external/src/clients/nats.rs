//! A client for the NATS JetStream key-value store, which is a stream with one subject per key.
//!
//! Sources: the NATS client protocol, and ADR-8 of nats-architecture-and-design.

use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_node::{ErrorCode, ErrorReply, Key, Value};
use ordalia_runner::target::{BoxedFuture, TargetError};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use serde_json::json;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::call::{Call, Connection, KvResult, Outcome};
use super::spec::{ClientKey, Connector, Credentials, ProtocolSpec, Requests, boxed};
use crate::deployment::{Deployment, Member};
use crate::error::impossible;
use crate::lines::{block, line};
use crate::socket::{connect, is_quiet};
use crate::{excerpt, plain};

pub(super) const SPEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Fixed(&["read", "write", "cas"]),
    keys: &[ClientKey::LocalReads],
    credentials: Credentials::Unsupported,
    connector: Connector::Network(|endpoint| boxed(Nats::connect(endpoint.address()))),
    status: None,
    set_up: Some(|deployment, member| Box::pin(create_bucket(deployment, member))),
};

const STREAM: &str = "KV_ordalia";
const KEYS: &str = "$KV.ordalia";
/// JetStream error codes.
const NO_MESSAGE: u64 = 10_037;
const WRONG_SEQUENCE: u64 = 10_071;

/// A key's value and sequence number, or the error from reading it.
type Entry = Result<(Value, u64), ErrorReply>;

struct Nats {
    stream: BufReader<TcpStream>,
    inbox: String,
    sent: u64,
}

/// Creates the bucket with up to five replicas. This fails until the first election is over, so it retries until the
/// start timeout expires.
async fn create_bucket(deployment: &Deployment, member: &Member) -> Result<(), TargetError> {
    let address = member.environment.listen;
    let nodes = member.environment.nodes.len();
    let limit = deployment.file.start_limit();
    let config = json!({
        "name": STREAM, "subjects": [format!("{KEYS}.>")], "max_msgs_per_subject": 1, "discard": "new",
        "storage": "file", "num_replicas": nodes.min(5), "allow_direct": true,
    });
    let started_at = Instant::now();
    loop {
        let attempt = async {
            Nats::connect(address)
                .await?
                .request(&format!("$JS.API.STREAM.CREATE.{STREAM}"), "", &config.to_string())
                .await
        };
        match timeout(Duration::from_secs(2), attempt).await {
            Ok(Ok((_, response))) if response.get("config").is_some() => return Ok(()),
            other if started_at.elapsed() > limit => {
                return Err(TargetError::Unavailable(format!("cannot create the bucket: {other:?}")));
            }
            _ => sleep(Duration::from_millis(100)).await,
        }
    }
}

impl Nats {
    async fn connect(address: SocketAddr) -> io::Result<Self> {
        let mut stream = connect(address).await?;
        let inbox = format!("_INBOX.{:x}", rand::random::<u64>());
        let options = json!({"verbose": false, "headers": true, "no_responders": true});
        stream.write_all(format!("CONNECT {options}\r\nSUB {inbox}.* 1\r\nPING\r\n").as_bytes()).await?;
        while line(&mut stream).await? != "PONG" {}
        Ok(Self { stream, inbox, sent: 0 })
    }

    /// Returns the response headers and JSON body.
    async fn request(&mut self, subject: &str, headers: &str, body: &str) -> io::Result<(String, Value)> {
        self.sent += 1;
        let inbox = format!("{}.{}", self.inbox, self.sent);
        let headers = format!("NATS/1.0\r\n{headers}\r\n");
        let lengths = format!("{} {}", headers.len(), headers.len() + body.len());
        self.stream
            .write_all(format!("HPUB {subject} {inbox} {lengths}\r\n{headers}{body}\r\n").as_bytes())
            .await?;
        loop {
            match line(&mut self.stream).await?.split_whitespace().collect::<Vec<_>>()[..] {
                ["PING"] => self.stream.write_all(b"PONG\r\n").await?,
                ["MSG" | "HMSG", to, .., length] => {
                    let message = block(&mut self.stream, length).await?;
                    let (headers, body) = message.split_once("\r\n\r\n").unwrap_or(("", &message));
                    if to == inbox {
                        return Ok((headers.to_owned(), serde_json::from_str(body).unwrap_or_default()));
                    }
                }
                _ => {}
            }
        }
    }

    /// Reads a key. Any replica can serve a *direct* get; other gets are served by the stream leader.
    async fn get(&mut self, key: &Key, is_direct: bool) -> io::Result<Entry> {
        let subject = format!("$JS.API.{}.GET.{STREAM}", if is_direct { "DIRECT" } else { "STREAM.MSG" });
        let (headers, response) =
            self.request(&subject, "", &json!({"last_by_subj": format!("{KEYS}.{key}")}).to_string()).await?;
        let direct = headers
            .lines()
            .find_map(|line| Some((response.clone(), line.strip_prefix("Nats-Sequence: ")?.parse().ok()?)));
        let stored = BASE64_STANDARD
            .decode(plain(&response["message"]["data"]))
            .ok()
            .and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let is_absent = headers.starts_with("NATS/1.0 404") || response["error"]["err_code"] == NO_MESSAGE;
        let code = if is_absent { ErrorCode::KeyDoesNotExist } else { ErrorCode::TemporarilyUnavailable };
        Ok(direct
            .or(stored.zip(response["message"]["seq"].as_u64()))
            .ok_or_else(|| refusal(code, &headers, &response)))
    }

    async fn put(&mut self, key: &Key, value: &Value, after: Option<u64>) -> io::Result<KvResult> {
        let condition = after
            .map_or(String::new(), |sequence| format!("Nats-Expected-Last-Subject-Sequence: {sequence}\r\n"));
        let (headers, response) =
            self.request(&format!("{KEYS}.{key}"), &condition, &value.to_string()).await?;
        let code = match response.get("error") {
            None if response["seq"].is_u64() => {
                return Ok(Ok(after.map_or(KvResponse::WriteOk, |_| KvResponse::CasOk)));
            }
            // "No responders": nothing is subscribed to the subject, so the write was not delivered.
            None if headers.starts_with("NATS/1.0 503") => ErrorCode::TemporarilyUnavailable,
            Some(error) if error["err_code"] == WRONG_SEQUENCE => ErrorCode::TxnConflict,
            _ => ErrorCode::Crash,
        };
        Ok(Err(refusal(code, &headers, &response)))
    }

    async fn serve(&mut self, request: KvRequest, is_direct: bool) -> io::Result<KvResult> {
        match request {
            KvRequest::Read { key } => {
                Ok(self.get(&key, is_direct).await?.map(|(value, _)| KvResponse::ReadOk { value }))
            }
            KvRequest::Write { key, value } => self.put(&key, &value, None).await,
            KvRequest::Cas { key, from, to, create_if_not_exists } => match self.get(&key, false).await? {
                Ok((value, sequence)) if value == from => self.put(&key, &to, Some(sequence)).await,
                Ok((value, _)) => {
                    Ok(Err(ErrorReply::new(ErrorCode::PreconditionFailed, format!("found {value}"))))
                }
                Err(absent) if create_if_not_exists && absent.code == ErrorCode::KeyDoesNotExist => {
                    self.put(&key, &to, Some(0)).await
                }
                Err(refusal) => Ok(Err(refusal)),
            },
            _ => Err(impossible("expected a read, a write or a cas")),
        }
    }
}

fn refusal(code: ErrorCode, headers: &str, response: &Value) -> ErrorReply {
    ErrorReply::new(code, excerpt(response["error"]["description"].as_str().unwrap_or(headers)))
}

impl Connection for Nats {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { is_quiet(&self.stream) })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let request = call.request.read().map_err(|error| impossible(error.to_string()))?;
            self.serve(request, call.file.client.local_reads).await.map(Outcome::from)
        })
    }
}
