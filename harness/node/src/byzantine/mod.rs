//! Byzantine nodes: a [`MessageCorruptor`] sits between a node and the network, and tampers with the messages that the
//! node sends to its peers.
//!
//! The node itself runs unmodified. Its responses to clients remain correct, because that code represents the
//! client library. A target can implement stronger attacks with [`Node::falsify`](crate::Node::falsify).

mod behaviour;
mod falsify;

use std::collections::VecDeque;
use std::time::Duration;

pub use behaviour::{Behaviour, Strategy};
use rand::RngExt;
use serde::{Deserialize, Serialize};

use crate::process::{Effects, Payload, Process, Program};
use crate::{Env, NodeId, Time};

/// The environment variable that holds the path of a real node's [`ByzantineDirective`] file. The node is honest while the
/// file does not exist.
pub const ORDER_VARIABLE: &str = "ORDALIA_BYZANTINE";
/// The name of the [`ByzantineDirective`] file, which is stored alongside the node's log. After sending a message under a
/// directive, the node creates a file with the same name and the fault id as its extension.
pub const ORDER_FILE: &str = "byzantine.json";

/// How long a message is delayed.
const DELAY: Duration = Duration::from_millis(500);

/// A directive from the nemesis that makes a node Byzantine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ByzantineDirective {
    /// The id of the fault in the schedule.
    pub fault: u64,
    /// What the node does to its messages while the directive is active.
    pub strategy: Strategy,
}

/// Tampers with a node's outgoing messages. Drivers call it after each step.
#[derive(Debug)]
pub struct MessageCorruptor {
    /// The active directive.
    pub order: ByzantineDirective,
    /// The number of messages that the node has sent through the filter.
    pub messages: u64,
    /// The first message of each type.
    first: Vec<Payload>,
    delayed: VecDeque<(Time, NodeId, Payload)>,
}

impl MessageCorruptor {
    /// Creates a filter that follows `order`.
    pub fn new(order: ByzantineDirective) -> Self {
        Self { order, messages: 0, first: Vec::new(), delayed: VecDeque::new() }
    }

    /// Falsifies the messages among the effects of one step. Delayed messages are added to the effects of a later step.
    pub fn corrupt(
        &mut self,
        program: &dyn Program,
        process: &dyn Process,
        env: &mut Env,
        effects: &mut Effects,
    ) {
        effects.replace_messages(|to, message| {
            self.messages += 1;
            let behaviour = Behaviour { strategy: self.order.strategy, to, random: env.rng().random() };
            process.falsify(behaviour, &message).unwrap_or_else(|| {
                self.falsify_blindly(program, behaviour, message, env.now()).into_iter().collect()
            })
        });
        let due = self.delayed.partition_point(|(at, ..)| *at <= env.now());
        for (_, to, message) in self.delayed.drain(..due) {
            effects.send(to, message);
        }
    }

    /// Falsifies a message without knowledge of its meaning.
    fn falsify_blindly(
        &mut self,
        program: &dyn Program,
        behaviour: Behaviour,
        message: Payload,
        now: Time,
    ) -> Option<Payload> {
        match behaviour.strategy {
            Strategy::Silent => None,
            Strategy::Delay => {
                self.delayed.push_back((now + DELAY, behaviour.to, message));
                None
            }
            Strategy::Replay => {
                let earlier = self.first.iter().find(|first| first.has_variant_of(&message)).cloned();
                self.first.extend(earlier.is_none().then(|| message.clone()));
                earlier.or(Some(message))
            }
            Strategy::Equivocate if !behaviour.deceives() => Some(message),
            // What is no message any more would be dropped by its receiver.
            _ => program.read_message(&falsify::falsify(&message.json(), behaviour)?).ok(),
        }
    }
}
