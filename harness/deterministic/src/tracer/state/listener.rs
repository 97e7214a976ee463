//! The listener of a guest's seccomp filter.

use std::collections::BTreeMap;

use crate::network::Readiness;

/// The calls awaiting a guest's response.
#[derive(Debug, Default)]
pub(in crate::tracer) struct Listener {
    /// The notifications, keyed by their consecutive IDs.
    pub calls: BTreeMap<u64, Notification>,
    pub last_id: u64,
    /// Whether all processes with its filter have ended.
    pub is_deserted: bool,
}

#[derive(Debug)]
pub(in crate::tracer) struct Notification {
    pub tid: i32,
    pub response: Option<SyscallResponse>,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::tracer) enum SyscallResponse {
    Continue,
    Return(i64),
}

impl Listener {
    pub fn readiness(&self) -> Readiness {
        // The notifications themselves make the stand-in readable.
        Readiness { is_writable: true, is_broken: self.is_deserted, ..Readiness::default() }
    }

    pub fn callers(&self) -> Vec<i32> {
        self.calls.values().map(|call| call.tid).collect()
    }
}
