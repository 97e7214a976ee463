//! Replays the requests in the order of their revisions.
//!
//! If no response claims a revision, each request that may have made it is tried. So the replay follows a set of possible
//! states, and the later responses rule them out. There is one state as long as all outcomes are known.

use std::collections::{BTreeMap, BTreeSet};

use super::messages::{Content, KeyValue};
use super::requests::{Answered, Request, Requests};
use super::store::Store;
use crate::linearizable::{BudgetTracker, Limit};
use crate::properties::revisions::floors::Floors;
use crate::wording::{describe, wrong};
use crate::{Findings, Message, message};

/// One possibility for the store.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct State<'a> {
    store: Store<'a>,
    /// For each class of crashed requests, how many have taken effect.
    used: BTreeMap<usize, usize>,
}

/// Why a replay has ended early.
enum Stop {
    Violation(&'static str, Message),
    Unknown(&'static str, Message),
}

impl From<Limit> for Stop {
    fn from(limit: Limit) -> Self {
        Self::Unknown(
            "limit",
            message!("too many requests with an unknown outcome may have changed the store: {limit}"),
        )
    }
}

struct Replay<'a> {
    requests: &'a Requests<'a>,
    floors: &'a Floors<'a>,
    tracker: &'a BudgetTracker,
    /// For each revision, the keys that responses show as changed by it.
    changes: BTreeMap<u64, Vec<(&'a KeyValue, Option<&'a Content>)>>,
    /// For each revision of a response, the first completion of a response with that revision or a higher one.
    deadlines: BTreeMap<u64, u64>,
    revision: u64,
    states: Vec<State<'a>>,
}

/// Reports the first response that no state explains.
pub(super) fn check(
    requests: &Requests<'_>,
    floors: &Floors<'_>,
    tracker: &BudgetTracker,
    findings: &mut Findings,
) {
    match Replay::new(requests, floors, tracker).run() {
        Ok(()) => {}
        Err(Stop::Violation(kind, message)) => findings.broken(kind, || message),
        Err(Stop::Unknown(kind, message)) => findings.unknown(kind, || message),
    }
}

impl<'a> Replay<'a> {
    fn new(requests: &'a Requests<'a>, floors: &'a Floors<'a>, tracker: &'a BudgetTracker) -> Self {
        let mut changes: BTreeMap<u64, Vec<_>> = BTreeMap::new();
        let mut deadlines = BTreeMap::new();
        for answered in &requests.answered {
            for found in answered.found() {
                changes.entry(found.0.mod_revision).or_default().push(found);
            }
            let completion = answered.operation.complete_index.unwrap_or(u64::MAX);
            let deadline = deadlines.entry(answered.revision).or_insert(completion);
            *deadline = completion.min(*deadline);
        }
        let mut earliest = u64::MAX;
        for deadline in deadlines.values_mut().rev() {
            earliest = earliest.min(*deadline);
            *deadline = earliest;
        }
        Self { requests, floors, tracker, changes, deadlines, revision: 1, states: vec![State::default()] }
    }

    fn run(&mut self) -> Result<(), Stop> {
        let mut order: Vec<&Answered<'_>> = self.requests.answered.iter().collect();
        if let Some(early) = order.iter().find(|answered| answered.seen_revision > answered.revision) {
            let Answered { operation, revision, seen_revision, .. } = early;
            let why = message!(
                "{} read revision {seen_revision}, but the store was at {revision}",
                wrong(operation)
            );
            return Err(Stop::Violation("wrong-response", why));
        }
        order.sort_by_key(|answered| (answered.seen_revision, !answered.is_change));
        for group in order.chunk_by(|request, next| request.seen_revision == next.seen_revision) {
            self.tracker.check_time()?;
            self.advance_to(group)?;
            for answered in group {
                self.apply(answered)?;
            }
        }
        Ok(())
    }

    /// Makes the revisions that no response claims, up to that of a group of responses. A change comes first in its group.
    fn advance_to(&mut self, group: &[&'a Answered<'a>]) -> Result<(), Stop> {
        let first = group[0];
        let is_start =
            self.revision == 1 && self.requests.answered.iter().all(|request| request.seen_revision > 1);
        while self.revision < first.seen_revision - u64::from(first.is_change) {
            self.revision += 1;
            self.states = self.guess_change(group)?;
            if !self.states.is_empty() {
                continue;
            }
            let revision = self.revision;
            let shows = message!("{} shows revision {}", wrong(first.operation), first.seen_revision);
            let why = message!("{}, but no request explains revision {revision}", shows);
            if is_start {
                return Err(Stop::Unknown(
                    "not-empty",
                    message!("{}; the store must be new when the test begins", why),
                ));
            }
            return Err(Stop::Violation("unexplained-revision", why));
        }
        Ok(())
    }

    /// All states that a request can make at the current revision, if no response says that it has done so.
    fn guess_change(&self, group: &[&'a Answered<'a>]) -> Result<Vec<State<'a>>, Limit> {
        let deadline = self.deadlines.range(self.revision..).next().map_or(0, |(_, deadline)| *deadline);
        let mut reservation = self.tracker.reservation();
        let mut next = BTreeSet::new();
        for state in &self.states {
            self.tracker.check_time()?;
            let mut successors = Vec::new();
            for answered in group.iter().filter(|answered| self.may_have_revoked(answered)) {
                successors.extend(self.after(state, &answered.request));
            }
            for (class, crashed) in self.requests.crashed.iter().enumerate() {
                let used = state.used.get(&class).copied().unwrap_or(0);
                if crashed.invocations.get(used).is_some_and(|invocation| *invocation < deadline)
                    && let Some(mut successor) = self.after(state, &crashed.request)
                {
                    successor.used.insert(class, used + 1);
                    successors.push(successor);
                }
            }
            for successor in successors {
                // The states of the revision before take about as much.
                reservation.charge(2 * successor.store.bytes())?;
                next.insert(successor);
            }
        }
        Ok(next.into_iter().collect())
    }

    /// Whether a request is a revocation that may have made the current revision.
    fn may_have_revoked(&self, answered: &Answered<'_>) -> bool {
        matches!(answered.request, Request::Revoke(_))
            && answered.revision == self.revision
            && self.floors.before(answered.operation).is_none_or(|floor| floor.revision < self.revision)
    }

    /// The state after a request, if that changes the store as the responses show it for the current revision.
    fn after(&self, state: &State<'a>, request: &'a Request) -> Option<State<'a>> {
        let mut state = state.clone();
        let is_change = state.store.execute(request, self.revision);
        let mut shown = self.changes.get(&self.revision).into_iter().flatten();
        (is_change && shown.all(|(found, value)| state.store.has(found, *value))).then_some(state)
    }

    /// Replays a request, and keeps the states in which it has its response.
    ///
    /// The request is replayed at its `seen_revision`: the revision of its response, or the earlier one that a range asks for.
    /// Fails if no state remains, or if the request claims to have made a revision that the store has already.
    fn apply(&mut self, answered: &'a Answered<'a>) -> Result<(), Stop> {
        let revision = answered.seen_revision;
        let violation = |what: Message| {
            Stop::Violation(
                "wrong-response",
                message!("at revision {revision}, {} {}", wrong(answered.operation), what),
            )
        };
        // `advance_to` leaves it to a change to make its own revision. If the store is there already, the revision is taken.
        if answered.is_change && revision == self.revision {
            return Err(violation(self.describe_rival(answered)));
        }
        self.revision = revision;

        let mut difference = None;
        self.states.retain_mut(|state| {
            let result = state.store.replay(&answered.request, &answered.response, revision);
            result.map_err(|why| difference = Some(why)).is_ok()
        });
        match difference {
            Some(why) if self.states.is_empty() => Err(violation(why.into())),
            _ => Ok(()),
        }
    }

    /// Says that a change has taken a revision that the store had already.
    fn describe_rival(&self, answered: &Answered<'_>) -> Message {
        let is_rival = |other: &&Answered<'_>| {
            other.is_change
                && other.revision == answered.revision
                && !std::ptr::eq(other.operation, answered.operation)
        };
        match self.requests.answered.iter().find(is_rival) {
            Some(rival) => message!("changed the store, but so did {}", describe(rival.operation)),
            None => message!("changed the store, but that is the revision of a new store"),
        }
    }
}
