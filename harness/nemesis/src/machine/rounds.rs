//! Executes a [series of rounds](crate::round) as a sequence of tasks.
//!
//! The driver steps the whole series through the handle of its first fault. Each fault keeps its own state and records,
//! but the series decides when each one starts and ends.

use std::collections::VecDeque;

use ordalia_history::FaultEffect;
use ordalia_node::NodeId;

use super::progress::{Progress, awaited_trigger};
use super::{Input, NemesisAction, PollingConfig, Step, WakeReason};
use crate::{
    ClusterView, CutMode, Fault, FaultRecord, Injection, Link, LinkChange, RoundPart, Series, TimedFault,
    UnsyncedDataLoss, all_links,
};

/// The fault id for the injection that holds all traffic between two rounds. That injection is not in the schedule, and
/// produces no records.
const HOLD: u64 = u64::MAX - 2;

/// After this many acknowledged writes, a round that is still waiting for an election or a first disk write ends
/// anyway. The cluster is evidently working, so the event was either missed or is not observable in this system.
const SETTLED_WRITES: u64 = 3;

/// One step in a series. Faults are identified by their index in the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Task {
    /// Waits until a fault is due.
    WaitForStart(usize),
    /// Holds the traffic on all links.
    Hold,
    /// Retargets the rest of the series at the actual leader, before `partition` starts.
    FollowLeader {
        partition: usize,
        previous: Option<usize>,
    },
    Begin(usize),
    /// Sends this partition's extra client requests.
    Request(usize),
    /// Releases the held links, if any.
    Release,
    /// Waits until a fault's duration has elapsed.
    WaitForEnd(usize),
    /// Waits for the trigger that ends this partition's round.
    WaitForEvent(usize),
    End(usize),
}

/// The execution state of a series.
#[derive(Debug)]
pub(super) struct SeriesProgress {
    /// The indexes of the series' faults, in ascending order.
    pub(super) members: Vec<usize>,
    /// The remaining tasks, starting with the current one.
    tasks: VecDeque<Task>,
    is_holding: bool,
    /// The view used to find this round's leader. Faults reuse it to avoid another poll.
    view: Option<ClusterView>,
    /// The wait or poll that the round's partition requested when it started, deferred until [`Task::WaitForEvent`].
    first_wait: NemesisAction,
    /// The action that heals the round's partition, deferred until all links are held.
    postponed_end: Option<NemesisAction>,
    /// The time and reason of the most recently requested alarm. A driver may be unable to cancel older alarms, so any
    /// alarm that arrives before this time is ignored.
    alarm: (u64, WakeReason),
    /// The number of writes that were acknowledged in the current round.
    writes: u64,
    /// Whether a node has written to its disk in the current round.
    has_disk_write: bool,
}

/// The state shared by all tasks within one step.
pub(super) struct Context<'a> {
    pub faults: &'a mut [Progress],
    pub now_ns: u64,
    pub nodes: u16,
    pub polling: &'a PollingConfig,
    pub records: Vec<FaultRecord>,
}

impl Context<'_> {
    /// Passes an input to a fault, collects its records, and returns its next action.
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
        assert!(members.is_sorted(), "a series lists its faults in schedule order");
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

    /// Returns the index of the current round's partition, if the round is waiting for its trigger.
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

    /// Advances a task, starting with [`Input::Start`]. Returns `None` once the task is complete.
    fn perform(&mut self, task: Task, input: Input, context: &mut Context<'_>) -> Option<NemesisAction> {
        match (task, input) {
            (Task::WaitForStart(position), Input::Start) => Some(context.step(position, Input::Start)),
            (Task::WaitForEnd(position), Input::Start) => {
                Some(NemesisAction::Wait(context.faults[position].end_ns(), WakeReason::Due))
            }
            (Task::Hold, Input::Start) => {
                assert!(!self.is_holding, "every round releases the previous hold");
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

    /// Swaps the assumed leader with the actual one, in this round and all later ones. The swap is skipped if the
    /// previous round separated the two nodes, because it would change how consecutive quorums overlap.
    fn follow_leader(
        &self,
        leader: NodeId,
        partition: usize,
        previous: Option<usize>,
        faults: &mut [Progress],
    ) {
        let assumed =
            faults[partition].timed.leader.expect("only a round that assumes a leader polls for one");
        let between = Link { from: assumed, to: leader };
        if previous.is_some_and(|previous| faults[previous].timed.fault.links().contains(&between)) {
            // Record the actual leader, so that a replay starts from the same state.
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
        // Skip the wait if the partition never started, which happens if it targets the leader and there was none.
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

    /// Translates a fired trigger into an input for the round's partition. Returns `None` if it is irrelevant.
    fn translate(&mut self, fired: Input, partition: &Progress) -> Option<Input> {
        let Input::Fired { trigger, .. } = &fired else { unreachable!("only fired triggers are translated") };
        if !partition.is_awaiting() {
            return None;
        }
        let until = awaited_trigger(&partition.timed);
        self.writes += u64::from(trigger == TimedFault::ACKNOWLEDGED);
        self.has_disk_write |= trigger == TimedFault::DISK_WRITE;
        let is_settled = self.writes >= SETTLED_WRITES;
        match (until.trigger.as_str(), trigger.as_str()) {
            (awaited, trigger) if awaited == trigger => Some(fired),
            (TimedFault::NEW_LEADER, TimedFault::ACKNOWLEDGED) if is_settled => Some(Input::Stop),
            // A new leader writes to its log and then serves requests, so poll for one after either event.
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

/// Lists the tasks for a series whose first fault has index `first`.
fn tasks(series: &Series, first: usize, faults: &[TimedFault]) -> Vec<Task> {
    let mut tasks = vec![Task::WaitForStart(first), Task::Hold];
    tasks.extend(series.background.iter().copied().map(Task::Begin));

    let mut previous = None;
    for round in &series.rounds {
        let partition = round.partition;
        tasks.push(Task::FollowLeader { partition, previous });
        // Start torn-write faults last. Only a write in progress can be torn, and none can start until the links are
        // released and the clients have sent requests.
        let (tearing, early): (Vec<usize>, Vec<usize>) =
            round.companions.iter().partition(|position| tears_a_write(&faults[**position].fault));
        tasks.extend(early.into_iter().map(Task::Begin));
        tasks.extend([Task::Begin(partition), Task::Release, Task::Request(partition)]);
        tasks.extend(tearing.into_iter().map(Task::Begin));

        // Restart crashed nodes after the hold is released, because they may need their peers to start up.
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
