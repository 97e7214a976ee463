//! One generation of a barrier.

use std::collections::{BTreeMap, HashMap};

use ordalia_history::{Operation, Outcome, Value};

use crate::linearizable::ValueId;

/// The part of an operation in a generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Visit {
    pub(super) generation: ValueId,
    pub(super) party: ValueId,
    pub(super) arrives: bool,
    pub(super) passes: bool,
}

/// The operations at one barrier.
pub(super) struct KeyVisits {
    pub(super) key: Option<Value>,
    /// The generations, in order of their first operation.
    pub(super) generations: Vec<(ValueId, Generation)>,
    pub(super) at: HashMap<ValueId, usize>,
    pub(super) completed: usize,
    pub(super) crashed: usize,
}

impl KeyVisits {
    pub(super) fn new(key: Option<Value>) -> Self {
        Self { key, generations: Vec::new(), at: HashMap::new(), completed: 0, crashed: 0 }
    }

    pub(super) fn add(&mut self, visit: Visit, at: usize, operation: &Operation) {
        let generation = *self.at.entry(visit.generation).or_insert(self.generations.len());
        if generation == self.generations.len() {
            self.generations.push((visit.generation, Generation::default()));
        }
        let certain = operation.outcome == Outcome::Ok;
        *(if certain { &mut self.completed } else { &mut self.crashed }) += 1;
        self.generations[generation].1.add(visit, at, operation);
    }
}

/// The operations of one generation, named by their position in the history.
#[derive(Clone, Debug, Default)]
pub(super) struct Generation {
    arrivals: BTreeMap<ValueId, Arrival>,
    passages: Vec<Passage>,
    /// For each operation a position that makes the whole order legal.
    visits: Vec<(Visit, usize, u64, bool)>,
}

/// The arrivals of one party.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    /// The first arrival.
    operation: usize,
    /// The index of the first arrival's invocation.
    invoke: u64,
    /// Whether the party has certainly arrived at least once.
    certain: bool,
}

/// A party passed the barrier.
#[derive(Clone, Copy, Debug)]
struct Passage {
    operation: usize,
    party: ValueId,
    complete: u64,
}

/// A passage that completed before the barrier could have opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EarlyPassage {
    /// The operation that passed.
    pub(super) passage: usize,
    /// The index of the event that completed the passage.
    pub(super) complete: u64,
    pub(super) cause: EarlyPassageCause,
}

/// Why a party passed the barrier too early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EarlyPassageCause {
    /// This party certainly arrived later.
    Later { arrival: usize, party: ValueId },
    /// The party that passed had not arrived.
    NotArrived { party: ValueId },
    /// Too few parties can have arrived.
    TooFew { arrived: u64, parties: u64 },
}

impl Generation {
    pub(super) fn add(&mut self, visit: Visit, at: usize, operation: &Operation) {
        let invoke = operation.invoke_index;
        let certain = operation.outcome == Outcome::Ok;
        let complete = operation.complete_index.unwrap_or(u64::MAX);
        if visit.arrives {
            let arrival =
                self.arrivals.entry(visit.party).or_insert(Arrival { operation: at, invoke, certain });
            arrival.certain |= certain;
            if invoke < arrival.invoke {
                arrival.invoke = invoke;
                arrival.operation = at;
            }
        }
        if visit.passes {
            self.passages.push(Passage { operation: at, party: visit.party, complete });
        }
        self.visits.push((visit, at, if visit.arrives { invoke } else { complete }, certain));
    }

    /// Whether a party certainly passed.
    pub(super) fn is_passed(&self) -> bool {
        !self.passages.is_empty()
    }

    /// The first passage that was too early.
    pub(super) fn too_early(&self, parties: Option<u64>) -> Option<EarlyPassage> {
        let first = self.passages.iter().min_by_key(|passage| passage.complete)?;
        let early = |passage: &Passage, cause| EarlyPassage {
            passage: passage.operation,
            complete: passage.complete,
            cause,
        };
        let not_arrived = |passage: &&Passage| {
            self.arrivals.get(&passage.party).is_none_or(|arrival| arrival.invoke > passage.complete)
        };
        if let Some(cause) = self.later(first).or_else(|| self.too_few(first, parties)) {
            return Some(early(first, cause));
        }
        let not_arrived = self.passages.iter().filter(not_arrived).min_by_key(|passage| passage.complete)?;
        Some(early(not_arrived, EarlyPassageCause::NotArrived { party: not_arrived.party }))
    }

    /// The first party that certainly arrived after the passage.
    fn later(&self, first: &Passage) -> Option<EarlyPassageCause> {
        let later = |(_, arrival): &(&ValueId, &Arrival)| arrival.certain && arrival.invoke > first.complete;
        let (party, arrival) =
            self.arrivals.iter().filter(later).min_by_key(|(_, arrival)| arrival.invoke)?;
        Some(EarlyPassageCause::Later { arrival: arrival.operation, party: *party })
    }

    fn too_few(&self, first: &Passage, parties: Option<u64>) -> Option<EarlyPassageCause> {
        let arrived = self.arrived(first.complete).len() as u64;
        parties
            .filter(|parties| arrived < *parties)
            .map(|parties| EarlyPassageCause::TooFew { arrived, parties })
    }

    /// The parties that can have arrived by an event.
    pub(super) fn arrived(&self, by: u64) -> Vec<ValueId> {
        let arrived = self.arrivals.iter().filter(|(_, arrival)| arrival.invoke < by);
        arrived.map(|(party, _)| *party).collect()
    }

    /// The positions of the operations that complete by an event, or may have arrived before the first
    /// passage: an event, and a rank among the operations at that event. An `await` is placed where the last
    /// certain party arrives.
    pub(super) fn positions(&self, by: u64, operations: &[Operation]) -> Vec<(u64, u8, usize)> {
        let certain = self.arrivals.values().filter(|arrival| arrival.certain);
        let full = certain.map(|arrival| arrival.invoke).max().unwrap_or(0);
        let first = self.passages.iter().map(|passage| passage.complete).min().unwrap_or(0).min(by);
        let position = |(visit, operation, position, certain): &(Visit, usize, u64, bool)| {
            let done = operations[*operation].complete_index.unwrap_or(u64::MAX) < by;
            match (certain, visit.arrives && visit.passes) {
                (true, _) if !done => None,
                (true, true) => Some((full.max(*position), 1, *operation)),
                (true, false) => Some((*position, if visit.arrives { 0 } else { 2 }, *operation)),
                (false, _) => (*position < first).then_some((*position, 0, *operation)),
            }
        };
        self.visits.iter().filter_map(position).collect()
    }
}
