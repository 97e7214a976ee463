//! A node's self-reported status: its role, term, commit index and state hash.

use std::io;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ordalia_node::{NodeGroup, Status};
use ordalia_runner::target::{CachedConnection, TargetError};
use ordalia_store::record::StateHash;
use tokio::time::timeout;

use super::{ExternalTarget, PROBE_TIMEOUT};
use crate::clients::Http;
use crate::clients::spec::{ConnectForStatus, StatusConnection};
use crate::deployment::Member;
use crate::file::Probe;
use crate::probe::ProbeResponse;
use crate::{excerpt, lock};

/// How long to sleep before each leader probe command in the deterministic engine. Commands take no virtual time there,
/// so the harness would otherwise run far more of them than it does natively.
const VIRTUAL_COMMAND_TIME: Duration = Duration::from_millis(150);

/// Connections that are cached between status polls.
#[derive(Default)]
struct Connections {
    client: Option<Box<dyn StatusConnection>>,
    probe: Option<Http>,
}

/// Queries a node's status through its client protocol. Reuses the connection in `cached` if it is still open, and
/// stores the connection there on success.
async fn protocol_status(
    connect: ConnectForStatus,
    cached: &mut Option<Box<dyn StatusConnection>>,
    member: &Member,
    time_limit: Duration,
) -> Result<Status, TargetError> {
    let request = async {
        let mut reusable = cached.take();
        if let Some(connection) = &mut reusable
            && !connection.is_open().await
        {
            reusable = None;
        }
        let mut connection = match reusable {
            Some(connection) => connection,
            None => connect(member).await?,
        };
        let status = connection.status().await?;
        *cached = Some(connection);
        io::Result::Ok(status)
    };
    let status = timeout(time_limit, request).await;
    status.map_err(|_| TargetError::Timeout(time_limit))?.map_err(TargetError::Io)
}

impl ExternalTarget {
    /// Requests a node's status, reusing the previous poll's connections if possible.
    pub(super) async fn poll(
        &self,
        cached: &mut CachedConnection,
        member: &Member,
        time_limit: Duration,
    ) -> Result<Status, TargetError> {
        let probe = self.file.leader_probe(&member.role);
        if self.is_deterministic && probe.is_some_and(|probe| probe.command.is_some()) {
            tokio::time::sleep(VIRTUAL_COMMAND_TIME).await;
        }
        let started_at = Instant::now();
        if let Some(mut connections) = cached.take() {
            match self.status_over(&mut connections, member, time_limit).await {
                Ok(status) => {
                    cached.put(connections);
                    return Ok(status);
                }
                Err(why) if started_at.elapsed() >= time_limit => return Err(why),
                // The server may have closed an idle connection, so retry on a new one.
                Err(_) => {}
            }
        }
        let mut connections = Connections::default();
        let status = self.status_over(&mut connections, member, time_limit).await?;
        let is_connected = connections.client.is_some() || connections.probe.is_some();
        if is_connected && self.is_concurrent(member, time_limit).await {
            cached.put(connections);
        }
        Ok(status)
    }

    /// Returns whether a node responds on a second connection while the caller holds one open. If not, caching an
    /// idle connection would block the node.
    async fn is_concurrent(&self, member: &Member, time_limit: Duration) -> bool {
        let node = member.environment.node;
        if let Some(&known) = lock(&self.concurrent_nodes).get(&node) {
            return known;
        }
        let responds = self.status_of(member, time_limit).await.is_ok();
        lock(&self.concurrent_nodes).insert(node, responds);
        responds
    }

    pub(super) async fn status_of(
        &self,
        member: &Member,
        time_limit: Duration,
    ) -> Result<Status, TargetError> {
        self.status_over(&mut Connections::default(), member, time_limit).await
    }

    async fn status_over(
        &self,
        cached: &mut Connections,
        member: &Member,
        time_limit: Duration,
    ) -> Result<Status, TargetError> {
        let Member { role, environment, .. } = member;
        let leader = self.file.leader_probe(role);
        let mut status = Status::new(if role.name.is_empty() { "up" } else { &role.name });
        match (self.file.client.protocol.spec().status, self.hub.get()) {
            (Some(connect), _) if role.leader.is_none() => {
                status = protocol_status(connect, &mut cached.client, member, time_limit).await?
            }
            _ if leader.is_some() => {}
            (_, None) if role.is_portless() => {
                return Err(TargetError::Unavailable("it has no port to report a status on".to_owned()));
            }
            (_, Some(hub)) => hub.is_ready(environment.node)?,
            (_, None) => {
                self.deployment().require_probe(member, ("ready", &Probe::default()), time_limit).await?
            }
        }
        let Some(probe) = leader else { return Ok(status) };
        let ProbeResponse { passes, text, full_text, .. } =
            self.deployment().probe_over(&mut cached.probe, member, probe, time_limit).await?;
        (if passes { "leader" } else { "follower" }).clone_into(&mut status.role);
        if let Some(term) = &probe.term {
            status.term = term.number(&full_text, &member.values);
        }
        // Discard the protocol's commit index, which was read at a different instant than the probe's role and term.
        status.fields.remove(Status::COMMIT_INDEX);
        let commit_index =
            probe.commit_index.as_ref().and_then(|index| index.number(&full_text, &member.values));
        status.fields.extend(commit_index.map(|index| (Status::COMMIT_INDEX.to_owned(), index.into())));
        Ok(if probe.pointer.is_some() { status.with("response", excerpt(&text)) } else { status })
    }

    /// Checks that exactly one node passes the leader probe in each replica set that has such a probe.
    pub(super) async fn check_leaders(&self) -> Result<(), TargetError> {
        let members = &self.deployment().members;
        let groups = self.file.groups(u16::try_from(members.len()).unwrap_or(u16::MAX));
        for set in NodeGroup::replica_sets(&groups) {
            let set_members: Vec<&Member> = set.nodes.iter().filter_map(|node| members.get(node)).collect();
            let Some(role) = set_members.first().map(|member| &member.role) else { continue };
            let Some(probe) = self.file.leader_probe(role) else { continue };
            let name = match role.leader {
                Some(_) => format!("`leader` of role {}", set.name),
                None => "[leader]".to_owned(),
            };
            self.check_one_leader(&set_members, probe, &name).await?;
        }
        Ok(())
    }

    /// Checks that exactly one of `members` passes the leader probe. `name` identifies the probe in errors.
    async fn check_one_leader(
        &self,
        members: &[&Member],
        probe: &Probe,
        name: &str,
    ) -> Result<(), TargetError> {
        let mut leaders = Vec::new();
        let mut others = Vec::new();
        for member in members {
            let node = member.environment.node;
            match self.status_of(member, PROBE_TIMEOUT).await {
                Ok(status) if status.is_leader() => leaders.push((node.to_string(), status.term)),
                Ok(status) => others.extend(
                    status.fields.get("response").map(|text| format!("{node} responded with {text}")),
                ),
                Err(why) => others.push(format!("{node}: {why}")),
            }
        }
        let needs_term = probe.term.is_some();
        let found = match &leaders[..] {
            // Blame a missing term on the `term` selector only if it has never produced one. This catches a wrong
            // selector in the health check that precedes the faults.
            [(node, None)] if needs_term && !self.has_seen_term.load(Ordering::Relaxed) => {
                return Err(TargetError::Unavailable(format!(
                    "{name}: `term` does not select a number in the response from {node}"
                )));
            }
            [(_, term)] => {
                self.has_seen_term.fetch_or(term.is_some(), Ordering::Relaxed);
                return Ok(());
            }
            [] => ["none".to_owned()].into_iter().chain(others).collect::<Vec<_>>().join("; "),
            _ => Vec::from_iter(leaders.into_iter().map(|(node, _)| node)).join(", "),
        };
        Err(TargetError::Unavailable(format!(
            "expected one node to pass the probe defined in {name}, found {found}"
        )))
    }

    pub(super) async fn state_of(&self, member: &Member, probe: &Probe) -> Result<StateHash, TargetError> {
        let node = member.environment.node;
        let values = &member.values;
        let probe_response = self.deployment().probe(member, probe, PROBE_TIMEOUT).await;
        let ProbeResponse { passes, full_text, .. } = probe_response
            .map_err(|error| TargetError::caused(format!("[state] of {node}: {error}"), error))?;
        let index = probe.index.as_ref().and_then(|index| index.text(&full_text, values));
        let hash = probe.hash.as_ref().and_then(|hash| hash.text(&full_text, values));
        match index.zip(hash).filter(|(_, hash)| passes && !hash.is_empty()) {
            Some((index, hash)) => Ok(StateHash { node, index, hash }),
            None => {
                let found =
                    if full_text.trim().is_empty() { "an empty response" } else { &excerpt(&full_text) };
                Err(TargetError::Protocol(format!(
                    "[state] of {node}: expected an index and a hash, found {found}"
                )))
            }
        }
    }
}
