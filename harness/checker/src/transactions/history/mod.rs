//! A history of transactions as tables of numbers. A read of a list takes as little room as that of a register.

mod atoms;
mod builder;
mod steps;

use atoms::{Atom, Atoms};
pub use builder::{Builder, EventError};
use ordalia_history::verdict::text::{self, shorten};
use ordalia_history::{Event, Name, Numbering, Outcome, Process, Value};
use serde_json::json;

use crate::transactions::groups::Groups;
use crate::transactions::{Id, NONE};

/// A history of transactions, in the order of their completion. [`Builder`] makes it.
pub struct Transactions {
    pub(crate) txns: Vec<Txn>,
    pub(crate) ops: Groups<Op>,
    pub(crate) keys: Vec<Key>,
    pub(crate) versions: Vec<Version>,
    /// The lists that are no prefix of the longest one of their key.
    pub(crate) forks: Groups<Id>,
    pub(crate) processes: Vec<Process>,
    pub(crate) nodes: Vec<Option<Name>>,
    pub(crate) nemesis: Vec<Event>,
    atoms: Atoms,
    /// Whether the history has invocations. Without them, nothing is known about real time.
    pub has_invocations: bool,
    /// Whether the processes are real sessions. If they are made up, nothing is known about sessions.
    pub has_sessions: bool,
    /// The number of events that belong neither to a transaction nor to the nemesis.
    pub ignored: u64,
    /// The numbers by which transactions are named.
    pub numbering: Numbering,
    pub(crate) assumptions: Assumptions,
}

/// What the events of a history do not say themselves.
#[derive(Clone, Debug, Default)]
pub struct Assumptions {
    /// The value of registers before their first write. If it is not null, a read of null has found the key missing.
    pub initial: Value,
    /// Whether transactions of different processes are concurrent if one is invoked at the time at which the other completes.
    /// Otherwise the order of the events decides.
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
}

pub(crate) struct Key {
    name: Atom,
    pub initial: Id,
    /// Whether the key holds a list or a register; `None` while only nil was read.
    pub is_list: Option<bool>,
    /// The longest list that was read, and its reader.
    pub longest: Vec<Id>,
    pub witness: Id,
    /// Why the key cannot be judged; `None` if it can.
    pub flaw: Option<Flaw>,
}

/// Why a key cannot be judged.
#[derive(Clone, Copy)]
pub(crate) enum Flaw {
    ListAndRegister,
    InitialAgain,
    Twice {
        version: Id,
        writers: [Id; 2],
    },
    /// A number and its text are both there.
    Twins,
}

/// A value of a register, an element of a list, or the initial state of a key.
pub(crate) struct Version {
    value: Atom,
    pub key: Id,
    pub writer: Id,
}

impl Transactions {
    /// The number of transactions.
    pub fn count(&self) -> u32 {
        self.txns.len() as u32
    }

    /// The name of the model: `list-append` if the history has a list, or else `rw-register`.
    pub fn model(&self) -> &'static str {
        if self.keys.iter().any(|key| key.is_list == Some(true)) { "list-append" } else { "rw-register" }
    }

    /// Whether some key is used as a register.
    pub fn has_registers(&self) -> bool {
        self.keys.iter().any(|key| key.is_list == Some(false))
    }

    /// Why some keys cannot be judged.
    pub fn flaws(&self) -> impl Iterator<Item = String> {
        let why = |flaw| match flaw {
            Flaw::ListAndRegister => "it is used as a list and as a register".to_owned(),
            Flaw::InitialAgain => "its initial value is written again".to_owned(),
            Flaw::Twice { version, writers } => {
                let [first, second] = writers.map(|txn| self.name(txn));
                format!("{} is written twice, by {first} and {second}", text::value(&self.value(version)))
            }
            Flaw::Twins => "a number is also there as a text; --coerce takes them for equal".to_owned(),
        };
        (0..).zip(&self.keys).filter_map(move |(id, key)| {
            Some(format!("key {} is not judged: {}", self.key_name(id), why(key.flaw?)))
        })
    }

    pub(crate) fn txn(&self, txn: Id) -> &Txn {
        &self.txns[txn as usize]
    }

    pub(crate) fn key(&self, key: Id) -> &Key {
        &self.keys[key as usize]
    }

    pub(crate) fn is_list(&self, key: Id) -> bool {
        self.key(key).is_list == Some(true)
    }

    pub(crate) fn key_of(&self, version: Id) -> Id {
        self.versions[version as usize].key
    }

    pub(crate) fn writer(&self, version: Id) -> Id {
        self.versions[version as usize].writer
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
            Access::Read if !self.is_initial(op.version) => std::slice::from_ref(&op.version),
            Access::Read | Access::Write => &[],
        }
    }

    pub(crate) fn value(&self, version: Id) -> Value {
        match self.versions[version as usize] {
            Version { value: Atom::NIL, key, .. } if !self.is_list(key) => self.assumptions.initial.clone(),
            Version { value, .. } => self.atoms.value(value),
        }
    }

    pub(crate) fn key_value(&self, key: Id) -> Value {
        self.atoms.value(self.key(key).name)
    }

    /// A micro-operation as in a file. A read has these versions, or no result yet.
    pub(crate) fn micro_op(&self, op: Op, seen: Option<&[Id]>) -> Value {
        let (key, is_list) = (self.key_value(op.key), self.is_list(op.key));
        match (op.kind, seen) {
            (Access::Write, _) => json!([if is_list { "append" } else { "w" }, key, self.value(op.version)]),
            (_, None) => json!(["r", key, null]),
            (_, Some(seen)) if is_list => {
                json!(["r", key, seen.iter().map(|version| self.value(*version)).collect::<Value>()])
            }
            (_, Some(_)) => json!(["r", key, self.value(op.version)]),
        }
    }

    /// `T17`: as in Elle, by the number of its completion.
    pub(crate) fn name(&self, txn: Id) -> String {
        format!("T{}", self.numbering.of(self.txn(txn).events[1].into()))
    }

    pub(crate) fn key_name(&self, key: Id) -> String {
        short(&self.key_value(key))
    }

    pub(crate) fn text(&self, version: Id) -> String {
        short(&self.value(version))
    }

    /// What a read has returned. Of a long list, the end.
    pub(crate) fn result(&self, op: &Op) -> String {
        if self.is_list(op.key) && op.kind != Access::Write {
            self.list_text(self.seen(op))
        } else {
            self.text(op.version)
        }
    }

    pub(crate) fn list_text(&self, list: &[Id]) -> String {
        let hidden = list.len().saturating_sub(5);
        let shown: Vec<String> = list[hidden..].iter().map(|version| self.text(*version)).collect();
        format!("[{}{}]", if hidden > 0 { "… " } else { "" }, shown.join(" "))
    }
}

/// A key or a value in a sentence.
fn short(value: &Value) -> String {
    shorten(&value.as_str().map_or_else(|| text::value(value), str::to_owned), 24)
}
