//! Takes the events of a history one at a time, and keeps none of them.

use foldhash::HashMap;
use ordalia_history::sessions::SessionTxn;
use ordalia_history::verdict::text;
use ordalia_history::{Event, EventType, Numbering, Outcome, Process, Value};

use super::steps::{Verb, compare, micro_op};
use super::{Access, Assumptions, Atom, Atoms, Flaw, Key, Op, Transactions, Txn, Version};
use crate::transactions::groups::Groups;
use crate::transactions::{Id, NONE};

/// The graph has three bits less than an [`Id`] for its vertices, and several vertices for each transaction.
const MOST_OPERATIONS: usize = 1 << 27;

/// Why a [`Builder`] refuses an event or a transaction.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EventError {
    /// This process invokes a transaction before its last one has completed.
    #[error("process {0} invokes a transaction while its last one is still open")]
    AlreadyOpen(Process),
    /// This process completes a transaction that it has not invoked.
    #[error("process {0} completes a transaction that it has not invoked")]
    NothingOpen(Process),
    /// The event is an invocation, but earlier transactions had only completions.
    #[error("expected invocations of all transactions or of none, but an earlier one has none")]
    MixedInvocations,
    /// The micro-operations are malformed, or differ from those of the invocation. The text says what was expected.
    #[error("{0}")]
    Malformed(String),
    /// The history is too large for the checker.
    #[error("expected at most {MOST_OPERATIONS} transactions and micro-operations")]
    TooLarge,
}

/// Builds [`Transactions`] from events, one at a time.
pub struct Builder {
    history: Transactions,
    keys: HashMap<Atom, Id>,
    versions: HashMap<(Id, Atom), Id>,
    /// The number of each process, and its last transaction that was ok.
    processes: HashMap<Process, (Id, Id)>,
    /// The invocation of each process, and the number of transactions before it.
    open: HashMap<Process, (Event, Id)>,
    /// The time of the last completion, and the number of transactions that completed before that time.
    last_completion: (u64, Id),
}

impl Default for Builder {
    fn default() -> Self {
        let history = Transactions {
            txns: Vec::new(),
            ops: Groups::new(),
            keys: Vec::new(),
            versions: Vec::new(),
            forks: Groups::new(),
            processes: Vec::new(),
            nodes: vec![None],
            nemesis: Vec::new(),
            atoms: Atoms::default(),
            has_invocations: false,
            has_sessions: true,
            ignored: 0,
            numbering: Numbering::default(),
            assumptions: Assumptions::default(),
        };
        Self {
            history,
            last_completion: (0, 0),
            keys: HashMap::default(),
            versions: HashMap::default(),
            processes: HashMap::default(),
            open: HashMap::default(),
        }
    }
}

impl Builder {
    /// A builder that reads the events with these assumptions.
    pub fn assuming(assumptions: Assumptions) -> Self {
        let mut builder = Self::default();
        builder.history.assumptions = assumptions;
        builder
    }

    /// Whether an event is one of a transaction: by its name, or because its value begins with a micro-operation.
    pub fn takes(event: &Event) -> bool {
        event.f == "txn" || event.value.get(0).is_some_and(|op| micro_op(op).is_ok())
    }

    /// Builds the transactions of these events.
    ///
    /// # Errors
    /// Fails with the index of the first event that [`push`](Self::push) refuses, and the reason.
    pub fn of(events: &[Event]) -> Result<Transactions, (u64, EventError)> {
        Self::default().finish_with(events)
    }

    /// Adds these events, and returns the finished history.
    ///
    /// # Errors
    /// Fails with the index of the first event that [`push`](Self::push) refuses, and the reason.
    pub fn finish_with(mut self, events: &[Event]) -> Result<Transactions, (u64, EventError)> {
        events.iter().try_for_each(|event| self.push(event.clone()).map_err(|why| (event.index, why)))?;
        Ok(self.finish())
    }

    /// About the memory that the history and its graph will take.
    pub fn bytes(&self) -> u64 {
        let Transactions { txns, ops, keys, versions, forks, nemesis, atoms, .. } = &self.history;
        let tables =
            130 * txns.len() + 40 * ops.items() + 120 * keys.len() + 50 * versions.len() + 4 * forks.items();
        (tables + atoms.bytes + 1000 * (nemesis.len() + self.open.len())) as u64
    }

    /// Takes the next event.
    ///
    /// # Errors
    /// Fails if the event is malformed, or does not follow from the events before it.
    pub fn push(&mut self, mut event: Event) -> Result<(), EventError> {
        let (process, count) = (event.process, self.history.count());
        let invoked = self.open.remove(&process);
        if process == Process::Nemesis {
            self.history.nemesis.push(event);
            return Ok(());
        }
        // A read may be invoked without its keys. Then only its completion shows that it is a transaction.
        let may_be_one = event.kind == EventType::Invoke && event.value.is_null();
        if !process.is_client()
            || !may_be_one
                && !invoked.as_ref().is_some_and(|(open, _)| Self::takes(open))
                && !Self::takes(&event)
        {
            self.history.ignored += 1 + u64::from(invoked.is_some());
            return Ok(());
        }
        match (event.kind, invoked) {
            (EventType::Invoke, Some(_)) => Err(EventError::AlreadyOpen(process)),
            (EventType::Invoke, None) if count > 0 && !self.history.has_invocations => {
                Err(EventError::MixedInvocations)
            }
            (EventType::Invoke, None) => {
                event.value.as_array().into_iter().flatten().try_for_each(|op| micro_op(op).map(drop))?;
                self.history.has_invocations = true;
                let (time, earlier) = self.last_completion;
                let is_tie = self.history.assumptions.ties_are_concurrent && time == event.time;
                self.open.insert(process, (event, if is_tie { earlier } else { count }));
                Ok(())
            }
            (_, None) if self.history.has_invocations => Err(EventError::NothingOpen(process)),
            (_, None) => self.complete(&event, &event, 0),
            (kind, Some((mut invocation, after))) => {
                if kind == EventType::Ok {
                    compare(&invocation.value, &event.value)?;
                } else if invocation.value.get(0).is_some() {
                    event.value = invocation.value.take();
                }
                if event.time != self.last_completion.0 {
                    self.last_completion = (event.time, count);
                }
                self.complete(&invocation, &event, after)
            }
        }
    }

    /// Takes the next transaction of a format without events.
    ///
    /// # Errors
    /// Fails if there are too many transactions.
    pub fn push_session(&mut self, txn: &SessionTxn) -> Result<(), EventError> {
        let outcome = if txn.is_committed { Outcome::Ok } else { Outcome::Fail };
        self.begin(Process::Client(txn.session), outcome)?;
        for op in txn.ops.iter().filter(|op| op.is_write || txn.is_committed) {
            self.add(if op.is_write { Verb::Write } else { Verb::Read }, &op.key.into(), &op.value.into());
        }
        self.history.ops.close();
        Ok(())
    }

    fn begin(&mut self, name: Process, outcome: Outcome) -> Result<&mut Txn, EventError> {
        let (id, history) = (self.history.count(), &mut self.history);
        if history.ops.items() + history.txns.len() > MOST_OPERATIONS {
            return Err(EventError::TooLarge);
        }
        let (process, last) = self.processes.entry(name).or_insert_with(|| {
            history.processes.push(name);
            (history.processes.len() as Id - 1, NONE)
        });
        let previous = if outcome == Outcome::Ok { std::mem::replace(last, id) } else { *last };
        history.txns.push(Txn {
            outcome,
            process: *process,
            node: 0,
            previous,
            after: 0,
            events: [id; 2],
            times: [id.into(); 2],
        });
        Ok(&mut history.txns[id as usize])
    }

    fn complete(&mut self, invocation: &Event, completion: &Event, after: Id) -> Result<(), EventError> {
        let outcome = match completion.kind {
            EventType::Ok if completion.value.is_array() => Outcome::Ok,
            EventType::Ok => {
                let found = text::value(&completion.value);
                return Err(EventError::Malformed(format!(
                    "expected a list of micro-operations, found {found}"
                )));
            }
            EventType::Fail => Outcome::Fail,
            EventType::Info | EventType::Invoke => Outcome::Info,
        };
        let nodes = &mut self.history.nodes;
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
        for op in completion.value.as_array().into_iter().flatten() {
            match (micro_op(op)?, &invocation.key) {
                ((Verb::Read, ..), _) if outcome != Outcome::Ok => {}
                ((verb, key, value), None) => self.add(verb, key, value),
                // Independent tests have the same keys in each of their objects.
                ((verb, key, value), Some(object)) => {
                    self.add(verb, &serde_json::json!([object, key]), value)
                }
            }
        }
        self.history.ops.close();
        Ok(())
    }

    fn add(&mut self, verb: Verb, key: &Value, value: &Value) {
        let key = self.key(key);
        let is_initial = verb != Verb::Append && *value == self.history.assumptions.initial;
        let list = value
            .as_array()
            .filter(|_| verb == Verb::Read && !is_initial && self.history.key(key).is_list != Some(false));
        let is_list = verb == Verb::Append || list.is_some();
        if !value.is_null()
            && !is_initial
            && *self.history.keys[key as usize].is_list.get_or_insert(is_list) != is_list
        {
            self.flaw(key, Flaw::ListAndRegister);
        }
        let op = match list {
            Some(elements) => self.read_list(key, elements),
            None => {
                let atom = match value {
                    _ if is_initial => Atom::NIL,
                    Value::Null if verb != Verb::Append => Atom::MISSING,
                    _ => self.history.atoms.of(value),
                };
                let version = self.version(key, atom);
                if verb == Verb::Read {
                    Op { version, key, kind: Access::Read }
                } else {
                    self.write(key, version)
                }
            }
        };
        self.history.ops.push(op);
    }

    fn write(&mut self, key: Id, version: Id) -> Op {
        let txn = self.history.count() - 1;
        let history = &mut self.history;
        match history.outcome_of(version) {
            _ if history.is_initial(version) => self.flaw(key, Flaw::InitialAgain),
            // A client may try again after a failure.
            None | Some(Outcome::Fail) => history.versions[version as usize].writer = txn,
            Some(_) if history.txn(txn).outcome == Outcome::Fail => {}
            Some(_) => {
                let writers = [history.writer(version), txn];
                self.flaw(key, Flaw::Twice { version, writers });
            }
        }
        Op { version, key, kind: Access::Write }
    }

    fn read_list(&mut self, key: Id, elements: &[Value]) -> Op {
        let Transactions { keys, versions, atoms, .. } = &mut self.history;
        let known = &keys[key as usize].longest;
        let agrees = known
            .iter()
            .zip(elements)
            .all(|(version, element)| versions[*version as usize].value == atoms.of(element));
        let new = elements.iter().skip(if agrees { known.len() } else { 0 });
        let new: Vec<Id> = new
            .map(|element| {
                let atom = self.history.atoms.of(element);
                self.version(key, atom)
            })
            .collect();
        let (txn, Transactions { keys, forks, .. }) = (self.history.count() - 1, &mut self.history);
        let Key { longest, witness, initial, .. } = &mut keys[key as usize];
        if !agrees {
            new.iter().for_each(|version| forks.push(*version));
            return Op {
                version: *forks.close().last().unwrap_or(initial),
                key,
                kind: Access::Fork(forks.count() - 1),
            };
        }
        if !new.is_empty() {
            longest.extend(new);
            *witness = txn;
        }
        Op {
            version: *longest[..elements.len()].last().unwrap_or(initial),
            key,
            kind: Access::Prefix(elements.len() as u32),
        }
    }

    fn key(&mut self, name: &Value) -> Id {
        let Transactions { keys, versions, atoms, .. } = &mut self.history;
        let name = atoms.of(name);
        *self.keys.entry(name).or_insert_with(|| {
            let key = keys.len() as Id;
            keys.push(Key {
                name,
                initial: versions.len() as Id,
                is_list: None,
                longest: Vec::new(),
                witness: NONE,
                flaw: None,
            });
            versions.push(Version { value: Atom::NIL, key, writer: NONE });
            key
        })
    }

    fn version(&mut self, key: Id, value: Atom) -> Id {
        let Transactions { keys, versions, .. } = &mut self.history;
        match value {
            Atom::NIL => keys[key as usize].initial,
            value => *self.versions.entry((key, value)).or_insert_with(|| {
                versions.push(Version { value, key, writer: NONE });
                versions.len() as Id - 1
            }),
        }
    }

    fn flaw(&mut self, key: Id, why: Flaw) {
        self.history.keys[key as usize].flaw.get_or_insert(why);
    }

    /// The history. The outcome of transactions that are still open is unknown.
    pub fn finish(mut self) -> Transactions {
        let mut open: Vec<_> = std::mem::take(&mut self.open).into_values().collect();
        open.sort_by_key(|(invocation, _)| invocation.index);
        for (invocation, after) in open {
            // It was checked when it was invoked.
            let _ = self.complete(&invocation, &invocation, after);
        }
        let Transactions { keys, versions, atoms, ops, assumptions, .. } = &mut self.history;
        // Only now it is known which keys are lists. There nil is the empty list, whatever registers hold at first.
        for op in
            ops.items_mut().iter_mut().filter(|op| !assumptions.initial.is_null() && op.kind == Access::Read)
        {
            let key = &keys[op.key as usize];
            if key.is_list == Some(true) && versions[op.version as usize].value == Atom::MISSING {
                op.version = key.initial;
            }
        }
        for Version { key, value, .. } in versions.iter().filter(|version| version.writer == NONE) {
            let has_twin = atoms.twin(*value).is_some_and(|twin| self.versions.contains_key(&(*key, twin)));
            let key = &mut keys[*key as usize];
            if has_twin || atoms.twin(key.name).is_some_and(|twin| self.keys.contains_key(&twin)) {
                key.flaw.get_or_insert(Flaw::Twins);
            }
        }
        self.history
    }
}
