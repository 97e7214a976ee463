//! The process of a node: starts, crashes, pauses, and restarts from its disk.

use std::collections::{BTreeSet, VecDeque};

use ordalia_node::process::Effects;
use ordalia_node::{Env, NodeId};
use ordalia_store::record::{ExitReason, NodeDeath};

use super::node::{RunningProcess, State};
use super::{World, WorldEvent};
use crate::panics::guarded;
use crate::trace::TraceEventKind;

impl World<'_> {
    /// Starts a process. It runs after the boot time.
    pub(super) fn start(&mut self, id: NodeId) {
        let boot_ns = self.processes.latency(self.settings.environment.boot);
        let node = &mut self.nodes[id.index()];
        if matches!(node.state, State::Down) {
            node.state = State::Booting;
            self.queue.put(self.now_ns + boot_ns, WorldEvent::Boot { node: id });
        }
    }

    /// The boot is over: the node recovers from its disk.
    pub(super) fn boot(&mut self, id: NodeId) {
        let seed = self.processes.any();
        let now_ns = self.now_ns;
        let node = &mut self.nodes[id.index()];
        if !matches!(node.state, State::Booting) {
            return;
        }
        let Some(recovered) = node.disk.recover() else {
            node.state = State::Down;
            return self.note_down(id, "it refused to start because its storage is damaged".to_owned());
        };
        let mut env = Env::new(seed);
        env.set_now(node.clock.read(now_ns));
        env.record_assertions();
        let mut effects = Effects::new();
        let config = &node.config;
        let started = guarded(|| self.program.start(config, recovered, &mut env, &mut effects));
        match started {
            Ok(Ok(process)) => {
                node.incarnation += 1;
                node.state = State::Up(Box::new(RunningProcess {
                    process,
                    env,
                    effects,

                    unanswered: BTreeSet::new(),
                    inbox: VecDeque::new(),
                    held: Vec::new(),
                    unsent: Vec::new(),
                    writing: false,
                    wake_ns: u64::MAX,
                }));
                self.digest.add([2, now_ns, u64::from(id.number())]);
                self.tracer.note(now_ns, || TraceEventKind::Up { node: id });
                self.first_batch(id);
                self.fire_restart_trigger(id);
            }
            Ok(Err(error)) => self.die(id, ExitReason::StartFailed(error.to_string())),
            Err(panic) => self.die(id, panic),
        }
    }

    /// Kills a process, as `kill -9` does. False if it was down already.
    pub(super) fn kill(&mut self, id: NodeId, why: &str) -> bool {
        let node = &mut self.nodes[id.index()];
        let writing = match &mut node.state {
            State::Up(running) => running.writing,
            State::Booting => false,
            State::Down => return false,
        };
        node.state = State::Down;
        node.paused_by.clear();
        node.disk.crash(writing, &mut self.disks);
        self.network.close_connections(id);
        self.note_down(id, why.to_owned());
        self.end_operations(id);
        self.break_connections(id);
        self.check_after_crash(id);
        true
    }

    /// Records that a process ended without a fault that caused it. This is a finding.
    pub(super) fn die(&mut self, id: NodeId, how: ExitReason) {
        let time = self.load_ns();
        let node = id.to_string();
        let why = how.to_string();
        self.deaths.push(NodeDeath { time, node, how, ..NodeDeath::default() });
        if !self.kill(id, &why) {
            self.note_down(id, why);
        }
    }

    fn note_down(&mut self, id: NodeId, why: String) {
        self.digest.add([3, self.now_ns, u64::from(id.number())]);
        self.tracer.note(self.now_ns, || TraceEventKind::Down { node: id, why });
    }

    /// Pauses a process, as SIGSTOP does.
    pub(super) fn pause(&mut self, id: NodeId, fault: u64) -> bool {
        let node = &mut self.nodes[id.index()];
        if !node.is_up() {
            return false;
        }
        node.paused_by.push(fault);
        self.tracer.note(self.now_ns, || TraceEventKind::Paused { node: id });
        true
    }

    /// Continues a paused process. Inputs that came in the meantime wait in its inbox.
    pub(super) fn resume(&mut self, id: NodeId, fault: u64) {
        let node = &mut self.nodes[id.index()];
        let was_paused = node.is_paused();
        node.paused_by.retain(|by| *by != fault);
        if was_paused && !node.is_paused() {
            self.tracer.note(self.now_ns, || TraceEventKind::Resumed { node: id });
            self.run_batch(id);
        }
    }
}
