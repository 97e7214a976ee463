//! A transaction history stored as numeric tables. A list read uses no more space than a register read.

mod absence;
mod atoms;
mod builder;
mod doubts;
mod error;
mod flaw;
mod index;
mod predicate;
mod rows;
mod steps;
mod tables;
mod ties;
mod timestamp;

use atoms::{Atom, Atoms, short};
pub(crate) use builder::INIT;
pub use builder::TransactionHistoryBuilder;
pub use error::TransactionEventError;
pub(crate) use flaw::Flaw;
use flaw::UnknownSteps;
use ordalia_history::{Event, EventNumbering, Name, Outcome, Process, Value};
pub(crate) use predicate::{Predicate, Query, Step};
use serde_json::json;
pub use ties::COARSE_CLOCK_OPERATIONS;
pub(crate) use timestamp::Timestamp;

use crate::transactions::groups::Groups;
use crate::transactions::{Id, NONE};

/// A history of transactions in completion order, created by a [`TransactionHistoryBuilder`].
#[derive(Clone)]
pub struct TransactionHistory {
    pub(crate) txns: Vec<Txn>,
    pub(crate) ops: Groups<Op>,
    pub(crate) keys: Vec<Key>,
    /// Whether each key holds a list or a register; `None` while only nil was read. This and `writers` are needed for each
    /// operation, so they have small tables of their own.
    are_lists: Vec<Option<bool>>,
    has_flaws: bool,
    pub(crate) versions: Vec<Version>,
    /// The transaction that wrote each version, or `NONE`.
    writers: Vec<Id>,
    /// The lists that are no prefix of the longest one of their key.
    pub(crate) forks: Groups<Id>,
    /// The predicate reads, in the order of their transactions.
    pub(crate) queries: Vec<Query>,
    /// Whether rows are created by `init`, deleted, or read by predicates. Only then `installable` is filled.
    pub(crate) has_rows: bool,
    /// For each key, its initial version and the final writes of transactions that have not failed.
    installable: Groups<Id>,
    has_deletes: bool,
    /// Whether some operation is [`Access::Open`].
    pub(crate) has_open_reads: bool,
    /// Whether some predicate reads lack their absent rows, because there were too many.
    is_inference_cut: bool,
    /// Whether each key is a pair of the object of an independent test and a key within it.
    has_objects: bool,
    /// The commit timestamps of the transactions, up to the last one that has any.
    pub(crate) commits: Vec<Option<Timestamp>>,
    unknown_steps: UnknownSteps,
    pub(crate) processes: Vec<Process>,
    pub(crate) nodes: Vec<Option<Name>>,
    pub(crate) nemesis: Vec<Event>,
    atoms: Atoms,
    /// Whether the history has invocations. Without them, nothing is known about real time.
    pub has_invocations: bool,
    /// Whether the processes are real sessions. If they are synthetic, nothing is known about sessions.
    pub has_sessions: bool,
    /// The number of events that belong neither to a transaction nor to the nemesis.
    pub ignored: u64,
    /// The name of the first ignored operation that has read data.
    ignored_read: Option<Name>,
    /// The name of the first ignored operation that may have written data.
    ignored_write: Option<Name>,
    /// The numbering used to name transactions.
    pub numbering: EventNumbering,
    pub(crate) assumptions: HistoryAssumptions,
}

/// Assumptions about a history that cannot be inferred from its events.
#[derive(Clone, Debug, Default)]
pub struct HistoryAssumptions {
    /// The initial value of each register. If it is not null, a read of null means that the key was absent.
    pub initial: Value,
    /// Whether transactions from different processes are concurrent when one is invoked at exactly the time
    /// the other completes. If false, event order breaks the tie.
    pub ties_are_concurrent: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Txn {
    pub outcome: Outcome,
    pub process: Id,
    pub node: u16,
    /// The last earlier transaction of the same process that was ok.
    pub previous: Id,
    /// All transactions with a lower number than `after` had completed when this transaction was invoked.
    pub after: Id,
    /// The indices and times of its invocation and its completion. Both are the same if one is missing.
    pub events: [u32; 2],
    pub times: [u64; 2],
}

/// A micro-operation. Only transactions that are ok keep their reads.
#[derive(Clone, Copy, Default)]
pub(crate) struct Op {
    /// The version that the operation wrote or read; for a list, the last element.
    pub version: Id,
    pub key: Id,
    pub kind: Access,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Access {
    #[default]
    Write,
    Read,
    /// A read of so many elements of the longest list.
    Prefix(u32),
    Fork(Id),
    /// A row that this query has returned.
    Row(Id),
    /// A row that this query has left out, with the only version that explains that.
    Absent(Id),
    /// A row that this query has left out, or with `NONE` a read of nil, which several versions explain.
    Open(Id),
}

impl Access {
    /// The read of a row that a query, or with `NONE` a read of its key, did not find.
    pub fn for_absent_row(query: Id) -> Self {
        if query == NONE { Self::Read } else { Self::Absent(query) }
    }

    /// The predicate read that the operation is a part of.
    pub fn query(self) -> Option<Id> {
        match self {
            Self::Row(query) | Self::Absent(query) | Self::Open(query) if query != NONE => Some(query),
            _ => None,
        }
    }
}

#[derive(Clone)]
pub(crate) struct Key {
    name: Atom,
    pub initial: Id,
    /// The value that `init` has given to the initial version; nil if there is none.
    first_value: Atom,
    /// The longest list that was read, and its reader.
    pub longest: Vec<Id>,
    pub witness: Id,
    /// Why the key cannot be judged; `None` if it can.
    pub flaw: Option<Flaw>,
}

/// A value of a register, an element of a list, or the initial state of a key.
#[derive(Clone, Copy)]
pub(crate) struct Version {
    value: Atom,
    pub key: Id,
}

impl TransactionHistory {
    fn empty() -> Self {
        Self {
            txns: Vec::new(),
            ops: Groups::new(),
            keys: Vec::new(),
            are_lists: Vec::new(),
            has_flaws: false,
            versions: Vec::new(),
            writers: Vec::new(),
            forks: Groups::new(),
            queries: Vec::new(),
            has_rows: false,
            installable: Groups::new(),
            has_deletes: false,
            has_open_reads: false,
            is_inference_cut: false,
            has_objects: false,
            commits: Vec::new(),
            unknown_steps: UnknownSteps::default(),
            processes: Vec::new(),
            nodes: vec![None],
            nemesis: Vec::new(),
            atoms: Atoms::default(),
            has_invocations: false,
            has_sessions: true,
            ignored: 0,
            ignored_read: None,
            ignored_write: None,
            numbering: EventNumbering::default(),
            assumptions: HistoryAssumptions::default(),
        }
    }

    /// Returns the number of transactions.
    pub fn count(&self) -> u32 {
        self.txns.len() as u32
    }

    /// Returns the model name: `list-append` if the history contains a list, and `rw-register` otherwise.
    pub fn model(&self) -> &'static str {
        if self.has_lists() { "list-append" } else { "rw-register" }
    }

    /// Returns whether any key is used as a register.
    pub fn has_registers(&self) -> bool {
        self.are_lists.contains(&Some(false))
    }

    /// Returns the number of successful write transactions without a commit timestamp, or `None` if no
    /// transaction has a timestamp.
    pub fn writers_without_timestamp(&self) -> Option<usize> {
        let lacks_one = |txn: &Id| {
            self.txn(*txn).outcome == Outcome::Ok
                && self.commit(*txn).is_none()
                && self.ops.get(*txn).iter().any(|op| op.kind == Access::Write)
        };
        (!self.commits.is_empty()).then(|| (0..self.count()).filter(lacks_one).count())
    }

    pub(crate) fn commit(&self, txn: Id) -> Option<Timestamp> {
        *self.commits.get(txn as usize)?
    }

    pub(crate) fn txn(&self, txn: Id) -> &Txn {
        &self.txns[txn as usize]
    }

    pub(crate) fn key(&self, key: Id) -> &Key {
        &self.keys[key as usize]
    }

    pub(crate) fn is_list(&self, key: Id) -> bool {
        self.are_lists[key as usize] == Some(true)
    }

    pub(crate) fn has_lists(&self) -> bool {
        self.are_lists.contains(&Some(true))
    }

    /// Whether a key has no flaw.
    pub(crate) fn is_judged(&self, key: Id) -> bool {
        !self.has_flaws || self.key(key).flaw.is_none()
    }

    pub(crate) fn key_of(&self, version: Id) -> Id {
        self.versions[version as usize].key
    }

    pub(crate) fn writer(&self, version: Id) -> Id {
        self.writers[version as usize]
    }

    pub(crate) fn is_initial(&self, version: Id) -> bool {
        self.versions[version as usize].value == Atom::NIL
    }

    pub(crate) fn outcome_of(&self, version: Id) -> Option<Outcome> {
        Some(self.writer(version)).filter(|writer| *writer != NONE).map(|writer| self.txn(writer).outcome)
    }

    /// All versions that a read has seen.
    pub(crate) fn seen<'a>(&'a self, op: &'a Op) -> &'a [Id] {
        match op.kind {
            Access::Prefix(length) => &self.key(op.key).longest[..length as usize],
            Access::Fork(fork) => self.forks.get(fork),
            Access::Write | Access::Open(_) => &[],
            _ if self.is_initial(op.version) => &[],
            Access::Read | Access::Row(_) | Access::Absent(_) => std::slice::from_ref(&op.version),
        }
    }

    pub(crate) fn value(&self, version: Id) -> Value {
        match self.versions[version as usize] {
            Version { value: Atom::NIL, key, .. } if !self.is_list(key) => {
                self.first_value(key).unwrap_or_else(|| self.assumptions.initial.clone())
            }
            Version { value, .. } => self.atoms.value(value),
        }
    }

    /// The value that `init` has given to a key.
    pub(crate) fn first_value(&self, key: Id) -> Option<Value> {
        Some(self.key(key).first_value)
            .filter(|value| *value != Atom::NIL)
            .map(|value| self.atoms.value(value))
    }

    pub(crate) fn is_deletion(&self, version: Id) -> bool {
        self.versions[version as usize].value == Atom::DEAD
    }

    pub(crate) fn key_value(&self, key: Id) -> Value {
        self.atoms.value(self.key(key).name)
    }

    /// The object of a key, if predicate reads need it, and the name of the key within that object.
    pub(crate) fn scoped(&self, key: Id) -> (Option<Value>, Value) {
        match self.key_value(key) {
            Value::Array(mut parts) if self.has_objects && self.has_predicates() && parts.len() == 2 => {
                (Some(parts.remove(0)), parts.remove(0))
            }
            name => (None, name),
        }
    }

    /// A micro-operation on one key, as in a file. A read has these versions, or no result yet.
    pub(crate) fn micro_op(&self, op: Op, seen: Option<&[Id]>) -> Value {
        let key = self.scoped(op.key).1;
        let is_list = self.is_list(op.key);
        match (op.kind, seen) {
            (Access::Write, _) if self.is_deletion(op.version) => json!(["delete", key]),
            (Access::Write, _) => json!([if is_list { "append" } else { "w" }, key, self.value(op.version)]),
            (Access::Open(_), _) | (_, None) => json!(["r", key, null]),
            (_, Some(seen)) if is_list => {
                json!(["r", key, seen.iter().map(|version| self.value(*version)).collect::<Value>()])
            }
            (_, Some(_)) => json!(["r", key, self.value(op.version)]),
        }
    }

    /// `T17`: as in Elle, by the number of its completion.
    pub(crate) fn name(&self, txn: Id) -> String {
        format!("T{}", self.numbering.number(self.txn(txn).events[1].into()))
    }

    pub(crate) fn key_name(&self, key: Id) -> String {
        short(&self.key_value(key))
    }

    pub(crate) fn text(&self, version: Id) -> String {
        short(&self.value(version))
    }

    /// What a read has returned. Of a long list, the end.
    pub(crate) fn result(&self, op: &Op) -> String {
        match op.kind {
            Access::Open(_) => short(&Value::Null),
            kind if kind != Access::Write && self.is_list(op.key) => self.list_text(self.seen(op)),
            _ => self.text(op.version),
        }
    }

    /// A read as the beginning of a sentence.
    pub(crate) fn describe_read(&self, txn: Id, op: &Op) -> String {
        let name = self.name(txn);
        let key = self.key_name(op.key);
        match op.kind {
            Access::Absent(query) => format!("{name} read {} without key {key}", self.predicate(query)),
            _ => format!("{name} read {} from key {key}", self.result(op)),
        }
    }

    pub(crate) fn list_text(&self, list: &[Id]) -> String {
        let hidden = list.len().saturating_sub(5);
        let shown: Vec<String> = list[hidden..].iter().map(|version| self.text(*version)).collect();
        format!("[{}{}]", if hidden > 0 { "… " } else { "" }, shown.join(" "))
    }
}
