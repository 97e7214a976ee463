//! What clients did from each moment at which no fault was active any more.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{clear_from, next_fault};
use crate::verdict::operation_kind;
use crate::{FaultWindow, Operation, Outcome};

/// The number of consecutive failures at which an operation type is considered failing, even though others
/// receive responses.
const FAILING_ROW: usize = 5;

/// A time without faults, in nanoseconds since the start of the load.
struct QuietTime {
    clear_ns: u64,
    /// The start of the next fault.
    next_ns: u64,
    /// How long no client waited for anything before the first invocation from `clear_ns` on.
    idle_ns: u64,
}

/// The operations of one kind from the beginning of a quiet time to their first success.
#[derive(Default)]
pub(super) struct Attempts {
    /// The invocations of the last few failures before the next fault.
    failures_ns: VecDeque<u64>,
    /// The completion of the success, which may come after further faults.
    pub success_ns: Option<u64>,
}

static NO_ATTEMPTS: Attempts = Attempts { failures_ns: VecDeque::new(), success_ns: None };

impl Attempts {
    /// Whether a row of failures was invoked at this time or later.
    pub fn keep_failing_from(&self, from_ns: u64) -> bool {
        self.failures_ns.len() == FAILING_ROW && self.failures_ns.iter().all(|at_ns| *at_ns >= from_ns)
    }

    fn add_failure(&mut self, invoked_ns: u64) {
        if self.failures_ns.len() == FAILING_ROW {
            self.failures_ns.pop_front();
        }
        self.failures_ns.push_back(invoked_ns);
    }
}

/// The attempts of one kind of operation, for each quiet time that has begun.
#[derive(Default)]
struct Kind {
    attempts: Vec<Attempts>,
    /// The number of quiet times that have their success. They are the first ones.
    succeeded: usize,
}

impl Kind {
    fn add(&mut self, operation: &Operation, begun: &[QuietTime]) {
        self.attempts.resize_with(begun.len(), Attempts::default);
        let waiting = self.attempts[self.succeeded..].iter_mut().zip(&begun[self.succeeded..]);
        if operation.outcome == Outcome::Ok {
            for (attempts, _) in waiting {
                attempts.success_ns = operation.completed_ns;
            }
            self.succeeded = begun.len();
        } else {
            let current = waiting.rev().take_while(|(_, time)| operation.invoked_ns < time.next_ns);
            for (attempts, _) in current {
                attempts.add_failure(operation.invoked_ns);
            }
        }
    }
}

/// All quiet times that follow a heal, in order.
pub(super) struct QuietTimes {
    times: Vec<QuietTime>,
    /// The number of quiet times that have begun at the last invocation.
    begun: usize,
    /// The last completion of the operations so far.
    busy_ns: u64,
    kinds: BTreeMap<String, Kind>,
}

impl QuietTimes {
    pub fn new(faults: &[FaultWindow]) -> Self {
        let clear = BTreeSet::from_iter(faults.iter().filter_map(|fault| clear_from(fault.end_ns?, faults)));
        let time = |clear_ns| {
            let next_ns = next_fault(faults, clear_ns).map_or(u64::MAX, |next| next.start_ns);
            QuietTime { clear_ns, next_ns, idle_ns: 0 }
        };
        Self { times: clear.into_iter().map(time).collect(), begun: 0, busy_ns: 0, kinds: BTreeMap::new() }
    }

    /// Adds the next operation of a client, in order of invocation.
    pub fn add(&mut self, operation: &Operation) {
        while let Some(time) =
            self.times.get_mut(self.begun).filter(|time| time.clear_ns <= operation.invoked_ns)
        {
            time.idle_ns = operation.invoked_ns.saturating_sub(self.busy_ns.max(time.clear_ns));
            self.begun += 1;
        }
        self.busy_ns = self.busy_ns.max(operation.completed_ns.unwrap_or(u64::MAX));
        let name = operation_kind(&operation.f, &operation.input);
        let begun = &self.times[..self.begun];
        match self.kinds.get_mut(name) {
            Some(kind) => kind.add(operation, begun),
            None => self.kinds.entry(name.to_owned()).or_default().add(operation, begun),
        }
    }

    /// How long no client asked for anything at the beginning of a quiet time, in nanoseconds.
    pub fn idle_ns(&self, clear_ns: u64) -> u64 {
        self.times.get(self.position(clear_ns)).map_or(0, |time| time.idle_ns)
    }

    /// Each kind of operation in the history, with its attempts from the beginning of a quiet time.
    pub fn attempts(&self, clear_ns: u64) -> impl Iterator<Item = (&str, &Attempts)> {
        let at = self.position(clear_ns);
        self.kinds
            .iter()
            .map(move |(name, kind)| (name.as_str(), kind.attempts.get(at).unwrap_or(&NO_ATTEMPTS)))
    }

    fn position(&self, clear_ns: u64) -> usize {
        self.times.partition_point(|time| time.clear_ns < clear_ns)
    }
}
