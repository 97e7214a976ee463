//! The controller's end of the connection to one agent.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use ordalia_node::NodeId;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::mirror::Mirror;
use super::protocol::{AgentError, AgentResponse, Call, ProcessStatus, Request};
use super::{LEASE, bootstrap};
use crate::lock;
use crate::network::filter::{self, Filter};
use crate::placement::{LocalPlacement, Placement, PlacementError, log_tail};
use crate::target::{BoxedFuture, TargetError};

/// The interval between log polls, which also renew the lease and refresh the node's state.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The maximum number of `Tail` requests in one [`Connection::catch_up`] call. Without a limit, the call might never
/// return if a node logs faster than the connection can transfer.
const MAX_TAILS: usize = 64;

/// Number of `ssh` log lines to include in an error. This is enough to show ssh's warning about a changed host key.
const SHOWN_LINES: usize = 14;

/// A connection to an agent. Dropping it kills `ssh`, so the agent sees EOF and cleans up.
pub(super) struct Connection {
    shared: Arc<Shared>,
    _tasks: JoinSet<()>,
    _ssh: LocalPlacement,
}

struct Shared {
    node: NodeId,
    destination: String,
    records: PathBuf,
    next_id: AtomicU64,
    /// Outgoing messages. Sending `None` closes the agent's stdin.
    calls: UnboundedSender<Option<Call>>,
    pending: Mutex<BTreeMap<u64, oneshot::Sender<Result<Value, AgentError>>>>,
    process: Mutex<ProcessStatus>,
    disconnect: watch::Sender<Option<DisconnectReason>>,
}

/// Why no more responses will arrive.
#[derive(Clone, Debug, PartialEq, Eq)]
enum DisconnectReason {
    /// The agent exited before its first response.
    NotStarted,
    Closed,
    Silent,
    Broken(String),
}

impl Connection {
    /// Logs in to the host and starts the agent.
    pub(super) async fn open(
        node: NodeId,
        destination: &str,
        records: &Path,
        program: &[u8],
    ) -> Result<Self, PlacementError> {
        let (calls, call_receiver) = unbounded_channel();
        let ssh = LocalPlacement::new()?;
        let shared = Arc::new(Shared {
            node,
            destination: destination.to_owned(),
            records: records.to_owned(),
            next_id: AtomicU64::new(0),
            calls,
            pending: Mutex::default(),
            process: Mutex::default(),
            disconnect: watch::Sender::new(None),
        });
        let (_, pipes) = ssh.start(node, &bootstrap::ssh(destination, records, program.len())).await?;
        let (mut input, output) =
            pipes.ok_or(PlacementError::Controller(io::ErrorKind::BrokenPipe.into()))?;
        let mut output = BufReader::new(output);
        if let Err(why) = bootstrap::send(&mut input, &mut output, program).await {
            let why = TargetError::caused(format!("{why}{}", shared.ssh_log_tail()), why);
            return Err(PlacementError::Unusable { place: shared.place(), why });
        }
        let mut tasks = JoinSet::new();
        tasks.spawn(write(input, call_receiver));
        tasks.spawn(Arc::clone(&shared).read(output));
        let poller = Arc::clone(&shared);
        tasks.spawn(async move {
            while poller.call::<bool>(Request::Tail).await.is_ok() {
                sleep(POLL_INTERVAL).await;
            }
        });
        Ok(Self { shared, _tasks: tasks, _ssh: ssh })
    }

    /// Describes the host for error messages.
    pub(super) fn place(&self) -> String {
        self.shared.place()
    }

    pub(super) fn unusable(&self, why: TargetError) -> PlacementError {
        PlacementError::Unusable { place: self.place(), why }
    }

    pub(super) async fn call<T: DeserializeOwned>(&self, request: Request) -> Result<T, PlacementError> {
        self.shared.call(request).await
    }

    /// Returns the node's state as of the last response.
    pub(super) fn process(&self) -> ProcessStatus {
        lock(&self.shared.process).clone()
    }

    /// Fetches all log output written so far.
    pub(super) async fn catch_up(&self) -> Result<(), PlacementError> {
        for _ in 0..MAX_TAILS {
            if !self.call::<bool>(Request::Tail).await? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the path of the local copy of a file in the node's directory. `None` selects the main log, which may be
    /// stored elsewhere on the host.
    pub(super) fn copy_of(&self, name: Option<&Path>) -> PathBuf {
        self.shared.records.join(name.unwrap_or(Path::new("log")))
    }

    /// Returns an error if the connection to the host has been lost.
    pub(super) fn failure(&self) -> Option<PlacementError> {
        self.shared.disconnect.borrow().is_some().then(|| self.shared.lost())
    }

    /// Shuts down the agent and waits for it to clean up. Succeeds if the connection was already lost.
    pub(super) async fn close(&self) -> Result<(), PlacementError> {
        let mut disconnect = self.shared.disconnect.subscribe();
        let was_open = disconnect.borrow().is_none();
        let _ = self.shared.calls.send(None);
        let is_clean = disconnect
            .wait_for(Option::is_some)
            .await
            .is_ok_and(|disconnect| *disconnect == Some(DisconnectReason::Closed));
        if is_clean || !was_open { Ok(()) } else { Err(self.shared.lost()) }
    }
}

async fn write(mut input: Sender, mut calls: UnboundedReceiver<Option<Call>>) {
    while let Some(Ok(line)) = calls.recv().await.flatten().map(|call| serde_json::to_string(&call)) {
        // Just stop on an error. The reader task detects the disconnection and reports its cause.
        if input.write_all((line + "\n").as_bytes()).await.is_err() {
            return;
        }
    }
}

/// Unregisters a request on drop. If it is an `Exec` that is still running, also tells the agent to cancel it.
struct PendingRequest<'a> {
    shared: &'a Shared,
    id: u64,
    is_command: bool,
}

impl Drop for PendingRequest<'_> {
    fn drop(&mut self) {
        if lock(&self.shared.pending).remove(&self.id).is_some() && self.is_command {
            let _ = self.shared.calls.send(Some(Call::Cancel(self.id)));
        }
    }
}

impl Shared {
    fn place(&self) -> String {
        format!("host {}", self.destination)
    }

    async fn call<T: DeserializeOwned>(&self, request: Request) -> Result<T, PlacementError> {
        let id = self.next_id.fetch_add(1, Relaxed);
        let (reply, response) = oneshot::channel();
        let mut disconnect = self.disconnect.subscribe();
        let is_command = matches!(request, Request::Exec(_));
        lock(&self.pending).insert(id, reply);
        let _pending = PendingRequest { shared: self, id, is_command };
        // Ignore errors: if the writer task has exited, the reader task will soon signal `disconnect`.
        let _ = self.calls.send(Some(Call::Ask(id, Box::new(request))));
        let result = tokio::select! {
            biased;
            Ok(result) = response => result,
            _ = disconnect.wait_for(Option::is_some) => Err(AgentError::Failed(String::new())),
        };
        let place = self.place();
        match result.and_then(|value| {
            serde_json::from_value(value).map_err(|error| AgentError::Failed(error.to_string()))
        }) {
            Ok(value) => Ok(value),
            Err(AgentError::NotRunning(exit)) => Err(PlacementError::NotRunning { node: self.node, exit }),
            Err(AgentError::Unusable(why)) => {
                Err(PlacementError::Unusable { place, why: TargetError::Unavailable(why) })
            }
            Err(AgentError::Failed(_)) if self.disconnect.borrow().is_some() => Err(self.lost()),
            Err(AgentError::Failed(why)) => {
                Err(PlacementError::Failed { place, why: TargetError::Command(why) })
            }
        }
    }

    async fn read(self: Arc<Self>, output: BufReader<Receiver>) {
        let mut lines = output.lines();
        let mut mirror = Mirror::new(self.records.clone());
        let mut reason_at_eof = DisconnectReason::NotStarted;
        let disconnect = loop {
            // Allow extra time for the first response, because the agent may still be starting.
            let limit = if reason_at_eof == DisconnectReason::NotStarted { 4 * LEASE } else { LEASE };
            match timeout(limit, lines.next_line()).await {
                Ok(Ok(Some(line))) => match self.handle_response(&line, &mut mirror) {
                    Ok(()) => reason_at_eof = DisconnectReason::Closed,
                    Err(error) => break DisconnectReason::Broken(error.to_string()),
                },
                Ok(_) => break reason_at_eof,
                Err(_) => break DisconnectReason::Silent,
            }
        };
        self.disconnect.send_replace(Some(disconnect));
    }

    fn handle_response(&self, line: &str, mirror: &mut Mirror) -> io::Result<()> {
        let AgentResponse { id, result, process, chunks } = serde_json::from_str(line)?;
        let before = std::mem::replace(&mut *lock(&self.process), process.clone());
        if process.pid.is_some() && process.pid != before.pid {
            mirror.note_start();
        }
        for chunk in &chunks {
            mirror.write(chunk)?;
        }
        if let Some(caller) = lock(&self.pending).remove(&id) {
            let _ = caller.send(result);
        }
        Ok(())
    }

    fn lost(&self) -> PlacementError {
        let place = self.place();
        let ssh_log_tail = self.ssh_log_tail();
        let why = match self.disconnect.borrow().clone() {
            Some(DisconnectReason::NotStarted) => {
                let remedy = "it requires a C library at least as new as this machine's, and a $TMPDIR or \
                     /var/tmp mounted without `noexec`";
                return PlacementError::Unusable {
                    place,
                    why: TargetError::Unavailable(format!(
                        "Ordalia cannot run on the host; {remedy}{ssh_log_tail}"
                    )),
                };
            }
            Some(DisconnectReason::Silent) => format!("no response for {LEASE:?}"),
            Some(DisconnectReason::Broken(why)) => format!("invalid response: {why}"),
            _ => "the connection was closed".to_owned(),
        };
        PlacementError::Failed {
            place,
            why: TargetError::Unavailable(format!(
                "{why}; the agent on the host will stop the node and heal all faults \
                 automatically{ssh_log_tail}"
            )),
        }
    }

    /// Returns the tail of `ssh.log`, with each line preceded by a newline.
    fn ssh_log_tail(&self) -> String {
        let lines = log_tail(&self.records.join("ssh.log"), SHOWN_LINES).unwrap_or_default();
        lines.iter().map(|line| format!("\n    {}", line.trim_end())).collect()
    }
}

impl Filter for Weak<Connection> {
    fn call(&self, request: filter::Request) -> BoxedFuture<'_, io::Result<filter::Reply>> {
        Box::pin(async move {
            let connection = self.upgrade().ok_or(io::ErrorKind::NotConnected)?;
            // Keep only the cause and drop the host's name, because `FilterNetwork` adds the name itself.
            connection.call(Request::Filter(request)).await.map_err(|error| match error {
                PlacementError::Failed { why, .. } => io::Error::other(why),
                other => io::Error::other(other),
            })
        })
    }
}
