//! Creating a node together with its missing parents.

use std::collections::VecDeque;

use ordalia_node::{ErrorCode, ErrorReply, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, Stat};

use super::unexpected;
use crate::client::{CallId, Session, SessionEvent};

/// An in-progress node creation.
///
/// The write's sequence number ensures that the node itself is created only once. Any missing parents are
/// created in order as persistent nodes, and the creation is then retried. The parents remain even if the
/// creation ultimately fails.
#[derive(Debug)]
pub struct CreateWithParents {
    path: String,
    value: Value,
    mode: CreateMode,
    /// The parents that are not created yet.
    parents: VecDeque<String>,
    call: Option<CallId>,
}

impl CreateWithParents {
    /// Starts creating a node.
    pub fn new(path: impl Into<String>, value: Value, mode: CreateMode, session: &mut Session) -> Self {
        let mut creation = Self { path: path.into(), value, mode, parents: VecDeque::new(), call: None };
        creation.ask(session);
        creation
    }

    /// Processes a session event. Returns the node's path and metadata, or an error, exactly once.
    pub fn on(
        &mut self,
        event: &SessionEvent,
        session: &mut Session,
    ) -> Option<Result<(String, Stat), ErrorReply>> {
        let result = event.response_to(self.call)?;
        self.call = None;
        let is_parent = self.parents.pop_front().is_some();
        match result {
            Ok(CoordinationResponse::Created { path, stat }) if !is_parent => {
                return Some(Ok((path.clone(), *stat)));
            }
            Ok(CoordinationResponse::Created { .. }) => {}
            Ok(response) => return Some(Err(unexpected(response))),
            Err(refusal) if is_parent && refusal.code == ErrorCode::KeyAlreadyExists => {}
            // A parent may have been removed meanwhile; then all parents are created again.
            Err(refusal) if refusal.code == ErrorCode::KeyDoesNotExist => self.parents = parents(&self.path),
            Err(refusal) => return Some(Err(refusal.clone())),
        }
        self.ask(session);
        None
    }

    fn ask(&mut self, session: &mut Session) {
        let (path, value, mode) = match self.parents.front() {
            Some(parent) => (parent.clone(), Value::Null, CreateMode::Persistent),
            None => (self.path.clone(), self.value.clone(), self.mode),
        };
        self.call =
            Some(session.ask(CoordinationRequest::Create { path, value, mode, session: None, seq: None }));
    }
}

/// All paths between the root and this path.
fn parents(path: &str) -> VecDeque<String> {
    path.match_indices('/').skip(1).map(|(end, _)| path[..end].to_owned()).collect()
}
