//! A history of transactions as tables of numbers. A read of a list takes as little room as that of a register.

mod atoms;
mod builder;

use ordalia_history::{Event, Name, Outcome, Process, Value};
use serde_json::json;

use crate::groups::Groups;
use crate::{Id, NONE};
use atoms::{Atom, Atoms};
pub use builder::Builder;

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
    /// Without invocations, nothing is known about real time.
    pub has_invocations: bool,
    /// The number of operations that are not transactions.
    pub ignored: u64,
}

#[derive(Clone, Copy)]
pub(crate) struct Txn {
    pub outcome: Outcome,
    pub process: Id,
    pub node: u16,
    /// The last transaction of its process that was ok.
    pub previous: Id,
    /// All transactions below this one had completed when it was invoked.
    pub after: Id,
    /// The indices and times of its invocation and its completion. Both are the same if one is missing.
    pub events: [u32; 2],
    pub times: [u64; 2],
}

/// A micro-operation. Only transactions that are ok keep their reads.
#[derive(Clone, Copy, Default)]
pub(crate) struct Op {
    /// What it wrote or read; of a list, the last element.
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
    /// `None` while only nil was read.
    pub is_list: Option<bool>,
    /// The longest list that was read, and its reader.
    pub longest: Vec<Id>,
    pub witness: Id,
    /// Why it cannot be judged.
    pub flaw: Option<Box<str>>,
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

    /// `list-append` if it has a list, or else `rw-register`.
    pub fn model(&self) -> &'static str {
        if self.keys.iter().any(|key| key.is_list == Some(true)) { "list-append" } else { "rw-register" }
    }

    /// Why some keys cannot be judged.
    pub fn flaws(&self) -> impl Iterator<Item = String> {
        (0..).zip(&self.keys).filter_map(|(id, key)| {
            key.flaw.as_ref().map(|flaw| format!("key {} is not judged: {flaw}", self.key_name(id)))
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
        self.atoms.value(self.versions[version as usize].value)
    }

    /// A micro-operation as in a file, with these versions if it is a read.
    pub(crate) fn micro_op(&self, op: Op, seen: &[Id]) -> Value {
        let (key, is_list) = (self.atoms.value(self.key(op.key).name), self.is_list(op.key));
        match op.kind {
            Access::Write => json!([if is_list { "append" } else { "w" }, key, self.value(op.version)]),
            _ if is_list => {
                json!(["r", key, seen.iter().map(|version| self.value(*version)).collect::<Value>()])
            }
            _ => json!(["r", key, seen.last().map(|version| self.value(*version))]),
        }
    }

    /// `T17`: as in Elle, by the index of its completion.
    pub(crate) fn name(&self, txn: Id) -> String {
        format!("T{}", self.txn(txn).events[1])
    }

    pub(crate) fn key_name(&self, key: Id) -> String {
        self.atoms.text(self.key(key).name)
    }

    pub(crate) fn text(&self, version: Id) -> String {
        self.atoms.text(self.versions[version as usize].value)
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
