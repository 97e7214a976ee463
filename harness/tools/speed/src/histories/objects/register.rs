//! A register, with or without compare-and-set.

use serde_json::{Value, json};

use super::{Kind, Object, OperationResult, Request, STALE, Sampler};

pub(super) struct Register {
    has_cas: bool,
    value: Value,
}

impl Register {
    pub(super) fn new(kind: Kind) -> Self {
        Self { has_cas: kind == Kind::CasRegister, value: Value::Null }
    }
}

impl Object for Register {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        match sampler.below(if self.has_cas { 3 } else { 2 }) {
            0 => Request::new("read", Value::Null),
            1 => Request::new("write", sampler.value()),
            _ => Request::new("cas", json!([sampler.known_value(self.value.as_u64()), sampler.value()])),
        }
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        match request.f {
            "read" => return OperationResult::Value(self.value.clone()),
            "write" => self.value = request.argument.clone(),
            _ if self.value == request.argument[0] => self.value = request.argument[1].clone(),
            _ => return OperationResult::Failed("precondition-failed"),
        }
        OperationResult::Done
    }

    fn before_stale_read(&self, sampler: &mut Sampler) -> Vec<Request> {
        vec![Request::new("write", STALE), Request::new("write", sampler.value())]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("read", Value::Null), STALE.into()))
    }
}
