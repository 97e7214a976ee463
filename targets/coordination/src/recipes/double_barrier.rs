//! A double barrier: clients start and end a computation together.

use ordalia_node::{ErrorCode, ErrorReply, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WatchMode};

use super::{Barrier, BarrierOutcome, CreateWithParents, OpenCondition, View, WatchedNode, unexpected};
use crate::client::{CallId, Session, SessionEvent};

/// The outcome of entering or leaving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DoubleBarrierOutcome {
    /// Enough clients have entered.
    Entered,
    /// All clients that entered have left, or their sessions have ended.
    Left,
    /// A step failed.
    Failed(ErrorReply),
}

#[derive(Debug)]
enum Step {
    Creating(CreateWithParents),
    /// Waiting until enough clients have come, or until another client has created `ready`.
    Waiting {
        others: Option<WatchedNode>,
        ready: Barrier,
        call: Option<CallId>,
    },
    Entered,
    /// `removal` while the own node is being removed, then `others` while other clients are still inside.
    Leaving {
        removal: Option<CallId>,
        others: Option<WatchedNode>,
    },
    Done,
}

/// A participant in a double barrier. Once `size` nodes exist under the barrier's node, `ready` is created
/// and all clients enter. Once all of those nodes are removed, all clients leave.
///
/// Guarantees: no client enters until `size` distinct names have existed simultaneously, and no client leaves
/// until every client that entered has started leaving or lost its session.
///
/// Limitations: barriers and names cannot be reused. In ZooKeeper's recipe, a leaving client waits on a
/// single node, whereas here each client removes its node immediately and watches all the others. This is
/// simpler, but every removal wakes all clients, so it only scales to tens of clients.
#[derive(Debug)]
pub struct DoubleBarrier {
    directory: String,
    name: String,
    size: usize,
    step: Step,
}

const READY: &str = "ready";

impl DoubleBarrier {
    /// Starts entering the barrier. The name must be a path component other than `ready`.
    pub fn enter(
        directory: impl Into<String>,
        name: impl Into<String>,
        size: usize,
        session: &mut Session,
    ) -> Self {
        let directory = directory.into();
        let name = name.into();
        let creation = CreateWithParents::new(
            format!("{directory}/{name}"),
            Value::Null,
            CreateMode::Ephemeral,
            session,
        );
        Self { directory, name, size, step: Step::Creating(creation) }
    }

    /// Starts leaving the barrier. Has no effect unless the client has entered.
    pub fn leave(&mut self, session: &mut Session) {
        if matches!(self.step, Step::Entered) {
            let path = format!("{}/{}", self.directory, self.name);
            let removal = CoordinationRequest::Remove { path, version: None, session: None, seq: None };
            self.step = Step::Leaving { removal: Some(session.ask(removal)), others: None };
        }
    }

    /// Processes a session event. Returns one outcome for entering and one for leaving.
    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<DoubleBarrierOutcome> {
        let outcome = match self.step {
            Step::Creating(_) => self.on_creating(event, session),
            Step::Waiting { .. } => self.on_waiting(event, session),
            Step::Leaving { .. } => self.on_leaving(event, session),
            Step::Entered | Step::Done => None,
        }?;
        self.step = match outcome {
            DoubleBarrierOutcome::Entered => Step::Entered,
            _ => Step::Done,
        };
        Some(outcome)
    }

    fn on_creating(&mut self, event: &SessionEvent, session: &mut Session) -> Option<DoubleBarrierOutcome> {
        let Step::Creating(creation) = &mut self.step else { return None };
        if let Err(refusal) = creation.on(event, session)? {
            return Some(DoubleBarrierOutcome::Failed(refusal));
        }
        let ready = Barrier::wait(self.ready(), OpenCondition::WhenPresent, session);
        let others =
            Some(WatchedNode::new(self.directory.as_str(), View::Children, WatchMode::Once, session));
        self.step = Step::Waiting { others, ready, call: None };
        None
    }

    fn on_waiting(&mut self, event: &SessionEvent, session: &mut Session) -> Option<DoubleBarrierOutcome> {
        let path = self.ready();
        let Step::Waiting { others, ready, call } = &mut self.step else { return None };
        match ready.on(event, session) {
            Some(BarrierOutcome::Open(_)) => return Some(DoubleBarrierOutcome::Entered),
            Some(BarrierOutcome::Failed(refusal)) => return Some(DoubleBarrierOutcome::Failed(refusal)),
            None => {}
        }
        if let Some(Err(refusal)) = event.response_to(*call)
            && refusal.code != ErrorCode::KeyAlreadyExists
        {
            return Some(DoubleBarrierOutcome::Failed(refusal.clone()));
        }
        let names = match listed(others, event, session)? {
            Ok(names) => names,
            Err(refusal) => return Some(DoubleBarrierOutcome::Failed(refusal)),
        };
        if call.is_none() && names.iter().filter(|name| *name != READY).count() >= self.size {
            let value = Value::Null;
            let mode = CreateMode::Persistent;
            *call = Some(session.ask(CoordinationRequest::Create {
                path,
                value,
                mode,
                session: None,
                seq: None,
            }));
            *others = None;
        }
        None
    }

    fn on_leaving(&mut self, event: &SessionEvent, session: &mut Session) -> Option<DoubleBarrierOutcome> {
        let Step::Leaving { removal, others } = &mut self.step else { return None };
        if let Some(result) = event.response_to(*removal) {
            *removal = None;
            match result {
                Err(refusal) if refusal.code != ErrorCode::KeyDoesNotExist => {
                    return Some(DoubleBarrierOutcome::Failed(refusal.clone()));
                }
                _ => {
                    *others =
                        Some(WatchedNode::new(&*self.directory, View::Children, WatchMode::Once, session))
                }
            }
            return None;
        }
        match listed(others, event, session)? {
            Ok(names) if names.iter().all(|name| name == READY) => Some(DoubleBarrierOutcome::Left),
            Ok(_) => None,
            Err(refusal) => Some(DoubleBarrierOutcome::Failed(refusal)),
        }
    }

    fn ready(&self) -> String {
        format!("{}/{READY}", self.directory)
    }
}

fn listed(
    node: &mut Option<WatchedNode>,
    event: &SessionEvent,
    session: &mut Session,
) -> Option<Result<Vec<String>, ErrorReply>> {
    Some(match node.as_mut()?.on(event, session)? {
        Ok(CoordinationResponse::Listing { names, .. }) => Ok(names),
        Ok(response) => Err(unexpected(&response)),
        Err(refusal) => Err(refusal),
    })
}
