//! A register with a version for each write: read, write, and cas by version.
//!
//! `read` completes with `[value, version]`, or with nil if nothing was written yet. `write` is invoked with
//! the value, and completes with its version. `cas` is invoked with `[version, value]`; it takes effect only
//! if the register has that version, and completes with the new version. The first write has version 0, and
//! each later one the next number. If a cas failed with `precondition-failed`, the version was another one;
//! with `key-does-not-exist`, nothing was written yet. A write or cas may complete without a version. A cas
//! that completes with `"maybe"` has been executed, but it is not known whether the register had its version.
//!
//! `versioned-kv` is the store of the labs of MIT 6.5840. A missing key has the version 0, so it is a register that begins
//! with the empty string. `put-if-version` is its cas, `get-with-version` and `get` are its read, and `put` is its write.
//!
//! Not supported: deletes, after which versions start again at 0.

mod op;

pub use op::{VersionedOp, VersionedRegisterState};
use ordalia_history::{Operation, Outcome, Value};

use super::value_set::ValueSet;
use super::words::{ParseContext, returned_false};
use crate::Checker;
use crate::linearizable::model_info::{ModelInfo, any, checker, nothing};
use crate::linearizable::{
    DecisionProcedure, Linearizable, Model, ParsedOp, ReachableResults, UnsupportedOperation, ValueId,
    ValueInterner, VersionedRegisterDecisionProcedure,
};

/// The entry of the model `versioned-register` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "versioned-register",
    about: "a value with a version number: read, write, cas by version; starts empty, or with a value at \
         version 0",
    make: |initial, algorithm| checker(VersionedRegister { initial: any(initial) }, algorithm),
    fits: |_| false,
};

/// The entry of the model `versioned-kv` in the list of models.
pub(super) const KV_INFO: ModelInfo = ModelInfo {
    name: "versioned-kv",
    about: "like versioned-register, but missing keys have version 0: get-with-version, put-if-version",
    make: |initial, algorithm| {
        checker(nothing("versioned-kv", initial, VersionedRegister { initial: "".into() })?, algorithm)
    },
    fits: |names| {
        names.has(&["put-if-version"], &["get-with-version", "get", "read", "put", "write"])
            || names.has(&["get-with-version"], &["get"])
    },
};

/// The `versioned-register` model, also called `versioned-kv` when its initial value is the empty string.
#[derive(Clone, Debug, Default)]
pub struct VersionedRegister {
    /// The initial value, which has version 0, or null if the register is initially empty.
    pub initial: Value,
}

impl VersionedRegister {
    /// Returns this model's linearizability checker.
    pub fn checker(self) -> Box<dyn Checker> {
        Box::new(Linearizable::new(self))
    }

    fn is_kv(&self) -> bool {
        self.initial == ""
    }

    /// The operation of a register that an operation of this name is.
    fn meaning<'a>(&self, f: &'a str) -> &'a str {
        match f {
            "get" | "get-with-version" if self.is_kv() => "read",
            "put" if self.is_kv() => "write",
            "put-if-version" if self.is_kv() => "cas",
            other => other,
        }
    }

    /// The state in which nothing was written yet.
    fn missing(&self, values: &mut ValueInterner) -> VersionedRegisterState {
        if self.is_kv() { self.init(values) } else { None }
    }

    /// What a failed cas shows.
    fn refused(
        &self,
        operation: &Operation,
        version: u64,
        values: &mut ValueInterner,
    ) -> ParsedOp<VersionedOp> {
        match operation.error.as_ref().map(|error| error.kind.as_str()) {
            Some("precondition-failed") => ParsedOp::Required(VersionedOp::Refused(version)),
            // A put from the version 0 creates a missing key, so no state of the store allows this error.
            Some("key-does-not-exist") if version == 0 => ParsedOp::Required(VersionedOp::Read(None)),
            Some("key-does-not-exist") => ParsedOp::Required(VersionedOp::Read(self.missing(values))),
            _ => ParsedOp::Ignored,
        }
    }
}

/// The version that a write or cas returned; `Err` if its result is not a version.
fn returned(operation: &Operation) -> Result<Option<u64>, ()> {
    match (&operation.output, operation.outcome) {
        (_, Outcome::Info | Outcome::Fail) | (Value::Null, _) => Ok(None),
        // Many tools repeat the argument if there is no result.
        (output, _) if *output == operation.input && !output.is_number() => Ok(None),
        (output, _) => output.as_u64().or_else(|| output.get("version")?.as_u64()).map(Some).ok_or(()),
    }
}

fn found(output: &Value, values: &mut ValueInterner) -> Option<VersionedRegisterState> {
    match output.as_array().map(Vec::as_slice) {
        None => output.is_null().then_some(None),
        Some([Value::Null, Value::Null]) => Some(None),
        Some([value, version]) => Some(Some((values.intern(value), version.as_u64()?))),
        Some(_) => None,
    }
}

/// The values that may have been written, and the largest possible number of versions.
struct ReachableVersions {
    values: ValueSet,
    versions: u64,
}

impl ReachableResults<VersionedOp> for ReachableVersions {
    fn allows(&self, op: &VersionedOp) -> bool {
        match *op {
            VersionedOp::Read(Some((value, version))) => self.values.has(value) && version < self.versions,
            VersionedOp::Cas(at, ..) => at < self.versions,
            VersionedOp::Write(_, Some(version)) => version <= self.versions,
            VersionedOp::Read(None) | VersionedOp::Write(_, None) | VersionedOp::Refused(_) => true,
            VersionedOp::Attempt(..) => true,
        }
    }

    fn note(&mut self, op: &VersionedOp) {
        if let VersionedOp::Write(value, _) | VersionedOp::Cas(_, value, _) | VersionedOp::Attempt(_, value) =
            *op
        {
            self.values.add(value);
            self.versions = self.versions.saturating_add(1);
        }
    }
}

impl Model for VersionedRegister {
    type State = VersionedRegisterState;
    type Op = VersionedOp;

    fn name(&self) -> &'static str {
        if self.is_kv() { "versioned-kv" } else { "versioned-register" }
    }

    fn object(&self) -> &'static str {
        "register"
    }

    fn init(&self, values: &mut ValueInterner) -> VersionedRegisterState {
        (!self.initial.is_null()).then(|| (values.intern(&self.initial), 0))
    }

    fn parse(
        &self,
        operation: &Operation,
        values: &mut ValueInterner,
    ) -> Result<ParsedOp<VersionedOp>, UnsupportedOperation> {
        let context = ParseContext { model: self.name(), operation };
        let outcome = operation.outcome;
        let effect = |op| ParsedOp::update(op, outcome);
        let version = || returned(operation).map_err(|()| context.output("a version"));
        match self.meaning(&operation.f) {
            "read" if outcome == Outcome::Ok => {
                let found = found(&operation.output, values);
                let found = found.ok_or_else(|| context.output("[value, version] or nil"))?;
                Ok(ParsedOp::Required(VersionedOp::Read(found.or_else(|| self.missing(values)))))
            }
            "read" => Ok(ParsedOp::Ignored),
            "write" => Ok(effect(VersionedOp::Write(values.intern(&operation.input), version()?))),
            "cas" => {
                let input = operation.input.as_array().map(Vec::as_slice);
                let pair = input.and_then(|input| match input {
                    [at, value] => Some((at.as_u64()?, value)),
                    _ => None,
                });
                let (at, value) = pair.ok_or_else(|| context.input("[version, value]"))?;
                match outcome {
                    Outcome::Fail => Ok(self.refused(operation, at, values)),
                    Outcome::Ok if operation.output == "maybe" => {
                        Ok(ParsedOp::Required(VersionedOp::Attempt(at, values.intern(value))))
                    }
                    _ if returned_false(operation) => Ok(ParsedOp::Required(VersionedOp::Refused(at))),
                    _ => Ok(effect(VersionedOp::Cas(at, values.intern(value), version()?))),
                }
            }
            _ if self.is_kv() => Err(context.name("get-with-version or put-if-version")),
            _ => Err(context.name("read, write or cas")),
        }
    }

    fn step(&self, state: &VersionedRegisterState, op: &VersionedOp) -> Option<VersionedRegisterState> {
        let next = state.map_or(Some(0), |(_, version)| version.checked_add(1));
        let held = state.map(|(_, version)| version);
        let fits = |returned: Option<u64>| returned.is_none_or(|returned| Some(returned) == next);
        match *op {
            VersionedOp::Read(found) => (found == *state).then_some(*state),
            VersionedOp::Write(value, returned) if fits(returned) => next.map(|next| Some((value, next))),
            VersionedOp::Cas(at, value, returned) if held == Some(at) && fits(returned) => {
                next.map(|next| Some((value, next)))
            }
            VersionedOp::Write(..) | VersionedOp::Cas(..) => None,
            VersionedOp::Refused(at) => (held != Some(at)).then_some(*state),
            VersionedOp::Attempt(at, value) if held == Some(at) => next.map(|next| Some((value, next))),
            VersionedOp::Attempt(..) => Some(*state),
        }
    }

    fn is_observation(&self, op: &VersionedOp) -> bool {
        matches!(op, VersionedOp::Read(_) | VersionedOp::Refused(_))
    }

    fn depends_on_state(&self, op: &VersionedOp) -> bool {
        !matches!(op, VersionedOp::Write(_, None))
    }

    fn reachable(&self, init: &VersionedRegisterState) -> Option<Box<dyn ReachableResults<VersionedOp>>> {
        let values = ValueSet::from_iter(init.map(|(value, _)| value));
        Some(Box::new(ReachableVersions {
            values,
            versions: init.map_or(0, |(_, version)| version.saturating_add(1)),
        }))
    }

    fn decision_procedures(&self) -> Vec<Box<dyn DecisionProcedure<Self>>> {
        vec![Box::new(VersionedRegisterDecisionProcedure)]
    }

    fn observes(&self, op: &VersionedOp) -> Option<VersionedRegisterState> {
        match *op {
            VersionedOp::Read(found) => Some(found),
            VersionedOp::Write(..)
            | VersionedOp::Cas(..)
            | VersionedOp::Refused(_)
            | VersionedOp::Attempt(..) => None,
        }
    }

    fn produces(&self, op: &VersionedOp) -> Option<VersionedRegisterState> {
        match *op {
            VersionedOp::Write(value, Some(version)) => Some(Some((value, version))),
            VersionedOp::Cas(at, value, _) => Some(Some((value, at.checked_add(1)?))),
            VersionedOp::Write(_, None)
            | VersionedOp::Read(_)
            | VersionedOp::Refused(_)
            | VersionedOp::Attempt(..) => None,
        }
    }

    fn renumber(
        &self,
        state: &VersionedRegisterState,
        new: &mut dyn FnMut(ValueId) -> ValueId,
    ) -> Option<VersionedRegisterState> {
        Some(state.map(|(value, version)| (new(value), version)))
    }

    fn show_state(&self, state: &VersionedRegisterState, values: &ValueInterner) -> String {
        match state {
            Some((value, version)) => format!("{} (version {version})", values.text(*value)),
            None => "nil".to_owned(),
        }
    }

    fn show(&self, op: &VersionedOp, values: &ValueInterner) -> String {
        let made = |returned: Option<u64>| {
            returned.map_or(String::new(), |version| format!(" as version {version}"))
        };
        match *op {
            VersionedOp::Read(found) => format!("read {}", self.show_state(&found, values)),
            VersionedOp::Write(value, returned) => format!("write {}{}", values.text(value), made(returned)),
            VersionedOp::Cas(at, value, returned) => {
                format!("cas at version {at} to {}{}", values.text(value), made(returned))
            }
            VersionedOp::Refused(at) => format!("rejected cas at version {at}"),
            VersionedOp::Attempt(at, value) => {
                format!("possible cas at version {at} to {}", values.text(value))
            }
        }
    }

    fn claim(&self, op: &VersionedOp, values: &ValueInterner) -> String {
        let made = |returned: Option<u64>| {
            returned.map_or(String::new(), |version| format!(" as version {version}"))
        };
        match *op {
            VersionedOp::Read(found) => format!("returned {}", self.show_state(&found, values)),
            VersionedOp::Write(value, returned) => format!("wrote {}{}", values.text(value), made(returned)),
            VersionedOp::Cas(at, value, returned) => {
                format!("replaced version {at} with {}{}", values.text(value), made(returned))
            }
            VersionedOp::Refused(at) => format!("was rejected because the version was not {at}"),
            VersionedOp::Attempt(at, value) => {
                format!("tried to replace version {at} with {}", values.text(value))
            }
        }
    }

    fn legal(&self, state: &VersionedRegisterState, op: &VersionedOp, values: &ValueInterner) -> String {
        let held = self.show_state(state, values);
        let next = state.map_or(Some(0), |(_, version)| version.checked_add(1));
        match *op {
            VersionedOp::Read(_) => format!("read {held}"),
            VersionedOp::Write(value, _) => self.show(&VersionedOp::Write(value, next), values),
            VersionedOp::Cas(at, value, _) if state.is_some_and(|(_, version)| version == at) => {
                self.show(&VersionedOp::Cas(at, value, next), values)
            }
            VersionedOp::Cas(at, ..) => format!("rejected cas at version {at}, because the value was {held}"),
            VersionedOp::Refused(at) => format!("cas at version {at}"),
            VersionedOp::Attempt(..) => self.show(op, values),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_increments_the_version_and_a_cas_needs_the_current_one() {
        let model = VersionedRegister::default();
        let mut values = ValueInterner::default();
        let a = values.intern(&Value::from("a"));
        let b = values.intern(&Value::from("b"));
        let first = model.step(&None, &VersionedOp::Write(a, Some(0))).unwrap();
        assert_eq!(first, Some((a, 0)));
        assert_eq!(model.step(&first, &VersionedOp::Write(b, Some(0))), None);
        assert_eq!(model.step(&first, &VersionedOp::Write(b, None)), Some(Some((b, 1))));
        assert_eq!(model.step(&first, &VersionedOp::Cas(0, b, Some(1))), Some(Some((b, 1))));
        assert_eq!(model.step(&first, &VersionedOp::Cas(1, b, None)), None);
        assert_eq!(model.step(&first, &VersionedOp::Cas(0, b, Some(2))), None);
        assert_eq!(model.step(&None, &VersionedOp::Cas(0, b, None)), None);
        assert_eq!(model.step(&first, &VersionedOp::Refused(0)), None);
        assert_eq!(model.step(&None, &VersionedOp::Refused(0)), Some(None));
        assert_eq!(model.step(&Some((a, u64::MAX)), &VersionedOp::Write(b, None)), None);
    }
}
