//! Golden scenarios of the recipes, one per file.
//!
//! A line that begins with `>` is a command. The lines after it show its effects, with the time in ms: a client's
//! requests (`a -> n1`), its watch events (`a <-`), and the outcomes of its recipe (`a:`). Heartbeats and answers are
//! not shown. `UPDATE_GOLDEN=1` rewrites the files.
//!
//! | command | does |
//! |---|---|
//! | `clients 3` | starts three clients, `a`, `b` and `c`, and waits until their sessions are open |
//! | `a campaigns in /election`, `a resigns` | an election |
//! | `a waits until /x exists`, `… is removed` | a barrier |
//! | `a enters /x of 2`, `a leaves` | a double barrier for two clients |
//! | `a creates /x`, `a removes /x` | a node |
//! | `a is isolated for 900`, `wait 100` | an isolated client, and waiting; times in ms |

use std::fmt::Write as _;
use std::time::Duration;

use ordalia_coordination::client::{Session, SessionEvent};
use ordalia_coordination::recipes::{Barrier, CreateWithParents, DoubleBarrier, Election, OpenCondition};
use ordalia_node::{NodeId, Time, Value};
use ordalia_sim::testing::golden;
use ordalia_vocabulary::coordination::{CoordinationRequest as Ask, CreateMode, Event, WatchMode};

use super::world::{Actor, Faults, Note, World, at};

/// A client of the scenario.
#[derive(Debug, Default)]
struct Player {
    election: Option<Election>,
    barrier: Option<Barrier>,
    double: Option<DoubleBarrier>,
    creation: Option<CreateWithParents>,
    outcomes: Vec<String>,
}

impl Actor for Player {
    /// The recipes ended with the last session.
    fn begin(&mut self, _: &mut Session) {
        *self = Self { outcomes: std::mem::take(&mut self.outcomes), ..Self::default() };
    }

    fn on(&mut self, event: &SessionEvent, session: &mut Session, _: Time) {
        let outcomes = [
            self.election.as_mut().and_then(|it| it.on(event, session)).map(|it| format!("{it:?}")),
            self.barrier.as_mut().and_then(|it| it.on(event, session)).map(|it| format!("{it:?}")),
            self.double.as_mut().and_then(|it| it.on(event, session)).map(|it| format!("{it:?}")),
        ];
        self.outcomes.extend(outcomes.into_iter().flatten());
        if let Some(creation) = &mut self.creation {
            creation.on(event, session);
        }
    }

    fn is_done(&self) -> bool {
        true
    }
}

#[derive(Default)]
struct TestDriver {
    world: Option<World<Player>>,
    transcript: String,
}

fn position(name: &str) -> usize {
    usize::from(name.as_bytes()[0] - b'a')
}

fn name(position: usize) -> char {
    char::from(b'a' + u8::try_from(position).unwrap())
}

fn show_request(request: &Ask) -> Option<String> {
    let watching = |watch: &Option<WatchMode>| if watch.is_some() { ", with a watch" } else { "" };
    Some(match request {
        Ask::Create { path, mode: CreateMode::EphemeralSequential, .. } => {
            format!("create {path}…, ephemeral sequential")
        }
        Ask::Create { path, mode: CreateMode::Ephemeral, .. } => format!("create {path}, ephemeral"),
        Ask::Create { path, .. } => format!("create {path}"),
        Ask::Remove { path, .. } => format!("remove {path}"),
        Ask::Exists { path, watch, .. } => format!("exists {path}{}", watching(watch)),
        Ask::Children { path, watch, .. } => format!("children of {path}{}", watching(watch)),
        _ => return None,
    })
}

fn show_event(event: &Event) -> String {
    let what = match event.what {
        ordalia_vocabulary::coordination::WatchEventType::Children => "children changed".to_owned(),
        what => format!("{what:?}").to_lowercase(),
    };
    format!("{}: {what}", event.path)
}

fn show(note: &Note) -> Option<String> {
    Some(match note {
        Note::Request(member, request) => format!(" -> {member} {}", show_request(request)?),
        Note::Event(SessionEvent::Watch(event)) => format!(" <- {}", show_event(event)),
        Note::Event(SessionEvent::Opened { session }) => format!(": session {session} opened"),
        Note::Event(SessionEvent::Completed { .. }) => return None,
        Note::Event(event) => format!(": session {event:?}").to_lowercase(),
    })
}

impl TestDriver {
    fn print(&mut self, line: &str) {
        writeln!(self.transcript, "{line}").unwrap();
    }

    fn run(&mut self, span: u64) {
        let Some(mut world) = self.world.take() else { return };
        self.record(&mut world);
        let end = world.now + Duration::from_millis(span);
        world.run_until(end, |world| self.record(world));
        self.world = Some(world);
    }

    /// Adds the new requests, events and outcomes to the transcript.
    fn record(&mut self, world: &mut World<Player>) {
        let ms = world.now.as_nanos() / 1_000_000;
        for (position, note) in world.notes.replace(Vec::new()).unwrap_or_default() {
            if let Some(line) = show(&note) {
                self.print(&format!("{ms} {}{line}", name(position)));
            }
        }
        for (position, client) in world.clients.iter_mut().enumerate() {
            for outcome in std::mem::take(&mut client.actor.outcomes) {
                self.print(&format!("{ms} {}: {outcome}", name(position)));
            }
        }
    }

    fn with_client(&mut self, who: &str, action: impl FnOnce(&mut Player, &mut Session)) {
        self.world.as_mut().unwrap().with_client(position(who), action);
        self.run(20);
    }

    fn command(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["clients", count] => {
                let players = (0..count.parse().unwrap()).map(|_| Player::default()).collect();
                let mut world =
                    World::new(1, Faults { until: at(u64::MAX / 2_000_000), ..Faults::NONE }, players);
                world.run_until(at(1000), |_| {});
                world.notes = Some(Vec::new());
                self.world = Some(world);
            }
            ["wait", span] => self.run(span.parse().unwrap()),
            [who, "is", "isolated", "for", span] => {
                let world = self.world.as_mut().unwrap();
                let until = world.now + Duration::from_millis(span.parse().unwrap());
                world.isolate(position(who), until);
            }
            [who, "waits", "until", path, ref state @ ..] => {
                let opens =
                    if *state == ["exists"] { OpenCondition::WhenPresent } else { OpenCondition::WhenAbsent };
                self.with_client(who, |player, session| {
                    player.barrier = Some(Barrier::wait(path, opens, session))
                });
            }
            [who, ref what @ ..] => self.request(who, what),
            [] => {}
        }
    }

    fn request(&mut self, who: &str, what: &[&str]) {
        self.with_client(who, |player, session| match what {
            ["campaigns", "in", directory] => {
                player.election = Some(Election::campaign(*directory, Value::from(who), session));
            }
            ["resigns"] => player.election.as_mut().unwrap().resign(session),
            ["enters", directory, "of", size] => {
                player.double = Some(DoubleBarrier::enter(*directory, who, size.parse().unwrap(), session));
            }
            ["leaves"] => player.double.as_mut().unwrap().leave(session),
            ["creates", path] => {
                player.creation =
                    Some(CreateWithParents::new(*path, Value::Null, CreateMode::Persistent, session));
            }
            ["removes", path] => {
                let path = (*path).to_owned();
                session.ask(Ask::Remove { path, version: None, session: None, seq: None });
            }
            _ => panic!("unknown command {what:?}"),
        });
    }
}

fn play(script: &str) -> String {
    let mut driver = TestDriver::default();
    golden::transcript(script, |line| {
        driver.command(line);
        std::mem::take(&mut driver.transcript)
    })
}

ordalia_sim::golden_scenarios! { "tests/recipes/scenarios", play;
    barrier
    barrier_while_isolated
    candidate_withdraws
    double_barrier
    election
    leader_isolated
}

#[test]
fn clients_start_with_different_members() {
    let mut driver = TestDriver::default();
    driver.command("clients 3");
    let world = driver.world.unwrap();
    let members: Vec<Option<NodeId>> = world.clients.iter().map(|client| client.session.member()).collect();
    assert_eq!(members.iter().collect::<std::collections::BTreeSet<_>>().len(), 3, "{members:?}");
}
