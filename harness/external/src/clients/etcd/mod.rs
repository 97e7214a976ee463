//! A client for the etcd 3 JSON gateway. Each register is a key with a JSON value.

mod leases;
mod locks;
mod shared;
mod watch_logs;
mod watches;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_generator::Reply;
use ordalia_node::{Body, ErrorCode, ErrorReply, Key, Status, Value};
use ordalia_runner::target::{BoxedFuture, TargetError};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::lease::LeaseRequest;
use ordalia_vocabulary::lock::LockRequest;
use ordalia_vocabulary::revisions::RevisionRequest;
use ordalia_vocabulary::scan::{Scan, ScanOk};
use serde_json::json;
pub(crate) use shared::Shared;
use tokio::time::timeout;
use watch_logs::LogRequest;

use super::Http;
use super::call::{Call, Connection, Outcome, Served, still_open};
use crate::access::Access;
use crate::deployment::Member;
use crate::error::{denied, impossible, malformed};
use crate::lock;

/// The messages for missing or invalid credentials. Their gRPC codes are shared with other errors.
const DENIED: [&str; 4] =
    ["user name is empty", "authentication failed", "authentication is not enabled", "permission denied"];

pub(crate) struct Etcd {
    http: Http,
    access: Arc<Access>,
    shared: Arc<Shared>,
    /// Set when the connection must not be reused, because it has carried a watch or the server has rejected its auth
    /// token. A server forgets all tokens when it restarts.
    is_spent: bool,
    /// Member names by ID, cached from the last member list.
    names: BTreeMap<String, String>,
}

/// Why a multi-step request produced no response.
enum Failure {
    Refused(ErrorReply),
    Lost(io::Error),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Lost(error)
    }
}

impl Failure {
    /// Replaces the error code if the server rejected the request.
    fn with_code(self, code: ErrorCode) -> Self {
        match self {
            Self::Refused(refusal) => Self::Refused(ErrorReply { code, ..refusal }),
            lost @ Self::Lost(_) => lost,
        }
    }
}

/// The status of a server that knows a leader. It uses the `kept` connection if that is open, and leaves its connection there.
pub(crate) async fn status(
    kept: &mut Option<Etcd>,
    member: &Member,
    within: Duration,
) -> Result<Status, TargetError> {
    let request = async {
        let mut connection = match still_open(kept.take()).await {
            Some(connection) => connection,
            None => Etcd::connect(member, Arc::default()).await?,
        };
        let status = connection.status().await?;
        *kept = Some(connection);
        io::Result::Ok(status)
    };
    let status = timeout(within, request).await;
    status.map_err(|_| TargetError::Timeout(within))?.map_err(TargetError::Io)
}

impl Etcd {
    /// Connects and, if a user is configured, authenticates. A cached token for this server is reused.
    pub async fn connect(member: &Member, shared: Arc<Shared>) -> io::Result<Self> {
        let access = &member.access;
        let http = Http::connect(member.place.listen, access).await?;
        let mut own =
            Self { http, access: Arc::clone(access), shared, is_spent: false, names: BTreeMap::new() };
        own.http.authorization = lock(&access.etcd_token).clone();
        if access.user.is_some() && own.http.authorization.is_none() {
            let credentials = json!({"name": access.user, "password": access.password});
            let (status, answer) = own.post("/v3/auth/authenticate", &credentials).await?;
            let token =
                answer["token"].as_str().ok_or_else(|| io::Error::other(refusal(status, &answer).text))?;
            own.http.authorization = Some(token.to_owned());
            *lock(&access.etcd_token) = Some(token.to_owned());
        }
        Ok(own)
    }

    async fn post(&mut self, path: &str, body: &Value) -> io::Result<(i64, Value)> {
        let answer = self.http.send("POST", path, &[].into(), Some(body.to_string())).await?;
        // Errors raised before the request reaches the gateway are plain text.
        let json: Value =
            serde_json::from_str(&answer.text).unwrap_or_else(|_| json!({"error": answer.text.trim()}));
        if let Some(text) =
            json["error"].as_str().filter(|text| DENIED.iter().any(|part| text.contains(part)))
        {
            return Err(denied(text));
        }
        if answer.number == Some(401) {
            self.is_spent = true;
            lock(&self.access.etcd_token).take_if(|token| self.http.authorization.as_ref() == Some(token));
        }
        Ok((answer.number.unwrap_or_default(), json))
    }

    /// Posts a request and returns the response body. Any status other than 200 is a failure.
    async fn ask(&mut self, path: &str, body: &Value) -> Result<Value, Failure> {
        match self.post(path, body).await? {
            (200, answer) => Ok(answer),
            (status, answer) => Err(Failure::Refused(refusal(status, &answer))),
        }
    }

    async fn serve_register(&mut self, request: KvRequest, is_local: bool) -> Result<KvResponse, Failure> {
        let (path, body) = match &request {
            KvRequest::Read { key } => ("/v3/kv/range", json!({"key": name(key), "serializable": is_local})),
            KvRequest::Write { key, value } => ("/v3/kv/put", put(key, value)),
            KvRequest::Delete { key } => ("/v3/kv/deleterange", json!({"key": name(key)})),
            KvRequest::Cas { key, from, to, create_if_not_exists } => {
                ("/v3/kv/txn", exchange(key, from, to, *create_if_not_exists))
            }
            KvRequest::Transfer { .. } => return Err(impossible("etcd does not support this request").into()),
        };
        parse_reply(&request, &self.ask(path, &body).await?)?.map_err(Failure::Refused)
    }

    async fn serve_scan(&mut self, scan: &Scan, is_local: bool) -> Result<ScanOk, Failure> {
        let range =
            json!({"key": name(&scan.start_key), "range_end": name(&scan.end_key), "serializable": is_local});
        let answer = self.ask("/v3/kv/range", &range).await?;
        let mut rows = Vec::new();
        // The list is absent if the range is empty.
        for pair in answer["kvs"].as_array().into_iter().flatten() {
            rows.push((key_of_pair(pair)?, stored(pair)?));
        }
        Ok(ScanOk { rows })
    }

    async fn serve(&mut self, Call { request, file, .. }: Call<'_>) -> Result<Body, Failure> {
        Ok(if LockRequest::TYPES.contains(&request.kind()) {
            Body::new(&self.serve_lock(typed(request)?, !file.client.unfenced_locks).await?)
        } else if LeaseRequest::TYPES.contains(&request.kind()) {
            Body::new(&self.serve_lease(typed(request)?).await?)
        } else if RevisionRequest::TYPES.contains(&request.kind()) {
            Body::new(&self.serve_revisions(typed(request)?).await?)
        } else if request.kind() == Scan::TYPE {
            let scan: Scan = typed(request)?;
            Body::new(&self.serve_scan(&scan, file.client.local_reads).await?)
        } else if LogRequest::TYPES.contains(&request.kind()) {
            match typed(request)? {
                LogRequest::Set { path, value } => Body::new(&self.set(&path, &value).await?),
                LogRequest::WatchLog { key, owner } => Body::new(&self.watch_log(key, owner).await?),
            }
        } else {
            Body::new(&self.serve_register(typed(request)?, file.client.local_reads).await?)
        })
    }

    async fn status(&mut self) -> io::Result<Status> {
        let (_, status) = self.post("/v3/maintenance/status", &json!({})).await?;
        let leader_id = status["leader"].to_string();
        if self.names.get(&leader_id).is_none_or(String::is_empty) {
            let (_, list) = self.post("/v3/cluster/member/list", &json!({})).await?;
            for member in list["members"].as_array().into_iter().flatten() {
                self.names
                    .insert(member["ID"].to_string(), member["name"].as_str().unwrap_or_default().to_owned());
            }
        }
        // Fail if the leader is unknown, because a term without a leader would look like an election. Member names
        // need not match our node IDs, in which case neither leader nor term is reported.
        let leader =
            self.names.get(&leader_id).ok_or_else(|| io::Error::other("it has no leader"))?.parse().ok();
        let shown = |(theirs, ours): (&str, &str)| Some((ours.to_owned(), number(&status[theirs])?.into()));
        let fields =
            [("raftIndex", "commit_index"), ("raftAppliedIndex", "applied_index"), ("dbSize", "bytes")];
        Ok(Status {
            role: if status["leader"] == status["header"]["member_id"] { "leader" } else { "follower" }
                .to_owned(),
            term: leader.and(number(&status["raftTerm"])),
            leader,
            fields: fields.into_iter().filter_map(shown).collect(),
        })
    }
}

impl Connection for Etcd {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { !self.is_spent && self.http.is_open().await })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            match self.serve(call).await {
                Ok(answer) => Ok(Outcome::Done(Reply::Response(answer))),
                Err(Failure::Refused(refusal)) => Ok(Outcome::Done(Reply::Refused(refusal))),
                Err(Failure::Lost(error)) => Err(error),
            }
        })
    }
}

fn typed<R: serde::de::DeserializeOwned>(request: &Body) -> io::Result<R> {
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
fn revision(answer: &Value) -> io::Result<u64> {
    field(&answer["header"], "revision")
}

fn name(Key(key): &Key) -> String {
    BASE64_STANDARD.encode(key.as_bytes())
}

fn put(key: &Key, value: &Value) -> Value {
    json!({"key": name(key), "value": BASE64_STANDARD.encode(value.to_string().as_bytes())})
}

/// Builds a compare-and-set transaction, which writes `to` if the key holds `from` and reads the key otherwise. If
/// `create` is set, it also writes a missing key.
fn exchange(key: &Key, from: &Value, to: &Value, create: bool) -> Value {
    let expected = BASE64_STANDARD.encode(from.to_string().as_bytes());
    let holds = json!({"key": name(key), "target": "VALUE", "result": "EQUAL", "value": expected});
    let put_it = json!({"requestPut": put(key, to)});
    let look = json!({"requestRange": {"key": name(key)}});
    let otherwise = if create {
        let absent = json!({"key": name(key), "target": "VERSION", "result": "EQUAL", "version": "0"});
        json!({"requestTxn": {"compare": [absent], "success": [put_it.clone()], "failure": [look]}})
    } else {
        look
    };
    json!({"compare": [holds], "success": [put_it], "failure": [otherwise]})
}

/// Parses a successful response. The gateway omits fields that are false, zero or empty.
fn parse_reply(request: &KvRequest, answer: &Value) -> io::Result<Served> {
    let absent = || ErrorReply::new(ErrorCode::KeyDoesNotExist, "no such key");
    let succeeded = |txn: &Value| txn["succeeded"].as_bool().unwrap_or_default();
    Ok(match request {
        KvRequest::Read { .. } => value(answer)?.map(|value| KvResponse::ReadOk { value }).ok_or_else(absent),
        KvRequest::Write { .. } => Ok(KvResponse::WriteOk),
        KvRequest::Delete { .. } if answer.get("deleted").is_some() => Ok(KvResponse::DeleteOk),
        KvRequest::Cas { .. } if succeeded(answer) => Ok(KvResponse::CasOk),
        KvRequest::Cas { from, create_if_not_exists, .. } => {
            let mut failed = &answer["responses"][0];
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
    range["kvs"].get(0).map(stored).transpose()
}

/// Decodes the key of a key-value pair.
fn key_of_pair(pair: &Value) -> io::Result<Key> {
    let bytes = pair["key"].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
    text.map(Key).ok_or_else(|| malformed(format!("the key is not a base64-encoded string: {pair}")))
}

/// Decodes the value of a key-value pair.
fn stored(pair: &Value) -> io::Result<Value> {
    let bytes = pair["value"].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    let read = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    read.ok_or_else(|| malformed(format!("the value is not JSON: {pair}")))
}

/// Converts an error based on its gRPC code (`google.rpc.Code`). Only errors raised before the proposal and
/// out-of-range revisions are definite.
fn refusal(status: i64, answer: &Value) -> ErrorReply {
    let code = match answer["code"].as_u64() {
        Some(3) => ErrorCode::MalformedRequest,
        Some(4) => ErrorCode::Timeout,
        Some(11) => ErrorCode::PreconditionFailed,
        _ => ErrorCode::Crash,
    };
    let text = answer["error"].as_str().unwrap_or("error without text");
    ErrorReply::new(code, format!("{text} (HTTP {status})"))
}

#[cfg(test)]
mod tests;
