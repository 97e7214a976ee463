//! The same seed gives the same run, event by event. Nondeterminism is detected.

use std::collections::HashMap;
use std::time::Duration;

use ordalia_nemesis::{FaultSelection, Schedule, generate_for};
use ordalia_node::{
    Body, Effects, Env, Input, Node, NodeConfig, NodeId, NodeInfo, RecoveredState, StartError, Status,
};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, first_difference, simulate};

use crate::toy;
use crate::toy::{Message, Toy, Writes};

const ALL: RecordingOptions = RecordingOptions { status: true, trace: true };

fn settings(schedule: Schedule) -> SimSettings {
    SimSettings { seed: 7, ..SimSettings::under(schedule) }
        .with_plan(|plan| plan.liveness = Some(Duration::from_secs(1)))
}

/// Faults of all kinds, some of them at triggers.
fn hostile() -> SimSettings {
    let selection =
        FaultSelection { interval_ms: 300, ..FaultSelection::parse("all,triggers").expect("a profile") };
    settings(generate_for(7, &toy::cluster(), 3_000, &selection))
}

fn quiet(nodes: u16) -> SimSettings {
    settings(Schedule::empty(nodes))
}

#[test]
fn the_same_settings_give_the_same_run() {
    let settings = hostile();
    let first = simulate::<Toy>(&settings, &Writes, ALL);
    let second = simulate::<Toy>(&settings, &Writes, ALL);
    assert_eq!(first_difference(&first, &second), None);
    assert_eq!(json(&first), json(&second), "byte by byte");
    assert!(first.faults.len() > 4 && first.events.len() > 500 && first.trace.len() > 5_000);
    let other = simulate::<Toy>(&SimSettings { seed: 8, ..settings }, &Writes, ALL);
    assert!(first_difference(&first, &other).is_some(), "another seed gives another run");
}

#[test]
fn recording_does_not_change_the_run() {
    let settings = hostile();
    let watched = simulate::<Toy>(&settings, &Writes, ALL);
    let unwatched = simulate::<Toy>(&settings, &Writes, RecordingOptions::default());
    assert_eq!(watched.events, unwatched.events);
    assert_eq!(watched.faults, unwatched.faults);
    assert_eq!(watched.info, unwatched.info);
}

/// History and trace as they are stored.
fn json(run: &SimRun) -> String {
    let lines = run.trace.iter().map(|event| serde_json::to_string(event).expect("an event has a JSON form"));
    let events = run.events.iter().map(|event| format!("{event:?}"));
    lines.chain(events).collect::<Vec<_>>().join("\n")
}

/// The run of one seed is the same on every machine and with every compiler. Only a change of the simulator may
/// change these numbers. Update them then.
#[test]
fn a_seed_gives_the_same_run_on_every_machine() {
    let run = simulate::<Toy>(&quiet(3), &Writes, ALL);
    let found = (run.digest, run.trace.len());
    assert_eq!(found, (3_729_015_560_920_554_139, 15_263));
}

/// A nondeterministic node: it sends in the iteration order of a `HashMap`.
#[derive(Debug)]
struct NondeterministicNode {
    toy: Toy,
    peers: Vec<NodeId>,
}

impl Node for NondeterministicNode {
    type Message = Message;
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo = NodeInfo { name: "nondeterministic", ..Toy::INFO };

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let toy = Toy::start(config, disk, env, &mut Effects::new())?;
        out.set_timer(0, Duration::from_millis(10));
        Ok(Self { toy, peers: config.peers().collect() })
    }

    fn step(&mut self, input: Input<Self>, _env: &mut Env, out: &mut Effects<Self>) {
        if let Input::Timer(timer) = input {
            out.set_timer(timer, Duration::from_millis(10));
            let peers: HashMap<NodeId, ()> = self.peers.iter().map(|peer| (*peer, ())).collect();
            for peer in peers.keys() {
                out.send(*peer, Message::Ping);
            }
        }
    }

    fn status(&self) -> Status {
        self.toy.status()
    }
}

#[test]
fn a_nondeterministic_node_is_detected() {
    let settings = quiet(5);
    let run = || simulate::<NondeterministicNode>(&settings, &Writes, ALL);
    let difference = first_difference(&run(), &run()).expect("some of hundreds of maps differ in order");
    assert!(difference.contains("Sent"), "{difference}");
    assert_ne!(run().digest, run().digest, "the checksums differ too");
}
