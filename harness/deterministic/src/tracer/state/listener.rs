//! The listener of a guest's seccomp filter.

use std::collections::BTreeMap;

use crate::network::Readiness;

/// The calls that wait for the answer of a guest.
#[derive(Debug, Default)]
pub(in crate::tracer) struct Listener {
    /// By their ids, which are consecutive.
    pub calls: BTreeMap<u64, Notification>,
    pub last_id: u64,
    /// Whether all processes with its filter have ended.
    pub is_deserted: bool,
}

#[derive(Debug)]
pub(in crate::tracer) struct Notification {
    pub tid: i32,
    pub number: i64,
    pub arguments: [u64; 6],
    pub is_received: bool,
    pub answer: Option<Answer>,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::tracer) enum Answer {
    Continue,
    Return(i64),
}

impl Listener {
    pub fn readiness(&self) -> Readiness {
        let is_readable = self.calls.values().any(|call| !call.is_received);
        Readiness { is_readable, is_writable: true, has_ended: false, is_broken: self.is_deserted }
    }

    pub fn callers(&self) -> Vec<i32> {
        self.calls.values().map(|call| call.tid).collect()
    }
}
