//! The true happens-before relation as observed by the simulator, and the invariants that use it.
//!
//! Message a happened before message b if b's sender had already sent or delivered a. The clocks are used
//! here only to identify messages.

use std::collections::BTreeMap;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, InvariantViolation, NodeId};

use super::{CausalBroadcast, TimestampedUpdate};
use crate::dissemination::Dot;

const CAUSAL_DELIVERY: InvariantInfo = InvariantInfo {
    name: "causal-delivery",
    source: "Birman, Schiper, Stephenson 1991, §5.1",
    about: "each message is delivered exactly once, after all of its causal predecessors",
    otherwise: "a reply can be delivered before the original message",
};

pub(super) const VECTOR_CLOCK: InvariantInfo = InvariantInfo {
    name: "vector-clock",
    source: "Fidge 1988, Mattern 1989",
    about: "a message's vector clock counts exactly its causal predecessors",
    otherwise: "a message is delivered too early or not at all",
};

const CLOCK_CONDITION: InvariantInfo = InvariantInfo {
    name: "clock-condition",
    source: "Lamport 1978",
    about: "a message has a higher Lamport timestamp than all of its causal predecessors",
    otherwise: "sorting by timestamp puts an effect before its cause",
};

/// What one node has delivered.
#[derive(Default)]
struct Past {
    length: usize,
    /// The number of messages of each node.
    counts: Vec<u32>,
    lamport: u64,
}

#[derive(Default)]
struct HappensBefore {
    pasts: BTreeMap<NodeId, Past>,
    /// The past of each message, with itself.
    causes: BTreeMap<Dot, Vec<u32>>,
    /// The number of messages that each node has sent in all its incarnations.
    sent: BTreeMap<NodeId, u32>,
}

pub(super) fn invariants() -> Invariant<CausalBroadcast> {
    let mut truth = HappensBefore::default();
    Invariant::together(
        &[CAUSAL_DELIVERY, VECTOR_CLOCK, CLOCK_CONDITION],
        move |cluster: &dyn GlobalClusterState<CausalBroadcast>, changed| {
            let Some(node) = cluster.node(changed) else { return Ok(()) };
            let mut past = truth.pasts.remove(&changed).unwrap_or_default();
            past.counts.resize(cluster.size().into(), 0);
            if past.length > node.delivered.len() {
                // A crash has taken back the last deliveries.
                past = Past { counts: vec![0; past.counts.len()], ..Past::default() };
                for message in &node.delivered {
                    past.add(message);
                }
            }
            for message in &node.delivered[past.length..] {
                if message.sender == changed {
                    truth.send(message, &past)?
                } else {
                    truth.deliver(changed, message, &past)?
                }
                past.add(message);
            }
            truth.pasts.insert(changed, past);
            Ok(())
        },
    )
}

impl Past {
    fn add(&mut self, message: &TimestampedUpdate) {
        self.length += 1;
        self.counts[message.sender.index()] += 1;
        self.lamport = self.lamport.max(message.lamport);
    }
}

impl HappensBefore {
    fn send(&mut self, message: &TimestampedUpdate, past: &Past) -> Result<(), InvariantViolation> {
        let TimestampedUpdate { sender, vector, lamport, .. } = message;
        let mut causes = past.counts.clone();
        causes[sender.index()] = *self.sent.entry(*sender).and_modify(|sent| *sent += 1).or_insert(1);
        if *vector != causes {
            return VECTOR_CLOCK.violated(format!(
                "{sender} sent a message with vector clock {vector:?}, but its causal history is \
                 {causes:?}"
            ));
        }
        if *lamport <= past.lamport {
            return CLOCK_CONDITION.violated(format!(
                "{sender} sent a message with timestamp {lamport} after one with timestamp {}",
                past.lamport
            ));
        }
        self.causes.insert(message.dot(), causes);
        Ok(())
    }

    fn deliver(
        &self,
        node: NodeId,
        message: &TimestampedUpdate,
        past: &Past,
    ) -> Result<(), InvariantViolation> {
        let (sender, number) = message.dot();
        let wrong = |how: &str| {
            CAUSAL_DELIVERY.violated(format!("{node} delivered message {number} from {sender} {how}"))
        };
        let Some(causes) = self.causes.get(&(sender, number)) else { return wrong("before it was sent") };
        if number <= past.counts[sender.index()] {
            return wrong("twice");
        }
        let mut pairs = (1..).map(NodeId::new).zip(causes.iter().zip(&past.counts));
        match pairs.find(|(of, (needed, own))| **needed > **own + u32::from(*of == sender)) {
            Some((of, (_, own))) => {
                wrong(&format!("without message {} from {of}, which happened before it", own + 1))
            }
            None => Ok(()),
        }
    }
}
