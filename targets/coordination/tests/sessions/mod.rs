//! The guarantees of sessions and watches, under random crashes, partitions, pauses and leader changes.
//!
//! - A session expires no earlier than its timeout after the last confirmed heartbeat was *sent*. Clients depend on
//!   this: they stop to rely on a session after that time.
//! - A session's events arrive in order and without gaps, and finally all of them arrive.
//! - A persistent watch reports each version of the data.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_coordination::tree::command::{Query, View};
use ordalia_coordination::{Message, Request};
use ordalia_node::{ErrorReply, NodeId, RequestHandle, Time, Value};
use ordalia_raft::StateMachine;
use ordalia_tiers::second_tier;
use ordalia_vocabulary::coordination::{
    CoordinationRequest as Ask, CoordinationResponse, Event, SessionNumber, WatchEventType, WatchMode,
};
use ordalia_vocabulary::kv::KvRequest;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::network::{Network, Observation, leader, member};

const TIMEOUT: Duration = Duration::from_millis(900);
const MEMBERS: u16 = 3;
const CLIENT: NodeId = NodeId::new(20);
/// The watched path.
const PATH: &str = "/a";

/// One session, as its client sees it.
#[derive(Default)]
struct Session {
    /// When the last confirmed heartbeat was sent.
    confirmed: Option<Time>,
    /// When the first member expired the session.
    ended: Option<Time>,
    is_watching: bool,
    events: Vec<Event>,
}

struct Trial {
    network: Network,
    rng: ChaCha8Rng,
    sessions: BTreeMap<SessionNumber, Session>,
    current: Option<SessionNumber>,
    /// When each request was sent, and in which session.
    requests: BTreeMap<u64, (Time, SessionNumber)>,
    last: u64,
    silent_until: Time,
}

impl Trial {
    fn new(seed: u64, options: &[(&str, &str)], bugs: &[&str]) -> Self {
        let mut options = options.to_vec();
        options.extend([("election-timeout-ms", "100"), ("snapshot-every", "20")]);
        options.extend(bugs.iter().map(|bug| ("bug", *bug)));
        let network = Network::new(MEMBERS, &options);
        let rng = ChaCha8Rng::seed_from_u64(seed);
        let sessions = BTreeMap::new();
        let requests = BTreeMap::new();
        Self { network, rng, sessions, current: None, requests, last: 0, silent_until: Time::ZERO }
    }

    fn any(&mut self) -> NodeId {
        NodeId::new(self.rng.random_range(1..=MEMBERS))
    }

    fn send(&mut self, request: Ask) {
        self.last += 1;
        let id = self.last;
        let to = self.any();
        self.requests.insert(id, (self.network.now(), request.session().unwrap_or(0)));
        self.network.send(CLIENT, to, Message::Ask { id, request });
    }

    /// The client's next request, every 100 ms.
    fn client(&mut self) {
        let Some(session) = self.current else {
            return self.send(Ask::OpenSession { timeout_ms: TIMEOUT.as_millis() as u64 });
        };
        let state = &self.sessions[&session];
        if !state.is_watching {
            let watch = Some(WatchMode::Persistent);
            self.send(Ask::Exists { path: PATH.into(), watch, session: Some(session) });
        } else if self.network.now() >= self.silent_until {
            let seen = state.events.len() as u64;
            self.send(Ask::Heartbeat { session, seen });
            if self.rng.random_range(0..30) == 0 {
                let span = self.rng.random_range(300..2000);
                self.silent_until = self.network.now() + Duration::from_millis(span);
            }
        }
    }

    fn write(&mut self) {
        let at = self.any();
        let path = PATH.to_owned();
        let value = Value::from(self.last);
        self.last += 1;
        let write = Request::Coordination(Ask::SimpleSet { path, value });
        self.network.ask(at, RequestHandle(self.last), write);
    }

    fn fault(&mut self) {
        let node = self.any();
        match self.rng.random_range(0..8) {
            0 => self.network.crash(node),
            1 => self.network.isolate(node),
            2 => self.network.pause(node),
            3 => self.network.ask(node, RequestHandle(0), Request::Kv(KvRequest::Transfer { to: None })),
            4 => {
                let from = self.any();
                self.network.cut(node, from);
            }
            _ => self.heal(),
        }
    }

    fn heal(&mut self) {
        self.network.heal();
        for node in NodeId::all(MEMBERS) {
            if self.network.node(node).is_none() {
                self.network.start(node);
            }
            self.network.resume(node);
        }
    }

    fn run(&mut self, steps: u32, has_faults: bool) {
        for step in 0..steps {
            self.network.run(Duration::from_millis(20));
            for (at, observation) in self.network.take_observed() {
                self.observe(at, observation);
            }
            match step % 5 {
                0 => self.client(),
                1 if self.rng.random_range(0..3) == 0 => self.write(),
                2 if has_faults && self.rng.random_range(0..6) == 0 => self.fault(),
                _ => {}
            }
        }
    }

    fn observe(&mut self, at: Time, observation: Observation) {
        match observation {
            Observation::Message { message, .. } => match message {
                Message::Response { id, result } => self.on_response(id, result),
                // Pushed events may be lost.
                Message::Events { session, events } if self.rng.random_range(0..2) == 0 => {
                    self.accept_events(session, &events);
                }
                _ => {}
            },
            Observation::Trace { event: "session-end", detail, .. } if detail.contains("timeout") => {
                let session = detail.split(':').next().unwrap().parse().unwrap();
                self.sessions.entry(session).or_default().ended.get_or_insert(at);
            }
            _ => {}
        }
    }

    fn on_response(&mut self, id: u64, result: Result<CoordinationResponse, ErrorReply>) {
        let Some((sent, session)) = self.requests.remove(&id) else { return };
        let state = self.sessions.entry(session).or_default();
        match result {
            Ok(CoordinationResponse::SessionOpened { session }) => {
                self.sessions.entry(session).or_default();
                self.current.get_or_insert(session);
            }
            Ok(CoordinationResponse::Existence { .. }) => state.is_watching = true,
            Ok(CoordinationResponse::Alive { events }) => {
                state.confirmed = state.confirmed.max(Some(sent));
                self.accept_events(session, &events);
            }
            Err(refusal) if refusal.code.number() == 1001 && self.current == Some(session) => {
                self.current = None;
            }
            _ => {}
        }
    }

    /// Accepts the events that are next in number, and ignores the others.
    fn accept_events(&mut self, session: SessionNumber, events: &[Event]) {
        let state = self.sessions.entry(session).or_default();
        for event in events {
            if event.number == state.events.len() as u64 + 1 && event.what != WatchEventType::Expired {
                state.events.push(event.clone());
            }
        }
    }

    /// The first violated guarantee.
    fn violation(&self) -> Option<String> {
        for (number, session) in &self.sessions {
            if let (Some(confirmed), Some(ended)) = (session.confirmed, session.ended)
                && ended.since(confirmed) < TIMEOUT
            {
                let span = ended.since(confirmed);
                return Some(format!("session {number} ended {span:?} after a confirmed heartbeat was sent"));
            }
            let versions: Vec<u64> = session.events.iter().filter_map(|event| event.version).collect();
            if versions.windows(2).any(|pair| pair[1] != pair[0] + 1) {
                return Some(format!("session {number} got events for the versions {versions:?}"));
            }
        }
        let leader = member(&self.network, leader(&self.network)?)?;
        let session = self.current.filter(|session| self.sessions[session].ended.is_none())?;
        let last = self.sessions[&session].events.last()?.version?;
        let query = Query::Read(View::Existence, PATH.to_owned());
        let Ok(CoordinationResponse::Existence { stat: Some(stat) }) = leader.tree().query(&query) else {
            return None;
        };
        (last != stat.version).then(|| {
            format!("the last event of session {session} is for version {last}, not {}", stat.version)
        })
    }
}

/// One test: a phase with faults, then one without. Returns the violation and the numbers of events and expired
/// sessions.
fn trial(seed: u64, options: &[(&str, &str)], bugs: &[&str]) -> (Option<String>, usize, usize) {
    let mut trial = Trial::new(seed, options, bugs);
    trial.run(1200, true);
    trial.heal();
    trial.silent_until = trial.network.now();
    trial.run(200, false);
    let events = trial.sessions.values().map(|session| session.events.len()).sum();
    let ended = trial.sessions.values().filter(|session| session.ended.is_some()).count();
    (trial.violation(), events, ended)
}

#[second_tier]
#[test]
fn guarantees_hold_under_faults() {
    for options in [&[][..], &[("reads", "lease")], &[("reads", "local")]] {
        let mut all_events = 0;
        let mut all_ended = 0;
        for seed in 0..4 {
            let (violation, events, ended) = trial(seed, options, &[]);
            assert_eq!(violation, None, "seed {seed}, {options:?}");
            all_events += events;
            all_ended += ended;
        }
        assert!(all_events > 50 && all_ended > 0, "{all_events} events, {all_ended} sessions expired");
    }
}

#[test]
fn planted_bugs_violate_the_guarantees() {
    for bug in ["early-expiry", "lost-watch"] {
        assert!((0..12).any(|seed| trial(seed, &[], &[bug]).0.is_some()), "{bug}");
    }
}
