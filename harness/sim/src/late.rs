//! Messages that a fault keeps until a trigger.
//!
//! They are kept apart from their connection, as in the queue of a relay. So they outlast other faults, and the processes of their
//! sender and their receiver. Otherwise the cuts and kills that cause the trigger would take them away.

use ordalia_nemesis::LinkChange;
use ordalia_node::MessageTypes;

use crate::rng::Rng;

/// The maximum number of held messages. Later ones pass through.
const HELD: usize = 4096;

/// The maximum number of copies per type. A global limit would crowd out rare types, such as snapshots.
const COPIES: usize = 16;

/// The messages that one fault keeps on one link.
#[derive(Debug)]
pub(crate) struct LateMessages<M> {
    /// [`LinkChange::Hold`] or [`LinkChange::Replay`].
    change: LinkChange,
    pub(crate) types: MessageTypes,
    /// Each message with its number and type index.
    kept: Vec<(u64, usize, M)>,
}

/// Whether a link fault keeps a message, or a copy of it, for later delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Retention {
    Nothing,
    Copy,
    /// It must not be sent now.
    Original,
}

impl<M: Clone> LateMessages<M> {
    /// `None` if the change keeps no messages.
    pub(crate) fn new(change: LinkChange) -> Option<Self> {
        let keeps = matches!(change, LinkChange::Hold(_) | LinkChange::Replay(_));
        keeps.then(|| Self { change, types: MessageTypes::default(), kept: Vec::new() })
    }

    /// Offers a message that is being sent. `json` is its text.
    pub(crate) fn offer(&mut self, number: u64, message: &M, json: &[u8], rng: &mut Rng) -> Retention {
        let of_type = self.types.number(json);
        let copies = || self.kept.iter().filter(|(_, other, _)| *other == of_type).count();
        let retention = match self.change {
            LinkChange::Hold(nth) if usize::from(nth) == of_type && self.kept.len() < HELD => {
                Retention::Original
            }
            LinkChange::Replay(probability) if copies() < COPIES && rng.chance(probability) => {
                Retention::Copy
            }
            _ => return Retention::Nothing,
        };
        self.kept.push((number, of_type, message.clone()));
        retention
    }

    /// The messages with their numbers, in the order in which they were sent.
    pub(crate) fn release(self) -> impl Iterator<Item = (u64, M)> {
        self.kept.into_iter().map(|(number, _, message)| (number, message))
    }
}
