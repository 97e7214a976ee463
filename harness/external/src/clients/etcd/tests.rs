//! Tests the client against a fake gateway with scripted responses.

use ordalia_vocabulary::lock::LockResponse;
use ordalia_vocabulary::recipes::RecipeResponse;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::*;

/// The expected request path, a substring of the expected body, and the response to send.
type Exchange = (&'static str, &'static str, String);

/// Connects a client to a fake gateway that plays `script` and then closes the connection.
async fn client(shared: &Arc<SharedState>, script: Vec<Exchange>) -> Etcd {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let access = Arc::default();
    tokio::spawn(async move {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        for (path, part, reply) in script {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await.unwrap() > 0 {}
            let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: ")).unwrap();
            let mut body = vec![0; length.parse().unwrap()];
            stream.read_exact(&mut body).await.unwrap();
            let body = String::from_utf8(body).unwrap();
            assert!(head.starts_with(&format!("POST /v3/{path} ")) && body.contains(part), "{head}{body}");
            let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{reply}", reply.len());
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    });
    let http = Http::connect(address, &access).await.unwrap();
    Etcd { http, access, shared: Arc::clone(shared), is_retired: false, names: BTreeMap::new() }
}

/// Reduces a rejection to its error code. Panics on an I/O error.
fn outcome<T>(result: Result<T, Failure>) -> Result<T, ErrorCode> {
    result.map_err(|failure| match failure {
        Failure::Refused(refusal) => refusal.code,
        Failure::Io(error) => panic!("{error}"),
    })
}

fn step(path: &'static str, part: &'static str, reply: &Value) -> Exchange {
    (path, part, reply.to_string())
}

/// Connects a client to a gateway that grants the lock at revision 9 and then plays `then`.
async fn granted_lock_client(shared: &Arc<SharedState>, then: &[Exchange]) -> Etcd {
    let granted = [
        step("lease/grant", "TTL", &json!({"ID": "77"})),
        step("lock/lock", r#""lease":"77""#, &json!({"header": {"revision": "9"}, "key": "bC80ZA=="})),
    ];
    client(shared, [&granted, then].concat()).await
}

fn acquire() -> LockRequest {
    LockRequest::Acquire { key: Key::new("l"), owner: "c1".to_owned() }
}

fn release(token: u64) -> LockRequest {
    LockRequest::Release { key: Key::new("l"), owner: "c1".to_owned(), token }
}

#[tokio::test]
async fn fenced_acquire_fails_if_lock_key_is_gone() {
    let mut etcd = granted_lock_client(&Arc::default(), &[step("kv/range", "bC80ZA==", &json!({}))]).await;
    assert_eq!(outcome(etcd.serve_lock(acquire(), true).await), Err(ErrorCode::PreconditionFailed));
}

#[tokio::test]
async fn fenced_release_on_another_connection_reports_lost_lock() {
    let released = Ok(LockResponse::Released);
    let lost = Err(ErrorCode::PreconditionFailed);
    for (reply, expected) in [(json!({"succeeded": true}), released), (json!({}), lost)] {
        let shared = Arc::default();
        let held = step("kv/range", "bC80ZA==", &json!({"kvs": [{"create_revision": "5"}]}));
        let acquired = granted_lock_client(&shared, &[held]).await.serve_lock(acquire(), true).await;
        assert_eq!(outcome(acquired), Ok(LockResponse::Acquired { token: 5 }));
        let mut other = client(&shared, vec![step("kv/txn", r#""create_revision":5"#, &reply)]).await;
        assert_eq!(outcome(other.serve_lock(release(5), true).await), expected);
    }
}

#[tokio::test]
async fn unfenced_client_trusts_lock_service() {
    let mut etcd = granted_lock_client(&Arc::default(), &[step("lock/unlock", "bC80ZA==", &json!({}))]).await;
    assert_eq!(outcome(etcd.serve_lock(acquire(), false).await), Ok(LockResponse::Acquired { token: 9 }));
    assert_eq!(outcome(etcd.serve_lock(release(9), false).await), Ok(LockResponse::Released));
}

#[tokio::test]
async fn keep_alive_succeeds_only_if_response_has_ttl() {
    for (reply, expected) in [
        (
            json!({"result": {"ID": "7", "TTL": "2"}}),
            Ok(ordalia_vocabulary::lease::LeaseResponse::KeepAliveOk),
        ),
        (json!({"result": {"ID": "7"}}), Err(ErrorCode::KeyDoesNotExist)),
        (json!({"error": {"message": "no leader"}}), Err(ErrorCode::Crash)),
    ] {
        let mut etcd = client(&Arc::default(), vec![step("lease/keepalive", r#""ID":7"#, &reply)]).await;
        assert_eq!(outcome(etcd.serve_lease(LeaseRequest::KeepAlive { lease: 7 }).await), expected);
    }
}

/// Scripts a watch that is created and then sends `results`.
fn watch(part: &'static str, results: &[Value]) -> Exchange {
    let results = std::iter::once(json!({"created": true})).chain(results.iter().cloned());
    ("watch", part, results.map(|result| json!({"result": result}).to_string() + "\n").collect())
}

async fn serve_revisions(request: Value, exchange: Exchange) -> Result<Value, ErrorCode> {
    let mut etcd = client(&Arc::default(), vec![exchange]).await;
    let response = etcd.serve_revisions(serde_json::from_value(request).unwrap()).await;
    outcome(response).map(|response| json!(response))
}

/// Builds a request for a ten-minute watch, which the fake gateway closes early.
fn watch_request() -> Value {
    json!({"type": "watch_changes", "key": "a", "is_prefix": true, "from": 2, "for_ms": 600_000, "asks_progress": false})
}

#[tokio::test]
async fn canceled_watch_returns_events_received_so_far() {
    let one = json!({"key": "YQ==", "create_revision": "2", "mod_revision": "2", "value": "MQ=="});
    let two = json!({"key": "YQ==", "create_revision": "2", "mod_revision": "3", "value": "Mg=="});
    let results = [
        json!({"events": [{"kv": one}, {"kv": two, "prev_kv": one}]}),
        json!({"header": {"revision": "3"}}),
        json!({"events": [{"type": "DELETE", "kv": {"key": "YQ==", "mod_revision": "4"}}]}),
        json!({"canceled": true, "compact_revision": "9"}),
    ];
    let response = serve_revisions(watch_request(), watch(r#""range_end":"Yf8=""#, &results)).await.unwrap();
    let puts = json!([
        {"revision": 2, "key": "a", "type": "put", "value": 1, "created": true},
        {"revision": 3, "key": "a", "type": "put", "value": 2, "prev": 1, "created": false},
    ]);
    let delete = json!([{"revision": 4, "key": "a", "type": "delete"}]);
    assert_eq!(response["responses"], json!([{"events": puts}, {"progress": 3}, {"events": delete}]));
}

#[tokio::test]
async fn watch_from_compacted_revision_is_rejected() {
    let compacted = watch(r#""start_revision":2"#, &[json!({"canceled": true, "compact_revision": "9"})]);
    assert_eq!(serve_revisions(watch_request(), compacted).await, Err(ErrorCode::PreconditionFailed));
}

#[tokio::test]
async fn deleting_missing_key_fails() {
    let delete = |range: Value| {
        let reply = json!({"header": {"revision": "7"}, "responses": [{"response_delete_range": range}]});
        serve_revisions(
            json!({"type": "change", "txn": [["delete", "a", null]]}),
            step("kv/txn", "YQ==", &reply),
        )
    };
    assert_eq!(delete(json!({"deleted": "1"})).await.unwrap()["revision"], 7);
    assert_eq!(delete(json!({})).await, Err(ErrorCode::KeyDoesNotExist));
}

#[tokio::test]
async fn watch_log_resumes_across_connections() {
    let shared = Arc::default();
    let pair =
        |revision: u64| json!({"mod_revision": revision.to_string(), "version": (revision - 1).to_string()});
    let range = |now: u64| {
        step("kv/range", "", &json!({"header": {"revision": now.to_string()}, "kvs": [pair(now)]}))
    };
    let events = [4, 5].map(|revision| json!({"events": [{"kv": pair(revision)}]}));
    for (script, versions) in [
        (vec![range(3)], vec![]),
        (vec![range(5), watch(r#""start_revision":4"#, &events)], vec![3, 4]),
        (vec![range(5)], vec![3, 4]),
    ] {
        let log = client(&shared, script).await.watch_log(Key::new("k"), "c1".to_owned()).await;
        assert_eq!(outcome(log), Ok(RecipeResponse::Seen { versions }));
    }
}

fn cas(create_if_not_exists: bool) -> KvRequest {
    KvRequest::Cas { key: Key::new("k"), from: json!(1), to: json!(2), create_if_not_exists }
}

fn code(result: KvResult) -> ErrorCode {
    result.unwrap_err().code
}

#[test]
fn omitted_fields_are_treated_as_false_or_empty() {
    let read = KvRequest::Read { key: Key::new("k") };
    assert_eq!(code(parse_reply(&read, &json!({})).unwrap()), ErrorCode::KeyDoesNotExist);
    let held = json!({"kvs": [{"key": "aw==", "value": "Mg=="}]});
    assert_eq!(parse_reply(&read, &held).unwrap(), Ok(KvResponse::ReadOk { value: json!(2) }));
    let failed = |range: &Value| json!({"responses": [{"response_range": range}]});
    assert_eq!(code(parse_reply(&cas(false), &failed(&held)).unwrap()), ErrorCode::PreconditionFailed);
    assert_eq!(code(parse_reply(&cas(false), &failed(&json!({}))).unwrap()), ErrorCode::KeyDoesNotExist);
    assert_eq!(parse_reply(&cas(false), &json!({"succeeded": true})).unwrap(), Ok(KvResponse::CasOk));
    let nested = json!({"responses": [{"response_txn": {"succeeded": true}}]});
    assert_eq!(parse_reply(&cas(true), &nested).unwrap(), Ok(KvResponse::CasOk));
}

#[test]
fn unknown_errors_are_indefinite() {
    assert!(refusal(400, &json!({"code": 3, "error": "etcdserver: key is not provided"})).code.is_definite());
    assert!(!refusal(503, &json!({"code": 14, "error": "etcdserver: request timed out"})).code.is_definite());
    assert!(!refusal(500, &json!({})).code.is_definite());
}

#[tokio::test]
async fn scan_sends_both_bounds_and_decodes_rows() {
    let reply = json!({"kvs": [{"key": "Yg==", "value": "Nw=="}]});
    let script = vec![step("kv/range", r#""key":"YQ==","range_end":"Yw==""#, &reply)];
    let mut etcd = client(&Arc::default(), script).await;
    let scan = Scan { start_key: Key::new("a"), end_key: Key::new("c") };
    let rows = vec![(Key::new("b"), json!(7))];
    assert_eq!(outcome(etcd.serve_scan(&scan, false).await), Ok(ScanOk { rows }));
}
