//! Records with Jepsen's names for their fields, which are nearly all records of large files.
//!
//! The readers of JSON and EDN write such a record straight into an event, which is several times faster than a map of its
//! fields. They give up at anything unusual, and then pass the record on as a map. The event is the same on both ways.

use foldhash::HashMap;
use serde_json::Value;

use super::Field;
use super::outcome::op_error;
use crate::name::Names;
use crate::{Event, MicroOps, Name};

/// A set of our fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FieldSet(u32);

impl FieldSet {
    /// The fields that every event of a draft has.
    pub const REQUIRED: Self = Self(0).with(Field::Process).with(Field::Type).with(Field::F);
    /// The fields that every event in our own files has.
    pub const OWN: Self = Self::REQUIRED.with(Field::Index).with(Field::Time);

    pub const fn with(self, field: Field) -> Self {
        Self(self.0 | 1 << field as u32)
    }

    pub const fn with_if(self, field: Field, has: bool) -> Self {
        Self(self.0 | (has as u32) << field as u32)
    }

    pub fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub fn has(self, field: Field) -> bool {
        self.with(field) == self
    }

    pub fn has_all(self, other: Self) -> bool {
        self.union(other) == self
    }

    /// Adds a field. Returns whether it is new.
    pub fn insert(&mut self, field: Field) -> bool {
        std::mem::replace(self, self.with(field)) != *self
    }
}

/// The record that is being read. One draft serves for all records of a file.
pub(crate) struct Draft {
    /// The event. Its index and its time mean something only if `fields` has them.
    pub event: Event,
    /// The fields that the record has.
    pub fields: FieldSet,
    /// The error as the file has it, or null.
    pub error: Value,
    /// The members of the record that are no fields of an event.
    pub others: Vec<(String, Value)>,
    pub names: Names,
    /// Whether the receiver takes the value of a transaction as [`MicroOps`].
    pub takes_micro_ops: bool,
    /// The value, if it was read in that form. The value of the event is null then.
    pub micro_ops: Option<MicroOps>,
    /// For the names of other members: which of our fields usually has that name.
    roles: HashMap<String, Option<Field>>,
}

impl Default for Draft {
    fn default() -> Self {
        Self {
            event: Event::blank(Name::default()),
            fields: FieldSet::default(),
            error: Value::Null,
            others: Vec::new(),
            names: Names::default(),
            takes_micro_ops: false,
            micro_ops: None,
            roles: HashMap::default(),
        }
    }
}

impl Draft {
    pub fn taking_micro_ops(self, takes_micro_ops: bool) -> Self {
        Self { takes_micro_ops, ..self }
    }

    /// Forgets the last record, but for the fields that the next one must have.
    #[inline]
    pub fn clear(&mut self) {
        let Event { key, value, error, node, intended, .. } = &mut self.event;
        *key = None;
        *error = None;
        *node = None;
        *intended = None;
        if !value.is_null() {
            *value = Value::Null;
        }
        if self.fields.has(Field::Error) {
            self.error = Value::Null;
        }
        self.fields = FieldSet::default();
        self.others.clear();
        self.micro_ops = None;
    }

    /// Whether one of the other members has a name that one of these fields may have.
    pub fn has_other(&mut self, is_field: fn(Field) -> bool) -> bool {
        self.others.iter().any(|(name, _)| {
            let known = self.roles.get(name).copied();
            let role = || Field::named(name).map(|(field, _)| field);
            known
                .unwrap_or_else(|| *self.roles.entry(name.clone()).or_insert_with(role))
                .is_some_and(is_field)
        })
    }

    /// Gives the fields the meaning that they have in a map. Returns false if the record must be read as a map after all.
    #[inline]
    pub fn finish(&mut self) -> bool {
        if self.fields.has(Field::Error) {
            let error = Some(self.error.take()).filter(|error| !error.is_null() && *error != false);
            self.event.error = error.and_then(op_error);
        }
        self.fields.has_all(FieldSet::REQUIRED)
            && self.event.process.is_client()
            && (self.others.is_empty() || self.has_plain_others())
    }

    fn has_plain_others(&mut self) -> bool {
        self.others.sort_by(|left, right| left.0.cmp(&right.0));
        self.others.array_windows().all(|[first, second]| first.0 != second.0)
            && self.others.iter().all(|(name, _)| name != super::fields::REBALANCES)
            && !self.has_other(|_| true)
    }
}
