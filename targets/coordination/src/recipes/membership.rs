//! Group membership.

use ordalia_node::{ErrorCode, ErrorReply, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WatchMode};

use super::{CreateWithParents, View, WatchedNode, unexpected};
use crate::client::{CallId, Session, SessionEvent};

/// The outcome of joining or leaving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipOutcome {
    /// The member is in the group, until it leaves or its session ends.
    Joined,
    /// The member is not in the group.
    Left,
    /// A step failed. The member's node, if it exists, is removed with the session.
    Failed(ErrorReply),
}

#[derive(Debug)]
enum Step {
    Creating(CreateWithParents),
    /// The name is in use: by this session, or by an earlier session that has not ended yet.
    NameInUse(WatchedNode),
    Joined,
    Leaving(CallId),
    Done,
}

/// A group member, represented by an ephemeral node with the member's name under the group's node.
///
/// Guarantees: a member is listed from the time it joins until it leaves or its session ends. If another
/// session is still using the name, the join waits; if this session already uses it, the join succeeds. After
/// a leave, the name is no longer listed, regardless of which session joined with it.
///
/// Limitations: two members with the same name in one session are not distinguished, so if one leaves, both
/// do.
#[derive(Debug)]
pub struct Membership {
    path: String,
    value: Value,
    step: Step,
    is_leaving: bool,
}

impl Membership {
    /// Joins the group under the node `directory`. `value` is the value of the member's node.
    pub fn join(directory: &str, name: &str, value: Value, session: &mut Session) -> Self {
        let path = format!("{directory}/{name}");
        let creation = CreateWithParents::new(path.as_str(), value.clone(), CreateMode::Ephemeral, session);
        Self { path, value, step: Step::Creating(creation), is_leaving: false }
    }

    /// Removes a name from the group, even if another session joined with it.
    pub fn leave_by_name(directory: &str, name: &str, session: &mut Session) -> Self {
        let path = format!("{directory}/{name}");
        let mut membership = Self { path, value: Value::Null, step: Step::Joined, is_leaving: false };
        membership.leave(session);
        membership
    }

    /// Returns whether the member is known to be in the group.
    pub fn is_joined(&self) -> bool {
        matches!(self.step, Step::Joined)
    }

    /// Checks whether the member is still in the group, and joins again if it is not: another session may have called
    /// [`leave_by_name`](Self::leave_by_name) for it.
    pub fn confirm(&mut self, session: &mut Session) {
        if self.is_joined() {
            self.check_owner(session);
        }
    }

    /// Leaves, or stops trying to join.
    pub fn leave(&mut self, session: &mut Session) {
        // The node is only removed when it is known to belong to this session.
        if !std::mem::replace(&mut self.is_leaving, true) && matches!(self.step, Step::Joined) {
            self.remove(session);
        }
    }

    /// Processes a session event.
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<MembershipOutcome> {
        let outcome = match &mut self.step {
            Step::Creating(creation) => match creation.on(event, session)? {
                Ok(_) => self.on_joined(session),
                Err(refusal) if refusal.code == ErrorCode::KeyAlreadyExists => {
                    self.check_owner(session);
                    None
                }
                Err(refusal) => Some(MembershipOutcome::Failed(refusal)),
            },
            Step::NameInUse(node) => {
                let result = node.on(event, session)?;
                self.on_owner(result, session)
            }
            Step::Leaving(call) => Some(match event.response_to(Some(*call))? {
                Err(refusal) if refusal.code != ErrorCode::KeyDoesNotExist => {
                    MembershipOutcome::Failed(refusal.clone())
                }
                _ => MembershipOutcome::Left,
            }),
            Step::Joined | Step::Done => None,
        };
        if matches!(outcome, Some(MembershipOutcome::Left | MembershipOutcome::Failed(_))) {
            self.step = Step::Done;
        }
        outcome
    }

    fn check_owner(&mut self, session: &mut Session) {
        self.step =
            Step::NameInUse(WatchedNode::new(self.path.as_str(), View::Existence, WatchMode::Once, session));
    }

    fn on_owner(
        &mut self,
        result: Result<CoordinationResponse, ErrorReply>,
        session: &mut Session,
    ) -> Option<MembershipOutcome> {
        match result {
            Ok(CoordinationResponse::Existence { stat: Some(stat) }) if stat.owner == session.number() => {
                self.on_joined(session)
            }
            Ok(CoordinationResponse::Existence { .. }) if self.is_leaving => Some(MembershipOutcome::Left),
            Ok(CoordinationResponse::Existence { stat: Some(_) }) => None,
            Ok(CoordinationResponse::Existence { stat: None }) => {
                let path = self.path.as_str();
                let value = self.value.clone();
                self.step =
                    Step::Creating(CreateWithParents::new(path, value, CreateMode::Ephemeral, session));
                None
            }
            Ok(response) => Some(MembershipOutcome::Failed(unexpected(&response))),
            Err(refusal) => Some(MembershipOutcome::Failed(refusal)),
        }
    }

    fn on_joined(&mut self, session: &mut Session) -> Option<MembershipOutcome> {
        if self.is_leaving {
            self.remove(session);
            return None;
        }
        self.step = Step::Joined;
        Some(MembershipOutcome::Joined)
    }

    fn remove(&mut self, session: &mut Session) {
        let path = self.path.clone();
        let removal = CoordinationRequest::Remove { path, version: None, session: None, seq: None };
        self.step = Step::Leaving(session.ask(removal));
    }
}

/// The names of a group's members, kept up to date.
///
/// Guarantees: after every change there is a list that is not older than the change. Intermediate lists may be skipped.
#[derive(Debug)]
pub struct Members {
    node: WatchedNode,
    names: Option<Vec<String>>,
}

impl Members {
    /// Starts watching the group under `directory`.
    pub fn new(directory: impl Into<String>, session: &mut Session) -> Self {
        Self { node: WatchedNode::new(directory, View::Children, WatchMode::Once, session), names: None }
    }

    /// Returns the names from the latest listing, in order.
    pub fn names(&self) -> Option<&[String]> {
        self.names.as_deref()
    }

    /// Processes a session event. Returns the new listing whenever it changes.
    pub fn on(
        &mut self,
        event: &SessionEvent,
        session: &mut Session,
    ) -> Option<Result<Vec<String>, ErrorReply>> {
        let names = match self.node.on(event, session)? {
            Ok(CoordinationResponse::Listing { names, .. }) => names,
            Ok(response) => return Some(Err(unexpected(&response))),
            Err(refusal) if refusal.code == ErrorCode::KeyDoesNotExist => Vec::new(),
            Err(refusal) => return Some(Err(refusal)),
        };
        if self.names.as_ref() == Some(&names) {
            return None;
        }
        self.names = Some(names.clone());
        Some(Ok(names))
    }
}
