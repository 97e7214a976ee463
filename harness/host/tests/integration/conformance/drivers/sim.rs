//! The simulator as a [`TestDriver`].

use std::time::Duration;

use ordalia_nemesis::Schedule;
use ordalia_node::{Body, HttpCallError, NodeId, RequestHandle, Status};
use ordalia_sim::testing::{Event, SimulatedCluster};
use ordalia_sim::{Environment, Latency, SimSettings};
use ordalia_store::plan::Concurrency;

use crate::conformance::{
    BOOT, Request, SYNC, Script, ScriptMessage, ScriptedNode, Setup, TestDriver, durable, http_call,
    node_event, replied, sent,
};

/// A simulated cluster of scripted nodes.
pub struct SimDriver {
    cluster: SimulatedCluster<'static, ScriptedNode>,
    requests: u64,
}

const fn fixed(span: Duration) -> Latency {
    let micros = span.as_micros() as u64;
    Latency::micros(micros, micros)
}

fn settings(setup: &Setup) -> SimSettings {
    let hour = Duration::from_secs(3_600);
    let mut settings = SimSettings {
        environment: Environment {
            // Messages and HTTP calls of the nodes never arrive within a scenario.
            link: fixed(hour),
            client: fixed(hour),
            sync: fixed(SYNC),
            boot: fixed(BOOT),
            drift_ppm: 0,
        },
        ..SimSettings::under(Schedule::empty(setup.nodes))
    };
    settings.plan.target = "scripted-node".to_owned();
    settings.plan.options = setup.options();
    settings.plan.concurrency = Some(Concurrency::Total(1));
    settings.plan.time_limit = Some(hour);
    settings.plan.client_timeout = Some(hour);
    settings.plan.liveness = Some(hour);
    settings
}

impl TestDriver for SimDriver {
    const NAME: &'static str = "sim";

    fn new(setup: &Setup) -> Self {
        // The simulator borrows its settings. Leaking them for a few hundred scenarios is harmless.
        let settings = Box::leak(Box::new(settings(setup)));
        Self { cluster: SimulatedCluster::new(settings), requests: 0 }
    }

    fn start(&mut self, node: NodeId) -> bool {
        self.cluster.start(node)
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.cluster.is_up(node)
    }

    fn is_writing(&mut self, node: NodeId) -> bool {
        self.cluster.is_writing(node)
    }

    fn request(&mut self, node: NodeId, script: Script) -> Option<RequestHandle> {
        let request = self.requests;
        self.requests += 1;
        self.cluster.request(node, request, &Body::new(&Request::Play { name: request, script }))
    }

    fn deliver(&mut self, from: NodeId, to: NodeId, number: u64, script: Script) {
        self.cluster.deliver(from, to, ScriptMessage { number, script });
    }

    fn http_reply(&mut self, node: NodeId, call: u64, outcome: Result<u16, HttpCallError>) {
        self.cluster.http_reply(node, call, outcome);
    }

    fn pause(&mut self, node: NodeId) {
        self.cluster.pause(node);
    }

    fn resume(&mut self, node: NodeId) {
        self.cluster.resume(node);
    }

    fn advance(&mut self, span: Duration) {
        self.cluster.advance(span);
    }

    fn jump_clock(&mut self, node: NodeId, span: Duration) {
        self.cluster.jump_clock(node, span);
    }

    fn kill(&mut self, node: NodeId) {
        self.cluster.kill(node);
    }

    fn fail_next_write(&mut self, node: NodeId, number: u32) {
        self.cluster.fail_next_write(node, number);
    }

    fn damage(&mut self, node: NodeId) -> bool {
        self.cluster.damage(node)
    }

    fn status(&mut self, node: NodeId) -> Option<Status> {
        self.cluster.status(node)
    }

    fn journal(&mut self, node: NodeId) -> Vec<String> {
        let line = |event: &Event<u64>| match event {
            Event::Sent { to, text } => sent(*to, text),
            Event::Replied { request, text } => replied(*request, text),
            Event::NodeEvent { slot, text } => node_event(*slot, text),
            Event::HttpCall { call, url } => http_call(*call, url),
            Event::Durable(disk) => durable(disk),
        };
        self.cluster.events(node).iter().map(line).collect()
    }
}
