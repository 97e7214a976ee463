//! Asks the model for all that the explanation of a failure needs.
//!
//! This module is compiled for each model, so it only collects facts. `explain` turns them into words.

use ordalia_history::verdict::Message;
use ordalia_history::{Operation, Operations, Outcome, Value};

use super::aftermath::{Aftermath, Anomaly};
use super::later::suspicious_calls;
use super::overwritten::{OverwriteProof, overwritten};
use super::partition::KeyHistory;
use super::{Counterexample, Model, ParsedOp};

/// The number of observations after the stuck call that are examined. Each takes a pass over the history, and a later one is
/// likely to have another cause.
const MAX_OBSERVATIONS: usize = 5;

/// The facts about a call that cannot be placed. Calls are named by their position in the history.
pub(super) struct Diagnosis<'a> {
    /// The call that cannot be placed.
    pub stuck: usize,
    /// A longest legal order of the calls before the stuck call.
    pub prefix: &'a [usize],
    /// The result of the stuck call as the end of a sentence: `returned 3`.
    pub claim: String,
    /// The state that the stuck call observed, if that state is a value of the history.
    pub observed: Option<Value>,
    /// The possible states before the stuck call, as text.
    pub states: Vec<String>,
    /// The possible states that occur as values in the history.
    pub state_values: Vec<Value>,
    /// True if the states come from all legal orders, and not only from `prefix`.
    pub has_all_states: bool,
    /// The results that would have been legal.
    pub legal: Vec<String>,
    /// The call that produced the last state of `prefix`.
    pub setter: Option<usize>,
    pub cause: Cause<'a>,
    /// If there is no specific cause, as for a refused cas: what is wrong with one of the next observations.
    pub sequel: Option<Cause<'a>>,
    /// Whether the stuck call is an update that depends on the state, such as a cas.
    pub is_update: bool,
    /// Later calls that are wrong whatever the order, and may show other defects.
    pub later: Vec<Diagnosis<'a>>,
}

/// The most specific reason why a call cannot be placed. `state` is the text of the state that the call observed.
pub(super) enum Cause<'a> {
    /// No call produces the state. `failed` is a failed operation that would have produced it.
    NeverWritten { state: String, failed: Option<&'a Operation> },
    /// The first call that produces the state began too late.
    FutureRead { state: String, writer: usize },
    /// The state had been overwritten. `by_write` is false if only a read of a newer state shows that.
    Overwritten { state: String, proof: OverwriteProof, by_write: bool, anomaly: Anomaly },
    /// Any other failure, with the model's own reason if it gives one.
    Other(Option<Box<Message>>),
}

impl<'a> Diagnosis<'a> {
    pub(super) fn new<M: Model>(
        model: &M,
        key: &KeyHistory<M>,
        operations: Operations<'a>,
        counterexample: &'a Counterexample<M::State>,
    ) -> Self {
        let stuck = counterexample.stuck;
        let calls = &key.history.calls;
        let op = &calls[stuck].op;
        let mut states = Vec::new();
        let mut state_values = Vec::new();
        let mut legal = Vec::new();
        for state in &counterexample.states {
            states.push(model.show_state(state, &key.values));
            state_values.extend(model.state_value(state, &key.values));
            let result = model.legal(state, op, &key.values);
            if !legal.contains(&result) {
                legal.push(result);
            }
        }
        let cause = match misread(model, key, operations, stuck) {
            Some(cause) => cause,
            None => Cause::Other(model.why(calls, stuck, &key.values).map(Box::new)),
        };
        let sequel = if matches!(cause, Cause::Other(None)) {
            next_misread(model, key, operations, stuck)
        } else {
            None
        };
        let explain = |call| Some(Self::of_call(model, key, call, misread(model, key, operations, call)?));
        Self {
            prefix: &counterexample.prefix,
            states,
            state_values,
            has_all_states: counterexample.has_all_states,
            legal,
            setter: setter(model, key, counterexample),
            sequel,
            later: suspicious_calls(model, &key.history, stuck).into_iter().filter_map(explain).collect(),
            ..Self::of_call(model, key, stuck, cause)
        }
    }

    /// The facts that do not depend on an order of the earlier calls.
    fn of_call<M: Model>(model: &M, key: &KeyHistory<M>, stuck: usize, cause: Cause<'a>) -> Self {
        let op = &key.history.calls[stuck].op;
        Self {
            stuck,
            prefix: &[],
            claim: model.claim(op, &key.values),
            observed: model.observes(op).and_then(|state| model.state_value(&state, &key.values)),
            states: Vec::new(),
            state_values: Vec::new(),
            has_all_states: false,
            legal: Vec::new(),
            setter: None,
            cause,
            sequel: None,
            is_update: !model.is_observation(op),
            later: Vec::new(),
        }
    }
}

/// Returns the call that produced the last state of the legal order.
fn setter<M: Model>(
    model: &M,
    key: &KeyHistory<M>,
    counterexample: &Counterexample<M::State>,
) -> Option<usize> {
    let state = counterexample.states.first()?;
    let produces_state = |call: &usize| model.produces(&key.history.calls[*call].op).as_ref() == Some(state);
    counterexample.prefix.iter().copied().rfind(produces_state)
}

/// Explains the first wrong observation among the few that follow the stuck call.
fn next_misread<'a, M: Model>(
    model: &M,
    key: &KeyHistory<M>,
    operations: Operations<'a>,
    stuck: usize,
) -> Option<Cause<'a>> {
    let calls = &key.history.calls;
    let observers = (stuck + 1..calls.len())
        .filter(|call| calls[*call].complete.is_some() && model.observes(&calls[*call].op).is_some());
    observers.take(MAX_OBSERVATIONS).find_map(|call| misread(model, key, operations, call))
}

/// Explains the state that the stuck call observed by the calls that wrote or overwrote that state.
///
/// Returns `None` if the call observed no state, if the state that some call leaves is unknown, or if the state may have been
/// written in time and nothing proves that it was overwritten. `operations` is only searched for a failed writer.
fn misread<'a, M: Model>(
    model: &M,
    key: &KeyHistory<M>,
    operations: Operations<'a>,
    stuck: usize,
) -> Option<Cause<'a>> {
    let calls = &key.history.calls;
    let observed = model.observes(&calls[stuck].op)?;
    // The calls are in order of invocation, so the first writer is the one that began first.
    let mut first_writer = None;
    for (position, call) in calls.iter().enumerate() {
        match model.produces(&call.op) {
            Some(produced) if first_writer.is_none() && produced == observed => first_writer = Some(position),
            // This call may have produced any state.
            None if !model.is_observation(&call.op) => return None,
            _ => {}
        }
    }
    let state = model.show_state(&observed, &key.values);
    if observed != key.history.init {
        let Some(writer) = first_writer else {
            let failed = failed_writer(model, key, operations, &observed);
            return Some(Cause::NeverWritten { state, failed });
        };
        if calls[stuck].complete.is_some_and(|complete| calls[writer].invoke >= complete) {
            return Some(Cause::FutureRead { state, writer });
        }
    }
    let proof = overwritten(model, &key.history, stuck, &observed)?;
    let by_write = model.produces(&calls[proof.by].op).is_some();
    let anomaly = Aftermath { model, key, operations, stuck, old: &observed }.classify(proof);
    Some(Cause::Overwritten { state, proof, by_write, anomaly })
}

/// Returns a failed operation that would have produced the state.
fn failed_writer<'a, M: Model>(
    model: &M,
    key: &KeyHistory<M>,
    operations: Operations<'a>,
    state: &M::State,
) -> Option<&'a Operation> {
    let mut values = key.values.clone();
    operations.find(&mut |_, operation| {
        if operation.outcome != Outcome::Fail || operation.key != key.key {
            return false;
        }
        let as_if_ok = Operation { outcome: Outcome::Ok, ..operation.clone() };
        match model.parse(&as_if_ok, &mut values) {
            Ok(ParsedOp::Required(op)) => model.produces(&op).as_ref() == Some(state),
            _ => false,
        }
    })
}
