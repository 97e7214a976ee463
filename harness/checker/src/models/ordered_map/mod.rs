//! An ordered map: get, put and delete of single keys, and scans of ranges of keys.
//!
//! The whole map is one object, because a scan reads many keys at one instant. So the keys of the map are in the values of the
//! operations, and the key of an operation names the map, if there are several. [`OrderedMap::regroup`] converts a history
//! that has the keys of the map as the keys of its operations.
//!
//! | operation | is invoked with | completes with |
//! |---|---|---|
//! | `put` (`write`, `set`) | `[key, value]` | |
//! | `delete` | `key` or `[key, nil]` | |
//! | `get` (`read`) | `key`, or `[key, nil]` | the value, or `[key, value]`; the value of a missing key is nil |
//! | `scan` | `[start, end]` or `[start, end, limit]` | an object of keys and values, or a list of `[key, value]` in ascending order |
//!
//! A range has its start and not its end, and nil leaves a side open. If a `get` or `delete` failed with `key-does-not-exist`,
//! the key was missing. A successful delete says nothing about the value before it.
//!
//! Not supported: scans in descending order, and deletes of ranges.

mod groups;
mod op;
mod scan;
mod why;

use std::sync::Arc;

use foldhash::HashSet;
pub(crate) use op::held;
pub use op::{MapEntry, MapOp};
use ordalia_history::verdict::Message;
use ordalia_history::{Operation, Value};
pub use scan::Scan;
use serde_json::Map;

use crate::Checker;
use crate::linearizable::model_info::{ModelError, ModelInfo, checker};
use crate::linearizable::{
    BudgetLimit, Call, Linearizable, MemoryReservation, Model, ObjectHistory, OperationDependency, ParsedOp,
    ReachableResults, SearchHeuristic, UnsupportedOperation, ValueId, ValueInterner, guides,
};

/// The entry of the model `ordered-map` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: OrderedMap::NAME,
    about: "a map sorted by key: get, put, delete and range scans",
    make: |initial, algorithm| checker(OrderedMap::new(entries(initial)?), algorithm),
    fits: |names| names.has(&[op::SCAN], &[&op::GETS[..], &op::PUTS[..], &[op::DELETE]].concat()),
};

/// The maximum number of entries shown per state or result.
const SHOWN: usize = 16;

/// Reads an initial value: an object of keys and their values.
fn entries(initial: Option<&Value>) -> Result<Map<String, Value>, ModelError> {
    match initial {
        None | Some(Value::Null) => Ok(Map::new()),
        Some(Value::Object(entries)) => Ok(entries.clone()),
        Some(other) => Err(ModelError::initial(OrderedMap::NAME, "an object mapping keys to values", other)),
    }
}

/// The `ordered-map` model.
#[derive(Clone, Debug, Default)]
pub struct OrderedMap {
    initial: Map<String, Value>,
}

/// The map's entries, sorted by each key's string form.
pub type MapEntries = Arc<[MapEntry]>;

impl OrderedMap {
    /// The name of the model on the command line.
    pub const NAME: &str = "ordered-map";

    /// Creates a map with the given initial entries.
    pub fn new(initial: Map<String, Value>) -> Self {
        Self { initial }
    }

    /// Returns this model's checker, using the default algorithm.
    pub fn checker(self) -> Box<dyn Checker> {
        Box::new(Linearizable::new(self))
    }
}

/// Entries as text: `{a=1 b=2}`.
fn show_entries<'a>(mut entries: impl Iterator<Item = &'a MapEntry>, values: &ValueInterner) -> String {
    let mut shown = Vec::new();
    for (key, value) in entries.by_ref().take(SHOWN) {
        shown.push(format!("{key}={}", values.text(*value)));
    }
    if entries.next().is_some() {
        shown.push("…".to_owned());
    }
    format!("{{{}}}", shown.join(" "))
}

/// An operation as text: `put a=1`.
fn show(op: &MapOp, values: &ValueInterner) -> String {
    match op {
        MapOp::Put((key, ValueId::NIL)) => format!("delete {key}"),
        MapOp::Put((key, value)) => format!("put {key}={}", values.text(*value)),
        MapOp::Get((key, value)) => format!("get {key}={}", values.text(*value)),
        MapOp::Scan(scan) => format!("scan {}", show_entries(scan.rows.iter(), values)),
    }
}

/// The initial entries, and every entry that may have been written.
struct ReachableEntries(HashSet<MapEntry>);

impl ReachableResults<MapOp> for ReachableEntries {
    fn allows(&self, op: &MapOp) -> bool {
        match op {
            MapOp::Put(_) | MapOp::Get((_, ValueId::NIL)) => true,
            MapOp::Get(entry) => self.0.contains(entry),
            MapOp::Scan(scan) => scan.defect.is_none() && scan.rows.iter().all(|row| self.0.contains(row)),
        }
    }

    fn note(&mut self, op: &MapOp) {
        if let MapOp::Put(entry) = op {
            self.0.insert(entry.clone());
        }
    }
}

impl Model for OrderedMap {
    type State = MapEntries;
    type Op = MapOp;

    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn object(&self) -> &'static str {
        "map"
    }

    fn init(&self, values: &mut ValueInterner) -> MapEntries {
        let mut entries: Vec<MapEntry> = Vec::new();
        for (key, value) in self.initial.iter().filter(|(_, value)| !value.is_null()) {
            entries.push((key.as_str().into(), values.intern(value)));
        }
        entries.sort();
        entries.into()
    }

    fn parse(
        &self,
        operation: &Operation,
        values: &mut ValueInterner,
    ) -> Result<ParsedOp<MapOp>, UnsupportedOperation> {
        op::parse(Self::NAME, operation, values)
    }

    fn step(&self, state: &MapEntries, op: &MapOp) -> Option<MapEntries> {
        match op {
            MapOp::Get((key, value)) => (held(state, key) == *value).then(|| Arc::clone(state)),
            MapOp::Scan(scan) => scan.is_legal_in(state).then(|| Arc::clone(state)),
            MapOp::Put(entry) => {
                let (key, value) = entry;
                let before = &state[..state.partition_point(|(other, _)| other < key)];
                let after = &state[state.partition_point(|(other, _)| other <= key)..];
                let written = (*value != ValueId::NIL).then_some(entry);
                Some(before.iter().chain(written).chain(after).cloned().collect())
            }
        }
    }

    fn heap_bytes(&self, state: &MapEntries) -> usize {
        size_of_val(&**state) + 2 * size_of::<usize>()
    }

    fn is_observation(&self, op: &MapOp) -> bool {
        !matches!(op, MapOp::Put(_))
    }

    fn depends_on_state(&self, op: &MapOp) -> bool {
        self.is_observation(op)
    }

    fn reachable(&self, init: &MapEntries) -> Option<Box<dyn ReachableResults<MapOp>>> {
        Some(Box::new(ReachableEntries(init.iter().cloned().collect())))
    }

    /// A result depends on the puts of its values, and on the deletes of the keys that it lacks. It does not name these keys,
    /// so all deletes stay. Without some puts, no further key exists.
    fn dependency(&self, op: &MapOp) -> OperationDependency {
        match op {
            MapOp::Put((_, ValueId::NIL)) => OperationDependency::Kept,
            MapOp::Get((_, ValueId::NIL)) => OperationDependency::Values(Vec::new()),
            MapOp::Put((_, value)) | MapOp::Get((_, value)) => OperationDependency::Values(vec![*value]),
            MapOp::Scan(scan) => {
                OperationDependency::Values(scan.rows.iter().map(|(_, value)| *value).collect())
            }
        }
    }

    fn guide(
        &self,
        history: &ObjectHistory<Self>,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
        guides::ordered_map_guide(history, reservation)
    }

    fn renumber(&self, state: &MapEntries, new: &mut dyn FnMut(ValueId) -> ValueId) -> Option<MapEntries> {
        Some(state.iter().map(|(key, value)| (Arc::clone(key), new(*value))).collect())
    }

    fn why(&self, calls: &[Call<MapOp>], stuck: usize, values: &ValueInterner) -> Option<Message> {
        why::Context { initial: &self.initial, calls, stuck, values }.explain()
    }

    fn show_state(&self, state: &MapEntries, values: &ValueInterner) -> String {
        show_entries(state.iter(), values)
    }

    fn show(&self, op: &MapOp, values: &ValueInterner) -> String {
        show(op, values)
    }

    fn claim(&self, op: &MapOp, values: &ValueInterner) -> String {
        match op {
            MapOp::Put((key, ValueId::NIL)) => format!("deleted key {key}"),
            MapOp::Put((key, value)) => format!("wrote {} to key {key}", values.text(*value)),
            MapOp::Get((key, ValueId::NIL)) => format!("found no key {key}"),
            MapOp::Get((key, value)) => format!("returned {} for key {key}", values.text(*value)),
            MapOp::Scan(scan) => {
                format!("returned {} for {}", show_entries(scan.rows.iter(), values), scan.asked)
            }
        }
    }

    fn legal(&self, state: &MapEntries, op: &MapOp, values: &ValueInterner) -> String {
        match op {
            MapOp::Put(_) => show(op, values),
            MapOp::Get((key, _)) => show(&MapOp::Get((Arc::clone(key), held(state, key))), values),
            MapOp::Scan(scan) => {
                let rows = state.iter().filter(|(key, _)| scan.covered.contains(key));
                format!("scan {}", show_entries(rows, values))
            }
        }
    }
}
