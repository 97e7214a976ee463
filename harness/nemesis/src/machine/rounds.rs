//! Executes a series of rounds, as one sequence of tasks.
//!
//! The driver sees the series as its first fault. The faults keep their own states and records, but the series decides when each
//! of them begins and ends.

use std::collections::VecDeque;

use ordalia_history::FaultEffect;
use ordalia_node::NodeId;

use super::progress::Progress;
use super::{Input, NemesisAction, PollingConfig, Step, WakeReason};
use crate::{
    ClusterView, CutMode, Fault, FaultRecord, Injection, Link, LinkChange, RoundPart, Series, TimedFault,
    UnsyncedDataLoss, all_links,
};

/// The fault number under which all links are held between two rounds. It has no records.
const HOLD: u64 = u64::MAX - 2;

/// A round stops waiting for an election or for its first disk write after so many acknowledged writes. Its quorum works, so the
/// moment has passed, or this system does not show it.
const SETTLED_WRITES: u64 = 3;

/// One step of a series. Faults are given by their positions in the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Task {
    /// Waits until a fault is due.
    WaitForStart(usize),
    /// Holds the traffic on all links.
    Hold,
    /// Adapts the rest of the series to the actual leader, before the round of this partition.
    FollowLeader {
        partition: usize,
        previous: Option<usize>,
    },
    Begin(usize),
    /// Sends the requests of the round of this partition.
    Request(usize),
    /// Ends the hold, if there is one.
    Release,
    /// Waits until a fault has had its duration.
    WaitForEnd(usize),
    /// Waits for the event that ends the round of this partition.
    WaitForEvent(usize),
    End(usize),
}

/// A series, and how far it has come.
#[derive(Debug)]
pub(super) struct SeriesProgress {
    /// The positions of its faults, in ascending order.
    pub(super) members: Vec<usize>,
    /// The current task, and those after it.
    tasks: VecDeque<Task>,
    is_holding: bool,
    /// The view in which the leader of the round was looked up. It saves the partition a request of its own.
    view: Option<ClusterView>,
    /// What the partition of the round has asked for after it began.
    first_wait: NemesisAction,
    /// The end of the round's partition, which is postponed until all links are held.
    postponed_end: Option<NemesisAction>,
    /// The latest alarm. A driver may be unable to cancel earlier ones.
    alarm: (u64, WakeReason),
    /// The number of writes that were acknowledged in the current round.
    writes: u64,
    /// Whether a node has written to its disk in the current round.
    has_disk_write: bool,
}

/// What the tasks of one step have in common.
pub(super) struct Context<'a> {
    pub faults: &'a mut [Progress],
    pub now_ns: u64,
    pub nodes: u16,
    pub polling: &'a PollingConfig,
    pub records: Vec<FaultRecord>,
}

impl Context<'_> {
    /// Passes an input to a fault, keeps its records, and returns what it asks for.
    fn step(&mut self, position: usize, input: Input) -> NemesisAction {
        let Step { records, next } = self.faults[position].step(self.now_ns, input, self.nodes, self.polling);
        self.records.extend(records);
        next
    }

    fn hold(&self) -> Injection {
        Injection::Links {
            links: all_links(&NodeId::all(self.nodes)),
            change: LinkChange::Cut(CutMode::Stall),
        }
    }
}

impl SeriesProgress {
    pub(super) fn new(series: &Series, faults: &[TimedFault]) -> Self {
        let members = Vec::from_iter(series.faults());
        Self {
            tasks: tasks(series, members[0], faults).into(),
            members,
            is_holding: false,
            view: None,
            first_wait: NemesisAction::Idle,
            postponed_end: None,
            alarm: (0, WakeReason::Due),
            writes: 0,
            has_disk_write: false,
        }
    }

    /// The position of the partition whose round waits for its event.
    pub(super) fn waiting_partition(&self) -> Option<usize> {
        match self.tasks.front() {
            Some(Task::WaitForEvent(position)) => Some(*position),
            _ => None,
        }
    }

    pub(super) fn step(&mut self, mut context: Context<'_>, mut input: Input) -> Step {
        match input {
            Input::Alarm(_) if context.now_ns < self.alarm.0 => {
                return Step::without_records(NemesisAction::Idle);
            }
            Input::Alarm(_) => input = Input::Alarm(self.alarm.1),
            Input::Stop => {
                self.tasks = self.members.iter().copied().map(Task::End).chain([Task::Release]).collect();
                input = Input::Start;
            }
            _ => {}
        }

        while let Some(&task) = self.tasks.front() {
            if let Some(next) = self.perform(task, input, &mut context) {
                if let NemesisAction::Wait(until_ns, reason) = next {
                    self.alarm = (until_ns, reason);
                }
                return Step { records: context.records, next };
            }
            self.tasks.pop_front();
            input = Input::Start;
        }
        Step { records: context.records, next: NemesisAction::Idle }
    }

    /// Advances a task, whose first input is [`Input::Start`]. Returns `None` when it is complete.
    fn perform(&mut self, task: Task, input: Input, context: &mut Context<'_>) -> Option<NemesisAction> {
        match (task, input) {
            (Task::WaitForStart(position), Input::Start) => Some(context.step(position, Input::Start)),
            (Task::WaitForEnd(position), Input::Start) => {
                Some(NemesisAction::Wait(context.faults[position].end_ns(), WakeReason::Due))
            }
            (Task::Hold, Input::Start) => {
                self.is_holding = true;
                Some(NemesisAction::Begin(HOLD, context.hold()))
            }
            (Task::Release, Input::Start) if self.is_holding => {
                self.is_holding = false;
                Some(NemesisAction::End(HOLD, context.hold()))
            }
            (Task::FollowLeader { partition, .. }, Input::Start) => {
                self.view = None;
                context.faults[partition].timed.leader.map(|_| NemesisAction::Observe)
            }
            (Task::FollowLeader { partition, previous }, Input::View(view)) => {
                if let Some(leader) = view.roles().leader {
                    self.follow_leader(leader, partition, previous, context.faults);
                }
                self.view = Some(view);
                None
            }
            (Task::Request(position), Input::Start) => {
                let TimedFault { leader, requests, .. } = context.faults[position].timed;
                (requests > 0).then_some(NemesisAction::Request { node: leader, count: requests })
            }
            (Task::Begin(position), input) => self.begin(position, input, context),
            (Task::WaitForEvent(position), input) => self.wait_for_event(position, input, context),
            (Task::End(position), Input::Start) => {
                let next = self.postponed_end.take().unwrap_or_else(|| context.step(position, Input::Stop));
                matches!(next, NemesisAction::End(..)).then_some(next)
            }
            (Task::End(position), done) => {
                context.step(position, done);
                None
            }
            _ => None,
        }
    }

    /// Swaps the assumed leader with the actual one in this round and all later ones. That must not change which nodes a quorum
    /// shares with the previous one, so two nodes that the previous round has separated keep their places.
    fn follow_leader(
        &self,
        leader: NodeId,
        partition: usize,
        previous: Option<usize>,
        faults: &mut [Progress],
    ) {
        let Some(assumed) = faults[partition].timed.leader else { return };
        let between = Link { from: assumed, to: leader };
        if previous.is_some_and(|previous| faults[previous].timed.fault.links().contains(&between)) {
            // A replay starts from what has really happened.
            faults[partition].timed.leader = Some(leader);
            return;
        }
        for &position in self.members.iter().filter(|position| **position >= partition) {
            faults[position].timed.swap_nodes(assumed, leader);
        }
    }

    fn begin(&mut self, position: usize, input: Input, context: &mut Context<'_>) -> Option<NemesisAction> {
        if matches!(input, Input::Start) {
            context.faults[position].make_due(context.now_ns);
        }
        let mut next = context.step(position, input);
        let has_begun = context.faults[position].in_force().is_some();
        if next == NemesisAction::Observe && !has_begun {
            let Some(view) = self.view.clone() else { return Some(next) };
            next = context.step(position, Input::View(view));
        }
        if matches!(next, NemesisAction::Begin(..)) {
            return Some(next);
        }
        if context.faults[position].timed.round == Some(RoundPart::Next) {
            self.first_wait = next;
        }
        None
    }

    fn wait_for_event(
        &mut self,
        position: usize,
        input: Input,
        context: &mut Context<'_>,
    ) -> Option<NemesisAction> {
        // A partition of the leader cannot begin without one.
        context.faults[position].in_force()?;
        let next = match input {
            Input::Start => {
                self.writes = 0;
                self.has_disk_write = false;
                self.first_wait.clone()
            }
            Input::Fired { .. } => match self.translate(input, &context.faults[position]) {
                Some(input) => context.step(position, input),
                None => NemesisAction::Idle,
            },
            input => context.step(position, input),
        };
        match next {
            NemesisAction::End(..) => {
                self.postponed_end = Some(next);
                None
            }
            NemesisAction::Idle => Some(NemesisAction::Wait(self.alarm.0, self.alarm.1)),
            next => Some(next),
        }
    }

    /// Returns what a fired trigger means for the partition of the round, or `None` if it means nothing.
    fn translate(&mut self, fired: Input, partition: &Progress) -> Option<Input> {
        let Input::Fired { trigger, .. } = &fired else { return None };
        if !partition.is_awaiting() {
            return None;
        }
        let until = partition.timed.until.as_ref()?;
        self.writes += u64::from(trigger == TimedFault::ACKNOWLEDGED);
        self.has_disk_write |= trigger == TimedFault::DISK_WRITE;
        let is_settled = self.writes >= SETTLED_WRITES;
        match (until.trigger.as_str(), trigger.as_str()) {
            (awaited, trigger) if awaited == trigger => Some(fired),
            (TimedFault::NEW_LEADER, TimedFault::ACKNOWLEDGED) if is_settled => Some(Input::Stop),
            // A new leader first writes to its log and then serves, so these are the moments to look for one.
            (TimedFault::NEW_LEADER, TimedFault::DISK_WRITE | TimedFault::ACKNOWLEDGED) => {
                Some(Input::Alarm(WakeReason::Due))
            }
            (TimedFault::DISK_WRITE, _) if is_settled && !self.has_disk_write => Some(Input::Stop),
            _ => None,
        }
    }
}

fn tears_a_write(fault: &Fault) -> bool {
    matches!(fault, Fault::PowerLoss(loss) if loss.loses == UnsyncedDataLoss::Torn)
}

/// Lists the tasks of a series that begins with the fault at position `first`.
fn tasks(series: &Series, first: usize, faults: &[TimedFault]) -> Vec<Task> {
    let mut tasks = vec![Task::WaitForStart(first), Task::Hold];
    tasks.extend(series.background.iter().copied().map(Task::Begin));

    let mut previous = None;
    for round in &series.rounds {
        let partition = round.partition;
        tasks.push(Task::FollowLeader { partition, previous });
        // A write can be torn only while it is in progress, which takes open links and a request.
        let (tearing, early): (Vec<usize>, Vec<usize>) =
            round.companions.iter().partition(|position| tears_a_write(&faults[**position].fault));
        tasks.extend(early.into_iter().map(Task::Begin));
        tasks.extend([Task::Begin(partition), Task::Release, Task::Request(partition)]);
        tasks.extend(tearing.into_iter().map(Task::Begin));

        // A node restarts with the links of the round, because it may need its peers to start.
        let is_crash =
            |position: &usize| faults[*position].fault.effects().contains(&FaultEffect::EndsProcess);
        let (crashes, others): (Vec<usize>, Vec<usize>) =
            round.companions.iter().copied().partition(is_crash);
        for crash in crashes {
            tasks.extend([Task::WaitForEnd(crash), Task::End(crash)]);
        }

        tasks.extend([Task::WaitForEvent(partition), Task::Hold, Task::End(partition)]);
        tasks.extend(others.into_iter().map(Task::End));
        previous = Some(partition);
    }
    tasks.extend(series.background.iter().copied().map(Task::End));
    tasks.push(Task::Release);
    tasks
}
