//! Pairs each put with its take.

use crate::linearizable::{Call, DecisionProcedureResult, ValueId};
use crate::models::QueueOrStackOp;

/// A time after all events.
pub(super) const NEVER: u64 = u64::MAX;

/// Stands for a missing call: the value is an initial one, or was never taken.
pub(super) const NO_CALL: u32 = u32::MAX;

/// The put and the take of one value. Times are event indices, shifted to leave room for the initial values.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    pub(super) value: ValueId,
    /// The positions of the calls.
    pub(super) put: u32,
    pub(super) take: u32,
    /// The interval in which the put took effect.
    pub(super) put_from: u64,
    pub(super) put_by: u64,
    /// The interval in which the take took effect; [`NEVER`] if there is no take.
    pub(super) take_from: u64,
    pub(super) take_by: u64,
}

impl Pair {
    pub(super) fn is_taken(&self) -> bool {
        self.take != NO_CALL
    }

    /// Narrows both intervals: the put comes before the take.
    pub(super) fn narrow(&mut self) {
        self.put_by = self.put_by.min(self.take_by);
        self.take_from = self.take_from.max(self.put_from);
    }
}

/// A take that found the buffer empty.
#[derive(Clone, Copy, Debug)]
pub(super) struct EmptyTake {
    pub(super) call: u32,
    pub(super) from: u64,
    pub(super) by: u64,
}

/// A history with unique values.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    pub(super) pairs: Vec<Pair>,
    pub(super) empties: Vec<EmptyTake>,
    /// Whether there are crashed takes. They are in none of the pairs.
    pub(super) crashed_takes: bool,
    /// The crashed takes without a known value: invocation and call.
    pub(super) unknown_takes: Vec<(u64, u32)>,
    /// Whether there are crashed takes of a known value.
    pub(super) named_takes: bool,
}

impl Pairs {
    /// Whether there are crashed takes, and each of them may have removed any value.
    pub(super) fn has_only_unknown_takes(&self) -> bool {
        !self.unknown_takes.is_empty() && !self.named_takes
    }
}

/// An upper estimate of the memory for each call, in bytes.
pub(super) const BYTES_PER_CALL: usize = 3 * size_of::<Pair>();

/// The input of the algorithms.
#[derive(Clone, Copy)]
pub(super) struct BufferHistory<'a> {
    pub(super) initial: &'a [ValueId],
    pub(super) calls: &'a [Call<QueueOrStackOp>],
}

impl BufferHistory<'_> {
    /// The shifted time of an event.
    fn time(&self, event: u64) -> u64 {
        event.saturating_add(self.initial.len() as u64).min(NEVER - 1)
    }

    pub(super) fn from(&self, call: &Call<QueueOrStackOp>) -> u64 {
        self.time(call.invoke)
    }

    pub(super) fn by(&self, call: &Call<QueueOrStackOp>) -> u64 {
        self.time(call.complete.unwrap_or(NEVER))
    }

    /// The verdict that these values and these empty results have no legal order. If there are initial
    /// values, no operation can be left out.
    pub(super) fn illegal(&self, values: &[ValueId], empties: &[u32]) -> DecisionProcedureResult {
        let belongs = |call: &Call<QueueOrStackOp>| match call.op {
            QueueOrStackOp::Put(value) | QueueOrStackOp::Take(value) => {
                !self.initial.is_empty() || values.contains(&value)
            }
            // Without it, the value that it may have taken would be in the way.
            QueueOrStackOp::TakeUnknown => true,
            QueueOrStackOp::Empty => false,
        };
        let calls = self.calls.iter().enumerate();
        let mut core: Vec<usize> = calls.filter(|(_, call)| belongs(call)).map(|(at, _)| at).collect();
        core.extend(empties.iter().map(|call| *call as usize));
        core.sort_unstable();
        core.dedup();
        DecisionProcedureResult::Illegal { core }
    }

    /// One more than the largest number of a value.
    pub(super) fn values(&self) -> usize {
        let named = self.calls.iter().filter_map(|call| match call.op {
            QueueOrStackOp::Put(value) | QueueOrStackOp::Take(value) => Some(value.number()),
            QueueOrStackOp::Empty | QueueOrStackOp::TakeUnknown => None,
        });
        let initial = self.initial.iter().map(|value| value.number());
        named.chain(initial).max().map_or(0, |highest| highest as usize + 1)
    }

    /// The decision that these values and empty takes are illegal, with all takes of unknown values added to the proof.
    pub(super) fn illegal_with_unknown_takes(
        &self,
        values: &[ValueId],
        empties: &[u32],
    ) -> DecisionProcedureResult {
        let mut extra: Vec<u32> = Vec::new();
        if self.initial.is_empty() {
            let unknown = (0u32..).zip(self.calls).filter(|(_, call)| call.op == QueueOrStackOp::TakeUnknown);
            extra.extend(unknown.map(|(at, _)| at));
        }
        self.illegal(values, &[empties, &extra].concat())
    }

    /// The takes that found nothing, and the crashed takes.
    pub(super) fn others(&self) -> Pairs {
        let mut others = Pairs::default();
        for (at, call) in self.calls.iter().enumerate() {
            match (call.op, call.complete) {
                (QueueOrStackOp::Empty, Some(_)) => {
                    let empty = EmptyTake { call: at as u32, from: self.from(call), by: self.by(call) };
                    others.empties.push(empty);
                }
                (QueueOrStackOp::TakeUnknown, _) => others.unknown_takes.push((self.from(call), at as u32)),
                (QueueOrStackOp::Take(_), None) => others.named_takes = true,
                _ => {}
            }
        }
        others.crashed_takes = others.named_takes || !others.unknown_takes.is_empty();
        others
    }

    /// Checks that the algorithms for buffers can decide this history.
    ///
    /// # Errors
    /// Fails with an abstention if there are too many calls, or if a completed take does not say which value it removed.
    pub(super) fn qualify(&self) -> Result<(), DecisionProcedureResult> {
        if self.calls.len() >= NO_CALL as usize {
            return Err(DecisionProcedureResult::Abstain("there are too many operations"));
        }
        let silent =
            |call: &Call<QueueOrStackOp>| call.op == QueueOrStackOp::TakeUnknown && call.complete.is_some();
        if self.calls.iter().any(silent) {
            return Err(DecisionProcedureResult::Abstain(
                "a completed operation does not record which value it removed",
            ));
        }
        Ok(())
    }

    /// Pairs puts with takes.
    ///
    /// # Errors
    /// Fails if a value was taken without a put, taken twice, or taken before its put: then the history is illegal. Also
    /// fails if the values are not unique.
    pub(super) fn pairs(&self) -> Result<Pairs, DecisionProcedureResult> {
        self.qualify()?;
        let mut pairing = Pairing::new(*self);
        for at in 0..self.calls.len() {
            pairing.sort(at);
        }
        pairing.finish()
    }
}

/// Builds the pairs.
struct Pairing<'a> {
    history: BufferHistory<'a>,
    /// The pair of each value, by the number of the value.
    indices: Vec<u32>,
    pairs: Vec<Pair>,
    has_put: Vec<bool>,
    twice_taken: Option<ValueId>,
    /// Whether a value was put twice.
    duplicates: bool,
}

impl<'a> Pairing<'a> {
    fn new(history: BufferHistory<'a>) -> Self {
        let count = history.calls.len() / 2 + 1;
        let mut pairing = Self {
            history,
            indices: vec![NO_CALL; history.values()],
            pairs: Vec::with_capacity(count),
            has_put: Vec::with_capacity(count),
            twice_taken: None,
            duplicates: false,
        };
        for (at, value) in history.initial.iter().enumerate() {
            pairing.put(*value, NO_CALL, (at as u64, at as u64));
        }
        pairing
    }

    fn index(&mut self, value: ValueId) -> usize {
        let index = &mut self.indices[value.number() as usize];
        if *index == NO_CALL {
            *index = self.pairs.len() as u32;
            self.has_put.push(false);
            self.pairs.push(Pair {
                value,
                put: NO_CALL,
                take: NO_CALL,
                put_from: NEVER,
                put_by: NEVER,
                take_from: NEVER,
                take_by: NEVER,
            });
        }
        *index as usize
    }

    fn put(&mut self, value: ValueId, call: u32, span: (u64, u64)) {
        let index = self.index(value);
        self.duplicates |= std::mem::replace(&mut self.has_put[index], true);
        let pair = &mut self.pairs[index];
        pair.put = call;
        (pair.put_from, pair.put_by) = span;
    }

    /// Records the call at position `at` in the pair of its value, if it is a put or a completed take.
    ///
    /// A second take of a value is only noted in `twice_taken`. Crashed takes and takes that found nothing belong to no pair;
    /// `BufferHistory::others` collects them.
    fn sort(&mut self, at: usize) {
        let call = &self.history.calls[at];
        let span = (self.history.from(call), self.history.by(call));
        match call.op {
            QueueOrStackOp::Put(value) => self.put(value, at as u32, span),
            QueueOrStackOp::Take(value) if call.complete.is_some() => {
                let index = self.index(value);
                let pair = &mut self.pairs[index];
                if pair.is_taken() {
                    self.twice_taken.get_or_insert(value);
                    return;
                }
                pair.take = at as u32;
                (pair.take_from, pair.take_by) = span;
            }
            QueueOrStackOp::Take(_) | QueueOrStackOp::Empty | QueueOrStackOp::TakeUnknown => {}
        }
    }

    /// The value with the first take that is illegal in every order, even if the value is checked alone.
    fn first_illegal(&self) -> Option<ValueId> {
        let pairs = self.pairs.iter().zip(&self.has_put);
        let unfounded = pairs.filter(|(pair, has_put)| {
            pair.is_taken() && (!**has_put || (!self.duplicates && pair.take_by < pair.put_from))
        });
        let first = unfounded.min_by_key(|(pair, _)| pair.take_by).map(|(pair, _)| pair.value);
        if self.duplicates { first } else { first.or(self.twice_taken) }
    }

    fn finish(mut self) -> Result<Pairs, DecisionProcedureResult> {
        if let Some(value) = self.first_illegal() {
            return Err(self.history.illegal(&[value], &[]));
        }
        if self.duplicates {
            return Err(DecisionProcedureResult::Abstain("a value was added more than once"));
        }
        let calls = self.history.calls;
        let happened = |pair: &Pair| {
            pair.is_taken() || pair.put == NO_CALL || calls[pair.put as usize].complete.is_some()
        };
        self.pairs.retain(happened);
        self.pairs.iter_mut().for_each(Pair::narrow);
        Ok(Pairs { pairs: self.pairs, ..self.history.others() })
    }
}
