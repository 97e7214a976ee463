//! One node: openraft, a port for its peers, and a port for clients.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use openraft::{Config, Raft, SnapshotPolicy};
use serde::{Deserialize, Serialize};

use crate::io::net::TcpListener;
use crate::kv::{Reply, Request, TIMEOUT, UNAVAILABLE};
use crate::log::Log;
use crate::peers::{Call, CallError, Peers, Response};
use crate::state::State;
use crate::wire::serve;
use crate::{Bug, Types};

/// The minimum time without a leader before a follower starts an election. In openraft, a follower waits out
/// the leader lease (the maximum election timeout) and then an election timeout.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(ELECTION_MS.1 + ELECTION_MS.0);

/// The range of openraft's election timeouts, in milliseconds.
const ELECTION_MS: (u64, u64) = (150, 300);

/// How long a node spends on a client request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

pub struct Settings {
    /// This node's number. Node 1 bootstraps the cluster.
    pub id: u64,
    /// The listen address for peers.
    pub listen: String,
    /// The listen address for clients.
    pub client: String,
    /// Peer addresses, keyed by node number.
    pub peers: BTreeMap<u64, String>,
    pub data: PathBuf,
    pub bug: Option<Bug>,
}

/// A message to or from a client, in Maelstrom's format.
#[derive(Serialize, Deserialize)]
pub struct Message<T> {
    pub src: String,
    pub dest: String,
    pub body: Body<T>,
}

#[derive(Serialize, Deserialize)]
pub struct Body<T> {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub msg_id: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_reply_to: Option<u64>,
    #[serde(flatten)]
    pub content: T,
}

struct Server {
    id: u64,
    raft: Raft<Types>,
    state: State,
    peers: Peers,
    bug: Option<Bug>,
}

/// Runs a node until openraft or a listener fails.
pub async fn run(settings: Settings) -> Result<(), Box<dyn Error>> {
    let Settings { id, listen, client, peers, data, bug } = settings;
    let log = Log::open(&data.join("log"), bug)?;
    let state = State::open(&data.join("snapshot"), bug)?;
    let members = BTreeSet::from_iter(peers.keys().copied().chain([id]));
    let peers = Peers::at(&peers);
    let raft = Raft::new(id, Arc::new(config().validate()?), peers.clone(), log, state.clone()).await?;
    if id == 1 && !raft.is_initialized().await? {
        raft.initialize(members).await?;
    }
    let server = Arc::new(Server { id, raft: raft.clone(), state, peers, bug });
    let of_peers = Arc::clone(&server);
    let mut metrics = raft.metrics();
    let for_peers =
        serve(TcpListener::bind(listen).await?, move |call| Arc::clone(&of_peers).handle_peer(call));
    let for_clients =
        serve(TcpListener::bind(client).await?, move |message| Arc::clone(&server).handle_client(message));
    // The listeners run in separate tasks, so that metrics updates do not poll them.
    let for_peers = tokio::spawn(for_peers);
    let for_clients = tokio::spawn(for_clients);
    tokio::select! {
        ended = for_peers => Ok(ended??),
        ended = for_clients => Ok(ended??),
        stopped = metrics.wait_for(|metrics| metrics.running_state.is_err()) => Ok(stopped?.running_state.clone()?),
    }
}

fn config() -> Config {
    Config {
        // openraft also uses this as the append timeout.
        heartbeat_interval: 100,
        election_timeout_min: ELECTION_MS.0,
        election_timeout_max: ELECTION_MS.1,
        // Keep so few entries that even a short outage requires a snapshot.
        snapshot_policy: SnapshotPolicy::LogsSinceLast(100),
        max_in_snapshot_log_to_keep: 10,
        ..Config::default()
    }
}

impl Server {
    async fn handle_peer(self: Arc<Self>, call: Call) -> Response {
        match call {
            Call::Append(request) => Response::Append(self.raft.append_entries(request).await),
            Call::Vote(request) => Response::Vote(self.raft.vote(request).await),
            Call::Install(request) => Response::Install(self.raft.install_snapshot(request).await),
            Call::Forwarded(request) => Response::Forwarded(self.execute(request, false).await),
        }
    }

    async fn handle_client(self: Arc<Self>, Message { src, dest, body }: Message<Request>) -> Message<Reply> {
        let content = self.execute(body.content, true).await;
        Message { src: dest, dest: src, body: Body { msg_id: None, in_reply_to: body.msg_id, content } }
    }

    async fn execute(&self, request: Request, may_forward: bool) -> Reply {
        let leader = self.raft.server_metrics().borrow().current_leader;
        let executing = async {
            match (request, leader) {
                (Request::Status, _) => self.status(),
                (request, Some(leader)) if leader == self.id => self.execute_as_leader(request).await,
                (request, Some(leader)) if may_forward => self.forward(request, leader).await,
                _ => Reply::error(UNAVAILABLE, "this node knows no leader"),
            }
        };
        tokio::time::timeout(REQUEST_TIMEOUT, executing)
            .await
            .unwrap_or_else(|late| Reply::error(TIMEOUT, late))
    }

    async fn execute_as_leader(&self, request: Request) -> Reply {
        match request {
            Request::Read { key } if self.bug == Some(Bug::LocalRead) => self.state.read(&key),
            Request::Read { key } => match self.raft.ensure_linearizable().await {
                Ok(_) => self.state.read(&key),
                Err(error) => Reply::error(UNAVAILABLE, error),
            },
            // Even `ForwardToLeader` is indeterminate: another node may commit an entry that this node
            // dropped.
            write => self
                .raft
                .client_write(write)
                .await
                .map_or_else(|error| Reply::error(TIMEOUT, error), |written| written.data),
        }
    }

    async fn forward(&self, request: Request, leader: u64) -> Reply {
        match self.peers.0[&leader].call(&Call::Forwarded(request)).await {
            Ok(reply) => reply,
            Err(CallError::NotSent(error)) => Reply::error(UNAVAILABLE, error),
            Err(CallError::Lost(error)) => Reply::error(TIMEOUT, error),
        }
    }

    fn status(&self) -> Reply {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow();
        let role = format!("{:?}", metrics.state).to_lowercase();
        Reply::StatusOk { role, term: metrics.vote.leader_id.term, leader: metrics.current_leader }
    }
}
