//! Gives an ordered map the guide of several registers.
//!
//! Once all keys of a history are known, each is a register that holds nil while the key is missing. A scan is then a
//! transaction that reads all registers of its range. The calls keep their positions, so an order of the one history is an
//! order of the other.

use std::sync::Arc;

use foldhash::HashMap;

use super::{SearchHeuristic, multi_register_guide};
use crate::key_range::KeyIndex;
use crate::linearizable::{BudgetLimit, MemoryReservation, ObjectHistory, ValueId};
use crate::models::{MapEntry, MapOp, MultiRegister, OrderedMap, RegisterAccess, held};

/// The numbers of the registers, and of the pairs of a register and a value.
struct Numbers<'a> {
    /// All keys, sorted. The number of a register is its position.
    keys: Vec<&'a Arc<str>>,
    pairs: HashMap<(ValueId, ValueId), ValueId>,
}

impl<'a> Numbers<'a> {
    fn new(history: &'a ObjectHistory<OrderedMap>) -> Self {
        let mut keys: Vec<&Arc<str>> = history.init.iter().map(|(key, _)| key).collect();
        for call in &history.calls {
            match &call.op {
                MapOp::Put((key, _)) | MapOp::Get((key, _)) => keys.push(key),
                MapOp::Scan(scan) => keys.extend(scan.rows.iter().map(|(key, _)| key)),
            }
        }
        keys.sort_unstable();
        keys.dedup();
        Self { keys, pairs: HashMap::default() }
    }

    fn register(&self, key: &Arc<str>) -> ValueId {
        ValueId::new(self.keys.binary_search(&key).expect("every key of the history is listed") as u32)
    }

    fn step(&mut self, writes: bool, key: &Arc<str>, value: ValueId) -> RegisterAccess {
        let register = self.register(key);
        let next = ValueId::new(self.pairs.len() as u32);
        let pair = *self.pairs.entry((register, value)).or_insert(next);
        RegisterAccess { writes, register, value, pair }
    }
}

/// The guide for an ordered map. It has only a search.
pub(crate) fn ordered_map_guide(
    history: &ObjectHistory<OrderedMap>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    let mut numbers = Numbers::new(history);
    let index = KeyIndex::new(numbers.keys.iter().map(|key| (Arc::clone(key), *key)));
    let mut calls = Vec::new();
    for call in &history.calls {
        let mut steps = Vec::new();
        match &call.op {
            MapOp::Put((key, value)) => steps.push(numbers.step(true, key, *value)),
            MapOp::Get((key, value)) => steps.push(numbers.step(false, key, *value)),
            MapOp::Scan(scan) => {
                for key in index.within(&scan.covered) {
                    steps.push(numbers.step(false, key, held(&scan.rows, key)));
                }
            }
        }
        reservation.charge(size_of_val(steps.as_slice()))?;
        calls.push(call.with(steps.into()));
    }

    // The entries are sorted by their keys, so the registers are sorted by their numbers.
    let register = |(key, value): &MapEntry| (numbers.register(key), *value);
    let init = history.init.iter().map(register).collect();
    multi_register_guide(&ObjectHistory::<MultiRegister> { init, calls }, reservation)
}
