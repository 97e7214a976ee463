//! The JSON gateway of etcd 3: each register is a key, with its value as JSON.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_node::{ErrorCode, Key, Refusal, Status, Value};
use ordalia_runner::target::Async;
use ordalia_vocabulary::kv::{KvAnswer, KvRequest};
use serde_json::json;
use tokio::time::timeout;

use super::{Call, Connection, Http, Outcome, Served};
use crate::access::Access;
use crate::deployment::Member;
use crate::error::{denied, impossible, malformed};
use crate::lock;

/// The messages for missing or wrong credentials. Their gRPC codes are those of other errors too.
const DENIED: [&str; 4] =
    ["user name is empty", "authentication failed", "authentication is not enabled", "permission denied"];

pub(super) struct Etcd {
    http: Http,
    access: Arc<Access>,
    /// Whether the server has refused the token of this connection. It forgets all tokens when it restarts.
    is_expired: bool,
}

/// The status of a server that knows a leader.
pub(crate) async fn status(member: &Member, within: Duration) -> Result<Status, String> {
    let status = timeout(within, async { Etcd::connect(member).await?.status().await }).await;
    status.map_err(|_| format!("no answer within {within:?}"))?.map_err(|error| error.to_string())
}

impl Etcd {
    /// Connects, and logs in unless a token of this server is known.
    pub async fn connect(member: &Member) -> io::Result<Self> {
        let access = &member.access;
        let http = Http::connect(member.place.listen, access).await?;
        let mut own = Self { http, access: Arc::clone(access), is_expired: false };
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
        // Errors from before the gateway are plain text.
        let json: Value =
            serde_json::from_str(&answer.text).unwrap_or_else(|_| json!({"error": answer.text.trim()}));
        if let Some(text) =
            json["error"].as_str().filter(|text| DENIED.iter().any(|part| text.contains(part)))
        {
            return Err(denied(text));
        }
        if answer.number == Some(401) {
            self.is_expired = true;
            lock(&self.access.etcd_token).take_if(|token| self.http.authorization.as_ref() == Some(token));
        }
        Ok((answer.number.unwrap_or_default(), json))
    }

    async fn status(&mut self) -> io::Result<Status> {
        let (_, status) = self.post("/v3/maintenance/status", &json!({})).await?;
        let (_, list) = self.post("/v3/cluster/member/list", &json!({})).await?;
        let leader =
            list["members"].as_array().into_iter().flatten().find(|member| member["ID"] == status["leader"]);
        // Members may have other names than ours. A term without a leader would look like an election.
        let leader = leader.ok_or_else(|| io::Error::other("it has no leader"))?["name"]
            .as_str()
            .and_then(|name| name.parse().ok());
        let number = |name: &str| status[name].as_str().and_then(|text| text.parse::<u64>().ok());
        let shown = |(theirs, ours): (&str, &str)| Some((ours.to_owned(), number(theirs)?.into()));
        let fields =
            [("raftIndex", "commit_index"), ("raftAppliedIndex", "applied_index"), ("dbSize", "bytes")];
        Ok(Status {
            role: if status["leader"] == status["header"]["member_id"] { "leader" } else { "follower" }
                .to_owned(),
            term: leader.and(number("raftTerm")),
            leader,
            fields: fields.into_iter().filter_map(shown).collect(),
        })
    }
}

impl Connection for Etcd {
    fn is_open(&mut self) -> Async<'_, bool> {
        Box::pin(async { !self.is_expired && self.http.is_open().await })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> Async<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let request = call.request.read().map_err(|error| impossible(error.to_string()))?;
            let (path, body) = match &request {
                KvRequest::Read { key } => {
                    ("/v3/kv/range", json!({"key": name(key), "serializable": call.file.client.local_reads}))
                }
                KvRequest::Write { key, value } => ("/v3/kv/put", put(key, value)),
                KvRequest::Delete { key } => ("/v3/kv/deleterange", json!({"key": name(key)})),
                KvRequest::Cas { key, from, to, create_if_not_exists } => {
                    ("/v3/kv/txn", exchange(key, from, to, *create_if_not_exists))
                }
                KvRequest::Transfer { .. } => return Err(impossible("etcd has no such request")),
            };
            match self.post(path, &body).await? {
                (200, answer) => parse_reply(&request, &answer).map(Outcome::from),
                (status, answer) => Ok(Err(refusal(status, &answer)).into()),
            }
        })
    }
}

fn name(Key(key): &Key) -> String {
    BASE64_STANDARD.encode(key.as_bytes())
}

fn put(key: &Key, value: &Value) -> Value {
    json!({"key": name(key), "value": BASE64_STANDARD.encode(value.to_string().as_bytes())})
}

/// A transaction that puts the value if the register has the expected one, and reads it otherwise. If `create`, an
/// absent register is created.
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

/// Parses a reply with status 200. Fields that are false, 0 or empty are absent.
fn parse_reply(request: &KvRequest, answer: &Value) -> io::Result<Served> {
    let absent = || Refusal::new(ErrorCode::KeyDoesNotExist, "no such key");
    let succeeded = |txn: &Value| txn["succeeded"].as_bool().unwrap_or_default();
    Ok(match request {
        KvRequest::Read { .. } => value(answer)?.map(|value| KvAnswer::ReadOk { value }).ok_or_else(absent),
        KvRequest::Write { .. } => Ok(KvAnswer::WriteOk),
        KvRequest::Delete { .. } if answer.get("deleted").is_some() => Ok(KvAnswer::DeleteOk),
        KvRequest::Cas { .. } if succeeded(answer) => Ok(KvAnswer::CasOk),
        KvRequest::Cas { from, create_if_not_exists, .. } => {
            let mut failed = &answer["responses"][0];
            if *create_if_not_exists {
                let nested = &failed["response_txn"];
                if succeeded(nested) {
                    return Ok(Ok(KvAnswer::CasOk));
                }
                failed = &nested["responses"][0];
            }
            let found = value(&failed["response_range"])?;
            let other = |found| format!("expected {from}, found {found}");
            Err(found.map_or_else(absent, |found| Refusal::new(ErrorCode::PreconditionFailed, other(found))))
        }
        KvRequest::Delete { .. } | KvRequest::Transfer { .. } => Err(absent()),
    })
}

/// Parses the value in the reply to a range request for one key.
fn value(range: &Value) -> io::Result<Option<Value>> {
    let Some(pair) = range["kvs"].get(0) else { return Ok(None) };
    let bytes = pair["value"].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
    let read = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
    read.map(Some).ok_or_else(|| malformed(format!("the value is not JSON: {pair}")))
}

/// Converts an error, by its gRPC code (`google.rpc.Code`). Only errors from before the proposal are definite.
fn refusal(status: i64, answer: &Value) -> Refusal {
    let code = match answer["code"].as_u64() {
        Some(3) => ErrorCode::MalformedRequest,
        Some(4) => ErrorCode::Timeout,
        _ => ErrorCode::Crash,
    };
    let text = answer["error"].as_str().unwrap_or("error without text");
    Refusal::new(code, format!("{text} (HTTP {status})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cas(create_if_not_exists: bool) -> KvRequest {
        KvRequest::Cas { key: Key::new("k"), from: json!(1), to: json!(2), create_if_not_exists }
    }

    fn code(served: Served) -> ErrorCode {
        served.unwrap_err().code
    }

    #[test]
    fn absent_fields_count_as_false() {
        let read = KvRequest::Read { key: Key::new("k") };
        assert_eq!(code(parse_reply(&read, &json!({})).unwrap()), ErrorCode::KeyDoesNotExist);
        let held = json!({"kvs": [{"key": "aw==", "value": "Mg=="}]});
        assert_eq!(parse_reply(&read, &held).unwrap(), Ok(KvAnswer::ReadOk { value: json!(2) }));
        let failed = |range: &Value| json!({"responses": [{"response_range": range}]});
        assert_eq!(code(parse_reply(&cas(false), &failed(&held)).unwrap()), ErrorCode::PreconditionFailed);
        assert_eq!(code(parse_reply(&cas(false), &failed(&json!({}))).unwrap()), ErrorCode::KeyDoesNotExist);
        assert_eq!(parse_reply(&cas(false), &json!({"succeeded": true})).unwrap(), Ok(KvAnswer::CasOk));
        let nested = json!({"responses": [{"response_txn": {"succeeded": true}}]});
        assert_eq!(parse_reply(&cas(true), &nested).unwrap(), Ok(KvAnswer::CasOk));
    }

    #[test]
    fn unknown_errors_are_indefinite() {
        assert!(
            refusal(400, &json!({"code": 3, "error": "etcdserver: key is not provided"})).code.is_definite()
        );
        assert!(
            !refusal(503, &json!({"code": 14, "error": "etcdserver: request timed out"})).code.is_definite()
        );
        assert!(!refusal(500, &json!({})).code.is_definite());
    }
}
