//! Interactive control of a running test: injecting faults, running operations, querying nodes and ending the
//! test.
//!
//! # An interactive cluster is a test
//! Key presses, `ctl` and HTTP all send [`InteractiveCommand`]s to the runner, so an interactive session is recorded,
//! checked and reported like any other run.

mod calls;
mod faults;

pub(crate) use calls::InteractiveCalls;
pub(crate) use faults::InteractiveFaults;
use futures_util::{StreamExt, stream};
use ordalia_generator::Op;
use ordalia_history::Event;
use ordalia_nemesis::{Fault, FaultKind};
use ordalia_node::{NodeId, ReplicaDump};
use tokio::sync::{Mutex, mpsc, oneshot, watch};

use crate::NodeState;
use crate::world::monitor::STATUS_TIMEOUT;

/// A command sent to a running test.
#[derive(Clone, Debug)]
pub enum InteractiveCommand {
    /// Injects a fault, which lasts until it is healed and is recorded in the schedule.
    Inject(Fault),
    /// Heals interactively injected faults: either all of them, or only one fault kind on one node.
    Heal(Option<(FaultKind, NodeId)>),
    /// Runs a workload operation on a node and records it. The workload must not generate any load itself.
    Call(NodeId, Op),
    /// Queries one node's state machine and log length.
    Inspect(NodeId),
    /// Queries the status of all nodes.
    Status,
    /// Ends the load phase as if the time limit had expired, so that the test reaches a verdict.
    End,
}

/// The result of an [`InteractiveCommand`].
#[derive(Debug)]
pub enum InteractiveResponse {
    /// A human-readable description of what was done.
    Text(String),
    /// The completion of an operation.
    Completed(Event),
    /// One node's data, or `None` if the node does not expose any.
    Inspected(Option<ReplicaDump>),
    /// The nodes, and the labels of the current faults.
    Status(Vec<NodeState>, Vec<String>),
}

/// The reason an [`InteractiveCommand`] was not executed.
#[derive(Debug, thiserror::Error)]
pub enum InteractiveError {
    /// The command is invalid for this cluster or its active faults, so nothing was done.
    #[error("{0}")]
    Impossible(String),
    /// The command was attempted, but the node or the fault injection failed.
    #[error("{0}")]
    Failed(String),
    /// A file in the run directory could not be written.
    #[error("cannot record the run: {0}")]
    Recording(#[from] std::io::Error),
    /// The load phase has ended, so the test no longer accepts commands.
    #[error("the cluster is being stopped")]
    Ended,
}

/// A command and the channel for its result.
type PendingCommand = (InteractiveCommand, oneshot::Sender<Result<InteractiveResponse, InteractiveError>>);

/// A handle for sending commands to a running test.
#[derive(Clone, Debug)]
pub struct CommandSender(mpsc::UnboundedSender<PendingCommand>);

/// The receiving half of a [`CommandSender`]. See [`Observer::commands`](crate::Observer::commands).
#[derive(Debug)]
pub struct CommandReceiver(mpsc::UnboundedReceiver<PendingCommand>);

impl CommandSender {
    /// Creates a connected sender and receiver. Commands are queued until the load phase starts.
    pub fn new() -> (Self, CommandReceiver) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Self(sender), CommandReceiver(receiver))
    }

    /// Sends a command without waiting for its result. If the load phase has ended, no result arrives.
    pub fn post(
        &self,
        command: InteractiveCommand,
    ) -> oneshot::Receiver<Result<InteractiveResponse, InteractiveError>> {
        let (sender, result) = oneshot::channel();
        let _ = self.0.send((command, sender));
        result
    }

    /// Sends a command and waits for it to complete.
    ///
    /// # Errors
    /// Fails if the command is invalid, does not succeed, or arrives after the load phase.
    pub async fn ask(&self, command: InteractiveCommand) -> Result<InteractiveResponse, InteractiveError> {
        self.post(command).await.map_err(|_| InteractiveError::Ended)?
    }
}

impl CommandReceiver {
    /// Executes commands until `stopped` becomes true, then heals the faults that they injected. The `End` command
    /// calls `end`.
    pub(crate) async fn serve(
        mut self,
        faults: InteractiveFaults<'_>,
        calls: InteractiveCalls<'_>,
        mut stopped: watch::Receiver<bool>,
        end: impl Fn(),
    ) -> Result<(), InteractiveError> {
        let injector = faults.injector;
        let faults = Mutex::new(faults);
        let execute = async |command| match command {
            InteractiveCommand::Inject(fault) => {
                faults.lock().await.inject(fault).await.map(InteractiveResponse::Text)
            }
            InteractiveCommand::Heal(which) => {
                faults.lock().await.heal(which).await.map(InteractiveResponse::Text)
            }
            InteractiveCommand::Call(node, op) => {
                calls.call(node, &op).await.map(InteractiveResponse::Completed)
            }
            InteractiveCommand::Inspect(node) => {
                calls.inspect(node).await.map(InteractiveResponse::Inspected)
            }
            InteractiveCommand::Status => {
                let reports = injector.world.reports(&injector.world.addresses, STATUS_TIMEOUT).await;
                let statuses =
                    reports.into_iter().map(|(node, report)| (node, report.map(|report| report.status)));
                let (labels, injections) = injector.in_force();
                Ok(InteractiveResponse::Status(NodeState::all(statuses, &injections), labels))
            }
            InteractiveCommand::End => {
                end();
                Ok(InteractiveResponse::Text("ending".to_owned()))
            }
        };
        let over = async { drop(stopped.wait_for(|stop| *stop).await) };
        let commands = stream::poll_fn(|context| self.0.poll_recv(context)).take_until(over);
        commands
            .for_each_concurrent(None, |(command, result)| async {
                drop(result.send(execute(command).await))
            })
            .await;
        faults.into_inner().heal(None).await.map(drop)
    }
}
