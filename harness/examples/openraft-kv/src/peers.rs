//! Calls between nodes: Raft RPCs, and requests that a follower forwards to its leader.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use openraft::error::{InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{EmptyNode, LogIdOptionExt, RaftNetwork, RaftNetworkFactory};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Types;
use crate::kv::Request;
use crate::wire::Connection;

#[derive(Serialize, Deserialize)]
pub enum Call {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<u64>),
    Install(InstallSnapshotRequest<Types>),
    Forwarded(Request),
}

/// The response to a [`Call`]. It is untagged because the caller knows which variant to expect.
#[derive(Serialize)]
#[serde(untagged)]
pub enum Response {
    Append(Result<AppendEntriesResponse<u64>, RaftError<u64>>),
    Vote(Result<VoteResponse<u64>, RaftError<u64>>),
    Install(Result<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>>),
    Forwarded(crate::kv::Reply),
}

/// Why a call received no response.
pub enum CallError {
    NotSent(io::Error),
    Lost(io::Error),
}

/// A peer and its idle connections.
#[derive(Clone)]
pub struct Peer {
    id: u64,
    address: Arc<str>,
    idle: Arc<Mutex<Vec<Connection>>>,
}

impl Peer {
    pub async fn call<A: DeserializeOwned>(&self, call: &Call) -> Result<A, CallError> {
        let idle = self.idle.lock().expect("no task panics with the lock").pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => Connection::open(&self.address).await.map_err(CallError::NotSent)?,
        };
        let response = connection.ask(call).await;
        let mut idle = self.idle.lock().expect("no task panics with the lock");
        // If one connection is broken, the peer has probably restarted, which breaks them all.
        if response.is_ok() {
            idle.push(connection)
        } else {
            idle.clear()
        }
        response.map_err(CallError::Lost)
    }

    async fn raft<A, E>(&self, call: Call) -> Result<A, RPCError<u64, EmptyNode, E>>
    where
        A: DeserializeOwned,
        E: DeserializeOwned + std::error::Error,
    {
        match self.call::<Result<A, E>>(&call).await {
            Ok(response) => response.map_err(|error| RemoteError::new(self.id, error).into()),
            Err(CallError::NotSent(error)) => Err(Unreachable::new(&error).into()),
            Err(CallError::Lost(error)) => Err(NetworkError::new(&error).into()),
        }
    }
}

type Rpc<A, E = RaftError<u64>> = Result<A, RPCError<u64, EmptyNode, E>>;

impl RaftNetwork<Types> for Peer {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Rpc<AppendEntriesResponse<u64>> {
        // A deposed leader purges its log while its tasks still replicate from it (openraft 0.9.26). They then send what is left.
        let has_gap = request
            .entries
            .first()
            .is_some_and(|first| first.log_id.index != request.prev_log_id.next_index());
        if has_gap {
            return Err(Unreachable::new(&io::Error::other("the entries were purged")).into());
        }
        self.raft(Call::Append(request)).await
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Rpc<VoteResponse<u64>> {
        self.raft(Call::Vote(request)).await
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Rpc<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        self.raft(Call::Install(request)).await
    }

    /// With the default of 500 ms, a restarted follower starts an election before it hears from its leader.
    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(Duration::from_millis(100)))
    }
}

/// All other nodes, keyed by node number.
#[derive(Clone)]
pub struct Peers(pub BTreeMap<u64, Peer>);

impl Peers {
    pub fn at(addresses: &BTreeMap<u64, String>) -> Self {
        let peer = |(id, address): (&u64, &String)| {
            (*id, Peer { id: *id, address: address.as_str().into(), idle: Arc::default() })
        };
        Self(addresses.iter().map(peer).collect())
    }
}

impl RaftNetworkFactory<Types> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Peer {
        self.0[&target].clone()
    }
}
