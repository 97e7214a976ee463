//! The states of one fault, from its start time to its last record.

use ordalia_history::FaultPhase;
use ordalia_node::NodeId;
use serde_json::{Value, json};

use super::{Alarm, Input, Next, Polling, Step, concerns};
use crate::cluster_view::is_new_leader;
use crate::{ClusterView, FaultRecord, Injection, Leader, Link, Outcome, Roles, TimedFault, Until};

/// A fault, and how far it has come.
#[derive(Debug)]
pub(super) struct Progress {
    pub(super) timed: TimedFault,
    state: State,
    /// The leader in the last view before the fault began, if there was such a view. The first view after that may be too late:
    /// it waits for a paused leader, and shows its successor.
    leader_before: Option<Option<Leader>>,
}

#[derive(Debug)]
enum State {
    /// The fault waits for its time.
    Ahead,
    /// The fault was added at its time, so it does not wait.
    Due,
    /// The fault waits for a role, or a trigger in the status. `first` is the leader in the first view, once there was a view.
    Polling {
        first: Option<Option<Leader>>,
    },
    /// The fault waits until the driver reports its trigger.
    Listening,
    /// The trigger has fired, and the fault waits for its delay.
    Delayed(Injection),
    /// An injector is beginning the fault.
    Beginning(InForce),
    /// The fault waits for the trigger that ends it. `last` is the latest leader that a view has shown, once
    /// there was a view.
    Awaiting {
        it: InForce,
        last: Option<Option<Leader>>,
    },
    /// That trigger has fired, and the fault waits for its delay.
    Released(InForce),
    /// The fault waits for its end, or for that of its next part.
    Active(InForce),
    /// An injector is ending the fault for one of its nodes.
    EndingPart(InForce),
    /// An injector is ending all that is left of the fault.
    Ending(InForce),
    Over,
}

#[derive(Debug)]
struct InForce {
    label: String,
    /// The injection without the parts that have ended.
    left: Injection,
    /// The outcomes of the parts that have ended.
    ended: Vec<Outcome>,
}

/// The state after an input, and what the driver must do.
type Transition = (State, Option<FaultRecord>, Next);

impl Progress {
    pub(super) fn new(timed: TimedFault) -> Self {
        Self { timed, state: State::Ahead, leader_before: None }
    }

    /// A fault that does not wait for its time.
    pub(super) fn due(timed: TimedFault) -> Self {
        Self { state: State::Due, ..Self::new(timed) }
    }

    pub(super) fn is_ahead(&self) -> bool {
        matches!(self.state, State::Ahead)
    }

    /// The trigger that the driver must report, if the fault waits for one.
    pub(super) fn listens_for(&self, polling: &Polling) -> Option<&str> {
        match &self.state {
            State::Listening => self.timed.trigger.as_deref(),
            State::Awaiting { .. } => {
                Some(self.timed.until.as_ref()?.trigger.as_str()).filter(|name| polling.is_reported(name))
            }
            _ => None,
        }
    }

    pub(super) fn in_force(&self) -> Option<(&str, &Injection)> {
        match &self.state {
            State::Beginning(it)
            | State::Awaiting { it, .. }
            | State::Released(it)
            | State::Active(it)
            | State::EndingPart(it)
            | State::Ending(it) => Some((&it.label, &it.left)),
            _ => None,
        }
    }

    pub(super) fn step(&mut self, now_ns: u64, input: Input, nodes: u16, polling: &Polling) -> Step {
        let state = std::mem::replace(&mut self.state, State::Over);
        if let (State::Polling { .. }, Input::View(view)) = (&state, &input) {
            self.leader_before = Some(view.leader());
        }
        let moment = Moment { timed: &self.timed, leader_before: self.leader_before, now_ns, nodes, polling };
        let (state, record, next) = moment.step(state, input);
        self.state = state;
        Step { record, next }
    }
}

/// All that a transition depends on, apart from the state and the input.
struct Moment<'a> {
    timed: &'a TimedFault,
    leader_before: Option<Option<Leader>>,
    now_ns: u64,
    nodes: u16,
    polling: &'a Polling,
}

impl Moment<'_> {
    fn step(&self, state: State, input: Input) -> Transition {
        match (state, input) {
            (State::Ahead, Input::Start) => wait(State::Ahead, nanos(self.timed.at_ms)),
            (State::Ahead, Input::Alarm(Alarm::Due)) | (State::Due, Input::Start) => self.come_due(),
            (State::Polling { .. }, Input::Alarm(Alarm::Due)) if self.now_ns >= self.end_ns() => self.skip(),
            (state @ State::Polling { .. }, Input::Alarm(Alarm::Due)) => (state, None, Next::Observe),
            (State::Polling { first }, Input::View(view)) => {
                self.observe(first.unwrap_or(view.leader()), &view)
            }
            (State::Listening, Input::Fired { node, receiver, view }) => self.fire(node, receiver, &view),
            (State::Listening, Input::Alarm(Alarm::GiveUp)) => self.skip(),
            (State::Delayed(injection), Input::Alarm(Alarm::Due)) => self.begin(injection),
            (State::Beginning(it), Input::Done(outcome)) => {
                let record = Some(self.record(FaultPhase::Started, &it.label, outcome));
                match &self.timed.until {
                    Some(until) => self.await_trigger(record, it, until),
                    None => self.wait_for_end(record, it),
                }
            }
            (State::Awaiting { it, .. }, Input::Stop) => self.end_awaited(it, false),
            (State::Awaiting { it, .. }, Input::Alarm(_)) if self.now_ns >= self.end_ns() => {
                self.end_awaited(it, false)
            }
            (state @ State::Awaiting { .. }, Input::Alarm(Alarm::Due)) => (state, None, Next::Observe),
            (State::Awaiting { it, last }, Input::View(view)) => {
                self.look_for_end(it, last.unwrap_or(view.leader()), &view)
            }
            (State::Awaiting { it, .. }, Input::Fired { node, .. }) if self.ends_at(node) => self.release(it),
            (State::Released(it), Input::Alarm(_) | Input::Stop) => self.end_awaited(it, true),
            (State::Active(it), Input::Alarm(Alarm::Due)) => self.end_part(it),
            (State::Active(it), Input::Stop) => self.end(it),
            (State::EndingPart(mut it), Input::Done(outcome)) => {
                it.ended.push(outcome);
                self.wait_for_end(None, it)
            }
            (State::Ending(it), Input::Done(outcome)) => self.finish(it, outcome),
            (
                State::Ahead | State::Due | State::Polling { .. } | State::Listening | State::Delayed(_),
                Input::Stop,
            ) => (State::Over, None, Next::Idle),
            (state, _) => (state, None, Next::Idle),
        }
    }

    /// Handles a fault whose time has come. If it waits for nothing else, it begins even if the driver is late.
    fn come_due(&self) -> Transition {
        if self.timed.trigger.as_deref().is_some_and(|name| self.polling.is_reported(name)) {
            return (State::Listening, None, Next::Wait(self.end_ns(), Alarm::GiveUp));
        }
        let needs_view =
            self.timed.trigger.is_some() || self.timed.triggers().any(|name| name == TimedFault::NEW_LEADER);
        match self.resolve(Roles::default()).filter(|_| !needs_view) {
            Some(injection) => self.begin(injection),
            None => (State::Polling { first: None }, None, Next::Observe),
        }
    }

    /// Looks for the trigger and the role in a view. `first` is the leader when the fault began to wait.
    fn observe(&self, first: Option<Leader>, view: &ClusterView) -> Transition {
        let roles = match self.timed.trigger.as_deref() {
            None => Some(view.roles()),
            Some(TimedFault::NEW_LEADER) => {
                let elected = view.leader().filter(|leader| is_new_leader(first, *leader));
                elected.map(|(node, _)| Roles { trigger: Some(node), ..view.roles() })
            }
            Some(name) => {
                let node = self.polling.trigger(name).and_then(|trigger| view.at(trigger).next());
                node.map(|node| Roles { trigger: Some(node), ..view.roles() })
            }
        };
        match roles.and_then(|roles| self.resolve(roles)) {
            Some(injection) => self.delay(injection),
            None => wait(
                State::Polling { first: Some(first) },
                self.now_ns.saturating_add(self.polling.interval_ns),
            ),
        }
    }

    fn fire(&self, node: NodeId, receiver: Option<NodeId>, view: &ClusterView) -> Transition {
        let is_meant =
            |injection: &Injection| receiver.is_none_or(|to| concerns(Link { from: node, to }, injection));
        match self.resolve(Roles { trigger: Some(node), ..view.roles() }).filter(is_meant) {
            Some(injection) => self.delay(injection),
            None => (State::Listening, None, Next::Idle),
        }
    }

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
        let resolved = serde_json::to_value(&injection).unwrap_or_default();
        let record = FaultRecord { resolved, ..self.first_record(FaultPhase::Start, &label) };
        let it = InForce { label, left: injection.clone(), ended: Vec::new() };
        (State::Beginning(it), Some(record), Next::Begin(self.timed.id, injection))
    }

    /// Begins to wait for the trigger that ends the fault.
    fn await_trigger(&self, record: Option<FaultRecord>, it: InForce, until: &Until) -> Transition {
        let next = match self.polling.is_reported(&until.trigger) {
            true => Next::Wait(self.end_ns(), Alarm::GiveUp),
            false => Next::Observe,
        };
        (State::Awaiting { it, last: self.leader_before }, record, next)
    }

    /// Looks for that trigger in a view. `last` is the latest leader before it.
    fn look_for_end(&self, it: InForce, last: Option<Leader>, view: &ClusterView) -> Transition {
        let elected = view.leader().filter(|leader| is_new_leader(last, *leader));
        let name = self.timed.until.as_ref().map(|until| until.trigger.as_str());
        let has_fired = match name.and_then(|name| self.polling.trigger(name)) {
            Some(trigger) => view.at(trigger).any(|node| self.ends_at(node)),
            None => elected.is_some_and(|(node, _)| self.ends_at(node)),
        };
        if has_fired {
            return self.release(it);
        }
        let again_ns = self.now_ns.saturating_add(self.polling.interval_ns).min(self.end_ns());
        wait(State::Awaiting { it, last: Some(elected.or(last)) }, again_ns)
    }

    fn ends_at(&self, node: NodeId) -> bool {
        self.timed.until.as_ref().is_some_and(|until| until.accepts(node))
    }

    fn release(&self, it: InForce) -> Transition {
        match self.timed.until.as_ref().map_or(0, |until| until.delay_ms) {
            0 => self.end_awaited(it, true),
            delay_ms => {
                wait(State::Released(it), self.now_ns.saturating_add(nanos(delay_ms)).min(self.end_ns()))
            }
        }
    }

    fn end_awaited(&self, it: InForce, has_fired: bool) -> Transition {
        let (state, record, next) = self.end(it);
        let evidence = json!({ Until::FIRED: has_fired });
        (state, record.map(|record| FaultRecord { evidence, ..record }), next)
    }

    /// The parts of a fault end at even intervals, and the last one at its end.
    fn wait_for_end(&self, record: Option<FaultRecord>, it: InForce) -> Transition {
        let steps = u64::from(self.timed.fault.steps_to_end(&it.left));
        let until_ns = self.now_ns + self.end_ns().saturating_sub(self.now_ns) / steps;
        (State::Active(it), record, Next::Wait(until_ns, Alarm::Due))
    }

    fn end_part(&self, mut it: InForce) -> Transition {
        let has_parts = self.timed.fault.steps_to_end(&it.left) > 1;
        match has_parts.then(|| it.left.split_first()).flatten() {
            Some(part) => (State::EndingPart(it), None, Next::End(self.timed.id, part)),
            None => self.end(it),
        }
    }

    fn end(&self, it: InForce) -> Transition {
        let record = self.record(FaultPhase::Heal, &it.label, Outcome::default());
        let next = Next::End(self.timed.id, it.left.clone());
        (State::Ending(it), Some(record), next)
    }

    fn finish(&self, it: InForce, last: Outcome) -> Transition {
        let outcome =
            if it.ended.is_empty() { last } else { Outcome::gather([it.ended, vec![last]].concat()) };
        (State::Over, Some(self.record(FaultPhase::Healed, &it.label, outcome)), Next::Idle)
    }

    /// Skips the fault. Its record says neither that it was effective nor that it failed.
    fn skip(&self) -> Transition {
        let why = match self.timed.trigger {
            None => "no node had the role that it targets",
            Some(_) => "its trigger did not fire in time",
        };
        let error = Some(format!("{why}; the fault was skipped"));
        let record = FaultRecord { error, ..self.first_record(FaultPhase::Healed, &self.timed.label(None)) };
        (State::Over, Some(record), Next::Idle)
    }

    fn resolve(&self, roles: Roles) -> Option<Injection> {
        self.timed.fault.resolve(&roles, &NodeId::all(self.nodes))
    }

    fn end_ns(&self) -> u64 {
        nanos(self.timed.end_ms())
    }

    fn first_record(&self, phase: FaultPhase, label: &str) -> FaultRecord {
        let effects = self.timed.fault.effects().to_vec();
        FaultRecord { effects, ..self.record(phase, label, Outcome::default()) }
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

fn wait(state: State, until_ns: u64) -> Transition {
    (state, None, Next::Wait(until_ns, Alarm::Due))
}

fn nanos(ms: u64) -> u64 {
    ms.saturating_mul(1_000_000)
}
