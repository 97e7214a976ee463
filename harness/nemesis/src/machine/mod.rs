//! The nemesis: a state machine that executes a schedule, in both real and simulated runs.
//!
//! Each fault waits for its [stage](crate::WaitCondition) and start time, then for its trigger and role, and then for
//! the trigger delay. It is skipped if it cannot start before its end time. Once started, it is healed at its end time
//! or by a trigger, either in one step or node by node.
//!
//! The nemesis reads no clock and performs no I/O. A driver calls [`Nemesis::step`] for each fault, starting with
//! [`Input::Start`]. It writes the returned records, performs the [`NemesisAction`], and passes the result to the next
//! step. Steps for different faults may interleave freely. Times are in nanoseconds since the start of the load.
//!
//! For a [series of rounds](crate::Series), the driver only needs to step the first fault. Those steps also start and
//! heal the other faults in the series.

pub(crate) mod cluster_view;
mod progress;
pub(crate) mod record;
mod rounds;
mod stages;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{FaultTrigger, NodeId};
use progress::Progress;
use rounds::SeriesProgress;

use crate::{ClusterView, Fault, FaultRecord, FaultRequest, Injection, Link, Outcome, Schedule, TimedFault};

/// Executes the faults of one test.
#[derive(Debug)]
pub struct Nemesis {
    /// The scheduled faults, followed by any that were added later.
    faults: Vec<Progress>,
    /// The number of faults in the original schedule.
    planned: usize,
    /// Each series of rounds, keyed by its first fault.
    series: BTreeMap<FaultHandle, SeriesProgress>,
    /// The faults that a series drives, other than its first. They ignore inputs from the driver.
    driven: BTreeSet<FaultHandle>,
    /// The faults that are waiting for [`Input::Fired`], and when each started waiting.
    listening: BTreeMap<FaultHandle, u64>,
    nodes: u16,
    seed: Option<u64>,
    leader: Option<NodeId>,
    tail_ms: Option<u64>,
    request: Option<FaultRequest>,
    stages: stages::Stages,
    polling: PollingConfig,
}

/// When the driver must send [`Input::Start`] to a scheduled fault. Sending it earlier is also allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultStartTime {
    /// At this time since the start of the load, in milliseconds.
    AtMs(u64),
    /// Once all earlier faults have ended, because this fault waits for them.
    AfterEarlier,
    /// Together with the previous fault, because this fault's start time depends on a wait or a round.
    WithPrevious,
}

/// How a [`Nemesis`] polls node statuses to detect roles and triggers.
#[derive(Clone, Debug)]
pub struct PollingConfig {
    /// The polling interval, in nanoseconds. Must be nonzero.
    pub interval_ns: u64,
    /// The triggers to detect from node statuses. The driver reports all others with [`Input::Fired`].
    pub triggers: Vec<FaultTrigger>,
}

impl PollingConfig {
    /// Polling slows down after waiting this long for a new leader.
    const SLOW_ELECTION_NS: u64 = 3_000_000_000;

    /// Returns the polling interval after waiting `waited_ns` for a new leader. A new leader stays visible once
    /// elected, so slower polling does not miss it, and lengthens the wait by at most 2%.
    fn election_interval_ns(&self, waited_ns: u64) -> u64 {
        if waited_ns < Self::SLOW_ELECTION_NS {
            return self.interval_ns;
        }
        self.interval_ns.max(waited_ns / 50)
    }

    fn trigger(&self, name: &str) -> Option<&FaultTrigger> {
        self.triggers.iter().find(|trigger| trigger.name == name)
    }

    /// Returns true if the driver must report this trigger, because polling cannot detect it.
    fn is_reported(&self, name: &str) -> bool {
        name != TimedFault::NEW_LEADER && self.trigger(name).is_none()
    }
}

/// Identifies a fault within one [`Nemesis`]. Unlike the fault's id, it does not change when faults are added.
///
/// Passing a handle to another nemesis may panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultHandle(usize);

/// The reason for a wait. The driver passes it back with [`Input::Alarm`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakeReason {
    /// The fault's next step is due.
    Due,
    /// The fault's window has elapsed. If it is still waiting for a trigger, it is skipped or healed.
    GiveUp,
}

/// An input from the driver to the [`Nemesis`] about one fault. Inputs that the fault is not waiting for are
/// ignored.
#[derive(Clone, Debug)]
pub enum Input {
    /// The first input of each fault.
    Start,
    /// A [`NemesisAction::Wait`] deadline was reached.
    Alarm(WakeReason),
    /// The response to [`NemesisAction::Observe`].
    View(ClusterView),
    /// A node has fired a trigger that the fault is [listening](Nemesis::listeners) for.
    Fired {
        /// The name of the trigger.
        trigger: String,
        /// The node that fired the trigger.
        node: NodeId,
        /// For [`TimedFault::MESSAGE`], the receiver of the node's message.
        receiver: Option<NodeId>,
        /// The cluster view when the trigger fired.
        view: ClusterView,
    },
    /// The response to [`NemesisAction::CheckRecovery`].
    Recovered(bool),
    /// The response to [`NemesisAction::Begin`], [`NemesisAction::End`] or [`NemesisAction::Request`].
    Done(Outcome),
    /// The fault must end now. If it has not begun, it never will, and it leaves no record.
    Stop,
}

/// What a driver must do for a fault.
#[derive(Clone, Debug, PartialEq)]
pub enum NemesisAction {
    /// Respond with [`Input::Alarm`] at this time, in nanoseconds since the start of the load.
    Wait(u64, WakeReason),
    /// Poll the node statuses, and respond with [`Input::View`].
    Observe,
    /// Check whether the cluster is healthy, and respond with [`Input::Recovered`].
    CheckRecovery {
        /// A write must have been acknowledged since this time, in nanoseconds since the start of the load.
        since_ns: u64,
    },
    /// Start an injection for the fault with this id, and respond with [`Input::Done`].
    Begin(u64, Injection),
    /// Heal an injection for the fault with this id, either entirely or for one node, and respond with
    /// [`Input::Done`].
    End(u64, Injection),
    /// Have the clients invoke a batch of operations, and respond with [`Input::Done`] without waiting for them.
    Request {
        /// The node to send them to, or `None` for any node.
        node: Option<NodeId>,
        /// The number of operations.
        count: u64,
    },
    /// There is nothing to do.
    Idle,
}

/// The result of [`Nemesis::step`].
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// The records that the driver must write before continuing.
    pub records: Vec<FaultRecord>,
    /// The driver's next action.
    pub next: NemesisAction,
}

impl Step {
    fn without_records(next: NemesisAction) -> Self {
        Self { records: Vec::new(), next }
    }
}

/// A fault that is waiting for [`Input::Fired`].
#[derive(Clone, Debug, PartialEq)]
pub struct Listener {
    /// The waiting fault. For a series of rounds, this is the current round's partition.
    pub timed: TimedFault,
    /// The names of the triggers that the driver must report.
    pub triggers: Vec<String>,
    /// When the fault started waiting, in nanoseconds since the start of the load. Triggers caused by earlier activity,
    /// such as a write invoked before this time, do not count.
    pub since_ns: u64,
}

impl Nemesis {
    /// Creates the nemesis for a valid schedule.
    ///
    /// # Panics
    /// Panics if the polling interval is 0.
    pub fn new(schedule: &Schedule, polling: PollingConfig) -> Self {
        assert!(polling.interval_ns > 0, "the polling interval is nonzero");
        let stages = stages::Stages::new(&schedule.faults);
        let mut faults = Vec::with_capacity(schedule.faults.len());
        for (position, timed) in schedule.faults.iter().cloned().enumerate() {
            faults.push(if stages.holds(position) { Progress::held(timed) } else { Progress::new(timed) });
        }
        let mut series = BTreeMap::new();
        let mut driven = BTreeSet::new();
        for rounds in schedule.series() {
            let progress = SeriesProgress::new(&rounds, &schedule.faults);
            driven.extend(progress.members[1..].iter().copied().map(FaultHandle));
            series.insert(FaultHandle(progress.members[0]), progress);
        }
        Self {
            planned: faults.len(),
            faults,
            series,
            driven,
            listening: BTreeMap::new(),
            nodes: schedule.nodes,
            seed: schedule.seed,
            leader: schedule.leader,
            tail_ms: schedule.tail_ms,
            request: schedule.request.clone(),
            stages,
            polling,
        }
    }

    /// Iterates over the scheduled faults in chronological order, excluding any added later.
    pub fn planned(&self) -> impl Iterator<Item = FaultHandle> + use<> {
        (0..self.planned).map(FaultHandle)
    }

    /// Returns when the driver must send [`Input::Start`] to a scheduled fault, at the latest.
    ///
    /// # Panics
    /// Panics if the handle belongs to another nemesis.
    pub fn turn(&self, handle: FaultHandle) -> FaultStartTime {
        if self.stages.begin_at(handle.0) {
            FaultStartTime::AfterEarlier
        } else if self.stages.holds(handle.0) || self.driven.contains(&handle) {
            FaultStartTime::WithPrevious
        } else {
            FaultStartTime::AtMs(self.faults[handle.0].timed.at_ms)
        }
    }

    /// Returns true if a fault is waiting for its stage to open.
    ///
    /// # Panics
    /// Panics if the handle belongs to another nemesis.
    pub fn awaits_stage(&self, handle: FaultHandle) -> bool {
        self.faults[handle.0].is_held() && self.stages.is_closed_at(handle.0)
    }

    /// Advances a fault at time `now_ns`.
    ///
    /// # Panics
    /// Panics if the handle belongs to another nemesis.
    pub fn step(&mut self, handle: FaultHandle, now_ns: u64, mut input: Input) -> Step {
        if self.driven.contains(&handle) {
            return Step::without_records(NemesisAction::Idle);
        }
        if self.faults[handle.0].is_held() && !matches!(input, Input::Stop) {
            match self.stages.decide(handle.0, &self.faults, now_ns, &input, self.polling.interval_ns) {
                stages::Decision::Hold(next) => return Step::without_records(next),
                stages::Decision::Release { start_ms, waited } => {
                    self.faults[handle.0].release(start_ms, waited)
                }
            }
            // The fault now has a start time, so it proceeds like any other.
            input = Input::Start;
        }

        self.renumber(handle);
        let nodes = self.nodes;
        let polling = &self.polling;
        let step = match self.series.get_mut(&handle) {
            Some(series) => {
                let faults = &mut self.faults;
                series.step(rounds::Context { faults, now_ns, nodes, polling, records: Vec::new() }, input)
            }
            None => self.faults[handle.0].step(now_ns, input, nodes, polling),
        };

        // Keep the listener set current, so that firing a trigger does not have to scan every fault.
        if self.awaited_triggers(handle).next().is_some() {
            self.listening.entry(handle).or_insert(now_ns);
        } else {
            self.listening.remove(&handle);
        }
        step
    }

    /// Updates the ids of the faults that the next step of `handle` may start. Ids are chronological, so adding a fault
    /// shifts all later ones.
    fn renumber(&mut self, handle: FaultHandle) {
        let (planned, added) = self.faults.split_at_mut(self.planned);
        if added.is_empty() {
            return;
        }
        let own = [handle.0];
        for &position in self.series.get(&handle).map_or(&own[..], |series| &series.members) {
            if let Some(fault) =
                planned.get_mut(position).filter(|fault| fault.is_scheduled() || fault.is_held())
            {
                let earlier = added.partition_point(|added| added.timed.at_ms < fault.timed.at_ms);
                fault.timed.id = (position + earlier) as u64;
            }
        }
    }

    /// Returns the fault behind a handle or, if its series is waiting for a trigger, the current round's partition.
    fn current(&self, handle: FaultHandle) -> &Progress {
        let partition = self.series.get(&handle).and_then(SeriesProgress::waiting_partition);
        &self.faults[partition.unwrap_or(handle.0)]
    }

    /// Iterates over the triggers that the driver must report to a fault.
    fn awaited_triggers(&self, handle: FaultHandle) -> impl Iterator<Item = &str> {
        let series = self.series.get(&handle);
        let is_in_round = series.is_some_and(|series| series.waiting_partition().is_some());
        let is_between_rounds = series.is_some() && !is_in_round;
        let fault = if is_between_rounds { None } else { Some(self.current(handle)) };
        let own = fault.and_then(|fault| fault.listens_for(&self.polling));
        let round_triggers: &[&str] = if is_in_round { &TimedFault::COUNTED_TRIGGERS } else { &[] };
        own.into_iter().chain(round_triggers.iter().copied())
    }

    /// Returns true if a handle represents a series of rounds. Rounds must follow each other without a pause, so the
    /// driver should inject and heal their faults without waiting for the cluster.
    pub fn is_series(&self, handle: FaultHandle) -> bool {
        self.series.contains_key(&handle)
    }

    /// Returns the [assumed leader](TimedFault::leader) for the stage that starts with this fault.
    pub fn assumed_leader(&self, handle: FaultHandle) -> Option<NodeId> {
        self.faults[handle.0].timed.leader
    }

    /// Swaps the assumed leader with the actual `leader` in every fault of the stage that starts with this fault. Call
    /// this before sending [`Input::Recovered`], which opens the stage.
    pub fn follow_leader(&mut self, handle: FaultHandle, leader: NodeId) {
        let Some(assumed) = self.assumed_leader(handle) else { return };
        for position in handle.0..self.planned {
            if position > handle.0 && self.stages.begin_at(position) {
                break;
            }
            self.faults[position].timed.swap_nodes(assumed, leader);
        }
    }

    /// Builds the response to [`NemesisAction::CheckRecovery`] from a cluster view alone. If the cluster has recovered,
    /// this also calls [`Self::follow_leader`] with the view's leader.
    pub fn prepare_stage(&mut self, handle: FaultHandle, view: &ClusterView) -> Input {
        if view.settled()
            && let Some(leader) = view.roles().leader
        {
            self.follow_leader(handle, leader);
        }
        Input::Recovered(view.settled())
    }

    /// Returns the group that a fault targets. When the driver builds a [`ClusterView`] for this fault, it must poll
    /// the [nodes that elect that group's leader](ordalia_node::NodeGroup::electing_for).
    pub fn group(&self, handle: FaultHandle) -> Option<&str> {
        self.faults[handle.0].timed.group.as_deref()
    }

    /// Returns a fault's id in its schedule.
    pub fn id(&self, handle: FaultHandle) -> Option<u64> {
        Some(self.faults.get(handle.0)?.timed.id)
    }

    /// Returns the time by which a fault will be healed, in milliseconds since the start of the load. The result is
    /// only valid once the fault's stage has opened.
    pub fn end_ms(&self, handle: FaultHandle) -> u64 {
        let fault = self.current(handle);
        fault.start_ms.saturating_add(fault.timed.for_ms)
    }

    /// Returns when a fault was due to start, in milliseconds since the start of the load, and what it still has in force.
    pub fn active(&self, handle: FaultHandle) -> Option<(u64, &Injection)> {
        let fault = &self.faults[handle.0];
        Some((fault.start_ms, fault.in_force()?.1))
    }

    /// Returns true if any fault is waiting for [`Input::Fired`].
    pub fn is_listening(&self) -> bool {
        !self.listening.is_empty()
    }

    /// Returns the faults that are waiting for this trigger. Faults that started waiting after `cause_ns`, the time of
    /// the activity that caused the trigger, are excluded.
    pub fn listeners(&self, trigger: &str, cause_ns: u64) -> Vec<FaultHandle> {
        let mut listeners = Vec::new();
        for (&handle, &since_ns) in &self.listening {
            if since_ns <= cause_ns && self.awaited_triggers(handle).any(|awaited| awaited == trigger) {
                listeners.push(handle);
            }
        }
        listeners
    }

    /// Returns what a fault is listening for, or `None` if it is not waiting for [`Input::Fired`].
    pub fn listener(&self, handle: FaultHandle) -> Option<Listener> {
        Some(Listener {
            since_ns: *self.listening.get(&handle)?,
            timed: self.current(handle).timed.clone(),
            triggers: self.awaited_triggers(handle).map(str::to_owned).collect(),
        })
    }

    /// Iterates over the active faults, yielding each label and the unhealed part of its injection.
    pub fn in_force(&self) -> impl Iterator<Item = (&str, &Injection)> {
        self.faults.iter().filter_map(Progress::in_force)
    }

    /// Adds a fault that starts at `at_ms`, which must be the current time, and lasts until `end_ms`.
    pub fn add(&mut self, at_ms: u64, end_ms: u64, fault: Fault) -> FaultHandle {
        let timed = TimedFault::new(at_ms, end_ms.saturating_sub(at_ms).max(1), fault);
        // A stage can open early, so a fault that has already started may have an `at_ms` in the future. Place the new
        // fault after all started faults, so that their ids do not change.
        let planned = &self.faults[..self.planned];
        let begun = planned.iter().filter(|fault| !fault.is_held() && !fault.is_scheduled());
        let planned_ms = begun.map(|fault| fault.timed.at_ms).fold(at_ms, u64::max);
        // Ids are chronological, so the new fault precedes the scheduled faults that start later.
        let later = planned.iter().filter(|fault| fault.timed.at_ms > planned_ms).count();
        let id = (self.faults.len() - later) as u64;
        self.faults.push(Progress::due(TimedFault { id, at_ms: planned_ms, ..timed }, at_ms));
        FaultHandle(self.faults.len() - 1)
    }

    /// Records in the [schedule](Self::schedule) that a fault ends at `end_ms`. It is healed by
    /// [`Input::Stop`], or by its next alarm.
    ///
    /// # Panics
    /// Panics if the handle belongs to another nemesis.
    pub fn set_end(&mut self, handle: FaultHandle, end_ms: u64) {
        let fault = &mut self.faults[handle.0];
        fault.timed.for_ms = end_ms.saturating_sub(fault.start_ms).max(1);
    }

    /// Returns the schedule, including added faults. Its ids match the fault records.
    pub fn schedule(&self) -> Schedule {
        let faults = self.faults.iter().map(|fault| fault.timed.clone()).collect();
        Schedule {
            leader: self.leader,
            tail_ms: self.tail_ms,
            request: self.request.clone(),
            ..Schedule::new(self.nodes, self.seed, faults)
        }
    }
}

/// Returns true if a message is relevant to an injection: its response would cross an affected link, or an affected
/// node sent it.
fn is_relevant(sent: Link, injection: &Injection) -> bool {
    match injection {
        Injection::Links { links, .. } => links.contains(&Link { from: sent.to, to: sent.from }),
        other => other.nodes().is_some_and(|nodes| nodes.contains(&sent.from)),
    }
}
