//! The states of a key that its calls name, and the ways in which appends lead to those that are observed.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use foldhash::{HashMap, HashSet};

use crate::linearizable::guides::cells::Access;
use crate::linearizable::partition::sorted_by;
use crate::linearizable::{Call, ObjectHistory, ValueId};
use crate::models::{Kv, KvOp, KvState, PersistentString};

/// The maximum number of states per call. Only short pieces that are suffixes of one another produce more.
const MAX_STATES_PER_CALL: usize = 16;

/// A call with numbers for its states.
#[derive(Clone, Debug)]
pub(super) enum Step {
    /// It observes or writes whole values.
    Whole(Access),
    /// It appends the piece with this number.
    Append(u32),
}

/// An append that leads to a state.
#[derive(Clone, Copy, Debug)]
pub(super) struct Way {
    pub(super) from: u32,
    pub(super) piece: u32,
}

pub(super) struct State {
    name: Name,
    /// Whether it is the initial state, or a call writes it as a whole.
    pub(super) is_written: bool,
    /// Whether a call observes it, or a state to which appends lead from it.
    is_observed: bool,
    /// If it is observed, all appends that lead to it from states that can be reached.
    pub(super) ways: Vec<Way>,
}

/// The beginning of a string, or a value that is no string.
#[derive(Clone)]
enum Name {
    Prefix(Arc<str>, usize),
    Other(ValueId),
}

impl Name {
    /// The bytes to which an append adds its piece.
    fn bytes(&self) -> &[u8] {
        match self {
            Self::Prefix(text, length) => &text.as_bytes()[..*length],
            Self::Other(_) => &[],
        }
    }
}

impl PartialEq for Name {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Other(left), Self::Other(right)) => left == right,
            (Self::Prefix(..), Self::Prefix(..)) => self.bytes() == other.bytes(),
            _ => false,
        }
    }
}

impl Eq for Name {}

/// Hashes only the length and both ends, because a long string has many prefixes.
impl Hash for Name {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let bytes = self.bytes();
        let end = self.bytes().len().min(64);
        match self {
            Self::Prefix(..) => (bytes.len(), &bytes[..end], &bytes[bytes.len() - end..]).hash(hasher),
            Self::Other(id) => id.hash(hasher),
        }
    }
}

/// The history of a key, with numbers for its states and pieces.
#[derive(Default)]
pub(super) struct Strings {
    pub(super) calls: Vec<Call<Step>>,
    pub(super) initial: u32,
    pub(super) states: Vec<State>,
    pub(super) pieces: Vec<PersistentString>,
    /// The positions of the states by the lengths of their strings. Each way comes from an earlier state.
    pub(super) shortest_first: Vec<usize>,
    state_numbers: HashMap<Name, u32>,
    piece_numbers: HashMap<Vec<u8>, u32>,
}

impl Strings {
    /// `None` if an append may be illegal or without effect, or if there are too many ways to split the strings.
    pub(super) fn new(history: &ObjectHistory<Kv>) -> Option<Self> {
        let mut strings = Self::default();
        strings.initial = strings.written(&history.init);
        strings.calls = history.calls.iter().map(|call| call.with(strings.step(&call.op))).collect();
        let lengths: BTreeSet<usize> = strings.piece_numbers.keys().map(Vec::len).collect();
        let is_no_string =
            |state: &State| state.is_written && matches!(state.name, Name::Other(id) if id != ValueId::NIL);
        if lengths.contains(&0) || (!lengths.is_empty() && strings.states.iter().any(is_no_string)) {
            return None;
        }
        strings.find_ways(&lengths)?;
        strings.drop_unreachable_ways();
        Some(strings)
    }

    fn step(&mut self, op: &KvOp) -> Step {
        Step::Whole(match op {
            KvOp::Get(value) | KvOp::Missing(value) => Access::Read(self.read(value.held())),
            KvOp::Put(value) | KvOp::Delete(value) => Access::Write(self.written(value.held())),
            KvOp::Cas(from, to) => Access::cas(self.read(from.held()), self.written(to.held())),
            KvOp::Refused(from, _) => Access::Differs(self.read(from.held())),
            KvOp::Append(piece) => {
                let next = self.pieces.len() as u32;
                let number = *self.piece_numbers.entry(piece.whole().as_bytes().into()).or_insert(next);
                self.pieces.extend((number == next).then(|| piece.clone()));
                return Step::Append(number);
            }
        })
    }

    fn read(&mut self, held: &KvState) -> u32 {
        let number = self.whole(held);
        self.states[number as usize].is_observed = true;
        number
    }

    fn written(&mut self, held: &KvState) -> u32 {
        let number = self.whole(held);
        self.states[number as usize].is_written = true;
        number
    }

    fn whole(&mut self, held: &KvState) -> u32 {
        self.number(match held {
            KvState::Text(text) => {
                let text = text.whole();
                Name::Prefix(Arc::clone(&text), text.len())
            }
            KvState::Other(id) => Name::Other(*id),
        })
    }

    fn number(&mut self, name: Name) -> u32 {
        *self.state_numbers.entry(name).or_insert_with_key(|name| {
            self.states.push(State {
                name: name.clone(),
                is_written: false,
                is_observed: false,
                ways: Vec::new(),
            });
            self.states.len() as u32 - 1
        })
    }

    /// Takes pieces of these lengths from the ends of the observed strings, in every possible way.
    fn find_ways(&mut self, lengths: &BTreeSet<usize>) -> Option<()> {
        let mut open = Vec::from_iter((0..self.states.len()).filter(|at| self.states[*at].is_observed));
        while let Some(at) = open.pop() {
            if self.states.len() > MAX_STATES_PER_CALL * (self.calls.len() + 1) {
                return None;
            }
            let Name::Prefix(text, end) = self.states[at].name.clone() else { continue };
            for start in lengths.iter().map_while(|length| end.checked_sub(*length)) {
                let Some(&piece) = self.piece_numbers.get(&text.as_bytes()[start..end]) else { continue };
                // An append to a missing key creates it.
                let missing = (start == 0).then_some(Name::Other(ValueId::NIL));
                for name in missing.into_iter().chain([Name::Prefix(Arc::clone(&text), start)]) {
                    let from = self.number(name);
                    self.states[at].ways.push(Way { from, piece });
                    if !std::mem::replace(&mut self.states[from as usize].is_observed, true) {
                        open.push(from as usize);
                    }
                }
            }
        }
        Some(())
    }

    fn drop_unreachable_ways(&mut self) {
        let length = |at: usize| self.states[at].name.bytes().len() as u64;
        self.shortest_first = sorted_by((0..self.states.len()).collect(), &length);
        let mut is_reachable = vec![false; self.states.len()];
        for at in &self.shortest_first {
            let state = &mut self.states[*at];
            state.ways.retain(|way| is_reachable[way.from as usize]);
            is_reachable[*at] = state.is_written || !state.ways.is_empty();
        }
    }

    /// The observed strings that can be reached. They share their beginnings.
    pub(super) fn observed(&self) -> HashSet<PersistentString> {
        let mut texts: Vec<Option<PersistentString>> = vec![None; self.states.len()];
        for at in self.shortest_first.iter().copied().filter(|at| self.states[*at].is_observed) {
            let state = &self.states[at];
            texts[at] = match (state.ways.first(), &state.name) {
                (Some(way), _) => {
                    let piece = &self.pieces[way.piece as usize];
                    Some(
                        texts[way.from as usize]
                            .as_ref()
                            .map_or_else(|| piece.clone(), |from| from.append(piece)),
                    )
                }
                (None, Name::Prefix(text, end)) if state.is_written => {
                    text.get(..*end).map(PersistentString::new)
                }
                (None, _) => None,
            };
        }
        texts.into_iter().flatten().collect()
    }
}
