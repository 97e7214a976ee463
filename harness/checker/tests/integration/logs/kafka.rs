//! A history of Kafka is correct if some logs and some order of its transactions explain it.

use std::collections::BTreeSet;

use ordalia_checker::Verdict;
use ordalia_checker::properties::Kafka;
use ordalia_history::{Operation, Outcome, Process};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::{damage, judge, operation, outcome, precedes, some_order};

const KEYS: [&str; 2] = ["a", "b"];

/// A key, an offset and a message. Messages are numbered over all keys.
type Record = (usize, u64, u64);

/// A transaction that polls and then sends.
#[derive(Clone, Debug)]
struct Txn {
    polled: Vec<Record>,
    sent: Vec<Record>,
    /// Whether the client has learned the offsets of its sends.
    has_offsets: bool,
    operation: Operation,
}

/// Transactions of a correct broker. Process 0 does many, and all others one each.
fn correct(rng: &mut ChaCha8Rng) -> Vec<Txn> {
    let mut log = Vec::<Record>::new();
    let mut next = 0;
    let mut positions = [0; 2];
    let transaction = |at: u64| {
        let (outcome, commits) = if at == 4 { (Outcome::Ok, true) } else { outcome(rng) };
        let mut operation = operation(rng, at, "txn", Default::default(), outcome);
        let mut from = [0; 2];
        if rng.random_bool(0.6) && (outcome == Outcome::Ok || !commits) {
            operation.process = Process::Client(9);
            from = positions;
            operation.invoke_index = 1_000 * (at + 3);
            operation.complete_index = Some(1_000 * (at + 3) + 50);
        }
        let most = if at == 4 { 9 } else { rng.random_range(0..3) };
        let polled: Vec<Record> =
            log.iter().copied().filter(|(key, offset, _)| *offset >= from[*key]).take(most).collect();
        if operation.process == Process::Client(9) && outcome == Outcome::Ok {
            for (key, offset, _) in &polled {
                positions[*key] = offset + 1;
            }
        }
        let count = if at == 4 { 0 } else { rng.random_range(0..3) };
        let sent: Vec<Record> = (next..next + count)
            .map(|message| (usize::from(rng.random_bool(0.3)), message, message))
            .collect();
        next += count;
        if commits {
            log.extend(sent.iter());
        }
        Txn { polled, sent, has_offsets: outcome == Outcome::Ok || rng.random_bool(0.5), operation }
    };
    (0..5).map(transaction).collect()
}

fn plant(rng: &mut ChaCha8Rng, txns: &mut [Txn]) {
    let sent: Vec<Record> = txns.iter().flat_map(|txn| txn.sent.clone()).collect();
    let at = rng.random_range(0..txns.len());
    let other = rng.random_range(0..8);
    let txn = &mut txns[at];
    match rng.random_range(0..7) {
        0 => {
            for record in txn.sent.iter_mut().take(1) {
                record.1 = other;
            }
        }
        1 => {
            for record in txn.polled.iter_mut().take(1) {
                record.1 = other;
            }
        }
        2 => txn.sent.reverse(),
        3 => txn.polled.extend(sent.get(other as usize)),
        4 => {
            for txn in txns.iter_mut() {
                txn.polled.retain(|record| record.2 != other);
            }
        }
        _ => damage(rng, &mut txn.polled),
    }
}

fn recorded(txn: &Txn) -> Operation {
    let polls =
        txn.polled.iter().map(|(key, offset, message)| json!(["poll", {KEYS[*key]: [[offset, message]]}]));
    let sends = txn.sent.iter().map(|(key, offset, message)| {
        json!(["send", KEYS[*key], [txn.has_offsets.then_some(offset), message]])
    });
    let invoked = txn.sent.iter().map(|(key, _, message)| json!(["send", KEYS[*key], message]));
    Operation {
        input: invoked.collect(),
        output: polls.chain(sends).collect::<Value>(),
        ..txn.operation.clone()
    }
}

fn is_ok(txn: &Txn) -> bool {
    txn.operation.outcome == Outcome::Ok
}

/// Whether the transactions at the set bits of `committed` explain the history. The log has all that they and the polls show.
fn is_explained(txns: &[Txn], committed: u32) -> bool {
    let senders = || txns.iter().enumerate().filter(|(at, _)| committed >> at & 1 == 1).map(|(_, txn)| txn);
    let acknowledged = || senders().filter(|txn| txn.has_offsets).flat_map(|txn| &txn.sent);
    let log: BTreeSet<Record> =
        acknowledged().chain(txns.iter().flat_map(|txn| &txn.polled)).copied().collect();
    let is_log = log.iter().all(|one| {
        log.iter().all(|other| (one == other) == (one.2 == other.2 || (one.0, one.1) == (other.0, other.1)))
    });
    let read: Vec<&Record> = txns.iter().filter(|txn| is_ok(txn)).flat_map(|txn| &txn.polled).collect();
    let is_committed = |record: &&Record| senders().flat_map(|txn| &txn.sent).any(|sent| sent.2 == record.2);
    let is_kept = |record: &Record| {
        !is_committed(&record)
            || read.contains(&record)
            || read.iter().all(|other| other.0 != record.0 || other.1 < record.1)
    };
    is_log
        && read.iter().all(is_committed)
        && log.iter().all(is_kept)
        && (0..2).all(|key| is_in_order(txns, &log, key))
}

/// Whether each transaction, after the ok ones of its process, polls a part of the log and sends to rising offsets.
fn is_in_order(txns: &[Txn], log: &BTreeSet<Record>, key: usize) -> bool {
    let log: Vec<Record> = log.iter().copied().filter(|record| record.0 == key).collect();
    txns.iter().enumerate().all(|(at, txn)| {
        let earlier = txns[..at]
            .iter()
            .filter(|other| is_ok(other) && other.operation.process == txn.operation.process);
        let session = || earlier.clone().chain([txn]);
        let polled: Vec<Record> =
            session().flat_map(|txn| txn.polled.clone()).filter(|record| record.0 == key).collect();
        let sent = session()
            .flat_map(|txn| &txn.sent)
            .filter_map(|sent| log.iter().position(|record| record.2 == sent.2));
        sent.is_sorted() && (polled.is_empty() || log.windows(polled.len()).any(|part| part == polled))
    })
}

fn is_correct(txns: &[Txn]) -> bool {
    let is_possible = |committed: &u32| {
        let outcomes =
            txns.iter().enumerate().map(|(at, txn)| (txn.operation.outcome, committed >> at & 1 == 1));
        outcomes.into_iter().all(|pair| !matches!(pair, (Outcome::Ok, false) | (Outcome::Fail, true)))
    };
    let feeds = |first: usize, second: usize| {
        txns[second].polled.iter().any(|record| txns[first].sent.iter().any(|sent| sent.2 == record.2))
    };
    let is_before = |first: usize, second: usize| {
        feeds(first, second) || precedes(&txns[first].operation, &txns[second].operation)
    };
    (0..1 << txns.len()).filter(is_possible).any(|committed| is_explained(txns, committed))
        && !(0..txns.len()).any(|at| feeds(at, at))
        && some_order(&vec![true; txns.len()], &is_before, &|_| true, &mut Vec::new())
}

#[test]
fn anomalies_are_found_if_and_only_if_no_log_explains_the_history() {
    let mut valid = 0;
    let mut kinds = BTreeSet::new();
    for seed in 0..1_500 {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let mut txns = correct(rng);
        for _ in 0..seed % 4 {
            plant(rng, &mut txns);
        }
        let judgement = judge(&Kafka::default(), &txns.iter().map(recorded).collect::<Vec<_>>());
        let expected = is_correct(&txns);
        assert!(expected || seed % 4 > 0, "seed {seed}: {txns:#?}");
        assert_eq!(
            judgement.valid != Verdict::Invalid,
            expected,
            "seed {seed}: {:?} {txns:#?}",
            judgement.reasons()
        );
        valid += u32::from(judgement.valid == Verdict::Valid);
        kinds.extend(judgement.kinds().into_iter().map(str::to_owned));
    }
    assert!(valid > 300 && kinds.len() >= 12, "{valid} {kinds:?}");
}
