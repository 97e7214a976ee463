//! Explains in words why a history is not linearizable.

use ordalia_history::verdict::details::{CitedOperation, OperationRef};
use ordalia_history::verdict::wording::{
    actor, at_event, events, expected, found, key_prefix, missed, span, wrong,
};
use ordalia_history::verdict::{Finding, Message, Verdict, message};
use ordalia_history::{Operation, Operations};

use super::aftermath::Anomaly;
use super::diagnosis::{Cause, Diagnosis};
use super::overwritten::OverwriteProof;
use super::searched::SearchedKey;
use super::{Counterexample, LinearizabilityFailure};

/// A failure with its context.
pub(super) struct FailureContext<'a> {
    /// The noun for the object in messages: `register`.
    pub(super) object: &'static str,
    pub(super) key: &'a dyn SearchedKey,
    pub(super) operations: Operations<'a>,
    pub(super) diagnosis: Diagnosis<'a>,
}

impl<'a> FailureContext<'a> {
    /// The operation that cannot be placed.
    pub(super) fn stuck(&self) -> &'a Operation {
        self.operation(self.diagnosis.stuck)
    }

    fn operation(&self, call: usize) -> &'a Operation {
        self.operations.at(self.key.sources()[call])
    }

    /// The call whose effect the stuck one should have seen.
    pub(super) fn witness(&self) -> Option<usize> {
        match self.diagnosis.cause {
            Cause::Overwritten { proof, .. } => Some(proof.last),
            _ => self.diagnosis.setter,
        }
    }

    /// The explanation of the failure.
    pub(super) fn failure(&self) -> LinearizabilityFailure {
        LinearizabilityFailure {
            finding: self.finding(),
            shown: self.key.show(self.diagnosis.stuck),
            states: self.diagnosis.states.clone(),
            legal: self.diagnosis.legal.clone(),
            setter: self.witness().map(|call| self.key.sources()[call]),
            window_ns: self.window(),
        }
    }

    /// A call, as the details of a verdict mention it.
    pub(super) fn mention(&self, call: usize) -> CitedOperation {
        let mut at = OperationRef::new(self.operation(call));
        // If the outcome is unknown, the completion says nothing.
        at.complete_index = self.key.interval(call).complete.and(at.complete_index);
        CitedOperation { shown: self.key.show(call), at }
    }

    /// The calls that are concurrent with the one that cannot be placed, the latest first.
    pub(super) fn concurrent(&self) -> Vec<usize> {
        let stuck = self.key.interval(self.diagnosis.stuck);
        let mut concurrent = Vec::new();
        for call in (0..self.key.sources().len()).rev() {
            let other = self.key.interval(call);
            let begins_before_end = stuck.complete.is_none_or(|end| other.invoke < end);
            let ends_after_begin = other.complete.is_none_or(|end| end > stuck.invoke);
            if call != self.diagnosis.stuck && begins_before_end && ends_after_begin {
                concurrent.push(call);
            }
        }
        concurrent
    }

    /// The failure, with the most specific reason that applies.
    pub(super) fn finding(&self) -> Finding {
        let stuck = self.stuck();
        let claim = brief(&self.diagnosis.claim);
        let (kind, why) = match &self.diagnosis.cause {
            // A conditional write that is applied twice takes effect the first time, and is refused the second time.
            Cause::NeverWritten { state, failed: Some(failed) } if failed.received_response() => {
                let why = never_written(&brief(state), Some(failed));
                (
                    LinearizabilityFailure::DUPLICATED_WRITE,
                    message!("{}, which suggests that it was applied twice", why),
                )
            }
            Cause::NeverWritten { state, failed } => {
                (LinearizabilityFailure::NEVER_WRITTEN, never_written(&brief(state), *failed))
            }
            Cause::FutureRead { state, writer } => {
                ("future-read", self.read_too_early(&brief(state), *writer))
            }
            Cause::Overwritten { state, proof, by_write, anomaly } => {
                self.with_aftermath(*anomaly, self.overwritten(&brief(state), *proof, *by_write))
            }
            Cause::Other(Some(reason)) => (LinearizabilityFailure::UNEXPLAINED, Message::clone(reason)),
            Cause::Other(None) => self.with_sequel(self.every_order()),
        };
        let observed = self.diagnosis.observed.as_ref().unwrap_or(&stuck.output);
        let legal = self.diagnosis.state_values.iter().map(expected);
        let message =
            message!("{}{} {claim}, but {}", key_prefix(self.key.key().as_ref()), wrong(stuck), why);
        Finding::new(Verdict::Invalid, kind, message.with([found(observed)]).with(legal))
    }

    /// The kind and the reason of a failure that only a later observation can explain.
    fn with_sequel(&self, why: Message) -> (&'static str, Message) {
        match &self.diagnosis.sequel {
            Some(Cause::NeverWritten { state, failed: Some(failed) }) if failed.received_response() => {
                let state = brief(state);
                let why = message!(
                    "{}; the rejected value {state} appeared later, which suggests that the request \
                     was applied twice",
                    why
                );
                (LinearizabilityFailure::DUPLICATED_WRITE, why)
            }
            // If only a read suggests that the state was overwritten, that may be the incorrect operation itself.
            Some(Cause::Overwritten { state, anomaly, by_write: true, .. }) => {
                let state = brief(state);
                self.with_aftermath(
                    *anomaly,
                    message!("{}; a later operation observed the overwritten value {state}", why),
                )
            }
            _ => (LinearizabilityFailure::UNEXPLAINED, why),
        }
    }

    /// The kind of an anomaly, and its reason with what the later operations show.
    fn with_aftermath(&self, anomaly: Anomaly, why: Message) -> (&'static str, Message) {
        match anomaly {
            Anomaly::StaleRead => (LinearizabilityFailure::STALE_READ, why),
            Anomaly::LostWrite => (
                LinearizabilityFailure::LOST_WRITE,
                message!("{}; the system continued without the newer value", why),
            ),
            Anomaly::DuplicatedWrite(call) => (
                LinearizabilityFailure::DUPLICATED_WRITE,
                message!("{}; {} appears to have taken effect twice", why, self.named(call)),
            ),
        }
    }

    fn read_too_early(&self, text: &str, first: usize) -> Message {
        let stuck = self.stuck();
        let writer = self.operation(first);
        let later = between(stuck.completed_ns.unwrap_or(stuck.invoked_ns), writer.invoked_ns);
        let what = self.named(first);
        let began = at_event(writer.invoke_index);
        message!(
            "{text} had not been written yet: {} began{} {} after this {} completed",
            what,
            began,
            later,
            &stuck.f
        )
    }

    fn overwritten(&self, text: &str, proof: OverwriteProof, by_write: bool) -> Message {
        let OverwriteProof { by, after, last, is_direct } = proof;
        let stuck = self.stuck();
        let newer = self.operation(last);
        let earlier = between(newer.completed_ns.unwrap_or(newer.invoked_ns), stuck.invoked_ns);
        let completed = at_event(newer.complete_index.unwrap_or(newer.invoke_index));
        let how = match (by_write, is_direct) {
            (true, true) => "by",
            (true, false) => "at the latest by",
            (false, _) => "before",
        };
        let mut message = message!(
            "the value {text} had been overwritten {how} {}, which completed{} {} before this {} began",
            self.named(last),
            completed,
            earlier,
            &stuck.f
        );
        // The last write may be so recent that the result looks almost right.
        let first = self.operation(by);
        if let Some(outdated_ns) = first.completed_ns.filter(|ns| Some(*ns) < newer.completed_ns) {
            message.push(message!(
                "; it had been outdated for {}",
                span(stuck.invoked_ns.saturating_sub(outdated_ns))
            ));
        }
        message.with([missed(newer)]).with(after.map(|call| events(self.operation(call))))
    }

    fn every_order(&self) -> Message {
        let object = self.object;
        let states: Vec<String> = self.diagnosis.states.iter().map(|state| brief(state)).collect();
        let shown = match states.as_slice() {
            [] => return "no ordering of the operations invoked by then explains this result".into(),
            many if many.len() >= Counterexample::<()>::MAX_STATES => {
                format!("one of at least {} values", many.len())
            }
            [only] => only.clone(),
            [firsts @ .., last] => format!("{} or {last}", firsts.join(", ")),
        };
        let setter = self.diagnosis.setter.map(|call| {
            let outcome =
                if self.key.interval(call).complete.is_some() { "" } else { ", whose outcome is unknown" };
            let operation = self.operation(call);
            // Another order may place a concurrent operation later.
            let is_due = operation.complete_index.is_some_and(|end| end < self.stuck().invoke_index);
            let missed = (is_due && outcome.is_empty()).then(|| missed(operation));
            message!(", after {}{}{outcome}", self.named(call), events(operation)).with(missed)
        });
        let setter = setter.unwrap_or_default();
        if self.diagnosis.has_all_states {
            message!("the {object} must have been {shown} at that point{}", setter)
        } else {
            message!(
                "no ordering of the operations allows this; in one possible ordering, the {object} was \
                 {shown}{}",
                setter
            )
        }
    }

    /// Names a call and its process: `write 5 by process 3`.
    fn named(&self, call: usize) -> Message {
        let what = brief(&self.key.show(call));
        message!("{what} by {}", actor(self.operation(call)))
    }

    /// The time window that shows the failure, in nanoseconds: from the operation that contradicts it to the
    /// failing one, with a margin.
    pub(super) fn window(&self) -> (u64, u64) {
        let stuck = self.stuck();
        let end = stuck.completed_ns.unwrap_or(stuck.invoked_ns);
        let witness = self.witness().map(|call| self.operation(call).invoked_ns);
        let start = witness.map_or(stuck.invoked_ns, |witness| witness.min(stuck.invoked_ns));
        let margin = ((end - start.min(end)) / 10).max(MIN_MARGIN_NS);
        (start.saturating_sub(margin), end.saturating_add(margin))
    }
}

fn never_written(text: &str, failed: Option<&Operation>) -> Message {
    match failed {
        Some(failed) => message!(
            "{text} was written only by a {} by {} that failed{}",
            &failed.f,
            actor(failed),
            events(failed)
        ),
        None => message!("no operation ever wrote {text}"),
    }
}

/// The smallest margin of a window.
const MIN_MARGIN_NS: u64 = 1_000_000;

/// Shortens a long text in the middle.
fn brief(text: &str) -> String {
    const MAX_LENGTH: usize = 120;
    let length = text.chars().count();
    if length <= MAX_LENGTH {
        return text.to_owned();
    }
    let head = text.chars().take(MAX_LENGTH * 2 / 3);
    let tail = text.chars().skip(length - MAX_LENGTH / 3);
    head.chain(['…']).chain(tail).collect()
}

/// The time between two events: `12.3 ms`, or `just`.
fn between(start_ns: u64, end_ns: u64) -> Message {
    match end_ns.saturating_sub(start_ns) {
        0 => "just".into(),
        ns => span(ns),
    }
}
