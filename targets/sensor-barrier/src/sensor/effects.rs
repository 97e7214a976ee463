//! The effects of a sensor: its messages, its timers, and the slots of its events in the history.

use std::convert::Infallible;

use ordalia_coordination::Message;
use ordalia_node::{EffectTypes, Effects};

/// The slot of a sensor's own round.
pub(crate) const ROUND: u16 = 0;
/// The slot of the leader's operations.
pub(crate) const LEADER: u16 = 1;
/// The slot of events without a duration.
pub(crate) const EVENTS: u16 = 2;

/// The timers of a sensor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The session has something to send.
    Session,
    /// The measurement is complete.
    Measured,
    /// The next attempt to increment the counter.
    Count,
    /// The barrier timeout, which is set only by a planted bug.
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

/// The list that a sensor writes its effects to. The node merges them into its own with [`Effects::embed`].
pub type Out = Effects<SensorEffects>;
