//! The injectors of the simulator, and the driver that connects them and the event queue to the
//! [`Nemesis`](ordalia_nemesis::Nemesis). Faults of processes, links, clocks, disks and members have a file each.

mod byzantine;
mod clocks;
mod disks;
mod injectors;
mod links;
mod members;
mod processes;

pub(super) use injectors::Injectors;
use ordalia_history::FaultEffect;
use ordalia_nemesis::{
    DiskFault, FaultHandle, FaultRecord, Injection, Input, Link, NemesisAction, Outcome, Step, TimedFault,
};
use ordalia_node::byzantine::ByzantineDirective;
use ordalia_node::{Assertion, FaultTrigger, NodeId};

use super::{World, WorldEvent};
use crate::trace::TraceEventKind;

impl World<'_> {
    /// Puts all faults of the schedule on the queue.
    pub(super) fn schedule_faults(&mut self) {
        if self.settings.schedule.leader.is_some() {
            self.injectors =
                Injectors::new(&self.settings.schedule.led_by(self.cluster_view().roles().leader));
        }
        for fault in self.injectors.nemesis.planned() {
            self.advance_fault(fault, Input::Start);
        }
    }

    /// Ends all faults. No fault begins after that.
    pub(super) fn stop_faults(&mut self) {
        for fault in self.injectors.nemesis.planned() {
            self.advance_fault(fault, Input::Stop);
        }
    }

    /// A node reported a trace event, which may fire a trigger. Faults that wait for it begin at once, before the
    /// following effects of the node are executed.
    pub(super) fn fire_trigger(&mut self, node: NodeId, event: &str) {
        let fires = |trigger: &&FaultTrigger| trigger.events.contains(&event);
        if let Some(trigger) = self.triggers.iter().find(fires) {
            self.fire(trigger.name, node, None);
        }
    }

    /// A message was sent, which fires [`TimedFault::MESSAGE`].
    pub(super) fn fire_message_trigger(&mut self, sent: Link) {
        self.fire(TimedFault::MESSAGE, sent.from, Some(sent.to));
    }

    /// A node has started again, which fires [`TimedFault::RESTART`].
    pub(super) fn fire_restart_trigger(&mut self, node: NodeId) {
        self.fire(TimedFault::RESTART, node, None);
    }

    /// A write has become durable, which fires [`TimedFault::DISK_WRITE`] before the messages that have waited for it are sent.
    pub(super) fn fire_disk_write_trigger(&mut self, node: NodeId) {
        self.fire(TimedFault::DISK_WRITE, node, None);
    }

    /// A node has acknowledged a write that was invoked at `invoked_ns`, which fires [`TimedFault::ACKNOWLEDGED`].
    pub(super) fn fire_acknowledged_trigger(&mut self, node: NodeId, invoked_ns: u64) {
        self.fire_since(TimedFault::ACKNOWLEDGED, node, None, invoked_ns);
    }

    fn fire(&mut self, trigger: &str, node: NodeId, receiver: Option<NodeId>) {
        self.fire_since(trigger, node, receiver, self.load_ns());
    }

    /// Reports a trigger to the faults that were already waiting for it at `cause_ns`.
    fn fire_since(&mut self, trigger: &str, node: NodeId, receiver: Option<NodeId>, cause_ns: u64) {
        for fault in self.injectors.nemesis.listeners(trigger, cause_ns) {
            let view = self.group_view(self.injectors.nemesis.group(fault));
            self.advance_fault(fault, Input::Fired { trigger: trigger.to_owned(), node, receiver, view });
        }
    }

    /// Passes an input to the nemesis, and does what it says until the fault must wait or is over.
    pub(super) fn advance_fault(&mut self, fault: FaultHandle, mut input: Input) {
        loop {
            let now_ns = self.load_ns();
            let Step { records, next } = self.injectors.nemesis.step(fault, now_ns, input);
            for record in records {
                self.note_fault(record);
            }
            input = match next {
                NemesisAction::Observe => Input::View(self.group_view(self.injectors.nemesis.group(fault))),
                NemesisAction::CheckRecovery { .. } => {
                    let view = self.cluster_view();
                    self.injectors.nemesis.prepare_stage(fault, &view)
                }
                NemesisAction::Begin(number, injection) => Input::Done(self.inject(number, &injection)),
                NemesisAction::End(number, injection) => Input::Done(self.undo(number, &injection)),
                NemesisAction::Request { node, count } => {
                    self.add_burst(node, count);
                    Input::Done(Outcome::default())
                }
                NemesisAction::Wait(until_ns, alarm) => {
                    let at_ns = self.load_start_ns.saturating_add(until_ns);
                    return self.queue.put(at_ns, WorldEvent::Fault { fault, alarm });
                }
                NemesisAction::Idle => return,
            };
        }
    }

    /// Begins a fault.
    fn inject(&mut self, fault: u64, injection: &Injection) -> Outcome {
        self.injectors.affected_before.insert(fault, self.affected(injection));
        match injection {
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => self.begin_kill(fault, nodes),
            Injection::Pause(nodes) => self.begin_pause(fault, nodes),
            Injection::Byzantine { nodes, strategy } => {
                self.begin_byzantine(nodes, ByzantineDirective { fault, strategy: *strategy })
            }
            Injection::Leave { nodes, one_by_one } => self.begin_leave(fault, nodes, *one_by_one),
            // Such schedules are refused before the start.
            Injection::CutClients(_)
            | Injection::ResetClients { .. }
            | Injection::DelayClients { .. }
            | Injection::Custom { .. }
            | Injection::Stall { .. } => Outcome::default(),
            Injection::Restart { .. } => Outcome::default(),
            Injection::Crash { nodes, after, .. } => self.begin_crash(fault, nodes, *after),
            Injection::Links { links, change } => self.begin_change(fault, links, *change),
            Injection::Clock { nodes, jump_ms, drift_ppm, .. } => {
                self.begin_drift(fault, nodes, *jump_ms, *drift_ppm)
            }
            Injection::Disk { nodes, fault: what } => self.begin_disk_fault(fault, nodes, *what),
        }
    }

    /// Undoes a fault, or its part for one node.
    fn undo(&mut self, fault: u64, injection: &Injection) -> Outcome {
        let before = self.injectors.affected_before.get(&fault).copied().unwrap_or_default();
        let affected = self.affected(injection).saturating_sub(before);
        match injection {
            Injection::Kill(nodes) | Injection::PowerLoss { nodes, .. } => self.end_kill(fault, nodes),
            Injection::Pause(nodes) => self.end_pause(fault, nodes),
            Injection::Byzantine { nodes, .. } => self.end_byzantine(nodes, fault),
            Injection::Leave { nodes, .. } => self.end_leave(fault, nodes),
            Injection::CutClients(_)
            | Injection::ResetClients { .. }
            | Injection::DelayClients { .. }
            | Injection::Custom { .. }
            | Injection::Stall { .. } => Outcome::default(),
            Injection::Restart { nodes, .. } => {
                Outcome::gather(vec![self.begin_kill(fault, nodes), self.end_kill(fault, nodes)])
            }
            Injection::Crash { nodes, .. } => self.end_crash(fault, nodes),
            Injection::Links { links, change } => self.end_change(fault, links, *change, affected),
            Injection::Clock { nodes, jump_ms, .. } => self.end_drift(fault, nodes, *jump_ms),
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

    /// For a schedule of the user, the trigger that ends a fault is a coverage point. So a sweep names one that never fires.
    fn note_trigger(&mut self, record: &FaultRecord) {
        let schedule = &self.settings.schedule;
        if schedule.seed.is_none()
            && let Some(timed) = schedule.faults.get(record.fault as usize)
            && let Some(until) = &timed.until
            && let Some(has_fired) = record.evidence.trigger_fired()
        {
            let point = format!("the trigger {} ended fault {}", until.trigger, record.fault);
            self.assertions.add(&point, Assertion::SOMETIMES.hit(has_fired));
        }
    }

    fn note_fault(&mut self, mut record: FaultRecord) {
        // A simulated disk has no cache that outlives the process.
        if record.effects.contains(&FaultEffect::EndsProcess)
            && !record.effects.contains(&FaultEffect::LosesUnsyncedData)
        {
            record.effects.push(FaultEffect::LosesUnsyncedData);
        }
        self.note_trigger(&record);
        let fault = record.fault;
        let phase = record.phase;
        self.digest.add([8, self.now_ns, fault, phase as u64]);
        self.tracer.note(self.now_ns, || TraceEventKind::Fault {
            fault,
            text: format!("{}: {phase:?}", record.label),
        });
        self.record(record.event());
        self.faults.push(record);
    }
}
