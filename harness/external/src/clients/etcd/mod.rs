//! A client for the etcd 3 JSON gateway. Each register is a key with a JSON value.

mod leases;
mod locks;
mod shared;
mod watch_logs;
mod watches;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode, ErrorReply, Key, Status, Value};
use ordalia_runner::target::BoxedFuture;
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::lease::LeaseRequest;
use ordalia_vocabulary::lock::LockRequest;
use ordalia_vocabulary::revisions::RevisionRequest;
use ordalia_vocabulary::scan::{Scan, ScanOk};
use serde_json::json;
pub(crate) use shared::SharedState;
use watch_logs::LogRequest;

use super::Http;
use super::call::{Call, Connection, KvResult, Outcome};
use super::spec::{
    ClientKey, Connecting, Connector, Credentials, ProtocolSpec, Requests, StatusConnection, boxed,
};
use crate::access::Access;
use crate::deployment::Member;
use crate::error::{denied, impossible, malformed};
use crate::lock;

pub(super) const SPEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Fixed(&[
        "read",
        "write",
        "cas",
        "delete",
        "scan",
        "acquire",
        "release",
        "grant_lease",
        "keep_alive",
        "read_lease",
        "change",
        "watch_changes",
        "compact",
        "SET",
        "watch_log",
    ]),
    keys: &[ClientKey::LocalReads, ClientKey::UnfencedLocks],
    credentials: Credentials::UserAndPassword,
    connector: Connector::Network(|endpoint| {
        boxed(Etcd::connect(endpoint.member, Arc::clone(&endpoint.deployment.etcd)))
    }),
    status: Some(connect_for_status),
    set_up: None,
};

/// etcd's error messages for missing or invalid credentials. They are matched by text, because other errors use the
/// same gRPC codes.
const DENIED: [&str; 4] =
    ["user name is empty", "authentication failed", "authentication is not enabled", "permission denied"];

struct Etcd {
    http: Http,
    access: Arc<Access>,
    shared: Arc<SharedState>,
    /// Set when the connection must not be reused, because it has carried a watch or the server has rejected its auth
    /// token. A server forgets all tokens when it restarts.
    is_retired: bool,
    /// Member names by ID, cached from the last member list.
    names: BTreeMap<String, String>,
}

/// Why a multi-step request produced no response.
enum Failure {
    Refused(ErrorReply),
    Io(io::Error),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl Failure {
    /// Replaces the error code if the server rejected the request.
    fn with_code(self, code: ErrorCode) -> Self {
        match self {
            Self::Refused(refusal) => Self::Refused(ErrorReply { code, ..refusal }),
            error @ Self::Io(_) => error,
        }
    }
}

impl Etcd {
    /// Connects and, if a user is configured, authenticates. A cached token for this server is reused.
    async fn connect(member: &Member, shared: Arc<SharedState>) -> io::Result<Self> {
        let access = &member.access;
        let http = Http::connect(member.environment.listen, access).await?;
        let mut client =
            Self { http, access: Arc::clone(access), shared, is_retired: false, names: BTreeMap::new() };
        client.http.authorization = lock(&access.etcd_token).clone();
        if access.user.is_some() && client.http.authorization.is_none() {
            let credentials = json!({"name": access.user, "password": access.password});
            let (status, response) = client.post("/v3/auth/authenticate", &credentials).await?;
            let token = response["token"]
                .as_str()
                .ok_or_else(|| io::Error::other(refusal(status, &response).text))?;
            client.http.authorization = Some(token.to_owned());
            *lock(&access.etcd_token) = Some(token.to_owned());
        }
        Ok(client)
    }

    async fn post(&mut self, path: &str, body: &Value) -> io::Result<(i64, Value)> {
        let response = self.http.send("POST", path, &[].into(), Some(body.to_string())).await?;
        let json: Value = match serde_json::from_str(&response.text) {
            Ok(json) => json,
            // Errors raised before the request reaches the gateway are plain text.
            Err(_) if response.is_error => json!({"error": response.text.trim()}),
            // The gateway omits empty fields, so this must not be read as a response without any.
            Err(_) => return Err(io::Error::other(format!("the response is incomplete: {response}"))),
        };
        if let Some(text) =
            json["error"].as_str().filter(|text| DENIED.iter().any(|part| text.contains(part)))
        {
            return Err(denied(text));
        }
        if response.number == Some(401) {
            self.is_retired = true;
            lock(&self.access.etcd_token).take_if(|token| self.http.authorization.as_ref() == Some(token));
        }
        Ok((response.number.unwrap_or_default(), json))
    }

    /// Posts a request and returns the response body. Any status other than 200 is a failure.
    async fn request_ok(&mut self, path: &str, body: &Value) -> Result<Value, Failure> {
        match self.post(path, body).await? {
            (200, response) => Ok(response),
            (status, response) => Err(Failure::Refused(refusal(status, &response))),
        }
    }

    async fn serve_register(&mut self, request: KvRequest, is_local: bool) -> Result<KvResponse, Failure> {
        let (path, body) = match &request {
            KvRequest::Read { key } => {
                ("/v3/kv/range", json!({"key": encode_key(key), "serializable": is_local}))
            }
            KvRequest::Write { key, value } => ("/v3/kv/put", put(key, value)),
            KvRequest::Delete { key } => ("/v3/kv/deleterange", json!({"key": encode_key(key)})),
            KvRequest::Cas { key, from, to, create_if_not_exists } => {
                ("/v3/kv/txn", cas_txn(key, from, to, *create_if_not_exists))
            }
            KvRequest::Transfer { .. } => return Err(impossible("etcd does not support this request").into()),
        };
        parse_reply(&request, &self.request_ok(path, &body).await?)?.map_err(Failure::Refused)
    }

    async fn serve_scan(&mut self, scan: &Scan, is_local: bool) -> Result<ScanOk, Failure> {
        let range = json!({"key": encode_key(&scan.start_key), "range_end": encode_key(&scan.end_key), "serializable": is_local});
        let response = self.request_ok("/v3/kv/range", &range).await?;
        let mut rows = Vec::new();
        // The list is absent if the range is empty.
        for pair in response["kvs"].as_array().into_iter().flatten() {
            rows.push((decode_key(pair)?, decode_value(pair)?));
        }
        Ok(ScanOk { rows })
    }

    async fn serve(&mut self, Call { request, file, .. }: Call<'_>) -> Result<Body, Failure> {
        Ok(if LockRequest::TYPES.contains(&request.kind()) {
            Body::new(&self.serve_lock(parse_request(request)?, !file.client.unfenced_locks).await?)
        } else if LeaseRequest::TYPES.contains(&request.kind()) {
            Body::new(&self.serve_lease(parse_request(request)?).await?)
        } else if RevisionRequest::TYPES.contains(&request.kind()) {
            Body::new(&self.serve_revisions(parse_request(request)?).await?)
        } else if request.kind() == Scan::TYPE {
            let scan: Scan = parse_request(request)?;
            Body::new(&self.serve_scan(&scan, file.client.local_reads).await?)
        } else if LogRequest::TYPES.contains(&request.kind()) {
            match parse_request(request)? {
                LogRequest::Set { path, value } => Body::new(&self.set(&path, &value).await?),
                LogRequest::WatchLog { key, owner } => Body::new(&self.watch_log(key, owner).await?),
            }
        } else {
            Body::new(&self.serve_register(parse_request(request)?, file.client.local_reads).await?)
        })
    }

    async fn query_status(&mut self) -> io::Result<Status> {
        let (_, status) = self.post("/v3/maintenance/status", &json!({})).await?;
        let leader_id = status["leader"].to_string();
        if self.names.get(&leader_id).is_none_or(String::is_empty) {
            let (_, list) = self.post("/v3/cluster/member/list", &json!({})).await?;
            for member in list["members"].as_array().into_iter().flatten() {
                self.names
                    .insert(member["ID"].to_string(), member["name"].as_str().unwrap_or_default().to_owned());
            }
        }
        // Fail if the node knows no leader, because reporting a term without one would look like an election. If the
        // leader's member name is not one of our node IDs, report neither the leader nor the term.
        let leader =
            self.names.get(&leader_id).ok_or_else(|| io::Error::other("it has no leader"))?.parse().ok();
        let rename_field =
            |(theirs, ours): (&str, &str)| Some((ours.to_owned(), number(&status[theirs])?.into()));
        let fields =
            [("raftIndex", "commit_index"), ("raftAppliedIndex", "applied_index"), ("dbSize", "bytes")];
        Ok(Status {
            role: if status["leader"] == status["header"]["member_id"] { "leader" } else { "follower" }
                .to_owned(),
            term: leader.and(number(&status["raftTerm"])),
            leader,
            fields: fields.into_iter().filter_map(rename_field).collect(),
        })
    }
}

impl Connection for Etcd {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { !self.is_retired && self.http.is_open().await })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            match self.serve(call).await {
                Ok(response) => Ok(Outcome::Reply(Reply::Response(response))),
                Err(Failure::Refused(refusal)) => Ok(Outcome::Reply(Reply::Refused(refusal))),
                Err(Failure::Io(error)) => Err(error),
            }
        })
    }
}

impl StatusConnection for Etcd {
    fn status(&mut self) -> BoxedFuture<'_, io::Result<Status>> {
        Box::pin(self.query_status())
    }
}

fn connect_for_status(member: &Member) -> Connecting<'_, dyn StatusConnection> {
    Box::pin(async move {
        // Status queries use no locks or watches, so they need no shared state.
        let etcd = Etcd::connect(member, Arc::default()).await?;
        Ok(Box::new(etcd) as Box<dyn StatusConnection>)
    })
}

fn parse_request<R: serde::de::DeserializeOwned>(request: &Body) -> io::Result<R> {
    request.read().map_err(|error| impossible(error.to_string()))
}

/// Parses a 64-bit integer, which the gateway encodes as a string.
fn number(text: &Value) -> Option<u64> {
    text.as_str()?.parse().ok()
}

/// Parses a required integer field.
fn field(object: &Value, name: &str) -> io::Result<u64> {
    number(&object[name]).ok_or_else(|| malformed(format!("expected {name} in {object}")))
}

/// Returns the store's revision at the time of the response.
fn revision(response: &Value) -> io::Result<u64> {
    field(&response["header"], "revision")
}

fn encode_key(Key(key): &Key) -> String {
    BASE64_STANDARD.encode(key.as_bytes())
}

fn put(key: &Key, value: &Value) -> Value {
    json!({"key": encode_key(key), "value": BASE64_STANDARD.encode(value.to_string().as_bytes())})
}

/// Builds a compare-and-set transaction, which writes `to` if the key holds `from` and reads the key otherwise. If
/// `create` is set, it also writes a missing key.
fn cas_txn(key: &Key, from: &Value, to: &Value, create: bool) -> Value {
    let expected = BASE64_STANDARD.encode(from.to_string().as_bytes());
    let holds = json!({"key": encode_key(key), "target": "VALUE", "result": "EQUAL", "value": expected});
    let write = json!({"requestPut": put(key, to)});
    let read = json!({"requestRange": {"key": encode_key(key)}});
    let on_mismatch = if create {
        let absent = json!({"key": encode_key(key), "target": "VERSION", "result": "EQUAL", "version": "0"});
        json!({"requestTxn": {"compare": [absent], "success": [write.clone()], "failure": [read]}})
    } else {
        read
    };
    json!({"compare": [holds], "success": [write], "failure": [on_mismatch]})
}

/// Parses a successful response. The gateway omits fields that are false, zero or empty.
fn parse_reply(request: &KvRequest, response: &Value) -> io::Result<KvResult> {
    let absent = || ErrorReply::new(ErrorCode::KeyDoesNotExist, "no such key");
    let succeeded = |txn: &Value| txn["succeeded"].as_bool().unwrap_or_default();
    Ok(match request {
        KvRequest::Read { .. } => {
            value(response)?.map(|value| KvResponse::ReadOk { value }).ok_or_else(absent)
        }
        KvRequest::Write { .. } => Ok(KvResponse::WriteOk),
        KvRequest::Delete { .. } if response.get("deleted").is_some() => Ok(KvResponse::DeleteOk),
        KvRequest::Cas { .. } if succeeded(response) => Ok(KvResponse::CasOk),
        KvRequest::Cas { from, create_if_not_exists, .. } => {
            let mut failed = &response["responses"][0];
            if *create_if_not_exists {
                let nested = &failed["response_txn"];
                if succeeded(nested) {
                    return Ok(Ok(KvResponse::CasOk));
                }
                failed = &nested["responses"][0];
            }
            let found = value(&failed["response_range"])?;
            let other = |found| format!("expected {from}, found {found}");
            Err(found
                .map_or_else(absent, |found| ErrorReply::new(ErrorCode::PreconditionFailed, other(found))))
        }
        KvRequest::Delete { .. } | KvRequest::Transfer { .. } => Err(absent()),
    })
}

/// Parses the value from a single-key range response.
fn value(range: &Value) -> io::Result<Option<Value>> {
    range["kvs"].get(0).map(decode_value).transpose()
}

/// Decodes the key of a key-value pair.
fn decode_key(pair: &Value) -> io::Result<Key> {
    let bytes = pair["key"].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
    text.map(Key).ok_or_else(|| malformed(format!("the key is not a base64-encoded string: {pair}")))
}

/// Decodes the value of a key-value pair.
fn decode_value(pair: &Value) -> io::Result<Value> {
    let bytes = pair["value"].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    let read = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    read.ok_or_else(|| malformed(format!("the value is not JSON: {pair}")))
}

/// Converts an error based on its gRPC code (`google.rpc.Code`). Only `INVALID_ARGUMENT` (3), which is raised before
/// the request is proposed to Raft, and `OUT_OF_RANGE` (11) are definite failures.
fn refusal(status: i64, response: &Value) -> ErrorReply {
    let code = match response["code"].as_u64() {
        Some(3) => ErrorCode::MalformedRequest,
        Some(4) => ErrorCode::Timeout,
        Some(11) => ErrorCode::PreconditionFailed,
        _ => ErrorCode::Crash,
    };
    let text = response["error"].as_str().unwrap_or("error without text");
    ErrorReply::new(code, format!("{text} (HTTP {status})"))
}

#[cfg(test)]
mod tests;
