//! Carries out what the [`Nemesis`] decides: kills, power losses, cuts and delays.

use std::collections::{BTreeMap, BTreeSet};

use ordalia::history::nanos;
use ordalia::node::NodeId;
use ordalia_nemesis::{
    AffectedNodes, EvidenceItem, FaultHandle, Injection, Input, LinkChange, Nemesis, NemesisAction, Outcome,
    PollingConfig, Schedule, Step, WakeReason,
};
use ordalia_sim::TraceEventKind;

use super::log::TICK;
use super::{Cluster, Result};

/// The nemesis, and what is needed of its current faults.
pub(super) struct Faults {
    nemesis: Nemesis,
    /// The faults that wait, by the end of their wait in nanoseconds since the start of the load.
    alarms: BTreeMap<u64, Vec<(FaultHandle, WakeReason)>>,
    /// For each fault of links, the number of packets that were affected on them before it.
    affected_before: BTreeMap<u64, u64>,
}

impl Faults {
    pub(super) fn new(schedule: &Schedule) -> Self {
        let nemesis =
            Nemesis::new(schedule, PollingConfig { interval_ns: nanos(TICK) * 5, triggers: Vec::new() });
        Self { nemesis, alarms: BTreeMap::new(), affected_before: BTreeMap::new() }
    }
}

impl Cluster<'_> {
    pub(super) fn start_faults(&mut self) {
        if self.settings.schedule.leader.is_some() {
            self.faults = Faults::new(&self.settings.schedule.led_by(self.statuses.view().roles().leader));
        }
        for fault in self.faults.nemesis.planned() {
            self.advance_fault(fault, Input::Start);
        }
    }

    /// Ends all faults. No fault begins after that.
    pub(super) fn stop_faults(&mut self) -> Result {
        // One that has just begun must last for a tick too.
        self.faults.alarms.clear();
        self.step()?;
        for fault in self.faults.nemesis.planned() {
            self.advance_fault(fault, Input::Stop);
        }
        Ok(())
    }

    /// Continues the faults whose wait is over. Their next wait takes at least a tick, so no fault ends before a node has felt it.
    pub(super) fn wake_faults(&mut self) {
        let later = self.faults.alarms.split_off(&(self.log.load_ns() + 1));
        let due = std::mem::replace(&mut self.faults.alarms, later).into_values().flatten();
        for (fault, alarm) in due {
            self.advance_fault(fault, Input::Alarm(alarm));
        }
    }

    /// Passes an input to the nemesis, and does what it says until the fault must wait or is over.
    fn advance_fault(&mut self, fault: FaultHandle, mut input: Input) {
        loop {
            let Step { records, next } = self.faults.nemesis.step(fault, self.log.load_ns(), input);
            for record in records {
                let text = || format!("{}: {:?}", record.label, record.phase);
                self.log.trace(|| TraceEventKind::Fault { fault: record.fault, text: text() });
                self.log.record(record.event());
                self.log.run.faults.push(record);
            }
            input = match next {
                NemesisAction::Observe => Input::View(self.statuses.view()),
                NemesisAction::CheckRecovery { .. } => {
                    self.faults.nemesis.prepare_stage(fault, &self.statuses.view())
                }
                NemesisAction::Begin(number, injection) => Input::Done(self.inject(number, &injection)),
                NemesisAction::End(number, injection) => Input::Done(self.undo(number, &injection)),
                NemesisAction::Request { node, count } => {
                    let threads = self.clients.routing.threads_at(node, self.log.load_ns());
                    self.clients.interpreter.add_burst(threads, count);
                    Input::Done(Outcome::default())
                }
                NemesisAction::Wait(until_ns, alarm) => {
                    return self.faults.alarms.entry(until_ns).or_default().push((fault, alarm));
                }
                NemesisAction::Idle => return,
            };
        }
    }

    fn inject(&mut self, fault: u64, injection: &Injection) -> Outcome {
        match injection {
            Injection::Kill(nodes) => self.keep_down(fault, nodes, false),
            Injection::PowerLoss { nodes, .. } => self.keep_down(fault, nodes, true),
            Injection::Links { links, change: change @ (LinkChange::Cut(_) | LinkChange::Delay { .. }) } => {
                self.faults.affected_before.insert(fault, self.network.affected(links));
                self.network.change(links, fault, Some(*change));
                // A cut is always effective. A delay must affect a packet.
                Outcome {
                    effective: matches!(change, LinkChange::Cut(_)).then_some(true),
                    ..Outcome::default()
                }
            }
            // Such schedules are refused before the start.
            _ => Outcome::failed("turmoil does not support this fault"),
        }
    }

    fn undo(&mut self, fault: u64, injection: &Injection) -> Outcome {
        match injection {
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => {
                for node in nodes {
                    self.hosts[node.index()].killed_by.remove(&fault);
                    self.start(*node);
                }
                Outcome::default()
            }
            Injection::Links { links, change } => {
                let Some(before) = self.faults.affected_before.get(&fault) else { return Outcome::default() };
                let affected = self.network.affected(links).saturating_sub(*before);
                self.network.change(links, fault, None);
                let traffic = EvidenceItem::SimulatedTraffic {
                    messages_affected: affected,
                    held_types: BTreeSet::new(),
                };
                Outcome::observed(affected > 0 && !matches!(change, LinkChange::Cut(_)), traffic)
            }
            _ => Outcome::default(),
        }
    }

    fn keep_down(&mut self, fault: u64, nodes: &[NodeId], loses_power: bool) -> Outcome {
        let why = if loses_power { "lost power" } else { "killed" };
        let mut stop = |node: &NodeId| {
            self.hosts[node.index()].killed_by.insert(fault);
            self.stop(*node, loses_power, why)
        };
        Outcome::on(&Vec::from_iter(nodes.iter().copied().filter(&mut stop)), AffectedNodes::Killed)
    }
}
