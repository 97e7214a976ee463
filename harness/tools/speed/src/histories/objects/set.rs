//! A set of numbers.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Object, OperationResult, Request, STALE, Sampler};

#[derive(Default)]
pub(super) struct Set {
    elements: BTreeSet<u64>,
}

impl Object for Set {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        let held = self.elements.iter().nth(sampler.below(self.elements.len() + 1)).copied();
        match sampler.below(30) {
            0..9 => Request::new("add", sampler.value()),
            9..19 => Request::new("remove", sampler.known_value(held)),
            19..27 => Request::new("contains", sampler.known_value(held)),
            _ => Request::new("read", Value::Null),
        }
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        let Some(element) = request.argument.as_u64() else {
            return OperationResult::Value(json!(self.elements));
        };
        match request.f {
            "add" => self.elements.insert(element),
            "remove" => self.elements.remove(&element),
            _ => return OperationResult::Value(json!([element, self.elements.contains(&element)])),
        };
        OperationResult::Done
    }

    fn before_stale_read(&self, _: &mut Sampler) -> Vec<Request> {
        vec![Request::new("add", STALE), Request::new("remove", STALE)]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("contains", STALE), json!([STALE, true])))
    }
}
