//! Numbered writes are carried out exactly once, even if replies are lost.

use std::time::Duration;

use ordalia_external::zookeeper::{ZkError, ZkSession};
use ordalia_node::{ErrorCode, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WriteOp};

use super::fake::{Delivery, Fake};
use crate::bridge::marker::Marker;
use crate::bridge::terms::{BridgeResult, WriteRequest};

struct Client {
    fake: Fake,
    zk: ZkSession,
    marker: Marker,
}

impl Client {
    async fn new() -> Self {
        let fake = Fake::default();
        let server = fake.server().await;
        let mut zk = ZkSession::open(server, Duration::from_secs(20)).await.unwrap();
        let marker = Marker::create(&mut zk).await.unwrap();
        Self { fake, zk, marker }
    }

    /// Repeats a write until there is a reply, each time on another server.
    async fn write(&mut self, seq: u64, ops: &[WriteOp]) -> Result<BridgeResult, ZkError> {
        let request = CoordinationRequest::Multi { ops: ops.to_vec(), session: Some(1), seq: Some(seq) };
        let writing = WriteRequest::new(&request).unwrap().unwrap();
        loop {
            let server = self.fake.server().await;
            self.zk.connect(server).await?;
            match self.marker.write(seq, &writing, &mut self.zk).await {
                Err(ZkError::Lost(_) | ZkError::Unreachable(_)) => {}
                settled => return settled,
            }
        }
    }

    fn deliveries(&self, deliveries: &[Delivery]) {
        self.fake.lock().deliveries = deliveries.iter().copied().collect();
    }
}

fn set(path: &str, version: Option<u64>) -> WriteOp {
    WriteOp::Set { path: path.to_owned(), value: Value::from(1), version }
}

fn create(path: &str, mode: CreateMode) -> WriteOp {
    WriteOp::Create { path: path.to_owned(), value: Value::Null, mode }
}

fn results(result: Result<BridgeResult, ZkError>) -> Vec<CoordinationResponse> {
    match result {
        Ok(Ok(CoordinationResponse::MultiDone { results })) => results,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_repeated_write_is_carried_out_once_and_has_the_same_result() {
    let ops = [
        set("/counter", Some(0)),
        create("/c-", CreateMode::EphemeralSequential),
        create("/d", CreateMode::Persistent),
    ];
    let mut responses = Vec::new();
    for deliveries in [
        &[Delivery::Responded][..],
        &[Delivery::Lost],
        &[Delivery::ResponseLost],
        &[Delivery::Lost, Delivery::ResponseLost],
    ] {
        let mut client = Client::new().await;
        client.fake.lock().put("/counter", "0");
        client.deliveries(deliveries);
        responses.push(results(client.write(1, &ops).await));
        let state = client.fake.lock();
        assert_eq!(state.nodes["/counter"].1.version, 1, "{deliveries:?}");
        assert_eq!(state.nodes.keys().filter(|path| path.starts_with("/c-")).count(), 1, "{deliveries:?}");
    }
    assert!(responses.windows(2).all(|two| two[0] == two[1]), "{responses:?}");
    let CoordinationResponse::Created { path, stat } = &responses[0][1] else { panic!("{responses:?}") };
    assert_eq!((path.as_str(), stat.owner.is_some()), ("/c-0000000000", true));
}

#[tokio::test]
async fn a_repeated_write_gets_the_first_reply_or_refusal() {
    let mut client = Client::new().await;
    client.fake.lock().put("/a", "0");
    let refused = client.write(1, &[set("/a", Some(5))]).await.unwrap().unwrap_err();
    assert_eq!(refused.code, ErrorCode::PreconditionFailed);
    // Now the write would succeed. But the client may have received the refusal, so the result must not change.
    for number in 1..=5 {
        client.fake.lock().put("/a", &number.to_string());
    }
    assert_eq!(client.write(1, &[set("/a", Some(5))]).await.unwrap().unwrap_err(), refused);
    assert_eq!(results(client.write(2, &[set("/a", Some(5))]).await).len(), 1);
    assert_eq!(
        client.write(1, &[set("/a", None)]).await.unwrap().unwrap_err().code,
        ErrorCode::MalformedRequest
    );
    assert_eq!(client.fake.lock().nodes["/a"].1.version, 6);
}

#[tokio::test]
async fn if_the_result_of_a_write_is_unknown_the_session_ends() {
    let mut client = Client::new().await;
    client.fake.lock().put("/a", "0");
    let request = CoordinationRequest::Multi { ops: vec![set("/a", None)], session: Some(1), seq: Some(1) };
    let writing = WriteRequest::new(&request).unwrap().unwrap();
    client.deliveries(&[Delivery::ResponseLost]);
    client.marker.write(1, &writing, &mut client.zk).await.unwrap_err();
    // Another client sets the node before the write is repeated.
    client.fake.lock().put("/a", "9");
    assert_eq!(client.write(1, &[set("/a", None)]).await, Err(ZkError::Ended));
    let state = client.fake.lock();
    assert!(state.sessions.is_empty() && state.nodes["/a"].0 == b"9");
}

#[tokio::test]
async fn an_expired_session_is_not_reported_as_a_refusal() {
    let mut client = Client::new().await;
    client.fake.lock().put("/a", "0");
    client.deliveries(&[Delivery::ResponseLost]);
    let id = client.zk.id();
    let request = CoordinationRequest::Multi { ops: vec![set("/a", None)], session: Some(1), seq: Some(1) };
    let writing = WriteRequest::new(&request).unwrap().unwrap();
    client.marker.write(1, &writing, &mut client.zk).await.unwrap_err();
    client.fake.lock().expire(id);
    assert_eq!(client.write(1, &[set("/a", None)]).await, Err(ZkError::Ended));
}
