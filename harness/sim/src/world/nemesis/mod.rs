//! Executes the fault schedule, as the runner does with real processes. Faults of processes, links, clocks and disks
//! have a file each.

mod clocks;
mod disks;
mod liars;
mod links;
mod processes;

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::FaultPhase;
use ordalia_nemesis::{ClusterView, DiskFault, Injection, Leader, Link, Roles, TimedFault, is_new_leader};
use ordalia_node::byzantine::Order;
use ordalia_node::{Node, NodeId, Trigger};
use ordalia_store::record::FaultRecord;
use serde_json::{Value, json};

use super::{World, WorldEvent};
use crate::trace::Happened;

/// How often a fault checks whether there is a node with its role, or a new leader.
const RETRY_INTERVAL_NS: u64 = 5_000_000;

/// The state of each fault in the schedule.
#[derive(Debug)]
pub(super) struct Nemesis {
    states: Vec<FaultState>,
    /// The faults that wait for a trigger of the target.
    awaiting_trigger: BTreeSet<usize>,
    /// The nodes that are killed in the middle of a step, each with the fault, and the number of effects that the node
    /// still carries out.
    crashes: BTreeMap<(NodeId, u64), u64>,
    /// The nodes that have lied under each fault, as far as they have stopped.
    liars: BTreeMap<u64, Vec<NodeId>>,
    /// Whether all faults were stopped. Then no fault begins any more.
    stopped: bool,
}

#[derive(Clone, Debug, Default)]
struct FaultState {
    waiting: Option<Waiting>,
    /// Its roles are resolved. It has begun, or begins after its delay.
    is_resolved: bool,
    in_force: Option<Injection>,
    /// The value of [`World::affected`] when it began.
    affected_before: u64,
    over: bool,
}

/// The result of beginning or ending a fault.
#[derive(Debug, Default)]
struct Effect {
    /// Whether the fault was effective, if that is known.
    effective: Option<bool>,
    /// The evidence for that.
    evidence: Value,
}

impl Effect {
    /// The fault was effective if it hit a node. If it hit none, that is unknown: another fault may have killed the
    /// targets before.
    fn on(hit: &[NodeId], what: &str) -> Self {
        Self { effective: (!hit.is_empty()).then_some(true), evidence: json!({ what: hit }) }
    }
}

/// The leader when a fault began to wait for a new one.
#[derive(Clone, Debug)]
struct Waiting {
    leader: Option<Leader>,
}

impl Nemesis {
    pub(super) fn new(faults: usize) -> Self {
        Self {
            states: vec![FaultState::default(); faults],
            awaiting_trigger: BTreeSet::new(),
            crashes: BTreeMap::new(),
            liars: BTreeMap::new(),
            stopped: false,
        }
    }

    /// Whether a fault may begin or strike at an effect of a node.
    pub(super) fn may_strike_in_step(&self) -> bool {
        !self.awaiting_trigger.is_empty() || !self.crashes.is_empty()
    }
}

impl<N: Node> World<'_, N> {
    /// Puts all faults of the schedule on the queue.
    pub(super) fn schedule_faults(&mut self) {
        let start_ns = self.load_start_ns;
        for (at, fault) in self.settings.schedule.faults.iter().enumerate() {
            self.queue.put(after_ms(start_ns, fault.at_ms), WorldEvent::FaultDue { at });
        }
    }

    /// Ends all faults. No fault begins after that.
    pub(super) fn stop_faults(&mut self) {
        for at in 0..self.nemesis.states.len() {
            self.end_fault(at);
        }
        self.nemesis.awaiting_trigger.clear();
        self.nemesis.stopped = true;
    }

    fn fault(&self, at: usize) -> &TimedFault {
        &self.settings.schedule.faults[at]
    }

    /// The end of a fault, by the world's clock.
    fn end_ns(&self, at: usize) -> u64 {
        after_ms(self.load_start_ns, self.fault(at).end_ms())
    }

    /// A fault is due: it begins, or waits for its role or its trigger.
    pub(super) fn fault_due(&mut self, at: usize) {
        let state = &self.nemesis.states[at];
        if self.nemesis.stopped || state.over || state.is_resolved {
            return;
        }
        let end_ns = self.end_ns(at);
        if self.now_ns >= end_ns {
            return self.skip_fault(at);
        }
        if self.fault(at).target_trigger().is_some() {
            self.nemesis.awaiting_trigger.insert(at);
            return self.queue.put(end_ns, WorldEvent::FaultDue { at });
        }
        let view = self.cluster_view();
        match self.resolve_if_due(at, &view) {
            None => self.queue.put(self.now_ns + RETRY_INTERVAL_NS, WorldEvent::FaultDue { at }),
            Some(injection) => self.begin_after_delay(at, injection),
        }
    }

    /// A node reported a trace event, which may fire a trigger. Faults that wait for it begin at once, before the
    /// following effects of the node are executed.
    pub(super) fn fire_trigger(&mut self, node: NodeId, event: &str) {
        let fires = |trigger: &&Trigger| trigger.events.contains(&event);
        if let Some(trigger) = self.triggers.iter().find(fires) {
            self.begin_waiting(trigger.name, node, |_| true);
        }
    }

    /// A message was sent. This fires [`TimedFault::MESSAGE`] for the faults that affect its sender or its answer.
    pub(super) fn fire_message_trigger(&mut self, sent: Link) {
        let answer = Link { from: sent.to, to: sent.from };
        self.begin_waiting(TimedFault::MESSAGE, sent.from, |injection| match injection {
            Injection::Links { links, .. } => links.contains(&answer),
            other => other.nodes().is_some_and(|nodes| nodes.contains(&sent.from)),
        });
    }

    /// Begins the faults that wait for a trigger, which a node has fired. `concerns` selects some of them.
    fn begin_waiting(&mut self, trigger: &str, node: NodeId, concerns: impl Fn(&Injection) -> bool) {
        let settings = self.settings;
        let faults = &settings.schedule.faults;
        let waiting = self.nemesis.awaiting_trigger.iter().copied();
        let due: Vec<usize> = waiting.filter(|at| faults[*at].target_trigger() == Some(trigger)).collect();
        for at in due {
            let roles = Roles { trigger: Some(node), ..self.cluster_view().roles() };
            let injection = faults[at].fault.resolve(&roles, &NodeId::all(settings.nodes));
            if let Some(injection) = injection.filter(&concerns) {
                self.nemesis.awaiting_trigger.remove(&at);
                self.begin_after_delay(at, injection);
            }
        }
    }

    fn begin_after_delay(&mut self, at: usize, injection: Injection) {
        let delay_ms = self.fault(at).trigger_delay_ms;
        self.nemesis.states[at].is_resolved = true;
        if delay_ms == 0 {
            return self.begin_fault(at, injection);
        }
        let begin_ns = after_ms(self.now_ns, delay_ms);
        if begin_ns >= self.end_ns(at) {
            return self.skip_fault(at);
        }
        self.queue.put(begin_ns, WorldEvent::BeginFault { at, injection: Box::new(injection) });
    }

    /// Resolves the roles of a fault. `None` if it must still wait.
    fn resolve_if_due(&mut self, at: usize, view: &ClusterView) -> Option<Injection> {
        let leader = view.leader();
        let state = &mut self.nemesis.states[at];
        let fault = &self.settings.schedule.faults[at];
        if fault.trigger.is_some() {
            let before = state.waiting.get_or_insert(Waiting { leader }).leader;
            leader.filter(|leader| is_new_leader(before, *leader))?;
        }
        let nodes = NodeId::all(self.settings.nodes);
        fault.fault.resolve(&view.roles(), &nodes)
    }

    pub(super) fn begin_fault(&mut self, at: usize, injection: Injection) {
        if self.nemesis.stopped || self.nemesis.states[at].over {
            return;
        }
        let fault = self.fault(at);
        let (number, label) = (fault.id, fault.label(Some(&injection)));
        let resolved = serde_json::to_value(&injection).unwrap_or_default();
        self.note_fault(at, FaultPhase::Start, &label, resolved, Effect::default());
        self.nemesis.states[at].affected_before = self.affected(&injection);
        let effect = self.inject(number, &injection);
        self.note_fault(at, FaultPhase::Started, &label, Value::Null, effect);
        self.nemesis.states[at].in_force = Some(injection);
        self.queue.put(self.next_end_ns(at), WorldEvent::EndFault { at });
    }

    /// When the next part of a running fault ends.
    fn next_end_ns(&self, at: usize) -> u64 {
        let injection = self.nemesis.states[at].in_force.as_ref();
        let steps = injection.map_or(1, |injection| self.fault(at).fault.steps_to_end(injection));
        self.now_ns + self.end_ns(at).saturating_sub(self.now_ns) / u64::from(steps)
    }

    /// Ends the next part of a fault, or all that is left of it.
    pub(super) fn end_due(&mut self, at: usize) {
        let fault = &self.settings.schedule.faults[at];
        let injection = self.nemesis.states[at].in_force.as_mut();
        let part =
            injection.filter(|left| fault.fault.steps_to_end(left) > 1).and_then(Injection::split_first);
        match part {
            None => self.end_fault(at),
            Some(part) => {
                self.undo(fault.id, &part, 0);
                self.queue.put(self.next_end_ns(at), WorldEvent::EndFault { at });
            }
        }
    }

    fn end_fault(&mut self, at: usize) {
        let state = &mut self.nemesis.states[at];
        state.over = true;
        let Some(injection) = state.in_force.take() else { return };
        let fault = self.fault(at);
        let (number, label) = (fault.id, fault.label(Some(&injection)));
        self.note_fault(at, FaultPhase::Heal, &label, Value::Null, Effect::default());
        let affected = self.affected(&injection) - self.nemesis.states[at].affected_before;
        let effect = self.undo(number, &injection, affected);
        self.note_fault(at, FaultPhase::Healed, &label, Value::Null, effect);
    }

    /// Skips a fault because no node had its role or its trigger did not fire. The record says neither that it was
    /// effective nor that it failed.
    fn skip_fault(&mut self, at: usize) {
        self.nemesis.states[at].over = true;
        self.nemesis.awaiting_trigger.remove(&at);
        let fault = self.fault(at);
        let why = match fault.trigger {
            None => "no node had the role that it targets",
            Some(_) => "its trigger did not fire in time",
        };
        let label = fault.label(None);
        self.note_fault(at, FaultPhase::Healed, &label, Value::Null, Effect::default());
        if let Some(record) = self.faults.last_mut() {
            record.error = Some(format!("{why}; the fault was skipped"));
        }
    }

    /// Begins a fault.
    fn inject(&mut self, fault: u64, injection: &Injection) -> Effect {
        match injection {
            Injection::Kill(nodes) => self.begin_kill(fault, nodes),
            Injection::Pause(nodes) => self.begin_pause(fault, nodes),
            Injection::Lie { nodes, strategy } => {
                self.begin_lies(nodes, Order { fault, strategy: *strategy })
            }
            // Such schedules are refused before the start.
            Injection::CutClients(_) => Effect::default(),
            Injection::Crash { nodes, after } => self.begin_crash(fault, nodes, *after),
            Injection::Links { links, change } => self.begin_change(fault, links, *change),
            Injection::Clock { nodes, jump_ms, drift_ppm } => {
                self.begin_drift(fault, nodes, *jump_ms, *drift_ppm)
            }
            Injection::Disk { nodes, fault: what } => self.begin_disk_fault(fault, nodes, *what),
        }
    }

    /// Undoes a fault. `affected` is the number of messages or writes that it has affected.
    fn undo(&mut self, fault: u64, injection: &Injection, affected: u64) -> Effect {
        match injection {
            Injection::Kill(nodes) => self.end_kill(fault, nodes),
            Injection::Pause(nodes) => self.end_pause(fault, nodes),
            Injection::Lie { nodes, .. } => self.end_lies(nodes, fault),
            Injection::CutClients(_) => Effect::default(),
            Injection::Crash { nodes, .. } => self.end_crash(fault, nodes),
            Injection::Links { links, change } => self.end_change(fault, links, *change, affected),
            Injection::Clock { nodes, .. } => self.end_drift(fault, nodes),
            Injection::Disk { nodes, fault: what } => self.end_disk_fault(fault, nodes, *what, affected),
        }
    }

    /// The number of messages or writes that faults have affected so far, on the links or disks of this injection.
    fn affected(&self, injection: &Injection) -> u64 {
        match injection {
            Injection::Links { links, .. } => self.affected_messages(links),
            Injection::Disk { nodes, fault: DiskFault::Slow { .. } | DiskFault::Restart { .. } } => {
                self.slow_writes(nodes)
            }
            _ => 0,
        }
    }

    fn note_fault(&mut self, at: usize, phase: FaultPhase, label: &str, resolved: Value, effect: Effect) {
        let fault = self.fault(at);
        let (number, kind) = (fault.id, fault.fault.kind().name().to_owned());
        self.digest.add([8, self.now_ns, number, phase as u64]);
        self.cover(None);
        self.tracer
            .note(self.now_ns, || Happened::Fault { fault: number, text: format!("{label}: {phase:?}") });
        let (time, label) = (self.load_ns(), label.to_owned());
        let Effect { effective, evidence } = effect;
        let error = None;
        let record =
            FaultRecord { time, fault: number, kind, phase, label, resolved, effective, evidence, error };
        self.record(record.event());
        self.faults.push(record);
    }
}

/// `at_ns` plus `ms` milliseconds, in nanoseconds.
fn after_ms(at_ns: u64, ms: u64) -> u64 {
    at_ns.saturating_add(ms.saturating_mul(1_000_000))
}
