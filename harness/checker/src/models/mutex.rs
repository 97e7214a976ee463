//! A lock without owners: `acquire` and `release`.
//!
//! An `acquire` cannot succeed while the lock is held, nor a `release` while it is free; the process does not
//! matter. If an acquire failed because the lock was held (`held`, `already-held`), this is an observation. A
//! release that fails with `not-held` may only mean that this process did not hold the lock. So it shows
//! nothing here, like all other failures.

use ordalia_history::{Operation, Value};

use super::fenced_lock::gives_tokens;
use super::words::{ParseContext, found_held};
use crate::linearizable::model_info::{ModelError, ModelInfo, checker};
use crate::linearizable::{Model, OperationDependency, ParsedOp, UnsupportedOperation, ValueInterner};

/// The entry of the model `mutex` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "mutex",
    about: "a lock with no owner: acquire, release; initially \"free\" or \"held\"",
    make: |initial, algorithm| checker(Mutex { held: held(initial)? }, algorithm),
    fits: |names| names.has(&["acquire"], &["release"]) && !gives_tokens(names),
};

/// Whether a lock is held at first.
fn held(initial: Option<&Value>) -> Result<bool, ModelError> {
    match initial {
        None | Some(Value::Null) => Ok(false),
        Some(Value::String(state)) if state == "free" => Ok(false),
        Some(Value::String(state)) if state == "held" => Ok(true),
        Some(other) => Err(ModelError::initial("mutex", "\"free\" or \"held\"", other)),
    }
}

/// The `mutex` model.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mutex {
    /// Whether the lock is initially held.
    pub held: bool,
}

/// An operation on a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MutexOp {
    /// The lock was free and is now held.
    Acquire,
    /// The lock was held and is now free.
    Release,
    /// An acquire was rejected because the lock was held.
    Refused,
}

impl Model for Mutex {
    /// Whether the lock is held.
    type State = bool;
    type Op = MutexOp;

    fn name(&self) -> &'static str {
        "mutex"
    }

    fn object(&self) -> &'static str {
        "lock"
    }

    fn init(&self, _: &mut ValueInterner) -> bool {
        self.held
    }

    fn parse(
        &self,
        operation: &Operation,
        _: &mut ValueInterner,
    ) -> Result<ParsedOp<MutexOp>, UnsupportedOperation> {
        let op = match &*operation.f {
            "acquire" if found_held(operation) => return Ok(ParsedOp::Required(MutexOp::Refused)),
            "acquire" => MutexOp::Acquire,
            "release" => MutexOp::Release,
            _ => return Err(ParseContext { model: self.name(), operation }.name("acquire or release")),
        };
        Ok(ParsedOp::update(op, operation.outcome))
    }

    fn step(&self, held: &bool, op: &MutexOp) -> Option<bool> {
        match op {
            MutexOp::Acquire => (!held).then_some(true),
            MutexOp::Release => held.then_some(false),
            MutexOp::Refused => held.then_some(true),
        }
    }

    fn is_observation(&self, op: &MutexOp) -> bool {
        *op == MutexOp::Refused
    }

    /// An acquire needs a free lock, and a release a held one.
    fn depends_on_state(&self, _: &MutexOp) -> bool {
        true
    }

    fn dependency(&self, op: &MutexOp) -> OperationDependency {
        match op {
            // Each acquire can follow any release.
            MutexOp::Acquire | MutexOp::Release => OperationDependency::All,
            MutexOp::Refused => OperationDependency::AllValues,
        }
    }

    fn state_after(&self, op: &MutexOp) -> Option<bool> {
        Some(*op != MutexOp::Release)
    }

    fn show_state(&self, held: &bool, _: &ValueInterner) -> String {
        (if *held { "held" } else { "free" }).to_owned()
    }

    fn show(&self, op: &MutexOp, _: &ValueInterner) -> String {
        let words = match op {
            MutexOp::Acquire => "acquire",
            MutexOp::Release => "release",
            MutexOp::Refused => "rejected acquire",
        };
        words.to_owned()
    }

    fn claim(&self, op: &MutexOp, _: &ValueInterner) -> String {
        let words = match op {
            MutexOp::Acquire => "acquired the lock",
            MutexOp::Release => "released the lock",
            MutexOp::Refused => "was rejected because the lock was held",
        };
        words.to_owned()
    }

    fn legal(&self, held: &bool, op: &MutexOp, _: &ValueInterner) -> String {
        let words = match (op, held) {
            (MutexOp::Acquire, true) => "rejected acquire, because the lock was held",
            (MutexOp::Release, false) => "rejected release, because the lock was free",
            (MutexOp::Refused, false) | (MutexOp::Acquire, false) => "acquire",
            (MutexOp::Refused, true) => "rejected acquire",
            (MutexOp::Release, true) => "release",
        };
        words.to_owned()
    }
}
