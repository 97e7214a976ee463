//! A register with a version or a revision for each write.

use serde_json::{Value, json};

use super::{Kind, Object, OperationResult, Request, STALE, Sampler};

pub(super) struct Versioned {
    kind: Kind,
    /// The value and its version.
    state: Option<(Value, u64)>,
    /// The version with which the stale value was written.
    stale_version: Option<u64>,
}

impl Versioned {
    pub(super) fn new(kind: Kind) -> Self {
        let state = (kind == Kind::VersionedKv).then(|| ("".into(), 0));
        Self { kind, state, stale_version: None }
    }

    fn version(&self) -> Option<u64> {
        self.state.as_ref().map(|(_, version)| *version)
    }

    fn write(&mut self, value: &Value) -> OperationResult {
        let version = match self.version() {
            // Other keys use the revisions in between.
            Some(revision) if self.kind == Kind::RevisionRegister => revision + 1 + revision % 7 % 3,
            Some(version) => version + 1,
            None => 0,
        };
        if *value == STALE {
            self.stale_version = Some(version);
        }
        self.state = Some((value.clone(), version));
        OperationResult::Value(version.into())
    }
}

impl Object for Versioned {
    fn request(&self, _: u64, sampler: &mut Sampler) -> Request {
        match (sampler.below(3), self.version()) {
            (0, _) => Request::new("read", Value::Null),
            (choice, Some(version)) if choice == 1 || self.kind == Kind::VersionedKv => {
                Request::new("cas", json!([version, sampler.value()]))
            }
            _ => Request::new("write", sampler.value()),
        }
    }

    fn execute(&mut self, _: u64, request: &Request) -> OperationResult {
        match request.f {
            "read" => OperationResult::Value(json!(self.state)),
            "write" => self.write(&request.argument),
            _ if self.version() == request.argument[0].as_u64() => self.write(&request.argument[1]),
            _ => OperationResult::Failed("precondition-failed"),
        }
    }

    fn before_stale_read(&self, sampler: &mut Sampler) -> Vec<Request> {
        vec![Request::new("write", STALE), Request::new("write", sampler.value())]
    }

    fn stale_read(&self) -> Option<(Request, Value)> {
        Some((Request::new("read", Value::Null), json!([STALE, self.stale_version?])))
    }
}
