//! Unit tests of a session. The tests with faults are in `tests/recipes`.

use std::time::Duration;

use ordalia_node::{ErrorCode, ErrorReply, NodeId, Time};
use ordalia_vocabulary::coordination::{CoordinationRequest as Ask, CoordinationResponse};

use super::{Session, SessionEvent, SessionSettings};
use crate::Message;

const MEMBER: NodeId = NodeId::new(1);

fn at(ms: u64) -> Time {
    Time::ZERO + Duration::from_millis(ms)
}

/// The requests since the last call, with their numbers.
fn asked(session: &mut Session) -> Vec<(u64, Ask)> {
    let ask = |(_, message)| match message {
        Message::Ask { id, request } => (id, request),
        other => panic!("{other:?}"),
    };
    session.take_messages().into_iter().map(ask).collect()
}

fn take_events(session: &mut Session) -> Vec<SessionEvent> {
    std::iter::from_fn(|| session.next_event()).collect()
}

/// An open session with number 7 and a timeout of 600 ms, opened at 1000 ms.
fn open() -> Session {
    let settings = SessionSettings { timeout: Duration::from_millis(600), first_request: 100 };
    let mut session = Session::new(NodeId::new(4), NodeId::all(3), &settings);
    session.on_tick(at(1000));
    let id = asked(&mut session)[0].0;
    assert!(session.on_response(
        MEMBER,
        id,
        Ok(CoordinationResponse::SessionOpened { session: 7 }),
        at(1000)
    ));
    assert_eq!(take_events(&mut session), [SessionEvent::Opened { session: 7 }]);
    session
}

fn remove(path: &str) -> Ask {
    Ask::Remove { path: path.to_owned(), version: None, session: None, seq: None }
}

#[test]
fn a_second_session_of_a_repeated_open_request_is_closed() {
    let mut session = open();
    let opened = Ok(CoordinationResponse::SessionOpened { session: 8 });
    assert!(session.on_response(MEMBER, 101, opened, at(1100)));
    assert_eq!(asked(&mut session)[0].1, Ask::CloseSession { session: 8 });
    assert_eq!((session.number(), take_events(&mut session)), (Some(7), vec![]));
}

#[test]
fn at_the_end_sent_writes_are_indefinite_and_unsent_ones_have_failed() {
    let mut session = open();
    let sent = session.ask(remove("/a"));
    let unsent = session.ask(remove("/b"));
    let requests = asked(&mut session);
    assert_eq!(requests.len(), 1, "one write at a time");
    let ended = Err(ErrorReply::new(ErrorCode::SessionExpired, ""));
    session.on_response(MEMBER, requests[0].0, ended, at(1100));
    let events = take_events(&mut session);
    let code = |event: &SessionEvent, call| match event.response_to(Some(call)) {
        Some(Err(refusal)) => Some(refusal.code),
        _ => None,
    };
    assert_eq!(code(&events[0], sent), Some(ErrorCode::Timeout));
    assert_eq!(code(&events[1], unsent), Some(ErrorCode::SessionExpired));
    assert_eq!(events[2..], [SessionEvent::Expired]);
    let late = session.ask(remove("/c"));
    assert_eq!(code(&take_events(&mut session)[0], late), Some(ErrorCode::SessionExpired));
}

#[test]
fn a_clock_that_is_set_back_does_not_prolong_the_session() {
    let mut session = open();
    session.on_tick(at(1500));
    session.on_tick(at(10));
    assert!(session.is_live());
    session.on_tick(at(110));
    assert!(!session.is_live());
    assert_eq!(take_events(&mut session), [SessionEvent::Suspended]);
}

#[test]
fn requests_that_a_session_makes_by_itself_are_refused() {
    let mut session = open();
    for request in [
        Ask::Heartbeat { session: 7, seen: 0 },
        Ask::CloseSession { session: 7 },
        Ask::SimpleSet { path: "/a".into(), value: 1.into() },
    ] {
        let call = session.ask(request);
        let events = take_events(&mut session);
        let refused = events[0].response_to(Some(call)).is_some_and(
            |result| matches!(result, Err(refusal) if refusal.code == ErrorCode::MalformedRequest),
        );
        assert!(refused, "{events:?}");
    }
    assert!(asked(&mut session).is_empty());
}

#[test]
fn a_closing_session_that_expires_counts_as_closed() {
    let mut session = open();
    session.on_tick(at(1300));
    let heartbeat = asked(&mut session)[0].0;
    session.close();
    // The close request arrived before the heartbeat.
    let ended = Err(ErrorReply::new(ErrorCode::SessionExpired, ""));
    assert!(session.on_response(MEMBER, heartbeat, ended, at(1302)));
    assert_eq!(take_events(&mut session), [SessionEvent::Closed]);
}
