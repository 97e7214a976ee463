//! Explains in words why a history is not linearizable.

use ordalia_history::verdict::wording::{actor, at_event, events, expected, found, of_key, span, wrong};
use ordalia_history::verdict::{Finding, Message, Verdict, message};
use ordalia_history::{Operation, Operations, Outcome, Value};
use serde_json::json;

use super::overwritten::{Overwritten, overwritten};
use super::partition::KeyTask;
use super::{Call, Counterexample, Failure, Model, Parsed};

/// A failure with its context.
pub(super) struct FailureContext<'a, M: Model> {
    pub(super) model: &'a M,
    pub(super) key: &'a KeyTask<M>,
    pub(super) operations: Operations<'a>,
    pub(super) counterexample: &'a Counterexample<M::State>,
}

impl<'a, M: Model> FailureContext<'a, M> {
    /// The operation that cannot be placed.
    pub(super) fn stuck(&self) -> &'a Operation {
        self.operation(self.counterexample.stuck)
    }

    fn operation(&self, call: usize) -> &'a Operation {
        self.operations.at(self.key.sources[call])
    }

    fn call(&self, call: usize) -> &'a Call<M::Op> {
        &self.key.task.calls[call]
    }

    /// The possible states before the operation that cannot be placed.
    pub(super) fn states(&self) -> Vec<String> {
        let show = |state| self.model.show_state(state, &self.key.values);
        self.counterexample.states.iter().map(show).collect()
    }

    /// The results that would have been legal.
    pub(super) fn legal(&self) -> Vec<String> {
        let op = &self.call(self.counterexample.stuck).op;
        let mut legal: Vec<String> = Vec::new();
        for state in &self.counterexample.states {
            let text = self.model.legal(state, op, &self.key.values);
            if !legal.contains(&text) {
                legal.push(text);
            }
        }
        legal
    }

    /// The explanation of the failure.
    pub(super) fn failure(&self) -> Failure {
        Failure {
            finding: self.finding(),
            shown: self.shown(self.counterexample.stuck),
            states: self.states(),
            legal: self.legal(),
            setter: self.setter().map(|call| self.key.sources[call]),
            window_ns: self.window(),
        }
    }

    /// A call as text.
    pub(super) fn shown(&self, call: usize) -> String {
        self.model.show(&self.call(call).op, &self.key.values)
    }

    /// A call as JSON, for the details of a verdict.
    pub(super) fn mention(&self, call: usize) -> Value {
        let operation = self.operation(call);
        json!({
            "shown": self.shown(call), "process": operation.process, "node": operation.node,
            "invoke_index": operation.invoke_index,
            // If the outcome is unknown, the completion says nothing.
            "complete_index": self.call(call).complete.and(operation.complete_index),
        })
    }

    /// The calls that are concurrent with the one that cannot be placed, the latest first.
    pub(super) fn concurrent(&self) -> impl Iterator<Item = usize> + '_ {
        let stuck = self.call(self.counterexample.stuck);
        let calls = &self.key.task.calls;
        let begun = stuck.complete.map_or(calls.len(), |end| calls.partition_point(|call| call.invoke < end));
        let overlaps = move |at: &usize| {
            *at != self.counterexample.stuck
                && calls[*at].complete.is_none_or(|complete| complete > stuck.invoke)
        };
        (0..begun).rev().filter(overlaps)
    }

    /// The failure, with the most specific reason that applies.
    pub(super) fn finding(&self) -> Finding {
        let (stuck, values) = (self.stuck(), &self.key.values);
        let op = &self.call(self.counterexample.stuck).op;
        let claim = brief(self.model.claim(op, values));
        let (kind, why) = (self.never_written().map(|why| ("never-written", why)))
            .or_else(|| Some(("future-read", self.read_too_early()?)))
            .or_else(|| Some(("stale-read", self.overwritten()?)))
            .unwrap_or_else(|| (Failure::UNEXPLAINED, self.by_model().unwrap_or_else(|| self.every_order())));
        let value = |state: &M::State| self.model.state_value(state, values);
        let observed =
            self.model.observes(op).as_ref().and_then(value).unwrap_or_else(|| stuck.output.clone());
        let legal = self.counterexample.states.iter().filter_map(value).map(|state| expected(&state));
        let message = message!("{}{} {claim}, but {}", of_key(self.key.key.as_ref()), wrong(stuck), why);
        Finding::new(Verdict::Invalid, kind, message.with([found(&observed)]).with(legal))
    }

    /// The reason that the model gives.
    fn by_model(&self) -> Option<Message> {
        self.model.why(&self.key.task.calls, self.counterexample.stuck, &self.key.values)
    }

    /// The state that the operation observed. `None` unless it is known for each call which state it leaves:
    /// only then the explanation can say who wrote or overwrote a state.
    fn seen(&self) -> Option<(M::State, String)> {
        let shows = |op: &M::Op| self.model.is_observation(op) || self.model.produces(op).is_some();
        if !self.key.task.calls.iter().all(|call| shows(&call.op)) {
            return None;
        }
        let state = self.model.observes(&self.call(self.counterexample.stuck).op)?;
        let text = brief(self.model.show_state(&state, &self.key.values));
        Some((state, text))
    }

    /// The calls that produce a state, in order of invocation.
    fn producers(&self, state: &'a M::State) -> impl Iterator<Item = usize> + '_ {
        let leaves = |call: &usize| self.model.produces(&self.call(*call).op).as_ref() == Some(state);
        (0..self.key.task.calls.len()).filter(leaves)
    }

    fn never_written(&self) -> Option<Message> {
        let (state, text) = self.seen()?;
        if state == self.key.task.init || self.producers(&state).next().is_some() {
            return None;
        }
        Some(match self.failed_producer(&state) {
            Some(failed) => message!(
                "{text} was written only by a {} by {} that failed{}",
                &failed.f,
                actor(failed),
                events(failed)
            ),
            None => message!("no operation ever wrote {text}"),
        })
    }

    /// A failed operation that would have produced the state.
    fn failed_producer(&self, state: &M::State) -> Option<&'a Operation> {
        let mut values = self.key.values.clone();
        self.operations.find(&mut |_, operation| {
            if operation.outcome != Outcome::Fail || operation.key != self.key.key {
                return false;
            }
            let as_if_ok = Operation { outcome: Outcome::Ok, ..operation.clone() };
            match self.model.parse(&as_if_ok, &mut values) {
                Ok(Parsed::Required(op)) => self.model.produces(&op).as_ref() == Some(state),
                _ => false,
            }
        })
    }

    fn read_too_early(&self) -> Option<Message> {
        let (state, text) = self.seen()?;
        let first = self.producers(&state).next()?;
        let completed = self.call(self.counterexample.stuck).complete?;
        if state == self.key.task.init || self.call(first).invoke < completed {
            return None;
        }
        let (stuck, writer) = (self.stuck(), self.operation(first));
        let later = between(stuck.completed_ns.unwrap_or(stuck.invoked_ns), writer.invoked_ns);
        let (what, began) = (self.named(first), at_event(writer.invoke_index));
        Some(message!(
            "{text} was not written yet: {} began{} {} after this {} completed",
            what,
            began,
            later,
            &stuck.f
        ))
    }

    fn overwritten(&self) -> Option<Message> {
        let (state, text) = self.seen()?;
        let Overwritten { by, after } =
            overwritten(self.model, &self.key.task, self.counterexample.stuck, &state)?;
        let (stuck, newer) = (self.stuck(), self.operation(by));
        let earlier = between(newer.completed_ns.unwrap_or(newer.invoked_ns), stuck.invoked_ns);
        let completed = at_event(newer.complete_index.unwrap_or(newer.invoke_index));
        let how = if self.model.produces(&self.call(by).op).is_some() { "by" } else { "before" };
        let message = message!(
            "the value {text} had been overwritten {how} {}, which completed{} {} before this {} began",
            self.named(by),
            completed,
            earlier,
            &stuck.f
        );
        Some(message.with(after.map(|call| events(self.operation(call)))))
    }

    fn every_order(&self) -> Message {
        let (object, states) = (self.model.object(), self.states());
        let states: Vec<String> = states.into_iter().map(brief).collect();
        let shown = match states.as_slice() {
            [] => return "no order of the operations that had begun by then explains it".into(),
            many if many.len() >= Counterexample::<M::State>::MAX_STATES => {
                format!("one of {} values or more", many.len())
            }
            [one] => one.clone(),
            [firsts @ .., last] => format!("{} or {last}", firsts.join(", ")),
        };
        let setter = self.setter().map(|call| {
            let outcome = if self.call(call).complete.is_some() { "" } else { ", whose outcome is unknown" };
            message!(", after {}{}{outcome}", self.named(call), events(self.operation(call)))
        });
        let setter = setter.unwrap_or_default();
        if self.counterexample.has_all_states {
            message!("the {object} must have been {shown} at that point{}", setter)
        } else {
            message!(
                "no order of the operations allows that; in one of them the {object} was {shown}{}",
                setter
            )
        }
    }

    /// The call that produced the last state of the legal order.
    pub(super) fn setter(&self) -> Option<usize> {
        let state = self.counterexample.states.first()?;
        let leaves = |call: &&usize| self.model.produces(&self.call(**call).op).as_ref() == Some(state);
        self.counterexample.prefix.iter().rev().find(leaves).copied()
    }

    /// Names a call and its process: `write 5 by process 3`.
    fn named(&self, call: usize) -> Message {
        let what = brief(self.shown(call));
        message!("{what} by {}", actor(self.operation(call)))
    }

    /// The time window that shows the failure, in nanoseconds: from the operation that contradicts it to the
    /// failing one, with a margin.
    pub(super) fn window(&self) -> (u64, u64) {
        let stuck = self.stuck();
        let end = stuck.completed_ns.unwrap_or(stuck.invoked_ns);
        let seen = self.seen().and_then(|(state, _)| {
            Some(overwritten(self.model, &self.key.task, self.counterexample.stuck, &state)?.by)
        });
        let witness = seen.or_else(|| self.setter()).map(|call| self.operation(call).invoked_ns);
        let start = witness.map_or(stuck.invoked_ns, |witness| witness.min(stuck.invoked_ns));
        let margin = ((end - start.min(end)) / 10).max(MIN_MARGIN_NS);
        (start.saturating_sub(margin), end.saturating_add(margin))
    }
}

/// The smallest margin of a window.
const MIN_MARGIN_NS: u64 = 1_000_000;

/// Shortens a long text in the middle.
fn brief(text: String) -> String {
    const MAX_LENGTH: usize = 120;
    let length = text.chars().count();
    if length <= MAX_LENGTH {
        return text;
    }
    let (head, tail) = (text.chars().take(MAX_LENGTH * 2 / 3), text.chars().skip(length - MAX_LENGTH / 3));
    head.chain(['…']).chain(tail).collect()
}

/// The time between two events: `12.3 ms`, or `just`.
fn between(start_ns: u64, end_ns: u64) -> Message {
    match end_ns.saturating_sub(start_ns) {
        0 => "just".into(),
        ns => span(ns),
    }
}
