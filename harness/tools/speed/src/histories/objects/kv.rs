//! A key-value store, with either appends or compare-and-set and deletes.

use serde_json::{Value, json};

use super::{Kind, Object, OperationResult, Request, STALE, Sampler};

/// The number of keys of the store, as in the test data of Porcupine.
const KEYS: usize = 10;

pub(super) struct Kv {
    has_appends: bool,
    values: Vec<Value>,
}

impl Kv {
    pub(super) fn new(kind: Kind) -> Self {
        let has_appends = kind == Kind::KvAppend;
        let missing = if has_appends { "".into() } else { Value::Null };
        Self { has_appends, values: vec![missing; KEYS] }
    }

    /// A number as a value of this store.
    fn stored(&self, number: u64) -> Value {
        if self.has_appends { format!("{number} ").into() } else { number.into() }
    }
}

impl Object for Kv {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        let key = sampler.below(KEYS);
        let request = match sampler.below(10) {
            0..4 => Request::new("get", Value::Null),
            4..6 => Request::new("put", self.stored(sampler.value())),
            _ if self.has_appends => Request::new("append", self.stored(sampler.value())),
            6..9 => {
                Request::new("cas", json!([sampler.known_value(self.values[key].as_u64()), sampler.value()]))
            }
            _ => Request::new("delete", Value::Null),
        };
        request.with_key(key)
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        let argument = &request.argument;
        match (request.f, &mut self.values[request.key.unwrap_or(0)]) {
            ("get", value) => return OperationResult::Value(value.clone()),
            ("append", Value::String(text)) => *text += argument.as_str().unwrap_or_default(),
            ("cas", value) if *value == argument[0] => *value = argument[1].clone(),
            ("cas", _) => return OperationResult::Failed("precondition-failed"),
            // The argument of a delete is null.
            (_, value) => *value = argument.clone(),
        }
        OperationResult::Done
    }

    fn before_stale_read(&self, sampler: &mut Sampler) -> Vec<Request> {
        let put = |number| Request::new("put", self.stored(number)).with_key(0);
        vec![put(STALE), put(sampler.value())]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("get", Value::Null).with_key(0), self.stored(STALE)))
    }
}
