//! Requests that wait until this node has applied something: long polls and `sync`.

use std::collections::BTreeMap;

use ordalia_node::{ErrorCode, ErrorReply, Time};
use ordalia_vocabulary::coordination::{CoordinationResponse, Event, SessionNumber, WatchEventType, Zxid};

use super::Requester;
use crate::tree::{Changes, expired, path};
use crate::{ServiceResponse, Tree};

/// The maximum number of waiting requests; any more receive an immediate response.
const MAX_WAITING: usize = 4096;

/// What a request waits for.
#[derive(Clone, Debug)]
pub(super) enum WaitCondition {
    /// The request waits until this node has applied this zxid.
    Zxid(Zxid),
    /// An event of a session after this number.
    Event(SessionNumber, u64),
    /// The request waits for a change of a node or its children.
    Change(String),
}

/// A waiting request.
#[derive(Clone, Debug)]
struct Waiter {
    requester: Requester,
    condition: WaitCondition,
    until: Time,
}

/// All waiting requests, in order of arrival.
#[derive(Debug, Default)]
pub(super) struct WaitQueue {
    waiters: BTreeMap<u64, Waiter>,
    last: u64,
}

/// A completed request.
pub(super) type Completion = (Requester, Result<ServiceResponse, ErrorReply>);

impl WaitQueue {
    pub fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    /// Queues a request, unless it can be completed immediately.
    pub fn add(
        &mut self,
        requester: Requester,
        condition: WaitCondition,
        until: Time,
        tree: &Tree,
    ) -> Option<Completion> {
        if let Some(result) = ready_response(&condition, tree) {
            return Some((requester, result));
        }
        if self.waiters.len() >= MAX_WAITING {
            return Some((requester, timeout_response(&condition)));
        }
        self.last += 1;
        self.waiters.insert(self.last, Waiter { requester, condition, until });
        None
    }

    /// Returns the requests that can be completed after these changes.
    pub fn wake(&mut self, changes: &Changes, tree: &Tree) -> Vec<Completion> {
        self.take(|waiter| match &waiter.condition {
            WaitCondition::Change(path) => changed(path, changes, tree).map(Ok),
            condition => ready_response(condition, tree),
        })
    }

    /// Returns the requests that have timed out.
    pub fn expire(&mut self, now: Time) -> Vec<Completion> {
        self.take(|waiter| (waiter.until <= now).then(|| timeout_response(&waiter.condition)))
    }

    fn take(
        &mut self,
        result: impl Fn(&Waiter) -> Option<Result<ServiceResponse, ErrorReply>>,
    ) -> Vec<Completion> {
        let mut completions = Vec::new();
        self.waiters.retain(|_, waiter| match result(waiter) {
            Some(result) => {
                completions.push((waiter.requester, result));
                false
            }
            None => true,
        });
        completions
    }
}

fn alive(events: Vec<Event>) -> ServiceResponse {
    ServiceResponse::Coordination(CoordinationResponse::Alive { events })
}

/// Returns the response from the applied state, if it is already available.
fn ready_response(condition: &WaitCondition, tree: &Tree) -> Option<Result<ServiceResponse, ErrorReply>> {
    match condition {
        WaitCondition::Zxid(zxid) => {
            let synced = CoordinationResponse::Synced { zxid: tree.zxid() };
            (tree.zxid() >= *zxid).then_some(Ok(ServiceResponse::Coordination(synced)))
        }
        WaitCondition::Event(session, after) => match tree.events_after(*session, *after) {
            Some(events) => (!events.is_empty()).then(|| Ok(alive(events))),
            // A session's number is the zxid of its opening, which this node may not have applied yet.
            None => (tree.zxid() >= *session).then(|| Err(expired(*session))),
        },
        WaitCondition::Change(_) => None,
    }
}

/// Returns the response to send on timeout.
fn timeout_response(condition: &WaitCondition) -> Result<ServiceResponse, ErrorReply> {
    match condition {
        WaitCondition::Zxid(_) => {
            Err(ErrorReply::new(ErrorCode::TemporarilyUnavailable, "this node lags behind the leader"))
        }
        WaitCondition::Event(..) | WaitCondition::Change(_) => Ok(alive(Vec::new())),
    }
}

/// The first change of a path or of its children.
fn changed(watched: &str, changes: &Changes, tree: &Tree) -> Option<ServiceResponse> {
    let event =
        |zxid, what, version| alive(vec![Event { number: 1, zxid, path: watched.to_owned(), what, version }]);
    for (zxid, touched) in &changes.touched {
        if touched.path == watched {
            return Some(event(*zxid, touched.what, touched.version));
        }
        let is_above = path::split(&touched.path).is_some_and(|(parent, _)| parent == watched);
        if is_above && touched.what != WatchEventType::Changed {
            return Some(event(*zxid, WatchEventType::Children, Some(touched.siblings)));
        }
    }
    // After an installed snapshot the individual changes are unknown, so it is reported as a change of the value.
    changes.replaced.then(|| event(tree.zxid(), WatchEventType::Changed, None))
}
