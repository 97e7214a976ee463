//! A member that lags behind returns stale answers; a recipe must not trust them.

use ordalia_coordination::Message;
use ordalia_coordination::client::{Session, SessionSettings};
use ordalia_coordination::recipes::{Election, ElectionOutcome, Lock, LockOutcome};
use ordalia_node::{NodeId, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest as Ask, CoordinationResponse as Response, Stat};

use super::world::{TIMEOUT, at};

const MEMBER: NodeId = NodeId::new(1);
const OWN: &str = "c-0000000003";

/// A session whose answers come from the test.
struct FakeMember {
    session: Session,
    /// The unanswered requests, with their numbers.
    requests: Vec<(u64, Ask)>,
}

impl FakeMember {
    fn open() -> Self {
        let settings = SessionSettings { timeout: TIMEOUT, first_request: 100 };
        let session = Session::new(NodeId::new(4), vec![MEMBER], &settings);
        let mut member = Self { session, requests: Vec::new() };
        member.session.on_tick(at(1000));
        member.collect_requests();
        member.respond(Response::SessionOpened { session: 7 });
        while member.session.next_event().is_some() {}
        member
    }

    fn collect_requests(&mut self) {
        for (_, message) in self.session.take_messages() {
            if let Message::Ask { id, request } = message {
                self.requests.push((id, request));
            }
        }
    }

    /// Responds to the oldest request.
    fn respond(&mut self, response: Response) {
        let (id, _) = self.requests.remove(0);
        assert!(self.session.on_response(MEMBER, id, Ok(response), at(1001)));
    }

    /// Responds to the oldest request and lets the recipe process it. Returns its outcome and next request.
    fn respond_and_process<T>(
        &mut self,
        response: Response,
        mut on: impl FnMut(&ordalia_coordination::client::SessionEvent, &mut Session) -> Option<T>,
    ) -> (Option<T>, Option<Ask>) {
        self.collect_requests();
        self.respond(response);
        let mut outcome = None;
        while let Some(event) = self.session.next_event() {
            outcome = on(&event, &mut self.session).or(outcome);
        }
        self.collect_requests();
        (outcome, self.requests.first().map(|(_, ask)| ask.clone()))
    }
}

fn stat() -> Stat {
    Stat { version: 0, children_version: 0, created: 20, modified: 20, owner: Some(7) }
}

fn created() -> Response {
    Response::Created { path: format!("/x/{OWN}"), stat: stat() }
}

fn listing(names: &[&str]) -> Response {
    Response::Listing { names: names.iter().map(|name| (*name).to_owned()).collect(), stat: stat() }
}

/// A stale list without the own node may lack the predecessors too, so the lock must not count as acquired.
#[test]
fn a_stale_list_without_the_own_node_does_not_acquire_the_lock() {
    for old in [&[][..], &["c-0000000001"], &["c-0000000009"]] {
        let mut member = FakeMember::open();
        let mut lock = Lock::acquire("/x", Value::Null, &mut member.session);
        let mut on = |event: &_, session: &mut _| lock.on(event, session);
        assert!(matches!(member.respond_and_process(created(), &mut on), (None, Some(Ask::Children { .. }))));
        let (outcome, next) = member.respond_and_process(listing(old), &mut on);
        assert_eq!(outcome, None, "{old:?}");
        assert!(matches!(&next, Some(Ask::Exists { path, .. }) if path.ends_with(OWN)), "{old:?}: {next:?}");
        let there = Response::Existence { stat: Some(stat()) };
        assert!(matches!(member.respond_and_process(there, &mut on), (None, Some(Ask::Children { .. }))));
        let (outcome, _) = member.respond_and_process(listing(&[OWN]), &mut on);
        assert_eq!(outcome, Some(LockOutcome::Acquired { token: 20 }));
    }
}

#[test]
fn a_candidate_whose_node_was_removed_has_lost() {
    let mut member = FakeMember::open();
    let mut election = Election::campaign("/x", Value::Null, &mut member.session);
    let mut on = |event: &_, session: &mut _| election.on(event, session);
    member.respond_and_process(created(), &mut on);
    assert_eq!(member.respond_and_process(listing(&["c-0000000001"]), &mut on).0, None);
    let (outcome, _) = member.respond_and_process(Response::Existence { stat: None }, &mut on);
    assert_eq!(outcome, Some(ElectionOutcome::Lost));
}
