//! The state machine for a single fault, from its start time to its last record.

use ordalia_history::FaultPhase;
use ordalia_node::NodeId;
use serde_json::Value;

use super::{Input, NemesisAction, PollingConfig, Step, WakeReason, is_relevant};
use crate::{
    ClusterView, EvidenceItem, FaultRecord, HealTrigger, Injection, Leader, Link, Outcome,
    RecoveryWaitOutcome, Roles, TimedFault,
};

/// A fault and its execution state.
#[derive(Debug)]
pub(super) struct Progress {
    pub(super) timed: TimedFault,
    /// When the fault is due, in milliseconds since the start of the load. Differs from `at_ms` if its stage was
    /// shifted.
    pub(super) start_ms: u64,
    /// The outcome of the fault's wait for recovery, if it had one.
    waited: Option<RecoveryWaitOutcome>,
    state: State,
    /// The leader just before the fault began, or `None` if the cluster was not polled then. New leaders are detected
    /// by comparison with it. The first poll after the fault begins cannot serve as that baseline, because it may block
    /// on a paused leader until a successor has been elected.
    leader_before: Option<Option<Leader>>,
    /// The leaders of other shards, which must not be mistaken for a successor.
    co_leaders: Vec<Leader>,
    /// How many times the heal trigger has fired.
    firings: u64,
}

#[derive(Debug)]
enum State {
    /// Waiting for the fault's stage to open.
    Held,
    /// Waiting for the fault's start time.
    Scheduled,
    /// Ready to start immediately, because the fault was just added or its round is starting.
    Due,
    /// Polling for a role or a trigger. `first_leader` is the leader in the first view, or `None` before the first
    /// poll.
    Polling {
        first_leader: Option<Option<Leader>>,
    },
    /// Waiting for the driver to report the trigger.
    Listening,
    /// The trigger has fired; waiting for the trigger delay.
    Delayed(Injection),
    /// An injector is starting the fault.
    Beginning(FaultInForce),
    /// Waiting for the heal trigger. `last_leader` is the most recently observed leader, or `None` before the first
    /// poll.
    Awaiting {
        in_force: FaultInForce,
        last_leader: Option<Option<Leader>>,
    },
    /// The heal trigger has fired; waiting for its delay.
    Released(FaultInForce),
    /// Waiting until the fault, or its next node, is due to be healed.
    Active(FaultInForce),
    /// An injector is healing one of the fault's nodes.
    EndingPart(FaultInForce),
    /// An injector is healing the rest of the fault.
    Ending(FaultInForce),
    Over,
}

/// A fault that has started and is not yet healed.
#[derive(Debug)]
struct FaultInForce {
    label: String,
    /// The part of the injection that is not yet healed.
    remaining: Injection,
    /// The outcomes of the parts healed so far.
    ended: Vec<Outcome>,
    /// The node that fired the heal trigger.
    ended_by: Option<NodeId>,
}

/// The next state, an optional record, and the driver's next action.
type Transition = (State, Option<FaultRecord>, NemesisAction);

impl Progress {
    pub(super) fn new(timed: TimedFault) -> Self {
        Self {
            start_ms: timed.at_ms,
            timed,
            waited: None,
            state: State::Scheduled,
            leader_before: None,
            co_leaders: Vec::new(),
            firings: 0,
        }
    }

    /// Creates a fault that starts immediately. `start_ms` is the current time.
    pub(super) fn due(timed: TimedFault, start_ms: u64) -> Self {
        Self { state: State::Due, start_ms, ..Self::new(timed) }
    }

    /// Creates a fault that has no start time until it is [released](Self::release).
    pub(super) fn held(timed: TimedFault) -> Self {
        Self { state: State::Held, ..Self::new(timed) }
    }

    pub(super) fn release(&mut self, start_ms: u64, waited: Option<RecoveryWaitOutcome>) {
        assert!(self.is_held(), "only a held fault is released");
        self.state = State::Scheduled;
        self.start_ms = start_ms;
        self.waited = waited;
    }

    /// Makes the fault start on its next [`Input::Start`], regardless of its planned time.
    pub(super) fn make_due(&mut self, now_ns: u64) {
        assert!(self.in_force().is_none(), "a fault starts only once");
        self.state = State::Due;
        self.start_ms = now_ns / 1_000_000;
    }

    /// Returns the fault's latest end time, in nanoseconds since the start of the load.
    pub(super) fn end_ns(&self) -> u64 {
        nanos(self.start_ms.saturating_add(self.timed.for_ms))
    }

    pub(super) fn is_awaiting(&self) -> bool {
        matches!(self.state, State::Awaiting { .. })
    }

    pub(super) fn is_held(&self) -> bool {
        matches!(self.state, State::Held)
    }

    pub(super) fn is_over(&self) -> bool {
        matches!(self.state, State::Over)
    }

    pub(super) fn is_scheduled(&self) -> bool {
        matches!(self.state, State::Scheduled)
    }

    /// Returns the trigger that the driver must report, if the fault is waiting for one.
    pub(super) fn listens_for(&self, polling: &PollingConfig) -> Option<&str> {
        match &self.state {
            State::Listening => self.timed.trigger.as_deref(),
            State::Awaiting { .. } => {
                let name = awaited_trigger(&self.timed).trigger.as_str();
                polling.is_reported(name).then_some(name)
            }
            _ => None,
        }
    }

    pub(super) fn in_force(&self) -> Option<(&str, &Injection)> {
        match &self.state {
            State::Beginning(in_force)
            | State::Awaiting { in_force, .. }
            | State::Released(in_force)
            | State::Active(in_force)
            | State::EndingPart(in_force)
            | State::Ending(in_force) => Some((&in_force.label, &in_force.remaining)),
            _ => None,
        }
    }

    pub(super) fn step(&mut self, now_ns: u64, input: Input, nodes: u16, polling: &PollingConfig) -> Step {
        if let Input::Fired { node, .. } = &input
            && let Some(until) = self.timed.until.as_ref().filter(|until| until.accepts(*node))
            && self.is_awaiting()
        {
            self.firings += 1;
            if self.firings < until.count {
                return Step::without_records(NemesisAction::Idle);
            }
        }

        // The transition takes the state by value. `Over` is only a placeholder.
        let state = std::mem::replace(&mut self.state, State::Over);
        if let Input::View(view) = &input {
            if let State::Polling { first_leader } = &state {
                self.leader_before = Some(view.leader());
                if first_leader.is_none() {
                    self.co_leaders = view.co_leaders();
                }
            }
            self.co_leaders.retain(|(node, _)| !view.is_follower(*node));
        }
        let context = TransitionContext {
            timed: &self.timed,
            start_ms: self.start_ms,
            waited: self.waited,
            leader_before: self.leader_before,
            co_leaders: &self.co_leaders,
            now_ns,
            nodes,
            polling,
        };
        let (state, record, next) = context.step(state, input);
        self.state = state;
        Step { records: Vec::from_iter(record), next }
    }
}

/// Everything that a transition depends on, other than the state and the input.
struct TransitionContext<'a> {
    timed: &'a TimedFault,
    start_ms: u64,
    waited: Option<RecoveryWaitOutcome>,
    leader_before: Option<Option<Leader>>,
    co_leaders: &'a [Leader],
    now_ns: u64,
    nodes: u16,
    polling: &'a PollingConfig,
}

impl TransitionContext<'_> {
    fn step(&self, state: State, input: Input) -> Transition {
        match (state, input) {
            // Wait for the start time.
            (State::Scheduled, Input::Start) => wait(State::Scheduled, nanos(self.start_ms)),
            (State::Scheduled, Input::Alarm(WakeReason::Due)) | (State::Due, Input::Start) => self.come_due(),

            // Wait for the trigger and the role, and then for the trigger delay.
            (State::Polling { .. }, Input::Alarm(WakeReason::Due)) if self.now_ns >= self.end_ns() => {
                self.skip()
            }
            (state @ State::Polling { .. }, Input::Alarm(WakeReason::Due)) => {
                (state, None, NemesisAction::Observe)
            }
            (State::Polling { first_leader }, Input::View(view)) => {
                self.observe(first_leader.unwrap_or(view.leader()), &view)
            }
            (State::Listening, Input::Fired { node, receiver, view, .. }) if self.begins_at(node) => {
                self.fire(node, receiver, &view)
            }
            (State::Listening, Input::Alarm(WakeReason::GiveUp)) => self.skip(),
            (State::Delayed(injection), Input::Alarm(WakeReason::Due)) => self.begin(injection),

            // The injection has started. A trigger or the end time will heal it.
            (State::Beginning(in_force), Input::Done(outcome)) => {
                let record = Some(self.record(FaultPhase::Started, &in_force.label, outcome));
                match &self.timed.until {
                    Some(until) => self.await_trigger(record, in_force, until),
                    None => self.wait_for_end(record, in_force),
                }
            }

            // Wait for the heal trigger, but not past the end time.
            (State::Awaiting { in_force, .. }, Input::Stop) => self.end_awaited(in_force),
            (State::Awaiting { in_force, .. }, Input::Alarm(_)) if self.now_ns >= self.end_ns() => {
                self.end_awaited(in_force)
            }
            (state @ State::Awaiting { .. }, Input::Alarm(WakeReason::Due)) => {
                (state, None, NemesisAction::Observe)
            }
            (State::Awaiting { in_force, last_leader }, Input::View(view)) => {
                self.check_heal_trigger(in_force, last_leader.unwrap_or(view.leader()), &view)
            }
            (State::Awaiting { in_force, .. }, Input::Fired { node, .. }) if self.ends_at(node) => {
                self.release(in_force, node)
            }
            (State::Released(in_force), Input::Alarm(_) | Input::Stop) => self.end_awaited(in_force),

            // Heal the fault, in one step or node by node.
            (State::Active(in_force), Input::Alarm(WakeReason::Due)) => self.end_part(in_force),
            (State::Active(in_force), Input::Stop) => self.end(in_force),
            (State::EndingPart(mut in_force), Input::Done(outcome)) => {
                in_force.ended.push(outcome);
                self.wait_for_end(None, in_force)
            }
            (State::Ending(in_force), Input::Done(outcome)) => self.finish(in_force, outcome),

            // A fault that is stopped before it has begun leaves no record.
            (
                State::Held
                | State::Scheduled
                | State::Due
                | State::Polling { .. }
                | State::Listening
                | State::Delayed(_),
                Input::Stop,
            ) => (State::Over, None, NemesisAction::Idle),

            // Ignore inputs that the fault is not waiting for.
            (state, _) => (state, None, NemesisAction::Idle),
        }
    }

    /// Handles a fault that has reached its start time. If it waits for nothing else, it starts even if the driver is
    /// late.
    fn come_due(&self) -> Transition {
        // The driver reports this trigger, so there is nothing to poll for.
        if self.timed.trigger.as_deref().is_some_and(|name| self.polling.is_reported(name)) {
            return (State::Listening, None, NemesisAction::Wait(self.end_ns(), WakeReason::GiveUp));
        }

        // Recognizing a new leader later requires knowing the current one.
        let needs_view =
            self.timed.trigger.is_some() || self.timed.triggers().any(|name| name == TimedFault::NEW_LEADER);
        // A fault that names its nodes needs no roles, so it can be resolved without a view.
        if !needs_view && let Some(injection) = self.resolve(Roles::default()) {
            return self.begin(injection);
        }
        (State::Polling { first_leader: None }, None, NemesisAction::Observe)
    }

    /// Checks a view for the trigger and the role. `first_leader` was the leader when the fault started waiting.
    fn observe(&self, first_leader: Option<Leader>, view: &ClusterView) -> Transition {
        // `None` until the trigger fires.
        let roles = match self.timed.trigger.as_deref() {
            None => Some(view.roles()),
            Some(TimedFault::NEW_LEADER) => {
                let elected = view.successor(first_leader, self.co_leaders);
                if elected.is_some_and(|(node, _)| !self.begins_at(node)) {
                    let next_ns = self.now_ns.saturating_add(self.polling.interval_ns);
                    return wait(State::Polling { first_leader: Some(elected) }, next_ns);
                }
                elected.map(|(node, _)| Roles { leader: Some(node), trigger: Some(node), message: None })
            }
            Some(name) => {
                let node = self
                    .polling
                    .trigger(name)
                    .and_then(|trigger| view.at(trigger).find(|node| self.begins_at(*node)));
                node.map(|node| Roles { trigger: Some(node), ..view.roles() })
            }
        };

        // Poll again if the trigger has not fired, or if no node has the role that the fault targets.
        match roles.and_then(|roles| self.resolve(roles)) {
            Some(injection) => self.delay(injection),
            None => wait(
                State::Polling { first_leader: Some(first_leader) },
                self.now_ns.saturating_add(self.polling.interval_ns),
            ),
        }
    }

    /// Returns true if the start trigger counts when this node fires it.
    fn begins_at(&self, node: NodeId) -> bool {
        self.timed.trigger_node.is_none_or(|awaited| awaited == node)
    }

    /// Handles a trigger that the driver reported. Messages that are irrelevant to the injection are ignored.
    fn fire(&self, node: NodeId, receiver: Option<NodeId>, view: &ClusterView) -> Transition {
        let message = receiver.map(|to| Link { from: node, to });
        let matches_message = |injection: &Injection| message.is_none_or(|sent| is_relevant(sent, injection));
        match self.resolve(Roles { trigger: Some(node), message, ..view.roles() }).filter(matches_message) {
            Some(injection) => self.delay(injection),
            None => (State::Listening, None, NemesisAction::Idle),
        }
    }

    /// Starts the injection after the trigger delay, or skips the fault if the delay would reach its end time.
    fn delay(&self, injection: Injection) -> Transition {
        let begin_ns = self.now_ns.saturating_add(nanos(self.timed.trigger_delay_ms));
        match self.timed.trigger_delay_ms {
            0 => self.begin(injection),
            _ if begin_ns >= self.end_ns() => self.skip(),
            _ => wait(State::Delayed(injection), begin_ns),
        }
    }

    fn begin(&self, injection: Injection) -> Transition {
        let label = self.timed.label(Some(&injection));
        let resolved = serde_json::to_value(&injection).expect("an injection serializes to JSON");
        let record = FaultRecord { resolved, ..self.first_record(FaultPhase::Start, &label) };
        let in_force =
            FaultInForce { label, remaining: injection.clone(), ended: Vec::new(), ended_by: None };
        (State::Beginning(in_force), Some(record), NemesisAction::Begin(self.timed.id, injection))
    }

    /// Starts waiting for the heal trigger.
    fn await_trigger(
        &self,
        record: Option<FaultRecord>,
        in_force: FaultInForce,
        until: &HealTrigger,
    ) -> Transition {
        let next = match self.polling.is_reported(&until.trigger) {
            true => NemesisAction::Wait(self.end_ns(), WakeReason::GiveUp),
            false => NemesisAction::Observe,
        };
        (State::Awaiting { in_force, last_leader: self.leader_before }, record, next)
    }

    /// Checks a view for the heal trigger. `last_leader` is the most recent leader in earlier views.
    fn check_heal_trigger(
        &self,
        in_force: FaultInForce,
        last_leader: Option<Leader>,
        view: &ClusterView,
    ) -> Transition {
        let elected = view.successor(last_leader, self.co_leaders);
        let name = awaited_trigger(self.timed).trigger.as_str();
        let fired_at = match self.polling.trigger(name) {
            Some(trigger) => view.at(trigger).find(|node| self.ends_at(*node)),
            None => elected.map(|(node, _)| node).filter(|node| self.ends_at(*node)),
        };
        if let Some(node) = fired_at {
            return self.release(in_force, node);
        }
        let interval_ns = if name == TimedFault::NEW_LEADER {
            self.polling.election_interval_ns(self.now_ns.saturating_sub(nanos(self.start_ms)))
        } else {
            self.polling.interval_ns
        };
        let again_ns = self.now_ns.saturating_add(interval_ns).min(self.end_ns());
        wait(State::Awaiting { in_force, last_leader: Some(elected.or(last_leader)) }, again_ns)
    }

    /// Returns true if the heal trigger counts when this node fires it.
    fn ends_at(&self, node: NodeId) -> bool {
        awaited_trigger(self.timed).accepts(node)
    }

    /// Handles `node` firing the heal trigger, by healing the fault after the trigger's delay.
    fn release(&self, mut in_force: FaultInForce, node: NodeId) -> Transition {
        in_force.ended_by = Some(node);
        match awaited_trigger(self.timed).delay_ms {
            0 => self.end_awaited(in_force),
            delay_ms => wait(
                State::Released(in_force),
                self.now_ns.saturating_add(nanos(delay_ms)).min(self.end_ns()),
            ),
        }
    }

    /// Ends a fault that has waited for a trigger, and records whether the trigger fired.
    fn end_awaited(&self, in_force: FaultInForce) -> Transition {
        let trigger_node = in_force.ended_by;
        let evidence =
            EvidenceItem::HealTrigger { trigger_fired: trigger_node.is_some(), trigger_node }.into();
        let (state, record, next) = self.end(in_force);
        (state, record.map(|record| FaultRecord { evidence, ..record }), next)
    }

    /// Waits for the next heal step. Steps are evenly spaced, and the last one is at the fault's end time.
    fn wait_for_end(&self, record: Option<FaultRecord>, in_force: FaultInForce) -> Transition {
        let steps = self.timed.fault.steps_to_end(&in_force.remaining);
        let until_ns = self.now_ns + self.end_ns().saturating_sub(self.now_ns) / steps;
        (State::Active(in_force), record, NemesisAction::Wait(until_ns, WakeReason::Due))
    }

    /// Heals the fault's next node, or the whole fault if only one step remains.
    fn end_part(&self, mut in_force: FaultInForce) -> Transition {
        if self.timed.fault.steps_to_end(&in_force.remaining) > 1 {
            let part = in_force.remaining.split_first().expect("each remaining step heals one node");
            return (State::EndingPart(in_force), None, NemesisAction::End(self.timed.id, part));
        }
        self.end(in_force)
    }

    fn end(&self, in_force: FaultInForce) -> Transition {
        let record = self.record(FaultPhase::Heal, &in_force.label, Outcome::default());
        let next = NemesisAction::End(self.timed.id, in_force.remaining.clone());
        (State::Ending(in_force), Some(record), next)
    }

    /// Produces the fault's last record, combining the outcomes of all its parts.
    fn finish(&self, mut in_force: FaultInForce, last_outcome: Outcome) -> Transition {
        let outcome = if in_force.ended.is_empty() {
            last_outcome
        } else {
            in_force.ended.push(last_outcome);
            Outcome::gather(in_force.ended)
        };
        (State::Over, Some(self.record(FaultPhase::Healed, &in_force.label, outcome)), NemesisAction::Idle)
    }

    /// Skips the fault. Its record leaves `effective` unset.
    fn skip(&self) -> Transition {
        let why = match self.timed.trigger {
            None => "no node had the targeted role",
            Some(_) => "its trigger did not fire in time",
        };
        let error = Some(format!("{why}; the fault was skipped"));
        let record = FaultRecord { error, ..self.first_record(FaultPhase::Healed, &self.timed.label(None)) };
        (State::Over, Some(record), NemesisAction::Idle)
    }

    fn resolve(&self, roles: Roles) -> Option<Injection> {
        self.timed.fault.resolve(&roles, &NodeId::all(self.nodes))
    }

    fn end_ns(&self) -> u64 {
        nanos(self.start_ms.saturating_add(self.timed.for_ms))
    }

    fn first_record(&self, phase: FaultPhase, label: &str) -> FaultRecord {
        let effects = self.timed.fault.effects().to_vec();
        let evidence = self.waited.map(|wait| EvidenceItem::RecoveryWait(wait).into()).unwrap_or_default();
        FaultRecord { effects, evidence, ..self.record(phase, label, Outcome::default()) }
    }

    fn record(&self, phase: FaultPhase, label: &str, outcome: Outcome) -> FaultRecord {
        FaultRecord {
            time: self.now_ns,
            fault: self.timed.id,
            kind: self.timed.fault.name().to_owned(),
            phase,
            label: label.to_owned(),
            effects: Vec::new(),
            resolved: Value::Null,
            effective: outcome.effective,
            evidence: outcome.evidence,
            error: outcome.error,
        }
    }
}

/// Returns the heal trigger of a fault in [`State::Awaiting`].
pub(super) fn awaited_trigger(timed: &TimedFault) -> &HealTrigger {
    timed.until.as_ref().expect("only a fault with a heal trigger awaits one")
}

fn wait(state: State, until_ns: u64) -> Transition {
    (state, None, NemesisAction::Wait(until_ns, WakeReason::Due))
}

fn nanos(ms: u64) -> u64 {
    ms.saturating_mul(1_000_000)
}
