//! Runs a node: batches of inputs, timers and durable writes. Effects are executed in the same order as by the real
//! host.

use std::fmt::Debug;

use ordalia_nemesis::Link;
use ordalia_node::byzantine::MessageCorruptor;
use ordalia_node::process::{Effect, Input, Payload, Program};
use ordalia_node::{MessagePurpose, NodeId};
use ordalia_store::record::ExitReason;

use super::node::{Arrival, RunningProcess, SimNode};
use super::{World, WorldEvent};
use crate::disk::Disk;
use crate::network::Delivery;
use crate::panics::guarded;
use crate::trace::TraceEventKind;

impl World<'_> {
    /// Runs a batch: handles all waiting inputs and then all timers that are due. Then it executes the effects. Those
    /// before the first record that must be durable are executed at once, the others when the write is durable.
    pub(super) fn run_batch(&mut self, id: NodeId) {
        let now_ns = self.now_ns;
        let node = &mut self.nodes[id.index()];
        if node.is_paused() {
            return;
        }

        // Effects of an earlier batch that have waited for a write or for the end of a pause come first.
        if !self.execute_unsent(id) {
            return;
        }

        // Step the process, and collect the effects that need not wait for the disk.
        let node = &mut self.nodes[id.index()];
        let mut ready = std::mem::take(&mut self.pending);
        let outcome = node.work(self.program, now_ns, &mut ready, |timer| {
            self.digest.add([4, now_ns, u64::from(id.number())]);
            self.tracer.note(now_ns, || TraceEventKind::Timer { node: id, timer: format!("{timer:?}") });
        });
        if let Err(panic) = outcome {
            // The records of this batch are lost with the process, as in the real host.
            return self.die(id, panic);
        }
        self.end_batch(id, ready);
    }

    /// Handles the effects of a node's start as a batch of its own, before all inputs and timers.
    pub(super) fn first_batch(&mut self, id: NodeId) {
        let SimNode { state, disk, .. } = &mut self.nodes[id.index()];
        let mut ready = Vec::new();
        if let Some(running) = state.running() {
            running.apply_effects(disk, &mut ready);
        }
        self.end_batch(id, ready);
    }

    /// Ends a batch: executes the effects that need not wait, and begins a write if one is needed.
    fn end_batch(&mut self, id: NodeId, mut ready: Vec<Effect>) {
        self.take_asserted(id);
        self.check_invariants(id);
        let is_running = self.execute(id, &mut ready);
        self.pending = ready;
        if is_running {
            self.begin_write(id);
            self.set_wake(id);
        }
    }

    /// Executes the effects that have waited for a write, or were left when the process was paused. Returns false if a fault
    /// kills or pauses the process meanwhile.
    fn execute_unsent(&mut self, id: NodeId) -> bool {
        let Some(running) = self.nodes[id.index()].running() else { return true };
        if running.unsent.is_empty() {
            return true;
        }
        let mut unsent = std::mem::take(&mut running.unsent);
        let is_running = self.execute(id, &mut unsent);
        if is_running && let Some(running) = self.nodes[id.index()].running() {
            // The list is empty now. Put it back to reuse its allocation.
            running.unsent = unsent;
        }
        is_running
    }

    /// Begins a write if there are records that must be durable. The node handles no inputs until it is done.
    fn begin_write(&mut self, id: NodeId) {
        let sync_ns = self.settings.environment.sync;
        let node = &mut self.nodes[id.index()];
        let incarnation = node.incarnation;
        let needs_sync = node.disk.needs_sync();
        let is_full = !node.full_by.is_empty();
        let Some(running) = node.running() else { return };
        if !needs_sync || running.writing {
            return;
        }
        if is_full {
            return self.fail_full_disk(id);
        }

        // The write takes the normal latency of the disk, plus the delays of all faults that slow it down.
        running.writing = true;
        let slow_ns = node.slow_ns.values().fold(0_u64, |sum, ns| sum.saturating_add(*ns));
        node.slowed_writes += u64::from(slow_ns > 0);
        let takes_ns = self.disks.latency(sync_ns).saturating_add(slow_ns);
        self.queue.put(self.now_ns.saturating_add(takes_ns), WorldEvent::Synced { node: id, incarnation });
    }

    /// The write is durable. Executes the effects that waited for it, and handles the inputs that came in the
    /// meantime. The write of a paused process completes too, but its effects wait until the process continues.
    pub(super) fn synced(&mut self, id: NodeId, incarnation: u32) {
        let node = &mut self.nodes[id.index()];
        if !node.runs_incarnation(incarnation) {
            return;
        }
        node.disk.commit();
        let Some(running) = node.running() else { return };
        running.writing = false;
        running.unsent.append(&mut running.held);
        self.digest.add([5, self.now_ns, u64::from(id.number())]);
        self.tracer.note(self.now_ns, || TraceEventKind::Synced { node: id });
        self.check_invariants(id);
        if self.injectors.may_strike_in_step() {
            self.fire_disk_write_trigger(id);
            if !self.nodes[id.index()].runs_incarnation(incarnation) {
                return;
            }
        }
        self.run_batch(id);
    }

    /// Schedules a wake-up for the next deadline of a timer.
    fn set_wake(&mut self, id: NodeId) {
        let now_ns = self.now_ns;
        let node = &mut self.nodes[id.index()];
        let incarnation = node.incarnation;
        let clock = node.clock;
        let Some(running) = node.running() else { return };
        // No timer fires during a write. They are checked when it is durable.
        if running.writing {
            return;
        }

        // The deadline is a time of the node's own clock, so it is converted to virtual time.
        let Some((deadline, _)) = running.process.next_timer() else { return };
        let at_ns = clock.when(deadline).max(now_ns);
        // A new event is needed only if the scheduled wake-up comes too late, or has passed already.
        if at_ns < running.wake_ns || running.wake_ns < now_ns {
            running.wake_ns = at_ns;
            self.queue.put(at_ns, WorldEvent::Wake { node: id, incarnation });
        }
    }

    /// A wake-up: timers may be due. A wake-up that was replaced by a later one does nothing.
    pub(super) fn wake(&mut self, id: NodeId, incarnation: u32) {
        let now_ns = self.now_ns;
        let node = &mut self.nodes[id.index()];
        if !node.runs_incarnation(incarnation) {
            return;
        }
        if let Some(running) = node.running() {
            if running.wake_ns > now_ns {
                return;
            }
            running.wake_ns = u64::MAX;
        }
        self.run_batch(id);
    }

    /// Schedules a new wake-up after the clock of a node was changed.
    pub(super) fn reset_wake(&mut self, id: NodeId) {
        if let Some(running) = self.nodes[id.index()].running() {
            running.wake_ns = u64::MAX;
        }
        self.set_wake(id);
    }

    /// Executes effects in order, and leaves the list empty. A fault may strike this node at any of them: if it is
    /// killed, the remaining effects are lost; if it is paused, they wait. Returns whether the process still runs.
    fn execute(&mut self, id: NodeId, pending: &mut Vec<Effect>) -> bool {
        let incarnation = self.nodes[id.index()].incarnation;
        if pending.is_empty() {
            return true;
        }
        let mut pending = pending.drain(..);
        while let Some(effect) = pending.next() {
            let may_strike = self.injectors.may_strike_in_step();
            if may_strike && self.crash_if_due(id) {
                return false;
            }
            match effect {
                Effect::Send { to, message } => self.send(id, to, message),
                Effect::Reply { handle, result } => self.reply(id, handle, result),
                Effect::NodeEvent(event) => self.add_node_event(id, *event),
                Effect::HttpCall { call, url, body, timeout } => {
                    self.call_service(id, call, &url, body, timeout)
                }
                Effect::Trace { event, detail } => self.trace(id, event, detail),
                // These were applied when the node returned them.
                Effect::Persist(_) | Effect::WriteBehind(_) | Effect::Snapshot { .. } => {}
            }

            // The effect may have fired the trigger of a fault that kills or pauses this node.
            if !may_strike {
                continue;
            }
            let node = &mut self.nodes[id.index()];
            if !node.runs_incarnation(incarnation) {
                return false;
            }
            if node.is_paused()
                && let Some(running) = node.running()
            {
                running.unsent = pending.collect();
                return false;
            }
        }
        true
    }

    fn trace(&mut self, node: NodeId, event: &'static str, detail: String) {
        let running = self.nodes[node.index()].running();
        self.tracer.note(self.now_ns, || {
            let term = running.and_then(|running| running.process.brief_status().term);
            TraceEventKind::Traced { node, event: event.to_owned(), detail, term }
        });
        if self.injectors.may_strike_in_step() {
            self.fire_trigger(node, event);
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, message: Payload) {
        if !self.nodes[from.index()].reaches(to) {
            return;
        }
        match self.program.purpose(&message) {
            MessagePurpose::Operation => self.sent.operation += 1,
            MessagePurpose::Election => self.sent.election += 1,
            MessagePurpose::Maintenance => self.sent.maintenance += 1,
        }

        let number = self.clients.next_number();
        self.tracer.note(self.now_ns, || {
            let text = format!("{message:?}");
            TraceEventKind::Sent { node: from, to, message: number, text }
        });
        if !self.nodes[to.index()].is_up() {
            // The peer is down.
            return self.tracer.note(self.now_ns, || TraceEventKind::Lost {
                node: from,
                to,
                message: number,
            });
        }

        let link = Link { from, to };
        self.put_on_link(link, number, message);
        if self.injectors.may_strike_in_step() {
            self.fire_message_trigger(link);
        }
    }

    /// Sends a message on a link.
    #[inline]
    pub(super) fn put_on_link(&mut self, link: Link, number: u64, message: Payload) {
        let delivery = self.network.send(link, self.now_ns, number, message, Payload::json);
        self.schedule_delivery(link, number, delivery);
    }

    /// Sends the queued messages that are due on a link of limited bandwidth.
    pub(super) fn send_queued(&mut self, link: Link) {
        let (due, next_ns) = self.network.take_due(link, self.now_ns);
        for (number, message) in due {
            let delivery = self.network.forward(link, self.now_ns, message);
            self.schedule_delivery(link, number, delivery);
        }
        if let Some(at_ns) = next_ns {
            self.queue.put(at_ns, WorldEvent::LinkQueue { link });
        }
    }

    /// Queues the events for what the network has decided to do with a message.
    #[inline]
    fn schedule_delivery(&mut self, link: Link, number: u64, delivery: Delivery<Payload>) {
        // The message is for the present process of the receiver. It is lost if that process ends before it arrives.
        let incarnation = self.nodes[link.to.index()].incarnation;
        let Link { from, to } = link;
        match delivery {
            Delivery::At(at_ns, message) => {
                self.queue.put(at_ns, WorldEvent::Message { to, incarnation, from, number, message });
            }
            Delivery::Twice(times, message) => {
                for at_ns in times {
                    let message = message.clone();
                    self.queue.put(at_ns, WorldEvent::Message { to, incarnation, from, number, message });
                }
            }
            Delivery::Queued(None) => {}
            Delivery::Queued(Some(at_ns)) => self.queue.put(at_ns, WorldEvent::LinkQueue { link }),
            Delivery::NotSent => {
                self.tracer.note(self.now_ns, || TraceEventKind::Lost { node: from, to, message: number });
            }
        }
    }
}

impl SimNode {
    /// Handles all waiting inputs and due timers. Returns an error if the process panics.
    #[inline]
    fn work(
        &mut self,
        program: &dyn Program,
        now_ns: u64,
        ready: &mut Vec<Effect>,
        mut on_timer: impl FnMut(&dyn Debug),
    ) -> Result<(), ExitReason> {
        let now = self.clock.read(now_ns);
        let disk = &mut self.disk;
        let Some(running) = self.state.running() else { return Ok(()) };
        // During a write, inputs stay in the inbox and timers wait.
        if running.writing {
            return Ok(());
        }

        running.env.set_now(now);
        while let Some(arrival) = running.inbox.pop_front() {
            match arrival {
                Arrival::Input(input) => {
                    running.step(program, input, self.byzantine.as_mut(), disk, ready)?
                }
                Arrival::Unreadable(handle, refusal) => {
                    let refused = Effect::Reply { handle, result: Err(refusal) };
                    outgoing(disk, &mut running.held, ready).push(refused);
                }
            }
        }
        if running.process.next_timer().is_none_or(|(deadline, _)| deadline > now) {
            return Ok(());
        }
        // The loop is bounded, because a timer may be set again with no delay.
        for _ in 0..running.process.timers() {
            let Some((deadline, timer)) = running.process.next_timer() else { break };
            if deadline > now {
                break;
            }
            on_timer(timer);
            running.step(program, Input::Timer, self.byzantine.as_mut(), disk, ready)?;
        }
        Ok(())
    }
}

/// The list for an effect that the node returns now. After a record that must be durable, effects are held until the
/// write.
fn outgoing<'a>(
    disk: &Disk<Payload>,
    held: &'a mut Vec<Effect>,
    ready: &'a mut Vec<Effect>,
) -> &'a mut Vec<Effect> {
    if disk.needs_sync() { held } else { ready }
}

impl RunningProcess {
    /// Passes one input to the process, and applies the effects. A Byzantine node corrupts its effects first.
    #[inline]
    fn step(
        &mut self,
        program: &dyn Program,
        input: Input,
        byzantine: Option<&mut MessageCorruptor>,
        disk: &mut Disk<Payload>,
        ready: &mut Vec<Effect>,
    ) -> Result<(), ExitReason> {
        let Self { process, env, effects, .. } = self;
        guarded(|| {
            process.step(input, env, effects);
            if let Some(byzantine) = byzantine {
                byzantine.corrupt(program, &**process, env, effects);
            }
        })?;
        self.apply_effects(disk, ready);
        Ok(())
    }

    /// Hands the records to the disk, and puts the other effects on a list.
    #[inline]
    fn apply_effects(&mut self, disk: &mut Disk<Payload>, ready: &mut Vec<Effect>) {
        // Most steps write nothing, so their list is handed over without a copy.
        let is_record = |effect: &Effect| {
            matches!(effect, Effect::WriteBehind(_) | Effect::Persist(_) | Effect::Snapshot { .. })
        };
        if ready.is_empty() && !disk.needs_sync() && !self.effects.as_slice().iter().any(is_record) {
            return self.effects.swap(ready);
        }
        for effect in self.effects.drain() {
            match effect {
                Effect::WriteBehind(record) => disk.write_behind(record),
                Effect::Persist(record) => disk.persist(record),
                Effect::Snapshot { state, records } => disk.replace(state, records),
                other => outgoing(disk, &mut self.held, ready).push(other),
            }
        }
    }
}
