//! What a person asks of a running test: faults, operations, the state of the nodes, or its end.
//!
//! # An interactive cluster is a test
//! Keys, `ctl` and HTTP all send `Order`s to the runner. So what a person does is recorded, judged and drawn like any run.

mod calls;
mod faults;

pub(crate) use calls::Calls;
pub(crate) use faults::Faults;
use futures_util::{StreamExt, stream};
use ordalia_generator::Op;
use ordalia_history::Event;
use ordalia_nemesis::{Fault, FaultKind};
use ordalia_node::{Inspection, NodeId};
use tokio::sync::{Mutex, mpsc, oneshot, watch};

use crate::NodeState;
use crate::world::monitor::STATUS_TIMEOUT;

/// A request to a running test.
#[derive(Clone, Debug)]
pub enum Order {
    /// Begins a fault. It lasts until it is healed, and is recorded in the schedule.
    Inject(Fault),
    /// Ends the faults that were injected interactively: all, or those of one kind on one node.
    Heal(Option<(FaultKind, NodeId)>),
    /// Runs an operation of the workload on a node, and records it. The workload must have no load of its own.
    Call(NodeId, Op),
    /// Asks one node for its state machine and the length of its log.
    Inspect(NodeId),
    /// Asks all nodes for their status.
    Status,
    /// Ends the load as if its time were over, so the test gets a verdict.
    End,
}

/// The result of an [`Order`].
#[derive(Debug)]
pub enum Done {
    /// What was done, in words.
    Text(String),
    /// The completion of an operation.
    Completed(Event),
    /// The data of one node; `None` if it does not show any.
    Inspected(Option<Inspection>),
    /// The nodes, and the labels of the current faults.
    Status(Vec<NodeState>, Vec<String>),
}

/// Why an [`Order`] was not carried out.
#[derive(Debug, thiserror::Error)]
pub enum OrderError {
    /// The order does not fit this cluster or its current faults, so nothing was done.
    #[error("{0}")]
    Impossible(String),
    /// The order was tried, but a node or a fault did not work.
    #[error("{0}")]
    Failed(String),
    /// A file of the run cannot be written.
    #[error("the run cannot be recorded: {0}")]
    Recording(#[from] std::io::Error),
    /// The load is over, so the test takes no more orders.
    #[error("the cluster is being stopped")]
    Ended,
}

/// An order, and where its result or the reason for its refusal goes.
type Posted = (Order, oneshot::Sender<Result<Done, OrderError>>);

/// Sends orders to a test.
#[derive(Clone, Debug)]
pub struct Remote(mpsc::UnboundedSender<Posted>);

/// The other end of a [`Remote`]. See [`Observer::orders`](crate::Observer::orders).
#[derive(Debug)]
pub struct Orders(mpsc::UnboundedReceiver<Posted>);

impl Remote {
    /// Both ends. Orders wait until the load has begun.
    pub fn new() -> (Self, Orders) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Self(sender), Orders(receiver))
    }

    /// Sends an order without waiting. If the load is over, no result arrives.
    pub fn post(&self, order: Order) -> oneshot::Receiver<Result<Done, OrderError>> {
        let (sender, result) = oneshot::channel();
        let _ = self.0.send((order, sender));
        result
    }

    /// Sends an order, and waits until it is carried out.
    ///
    /// # Errors
    /// Fails if the order is not possible, does not work, or comes after the load.
    pub async fn ask(&self, order: Order) -> Result<Done, OrderError> {
        self.post(order).await.map_err(|_| OrderError::Ended)?
    }
}

impl Orders {
    /// Carries out orders until one ends the load, or `stopped` is true. Then heals their faults.
    pub(crate) async fn obey(
        mut self,
        faults: Faults<'_>,
        calls: Calls<'_>,
        mut stopped: watch::Receiver<bool>,
        end: impl Fn(),
    ) -> Result<(), OrderError> {
        let driver = faults.driver;
        let faults = Mutex::new(faults);
        let carry_out = async |order| match order {
            Order::Inject(fault) => faults.lock().await.inject(fault).await.map(Done::Text),
            Order::Heal(which) => faults.lock().await.heal(which).await.map(Done::Text),
            Order::Call(node, op) => calls.call(node, &op).await.map(Done::Completed),
            Order::Inspect(node) => calls.inspect(node).await.map(Done::Inspected),
            Order::Status => {
                let reports = driver.world.reports(&driver.world.addresses, STATUS_TIMEOUT).await;
                let statuses =
                    reports.into_iter().map(|(node, report)| (node, report.map(|report| report.status)));
                let (labels, injections) = driver.in_force();
                Ok(Done::Status(NodeState::all(statuses, &injections), labels))
            }
            Order::End => {
                end();
                Ok(Done::Text("ending".to_owned()))
            }
        };
        let over = async { drop(stopped.wait_for(|stop| *stop).await) };
        let orders = stream::poll_fn(|context| self.0.poll_recv(context)).take_until(over);
        orders
            .for_each_concurrent(None, |(order, result)| async { drop(result.send(carry_out(order).await)) })
            .await;
        faults.into_inner().heal(None).await.map(drop)
    }
}
