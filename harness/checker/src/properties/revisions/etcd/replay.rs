//! Replays the requests in the order of their revisions.
//!
//! If no response claims a revision, each request that may have made it is tried. So the replay follows a set of possible
//! states, and the later responses rule them out. There is one state as long as all outcomes are known.
//! The events of watches rule out states in the same way.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::Operation;

use super::messages::{Content, KeyValue};
use super::requests::{Exchange, Request, Requests};
use super::store::Store;
use super::watches::{Change, Violation, Watch};
use crate::linearizable::{BudgetLimit, BudgetTracker};
use crate::properties::revisions::floors::Floors;
use crate::wording::{describe, wrong};
use crate::{FindingCollector, Message, message};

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

impl From<BudgetLimit> for Stop {
    fn from(limit: BudgetLimit) -> Self {
        Self::Unknown(
            "limit",
            message!("too many indeterminate requests may have changed the store: {limit}"),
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
    findings: &mut FindingCollector,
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
        for exchange in &requests.completed {
            for found in exchange.found() {
                changes.entry(found.0.mod_revision).or_default().push(found);
            }
        }
        let responses = requests.completed.iter().map(|exchange| (exchange.revision, exchange.operation));
        let watches = requests.watches.iter().map(|watch| (watch.last, &watch.operation));
        for (revision, operation) in responses.chain(watches) {
            let completion = operation.complete_index.unwrap_or(u64::MAX);
            let deadline = deadlines.entry(revision).or_insert(completion);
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
        let mut order: Vec<&Exchange<'_>> = self.requests.completed.iter().collect();
        if let Some(early) = order.iter().find(|exchange| exchange.seen_revision > exchange.revision) {
            let Exchange { operation, revision, seen_revision, .. } = early;
            let why = message!(
                "{} read revision {seen_revision}, but the store was at {revision}",
                wrong(operation)
            );
            return Err(Stop::Violation("wrong-response", why));
        }
        order.sort_by_key(|exchange| (exchange.seen_revision, !exchange.is_change));
        for group in order.chunk_by(|request, next| request.seen_revision == next.seen_revision) {
            self.tracker.check_time()?;
            // A change comes first in its group, and makes its own revision.
            let first = group[0];
            let unclaimed = first.seen_revision - u64::from(first.is_change);
            self.advance_to(unclaimed, (first.operation, first.seen_revision), group)?;
            for exchange in group {
                self.apply(exchange)?;
            }
        }

        // A watch may have seen requests with an unknown outcome take effect after the last response.
        if let Some(watch) = self.requests.watches.iter().max_by_key(|watch| watch.last) {
            self.advance_to(watch.last, (&watch.operation, watch.last), &[])?;
        }
        Ok(())
    }

    /// Makes the revisions that no response claims, up to and including `last`. `shown` is an operation with the revision that it
    /// shows, which proves that they exist. `group` has the next responses.
    fn advance_to(
        &mut self,
        last: u64,
        shown: (&Operation, u64),
        group: &[&'a Exchange<'a>],
    ) -> Result<(), Stop> {
        let is_start =
            self.revision == 1 && self.requests.completed.iter().all(|request| request.seen_revision > 1);
        while self.revision < last {
            self.revision += 1;
            let contradiction = self.guess_change(group)?;
            if !self.states.is_empty() {
                continue;
            }
            let revision = self.revision;
            let shows = message!("{} observed revision {}", wrong(shown.0), shown.1);
            let why = message!("{}, but no request explains revision {revision}", shows);
            if is_start {
                return Err(Stop::Unknown(
                    "not-empty",
                    message!("{}; the test must start with a fresh store", why),
                ));
            }
            let (kind, why) = contradiction.unwrap_or(("unexplained-revision", why));
            return Err(Stop::Violation(kind, why));
        }
        Ok(())
    }

    /// Replaces the states by all that a request can make at the current revision, if no response says that it has done so.
    /// Returns how a watch contradicts one of the other candidates, if any does.
    fn guess_change(&mut self, group: &[&'a Exchange<'a>]) -> Result<Option<Violation>, BudgetLimit> {
        let (_, &deadline) =
            self.deadlines.range(self.revision..).next().expect("a response or a watch reaches the revision");
        let watches = self.covering_watches();
        let mut reservation = self.tracker.reservation();
        let mut next = BTreeSet::new();
        let mut contradiction = None;
        for state in &self.states {
            self.tracker.check_time()?;
            let mut successors = Vec::new();
            for exchange in group.iter().filter(|exchange| self.may_have_revoked(exchange)) {
                successors.extend(self.after(state, &exchange.request));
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
                if let Err(violation) = compare(&watches, self.revision, &state.store, &successor.store) {
                    contradiction.get_or_insert(violation);
                    continue;
                }
                // The states of the revision before take about as much.
                reservation.charge(2 * successor.store.bytes())?;
                next.insert(successor);
            }
        }
        self.states = next.into_iter().collect();
        Ok(contradiction)
    }

    /// The watches that must have reported the changes of the current revision.
    fn covering_watches(&self) -> Vec<&'a Watch> {
        self.requests.watches.iter().filter(|watch| watch.covers(self.revision)).collect()
    }

    /// Whether a request is a revocation that may have made the current revision.
    fn may_have_revoked(&self, exchange: &Exchange<'_>) -> bool {
        matches!(exchange.request, Request::Revoke(_))
            && exchange.revision == self.revision
            && self.floors.before(exchange.operation).is_none_or(|floor| floor.revision < self.revision)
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
    fn apply(&mut self, exchange: &'a Exchange<'a>) -> Result<(), Stop> {
        let revision = exchange.seen_revision;
        let violation = |what: Message| {
            Stop::Violation(
                "wrong-response",
                message!("at revision {revision}, {} {}", wrong(exchange.operation), what),
            )
        };
        // `advance_to` leaves it to a change to make its own revision. If the store is there already, the revision is taken.
        if exchange.is_change && revision == self.revision {
            return Err(violation(self.describe_rival(exchange)));
        }
        self.revision = revision;

        let watches = if exchange.is_change { self.covering_watches() } else { Vec::new() };
        if let Some(watch) = watches
            .iter()
            .find(|watch| watch.operation.complete_index < Some(exchange.operation.invoke_index))
        {
            let why = message!(
                "unexpected: {} reached revision {revision} before the start of {}, which created that \
                 revision",
                wrong(&watch.operation),
                describe(exchange.operation)
            );
            return Err(Stop::Violation("unexpected", why));
        }

        let mut difference = None;
        let mut contradiction = None;
        self.states.retain_mut(|state| {
            let before = if watches.is_empty() { Store::default() } else { state.store.clone() };
            if let Err(why) = state.store.replay(&exchange.request, &exchange.response, revision) {
                difference = Some(why);
                return false;
            }
            compare(&watches, revision, &before, &state.store)
                .map_err(|found| contradiction = Some(found))
                .is_ok()
        });
        if !self.states.is_empty() {
            return Ok(());
        }
        // If some state explains the response, then the watch is to blame.
        Err(match contradiction {
            Some((kind, why)) => Stop::Violation(kind, why),
            None => violation(difference.expect("a state was dropped for its response").into()),
        })
    }

    /// Says that a change has taken a revision that the store had already.
    fn describe_rival(&self, exchange: &Exchange<'_>) -> Message {
        let is_rival = |other: &&Exchange<'_>| {
            other.is_change
                && other.revision == exchange.revision
                && !std::ptr::eq(other.operation, exchange.operation)
        };
        match self.requests.completed.iter().find(is_rival) {
            Some(rival) => message!("changed the store, but so did {}", describe(rival.operation)),
            None => message!("changed the store, but that is the initial revision of an empty store"),
        }
    }
}

/// Checks that each watch has reported exactly the change between two states, which has this revision.
fn compare(
    watches: &[&Watch],
    revision: u64,
    before: &Store<'_>,
    after: &Store<'_>,
) -> Result<(), Violation> {
    if watches.is_empty() {
        return Ok(());
    }
    let change = Change::new(before, after);
    watches.iter().try_for_each(|watch| watch.compare(revision, &change))
}
