//! A sensor's effect types, timers and history slots. A slot appears in the history as a separate logical process,
//! with at most one operation in flight.

use std::convert::Infallible;

use ordalia_coordination::Message;
use ordalia_node::{EffectTypes, Effects};

/// The slot for a sensor's `measure`, `wait` and `increment` operations.
pub(crate) const ROUND: u16 = 0;
/// The slot for the leader's `post` and `release` operations.
pub(crate) const LEADER: u16 = 1;
/// The slot for instantaneous events.
pub(crate) const EVENTS: u16 = 2;

/// A sensor's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The session is due to send a heartbeat, retry a request or time out.
    Session,
    /// The sampling period has elapsed.
    Measured,
    /// The backoff before retrying an increment has elapsed.
    Count,
    /// The wait at the barrier has timed out. Only the `barrier-timeout` bug sets this timer.
    BarrierTimeout,
}

/// A sensor's effect types. Sensors store nothing and have no clients.
#[derive(Debug)]
pub struct SensorEffects;

impl EffectTypes for SensorEffects {
    type Message = Message;
    type Record = Infallible;
    type Timer = Timer;
    type Reply = Infallible;
}

/// A sensor's effect buffer. The node merges it into its own with [`Effects::embed`].
pub type Out = Effects<SensorEffects>;
