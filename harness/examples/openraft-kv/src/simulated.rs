//! The server as a target for Ordalia's simulator.

use std::time::Duration;

use ordalia_turmoil::ordalia::node::{BugInfo, ErrorReply, NodeConfig, NodeId, NodeInfo, Status};
use ordalia_turmoil::turmoil::Result;
use ordalia_turmoil::{DATA, Service};

use crate::Bug;
use crate::kv::{Reply, Request};
use crate::server::{self, Body, Message, Settings};
use crate::wire::Connection;

const PEER_PORT: u16 = 7000;
const CLIENT_PORT: u16 = 7001;

/// The `openraft-kv` target, which doubles as a client connection.
pub struct OpenraftKv(Connection);

impl Service for OpenraftKv {
    const INFO: NodeInfo = NodeInfo {
        name: "openraft-kv",
        about: "a key-value server on openraft",
        supports: &["read", "write", "cas"],
        options: &[],
        bugs: &[
            BugInfo { name: "local-read", about: "the leader reads without asking a quorum", with: &[] },
            BugInfo {
                name: "late-sync",
                about: "entries are acknowledged before they are synced",
                with: &[],
            },
            BugInfo {
                name: "merged-snapshot",
                about: "a snapshot does not replace the keys that a node has",
                with: &[],
            },
        ],
    };
    const ELECTION_TIMEOUT: Option<Duration> = Some(server::ELECTION_TIMEOUT);

    type Client = Self;
    type Request = Request;
    type Reply = Reply;

    async fn node(config: NodeConfig) -> Result {
        let settings = Settings {
            id: config.id.number().into(),
            listen: format!("0.0.0.0:{PEER_PORT}"),
            client: format!("0.0.0.0:{CLIENT_PORT}"),
            peers: config.peers().map(|peer| (peer.number().into(), format!("{peer}:{PEER_PORT}"))).collect(),
            data: DATA.into(),
            bug: config.bugs.first().and_then(|name| Bug::named(name)),
        };
        server::run(settings).await
    }

    async fn connect(node: NodeId) -> Result<Self> {
        Ok(Self(Connection::open(&format!("{node}:{CLIENT_PORT}")).await?))
    }

    async fn invoke(client: &mut Self, content: Request) -> Result<Reply> {
        let request = Message {
            src: "client".into(),
            dest: "node".into(),
            body: Body { msg_id: None, in_reply_to: None, content },
        };
        match client.0.ask::<Message<Reply>>(&request).await?.body.content {
            Reply::Error { code, text } => Err(ErrorReply::new(code.into(), text).into()),
            reply => Ok(reply),
        }
    }

    async fn status(client: &mut Self) -> Result<Status> {
        let Reply::StatusOk { role, term, leader } = Self::invoke(client, Request::Status).await? else {
            return Err("expected a status".into());
        };
        let leader = leader.map(u16::try_from).transpose()?.map(NodeId::new);
        Ok(Status { term: Some(term), leader, ..Status::new(&role) })
    }
}
