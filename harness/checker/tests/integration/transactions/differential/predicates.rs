//! Histories with predicate reads. The oracle tries every version of every key for each read that did not find it.

use std::collections::BTreeSet;

use ordalia_checker::transactions::{Certificate, Level, TransactionHistoryBuilder};
use ordalia_history::{Event, EventType, Process, Value};
use rand::seq::IndexedRandom;
use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::histories::{Op, Txn, events_with, random, stamp};
use super::{expect, forge, oracle, prove};

const KEYS: [u64; 2] = [0, 1];
/// The value that `init` gives to a key.
const FIRST: u64 = 100;
/// Histories with more explanations take too long.
const MAX_EXPLANATIONS: usize = 64;

/// What a predicate read asks for.
#[derive(Clone, Copy)]
enum Predicate {
    All,
    /// The values with this remainder modulo 2.
    Remainder(u64),
    /// The keys from the first number up to the second one, which is left out.
    Range(u64, u64),
}

const OF_VALUES: [Predicate; 3] = [Predicate::All, Predicate::Remainder(0), Predicate::Remainder(1)];
const OF_KEYS: [Predicate; 4] =
    [Predicate::Range(0, 1), Predicate::Range(1, 2), Predicate::Range(0, 2), Predicate::Remainder(0)];

impl Predicate {
    fn matches(self, key: u64, value: u64) -> bool {
        match self {
            Self::All => true,
            Self::Remainder(remainder) => value % 2 == remainder,
            Self::Range(start, end) => (start..end).contains(&key),
        }
    }

    fn to_value(self) -> Value {
        match self {
            Self::All => json!("true"),
            Self::Remainder(remainder) => json!(["mod", 2, remainder]),
            Self::Range(start, end) => json!(["range", start, end]),
        }
    }
}

/// Transactions on registers in which every read has its version. The events show only a part of that.
#[derive(Clone)]
struct World {
    txns: Vec<Txn>,
    has_init: [bool; 2],
    /// The values whose writes are deletions.
    deletions: BTreeSet<u64>,
    /// The predicates among which each predicate read chooses.
    choices: &'static [Predicate],
    /// The predicate of each predicate read.
    predicates: Vec<Predicate>,
}

impl World {
    /// Turns some writes of a random history into deletions, and some reads into predicate reads.
    fn random(rng: &mut impl Rng, choices: &'static [Predicate]) -> Self {
        let count = rng.random_range(2..=4);
        let chance = *[0.0, 0.3, 0.6].choose(rng).unwrap();
        let mut world = Self {
            txns: random(rng, count, &KEYS, chance),
            has_init: [rng.random(), rng.random()],
            deletions: (0..10 * count).filter(|_| rng.random_bool(0.3)).collect(),
            choices,
            predicates: Vec::new(),
        };
        for at in 0..world.txns.len() {
            let is_fresh = rng.random_bool(0.7);
            for op in std::mem::take(&mut world.txns[at].ops) {
                match op {
                    Op::Read(key, seen) if rng.random_bool(0.6) => {
                        world.query(rng, at, (key, &seen), is_fresh)
                    }
                    op => world.txns[at].ops.push(op),
                }
            }
        }
        if rng.random_bool(0.2) {
            stamp(rng, &mut world.txns);
        }
        world
    }

    /// Adds a predicate read that sees this version of one key. Of the other key it sees the last write, or misses one.
    fn query(&mut self, rng: &mut impl Rng, at: usize, (known, seen): (u64, &[u64]), is_fresh: bool) {
        self.predicates.push(*self.choices.choose(rng).unwrap());
        for key in KEYS {
            let writers = self.txns[..=at].iter().filter(|txn| txn.outcome != EventType::Fail);
            let last = writers.filter_map(|txn| txn.written(key).last()).rev().nth(usize::from(!is_fresh));
            let seen = if key == known { seen.to_vec() } else { Vec::from_iter(last) };
            let query = self.predicates.len() - 1;
            let is_returned = self.matches(Some(query), key, &seen);
            let txn = &mut self.txns[at];
            txn.rows.insert(txn.ops.len(), (query, is_returned));
            txn.ops.push(Op::Read(key, seen));
        }
    }

    fn value(&self, key: u64, seen: &[u64]) -> Option<u64> {
        match seen.last() {
            None => self.has_init[key as usize].then_some(FIRST),
            Some(value) => Some(*value).filter(|value| !self.deletions.contains(value)),
        }
    }

    /// Whether a predicate read, or else a read of the key, returns a version.
    fn matches(&self, query: Option<usize>, key: u64, seen: &[u64]) -> bool {
        let predicate = query.map_or(Predicate::All, |query| self.predicates[query]);
        self.value(key, seen).is_some_and(|value| predicate.matches(key, value))
    }

    fn steps(&self, txn: &Txn) -> Vec<Value> {
        let mut steps: Vec<Value> = Vec::new();
        for (at, op) in txn.ops.iter().enumerate() {
            match (op, txn.rows.get(&at)) {
                (Op::Write(key, value), _) if self.deletions.contains(value) => {
                    steps.push(json!(["delete", key]))
                }
                (Op::Write(key, value), _) => steps.push(json!(["w", key, value])),
                (Op::Read(key, seen), None) => steps.push(json!(["r", key, self.value(*key, seen)])),
                (Op::Read(key, seen), Some(&(query, is_returned))) => {
                    let predicate = self.predicates[query].to_value();
                    steps.extend((*key == KEYS[0]).then(|| json!(["rp", predicate, {}])));
                    if is_returned {
                        steps.last_mut().unwrap()[2][key.to_string()] = json!(self.value(*key, seen));
                    }
                }
            }
        }
        steps
    }

    fn events(&self) -> Vec<Event> {
        let keys = KEYS.into_iter().filter(|key| self.has_init[*key as usize]);
        let rows = Value::Object(keys.map(|key| (key.to_string(), FIRST.into())).collect());
        let init = |(at, kind)| Event::new(at, 0, Process::Client(99), kind, "init".into(), rows.clone());
        let init = [(0, EventType::Invoke), (1, EventType::Ok)].map(init);
        let events = init.into_iter().chain(events_with(&self.txns, |at| self.steps(&self.txns[at])));
        (0..).zip(events).map(|(index, event)| Event { index, ..event }).collect()
    }

    /// The levels that hold in some world with the same events; `None` if there are too many worlds.
    fn holding(&self) -> Option<Vec<Level>> {
        let mut worlds = vec![self.txns.clone()];
        for (id, txn) in self.txns.iter().enumerate().filter(|(_, txn)| txn.outcome == EventType::Ok) {
            for (at, op) in txn.ops.iter().enumerate() {
                let (Op::Read(key, seen), query) = (op, txn.rows.get(&at).map(|row| row.0)) else { continue };
                if self.matches(query, *key, seen) {
                    continue;
                }
                let versions = self.txns.iter().flat_map(|txn| txn.written(*key)).map(|value| vec![value]);
                let versions = versions.chain([Vec::new()]).filter(|seen| !self.matches(query, *key, seen));
                let mut with = Vec::new();
                for seen in versions {
                    for world in &mut worlds {
                        world[id].ops[at] = Op::Read(*key, seen.clone());
                    }
                    with.extend(worlds.clone());
                }
                worlds = Some(with).filter(|worlds| worlds.len() <= MAX_EXPLANATIONS)?;
            }
        }
        Some(
            worlds
                .iter()
                .flat_map(|world| oracle::holding(world))
                .collect::<BTreeSet<_>>()
                .into_iter()
                .collect(),
        )
    }
}

fn sample(histories: u64, choices: &'static [Predicate]) {
    let mut verdicts = BTreeSet::new();
    for mut rng in (0..histories).map(ChaCha8Rng::seed_from_u64) {
        let mut world = World::random(&mut rng, choices);
        let level = Level::ALL.choose(&mut rng).unwrap().1;
        let Some(holding) = world.holding() else { continue };
        expect(&world.events(), &holding);
        let certificate = prove(&world.events(), level);
        verdicts.insert(holding);
        // One predicate read drops a row, or returns one more.
        let txn = rng.random_range(0..world.txns.len());
        let Txn { ops, rows, .. } = world.txns[txn].clone();
        let Some((at, (query, _))) = rows.into_iter().nth(rng.random_range(0..2)) else { continue };
        let Op::Read(key, _) = ops[at] else { continue };
        let versions: Vec<u64> = world.txns.iter().flat_map(|txn| txn.written(key)).collect();
        let seen = Vec::from_iter(versions.get(rng.random_range(0..=versions.len())).copied());
        let is_returned = world.matches(Some(query), key, &seen);
        world.txns[txn].rows.insert(at, (query, is_returned));
        world.txns[txn].ops[at] = Op::Read(key, seen);
        let Some(holding) = world.holding() else { continue };
        expect(&world.events(), &holding);
        prove(&world.events(), level);
        forge(certificate, &world.events(), level, &holding);
    }
    assert!(verdicts.len() >= 10, "only {} different answers", verdicts.len());
}

#[test]
fn random_histories_with_predicate_reads() {
    sample(200, &OF_VALUES);
}

#[test]
fn random_histories_with_reads_of_ranges() {
    sample(200, &OF_KEYS);
}

#[test]
fn a_certificate_cannot_explain_an_absent_row_by_a_version_that_matches() {
    let steps = [json!(["w", 0, 1]), json!(["delete", 0]), json!(["w", 0, 2]), json!(["rp", "true", {}])];
    let event =
        |(at, step)| Event::new(at, at, Process::Client(0), EventType::Ok, "txn".into(), json!([step]));
    let history =
        TransactionHistoryBuilder::from_events(&(0..).zip(steps).map(event).collect::<Vec<_>>()).unwrap();
    let is_accepted = |version: u32, execution: [u32; 8]| {
        let certificate = json!({"level": "serializable", "proof": {"chosen": [[version], execution]}});
        let certificate: Certificate = serde_json::from_value(certificate).unwrap();
        certificate.verify(&history, "serializable".parse().unwrap()).is_ok()
    };
    assert!(is_accepted(2, [0, 0, 1, 1, 3, 3, 2, 2]));
    assert!(!is_accepted(3, [0, 0, 1, 1, 2, 2, 3, 3]));
}

#[test]
#[ignore = "takes minutes"]
fn many_random_histories_with_predicate_reads() {
    sample(50_000, &OF_VALUES);
    sample(50_000, &OF_KEYS);
}
