//! A small simulation: one member of the ensemble, which clients see under three names. Messages are delayed, lost,
//! duplicated and refused; clients are isolated and paused, and their clocks jump. All faults derive from one seed.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use ordalia_coordination::client::{Session, SessionEvent, SessionSettings};
use ordalia_coordination::ensemble::{self, Ensemble};
use ordalia_coordination::tree::command::{Query, Reply, View};
use ordalia_coordination::{Message, Tree};
use ordalia_node::{Effect, Effects, Env, ErrorCode, ErrorReply, NodeId, RecoveredState, Time};
use ordalia_raft::StateMachine;
use ordalia_vocabulary::coordination::CoordinationRequest;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

pub const TIMEOUT: Duration = Duration::from_millis(600);

/// What a client does with its sessions.
pub trait Actor: Debug {
    /// A new session begins.
    fn begin(&mut self, session: &mut Session);
    /// An event of the session. After the last event of a session, `begin` follows.
    fn on(&mut self, event: &SessionEvent, session: &mut Session, now: Time);
    /// Called regularly.
    fn tick(&mut self, _session: &mut Session, _now: Time) {}
    /// Whether the client has finished.
    fn is_done(&self) -> bool;
}

/// The faults, and when they end. Probabilities are in thousandths.
#[derive(Clone, Copy, Debug)]
pub struct Faults {
    pub until: Time,
    pub loss: u32,
    pub duplication: u32,
    pub refusal: u32,
    pub isolations: u32,
    pub pauses: u32,
    pub jumps: u32,
    pub delay: Duration,
}

impl Faults {
    pub const NONE: Self = Self {
        until: Time::ZERO,
        loss: 0,
        duplication: 0,
        refusal: 0,
        isolations: 0,
        pauses: 0,
        jumps: 0,
        delay: Duration::from_millis(2),
    };

    /// All faults, with random probabilities from the seed.
    pub fn new(seed: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(!seed);
        let mut upto = |most: u32| rng.random_range(0..=most);
        Self {
            until: at(12_000),
            loss: upto(200),
            duplication: upto(200),
            refusal: upto(100),
            isolations: upto(300),
            pauses: upto(200),
            jumps: upto(150),
            delay: Duration::from_millis(u64::from(upto(60)) + 1),
        }
    }
}

pub fn at(ms: u64) -> Time {
    Time::ZERO + Duration::from_millis(ms)
}

/// A client's request, or an event of its session.
#[derive(Clone, Debug)]
pub enum Note {
    Request(NodeId, CoordinationRequest),
    Event(SessionEvent),
}

#[derive(Debug)]
enum Item {
    ToMember(usize, Message),
    ToClient(usize, NodeId, Message),
    Timer(ensemble::Timer, u64),
    Tick(usize, u64),
    Faults,
}

#[derive(Debug)]
pub struct Client<A> {
    pub id: NodeId,
    pub session: Session,
    pub actor: A,
    pub sessions: u64,
    isolated_until: Time,
    paused_until: Time,
    /// How far its clock is ahead of the simulation's clock.
    ahead: Duration,
    asked: NodeId,
    tick: u64,
    /// The number of the last event of its session.
    last_event: u64,
}

pub struct World<A> {
    pub seed: u64,
    pub now: Time,
    pub clients: Vec<Client<A>>,
    pub faults: Faults,
    /// All requests and events by client, if a test records them.
    pub notes: Option<Vec<(usize, Note)>>,
    rng: ChaCha8Rng,
    env: Env,
    ensemble: Ensemble,
    timers: BTreeMap<ensemble::Timer, u64>,
    queue: BTreeMap<(Time, u64), Item>,
    count: u64,
}

impl<A: Actor> World<A> {
    pub fn new(seed: u64, faults: Faults, actors: Vec<A>) -> Self {
        let mut env = Env::new(seed);
        let mut out = Effects::new();
        let settings = ensemble::Settings::default();
        let ensemble = Ensemble::start(
            NodeId::new(1),
            Vec::new(),
            &settings,
            RecoveredState::default(),
            &mut env,
            &mut out,
        );
        let mut world = Self {
            seed,
            now: Time::ZERO,
            clients: Vec::new(),
            faults,
            notes: None,
            rng: ChaCha8Rng::seed_from_u64(seed),
            env,
            ensemble: ensemble.unwrap(),
            timers: BTreeMap::new(),
            queue: BTreeMap::new(),
            count: 0,
        };
        world.execute(out);
        world.put(at(250), Item::Faults);
        for (index, actor) in actors.into_iter().enumerate() {
            world.add(index, actor);
        }
        world
    }

    fn add(&mut self, index: usize, actor: A) {
        let id = NodeId::new(u16::try_from(index).unwrap() + 4);
        let session = self.open(id);
        let isolated_until = Time::ZERO;
        let paused_until = Time::ZERO;
        let asked = NodeId::new(1);
        let ahead = Duration::from_secs(self.rng.random_range(1..100));
        let mut client = Client {
            id,
            session,
            actor,
            sessions: 1,
            isolated_until,
            paused_until,
            ahead,
            asked,
            tick: 0,
            last_event: 0,
        };
        client.actor.begin(&mut client.session);
        self.clients.push(client);
        self.put(self.now, Item::Tick(index, 0));
    }

    fn open(&mut self, id: NodeId) -> Session {
        let first_request = self.rng.random::<u64>() >> 12;
        Session::new(id, NodeId::all(3), &SessionSettings { timeout: TIMEOUT, first_request })
    }

    pub fn tree(&self) -> &Tree {
        self.ensemble.tree()
    }

    /// Reads a node directly at the member.
    pub fn read(&self, view: View, path: &str) -> Reply {
        self.tree().query(&Query::Read(view, path.to_owned()))
    }

    /// Whether the client's session is alive in the ensemble.
    pub fn is_alive(&self, client: &Client<A>) -> bool {
        client.session.number().is_some_and(|session| self.tree().timeout_ms(session).is_some())
    }

    /// Isolates a client until this time.
    pub fn isolate(&mut self, index: usize, until: Time) {
        self.clients[index].isolated_until = until;
    }

    /// Runs until all clients have finished, and calls `check` after each step.
    pub fn run(&mut self, mut check: impl FnMut(&Self)) {
        while self.now < self.faults.until || !self.clients.iter().all(|client| client.actor.is_done()) {
            self.step();
            check(self);
            let is_late = self.now > self.faults.until + Duration::from_secs(30);
            assert!(!is_late, "seed {}: not done long after the last fault\n{:#?}", self.seed, self.clients);
        }
    }

    /// Runs until this time, and calls `look` after each step.
    pub fn run_until(&mut self, end: Time, mut check: impl FnMut(&mut Self)) {
        while self.queue.first_key_value().is_some_and(|((time, _), _)| *time <= end) {
            self.step();
            check(self);
        }
        self.now = end;
    }

    pub fn step(&mut self) {
        let Some(((time, _), item)) = self.queue.pop_first() else { return };
        self.now = time;
        self.env.set_now(time);
        match item {
            Item::ToMember(index, message) => self.on_member_input(index, message),
            Item::ToClient(index, member, message) => match self.is_paused(index) {
                Some(until) => self.put(until, Item::ToClient(index, member, message)),
                None => self.on_client_input(index, member, message),
            },
            Item::Timer(timer, number) if self.timers.get(&timer) == Some(&number) => {
                let mut out = Effects::new();
                self.ensemble.on_timer(timer, &mut self.env, &mut out);
                self.execute(out);
            }
            Item::Tick(index, number) if self.clients[index].tick == number => match self.is_paused(index) {
                Some(until) => self.put(until, Item::Tick(index, number)),
                None => self.tick(index),
            },
            Item::Faults => self.inject_faults(),
            Item::Timer(..) | Item::Tick(..) => {}
        }
    }

    fn is_paused(&self, index: usize) -> Option<Time> {
        let until = self.clients[index].paused_until;
        (until > self.now).then_some(until)
    }

    /// Calls a client's actor.
    pub fn with_client(&mut self, index: usize, action: impl FnOnce(&mut A, &mut Session)) {
        let client = &mut self.clients[index];
        action(&mut client.actor, &mut client.session);
        self.process(index);
    }

    fn tick(&mut self, index: usize) {
        let client = &mut self.clients[index];
        let now = self.now + client.ahead;
        client.session.on_tick(now);
        client.actor.tick(&mut client.session, now);
        self.process(index);
    }

    fn on_client_input(&mut self, index: usize, member: NodeId, message: Message) {
        let client = &mut self.clients[index];
        let now = self.now + client.ahead;
        match message {
            Message::Response { id, result } => {
                client.session.on_response(member, id, result, now);
            }
            Message::Events { session, events } => {
                client.session.on_events(member, session, events, now);
            }
            _ => {}
        }
        self.process(index);
    }

    /// Processes the events of a client, sends its messages, and schedules its next tick.
    fn process(&mut self, index: usize) {
        let client = &mut self.clients[index];
        let now = self.now + client.ahead;
        while let Some(event) = client.session.next_event() {
            if let Some(notes) = &mut self.notes {
                notes.push((index, Note::Event(event.clone())));
            }
            if let SessionEvent::Watch(event) = &event {
                client.last_event += 1;
                assert_eq!(event.number, client.last_event, "seed {}: {}", self.seed, client.id);
            }
            client.actor.on(&event, &mut client.session, now);
            if event.is_end() {
                let id = client.id;
                let session = self.open(id);
                let client = &mut self.clients[index];
                client.session = session;
                client.sessions += 1;
                client.last_event = 0;
                client.session.on_tick(now);
                client.actor.begin(&mut client.session);
                return self.process(index);
            }
        }
        self.check_live_session(index);
        let client = &mut self.clients[index];
        client.tick += 1;
        let tick = client.tick;
        let after = client.session.until_tick();
        for (member, message) in client.session.take_messages() {
            self.clients[index].asked = member;
            if let (Some(notes), Message::Ask { request, .. }) = (&mut self.notes, &message) {
                notes.push((index, Note::Request(member, request.clone())));
            }
            self.send(index, member, &message);
        }
        self.put(self.now + after, Item::Tick(index, tick));
    }

    /// Without clock jumps, a session that its client considers live must be alive in the ensemble.
    fn check_live_session(&self, index: usize) {
        let client = &self.clients[index];
        if self.faults.jumps == 0 && client.session.is_live() {
            assert!(
                self.is_alive(client),
                "seed {}: {} relies on a session that ended\n{:#?}",
                self.seed,
                client.id,
                client.session
            );
        }
    }

    fn send(&mut self, index: usize, member: NodeId, message: &Message) {
        let is_faulty = self.now < self.faults.until;
        if self.clients[index].isolated_until > self.now || is_faulty && self.chance(self.faults.loss) {
            return;
        }
        if let (Message::Ask { id, .. }, true) = (message, is_faulty && self.chance(self.faults.refusal)) {
            let result = Err(ErrorReply::new(ErrorCode::TemporarilyUnavailable, "no leader is known"));
            self.deliver_to_client(index, member, Message::Response { id: *id, result });
            // The request itself may still arrive.
            if self.chance(500) {
                return;
            }
        }
        let copies = 1 + usize::from(is_faulty && self.chance(self.faults.duplication));
        for _ in 0..copies {
            let time = self.arrival();
            self.put(time, Item::ToMember(index, message.clone()));
        }
    }

    fn on_member_input(&mut self, index: usize, message: Message) {
        let mut out = Effects::new();
        let from = self.clients[index].id;
        self.ensemble.on_message(from, message, &mut self.env, &mut out);
        self.execute(out);
    }

    fn execute(&mut self, mut out: Effects<Ensemble>) {
        for one in out.drain() {
            match one {
                Effect::Send { to, message } => {
                    let index = usize::from(to.number()) - 4;
                    let member = self.clients[index].asked;
                    let is_faulty = self.now < self.faults.until;
                    if self.clients[index].isolated_until <= self.now
                        && !(is_faulty && self.chance(self.faults.loss))
                    {
                        let copies = 1 + usize::from(is_faulty && self.chance(self.faults.duplication));
                        for _ in 0..copies {
                            self.deliver_to_client(index, member, message.clone());
                        }
                    }
                }
                Effect::SetTimer { timer, after } => {
                    self.count += 1;
                    self.timers.insert(timer, self.count);
                    self.put(self.now + after, Item::Timer(timer, self.count));
                }
                _ => {}
            }
        }
    }

    fn deliver_to_client(&mut self, index: usize, member: NodeId, message: Message) {
        let time = self.arrival();
        self.put(time, Item::ToClient(index, member, message));
    }

    fn arrival(&mut self) -> Time {
        let most = match self.now < self.faults.until {
            true => self.faults.delay,
            false => Faults::NONE.delay,
        };
        let nanos = u64::try_from(most.as_nanos()).unwrap();
        self.now + Duration::from_nanos(self.rng.random_range(nanos / 10..=nanos))
    }

    fn inject_faults(&mut self) {
        if self.now >= self.faults.until {
            return;
        }
        for index in 0..self.clients.len() {
            let span = Duration::from_millis(self.rng.random_range(0..2_000));
            if self.chance(self.faults.isolations) {
                self.clients[index].isolated_until = self.now + span;
            }
            if self.chance(self.faults.pauses) {
                self.clients[index].paused_until = self.now + span;
            }
            if self.chance(self.faults.jumps) {
                let ahead = self.rng.random_range(0..100_000);
                self.clients[index].ahead = Duration::from_millis(ahead);
            }
        }
        self.put(self.now + Duration::from_millis(250), Item::Faults);
    }

    fn chance(&mut self, in_a_thousand: u32) -> bool {
        self.rng.random_range(0..1000) < in_a_thousand
    }

    fn put(&mut self, time: Time, item: Item) {
        self.count += 1;
        self.queue.insert((time, self.count), item);
    }
}
