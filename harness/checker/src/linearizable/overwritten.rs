//! Finds the two or three operations that show a stale read.

use super::{Call, Model, ObjectHistory};

/// Proof that a state was overwritten before a call that observed it began. Calls are identified by their position in
/// the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OverwriteProof {
    /// A call that left or observed another state, and completed before the stale call began.
    pub by: usize,
    /// The call that shows that the state was there before `by`: its write, or a read of it. Absent for the initial state.
    pub after: Option<usize>,
    /// The last such call to begin. The stale call has missed its state, so the finding names this one.
    pub last: usize,
    /// Whether no other write can have come between the stale state and `last`.
    pub is_direct: bool,
}

/// Proves that the state which the call `stale` observed had been overwritten, if a few calls show this.
///
/// The model must know the state that each call leaves. A write is preferred as the proof, and then a read of a newer state.
pub(super) fn overwritten<M: Model>(
    model: &M,
    history: &ObjectHistory<M>,
    stale: usize,
    state: &M::State,
) -> Option<OverwriteProof> {
    let search = Search { model, history, stale, state };
    search
        .by(|op| model.produces(op))
        .or_else(|| search.by(|op| model.produces(op).or_else(|| model.observes(op))))
}

struct Search<'a, M: Model> {
    model: &'a M,
    history: &'a ObjectHistory<M>,
    stale: usize,
    state: &'a M::State,
}

/// The invocation of a call that shows another state, with the earliest completion among it and the later such calls.
/// `call` is the one with that completion.
#[derive(Clone, Copy)]
struct OtherStateCall {
    invoke: u64,
    complete: u64,
    call: usize,
}

impl<M: Model> Search<'_, M> {
    /// Looks for a proof among the calls whose resulting state `leaves` can determine. Every source of the
    /// stale state must have been followed by such a call. Returns the proof for the last source.
    fn by(&self, leaves: impl Fn(&M::Op) -> Option<M::State>) -> Option<OverwriteProof> {
        let others = self.others(leaves);
        let first_after = |end: u64| others.get(others.partition_point(|other| other.invoke <= end));
        let mut latest = None;
        if *self.state == self.history.init {
            latest = Some((others.first()?, None));
        }
        for (call, end) in self.sources()? {
            let found = first_after(end)?;
            if latest.is_none_or(|(known, _)| found.complete >= known.complete) {
                latest = Some((found, Some(call)));
            }
        }
        let (first, after) = latest?;
        let last = others.last()?;
        let is_direct = !self.has_write_between(after, last);
        Some(OverwriteProof { by: first.call, after, last: last.call, is_direct })
    }

    /// Whether a write of a third state may have taken effect after the call `after`, and before `last`.
    fn has_write_between(&self, after: Option<usize>, last: &OtherStateCall) -> bool {
        let start = after.map(|call| self.history.calls[call].invoke);
        self.history.calls.iter().enumerate().any(|(position, call)| {
            let may_be_between =
                call.invoke < last.complete && call.complete.is_none_or(|end| Some(end) > start);
            let writes_other = || self.model.produces(&call.op).is_some_and(|state| state != *self.state);
            position != last.call && may_be_between && writes_other()
        })
    }

    /// The calls that show another state and completed before the stale call began, in order of invocation.
    fn others(&self, leaves: impl Fn(&M::Op) -> Option<M::State>) -> Vec<OtherStateCall> {
        let began = self.history.calls[self.stale].invoke;
        let other = |(call, candidate): (usize, &Call<M::Op>)| {
            let complete = candidate.complete.filter(|complete| *complete < began)?;
            (leaves(&candidate.op)? != *self.state).then_some(OtherStateCall {
                invoke: candidate.invoke,
                complete,
                call,
            })
        };
        let mut others: Vec<OtherStateCall> =
            self.history.calls.iter().enumerate().filter_map(other).collect();
        for at in (1..others.len()).rev() {
            if others[at].complete < others[at - 1].complete {
                others[at - 1] = OtherStateCall { invoke: others[at - 1].invoke, ..others[at] };
            }
        }
        others
    }

    /// For each write of the state that the stale call could have seen: a call that shows that it took effect, and the event
    /// by which it had. `None` if one of them may take effect at any time.
    fn sources(&self) -> Option<Vec<(usize, u64)>> {
        let calls = self.history.calls.iter().enumerate();
        let end = self.history.calls[self.stale].complete?;
        let calls = calls.filter(|(at, call)| *at != self.stale && call.invoke <= end);
        let is_state = |state: Option<M::State>| state.as_ref() == Some(self.state);
        let completed = |(at, call): (usize, &Call<M::Op>)| Some((at, call.complete?));
        let writes: Vec<_> =
            calls.clone().filter(|(_, call)| is_state(self.model.produces(&call.op))).collect();
        match writes[..] {
            // Whoever saw the state has seen this write, even if its own outcome is unknown.
            [write] if *self.state != self.history.init => {
                let readers = calls.filter(|(_, call)| is_state(self.model.observes(&call.op)));
                readers
                    .chain([write])
                    .filter_map(completed)
                    .min_by_key(|(_, end)| *end)
                    .map(|first| vec![first])
            }
            _ => writes.into_iter().map(completed).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::{Operation, Outcome, Process, Value};

    use crate::models::Register;
    use crate::{Budget, Checker, HistoryView, Linearizable};

    /// An operation between two events. Without an end, its outcome is unknown.
    fn operation(f: &str, value: u64, invoke: u64, complete: Option<u64>) -> Operation {
        Operation {
            process: Process::Client(invoke),
            f: f.into(),
            key: None,
            input: if f == "read" { Value::Null } else { value.into() },
            output: value.into(),
            outcome: complete.map_or(Outcome::Info, |_| Outcome::Ok),
            error: None,
            node: None,
            invoked_ns: invoke,
            intended_ns: None,
            completed_ns: complete,
            invoke_index: invoke,
            complete_index: complete,
        }
    }

    /// The kind of the finding, and its operations by their invocations.
    fn found(operations: &[Operation]) -> (String, Vec<u64>) {
        let seen = HistoryView { events: &[], operations: operations.into() };
        let checker = Linearizable::new(Register::with_cas(Value::Null));
        let mut finding = checker.judge(&seen, &Budget::default()).findings.remove(0);
        finding.facts.operations.sort_unstable();
        (finding.kind, finding.facts.operations)
    }

    #[test]
    fn the_write_of_the_value_the_last_write_and_the_read_show_a_stale_read() {
        let writes = (1..=4).map(|value| operation("write", value, 2 * value, Some(2 * value + 1)));
        let history: Vec<_> = writes.chain([operation("read", 2, 20, Some(21))]).collect();
        assert_eq!(found(&history), ("stale-read".to_owned(), vec![4, 8, 20]));
    }

    #[test]
    fn a_read_shows_that_a_write_of_unknown_outcome_took_effect() {
        let history = [
            operation("write", 1, 0, None),
            operation("read", 1, 1, Some(2)),
            operation("write", 2, 3, Some(4)),
            operation("write", 3, 5, Some(6)),
            operation("read", 1, 7, Some(8)),
        ];
        assert_eq!(found(&history), ("stale-read".to_owned(), vec![1, 5, 7]));
    }

    #[test]
    fn a_write_is_called_the_overwriter_only_if_no_other_can_have_come_first() {
        let sentence = |other: &[Operation]| {
            let last = [operation("write", 3, 4, Some(5)), operation("read", 1, 6, Some(7))];
            let operations = [&[operation("write", 1, 0, Some(1))], other, &last].concat();
            let seen = HistoryView { events: &[], operations: operations.as_slice().into() };
            let checker = Linearizable::new(Register::with_cas(Value::Null));
            let finding = checker.judge(&seen, &Budget::default()).findings.remove(0);
            assert_eq!(finding.facts.missed, Some(4));
            finding.sentence()
        };
        assert!(sentence(&[]).contains("overwritten by write 3"));
        assert!(sentence(&[operation("write", 2, 2, None)]).contains("overwritten at the latest by write 3"));
    }

    #[test]
    fn a_read_of_a_newer_value_shows_that_the_old_one_was_gone() {
        let history = [
            operation("write", 1, 0, Some(1)),
            operation("write", 2, 2, None),
            operation("read", 2, 3, Some(4)),
            operation("read", 1, 5, Some(6)),
        ];
        assert_eq!(found(&history), ("stale-read".to_owned(), vec![0, 3, 5]));
    }

    #[test]
    fn a_read_proves_nothing_about_one_of_two_equal_writes() {
        let history = [
            operation("write", 1, 0, None),
            operation("write", 1, 1, None),
            operation("read", 1, 2, Some(3)),
            operation("write", 2, 4, Some(5)),
            operation("read", 1, 6, Some(7)),
            operation("write", 3, 8, Some(9)),
            operation("read", 1, 10, Some(11)),
        ];
        assert_eq!(found(&history).0, "not-linearizable");
    }
}
