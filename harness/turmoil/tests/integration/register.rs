//! A store whose first node has all data. The other nodes pass each request on to it.

use std::collections::HashMap;
use std::io::Write;
use std::marker::PhantomData;
use std::time::Duration;

use ordalia_turmoil::ordalia::node::{ErrorCode, ErrorReply, NodeConfig, NodeId, Value};
use ordalia_turmoil::turmoil::fs::shim::std::fs;
use ordalia_turmoil::{DATA, Service};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::task::spawn_local;
use turmoil::Result;
use turmoil::net::{TcpListener, TcpStream};

pub const PRIMARY: NodeId = NodeId::new(1);

/// How a variant of the store differs from the correct one.
pub trait Quirk: 'static {
    const WRITES: bool = true;
    const SYNCS: bool = true;
    /// Whether a node answers a read from the last one if the primary takes more than 150 ms.
    const CACHES: bool = false;
    const ELECTION_TIMEOUT: Option<Duration> = None;
    const STEP_LIMIT: Duration = Duration::from_secs(60);

    /// Runs when a node starts.
    async fn at_start() -> Result {
        Ok(())
    }

    /// Runs in a task of each node, two seconds after its start.
    async fn in_node() {}

    /// The primary's answer to a request, if it does not execute the request.
    fn instead_of(_request: &Value) -> Option<Value> {
        None
    }

    /// Runs in a client for each response.
    fn in_client(response: Value) -> Result<Value> {
        Ok(response)
    }

    /// Something that the nodes add to the requests that they pass on.
    async fn remark() -> Value {
        Value::Null
    }

    /// Whether the node ends with an error, two seconds after its start.
    const FAILS: bool = false;
}

pub struct Correct;
impl Quirk for Correct {}

pub struct Store<Q>(BufReader<TcpStream>, PhantomData<Q>);

impl<Q: Quirk> Service for Store<Q> {
    const SIZES: &'static [u16] = &[2, 3];
    const ELECTION_TIMEOUT: Option<Duration> = Q::ELECTION_TIMEOUT;
    const STEP_LIMIT: Duration = Q::STEP_LIMIT;

    type Client = Self;
    type Request = Value;
    type Reply = Value;

    async fn node(config: NodeConfig) -> Result {
        let listener = TcpListener::bind("0.0.0.0:7000").await?;
        spawn_local(async move {
            while let Ok((stream, _)) = listener.accept().await {
                spawn_local(Self(BufReader::new(stream), PhantomData).serve(config.id));
            }
        });
        Q::at_start().await?;
        tokio::time::sleep(Duration::from_secs(2)).await;
        spawn_local(Q::in_node());
        if Q::FAILS { Err("out of luck".into()) } else { std::future::pending().await }
    }

    async fn connect(node: NodeId) -> Result<Self> {
        Ok(Self(BufReader::new(TcpStream::connect(format!("{node}:7000")).await?), PhantomData))
    }

    async fn invoke(client: &mut Self, request: Value) -> Result<Value> {
        let reply = client.ask(&request).await?;
        match serde_json::from_value::<ErrorReply>(reply.clone()) {
            Ok(refusal) => Err(refusal.into()),
            Err(_) => Q::in_client(reply),
        }
    }
}

impl<Q: Quirk> Store<Q> {
    async fn ask(&mut self, request: &Value) -> Result<Value> {
        self.send(request).await?;
        self.receive().await
    }

    async fn send(&mut self, message: &Value) -> Result {
        Ok(self.0.write_all(format!("{message}\n").as_bytes()).await?)
    }

    async fn receive(&mut self) -> Result<Value> {
        let mut line = String::new();
        self.0.read_line(&mut line).await?;
        Ok(serde_json::from_str(&line)?)
    }

    async fn serve(mut self, node: NodeId) -> Result {
        let mut cache = HashMap::new();
        loop {
            let request = self.receive().await?;
            let reply = if node == PRIMARY {
                execute::<Q>(&request)?
            } else {
                Self::forward(request, &mut cache).await?
            };
            self.send(&reply).await?;
        }
    }

    async fn forward(mut request: Value, cache: &mut HashMap<String, Value>) -> Result<Value> {
        let asked = request.to_string();
        request["remark"] = Q::remark().await;
        let asking = async { Self::connect(PRIMARY).await?.ask(&request).await };
        let reply = match cache.get(&asked) {
            Some(cached) if Q::CACHES && request["type"] == "read" => {
                tokio::time::timeout(Duration::from_millis(150), asking)
                    .await
                    .unwrap_or(Ok(cached.clone()))?
            }
            _ => asking.await?,
        };
        cache.insert(asked, reply.clone());
        Ok(reply)
    }
}

/// Each key is a file with all its values, one on each line.
fn execute<Q: Quirk>(request: &Value) -> Result<Value> {
    if let Some(response) = Q::instead_of(request) {
        return Ok(response);
    }
    let path = format!("{DATA}/{}", request["key"].as_str().unwrap());
    let text = fs::read_to_string(&path).unwrap_or_default();
    let old: Option<Value> = text.lines().last().map(serde_json::from_str).transpose()?;
    let refuse = |code| Ok(json!(ErrorReply::new(code, "")));
    let (kind, new) = match (request["type"].as_str().unwrap(), old) {
        ("write", _) => ("write_ok", &request["value"]),
        (_, None) => return refuse(ErrorCode::KeyDoesNotExist),
        ("read", Some(value)) => return Ok(json!({ "type": "read_ok", "value": value })),
        (_, Some(value)) if value == request["from"] => ("cas_ok", &request["to"]),
        _ => return refuse(ErrorCode::PreconditionFailed),
    };
    if Q::WRITES {
        let mut file = fs::OpenOptions::new().create(true).append(true).open(&path)?;
        file.write_all(format!("{new}\n").as_bytes())?;
        if Q::SYNCS {
            file.sync_all()?;
            fs::sync_dir(DATA)?;
        }
    }
    Ok(json!({ "type": kind }))
}
