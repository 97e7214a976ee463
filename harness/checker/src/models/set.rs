//! A set with add and read, and optionally remove and contains.
//!
//! `add` and `remove` are invoked with the element. They succeed even if the element is already in the set,
//! or is not in it. `read` completes with the list of all elements, in any order and each once;
//! nil is the empty list.
//! `contains` is invoked with the element, and completes with `[element, true]` or `[element, false]`.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use ordalia_history::verdict::wording::at_event;
use ordalia_history::verdict::{Message, message};
use ordalia_history::{Operation, Outcome, Value};

use super::persistent::Multiset;
use super::value_set::ReachableValues;
use super::words::{ParseContext, brief};
use crate::Checker;
use crate::linearizable::model_info::{ModelInfo, checker, list};
use crate::linearizable::{
    BudgetLimit, Call, DecisionProcedure, Linearizable, MemoryReservation, Model, ObjectHistory,
    OperationDependency, ParsedOp, ReachableResults, SearchHeuristic, SetDecisionProcedure,
    UnsupportedOperation, ValueId, ValueInterner, guides,
};

/// The entry of the model `set` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "set",
    about: "a set: add, remove, contains, read (returns all elements); initial value is a list",
    make: |initial, algorithm| checker(Set::new(list("set", initial)?), algorithm),
    fits: |names| {
        names.has(&["add", "remove", "contains"], &["read"])
            && !names.returned("read", |read| read.output.is_number())
    },
};

/// The `set` model.
#[derive(Clone, Debug, Default)]
pub struct Set {
    initial: Vec<Value>,
}

/// An operation on a set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SetOp {
    /// The element was added, or was already present.
    Add(ValueId),
    /// The element was removed, or was already absent.
    Remove(ValueId),
    /// A membership test and its result.
    Contains(ValueId, bool),
    /// The set held exactly these elements.
    Read(SetElements),
}

/// The elements that a read returned, without duplicates.
#[derive(Clone, Debug)]
pub struct SetElements {
    /// The elements, sorted by their numbers.
    list: Arc<[ValueId]>,
    hash: u64,
}

impl SetElements {
    /// Creates a set from elements that may be unsorted and contain duplicates.
    pub fn new(mut elements: Vec<ValueId>) -> Self {
        elements.sort_unstable();
        elements.dedup();
        let hash = Multiset::hash_of(&elements);
        Self { list: elements.into(), hash }
    }

    /// Returns the elements, sorted by ID.
    pub fn list(&self) -> &[ValueId] {
        &self.list
    }

    /// Whether a set holds exactly these elements.
    fn are_all_of(&self, state: &Multiset) -> bool {
        state.hash_sum() == self.hash
            && state.len() == self.list.len() as u64
            && state.iter().eq(self.list.iter().copied())
    }
}

impl PartialEq for SetElements {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.list, &other.list) || (self.hash == other.hash && self.list == other.list)
    }
}

impl Eq for SetElements {}

impl Hash for SetElements {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

impl Set {
    /// Creates a set with the given initial elements.
    pub fn new(initial: Vec<Value>) -> Self {
        Self { initial }
    }

    /// Returns this model's linearizability checker.
    pub fn checker(self) -> Box<dyn Checker> {
        Box::new(Linearizable::new(self))
    }
}

/// The elements that a read returned.
fn parse_read(
    operation: &Operation,
    values: &mut ValueInterner,
) -> Result<ParsedOp<SetOp>, UnsupportedOperation> {
    let context = ParseContext { model: "set", operation };
    let list = match &operation.output {
        Value::Array(list) => list.as_slice(),
        // A set that does not exist yet reads as nil.
        Value::Null => &[],
        _ => return Err(context.output("a list of elements")),
    };
    let mut elements: Vec<ValueId> = list.iter().map(|element| values.intern(element)).collect();
    elements.sort_unstable();
    // No state explains a duplicate. It becomes an element that nobody has added, which every algorithm refutes.
    if let Some(pair) = elements.array_windows().find(|[first, second]| first == second) {
        let duplicate = Value::from(format!("duplicate of {}", values.text(pair[0])));
        elements.push(values.intern(&duplicate));
    }
    Ok(ParsedOp::Required(SetOp::Read(SetElements::new(elements))))
}

fn parse_contains(
    operation: &Operation,
    values: &mut ValueInterner,
) -> Result<ParsedOp<SetOp>, UnsupportedOperation> {
    match operation.output.as_array().map(Vec::as_slice) {
        Some([element, Value::Bool(held)]) => {
            Ok(ParsedOp::Required(SetOp::Contains(values.intern(element), *held)))
        }
        _ => Err(ParseContext { model: "set", operation }.output("[element, true or false]")),
    }
}

impl Model for Set {
    type State = Multiset;
    type Op = SetOp;

    fn name(&self) -> &'static str {
        "set"
    }

    fn object(&self) -> &'static str {
        "set"
    }

    fn init(&self, values: &mut ValueInterner) -> Multiset {
        let mut elements: Vec<ValueId> = self.initial.iter().map(|value| values.intern(value)).collect();
        elements.sort_unstable();
        elements.dedup();
        elements.into_iter().collect()
    }

    fn parse(
        &self,
        operation: &Operation,
        values: &mut ValueInterner,
    ) -> Result<ParsedOp<SetOp>, UnsupportedOperation> {
        let outcome = operation.outcome;
        let effect = |op| ParsedOp::update(op, outcome);
        match operation.f.as_str() {
            "add" => Ok(effect(SetOp::Add(values.intern(&operation.input)))),
            "remove" => Ok(effect(SetOp::Remove(values.intern(&operation.input)))),
            // Without a completion its result is unknown.
            "read" | "contains" if outcome != Outcome::Ok => Ok(ParsedOp::Ignored),
            "read" => parse_read(operation, values),
            "contains" => parse_contains(operation, values),
            _ => Err(ParseContext { model: "set", operation }.name("add, remove, contains or read")),
        }
    }

    fn step(&self, state: &Multiset, op: &SetOp) -> Option<Multiset> {
        match op {
            SetOp::Add(element) if state.count(*element) == 0 => Some(state.with(*element)),
            SetOp::Add(_) => Some(state.clone()),
            SetOp::Remove(element) => Some(state.without(*element).unwrap_or_else(|| state.clone())),
            SetOp::Contains(element, held) => ((state.count(*element) > 0) == *held).then(|| state.clone()),
            SetOp::Read(elements) => elements.are_all_of(state).then(|| state.clone()),
        }
    }

    fn heap_bytes(&self, state: &Multiset) -> usize {
        state.bytes_of_a_version()
    }

    fn is_observation(&self, op: &SetOp) -> bool {
        matches!(op, SetOp::Contains(..) | SetOp::Read(_))
    }

    fn depends_on_state(&self, op: &SetOp) -> bool {
        matches!(op, SetOp::Contains(..) | SetOp::Read(_))
    }

    fn reachable(&self, init: &Multiset) -> Option<Box<dyn ReachableResults<SetOp>>> {
        Some(Box::new(ReachableValues {
            values: init.iter().collect(),
            found: |op: &SetOp, values| match op {
                SetOp::Contains(element, true) => values.has(*element),
                SetOp::Read(elements) => elements.list.iter().all(|element| values.has(*element)),
                SetOp::Contains(_, false) | SetOp::Add(_) | SetOp::Remove(_) => true,
            },
            put: |op| if let SetOp::Add(element) = op { Some(*element) } else { None },
        }))
    }

    fn dependency(&self, op: &SetOp) -> OperationDependency {
        match op {
            SetOp::Add(element) | SetOp::Remove(element) | SetOp::Contains(element, _) => {
                OperationDependency::Values(vec![*element])
            }
            SetOp::Read(_) => OperationDependency::AllValues,
        }
    }

    fn decision_procedures(&self) -> Vec<Box<dyn DecisionProcedure<Self>>> {
        vec![Box::new(SetDecisionProcedure)]
    }

    /// Finds an update that has completed before a `contains`, and that nothing can have undone.
    fn why(&self, calls: &[Call<SetOp>], stuck: usize, values: &ValueInterner) -> Option<Message> {
        let Call { op: SetOp::Contains(element, held), invoke, complete: Some(end) } = *calls.get(stuck)?
        else {
            return None;
        };
        let add = (SetOp::Add(element), "added");
        let remove = (SetOp::Remove(element), "removed");
        let ((claimed, undone), (opposite, done)) = if held { (add, remove) } else { (remove, add) };
        let is_earlier =
            |call: &&Call<SetOp>| call.op == opposite && call.complete.is_some_and(|at| at < invoke);
        let last = calls.iter().rfind(is_earlier)?;
        let may_undo = |call: &Call<SetOp>| {
            call.op == claimed && call.invoke < end && call.complete.is_none_or(|at| at > last.invoke)
        };
        let shown = values.text(element);
        let completed = at_event(last.complete?);
        (!calls.iter().any(may_undo))
            .then(|| message!("{shown} was {done}{} before this began, and not {undone} since", completed))
    }

    fn state_after(&self, op: &SetOp) -> Option<Multiset> {
        let SetOp::Read(elements) = op else { return None };
        Some(elements.list.iter().copied().collect())
    }

    fn renumber(&self, state: &Multiset, new: &mut dyn FnMut(ValueId) -> ValueId) -> Option<Multiset> {
        Some(state.iter().map(new).collect())
    }

    fn guide(
        &self,
        history: &ObjectHistory<Self>,
        reservation: &mut MemoryReservation<'_>,
    ) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
        guides::set_guide(history, reservation)
    }

    fn show_state(&self, state: &Multiset, values: &ValueInterner) -> String {
        shown(&state.iter().collect::<Vec<_>>(), values)
    }

    fn show(&self, op: &SetOp, values: &ValueInterner) -> String {
        match op {
            SetOp::Add(element) => format!("add {}", values.text(*element)),
            SetOp::Remove(element) => format!("remove {}", values.text(*element)),
            SetOp::Contains(element, true) => format!("contains {}", values.text(*element)),
            SetOp::Contains(element, false) => format!("does not contain {}", values.text(*element)),
            SetOp::Read(elements) => format!("read {}", shown(&elements.list, values)),
        }
    }

    fn claim(&self, op: &SetOp, values: &ValueInterner) -> String {
        match op {
            SetOp::Add(element) => format!("added {}", values.text(*element)),
            SetOp::Remove(element) => format!("removed {}", values.text(*element)),
            SetOp::Contains(element, true) => format!("found {}", values.text(*element)),
            SetOp::Contains(element, false) => format!("did not find {}", values.text(*element)),
            SetOp::Read(elements) => format!("returned {}", shown(&elements.list, values)),
        }
    }

    fn legal(&self, state: &Multiset, op: &SetOp, values: &ValueInterner) -> String {
        match op {
            SetOp::Add(_) | SetOp::Remove(_) => self.show(op, values),
            SetOp::Contains(element, _) => {
                self.show(&SetOp::Contains(*element, state.count(*element) > 0), values)
            }
            SetOp::Read(elements) => {
                let (also, without) = difference(state, elements);
                let held = shown(&state.iter().collect::<Vec<_>>(), values);
                let mut text = format!("read {held}");
                if !also.is_empty() {
                    text += &format!(", including {}", brief(&also, ", ", values));
                }
                if !without.is_empty() {
                    text += &format!(", without {}", brief(&without, ", ", values));
                }
                text
            }
        }
    }
}

fn shown(elements: &[ValueId], values: &ValueInterner) -> String {
    format!("{{{}}}", brief(elements, ", ", values))
}

/// The elements that the set has in addition, and those that it lacks.
fn difference(state: &Multiset, elements: &SetElements) -> (Vec<ValueId>, Vec<ValueId>) {
    let also = state.iter().filter(|element| elements.list.binary_search(element).is_err()).collect();
    let without = elements.list.iter().copied().filter(|element| state.count(*element) == 0).collect();
    (also, without)
}
