//! Node events in the history, and HTTP calls of nodes to the external service.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_history::Event;
use ordalia_history::nanos;
use ordalia_node::process::Input;
use ordalia_node::{ExternalService, HttpCallError, NodeEvent, NodeId, Topology, Value};
use ordalia_store::record::{NodeEventConverter, NodeEventSource};

use super::{World, WorldEvent};
use crate::SimSettings;
use crate::rng::{Purpose, Rng};
use crate::trace::TraceEventKind;

/// The address of the external service, which the nodes get as an option.
pub(super) const API_URL: &str = "http://api.sim";

/// An HTTP call in progress.
#[derive(Debug)]
struct HttpCall {
    node: NodeId,
    incarnation: u32,
    call: u64,
    path: String,
    body: Value,
}

/// The external service, the HTTP calls in progress, and the node events' slots.
#[derive(Debug)]
pub(super) struct ExternalState {
    slots: NodeEventConverter,
    service: Option<Box<dyn ExternalService>>,
    pub(super) rng: Rng,
    calls: BTreeMap<u64, HttpCall>,
    last_number: u64,
}

impl ExternalState {
    pub(super) fn new(topology: &Topology, settings: &SimSettings) -> Self {
        let bugs = settings.plan.bugs.iter().cloned().collect();
        Self {
            slots: NodeEventConverter::default(),
            service: (topology.external_service)(&settings.plan.options, &bugs, settings.seed),
            rng: Rng::new(settings.seed, Purpose::ExternalService),
            calls: BTreeMap::new(),
            last_number: 0,
        }
    }

    /// Whether there is an external service.
    pub(super) fn has_service(&self) -> bool {
        self.service.is_some()
    }
}

impl World<'_> {
    /// A node adds an event to the history.
    pub(super) fn add_node_event(&mut self, id: NodeId, event: NodeEvent) {
        self.tracer.note(self.now_ns, || {
            let text = format!("{} {}", event.kind.name(), event.f);
            TraceEventKind::NodeEvent { node: id, slot: event.slot, text }
        });
        self.record_node_event(NodeEventSource::Node(id), event);
    }

    fn record_node_event(&mut self, actor: NodeEventSource, event: NodeEvent) {
        let events = self.external.slots.events(actor, event.into());
        self.record_all(events);
    }

    fn record_all(&mut self, events: Vec<Event>) {
        for event in events {
            self.digest.add([8, self.now_ns, event.kind as u64]);
            self.record(event);
        }
    }

    /// Completes the open operations of a process that has ended. Their results are unknown.
    pub(super) fn end_operations(&mut self, id: NodeId) {
        let events = self.external.slots.end_incarnation(NodeEventSource::Node(id));
        self.record_all(events);
    }

    /// A node makes an HTTP call. It arrives after the latency of a client, even if the node ends before.
    pub(super) fn call_service(&mut self, id: NodeId, call: u64, url: &str, body: Value, timeout: Duration) {
        self.tracer.note(self.now_ns, || TraceEventKind::HttpCall { node: id, call, url: url.to_owned() });
        let incarnation = self.nodes[id.index()].incarnation;
        self.external.last_number += 1;
        let number = self.external.last_number;
        let path = url.strip_prefix(API_URL).filter(|path| path.is_empty() || path.starts_with('/'));
        let path = if self.external.service.is_some() { path } else { None };
        let latency_ns = self.external.rng.latency(self.settings.environment.client);
        let path = path.map(|path| if path.is_empty() { "/" } else { path }.to_owned());
        self.digest.add([9, self.now_ns, u64::from(id.number()), number]);
        let refused = path.is_none();
        let path = path.unwrap_or_default();
        self.external.calls.insert(number, HttpCall { node: id, incarnation, call, path, body });
        if refused {
            let error = HttpCallError { definite: true, text: format!("no service at {url}") };
            let at_ns = self.now_ns.saturating_add(2 * latency_ns);
            return self.queue.put(at_ns, WorldEvent::HttpReply { number, outcome: Box::new(Err(error)) });
        }
        self.queue.put(self.now_ns.saturating_add(latency_ns), WorldEvent::HttpCall { number });
        let error = HttpCallError { definite: false, text: format!("no answer within {timeout:?}") };
        let at_ns = self.now_ns.saturating_add(nanos(timeout));
        self.queue.put(at_ns, WorldEvent::HttpReply { number, outcome: Box::new(Err(error)) });
    }

    /// An HTTP call arrives at the external service, even if its node no longer waits for it.
    pub(super) fn receive_http_call(&mut self, number: u64) {
        let time_ns = if self.load_start_ns == 0 { 0 } else { self.load_ns() };
        let ExternalState { service, rng, calls, .. } = &mut self.external;
        // A call that timed out before it arrived is lost.
        let (Some(service), Some(call)) = (service, calls.get(&number)) else { return };
        let reply = service.post(time_ns, &call.path, &call.body, &mut || rng.any());
        let latency_ns = rng.latency(self.settings.environment.client);
        for event in reply.events {
            self.record_node_event(NodeEventSource::ExternalService, event);
        }
        let broken = || HttpCallError { definite: false, text: "the connection was closed".to_owned() };
        let outcome = Box::new(reply.status.ok_or_else(broken));
        let at_ns = self.now_ns.saturating_add(nanos(reply.after)).saturating_add(latency_ns);
        self.queue.put(at_ns, WorldEvent::HttpReply { number, outcome });
    }

    /// A node receives the result of its HTTP call. Later results of the same call are ignored.
    pub(super) fn receive_http_reply(&mut self, number: u64, outcome: Result<u16, HttpCallError>) {
        let Some(HttpCall { node, incarnation, call, .. }) = self.external.calls.remove(&number) else {
            return;
        };
        self.digest.add([10, self.now_ns, number]);
        if self.nodes[node.index()].runs_incarnation(incarnation) {
            self.deliver_input(node, Input::HttpReply { call, outcome });
        }
    }
}
