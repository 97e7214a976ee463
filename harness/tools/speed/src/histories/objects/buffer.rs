//! Queues and stacks.

use std::collections::VecDeque;

use serde_json::Value;

use super::{Kind, Object, OperationResult, Request, STALE, Sampler};

pub(super) struct Buffer {
    kind: Kind,
    values: VecDeque<Value>,
    has_stale: bool,
}

impl Buffer {
    pub(super) fn new(kind: Kind) -> Self {
        Self { kind, values: VecDeque::new(), has_stale: false }
    }

    /// The position of the value that the next dequeue takes.
    fn next_position(&self) -> usize {
        match self.kind {
            Kind::Stack => self.values.len().saturating_sub(1),
            Kind::UnorderedQueue => self.values.len() / 2,
            _ => 0,
        }
    }
}

impl Object for Buffer {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        // Otherwise the stale value could stay below others for ever.
        let is_draining = self.has_stale && self.kind != Kind::FifoQueue;
        if is_draining || sampler.below(2) == 0 {
            Request::new("dequeue", Value::Null)
        } else {
            Request::new("enqueue", sampler.value())
        }
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        if request.f == "enqueue" {
            self.has_stale |= request.argument == STALE;
            self.values.push_back(request.argument.clone());
            return OperationResult::Done;
        }
        let Some(value) = self.values.remove(self.next_position()) else {
            return OperationResult::Failed("empty");
        };
        self.has_stale &= value != STALE;
        OperationResult::Value(value)
    }

    fn before_stale_read(&self, _: &mut Sampler) -> Vec<Request> {
        vec![Request::new("enqueue", STALE)]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        if self.has_stale {
            return None;
        }
        Some((Request::new("dequeue", Value::Null), STALE.into()))
    }

    fn may_crash(&self, _: u64, request: &Request) -> bool {
        let takes_stale = self.values.get(self.next_position()).is_some_and(|value| *value == STALE);
        request.f == "enqueue" || !takes_stale
    }
}
