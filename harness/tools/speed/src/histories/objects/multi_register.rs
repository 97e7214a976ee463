//! Registers that transactions read and write.

use serde_json::{Value, json};

use super::{Object, OperationResult, Request, STALE, Sampler};

const REGISTERS: usize = 5;

#[derive(Default)]
pub(super) struct MultiRegister {
    values: [Value; REGISTERS],
}

impl Object for MultiRegister {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        let mut steps = Vec::new();
        for _ in 0..2 {
            let register = sampler.below(REGISTERS);
            if sampler.below(2) == 0 {
                steps.push(json!(["read", register, null]));
            } else {
                steps.push(json!(["write", register, sampler.value()]));
            }
        }
        Request::new("txn", steps)
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        let mut steps = request.argument.as_array().cloned().unwrap_or_default();
        for step in &mut steps {
            let value = &mut self.values[step[1].as_u64().unwrap_or(0) as usize];
            if step[0] == "read" {
                step[2] = value.clone();
            } else {
                *value = step[2].clone();
            }
        }
        OperationResult::Value(steps.into())
    }

    fn before_stale_read(&self, sampler: &mut Sampler) -> Vec<Request> {
        let write = |value: u64| Request::new("txn", json!([["write", 0, value]]));
        vec![write(STALE), write(sampler.value())]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("txn", json!([["read", 0, null]])), json!([["read", 0, STALE]])))
    }
}
