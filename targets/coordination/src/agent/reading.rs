//! Read requests: the leader, the members of a group, the value of a counter.

use ordalia_node::{ErrorCode, ErrorReply, Key};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse};
use ordalia_vocabulary::recipes::{Leadership, RecipeResponse};

use super::resource::Kind;
use crate::client::{CallId, Session, SessionEvent};
use crate::recipes::election;

/// The information that a client requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReadKind {
    Leader,
    Total,
    Names(Kind),
}

/// A pending read request. Its result is as fresh as the ensemble's reads.
#[derive(Debug)]
pub(super) struct PendingRead {
    kind: ReadKind,
    path: String,
    call: CallId,
    is_listing: bool,
}

/// The path of a key's counter.
pub(super) fn counter(key: &Key) -> String {
    format!("/counters/{key}")
}

impl PendingRead {
    pub fn leader(key: &Key, session: &mut Session) -> Self {
        Self::children(ReadKind::Leader, Kind::Leadership.directory(key), session)
    }

    pub fn names(kind: Kind, key: &Key, session: &mut Session) -> Self {
        Self::children(ReadKind::Names(kind), kind.directory(key), session)
    }

    pub fn total(key: &Key, session: &mut Session) -> Self {
        let path = counter(key);
        let call = session.ask(CoordinationRequest::Get { path: path.clone(), watch: None, session: None });
        Self { kind: ReadKind::Total, path, call, is_listing: false }
    }

    fn children(kind: ReadKind, path: String, session: &mut Session) -> Self {
        let request = CoordinationRequest::Children { path: path.clone(), watch: None, session: None };
        let call = session.ask(request);
        Self { kind, path, call, is_listing: true }
    }

    pub fn on(
        &mut self,
        event: &SessionEvent,
        session: &mut Session,
    ) -> Option<Result<RecipeResponse, ErrorReply>> {
        let result = event.response_to(Some(self.call))?;
        let is_absent = matches!(result, Err(refusal) if refusal.code == ErrorCode::KeyDoesNotExist);
        Some(Ok(match (self.kind, result) {
            (ReadKind::Names(kind), Ok(CoordinationResponse::Listing { names, .. })) => {
                list(kind, names.clone())
            }
            (ReadKind::Names(kind), _) if is_absent => list(kind, Vec::new()),
            (ReadKind::Total, Ok(CoordinationResponse::Got { value, .. })) => match value.as_i64() {
                Some(value) => RecipeResponse::TotalIs { value },
                None => return Some(Err(not_a_number(&self.path))),
            },
            (ReadKind::Total, _) if is_absent => RecipeResponse::TotalIs { value: 0 },
            (ReadKind::Leader, Ok(CoordinationResponse::Listing { names, .. })) => {
                match election::first(names) {
                    None => RecipeResponse::Leads { leader: None },
                    Some(name) => {
                        let path = format!("{}/{name}", self.path);
                        let get = CoordinationRequest::Get { path, watch: None, session: None };
                        self.call = session.ask(get);
                        self.is_listing = false;
                        return None;
                    }
                }
            }
            // The candidate that was the lowest in the list and still exists is the leader.
            (ReadKind::Leader, Ok(CoordinationResponse::Got { value, stat })) => {
                let owner = value.as_str().unwrap_or_default().to_owned();
                RecipeResponse::Leads { leader: Some(Leadership { owner, epoch: stat.created }) }
            }
            (ReadKind::Leader, _) if is_absent && self.is_listing => RecipeResponse::Leads { leader: None },
            (ReadKind::Leader, _) if is_absent => {
                *self = Self::children(ReadKind::Leader, self.path.clone(), session);
                return None;
            }
            (_, Ok(response)) => {
                return Some(Err(ErrorReply::new(ErrorCode::Abort, format!("unexpected: {response:?}"))));
            }
            (_, Err(refusal)) => return Some(Err(refusal.clone())),
        }))
    }
}

fn list(kind: Kind, owners: Vec<String>) -> RecipeResponse {
    match kind {
        Kind::Hold => RecipeResponse::Holding { owners },
        _ => RecipeResponse::MembersAre { owners },
    }
}

fn not_a_number(path: &str) -> ErrorReply {
    ErrorReply::new(ErrorCode::PreconditionFailed, format!("{path}: the value is not an integer"))
}
