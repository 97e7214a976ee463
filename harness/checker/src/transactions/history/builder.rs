//! Takes the events of a history one at a time, and keeps none of them.

use foldhash::HashMap;
use ordalia_history::sessions::SessionTxn;
use ordalia_history::verdict::text;
use ordalia_history::{
    Event, EventType, MicroOp, MicroOpKind, MicroOpValue, MicroOps, Outcome, Process, Value,
};

use super::error::{MAX_OPERATIONS, TransactionEventError};
use super::rows::Rows;
use super::steps::{Verb, compare, matches_invocation, micro_op};
use super::tables::Tables;
use super::{HistoryAssumptions, Timestamp, TransactionHistory, Txn};
use crate::transactions::groups::push;
use crate::transactions::{Id, NONE};

/// The name of the operation that says which rows exist at first.
pub(crate) const INIT: &str = "init";

/// Builds [`TransactionHistory`] from events, one at a time.
#[derive(Default)]
pub struct TransactionHistoryBuilder {
    tables: Tables,
    rows: Rows,
    /// The number of each process, and its last transaction that was ok.
    processes: HashMap<Process, (Id, Id)>,
    open: HashMap<Process, Invocation>,
    /// The time of the last completion, and the number of transactions that completed before that time.
    last_completion: (u64, Id),
}

/// A transaction that has not completed yet.
struct Invocation {
    event: Event,
    /// The micro-operations, if they are not in the event.
    ops: Option<MicroOps>,
    /// The number of transactions that completed before.
    after: Id,
}

impl Invocation {
    fn into_event(self) -> (Event, Id) {
        (with_value(self.event, self.ops.as_ref()), self.after)
    }
}

fn with_value(mut event: Event, ops: Option<&MicroOps>) -> Event {
    if let Some(ops) = ops {
        event.value = ops.to_value();
    }
    event
}

impl TransactionHistoryBuilder {
    /// Creates a builder that interprets events under the given assumptions.
    pub fn assuming(assumptions: HistoryAssumptions) -> Self {
        let mut builder = Self::default();
        builder.tables.history.assumptions = assumptions;
        builder
    }

    /// Returns whether an event belongs to a transaction, based on its name or on whether its value starts
    /// with a micro-operation. An `init` with a map of rows also qualifies.
    pub fn takes(event: &Event) -> bool {
        let is_known = |op| micro_op(op).is_ok_and(|(verb, ..)| verb != Verb::Unknown);
        event.f == "txn" || event.value.get(0).is_some_and(is_known) || is_init(event)
    }

    /// Builds a transaction history from the given events.
    ///
    /// # Errors
    /// Fails with the index of the first event that [`push`](Self::push) rejects, and the reason.
    pub fn from_events(events: &[Event]) -> Result<TransactionHistory, (u64, TransactionEventError)> {
        Self::default().finish_with(events)
    }

    /// Adds the given events and returns the finished history.
    ///
    /// # Errors
    /// Fails with the index of the first event that [`push`](Self::push) rejects, and the reason.
    pub fn finish_with(
        mut self,
        events: &[Event],
    ) -> Result<TransactionHistory, (u64, TransactionEventError)> {
        for event in events {
            self.push(event.clone()).map_err(|why| (event.index, why))?;
        }
        Ok(self.finish())
    }

    /// Estimates the memory that the history and its graph will use, in bytes.
    pub fn bytes(&self) -> u64 {
        let TransactionHistory { txns, ops, keys, versions, forks, nemesis, atoms, commits, .. } =
            &self.tables.history;
        let tables =
            130 * txns.len() + 40 * ops.items() + 120 * keys.len() + 50 * versions.len() + 4 * forks.items();
        let others = atoms.bytes + self.rows.bytes + 60 * commits.len();
        (tables + others + 1000 * (nemesis.len() + self.open.len())) as u64
    }

    /// Adds the next event.
    ///
    /// # Errors
    /// Fails if the event is malformed or inconsistent with earlier events.
    pub fn push(&mut self, event: Event) -> Result<(), TransactionEventError> {
        let process = event.process;
        let history = &mut self.tables.history;
        let invoked = self.open.remove(&process).map(Invocation::into_event);
        if process == Process::Nemesis {
            history.nemesis.push(event);
            return Ok(());
        }
        // A read may be invoked without its keys. Then only its completion shows that it is a transaction.
        let may_be_one = event.kind == EventType::Invoke && event.value.is_null();
        if !process.is_client()
            || !may_be_one
                && !invoked.as_ref().is_some_and(|(open, _)| Self::takes(open))
                && !Self::takes(&event)
        {
            history.ignored += 1 + u64::from(invoked.is_some());
            history.note_ignored(&event);
            return Ok(());
        }
        match (event.kind, invoked) {
            (EventType::Invoke, Some(_)) => Err(TransactionEventError::AlreadyOpen(process)),
            (EventType::Invoke, None) => self.invoke(event, None),
            (_, None) if history.has_invocations => Err(TransactionEventError::NothingOpen(process)),
            (_, None) => self.complete(&event, &event, 0),
            (_, Some((invocation, after))) => self.pair(invocation, event, after),
        }
    }

    /// Adds the next event, using the given micro-operations in place of its null value. This is a faster
    /// alternative to [`push`](Self::push).
    ///
    /// # Errors
    /// Fails if the event is inconsistent with earlier events.
    pub fn push_micro_ops(&mut self, event: Event, ops: MicroOps) -> Result<(), TransactionEventError> {
        let is_plain = event.process.is_client() && event.key.is_none();
        let is_asked =
            |open: &Invocation| open.ops.as_ref().is_some_and(|asked| matches_invocation(asked, &ops));
        let outcome = match (event.kind, self.open.get(&event.process)) {
            (EventType::Invoke, None) if is_plain => return self.invoke(event, Some(ops)),
            (EventType::Invoke, _) => None,
            (_, None) if is_plain && !self.tables.history.has_invocations => {
                Some(self.begin_with(&event, &event, 0)?)
            }
            (_, Some(open)) if is_asked(open) => {
                let open = self.open.remove(&event.process);
                open.map(|open| self.begin_with(&open.event, &event, open.after)).transpose()?
            }
            _ => None,
        };
        let Some(outcome) = outcome else { return self.push(with_value(event, Some(&ops))) };
        self.add_integers(outcome, ops.iter());
        Ok(())
    }

    /// Adds the next transaction from a format that has no events.
    ///
    /// # Errors
    /// Fails if there are too many transactions.
    pub fn push_session(&mut self, txn: &SessionTxn) -> Result<(), TransactionEventError> {
        let outcome = if txn.is_committed { Outcome::Ok } else { Outcome::Fail };
        self.begin(Process::Client(txn.session), outcome)?;
        self.tables.prefetch(txn.ops.iter().map(|op| (op.key, op.value.unwrap_or(0))));
        let ops = txn.ops.iter().map(|op| MicroOp {
            verb: if op.is_write { MicroOpKind::Write } else { MicroOpKind::Read },
            key: op.key,
            operand: op.value.map_or(MicroOpValue::Nil, MicroOpValue::Integer),
        });
        self.add_integers(outcome, ops);
        Ok(())
    }

    fn add_integers<'a>(&mut self, outcome: Outcome, ops: impl Iterator<Item = MicroOp<'a>>) {
        for op in ops.filter(|op| op.verb != MicroOpKind::Read || outcome == Outcome::Ok) {
            self.tables.add_integers(op);
        }
        self.tables.history.ops.close();
    }

    fn invoke(&mut self, event: Event, ops: Option<MicroOps>) -> Result<(), TransactionEventError> {
        let history = &mut self.tables.history;
        let (time, earlier) = self.last_completion;
        if history.count() > 0 && !history.has_invocations {
            return Err(TransactionEventError::MixedInvocations);
        }
        for op in event.value.as_array().into_iter().flatten() {
            if let (Verb::Unknown, name, _) = micro_op(op)? {
                history.unknown_steps.note(name);
            }
        }
        history.has_invocations = true;
        let is_tie = history.assumptions.ties_are_concurrent && time == event.time;
        let after = if is_tie { earlier } else { history.count() };
        self.open.insert(event.process, Invocation { event, ops, after });
        Ok(())
    }

    fn pair(
        &mut self,
        mut invocation: Event,
        mut completion: Event,
        after: Id,
    ) -> Result<(), TransactionEventError> {
        if completion.kind == EventType::Ok {
            compare(&invocation.value, &completion.value)?;
        } else if let Some(asked) = invocation.value.as_array_mut().filter(|asked| !asked.is_empty()) {
            let is_commit = |op: &&Value| matches!(micro_op(op), Ok((Verb::Commit, ..)));
            asked.extend(completion.value.as_array().and_then(|ops| ops.last()).filter(is_commit).cloned());
            completion.value = invocation.value.take();
        }
        self.complete(&invocation, &completion, after)
    }

    fn begin(&mut self, name: Process, outcome: Outcome) -> Result<&mut Txn, TransactionEventError> {
        let history = &mut self.tables.history;
        let id = history.count();
        if history.ops.items() + history.txns.len() > MAX_OPERATIONS {
            return Err(TransactionEventError::TooLarge);
        }
        let (process, last) = self.processes.entry(name).or_insert_with(|| {
            history.processes.push(name);
            (history.processes.len() as Id - 1, NONE)
        });
        let previous = if outcome == Outcome::Ok { std::mem::replace(last, id) } else { *last };
        push(
            &mut history.txns,
            Txn {
                outcome,
                process: *process,
                node: 0,
                previous,
                after: 0,
                events: [id; 2],
                times: [id.into(); 2],
            },
        );
        Ok(&mut history.txns[id as usize])
    }

    /// Adds the transaction of these events, still without its micro-operations.
    fn begin_with(
        &mut self,
        invocation: &Event,
        completion: &Event,
        after: Id,
    ) -> Result<Outcome, TransactionEventError> {
        let outcome = match completion.kind {
            EventType::Ok => Outcome::Ok,
            EventType::Fail => Outcome::Fail,
            EventType::Info | EventType::Invoke => Outcome::Info,
        };
        if completion.time != self.last_completion.0 {
            self.last_completion = (completion.time, self.tables.history.count());
        }
        let nodes = &mut self.tables.history.nodes;
        if nodes.len() < 256 && !nodes.contains(&completion.node) {
            nodes.push(completion.node.clone());
        }
        let node = nodes.iter().position(|node| *node == completion.node).unwrap_or(0) as u16;
        let txn = self.begin(completion.process, outcome)?;
        *txn = Txn {
            node,
            after,
            events: [invocation.index as u32, completion.index as u32],
            times: [invocation.time, completion.time],
            ..*txn
        };
        Ok(outcome)
    }

    fn complete(
        &mut self,
        invocation: &Event,
        completion: &Event,
        after: Id,
    ) -> Result<(), TransactionEventError> {
        let is_init = is_init(invocation) || is_init(completion);
        if completion.kind == EventType::Ok && !completion.value.is_array() && !is_init {
            let found = text::value(&completion.value);
            return Err(TransactionEventError::Malformed(format!(
                "expected a list of micro-operations, found {found}"
            )));
        }
        let outcome = self.begin_with(invocation, completion, after)?;
        let object = invocation.key.as_ref();
        self.tables.history.has_objects |= object.is_some();
        if is_init {
            self.rows.init(&mut self.tables.history, object, [&invocation.value, &completion.value]);
        } else {
            let ops = completion.value.as_array().into_iter().flatten();
            for op in ops {
                self.add(op, outcome, object)?;
            }
        }
        self.tables.history.ops.close();
        Ok(())
    }

    fn add(
        &mut self,
        op: &Value,
        outcome: Outcome,
        object: Option<&Value>,
    ) -> Result<(), TransactionEventError> {
        let history = &mut self.tables.history;
        match (micro_op(op)?, object) {
            ((verb, ..), _) if verb.is_read() && outcome != Outcome::Ok => {}
            ((Verb::Unknown, name, _), _) => history.unknown_steps.note(name),
            ((Verb::Query, predicate, result), _) => self.rows.query(history, object, predicate, result)?,
            ((Verb::Commit, timestamp, _), _) => {
                history.commits.resize(history.txns.len(), None);
                history.commits[history.txns.len() - 1] = Some(Timestamp::new(timestamp)?);
            }
            ((verb, key, value), None) => self.tables.add(verb, key, value),
            // Independent tests have the same keys in each of their objects.
            ((verb, key, value), Some(object)) => {
                self.tables.add(verb, &serde_json::json!([object, key]), value)
            }
        }
        Ok(())
    }

    /// Returns the finished history. Transactions that are still open are indeterminate.
    pub fn finish(mut self) -> TransactionHistory {
        let mut open: Vec<_> =
            std::mem::take(&mut self.open).into_values().map(Invocation::into_event).collect();
        open.sort_by_key(|(invocation, _)| invocation.index);
        for (invocation, after) in open {
            // Only a commit timestamp can be malformed, since the rest was checked when it was invoked.
            if self.complete(&invocation, &invocation, after).is_err() {
                let history = &mut self.tables.history;
                history.unknown_steps.note(&"commit".into());
                for _ in history.ops.count()..history.count() {
                    _ = history.ops.close();
                }
            }
        }
        self.rows.finish(self.tables)
    }
}

fn is_init(event: &Event) -> bool {
    event.value.is_object() && event.f == INIT
}
