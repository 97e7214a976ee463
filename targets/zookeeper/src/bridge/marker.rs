//! Exactly-once writes.
//!
//! ZooKeeper does not deduplicate writes, so each session has an ephemeral *marker* node. Every numbered
//! write is a transaction that first sets the marker to the write's sequence number, conditional on the
//! marker's version. If no response arrives, the bridge reads the marker after a `sync`: if the write was
//! executed, the marker holds its sequence number and was last modified by its transaction. A stale copy of
//! the request that arrives later fails the version check and has no effect.

use ordalia_coordination::tree::path;
use ordalia_external::zookeeper::protocol::{Code, NodeStat, Op, Outcome, Part, Write};
use ordalia_external::zookeeper::{ZkError, ZkSession};
use ordalia_node::ErrorCode;
use ordalia_vocabulary::coordination::{CoordinationResponse, CreateMode, WriteOp};

use super::terms::{BridgeResult, HIDDEN, WriteRequest, created, refuse, stat, zxid};

/// How often a write may be tried.
const MAX_TRIES: usize = 4;

/// The marker of a session.
#[derive(Debug)]
pub(super) struct Marker {
    path: String,
    /// The last known version of the marker.
    version: u64,
    /// Whether a write may be in flight, or may have been carried out without a reply.
    is_uncertain: bool,
    /// The last completed write and its result.
    last: Option<(u64, BridgeResult)>,
}

/// The result of a transaction.
enum Attempt {
    Done(BridgeResult),
    /// The marker has another version.
    WrongVersion,
}

impl Marker {
    /// Creates the marker of a new session.
    pub async fn create(zk: &mut ZkSession) -> Result<Self, ZkError> {
        let create = |path: &str, mode| Write::Create { path: path.to_owned(), data: b"0".to_vec(), mode };
        let directory = Op::Multi(vec![create(HIDDEN, CreateMode::Persistent)]);
        match zk.call_one(directory).await?.outcome {
            Outcome::Parts(_) | Outcome::RefusedAt(_, Code::NODE_EXISTS) => {}
            other => return Err(ZkError::Lost(format!("{HIDDEN} cannot be created: {other:?}"))),
        }
        let path = format!("{HIDDEN}/s-{:016x}", zk.id());
        let node = Op::Multi(vec![create(&path, CreateMode::Ephemeral)]);
        match zk.call_one(node).await?.outcome {
            Outcome::Parts(_) => Ok(Self { path, version: 0, is_uncertain: false, last: None }),
            other => Err(ZkError::Lost(format!("{path} cannot be created: {other:?}"))),
        }
    }

    /// Executes a numbered write, unless it was already executed. The future may be dropped at any point,
    /// after which the write can be retried.
    pub async fn write(
        &mut self,
        seq: u64,
        writing: &WriteRequest,
        zk: &mut ZkSession,
    ) -> Result<BridgeResult, ZkError> {
        match &self.last {
            Some((last, result)) if *last == seq => return Ok(result.clone()),
            Some((last, _)) if *last > seq => {
                return Ok(refuse(
                    ErrorCode::MalformedRequest,
                    format!("seq: expected {last} or more, found {seq}"),
                ));
            }
            _ => {}
        }
        for _ in 0..MAX_TRIES {
            let before = if self.is_uncertain { self.check_marker(seq, writing, zk).await? } else { None };
            let result = match before {
                Some(result) => result,
                None => match self.try_once(seq, writing, zk).await? {
                    Attempt::Done(result) => result,
                    Attempt::WrongVersion => continue,
                },
            };
            self.is_uncertain = false;
            self.last = Some((seq, result.clone()));
            return Ok(result);
        }
        Err(ZkError::Lost("the marker was changed by others".to_owned()))
    }

    async fn try_once(
        &mut self,
        seq: u64,
        writing: &WriteRequest,
        zk: &mut ZkSession,
    ) -> Result<Attempt, ZkError> {
        let path = self.path.clone();
        let data = seq.to_string().into_bytes();
        let op = match writing.op(vec![Write::Set { path, data, version: Some(self.version) }]) {
            Ok(op) => op,
            Err(refusal) => return Ok(Attempt::Done(Err(refusal))),
        };
        self.is_uncertain = true;
        let reply = zk.call_one(op).await?;
        match reply.outcome {
            Outcome::Parts(parts) => {
                self.version = self.version.saturating_add(1);
                let own = parts.get(1..).unwrap_or_default();
                Ok(Attempt::Done(writing.to_response(writing.results(own, reply.zxid, zk.id()))))
            }
            Outcome::RefusedAt(0, Code::BAD_VERSION) => Ok(Attempt::WrongVersion),
            // The marker is deleted only when the session ends.
            Outcome::RefusedAt(0, Code::NO_NODE) => Err(ZkError::Ended),
            Outcome::RefusedAt(index, code) if index > 0 => {
                let refusal = writing.refused(index - 1, code);
                if refusal.code.is_definite() {
                    return Ok(Attempt::Done(Err(refusal)));
                }
                zk.disconnect();
                Err(ZkError::Lost(refusal.text))
            }
            other => {
                zk.disconnect();
                Err(ZkError::Lost(format!("unexpected result of a transaction: {other:?}")))
            }
        }
    }

    /// Finds out whether the write was carried out, and returns its result.
    async fn check_marker(
        &mut self,
        seq: u64,
        writing: &WriteRequest,
        zk: &mut ZkSession,
    ) -> Result<Option<BridgeResult>, ZkError> {
        let get = Op::Get { path: self.path.clone(), watch: false };
        let replies = zk.call(&[Op::Sync, get]).await?;
        let outcomes: Vec<Outcome> = replies.into_iter().map(|reply| reply.outcome).collect();
        let (data, found) = match <[Outcome; 2]>::try_from(outcomes) {
            Ok([Outcome::Done, Outcome::Data(data, found)]) => (data, found),
            Ok([Outcome::Done, Outcome::Refused(Code::NO_NODE)]) => return Err(ZkError::Ended),
            other => {
                zk.disconnect();
                return Err(ZkError::Lost(format!("unexpected result of reading the marker: {other:?}")));
            }
        };
        self.version = stat(&found).version;
        if data != seq.to_string().into_bytes() {
            return Ok(None);
        }
        let mut results = Vec::new();
        for op in &writing.ops {
            match result(op, found.mzxid, zk).await? {
                Some(result) => results.push(result),
                // The write was carried out, but its result is no longer known. So the session is closed: its client
                // then records an unknown outcome.
                None => {
                    zk.call_one(Op::Close).await?;
                    return Err(ZkError::Ended);
                }
            }
        }
        Ok(Some(writing.to_response(results)))
    }
}

/// The result of a write that was carried out by the given transaction; `None` if it is no longer known.
async fn result(
    op: &WriteOp,
    done: i64,
    zk: &mut ZkSession,
) -> Result<Option<CoordinationResponse>, ZkError> {
    Ok(match op {
        WriteOp::Create { path, mode, .. } => {
            let path = match mode.is_sequential() {
                true => find(path, done, zk).await?,
                false => Some(path.clone()),
            };
            let owner = mode.is_ephemeral().then_some(zk.id());
            path.map(|path| created(path, done, owner))
        }
        WriteOp::Set { path, version, .. } => {
            let found = exists(path.clone(), zk).await?;
            found.and_then(|found| stat_after(found, *version, done))
        }
        WriteOp::Remove { .. } => Some(CoordinationResponse::Removed),
        WriteOp::Check { .. } => Some(CoordinationResponse::Checked),
    })
}

/// Reconstructs the stat of a node right after the given transaction from its current stat.
fn stat_after(now: NodeStat, expected: Option<u64>, done: i64) -> Option<CoordinationResponse> {
    let mut then = stat(&now);
    if now.mzxid != done {
        // The node was set again later. Its version is still known if the write named the expected version, and the
        // node was not created again.
        if now.czxid > done {
            return None;
        }
        then.version = expected?.saturating_add(1);
        then.modified = zxid(done);
    }
    Some(CoordinationResponse::SetDone { stat: then })
}

/// The sequential node that the transaction created; `None` if it no longer exists.
async fn find(beginning: &str, done: i64, zk: &mut ZkSession) -> Result<Option<String>, ZkError> {
    let Some((parent, start)) = path::split(beginning) else { return Ok(None) };
    let listing = Op::Children { path: parent.to_owned(), watch: false };
    let Outcome::Children(names, _) = zk.call_one(listing).await?.outcome else { return Ok(None) };
    for name in names.iter().filter(|name| name.starts_with(start)) {
        let path = format!("{}/{name}", parent.trim_end_matches('/'));
        let found = exists(path.clone(), zk).await?;
        if found.is_some_and(|found| found.czxid == done) {
            return Ok(Some(path));
        }
    }
    Ok(None)
}

async fn exists(path: String, zk: &mut ZkSession) -> Result<Option<NodeStat>, ZkError> {
    Ok(match zk.call_one(Op::Exists { path, watch: false }).await?.outcome {
        Outcome::Stat(found) => Some(found),
        _ => None,
    })
}

/// Carries out writes without a marker.
pub(super) async fn write_unnumbered(
    writing: &WriteRequest,
    zk: &mut ZkSession,
) -> Result<BridgeResult, ZkError> {
    let op = match writing.op(Vec::new()) {
        Ok(op) => op,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let reply = zk.call_one(op).await?;
    Ok(match reply.outcome {
        Outcome::Parts(parts) => {
            let parts: &[Part] = &parts;
            writing.to_response(writing.results(parts, reply.zxid, zk.id()))
        }
        Outcome::RefusedAt(index, code) => Err(writing.refused(index, code)),
        Outcome::Refused(code) => Err(writing.refused(0, code)),
        other => refuse(ErrorCode::Crash, format!("unexpected result of a transaction: {other:?}")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_of_a_set_is_reconstructed_only_if_it_is_certain() {
        let now = |czxid, mzxid, version| NodeStat { czxid, mzxid, version, cversion: 0, owner: 0 };
        let version = |response: Option<CoordinationResponse>| match response {
            Some(CoordinationResponse::SetDone { stat }) => Some((stat.version, stat.modified)),
            _ => None,
        };
        // The node was not changed since; it was changed, and the write had an expected version; it had none; the node
        // was created again.
        assert_eq!(version(stat_after(now(1, 7, 4), None, 7)), Some((4, 7)));
        assert_eq!(version(stat_after(now(1, 9, 5), Some(3), 7)), Some((4, 7)));
        assert_eq!(version(stat_after(now(1, 9, 5), None, 7)), None);
        assert_eq!(version(stat_after(now(8, 9, 1), Some(3), 7)), None);
    }
}
