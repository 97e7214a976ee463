//! A counter that only grows.

use serde_json::Value;

use super::{Object, OperationResult, Request, Sampler};

#[derive(Default)]
pub(super) struct Counter {
    sum: u64,
    /// The sum before the addition that precedes the stale read.
    stale_sum: u64,
}

/// Only this addition is so large. So no crashed one can make up for it.
const MARKER: u64 = 1 << 40;

impl Object for Counter {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        match sampler.below(2) {
            0 => Request::new("read", Value::Null),
            _ => Request::new("add", sampler.value()),
        }
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        let Some(amount) = request.argument.as_u64() else { return OperationResult::Value(self.sum.into()) };
        if amount == MARKER {
            self.stale_sum = self.sum;
        }
        self.sum += amount;
        OperationResult::Done
    }

    fn before_stale_read(&self, _: &mut Sampler) -> Vec<Request> {
        vec![Request::new("add", MARKER)]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("read", Value::Null), self.stale_sum.into()))
    }
}
