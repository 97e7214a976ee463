//! The guarantees of agents for their clients, under crashes and pauses of members and under partitions:
//!
//! - Every request is answered within 2 s.
//! - Lock tokens and leader epochs increase from answer to answer.
//! - No addition and no queue element is lost or duplicated, except those with an unknown outcome.
//! - After the last fault all requests finish.
//! - The history shows when sessions of owners begin and end; sessions of idle owners are closed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_coordination::{Request, ServiceResponse};
use ordalia_node::{Body, ErrorCode, ErrorReply, Key, NodeId, RequestHandle, Time, Value};
use ordalia_tiers::second_tier;
use ordalia_vocabulary::recipes::{RecipeRequest as Ask, RecipeResponse};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::network::{Network, Observation};

const MEMBERS: u16 = 3;
const MAX_WAIT: Duration = Duration::from_millis(2100);

#[derive(Default)]
struct Client {
    open: Option<(RequestHandle, Ask, Time)>,
    token: Option<u64>,
    is_leading: bool,
}

#[derive(Default)]
struct Outcomes {
    tokens: Vec<u64>,
    epochs: Vec<u64>,
    added: Vec<i64>,
    maybe_added: usize,
    enqueued: BTreeSet<i64>,
    maybe_enqueued: BTreeSet<i64>,
    dequeued: Vec<i64>,
    maybe_dequeued: usize,
    oks: BTreeMap<String, usize>,
    refusals: usize,
    sessions: BTreeMap<String, usize>,
}

struct Trial {
    network: Network,
    rng: ChaCha8Rng,
    clients: Vec<Client>,
    last: u64,
    outcomes: Outcomes,
}

fn key() -> Key {
    Key::new("k")
}

impl Trial {
    fn new(seed: u64) -> Self {
        let network = Network::new(5, &[("election-timeout-ms", "100"), ("snapshot-every", "50")]);
        let rng = ChaCha8Rng::seed_from_u64(seed);
        let clients = (0..4).map(|_| Client::default()).collect();
        Self { network, rng, clients, last: 0, outcomes: Outcomes::default() }
    }

    fn ask(&mut self, index: usize, request: Ask) {
        self.last += 1;
        let handle = RequestHandle(self.last);
        let agent = NodeId::new(MEMBERS + 1 + u16::try_from(index % 2).unwrap());
        self.clients[index].open = Some((handle, request.clone(), self.network.now()));
        self.network.ask(agent, handle, Request::Recipe(request));
    }

    /// A client sends its next request, unless it waits for an answer.
    fn next_request(&mut self, index: usize) {
        if self.clients[index].open.is_some() {
            return;
        }
        let key = key();
        let owner = format!("c{index}");
        let client = &self.clients[index];
        let request = match self.rng.random_range(0..12) {
            0 | 1 => match client.token {
                Some(token) => Ask::Release { key, owner, token },
                None => Ask::Acquire { key, owner },
            },
            2 | 3 if client.is_leading => Ask::Resign { key, owner },
            2 | 3 => Ask::Campaign { key, owner },
            4 => Ask::Add { key, delta: 1 },
            5 => Ask::Enqueue { key, value: Value::from(self.last) },
            6 => Ask::Dequeue { key },
            7 => Ask::Hold { key, owner },
            8 => Ask::Join { key, owner },
            9 => Ask::Leave { key, owner },
            10 => Ask::WatchLog { key, owner },
            _ => Ask::Leader { key },
        };
        self.ask(index, request);
    }

    fn fault(&mut self) {
        let node = NodeId::new(self.rng.random_range(1..=MEMBERS));
        match self.rng.random_range(0..8) {
            0 => self.network.crash(node),
            1 => self.network.pause(node),
            2 => self.network.isolate(NodeId::new(self.rng.random_range(4..=5))),
            3 | 4 => {
                let agent = NodeId::new(self.rng.random_range(4..=5));
                self.network.cut(agent, node);
            }
            5 => self.network.isolate(node),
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

    fn step(&mut self) {
        self.network.run(Duration::from_millis(20));
        for (at, observation) in self.network.take_observed() {
            match observation {
                Observation::Reply { handle, result, .. } => self.on_reply(at, handle, result),
                Observation::NodeEvent(event) if event.f == "session" => {
                    let state = event.value["state"].as_str().unwrap_or_default().to_owned();
                    *self.outcomes.sessions.entry(state).or_default() += 1;
                }
                _ => {}
            }
        }
        for client in &self.clients {
            if let Some((_, request, since)) = &client.open {
                assert!(self.network.now().since(*since) < MAX_WAIT, "unanswered: {request:?}");
            }
        }
    }

    fn on_reply(&mut self, at: Time, handle: RequestHandle, result: Result<ServiceResponse, ErrorReply>) {
        let index =
            self.clients.iter().position(|client| client.open.as_ref().is_some_and(|(of, ..)| *of == handle));
        let client = &mut self.clients[index.unwrap()];
        let (_, request, since) = client.open.take().unwrap();
        assert!(at.since(since) < MAX_WAIT, "{request:?}");
        let outcomes = &mut self.outcomes;
        match result {
            Ok(ServiceResponse::Recipe(response)) => {
                *outcomes.oks.entry(Body::new(&request).kind().to_owned()).or_default() += 1;
                match (response, request) {
                    (RecipeResponse::Acquired { token }, _) => {
                        client.token = Some(token);
                        outcomes.tokens.push(token);
                    }
                    (RecipeResponse::Elected { epoch }, _) => {
                        client.is_leading = true;
                        outcomes.epochs.push(epoch);
                    }
                    (RecipeResponse::Released, _) => client.token = None,
                    (RecipeResponse::Resigned, _) => client.is_leading = false,
                    (RecipeResponse::Added { value }, _) => outcomes.added.push(value),
                    (RecipeResponse::Enqueued, Ask::Enqueue { value, .. }) => {
                        outcomes.enqueued.extend(value.as_i64());
                    }
                    (RecipeResponse::Dequeued { value }, _) => outcomes.dequeued.extend(value.as_i64()),
                    _ => {}
                }
            }
            Ok(other) => panic!("{other:?}"),
            Err(refusal) => {
                outcomes.refusals += 1;
                match request {
                    Ask::Add { .. } if !refusal.code.is_definite() => outcomes.maybe_added += 1,
                    Ask::Enqueue { value, .. } if !refusal.code.is_definite() => {
                        outcomes.maybe_enqueued.extend(value.as_i64());
                    }
                    Ask::Dequeue { .. } if !refusal.code.is_definite() => outcomes.maybe_dequeued += 1,
                    Ask::Release { .. } => client.token = None,
                    Ask::Resign { .. } => client.is_leading = false,
                    _ => {}
                }
            }
        }
    }

    /// Sends a request and waits for the answer.
    fn call(&mut self, index: usize, request: &Ask) -> Result<RecipeResponse, ErrorReply> {
        self.ask(index, request.clone());
        let handle = RequestHandle(self.last);
        loop {
            self.network.run(Duration::from_millis(5));
            for (_, observation) in self.network.take_observed() {
                if let Observation::Reply { handle: of, result, .. } = observation
                    && of == handle
                {
                    self.clients[index].open = None;
                    return result.map(|response| match response {
                        ServiceResponse::Recipe(response) => response,
                        other => panic!("{other:?}"),
                    });
                }
            }
        }
    }

    fn drain(&mut self) -> Vec<i64> {
        let mut rest = Vec::new();
        loop {
            match self.call(0, &Ask::Dequeue { key: key() }) {
                Ok(RecipeResponse::Dequeued { value }) => rest.extend(value.as_i64()),
                Err(refusal) if refusal.code == ErrorCode::KeyDoesNotExist => return rest,
                other => panic!("{other:?}"),
            }
        }
    }
}

fn increases(numbers: &[u64]) -> bool {
    numbers.windows(2).all(|pair| pair[0] < pair[1])
}

fn trial(seed: u64) -> Outcomes {
    let mut trial = Trial::new(seed);
    for step in 0..1500 {
        trial.step();
        let index = trial.rng.random_range(0..trial.clients.len());
        trial.next_request(index);
        if step % 8 == 0 && trial.rng.random_range(0..4) == 0 {
            trial.fault();
        }
    }
    trial.heal();
    // All requests finish, and the sessions of idle owners are closed.
    for _ in 0..400 {
        trial.step();
    }
    let outcomes = &trial.outcomes;
    assert!(increases(&outcomes.tokens), "seed {seed}: {:?}", outcomes.tokens);
    assert!(increases(&outcomes.epochs), "seed {seed}: {:?}", outcomes.epochs);
    let opened = outcomes.sessions["opened"];
    let ended: usize = ["expired", "closed"].iter().filter_map(|state| outcomes.sessions.get(*state)).sum();
    assert_eq!(opened, ended, "seed {seed}: {:?}", outcomes.sessions);

    let total = trial.call(0, &Ask::Total { key: key() });
    let known = trial.outcomes.added.len();
    let unknown = trial.outcomes.maybe_added;
    let Ok(RecipeResponse::TotalIs { value }) = total else { panic!("seed {seed}: {total:?}") };
    let value = usize::try_from(value).unwrap();
    assert!((known..=known + unknown).contains(&value), "seed {seed}: {value} of {known} and {unknown}");

    let rest = trial.drain();
    let outcomes = &trial.outcomes;
    let mut seen = BTreeSet::new();
    for element in outcomes.dequeued.iter().chain(&rest) {
        assert!(seen.insert(*element), "seed {seed}: {element} twice");
        let is_known = outcomes.enqueued.contains(element) || outcomes.maybe_enqueued.contains(element);
        assert!(is_known, "seed {seed}: {element} was never enqueued");
    }
    let missing = outcomes.enqueued.difference(&seen).count();
    assert!(
        missing <= outcomes.maybe_dequeued,
        "seed {seed}: {missing} missing, {}",
        outcomes.maybe_dequeued
    );
    trial.outcomes
}

#[second_tier]
#[test]
fn guarantees_hold_under_faults() {
    let mut oks: BTreeMap<String, usize> = BTreeMap::new();
    let mut refusals = 0;
    let mut expired = 0;
    for seed in 0..8 {
        let outcomes = trial(seed);
        for (kind, count) in outcomes.oks {
            *oks.entry(kind).or_default() += count;
        }
        refusals += outcomes.refusals;
        expired += outcomes.sessions.get("expired").copied().unwrap_or_default();
    }
    assert!(oks.len() == 12 && oks.values().all(|count| *count > 5), "{oks:?}");
    assert!(refusals > 0 && expired > 0, "{refusals} refusals, {expired} sessions expired");
}

#[test]
fn owners_get_the_lock_one_after_the_other() {
    let mut trial = Trial::new(1);
    let mut last = 0;
    for _ in 0..50 {
        trial.step();
    }
    for round in 0..6 {
        let key = key();
        let owner = format!("c{}", round % 4);
        let Ok(RecipeResponse::Acquired { token }) =
            trial.call(round % 4, &Ask::Acquire { key: key.clone(), owner: owner.clone() })
        else {
            panic!("round {round}");
        };
        assert!(token > last);
        last = token;
        let other = Ask::Acquire { key: key.clone(), owner: "other".into() };
        let refusal = trial.call(3, &other).unwrap_err();
        assert_eq!(refusal.code, ErrorCode::TemporarilyUnavailable, "round {round}");
        let wrong = Ask::Release { key: key.clone(), owner: owner.clone(), token: token + 1 };
        assert_eq!(trial.call(round % 4, &wrong).unwrap_err().code, ErrorCode::PreconditionFailed);
        assert_eq!(trial.call(round % 4, &Ask::Release { key, owner, token }), Ok(RecipeResponse::Released));
    }
}

#[test]
fn owners_see_the_leader_the_members_and_the_changes() {
    let mut trial = Trial::new(1);
    for _ in 0..50 {
        trial.step();
    }
    let owner = "a".to_owned();
    let Ok(RecipeResponse::Elected { epoch }) =
        trial.call(0, &Ask::Campaign { key: key(), owner: owner.clone() })
    else {
        panic!("not elected");
    };
    let leader = Some(ordalia_vocabulary::recipes::Leadership { owner: owner.clone(), epoch });
    assert_eq!(trial.call(1, &Ask::Leader { key: key() }), Ok(RecipeResponse::Leads { leader }));
    let held = trial.call(0, &Ask::Hold { key: key(), owner: owner.clone() });
    assert!(matches!(held, Ok(RecipeResponse::Held { .. })), "{held:?}");
    let holding = Ok(RecipeResponse::Holding { owners: vec![owner.clone()] });
    assert_eq!(trial.call(1, &Ask::Holders { key: key() }), holding);
    assert_eq!(trial.call(1, &Ask::Join { key: key(), owner: owner.clone() }), Ok(RecipeResponse::Joined));
    let members = Ok(RecipeResponse::MembersAre { owners: vec![owner.clone()] });
    assert_eq!(trial.call(0, &Ask::Members { key: key() }), members);
    let log = Ask::WatchLog { key: key(), owner: owner.clone() };
    assert_eq!(trial.call(0, &log), Ok(RecipeResponse::Seen { versions: vec![] }));
    for value in 0..3 {
        let path = "/w/k".to_owned();
        let value = Value::from(value);
        let set = ordalia_vocabulary::coordination::CoordinationRequest::SimpleSet { path, value };
        trial.network.ask(NodeId::new(5), RequestHandle(0), Request::Coordination(set));
        trial.network.run(Duration::from_millis(50));
    }
    trial.network.run(Duration::from_secs(1));
    assert_eq!(trial.call(0, &log), Ok(RecipeResponse::Seen { versions: vec![0, 1, 2] }));
    // An idle owner loses its resources.
    trial.network.run(Duration::from_secs(5));
    assert_eq!(trial.call(1, &Ask::Holders { key: key() }), Ok(RecipeResponse::Holding { owners: vec![] }));
    assert_eq!(trial.call(1, &Ask::Leader { key: key() }), Ok(RecipeResponse::Leads { leader: None }));
}

/// A client may change its agent, so an agent's memory can be stale.
#[test]
fn an_owner_can_join_through_one_agent_and_leave_through_another() {
    let mut trial = Trial::new(1);
    for _ in 0..50 {
        trial.step();
    }
    let owner = || "a".to_owned();
    let join = Ask::Join { key: key(), owner: owner() };
    let leave = Ask::Leave { key: key(), owner: owner() };
    let members = |owners: &[String]| Ok(RecipeResponse::MembersAre { owners: owners.to_vec() });
    for round in 0..2 {
        assert_eq!(trial.call(1, &join), Ok(RecipeResponse::Joined), "round {round}");
        assert_eq!(trial.call(0, &Ask::Members { key: key() }), members(&[owner()]), "round {round}");
        assert_eq!(trial.call(0, &leave), Ok(RecipeResponse::Left), "round {round}");
        assert_eq!(trial.call(1, &Ask::Members { key: key() }), members(&[]), "round {round}");
    }
}

/// Sends a request to an agent whose session is half a second old, so that the session is suspended before the
/// request's timeout. Isolates the agent after `ms`. Returns whether the request took effect, and the client's result.
fn isolated_after(
    ms: u64,
    earlier: &Ask,
    request: &Ask,
    took_effect: impl Fn(&mut Trial) -> bool,
) -> (bool, Result<ServiceResponse, ErrorReply>) {
    let mut trial = Trial::new(1);
    for _ in 0..50 {
        trial.step();
    }
    // The queue may be empty; the request opens the session in any case.
    let _ = trial.call(0, earlier);
    trial.network.run(Duration::from_millis(500));
    trial.ask(0, request.clone());
    let handle = RequestHandle(trial.last);
    trial.network.run(Duration::from_millis(ms));
    trial.network.isolate(NodeId::new(MEMBERS + 1));
    let reply = |trial: &Trial| {
        trial.network.observed().iter().find_map(|(_, observation)| match observation {
            Observation::Reply { handle: of, result, .. } if *of == handle => Some(result.clone()),
            _ => None,
        })
    };
    if let Some(result) = reply(&trial) {
        return (true, result);
    }
    // No message is in flight any more, and the other agent checks the effect.
    trial.network.run(Duration::from_millis(100));
    let done = took_effect(&mut trial);
    trial.network.run(MAX_WAIT);
    (done, reply(&trial).unwrap())
}

/// An isolated agent notices that by a timeout or by the suspension of its session. In both cases the write may have
/// been executed, so the error must be indefinite.
#[second_tier]
#[test]
fn writes_of_an_isolated_agent_have_an_unknown_outcome() {
    let owner = || "a".to_owned();
    type Check = fn(&mut Trial) -> bool;
    let other = || Key::new("other");
    let cases: [(Ask, Ask, Check); 4] = [
        (Ask::Add { key: key(), delta: 0 }, Ask::Add { key: key(), delta: 1 }, |trial| {
            matches!(trial.call(1, &Ask::Total { key: key() }), Ok(RecipeResponse::TotalIs { value: 1 }))
        }),
        (Ask::Dequeue { key: key() }, Ask::Enqueue { key: key(), value: Value::from(5) }, |trial| {
            matches!(trial.call(1, &Ask::Dequeue { key: key() }), Ok(RecipeResponse::Dequeued { .. }))
        }),
        (Ask::Hold { key: other(), owner: owner() }, Ask::Hold { key: key(), owner: owner() }, |trial| {
            let response = trial.call(1, &Ask::Holders { key: key() });
            matches!(response, Ok(RecipeResponse::Holding { owners }) if !owners.is_empty())
        }),
        (Ask::Join { key: other(), owner: owner() }, Ask::Join { key: key(), owner: owner() }, |trial| {
            let response = trial.call(1, &Ask::Members { key: key() });
            matches!(response, Ok(RecipeResponse::MembersAre { owners }) if !owners.is_empty())
        }),
    ];
    for (earlier, request, took_effect) in cases {
        let mut lost_responses = 0;
        for ms in 1..60 {
            match isolated_after(ms, &earlier, &request, took_effect) {
                (_, Ok(_)) => break,
                (true, Err(refusal)) => {
                    lost_responses += 1;
                    assert!(!refusal.code.is_definite(), "{request:?} after {ms} ms: {refusal:?}");
                }
                (false, Err(_)) => {}
            }
        }
        assert!(lost_responses > 0, "{request:?} was never executed without an answer");
    }
}

#[test]
fn invalid_names_are_refused() {
    let mut trial = Trial::new(1);
    let long = "x".repeat(300);
    for (key, owner) in [("", "a"), ("k", ""), ("k/l", "a"), ("k", "a/b"), (long.as_str(), "a"), ("k", "ä")]
    {
        let hold = Ask::Hold { key: Key::new(key), owner: owner.to_owned() };
        assert_eq!(trial.call(0, &hold).unwrap_err().code, ErrorCode::MalformedRequest, "{key:?} {owner:?}");
    }
}
