//! Node statuses, which the client host polls continuously.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use ordalia::node::{NodeId, Status};
use ordalia_nemesis::ClusterView;
use ordalia_store::record::StatusSample;
use tokio::time::{sleep, timeout};

use super::calls::explain;
use super::log::Log;
use crate::{Service, sandbox};

const INTERVAL: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(1);

/// How often the status is recorded, as in other runs. It is a multiple of the tick.
const SAMPLE_INTERVAL_NS: u64 = 200_000_000;

/// Each node's latest response.
#[derive(Clone)]
pub(super) struct Statuses(Rc<RefCell<BTreeMap<NodeId, PolledStatus>>>);

/// The result of a node's latest status poll.
struct PolledStatus {
    /// The status, or why there is none.
    status: Result<Status, String>,
    /// How many times the node has been stopped. Each stop invalidates its connection and response.
    stops: u64,
}

impl Statuses {
    pub(super) fn new(nodes: &[NodeId]) -> Self {
        let unseen = |node: &NodeId| {
            (*node, PolledStatus { status: Err("it has not been polled yet".to_owned()), stops: 0 })
        };
        Self(Rc::new(RefCell::new(nodes.iter().map(unseen).collect())))
    }

    /// Notes that a node was stopped.
    pub(super) fn forget(&self, node: NodeId) {
        let stops = self.stops(node) + 1;
        self.0.borrow_mut().insert(node, PolledStatus { status: Err("it is down".to_owned()), stops });
    }

    fn stops(&self, node: NodeId) -> u64 {
        self.0.borrow().get(&node).map_or(0, |polled| polled.stops)
    }

    /// Spawns a task for each node, on the current host.
    pub(super) fn poll<S: Service>(&self) {
        for node in self.0.borrow().keys() {
            sandbox::spawn(self.clone().poll_node::<S>(*node));
        }
    }

    async fn poll_node<S: Service>(self, node: NodeId) {
        loop {
            let stops = self.stops(node);
            let mut client = None;
            while stops == self.stops(node) {
                let response = timeout(TIMEOUT, ask::<S>(node, &mut client)).await;
                let status =
                    response.unwrap_or_else(|_| Err(format!("no response within {TIMEOUT:?}").into()));
                if stops == self.stops(node) {
                    self.0
                        .borrow_mut()
                        .insert(node, PolledStatus { status: status.map_err(|why| explain(&*why)), stops });
                }
                sleep(INTERVAL).await;
            }
        }
    }

    pub(super) fn view(&self) -> ClusterView {
        let mut view = ClusterView::default();
        for (node, polled) in self.0.borrow().iter() {
            view.update(*node, polled.status.clone().ok());
        }
        view
    }

    /// Why the cluster is not ready. If it `elects`, it needs a leader.
    pub(super) fn problems(&self, elects: bool) -> Vec<String> {
        let statuses = self.0.borrow();
        let silent = |(node, polled): (&NodeId, &PolledStatus)| {
            Some(format!("{node} is not responding: {}", polled.status.as_ref().err()?))
        };
        let mut problems = Vec::from_iter(statuses.iter().filter_map(silent));
        let view = self.view();
        let has_leader = view.leader().is_some() && (view.settled() || view.names_no_leader());
        if problems.is_empty() && elects && !has_leader {
            let roles = statuses
                .iter()
                .filter_map(|(node, polled)| Some(describe(*node, polled.status.as_ref().ok()?)));
            problems.push(format!(
                "the nodes do not agree on which node has the \"leader\" role ({})",
                Vec::from_iter(roles).join(", ")
            ));
        }
        problems
    }

    /// Records the status of all nodes, if that is due.
    pub(super) fn sample(&self, log: &mut Log) {
        let time = log.load_ns();
        if log.has_load_begun && time.is_multiple_of(SAMPLE_INTERVAL_NS) {
            let sample = |(node, polled): (&NodeId, &PolledStatus)| StatusSample {
                time,
                node: *node,
                status: polled.status.clone().ok(),
                pid: None,
            };
            log.run.status.extend(self.0.borrow().iter().map(sample));
        }
    }
}

/// Keeps the client only if it received a response.
async fn ask<S: Service>(node: NodeId, kept: &mut Option<S::Client>) -> turmoil::Result<Status> {
    let mut client = match kept.take() {
        Some(client) => client,
        None => S::connect(node).await?,
    };
    let status = S::status(&mut client).await?;
    *kept = Some(client);
    Ok(status)
}

fn describe(node: NodeId, status: &Status) -> String {
    let term = status.term.map_or(String::new(), |term| format!(" in term {term}"));
    let leader = status.leader.map_or("no leader".to_owned(), |leader| format!("{leader} as leader"));
    format!("{node} has role {}{term} and reports {leader}", status.role)
}
