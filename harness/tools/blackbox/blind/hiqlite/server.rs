//! A key-value service on Hiqlite that speaks Maelstrom messages over TCP.
//!
//! Usage: server NUMBER RAFT_ADDRESS CLIENT_ADDRESS DATA [RAFT_ADDRESS,API_ADDRESS]...

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use hiqlite::{Client, Node, NodeConfig, Param};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::OnceCell;
use tokio::time::timeout;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// The nodes of a test cluster only talk to each other.
const SECRET: &str = "not-a-real-secret";

// Ordalia's error codes. The outcome is unknown only after TIMEOUT and CRASH.
const TIMEOUT: u32 = 0;
const UNAVAILABLE: u32 = 11;
const CRASH: u32 = 13;
const ABSENT: u32 = 20;
const MISMATCH: u32 = 22;

/// Set once the node has joined the cluster.
static DATABASE: OnceCell<Client> = OnceCell::const_new();
static SCHEMA: OnceCell<usize> = OnceCell::const_new();

fn error(code: u32, text: impl ToString) -> Value {
    json!({"type": "error", "code": code, "text": text.to_string()})
}

async fn respond(request: &Value) -> Result<Value> {
    let Some(database) = DATABASE.get() else { return Ok(error(UNAVAILABLE, "the node is starting")) };
    if request["type"] == "status" {
        return Ok(json!({"type": "status_ok", "leads": database.metrics_db().await?.state.is_leader()}));
    }
    let create = "CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v TEXT NOT NULL)";
    SCHEMA.get_or_try_init(|| database.execute(create, Vec::new())).await?;

    let fields =
        |names: &[&str]| Vec::from_iter(names.iter().map(|name| Param::from(request[*name].to_string())));
    Ok(match request["type"].as_str() {
        Some("read") => {
            match database.query_consistent("SELECT v FROM kv WHERE k = $1", fields(&["key"])).await?.pop() {
                Some(mut row) => {
                    json!({"type": "read_ok", "value": row.get::<String>("v").parse::<Value>()?})
                }
                None => error(ABSENT, "no such key"),
            }
        }
        Some("write") => {
            database.execute("INSERT OR REPLACE INTO kv VALUES ($1, $2)", fields(&["key", "value"])).await?;
            json!({"type": "write_ok"})
        }
        _ => {
            let update = "UPDATE kv SET v = $1 WHERE k = $2 AND v = $3";
            match database.execute(update, fields(&["to", "key", "from"])).await? {
                0 => error(MISMATCH, "another value, or none"),
                _ => json!({"type": "cas_ok"}),
            }
        }
    })
}

async fn serve(stream: TcpStream) -> Result<()> {
    stream.set_nodelay(true)?;
    let (reader, mut writer) = stream.into_split();
    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        let message: Value = line.parse()?;
        let request = message["body"].clone();
        // The request runs in a task of its own, so that a timeout does not cancel a call into Hiqlite.
        let responding = tokio::spawn(async move { respond(&request).await });
        let mut body = match timeout(REQUEST_TIMEOUT, responding).await {
            Ok(response) => response?.unwrap_or_else(|cause| error(CRASH, cause)),
            Err(cause) => error(TIMEOUT, cause),
        };
        body["in_reply_to"] = message["body"]["msg_id"].clone();
        let reply = json!({"src": message["dest"], "dest": message["src"], "body": body});
        writer.write_all(format!("{reply}\n").as_bytes()).await?;
    }
    Ok(())
}

#[tokio::main(worker_threads = 2)]
async fn main() -> Result<()> {
    tracing_subscriber::fmt().with_ansi(false).init();
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [id, raft_address, client_address, data, members @ ..] = arguments.as_slice() else {
        return Err(
            "usage: server NUMBER RAFT_ADDRESS CLIENT_ADDRESS DATA [RAFT_ADDRESS,API_ADDRESS]...".into()
        );
    };
    let mut nodes = Vec::new();
    for (id, member) in (1..).zip(members) {
        let (raft, api) = member.split_once(',').ok_or("expected RAFT_ADDRESS,API_ADDRESS")?;
        nodes.push(Node { id, addr_raft: raft.into(), addr_api: api.into() });
    }
    let host = raft_address.parse::<SocketAddr>()?.ip().to_string();
    let config = NodeConfig {
        node_id: id.parse()?,
        nodes,
        listen_addr_api: host.clone().into(),
        listen_addr_raft: host.into(),
        data_dir: data.clone().into(),
        secret_raft: SECRET.into(),
        secret_api: SECRET.into(),
        ..NodeConfig::default()
    };

    let listener = TcpListener::bind(client_address).await?;
    let accepting = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream));
        }
    });
    DATABASE.get_or_try_init(|| hiqlite::start_node(config)).await?;
    Ok(accepting.await?)
}
