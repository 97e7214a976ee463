//! Gives numbers to keys and versions, and adds micro-operations to the last transaction.

use ordalia_history::{MicroOp, MicroOpValue, Outcome, Value};

use super::index::Index;
use super::steps::Verb;
use super::{Access, Atom, Flaw, Key, Op, TransactionHistory, Version};
use crate::transactions::groups::push;
use crate::transactions::{Id, NONE};

/// A history, with the indices that are needed only while it grows.
pub(super) struct Tables {
    pub history: TransactionHistory,
    /// It has only the scope 0.
    keys: Index,
    /// Each key is a scope.
    versions: Index,
}

impl Default for Tables {
    fn default() -> Self {
        Self { history: TransactionHistory::empty(), keys: Index::default(), versions: Index::default() }
    }
}

impl Tables {
    /// Adds a read, a write, an append or a delete.
    pub fn add(&mut self, verb: Verb, key: &Value, value: &Value) {
        let key = self.history.atoms.intern(key);
        let key = self.key(key);
        let TransactionHistory { assumptions, atoms, are_lists, .. } = &mut self.history;
        let is_initial = verb != Verb::Append && *value == assumptions.initial;
        let atom = match value {
            _ if verb == Verb::Delete => Atom::DEAD,
            _ if is_initial => Atom::NIL,
            Value::Null if verb != Verb::Append => Atom::MISSING,
            Value::Array(elements) if verb == Verb::Read && are_lists[key as usize] != Some(false) => {
                let elements: Vec<Atom> = elements.iter().map(|element| atoms.intern(element)).collect();
                return self.read_list(key, elements.into_iter());
            }
            _ => atoms.intern(value),
        };
        self.access(verb, key, atom);
    }

    /// Does what [`add`](Self::add) does, without looking at a [`Value`].
    pub fn add_integers(&mut self, MicroOp { verb, key: name, operand }: MicroOp<'_>) {
        let verb = Verb::from(verb);
        let key = self.history.atoms.intern_integer(name);
        let key = self.key(key);
        match operand {
            _ if !self.history.assumptions.initial.is_null() => {
                self.add(verb, &name.into(), &operand.to_value())
            }
            MicroOpValue::Nil => self.access(verb, key, Atom::NIL),
            MicroOpValue::Integer(value) => {
                let atom = self.history.atoms.intern_integer(value);
                self.access(verb, key, atom);
            }
            MicroOpValue::List(elements)
                if verb == Verb::Read && self.history.are_lists[key as usize] != Some(false) =>
            {
                self.read_list(key, elements.iter().map(|element| Atom::from_short(*element)))
            }
            MicroOpValue::List(_) => self.add(verb, &name.into(), &operand.to_value()),
        }
    }

    /// Loads the versions of these keys and values into the cache. The misses overlap here; later each would wait for the last.
    pub fn prefetch(&self, items: impl Iterator<Item = (i64, i64)>) {
        let slots = items.map(|(key, value)| self.versions.slot(self.keys.slot(0, key), value));
        std::hint::black_box(slots.fold(0, Id::wrapping_add));
    }

    fn access(&mut self, verb: Verb, key: Id, value: Atom) {
        if value != Atom::NIL && value != Atom::MISSING {
            self.use_as(key, verb == Verb::Append);
        }
        let version = self.version(key, value);
        if verb != Verb::Read {
            self.write(self.history.count() - 1, key, version);
        }
        let kind = if verb == Verb::Read { Access::Read } else { Access::Write };
        self.history.ops.push(Op { version, key, kind });
    }

    /// Notes that a key is a list, or a register.
    pub fn use_as(&mut self, key: Id, is_list: bool) {
        if *self.history.are_lists[key as usize].get_or_insert(is_list) != is_list {
            self.flaw(key, Flaw::ListAndRegister);
        }
    }

    pub fn write(&mut self, txn: Id, key: Id, version: Id) {
        let history = &mut self.history;
        match history.outcome_of(version) {
            None if history.is_initial(version) => self.flaw(key, Flaw::InitialAgain),
            // A client may try again after a failure.
            None | Some(Outcome::Fail) => history.writers[version as usize] = txn,
            Some(_) if history.txn(txn).outcome == Outcome::Fail => {}
            Some(_) => {
                let writers = [history.writer(version), txn];
                self.flaw(key, Flaw::Twice { version, writers });
            }
        }
    }

    fn read_list(&mut self, key: Id, elements: impl ExactSizeIterator<Item = Atom> + Clone) {
        self.use_as(key, true);
        let TransactionHistory { keys, versions, .. } = &mut self.history;
        let Key { longest, initial, .. } = &keys[key as usize];
        let length = elements.len();
        let known = longest.len();
        let initial = *initial;
        let is_known = |(version, element): (&Id, Atom)| versions[*version as usize].value == element;
        if !longest.iter().zip(elements.clone()).all(is_known) {
            for element in elements {
                let version = self.version(key, element);
                self.history.forks.push(version);
            }
            let TransactionHistory { forks, ops, .. } = &mut self.history;
            let version = *forks.close().last().expect("a fork has an element that differs");
            return ops.push(Op { version, key, kind: Access::Fork(forks.count() - 1) });
        }
        for element in elements.skip(known) {
            let version = self.version(key, element);
            let reader = self.history.count() - 1;
            let Key { longest, witness, .. } = &mut self.history.keys[key as usize];
            longest.push(version);
            *witness = reader;
        }
        let version = *self.history.key(key).longest[..length].last().unwrap_or(&initial);
        self.history.ops.push(Op { version, key, kind: Access::Prefix(length as u32) });
    }

    pub fn has_key(&self, name: &Value) -> bool {
        self.history.atoms.find(name).is_some_and(|name| self.keys.get(0, name).is_some())
    }

    pub fn key(&mut self, name: Atom) -> Id {
        self.keys.get(0, name).unwrap_or_else(|| {
            let key = self.history.keys.len() as Id;
            let initial = self.new_version(key, Atom::NIL);
            let first_value = Atom::NIL;
            let longest = Vec::new();
            self.history.keys.push(Key { name, initial, first_value, longest, witness: NONE, flaw: None });
            self.history.are_lists.push(None);
            self.keys.insert(0, name, key);
            key
        })
    }

    /// The version of a key with this value. Each deletion is a new one.
    pub fn version(&mut self, key: Id, value: Atom) -> Id {
        match value {
            Atom::NIL => self.history.key(key).initial,
            Atom::DEAD => {
                self.history.has_deletes = true;
                self.new_version(key, value)
            }
            _ => self.versions.get(key, value).unwrap_or_else(|| {
                let version = self.new_version(key, value);
                self.versions.insert(key, value, version);
                version
            }),
        }
    }

    fn new_version(&mut self, key: Id, value: Atom) -> Id {
        push(&mut self.history.versions, Version { value, key });
        push(&mut self.history.writers, NONE);
        self.history.versions.len() as Id - 1
    }

    /// Notes why a key cannot be judged. A duplicate is the mildest reason, so any other one replaces it.
    pub fn flaw(&mut self, key: Id, why: Flaw) {
        self.history.has_flaws = true;
        let flaw = &mut self.history.keys[key as usize].flaw;
        if flaw.is_none_or(|known| known.is_duplicate() && !why.is_duplicate()) {
            *flaw = Some(why);
        }
    }

    /// Notes what shows only when all keys and versions are known.
    pub fn close(&mut self) {
        let TransactionHistory { keys, are_lists, versions, ops, assumptions, .. } = &mut self.history;
        // In a list nil is the empty list, whatever registers hold at first.
        let reads = if assumptions.initial.is_null() { &mut [] } else { ops.items_mut() };
        for op in reads.iter_mut().filter(|op| op.kind == Access::Read) {
            if are_lists[op.key as usize] == Some(true)
                && versions[op.version as usize].value == Atom::MISSING
            {
                op.version = keys[op.key as usize].initial;
            }
        }
        for version in 0..versions.len() {
            let TransactionHistory { keys, versions, writers, atoms, .. } = &self.history;
            let (NONE, Version { key, value }) = (writers[version], versions[version]) else { continue };
            if atoms.twin(value).is_some_and(|twin| self.versions.get(key, twin).is_some())
                || atoms.twin(keys[key as usize].name).is_some_and(|twin| self.keys.get(0, twin).is_some())
            {
                self.flaw(key, Flaw::Twins);
            }
        }
        // An unknown step, or a write outside a transaction, may have changed any key.
        if !self.history.unknown_steps.is_empty() || self.history.ignored_write.is_some() {
            for key in 0..self.history.keys.len() as Id {
                self.flaw(key, Flaw::UnknownStep);
            }
        }
    }
}
