//! The channel that carries trigger events to the faults that wait for them.

use ordalia_node::NodeId;
use tokio::sync::broadcast;

/// How many events a fault can lag behind before it misses the oldest ones.
const CAPACITY: usize = 1_024;

/// One firing of a trigger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TriggerEvent {
    pub trigger: &'static str,
    pub node: NodeId,
    /// When the request or message that caused the event was sent, in nanoseconds since the load started.
    pub cause_ns: u64,
}

/// Broadcasts trigger events to the faults that are waiting for them.
#[derive(Debug)]
pub(crate) struct TriggerEvents(broadcast::Sender<TriggerEvent>);

impl Default for TriggerEvents {
    fn default() -> Self {
        Self(broadcast::Sender::new(CAPACITY))
    }
}

impl TriggerEvents {
    pub(crate) fn fire(&self, trigger: &'static str, node: NodeId, cause_ns: u64) {
        // This fails only if no fault is listening.
        let _ = self.0.send(TriggerEvent { trigger, node, cause_ns });
    }

    pub(crate) fn subscribe(&self) -> broadcast::Receiver<TriggerEvent> {
        self.0.subscribe()
    }
}
