//! The nemesis: a state machine that executes a schedule, for real and for simulated runs.
//!
//! Each fault waits for its [stage](crate::Wait) and its time, then for its trigger and its role, and then for its delay. It begins, and ends in
//! one step or for one node after the other, at its time or at a trigger. If it cannot begin before its end, it is skipped.
//!
//! The nemesis reads no clock and does no I/O. A driver calls [`Nemesis::step`] for a fault, first with
//! [`Input::Start`]. It writes the records of the step, does what [`NemesisAction`] says, and passes the result to the next step.
//! Steps of different faults may interleave in any way. All times are nanoseconds since the start of the load.
//!
//! The first fault of a [series of rounds](crate::Series) stands for all of it. Its steps begin and end the other faults.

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
    /// The planned faults, and then those that were added.
    faults: Vec<Progress>,
    /// The number of faults in the original schedule.
    planned: usize,
    /// The series of rounds, each under the handle of its first fault.
    series: BTreeMap<FaultHandle, SeriesProgress>,
    /// The other faults of the series. They ignore their inputs.
    driven: BTreeSet<FaultHandle>,
    /// The faults that wait for [`Input::Fired`], each with the time at which it began to wait.
    listening: BTreeMap<FaultHandle, u64>,
    nodes: u16,
    seed: Option<u64>,
    leader: Option<NodeId>,
    tail_ms: Option<u64>,
    request: Option<FaultRequest>,
    stages: stages::Stages,
    polling: PollingConfig,
}

/// When a planned fault needs its first step. A driver may also give all faults their first step at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultStartTime {
    /// At this time since the start of the load, in milliseconds.
    AtMs(u64),
    /// When all earlier faults are over, because this fault waits for them.
    AfterEarlier,
    /// Together with the previous fault, because the time of this fault depends on a wait.
    WithPrevious,
}

/// How a [`Nemesis`] polls node statuses to detect roles and triggers.
#[derive(Clone, Debug)]
pub struct PollingConfig {
    /// The time between two requests for a cluster view, in nanoseconds. It must not be 0.
    pub interval_ns: u64,
    /// The triggers that the nemesis looks for in the status. The driver reports all others with [`Input::Fired`].
    pub triggers: Vec<FaultTrigger>,
}

impl PollingConfig {
    /// After so long a wait for a new leader, the requests become rarer.
    const SLOW_ELECTION_NS: u64 = 3_000_000_000;

    /// The time until the next request for a view, if the nemesis has waited so long for a new leader. A leader stays, so a late look
    /// misses nothing, and it lengthens the wait by at most 2 %.
    fn election_interval_ns(&self, waited_ns: u64) -> u64 {
        if waited_ns < Self::SLOW_ELECTION_NS {
            return self.interval_ns;
        }
        self.interval_ns.max(waited_ns / 50)
    }

    fn trigger(&self, name: &str) -> Option<&FaultTrigger> {
        self.triggers.iter().find(|trigger| trigger.name == name)
    }

    /// Whether the driver reports the trigger with this name, because the status does not show it.
    fn is_reported(&self, name: &str) -> bool {
        name != TimedFault::NEW_LEADER && self.trigger(name).is_none()
    }
}

/// Identifies a fault of one [`Nemesis`]. Unlike the fault's number, it stays the same when faults are added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FaultHandle(usize);

/// The reason for a wait. The driver passes it back with [`Input::Alarm`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakeReason {
    /// The next step of the fault is due.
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
    /// A node has fired the trigger for which the fault [listens](Nemesis::listeners).
    Fired {
        /// The name of the trigger.
        trigger: String,
        /// The node that fired the trigger.
        node: NodeId,
        /// For [`TimedFault::MESSAGE`], the receiver of the node's message.
        receiver: Option<NodeId>,
        /// The cluster at that time.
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
        /// The time from which a write must have been acknowledged, in nanoseconds since the start of the load.
        since_ns: u64,
    },
    /// Start an injection for the fault with this id, and respond with [`Input::Done`].
    Begin(u64, Injection),
    /// Heal an injection for the fault with this id, either entirely or for one node, and respond with
    /// [`Input::Done`].
    End(u64, Injection),
    /// Let the clients invoke a burst of operations, and respond with [`Input::Done`] without waiting for them.
    Request {
        /// The node that receives them, or `None` for any nodes.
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

/// A fault that waits for [`Input::Fired`].
#[derive(Clone, Debug, PartialEq)]
pub struct Listener {
    /// The fault. For a series of rounds, the partition of the current round.
    pub timed: TimedFault,
    /// The names of the triggers that the driver must report.
    pub triggers: Vec<String>,
    /// When the fault began to wait, in nanoseconds since the start of the load. Events with an earlier cause do not count.
    pub since_ns: u64,
}

impl Nemesis {
    /// Creates the nemesis for a valid schedule.
    pub fn new(schedule: &Schedule, polling: PollingConfig) -> Self {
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

    /// Returns the latest point at which a scheduled fault needs its first step.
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
            // Now that the fault has a time, it starts like any other.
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

        // Keep the set of listeners up to date, so that a trigger does not need a search through all faults.
        if self.awaited_triggers(handle).next().is_some() {
            self.listening.entry(handle).or_insert(now_ns);
        } else {
            self.listening.remove(&handle);
        }
        step
    }

    /// Updates the numbers of the faults that the next step of `handle` may begin. Faults are numbered in order of time, so an
    /// added fault moves the numbers of all later ones.
    fn renumber(&mut self, handle: FaultHandle) {
        let (planned, added) = self.faults.split_at_mut(self.planned);
        if added.is_empty() {
            return;
        }
        let own = [handle.0];
        for &position in self.series.get(&handle).map_or(&own[..], |series| &series.members) {
            if let Some(fault) = planned.get_mut(position).filter(|fault| fault.is_ahead() || fault.is_held())
            {
                let earlier = added.partition_point(|added| added.timed.at_ms < fault.timed.at_ms);
                fault.timed.id = (position + earlier) as u64;
            }
        }
    }

    /// The fault that a handle currently stands for.
    fn current(&self, handle: FaultHandle) -> Option<&Progress> {
        let partition = self.series.get(&handle).and_then(SeriesProgress::waiting_partition);
        self.faults.get(partition.unwrap_or(handle.0))
    }

    /// Iterates over the triggers that the driver must report to a fault.
    fn awaited_triggers(&self, handle: FaultHandle) -> impl Iterator<Item = &str> {
        let series = self.series.get(&handle);
        let is_in_round = series.is_some_and(|series| series.waiting_partition().is_some());
        let is_between_rounds = series.is_some() && !is_in_round;
        let fault = if is_between_rounds { None } else { self.current(handle) };
        let own = fault.and_then(|fault| fault.listens_for(&self.polling));
        let of_rounds: &[&str] = if is_in_round { &TimedFault::COUNTED_TRIGGERS } else { &[] };
        own.into_iter().chain(of_rounds.iter().copied())
    }

    /// Returns true if a handle stands for a series of rounds. A driver should not make its injections wait for the cluster.
    pub fn is_series(&self, handle: FaultHandle) -> bool {
        self.series.contains_key(&handle)
    }

    /// Returns the [assumed leader](TimedFault::leader) for the stage that starts with this fault.
    pub fn assumed_leader(&self, handle: FaultHandle) -> Option<NodeId> {
        self.faults.get(handle.0)?.timed.leader
    }

    /// Aims the stage that begins with this fault at the actual leader. Call this before [`Input::Recovered`] opens the stage.
    pub fn follow_leader(&mut self, handle: FaultHandle, leader: NodeId) {
        let Some(assumed) = self.assumed_leader(handle) else { return };
        for position in handle.0..self.planned {
            if position > handle.0 && self.stages.begin_at(position) {
                break;
            }
            self.faults[position].timed.swap_nodes(assumed, leader);
        }
    }

    /// Responds to [`NemesisAction::CheckRecovery`] based only on a cluster view, and retargets the stage at that
    /// view's leader.
    pub fn prepare_stage(&mut self, handle: FaultHandle, view: &ClusterView) -> Input {
        if view.settled()
            && let Some(leader) = view.roles().leader
        {
            self.follow_leader(handle, leader);
        }
        Input::Recovered(view.settled())
    }

    /// Returns the group that a fault targets. Views for this fault must come from the group's
    /// [voters](ordalia_node::NodeGroup::electing_for).
    pub fn group(&self, handle: FaultHandle) -> Option<&str> {
        self.faults.get(handle.0)?.timed.group.as_deref()
    }

    /// Returns a fault's id in its schedule.
    pub fn id(&self, handle: FaultHandle) -> Option<u64> {
        Some(self.faults.get(handle.0)?.timed.id)
    }

    /// Returns the latest end time of a fault whose stage is open, in milliseconds since the start of the
    /// load.
    pub fn end_ms(&self, handle: FaultHandle) -> u64 {
        self.current(handle).map_or(0, |fault| fault.start_ms.saturating_add(fault.timed.for_ms))
    }

    /// Returns true if any fault is waiting for [`Input::Fired`].
    pub fn is_listening(&self) -> bool {
        !self.listening.is_empty()
    }

    /// Returns the faults that have been waiting for [`Input::Fired`] from the named trigger since its cause, at `cause_ns`.
    pub fn listeners(&self, trigger: &str, cause_ns: u64) -> Vec<FaultHandle> {
        let mut listeners = Vec::new();
        for (&handle, &since_ns) in &self.listening {
            if since_ns <= cause_ns && self.awaited_triggers(handle).any(|awaited| awaited == trigger) {
                listeners.push(handle);
            }
        }
        listeners
    }

    /// Returns what a fault listens for, if it waits for [`Input::Fired`].
    pub fn listener(&self, handle: FaultHandle) -> Option<Listener> {
        Some(Listener {
            since_ns: *self.listening.get(&handle)?,
            timed: self.current(handle)?.timed.clone(),
            triggers: self.awaited_triggers(handle).map(str::to_owned).collect(),
        })
    }

    /// Iterates over the active faults, yielding each label and the unhealed part of its injection.
    pub fn in_force(&self) -> impl Iterator<Item = (&str, &Injection)> {
        self.faults.iter().filter_map(Progress::in_force)
    }

    /// Adds a fault that begins at `at_ms`, the present time, and lasts until `end_ms`.
    pub fn add(&mut self, at_ms: u64, end_ms: u64, fault: Fault) -> FaultHandle {
        self.add_timed(TimedFault::new(at_ms, end_ms.saturating_sub(at_ms).max(1), fault))
    }

    /// Adds a fault whose `at_ms` is the present time.
    pub fn add_timed(&mut self, timed: TimedFault) -> FaultHandle {
        let at_ms = timed.at_ms;
        // A stage may have opened before its planned time. The faults that have begun must keep their numbers.
        let planned = &self.faults[..self.planned];
        let begun = planned.iter().filter(|fault| !fault.is_held() && !fault.is_ahead());
        let planned_ms = begun.map(|fault| fault.timed.at_ms).fold(at_ms, u64::max);
        // Faults are numbered in order of time, so the new fault comes before the planned faults that begin later.
        let later = planned.iter().filter(|fault| fault.timed.at_ms > planned_ms).count();
        let id = (self.faults.len() - later) as u64;
        self.faults.push(Progress::due(TimedFault { id, at_ms: planned_ms, ..timed }, at_ms));
        FaultHandle(self.faults.len() - 1)
    }

    /// Records in the [schedule](Self::schedule) that a fault ends at `end_ms`. Send [`Input::Stop`] to
    /// actually heal it.
    ///
    /// # Panics
    /// Panics if the handle belongs to another nemesis.
    pub fn shorten(&mut self, handle: FaultHandle, end_ms: u64) {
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

/// Whether a message concerns an injection: its response would cross an affected link, or an affected node
/// sent it.
fn concerns(sent: Link, injection: &Injection) -> bool {
    match injection {
        Injection::Links { links, .. } => links.contains(&Link { from: sent.to, to: sent.from }),
        other => other.nodes().is_some_and(|nodes| nodes.contains(&sent.from)),
    }
}
