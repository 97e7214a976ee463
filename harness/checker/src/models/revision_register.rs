//! A register with increasing revisions, which may start anywhere and have gaps, as when many keys share one
//! counter.
//!
//! The operations are the same as for `versioned-register`. `read` completes with `[value, revision]`, or
//! with nil if nothing has been written yet. `write` is invoked with the value, and `cas` with `[revision,
//! value]`; both complete with the new revision. A cas with a null revision takes effect only if nothing has
//! been written yet. For a failed cas, `precondition-failed` means that the revision did not match, and
//! `key-does-not-exist` that nothing had been written.
//!
//! An indeterminate write has an unknown revision. The state tracks what is known about that revision until a
//! read reveals it.
//!
//! Not supported: deletes.

use ordalia_history::{Operation, Outcome, Value};

use super::value_set::ReachableValues;
use super::words::{ParseContext, returned_false};
use crate::linearizable::model_info::{ModelInfo, any, checker};
use crate::linearizable::{
    DecisionProcedure, Model, OperationDependency, ParsedOp, ReachableResults,
    RevisionRegisterDecisionProcedure, UnsupportedOperation, ValueId, ValueInterner,
};

/// The entry of the model `revision-register` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "revision-register",
    about: "like versioned-register, but versions may increase by any amount; starts empty, or with a \
         value at any revision",
    make: |initial, algorithm| checker(RevisionRegister { initial: any(initial) }, algorithm),
    fits: |_| false,
};

/// The `revision-register` model.
#[derive(Clone, Debug, Default)]
pub struct RevisionRegister {
    /// The initial value, whose revision is unknown, or null if the register is initially empty.
    pub initial: Value,
}

/// What is known about the revision of a value.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Revision {
    /// An operation has observed the revision.
    Known(u64),
    /// The revision is at least the given bound and is not in the exclusion list. The list is sorted, and all
    /// its entries exceed the bound.
    AtLeast(u64, Vec<u64>),
}

/// The register's value and revision, or `None` if it is empty.
pub type RevisionRegisterState = Option<(ValueId, Revision)>;

/// An operation on a register with revisions. An expected revision of `None` denotes the empty register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RevisionOp {
    /// The register held this value and revision, or was empty.
    Read(Option<(ValueId, u64)>),
    /// The register was set to the given value. Includes the new revision if one was returned.
    Write(ValueId, Option<u64>),
    /// The register had the expected revision and was set to the given value. Includes the new revision if
    /// one was returned.
    Cas(Option<u64>, ValueId, Option<u64>),
    /// A cas was rejected, so the register had a different revision.
    Refused(Option<u64>),
}

impl Revision {
    fn lowest(&self) -> u64 {
        let (Self::Known(lowest) | Self::AtLeast(lowest, _)) = self;
        *lowest
    }

    fn may_be(&self, revision: u64) -> bool {
        match self {
            Self::Known(known) => *known == revision,
            Self::AtLeast(lowest, excluded) => *lowest <= revision && !excluded.contains(&revision),
        }
    }

    /// What is known if the revision is not this one; `None` if it is.
    fn without(&self, revision: u64) -> Option<Self> {
        let Self::AtLeast(lowest, excluded) = self else {
            return (!self.may_be(revision)).then(|| self.clone());
        };
        let mut lowest = *lowest;
        let mut excluded = excluded.clone();
        if self.may_be(revision) {
            excluded.insert(excluded.partition_point(|other| *other < revision), revision);
        }
        while excluded.first() == Some(&lowest) {
            lowest = excluded.remove(0).checked_add(1)?;
        }
        Some(Self::AtLeast(lowest, excluded))
    }
}

/// The state after a write that follows a revision, or the empty register.
fn written(before: Option<u64>, value: ValueId, returned: Option<u64>) -> Option<RevisionRegisterState> {
    let lowest = before.map_or(Some(0), |before| before.checked_add(1))?;
    let revision = returned.map_or(Revision::AtLeast(lowest, Vec::new()), Revision::Known);
    (revision.lowest() >= lowest).then_some(Some((value, revision)))
}

/// The revision that a write or a cas returned.
fn returned(context: &ParseContext<'_>) -> Result<Option<u64>, UnsupportedOperation> {
    let Operation { output, outcome, .. } = context.operation;
    if *outcome != Outcome::Ok || output.is_null() {
        return Ok(None);
    }
    let number = output.get("revision").or(output.get("version")).unwrap_or(output);
    number.as_u64().map(Some).ok_or_else(|| context.output("a revision"))
}

fn read(context: &ParseContext<'_>, values: &mut ValueInterner) -> Result<RevisionOp, UnsupportedOperation> {
    let output = &context.operation.output;
    let found = match output.as_array().map(Vec::as_slice) {
        Some([Value::Null, Value::Null]) => Some(None),
        Some([value, number]) => number.as_u64().map(|revision| Some((values.intern(value), revision))),
        _ => output.is_null().then_some(None),
    };
    found.map(RevisionOp::Read).ok_or_else(|| context.output("[value, revision] or nil"))
}

fn cas(
    context: &ParseContext<'_>,
    values: &mut ValueInterner,
) -> Result<ParsedOp<RevisionOp>, UnsupportedOperation> {
    let operation = context.operation;
    let (at, value) = match operation.input.as_array().map(Vec::as_slice) {
        Some([at, value]) if at.is_null() || at.is_u64() => (at.as_u64(), value),
        _ => return Err(context.input("[revision, value]")),
    };
    Ok(match operation.outcome {
        Outcome::Fail if operation.has_error("precondition-failed") => {
            ParsedOp::Required(RevisionOp::Refused(at))
        }
        Outcome::Ok if returned_false(operation) => ParsedOp::Required(RevisionOp::Refused(at)),
        Outcome::Fail if operation.has_error("key-does-not-exist") => {
            ParsedOp::Required(RevisionOp::Read(None))
        }
        outcome => ParsedOp::update(RevisionOp::Cas(at, values.intern(value), returned(context)?), outcome),
    })
}

fn condition(at: Option<u64>) -> String {
    at.map_or("nothing".to_owned(), |at| format!("revision {at}"))
}

fn with_revision(value: ValueId, returned: Option<u64>, values: &ValueInterner) -> String {
    let revision = returned.map_or(String::new(), |revision| format!(" (revision {revision})"));
    format!("{}{revision}", values.text(value))
}

impl Model for RevisionRegister {
    type State = RevisionRegisterState;
    type Op = RevisionOp;

    fn name(&self) -> &'static str {
        "revision-register"
    }

    fn object(&self) -> &'static str {
        "register"
    }

    fn init(&self, values: &mut ValueInterner) -> RevisionRegisterState {
        (!self.initial.is_null()).then(|| (values.intern(&self.initial), Revision::AtLeast(0, Vec::new())))
    }

    fn parse(
        &self,
        operation: &Operation,
        values: &mut ValueInterner,
    ) -> Result<ParsedOp<RevisionOp>, UnsupportedOperation> {
        let context = ParseContext { model: self.name(), operation };
        match (operation.f.as_str(), operation.outcome) {
            ("read", Outcome::Ok) => read(&context, values).map(ParsedOp::Required),
            ("read", _) => Ok(ParsedOp::Ignored),
            ("write", outcome) => Ok(ParsedOp::update(
                RevisionOp::Write(values.intern(&operation.input), returned(&context)?),
                outcome,
            )),
            ("cas", _) => cas(&context, values),
            _ => Err(context.name("read, write or cas")),
        }
    }

    fn step(&self, state: &RevisionRegisterState, op: &RevisionOp) -> Option<RevisionRegisterState> {
        match (*op, state) {
            (RevisionOp::Read(None) | RevisionOp::Refused(Some(_)), None) => Some(None),
            (RevisionOp::Read(Some((value, shown))), Some((held, revision))) => {
                (value == *held && revision.may_be(shown)).then_some(Some((value, Revision::Known(shown))))
            }
            (RevisionOp::Write(value, returned), _) => {
                written(state.as_ref().map(|(_, revision)| revision.lowest()), value, returned)
            }
            (RevisionOp::Cas(None, value, returned), None) => written(None, value, returned),
            (RevisionOp::Cas(Some(at), value, returned), Some((_, revision))) if revision.may_be(at) => {
                written(Some(at), value, returned)
            }
            (RevisionOp::Refused(None), Some(_)) => Some(state.clone()),
            (RevisionOp::Refused(Some(at)), Some((held, revision))) => {
                Some(Some((*held, revision.without(at)?)))
            }
            _ => None,
        }
    }

    fn heap_bytes(&self, state: &RevisionRegisterState) -> usize {
        match state {
            Some((_, Revision::AtLeast(_, excluded))) => size_of_val(excluded.as_slice()),
            _ => 0,
        }
    }

    /// Other reads and refusals may change what is known about the revision.
    fn is_observation(&self, op: &RevisionOp) -> bool {
        matches!(op, RevisionOp::Read(None) | RevisionOp::Refused(None))
    }

    fn depends_on_state(&self, op: &RevisionOp) -> bool {
        !matches!(op, RevisionOp::Write(_, None))
    }

    fn reachable(&self, init: &RevisionRegisterState) -> Option<Box<dyn ReachableResults<RevisionOp>>> {
        Some(Box::new(ReachableValues {
            values: init.iter().map(|(value, _)| *value).collect(),
            found: |op: &RevisionOp, written| !matches!(op, RevisionOp::Read(Some((value, _))) if !written.has(*value)),
            put: |op| match *op {
                RevisionOp::Write(value, _) | RevisionOp::Cas(_, value, _) => Some(value),
                _ => None,
            },
        }))
    }

    fn dependency(&self, op: &RevisionOp) -> OperationDependency {
        match *op {
            RevisionOp::Read(None) => OperationDependency::Values(Vec::new()),
            RevisionOp::Read(Some((value, _))) | RevisionOp::Write(value, _) => {
                OperationDependency::Values(vec![value])
            }
            // Any write with an unknown revision may have made the one that it replaces.
            RevisionOp::Cas(..) => OperationDependency::All,
            RevisionOp::Refused(_) => OperationDependency::AllValues,
        }
    }

    fn decision_procedures(&self) -> Vec<Box<dyn DecisionProcedure<Self>>> {
        vec![Box::new(RevisionRegisterDecisionProcedure)]
    }

    fn observes(&self, op: &RevisionOp) -> Option<RevisionRegisterState> {
        let RevisionOp::Read(found) = *op else { return None };
        Some(found.map(|(value, shown)| (value, Revision::Known(shown))))
    }

    fn produces(&self, op: &RevisionOp) -> Option<RevisionRegisterState> {
        let (RevisionOp::Write(value, returned) | RevisionOp::Cas(_, value, returned)) = *op else {
            return None;
        };
        Some(Some((value, Revision::Known(returned?))))
    }

    fn renumber(
        &self,
        state: &RevisionRegisterState,
        new: &mut dyn FnMut(ValueId) -> ValueId,
    ) -> Option<RevisionRegisterState> {
        Some(state.clone().map(|(value, revision)| (new(value), revision)))
    }

    fn show_state(&self, state: &RevisionRegisterState, values: &ValueInterner) -> String {
        match state {
            Some((value, Revision::Known(revision))) => {
                format!("{} (revision {revision})", values.text(*value))
            }
            Some((value, revision)) => {
                format!("{} (revision {} or higher)", values.text(*value), revision.lowest())
            }
            None => "nil".to_owned(),
        }
    }

    fn show(&self, op: &RevisionOp, values: &ValueInterner) -> String {
        match *op {
            RevisionOp::Read(_) => format!("read {}", self.show_state(&self.observes(op).flatten(), values)),
            RevisionOp::Write(value, returned) => format!("write {}", with_revision(value, returned, values)),
            RevisionOp::Cas(at, value, returned) => {
                format!("cas from {} to {}", condition(at), with_revision(value, returned, values))
            }
            RevisionOp::Refused(at) => format!("rejected cas from {}", condition(at)),
        }
    }

    fn claim(&self, op: &RevisionOp, values: &ValueInterner) -> String {
        match *op {
            RevisionOp::Read(_) => {
                format!("returned {}", self.show_state(&self.observes(op).flatten(), values))
            }
            RevisionOp::Write(value, returned) => format!("wrote {}", with_revision(value, returned, values)),
            RevisionOp::Cas(at, value, returned) => {
                format!("replaced {} with {}", condition(at), with_revision(value, returned, values))
            }
            RevisionOp::Refused(at) => format!("was rejected although it expected {}", condition(at)),
        }
    }

    fn legal(&self, state: &RevisionRegisterState, op: &RevisionOp, values: &ValueInterner) -> String {
        let held = self.show_state(state, values);
        match *op {
            RevisionOp::Read(_) => format!("read {held}"),
            RevisionOp::Cas(at, value, _)
                if self.step(state, &RevisionOp::Cas(at, value, None)).is_none() =>
            {
                format!("rejected cas from {}, because the value was {held}", condition(at))
            }
            RevisionOp::Write(..) | RevisionOp::Cas(..) => format!("a higher revision than {held}"),
            RevisionOp::Refused(at) => format!("cas from {}", condition(at)),
        }
    }
}
