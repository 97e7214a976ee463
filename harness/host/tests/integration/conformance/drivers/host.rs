//! The driver of a real host as a [`TestDriver`], in virtual time.

use std::time::Duration;

use ordalia_host::testing::{Event, TestHost};
use ordalia_node::{Body, HttpCallError, NodeId, RequestHandle, Status};

use crate::conformance::{
    BOOT, Request, SYNC, Script, ScriptMessage, ScriptedNode, Setup, TestDriver, config_of, durable,
    http_call, node_event, replied, sent,
};

/// A host, and when it can run.
struct Machine {
    host: TestHost<ScriptedNode>,
    paused: bool,
    /// The core waits for its disk until this time.
    busy_until: Duration,
    journal: Vec<String>,
}

/// Hosts without a network.
pub struct HostDriver {
    machines: Vec<Machine>,
    /// The time since the start.
    now: Duration,
    requests: u64,
}

impl Machine {
    /// Handles a batch, unless the node is paused or waits for its disk.
    fn run(&mut self, now: Duration) {
        if !self.paused && self.busy_until <= now {
            self.host.batch();
            self.record(now);
        }
    }

    /// Records the events of the host. A write keeps the core busy for a while.
    fn record(&mut self, now: Duration) {
        for event in self.host.events() {
            self.journal.push(match event {
                Event::Sent { to, message } => sent(to, format!("{message:?}")),
                Event::Replied { request_id, result } => replied(request_id, &format!("{result:?}")),
                Event::NodeEvent(event) => {
                    node_event(event.slot, &format!("{} {}", event.kind.name(), event.f))
                }
                Event::HttpCall { call, url } => http_call(call, &url),
                Event::Durable(disk) => {
                    self.busy_until = now + SYNC;
                    durable(&disk)
                }
            });
        }
        if !self.host.is_up() {
            self.end(now);
        }
    }

    fn end(&mut self, now: Duration) {
        self.paused = false;
        self.busy_until = now;
    }

    /// When it has something to do next.
    fn due(&self, now: Duration) -> Option<Duration> {
        if self.paused || !self.host.is_up() {
            return None;
        }
        if self.busy_until > now {
            return Some(self.busy_until);
        }
        self.host.next_deadline().map(|deadline| now + deadline.since(self.host.now()))
    }
}

impl HostDriver {
    fn at(&mut self, node: NodeId) -> &mut Machine {
        &mut self.machines[node.index()]
    }

    fn set_now(&mut self, now: Duration) {
        let span = now - self.now;
        for machine in &self.machines {
            machine.host.advance_clock(span);
        }
        self.now = now;
    }

    fn run(&mut self, node: NodeId) {
        let now = self.now;
        self.at(node).run(now);
    }
}

impl TestDriver for HostDriver {
    const NAME: &'static str = "host";

    fn new(setup: &Setup) -> Self {
        let machine = |id| Machine {
            host: TestHost::new(config_of(setup, id)),
            paused: false,
            busy_until: Duration::ZERO,
            journal: Vec::new(),
        };
        let machines = NodeId::all(setup.nodes).into_iter().map(machine).collect();
        Self { machines, now: Duration::ZERO, requests: 0 }
    }

    fn start(&mut self, node: NodeId) -> bool {
        if !self.is_up(node) {
            self.advance(BOOT);
            // The tests of the host check the errors.
            let _ = self.at(node).host.start();
            let now = self.now;
            self.at(node).record(now);
        }
        self.is_up(node)
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.machines[node.index()].host.is_up()
    }

    fn is_writing(&mut self, node: NodeId) -> bool {
        let now = self.now;
        self.at(node).busy_until > now
    }

    fn request(&mut self, node: NodeId, script: Script) -> Option<RequestHandle> {
        let request = self.requests;
        self.requests += 1;
        let handle = self.at(node).host.request(request, Body::new(&Request::Play { name: request, script }));
        self.run(node);
        handle
    }

    fn deliver(&mut self, from: NodeId, to: NodeId, number: u64, script: Script) {
        self.at(to).host.deliver(from, ScriptMessage { number, script });
        self.run(to);
    }

    fn http_reply(&mut self, node: NodeId, call: u64, outcome: Result<u16, HttpCallError>) {
        self.at(node).host.http_reply(call, outcome);
        self.run(node);
    }

    fn pause(&mut self, node: NodeId) {
        let is_up = self.is_up(node);
        self.at(node).paused = is_up;
    }

    fn resume(&mut self, node: NodeId) {
        if std::mem::take(&mut self.at(node).paused) {
            self.run(node);
        }
    }

    fn advance(&mut self, span: Duration) {
        let until = self.now + span;
        loop {
            let due = self.machines.iter().enumerate();
            let due = due.filter_map(|(at, machine)| Some((machine.due(self.now)?, at)));
            let Some((next, at)) = due.min().filter(|(next, _)| *next <= until) else { break };
            self.set_now(next);
            self.machines[at].run(next);
        }
        self.set_now(until);
    }

    fn jump_clock(&mut self, node: NodeId, span: Duration) {
        self.at(node).host.advance_clock(span);
    }

    fn kill(&mut self, node: NodeId) {
        let now = self.now;
        self.at(node).host.kill();
        self.at(node).end(now);
    }

    fn fail_next_write(&mut self, node: NodeId, number: u32) {
        self.at(node).host.fail_next_write(number);
    }

    fn damage(&mut self, node: NodeId) -> bool {
        self.at(node).host.damage()
    }

    fn status(&mut self, node: NodeId) -> Option<Status> {
        let machine = self.at(node);
        if machine.paused { None } else { machine.host.status() }
    }

    fn journal(&mut self, node: NodeId) -> Vec<String> {
        std::mem::take(&mut self.at(node).journal)
    }
}
