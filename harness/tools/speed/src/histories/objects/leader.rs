//! The leaders of consecutive terms.

use serde_json::{Value, json};

use super::{Object, OperationResult, Request, STALE, Sampler};

#[derive(Default)]
pub(super) struct Leader {
    term: u64,
    leader: Value,
    /// The term in which the stale value was the leader.
    stale_term: Option<u64>,
}

impl Object for Leader {
    fn request(&self, process: u64, sampler: &mut Sampler) -> Request {
        match sampler.below(10) {
            0 => Request::new("elect", process + 1),
            _ => Request::new("leader", Value::Null),
        }
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        if request.f == "elect" {
            self.term += 1;
            self.leader = request.argument.clone();
        }
        if request.argument == STALE {
            self.stale_term = Some(self.term);
        }
        OperationResult::Value(json!([self.term, self.leader]))
    }

    fn before_stale_read(&self, _: &mut Sampler) -> Vec<Request> {
        vec![Request::new("elect", STALE)]
    }

    /// An old leader may still be reported, so this is a second leader of that term.
    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("leader", Value::Null), json!([self.stale_term?, 1])))
    }
}
