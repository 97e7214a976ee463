//! Branches of a run, and the search that varies tests with them.

#[allow(dead_code, reason = "shared with other tests")]
use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::verdict::Checker;
use ordalia_nemesis::{Schedule, Scope};
use ordalia_node::{
    Body, Effects, Env, Group, Input, Node, NodeConfig, NodeInfo, Recovered, StartError, Status,
};
use ordalia_sim::{Branch, Corpus, SimRun, SimSettings, Swarm, Variation, Watch, first_difference, simulate};
use ordalia_store::plan::TestPlan;
use rand::RngExt;

use crate::toy::{Toy, Writes};

/// Tests of three seconds for three nodes.
fn swarm() -> Swarm {
    Swarm {
        plan: TestPlan { time_limit: Some(Duration::from_secs(3)), ..TestPlan::default() },
        profile: None,
        schedule: None,
        sizes: vec![3],
        scope: Scope::everything(),
        options: &[],
        groups: |nodes, _| Group::of_all(nodes),
        fault_model: Toy::fault_model,
    }
}

#[test]
fn a_branched_run_repeats_exactly_and_begins_like_the_original() {
    let run = |settings: &SimSettings| -> SimRun {
        simulate::<Toy>(settings, &Writes, Watch { trace: true, ..Watch::default() })
    };
    for seed in 0..5 {
        let test = swarm().test(seed);
        let branched = swarm().branched(&test, Branch { at_us: 1_500_000, seed: seed + 100 });
        let stored: SimSettings = serde_json::from_str(&serde_json::to_string(&branched).unwrap()).unwrap();
        let (original, first, second) = (run(&test), run(&branched), run(&stored));
        assert_eq!(first_difference(&first, &second), None, "seed {seed}");
        let moment_ns = original.load_start_ns + 1_500_000_000;
        let mut events = original.trace.iter().zip(&first.trace);
        let (one, other) = events.find(|(one, other)| one != other).expect("the rest differs");
        assert!(one.at.min(other.at) >= moment_ns, "seed {seed}: {one:?}, {other:?}");
        assert!(original.trace[1_000].at < moment_ns, "seed {seed}");
    }
}

/// A combination lock: a node that draws a number in every tick. It breaks when all numbers in a row are right.
#[derive(Debug)]
struct Lock {
    right: usize,
}

/// The event for each number of right numbers.
const RIGHT: [&str; 8] = ["0", "1", "2", "3", "4", "5", "6", "7"];

const TICK: Duration = Duration::from_millis(10);

impl Node for Lock {
    type Message = ();
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo =
        NodeInfo { name: "lock", about: "for tests", supports: &[], options: &[], bugs: &[] };

    fn start(
        _: &NodeConfig,
        _: Recovered<u64>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        out.set_timer(0, TICK);
        Ok(Self { right: 0 })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        let Input::Timer(timer) = input else { return };
        out.set_timer(timer, TICK);
        let before = self.right;
        self.right = if env.rng().random_range(0..RIGHT.len()) == 0 { before + 1 } else { 0 };
        assert!(self.right < RIGHT.len(), "the lock is open");
        if self.right != before {
            out.trace(RIGHT[self.right], "");
        }
    }

    fn status(&self) -> Status {
        Status { role: "leader".to_owned(), ..Status::default() }
    }
}

const LOAD: Duration = Duration::from_secs(1);

/// No operations.
struct Idle;

impl Workload for Idle {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(generators::sleep(LOAD.as_nanos() as u64))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }

    fn request(&self, _: &Op, _: u64) -> Body {
        unreachable!("no operation is ever invoked")
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        Completion::unanswered(op, reply)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

/// The most tests of a search.
const MOST: usize = 2_000;

/// The tests up to the one that opens the lock.
fn search(mut corpus: Corpus) -> Vec<Variation> {
    let mut tests = Vec::new();
    for seed in 0..MOST as u64 {
        let test = corpus.test(seed);
        let Variation { seed: first, branches } = test.clone();
        let settings = SimSettings { seed: first, branches, ..SimSettings::under(Schedule::empty(1)) };
        let run = simulate::<Lock>(&settings, &Idle, Watch { coverage: true, ..Watch::default() });
        corpus.add(seed, &run);
        assert_eq!(corpus.test(seed), test, "the test of a seed does not change");
        tests.push(test);
        if !run.info.deaths.is_empty() {
            break;
        }
    }
    tests
}

#[test]
fn a_search_finds_a_state_that_chance_does_not_reach() {
    let found = search(Corpus::new(LOAD));
    assert!(found.len() < MOST, "the lock is still closed");
    assert!(found.last().is_some_and(|test| !test.branches.is_empty()), "{:?}", found.last());
    let fresh = found.iter().filter(|test| test.branches.is_empty()).count();
    assert!(fresh * 4 > found.len(), "{fresh} of {} tests had fresh seeds", found.len());
    assert_eq!(search(Corpus::new(LOAD)), found, "a search repeats exactly");
    assert_eq!(search(Corpus::of_fresh_seeds(LOAD)).len(), MOST);
}
