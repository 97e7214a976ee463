//! The context for one protocol step: the clock, RNG and effects.

use std::time::Duration;

use ordalia_node::{EffectTypes, Effects, Env, Time};
use rand::RngExt;

use crate::message::{Message, Outcome};
use crate::record::Record;
use crate::{Raft, StateMachine, Timer};

/// The effects of a Raft step, which the enclosing node merges into its own with [`Effects::embed`]. The reply to a
/// client is an error if this node rejects the request or times it out, and an [`Outcome`] otherwise.
impl<S: StateMachine> EffectTypes for Raft<S> {
    type Message = Message<S>;
    type Record = Record<S::Command>;
    type Timer = Timer;
    type Reply = Outcome<S::Response>;
}

/// The environment and effect buffer for one step.
pub struct Cx<'a, S: StateMachine> {
    pub(crate) env: &'a mut Env,
    pub(crate) out: &'a mut Effects<Raft<S>>,
}

impl<'a, S: StateMachine> Cx<'a, S> {
    /// Creates the context for one step.
    pub fn new(env: &'a mut Env, out: &'a mut Effects<Raft<S>>) -> Self {
        Self { env, out }
    }

    /// See [`Env::reachable`].
    pub(crate) fn reachable(&mut self, point: &'static str) {
        self.env.reachable(point);
    }

    /// See [`Env::sometimes`].
    pub(crate) fn sometimes(&mut self, point: &'static str, condition: bool) {
        self.env.sometimes(point, condition);
    }

    /// Reports a message that a correct node would never send. The simulator treats this as a violation.
    pub(crate) fn reject(&mut self, detail: String) {
        self.env.unreachable("a message was rejected that no correct node sends", &detail);
        self.out.trace("reject-message", detail);
    }

    /// Reports that committed entries are being overwritten. The simulator treats this as a violation.
    pub(crate) fn report_overwrite(&mut self, detail: String) {
        self.env.unreachable("a committed entry was overwritten", &detail);
        self.out.trace("committed-entry-overwritten", detail);
    }

    pub(crate) fn now(&self) -> Time {
        self.env.now()
    }

    /// Returns a random duration between `shortest` and twice `shortest`.
    pub(crate) fn sample_timeout(&mut self, shortest: Duration) -> Duration {
        let shortest = u64::try_from(shortest.as_nanos()).unwrap_or(u64::MAX / 2);
        Duration::from_nanos(self.env.rng().random_range(shortest..=shortest.saturating_mul(2)))
    }

    /// Returns a random 53-bit ID for this incarnation of the node.
    pub(crate) fn sample_incarnation(&mut self) -> u64 {
        self.env.rng().random::<u64>() >> 11
    }
}
