//! Locks and leases. The stale result is a fencing token that is lower than all others.

use serde_json::Value;

use super::{Kind, Object, OperationResult, Request, STALE, Sampler};

/// A lock that its holder releases with its next operation.
pub(super) struct Lock {
    has_tokens: bool,
    holder: Option<u64>,
    token: u64,
}

impl Lock {
    pub(super) fn new(kind: Kind) -> Self {
        Self { has_tokens: kind == Kind::FencedLock, holder: None, token: STALE }
    }
}

impl Object for Lock {
    fn request(&self, process: u64, _: &mut Sampler) -> Request {
        let f = if self.holder == Some(process) { "release" } else { "acquire" };
        Request::new(f, Value::Null)
    }

    fn execute(&mut self, process: u64, request: &Request) -> OperationResult {
        if request.f == "release" {
            self.holder = None;
            return OperationResult::Done;
        }
        if self.holder.is_some() {
            return OperationResult::Failed("held");
        }
        self.holder = Some(process);
        self.token += 1;
        if self.has_tokens { OperationResult::Value(self.token.into()) } else { OperationResult::Done }
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("acquire", Value::Null), STALE.into()))
    }

    /// Nobody would release the lock of a process that has crashed.
    fn may_crash(&self, process: u64, _: &Request) -> bool {
        self.holder.is_some_and(|holder| holder != process)
    }
}

/// So many refused acquires make a lease expire.
const LEASE_LENGTH: u64 = 4;

#[derive(Default)]
pub(super) struct Lease {
    holder: Option<u64>,
    token: u64,
    refusals: u64,
}

impl Object for Lease {
    fn request(&self, process: u64, sampler: &mut Sampler) -> Request {
        if self.holder != Some(process) {
            return Request::new("acquire", Value::Null);
        }
        let f = if sampler.below(2) == 0 { "renew" } else { "release" };
        Request::new(f, self.token)
    }

    fn execute(&mut self, process: u64, request: &Request) -> OperationResult {
        match request.f {
            "acquire" if self.holder.is_some() && self.refusals < LEASE_LENGTH => {
                self.refusals += 1;
                return OperationResult::Failed("held");
            }
            "acquire" => {
                *self = Self { holder: Some(process), token: self.token + 1, refusals: 0 };
                return OperationResult::Value(self.token.into());
            }
            _ if request.argument != self.token => return OperationResult::Failed("expired"),
            "renew" => self.refusals = 0,
            _ => self.holder = None,
        }
        OperationResult::Done
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("acquire", Value::Null), STALE.into()))
    }
}
