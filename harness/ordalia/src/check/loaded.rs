//! A history of operations on objects, which stays packed unless something needs it as lists.
//!
//! The check of linearizability takes either form. A packed history needs a tenth of the memory, and much less time.

use crate::check::Source;
use std::borrow::Cow;

use crate::Error;
use ordalia_checker::History;
use ordalia_history::{EventHeader, EventType, Operations, PackedEvents, PackedHistory, Value};

use super::{any_initial, input, keys, properties, ties};
use crate::check::Check;

pub enum CheckInput {
    Listed(History),
    Packed(PackedHistory),
}

impl CheckInput {
    /// Pairs the events of a file. They are in `source`, unless they are still packed.
    pub fn new(
        check: &Check,
        packed: Option<PackedEvents>,
        source: &mut Source,
        initial: Option<&Value>,
    ) -> Result<Self, Error> {
        match packed {
            Some(events) if needs_lists(check, &events, source, initial) => {
                input::unpack(check, &events, source)?
            }
            Some(events) => {
                let history = PackedHistory::new(events)
                    .map_err(|error| input::unpaired(&check.file, source, error))?;
                if !history.has_keys_in_completions() {
                    return Ok(Self::Packed(history));
                }
                input::unpack(check, history.events(), source)?;
            }
            None => {}
        }
        properties::allow_completions_only(check, source)?;
        let mut history = input::history(check, source, initial)?;
        keys::keep(&mut history.operations, &check.keys, source)?;
        Ok(Self::Listed(history))
    }

    pub fn operations(&self) -> Operations<'_> {
        match self {
            Self::Listed(history) => Operations::Listed(&history.operations),
            Self::Packed(history) => Operations::Packed(history),
        }
    }

    pub fn event_count(&self) -> usize {
        match self {
            Self::Listed(history) => history.events.len(),
            Self::Packed(history) => history.events().len(),
        }
    }

    /// The number of events of nodes and services.
    pub fn events_of_nodes(&self) -> u64 {
        match self {
            Self::Listed(history) => {
                history.events.iter().filter(|event| event.process.is_of_system()).count() as u64
            }
            Self::Packed(history) => history.events().count_system_events(),
        }
    }

    /// The history as lists. A packed one is unpacked for it, however long it is.
    pub fn listed(&self) -> Cow<'_, History> {
        match self {
            Self::Listed(history) => Cow::Borrowed(history),
            Self::Packed(history) => Cow::Owned(history.unpack()),
        }
    }

    /// The history as lists that can be changed.
    ///
    /// # Errors
    /// Fails if they need more memory than a history may take.
    pub fn listed_mut(&mut self, check: &Check, source: &Source) -> Result<&mut History, Error> {
        match self {
            Self::Listed(history) => Ok(history),
            Self::Packed(history) => {
                input::require_room(check, history.events(), source)?;
                *self = Self::Listed(history.unpack());
                self.listed_mut(check, source)
            }
        }
    }

    /// The order of the events in which equal times order no operations of different processes, if that is another one.
    pub fn untied(&self) -> Option<ties::TieBreakOrder> {
        match self {
            Self::Listed(history) => ties::order(history.events.iter().map(EventHeader::from)),
            Self::Packed(history) => ties::order(history.events().heads()),
        }
    }

    pub fn reordered(&self, order: &ties::TieBreakOrder) -> Self {
        match self {
            Self::Listed(history) => Self::Listed(order.applied_to(history)),
            Self::Packed(history) => Self::Packed(history.reordered(&order.former)),
        }
    }
}

/// Whether something will need the history as lists anyway, or will change its events before they are paired.
fn needs_lists(check: &Check, events: &PackedEvents, source: &Source, initial: Option<&Value>) -> bool {
    check.checkers.iter().any(|name| name != super::LINEARIZABLE)
        || [&check.html, &check.certificate, &check.minimal].into_iter().any(Option::is_some)
        || !check.keys.is_empty()
        || any_initial::is_asked(check)
        || initial.is_some_and(|initial| source.may_have_unknown_reads(events, initial))
        || !events.heads().any(|head| head.process.is_client() && head.kind == EventType::Invoke)
}
