//! JSON values as small numbers.

use foldhash::HashMap;
use ordalia_history::Value;

/// The number of a JSON value in the history of one key: equal values have equal numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ValueId(u32);

impl ValueId {
    /// JSON null: the object holds nothing.
    pub const NIL: ValueId = ValueId(0);

    /// The value with that number.
    #[cfg(test)]
    pub(crate) fn of(number: u32) -> Self {
        ValueId(number)
    }

    /// The number. The numbers of one key have no gaps, so they can be used as indices.
    pub(crate) fn number(self) -> u32 {
        self.0
    }
}

/// The values in the history of one key, numbered so that a search neither compares nor hashes JSON.
#[derive(Clone, Debug)]
pub struct Values {
    numbers: HashMap<Value, ValueId>,
    values: Vec<Value>,
}

impl Default for Values {
    fn default() -> Self {
        Self { numbers: HashMap::from_iter([(Value::Null, ValueId::NIL)]), values: vec![Value::Null] }
    }
}

impl Values {
    /// The number of a value; a new value gets the next number.
    pub fn intern(&mut self, value: &Value) -> ValueId {
        if let Some(known) = self.numbers.get(value) {
            return *known;
        }
        // A history of 2³² distinct values does not fit into memory as JSON.
        let id = ValueId(u32::try_from(self.values.len()).unwrap_or(u32::MAX));
        self.numbers.insert(value.clone(), id);
        self.values.push(value.clone());
        id
    }

    /// The value with that number; null if there is none.
    pub fn value(&self, id: ValueId) -> &Value {
        self.values.get(id.0 as usize).unwrap_or(&Value::Null)
    }

    /// The value as text: `nil`, or JSON.
    pub fn text(&self, id: ValueId) -> String {
        match self.value(id) {
            Value::Null => "nil".to_owned(),
            value => ordalia_history::verdict::text::unpadded(&value.to_string()),
        }
    }
}
