//! JSON values as small numbers.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use ordalia_history::Value;

/// The ID of an interned JSON value in one key's history. Equal values have equal IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ValueId(u32);

impl ValueId {
    /// JSON null: the object holds nothing.
    pub const NIL: ValueId = ValueId(0);

    /// The value with that number.
    pub(crate) const fn new(number: u32) -> Self {
        ValueId(number)
    }

    /// The number. The numbers of one key have no gaps, so they can be used as indices.
    pub(crate) fn number(self) -> u32 {
        self.0
    }
}

/// Interns the values in one key's history, so that a search never has to compare or hash JSON.
#[derive(Clone, Debug)]
pub struct ValueInterner {
    values: Vec<Value>,
    /// A hash table of the numbers of all values but null, which marks a free slot. Its length is a power of two, and it is at
    /// most half full. A map would hold each value a second time.
    slots: Vec<ValueId>,
    hasher: RandomState,
}

impl Default for ValueInterner {
    fn default() -> Self {
        Self { values: vec![Value::Null], slots: vec![ValueId::NIL; 16], hasher: RandomState::default() }
    }
}

impl ValueInterner {
    /// Returns the value's ID, assigning the next free ID if the value is new.
    pub fn intern(&mut self, value: &Value) -> ValueId {
        if value.is_null() {
            return ValueId::NIL;
        }
        let slot = self.slot(value, |known| self.value(known) == value);
        if self.slots[slot] != ValueId::NIL {
            return self.slots[slot];
        }
        let id =
            ValueId(u32::try_from(self.values.len()).expect("2³² distinct values do not fit into memory"));
        self.slots[slot] = id;
        self.values.push(value.clone());
        if 2 * self.values.len() > self.slots.len() {
            self.grow();
        }
        id
    }

    /// The first slot for a value that is free, or whose number passes the test.
    fn slot(&self, value: &Value, is_found: impl Fn(ValueId) -> bool) -> usize {
        // Unique values are mostly counted up. With a run of them in neighbouring slots, few lookups miss the cache.
        const RUN: u64 = 16;
        let mut hash = match value.as_u64() {
            Some(number) => self.hasher.hash_one(number / RUN).wrapping_add(number % RUN),
            None => self.hasher.hash_one(value),
        };
        loop {
            let slot = hash as usize & (self.slots.len() - 1);
            if self.slots[slot] == ValueId::NIL || is_found(self.slots[slot]) {
                return slot;
            }
            // The step leaves the run, and is odd so that it reaches every slot.
            hash = hash.wrapping_add(RUN + 1);
        }
    }

    fn grow(&mut self) {
        self.slots = vec![ValueId::NIL; 2 * self.slots.len()];
        for (number, value) in (0..).zip(&self.values).skip(1) {
            let slot = self.slot(value, |_| false);
            self.slots[slot] = ValueId(number);
        }
    }

    /// All values but null, in the order of their numbers. The list needs less memory than the table.
    pub(super) fn into_list(self) -> Box<[Value]> {
        self.values.into_iter().skip(1).collect()
    }

    /// The table that [`Self::into_list`] has made this list of.
    pub(super) fn from_list(list: &[Value]) -> Self {
        let mut values = Self::default();
        for value in list {
            _ = values.intern(value);
        }
        values
    }

    /// Returns the value with the given ID, or null if there is none.
    pub fn value(&self, id: ValueId) -> &Value {
        self.values.get(id.0 as usize).unwrap_or(&Value::Null)
    }

    /// Formats the value as `nil` or JSON.
    pub fn text(&self, id: ValueId) -> String {
        match self.value(id) {
            Value::Null => "nil".to_owned(),
            value => ordalia_history::verdict::text::unpadded(&value.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn values_keep_their_numbers_while_the_table_grows() {
        let forms =
            |n: u64| [json!(n), json!((n + 1) << 20), json!(n.to_string()), json!([n]), json!(n as f64)];
        let all = Vec::from_iter((0..500).flat_map(forms));
        let mut values = ValueInterner::default();
        for _ in 0..2 {
            for (number, value) in (1..).zip(&all) {
                assert_eq!(values.intern(value), ValueId(number));
            }
        }
        assert_eq!(values.intern(&Value::Null), ValueId::NIL);
    }
}
