//! Interactive operations, which are recorded in the same way as generated operations.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use ordalia_generator::{Completion, Op, Workload};
use ordalia_history::{Event, EventType, Process};
use ordalia_node::{NodeId, ReplicaDump};

use super::InteractiveError::{self, Failed, Impossible};
use crate::Recorder;
use crate::world::World;

pub(crate) struct InteractiveCalls<'a> {
    pub world: &'a World<'a>,
    pub workload: &'a dyn Workload,
    pub recorder: &'a Recorder,
    pub timeout: Duration,
    /// The processes whose last operation is in flight or has an unknown outcome.
    pub busy: RefCell<BTreeSet<u64>>,
}

impl InteractiveCalls<'_> {
    /// Queries a node's state machine and log length. This is not an operation, so it is not recorded.
    pub async fn inspect(&self, node: NodeId) -> Result<Option<ReplicaDump>, InteractiveError> {
        let address = self
            .world
            .addresses
            .get(&node)
            .ok_or_else(|| Impossible(format!("the cluster has no node {node}")))?;
        let inspection = self.world.target.client(node, *address, "inspect").inspect(self.timeout);
        inspection.await.map_err(|why| Failed(why.to_string()))
    }
    /// Runs an operation on a node, records it in the history, and returns its completion.
    pub async fn call(&self, node: NodeId, op: &Op) -> Result<Event, InteractiveError> {
        let World { target, info, addresses, for_clients, .. } = self.world;
        let request = self.workload.request(op, 0);
        // These operations need a register. Other data types support `read` too, so check for `write` as well.
        let is_missing = |kind: &&str| !info.supports.iter().any(|known| known == kind);
        if let Some(kind) = [request.kind(), "write"].into_iter().find(is_missing) {
            let name = &info.settings.name;
            let supported = info.supports.join(", ");
            return Err(Impossible(format!(
                "{name} does not support {kind} requests; it supports: {supported}"
            )));
        }
        let address = match addresses.get(&node) {
            Some(address) if for_clients.contains(&node) => address,
            _ => {
                let serving: Vec<String> = for_clients.iter().map(NodeId::to_string).collect();
                return Err(Impossible(format!(
                    "{node} does not serve clients; use one of {}",
                    serving.join(", ")
                )));
            }
        };
        let process =
            (0..u64::MAX).find(|process| self.busy.borrow_mut().insert(*process)).unwrap_or_default();
        let record = |Completion { kind, value, error }, node: NodeId| {
            let process = Process::Client(process);
            let node = Some(node.to_string().into());
            let event = Event {
                index: 0,
                time: 0,
                process,
                kind,
                f: op.f.into(),
                key: op.key.clone(),
                value,
                error,
                node,
                intended: None,
            };
            self.recorder.record(event.clone()).and_then(|_| self.recorder.flush()).map(|()| event)
        };
        record(Completion { kind: EventType::Invoke, value: op.value.clone(), error: None }, node)?;
        let mut client = target.client(node, *address, &format!("c{process}"));
        let sent = Instant::now();
        let reply = client.call(&request, self.timeout).await;
        if reply.is_handled() {
            self.world.stopped.note_response(node, &request, sent);
        }
        let completion = self.workload.complete(op, &request, reply);
        if completion.kind != EventType::Info {
            self.busy.borrow_mut().remove(&process);
        }
        Ok(record(completion, client.redirected_to().unwrap_or(node))?)
    }
}
