//! The true happens-before relation, from what the simulator sees the nodes do, and the invariants that use it.
//!
//! A message happened before another one if the sender of that one had sent or delivered it. The clocks only name the
//! messages here.

use std::collections::BTreeMap;

use ordalia_node::{Cluster, Invariant, InvariantInfo, NodeId, Violation};

use super::{CausalBroadcast, Stamped};
use crate::dissemination::Dot;

const CAUSAL_DELIVERY: InvariantInfo = InvariantInfo {
    name: "causal-delivery",
    source: "Birman, Schiper, Stephenson 1991, §5.1",
    about: "a message is delivered once, after all that happened before it",
    otherwise: "a reply is seen before its question",
};

pub(super) const VECTOR_CLOCK: InvariantInfo = InvariantInfo {
    name: "vector-clock",
    source: "Fidge 1988, Mattern 1989",
    about: "a vector clock counts exactly the messages that happened before",
    otherwise: "a message is delivered too early, or never",
};

const CLOCK_CONDITION: InvariantInfo = InvariantInfo {
    name: "clock-condition",
    source: "Lamport 1978",
    about: "a message has a higher Lamport clock than all that happened before it",
    otherwise: "sorting by the clock puts an effect before its cause",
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
        move |cluster: &dyn Cluster<CausalBroadcast>, changed| {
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
    fn add(&mut self, message: &Stamped) {
        self.length += 1;
        self.counts[message.sender.index()] += 1;
        self.lamport = self.lamport.max(message.lamport);
    }
}

impl HappensBefore {
    fn send(&mut self, message: &Stamped, past: &Past) -> Result<(), Violation> {
        let Stamped { sender, vector, lamport, .. } = message;
        let mut causes = past.counts.clone();
        causes[sender.index()] = *self.sent.entry(*sender).and_modify(|sent| *sent += 1).or_insert(1);
        if *vector != causes {
            return VECTOR_CLOCK.violated(format!(
                "{sender} sent a message with the clock {vector:?}, but its past is {causes:?}"
            ));
        }
        if *lamport <= past.lamport {
            return CLOCK_CONDITION.violated(format!(
                "{sender} sent a message with the clock {lamport} after one with {}",
                past.lamport
            ));
        }
        self.causes.insert(message.dot(), causes);
        Ok(())
    }

    fn deliver(&self, node: NodeId, message: &Stamped, past: &Past) -> Result<(), Violation> {
        let (sender, number) = message.dot();
        let wrong = |how: &str| {
            CAUSAL_DELIVERY.violated(format!("{node} delivered message {number} of {sender} {how}"))
        };
        let Some(causes) = self.causes.get(&(sender, number)) else { return wrong("before it was sent") };
        if number <= past.counts[sender.index()] {
            return wrong("twice");
        }
        let mut pairs = (1..).map(NodeId::new).zip(causes.iter().zip(&past.counts));
        match pairs.find(|(of, (needed, own))| **needed > **own + u32::from(*of == sender)) {
            Some((of, (_, own))) => {
                wrong(&format!("without message {} of {of}, which happened before it", own + 1))
            }
            None => Ok(()),
        }
    }
}
