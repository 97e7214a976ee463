//! Converts the user's actions to orders for the running test.

use std::path::PathBuf;
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use ordalia_generator::Op;
use ordalia_history::{Event, Value};
use ordalia_nemesis::{ClusterView, Fault, FaultKind};
use ordalia_node::NodeId;
use ordalia_runner::target::canonical;
use ordalia_runner::{CommandSender, Health, InteractiveCommand, InteractiveResponse, NodeState};
use ordalia_store::plan::{span, unknown};
use serde::{Deserialize, Serialize};

use crate::args::{Action, KeyArgs};
use crate::streams::lock;

/// The longest wait for an election.
const ELECTION: Duration = Duration::from_secs(10);

/// The deepest nesting of a value. JSON readers have a limit, and each message adds levels of its own.
const MAX_DEPTH: usize = 32;

/// The response to an [`Action`].
#[derive(Serialize, Deserialize)]
pub enum Reply {
    Text(String),
    Completed(Event),
    /// A row for each node, and the faults in force.
    Status(Vec<[String; 5]>, Vec<String>),
    /// The file that contains the response.
    File(PathBuf),
}

pub struct Operator {
    pub remote: CommandSender,
    pub nodes: u16,
    /// The nodes that serve clients, and those that elect a leader.
    pub serving: Vec<NodeId>,
    pub electing: Vec<NodeId>,
    /// Whether the target may keep values as text, so that `"1"` comes back as `1`.
    pub keeps_text: bool,
    /// Held during a restart, because that has several steps.
    pub restarting: tokio::sync::Mutex<()>,
    /// The absolute path of the run.
    pub directory: OnceLock<PathBuf>,
    /// The nodes that are cut off, and the one with the latest fault.
    pub cut_off: Mutex<Vec<NodeId>>,
    pub faulty: Mutex<Option<NodeId>>,
}

/// A value as it is typed: JSON, or else a text.
pub(super) fn typed(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| text.into())
}

fn depth(value: &Value) -> usize {
    let members = value.as_object().into_iter().flat_map(|object| object.values());
    members.chain(value.as_array().into_iter().flatten()).map(|inner| depth(inner) + 1).max().unwrap_or(0)
}

impl Operator {
    pub(crate) async fn act(&self, action: &Action) -> Result<Reply, String> {
        let command = match action {
            Action::Status => InteractiveCommand::Status,
            Action::Kill(who) => InteractiveCommand::Inject(Fault::kill(self.victim(&who.node).await?)),
            Action::Pause(who) => InteractiveCommand::Inject(Fault::pause(self.victim(&who.node).await?)),
            Action::Delay { who, time } => InteractiveCommand::Inject(Fault::delay(
                self.victim(&who.node).await?,
                self.nodes,
                span::in_ms(*time),
            )),
            Action::Cut { nodes } => return self.cut(nodes).await,
            Action::Resume(who) => {
                InteractiveCommand::Heal(Some((FaultKind::Pause, self.node(&who.node).await?)))
            }
            Action::Restart(who) => return self.restart(self.victim(&who.node).await?).await,
            Action::Heal => {
                lock(&self.cut_off).clear();
                InteractiveCommand::Heal(None)
            }
            Action::Put { at, value } => self.call(at, "write", typed(value)).await?,
            Action::Get(at) => self.call(at, "read", Value::Null).await?,
            Action::Cas { at, from, to } => self.call(at, "cas", vec![typed(from), typed(to)].into()).await?,
            Action::Logs { who, .. } => {
                return self.file(&format!("nodes/{}/log", self.node(&who.node).await?)).await;
            }
            Action::History | Action::Check => return self.file("history.jsonl").await,
            Action::Down => InteractiveCommand::End,
        };
        self.ask(command).await
    }

    async fn ask(&self, command: InteractiveCommand) -> Result<Reply, String> {
        Ok(match self.remote.ask(command).await.map_err(|error| error.to_string())? {
            InteractiveResponse::Text(text) => Reply::Text(text),
            InteractiveResponse::Completed(event) => Reply::Completed(event),
            InteractiveResponse::Inspected(inspection) => {
                Reply::Text(serde_json::json!(inspection).to_string())
            }
            InteractiveResponse::Status(nodes, faults) => {
                Reply::Status(nodes.iter().map(NodeState::cells).collect(), faults)
            }
        })
    }

    pub(super) async fn states(&self) -> Result<Vec<NodeState>, String> {
        let status = self.remote.ask(InteractiveCommand::Status).await.map_err(|error| error.to_string())?;
        Ok(if let InteractiveResponse::Status(nodes, _) = status { nodes } else { Vec::new() })
    }

    async fn file(&self, name: &str) -> Result<Reply, String> {
        // The files exist by the time the test responds.
        self.states().await?;
        Ok(Reply::File(self.directory.get().ok_or("the run has no directory")?.join(name)))
    }

    async fn restart(&self, node: NodeId) -> Result<Reply, String> {
        let _alone = self.restarting.lock().await;
        // It may not be paused.
        let _ = self.ask(InteractiveCommand::Heal(Some((FaultKind::Pause, node)))).await;
        if self.states().await?.iter().any(|state| state.node == node && state.health != Health::Killed) {
            self.ask(InteractiveCommand::Inject(Fault::kill(node))).await?;
        }
        self.ask(InteractiveCommand::Heal(Some((FaultKind::Kill, node)))).await
    }

    async fn cut(&self, names: &[String]) -> Result<Reply, String> {
        let mut side = Vec::new();
        for name in names {
            side.push(self.victim(name).await?);
        }
        let reply = self.ask(InteractiveCommand::Inject(Fault::cut(&side, self.nodes))).await?;
        let is_minority = 2 * side.len() <= usize::from(self.nodes);
        lock(&self.cut_off)
            .extend(NodeId::all(self.nodes).into_iter().filter(|node| side.contains(node) == is_minority));
        Ok(reply)
    }

    async fn call(&self, at: &KeyArgs, f: &'static str, value: Value) -> Result<InteractiveCommand, String> {
        let node = match &at.node {
            Some(name) => self.node(name).await?,
            None => {
                let (leader, others) = self.roles().await?;
                leader
                    .into_iter()
                    .chain(others)
                    .find(|node| self.serving.contains(node))
                    .ok_or("no node is up and connected; use --node to send the request anyway")?
            }
        };
        self.command(node, Op { f, key: Some(at.key.as_str().into()), value })
    }

    /// Creates the order for an operation. Refuses values that the target cannot return, or a correct store would look wrong.
    pub(super) fn command(&self, node: NodeId, op: Op) -> Result<InteractiveCommand, String> {
        let value = if self.keeps_text { canonical(op.value) } else { op.value };
        if depth(&value) > MAX_DEPTH {
            return Err(format!("expected a value with at most {MAX_DEPTH} levels of nesting"));
        }
        if op.f == "write" && value.is_null() || op.f == "cas" && (value[0].is_null() || value[1].is_null()) {
            return Err("expected a value, found null, which denotes an absent key; use put to create a key"
                .to_owned());
        }
        Ok(InteractiveCommand::Call(node, Op { value, ..op }))
    }

    async fn victim(&self, name: &str) -> Result<NodeId, String> {
        let node = self.node(name).await?;
        Ok(*lock(&self.faulty).insert(node))
    }

    async fn node(&self, name: &str) -> Result<NodeId, String> {
        let found = match name {
            "leader" => self.roles().await?.0,
            "follower" => self.roles().await?.1.first().copied(),
            "faulty" => *lock(&self.faulty),
            _ => {
                let names: Vec<String> = NodeId::all(self.nodes).iter().map(NodeId::to_string).collect();
                let known = names.iter().map(String::as_str).chain(["leader", "follower", "faulty"]);
                return name
                    .parse()
                    .ok()
                    .filter(|node: &NodeId| node.number() <= self.nodes)
                    .ok_or_else(|| unknown("node", name, known));
            }
        };
        found.ok_or_else(|| format!("no node currently matches {name}; see `cluster status`"))
    }

    /// The leader and the others among the nodes that are up and not cut off. Waits for an election if they are a majority.
    async fn roles(&self) -> Result<(Option<NodeId>, Vec<NodeId>), String> {
        let begun = Instant::now();
        loop {
            let mut states = self.states().await?;
            let mut view = ClusterView::default();
            states.retain(|state| state.health == Health::Up && !lock(&self.cut_off).contains(&state.node));
            let voters: Vec<&NodeState> =
                states.iter().filter(|state| self.electing.contains(&state.node)).collect();
            for state in &voters {
                view.update(state.node, state.status.clone());
            }
            let leader = view.leader().map(|(node, _)| node);
            if view.settled() || 2 * voters.len() <= self.electing.len() || begun.elapsed() > ELECTION {
                return Ok((
                    leader,
                    states.iter().map(|state| state.node).filter(|node| Some(*node) != leader).collect(),
                ));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}
