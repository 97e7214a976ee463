//! The checker against the definitions of all levels. The long versions:
//!
//! ```sh
//! cargo test --release -p ordalia-checker differential -- --ignored --nocapture
//! ```

pub mod histories;
mod oracle;
mod predicates;

use std::collections::BTreeSet;

use histories::{Txn, events, mutate, random, stamp};
use ordalia_checker::transactions::{Analysis, Certificate, Level, TransactionHistoryBuilder};
use ordalia_history::Event;
use ordalia_history::verdict::{Budget, Verdict};
use ordalia_tiers::second_tier;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

const KEYS: [&[u64]; 5] = [&[0, 1], &[0, 1, 2], &[10, 11], &[10, 11, 12], &[0, 10]];

fn compare(txns: &[Txn]) -> Vec<Level> {
    let holding = oracle::holding(txns);
    expect(&events(txns), &holding);
    holding
}

fn text(events: &[Event]) -> String {
    events.iter().map(|event| serde_json::to_string(event).unwrap() + "\n").collect()
}

/// Checks that exactly these levels hold.
fn expect(events: &[Event], holding: &[Level]) {
    let history = TransactionHistoryBuilder::from_events(events).unwrap();
    let analysis = Analysis::new(&history, Level::STRICT, &Budget::default());
    for (name, level) in Level::ALL {
        let expected = if holding.contains(&level) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(
            analysis.verdict(level),
            expected,
            "{name}:\n{}{:?}",
            text(events),
            analysis.judgement().reasons()
        );
    }
}

/// Checks the certificate and the minimal history of one level.
fn prove(events: &[Event], level: Level) -> Option<Certificate> {
    let history = TransactionHistoryBuilder::from_events(events).unwrap();
    let analysis = Analysis::new(&history, level, &Budget::default());
    let verdict = analysis.judgement().valid;
    let certificate = analysis.certificate();
    assert_eq!(
        certificate.as_ref().map_or(Ok(Verdict::Unknown), |own| own.verify(&history, level)),
        Ok(verdict),
        "{level}: {certificate:?}\n{}",
        text(events)
    );
    if let Some(minimal) = analysis.minimal() {
        assert_eq!(
            Analysis::new(
                &TransactionHistoryBuilder::from_events(&minimal).unwrap(),
                level,
                &Budget::default()
            )
            .verdict(level),
            Verdict::Invalid,
            "{level}:\n{}",
            text(events)
        );
    }
    certificate
}

#[expect(clippy::print_stderr, reason = "the test runner captures this")]
fn exhaust(count: u32, keys: [u64; 2]) {
    let mut compared = 0_u64;
    histories::all(count, keys, &mut |txns| {
        compare(txns);
        compared += 1;
    });
    eprintln!("{compared} histories of {count} transactions on the keys {keys:?}");
}

/// The certificate of a similar history is a good forgery.
fn forge(certificate: Option<Certificate>, events: &[Event], level: Level, holding: &[Level]) {
    let proved = certificate
        .and_then(|old| old.verify(&TransactionHistoryBuilder::from_events(events).unwrap(), level).ok());
    let is_right = |verdict| (verdict == Verdict::Valid) == holding.contains(&level);
    assert!(proved.is_none_or(is_right), "{level}:\n{}", text(events));
}

fn sample(histories: u64, has_timestamps: bool) {
    let mut verdicts = BTreeSet::new();
    for mut rng in (0..histories).map(ChaCha8Rng::seed_from_u64) {
        let count = rng.random_range(2..=5);
        let keys = KEYS.choose(&mut rng).unwrap();
        let chance = *[0.0, 0.3, 0.6].choose(&mut rng).unwrap();
        let mut txns = random(&mut rng, count, keys, chance);
        let level = Level::ALL.choose(&mut rng).unwrap().1;
        if has_timestamps {
            stamp(&mut rng, &mut txns);
        }
        verdicts.insert(compare(&txns));
        let certificate = prove(&events(&txns), level);
        if has_timestamps && rng.random_bool(0.5) {
            stamp(&mut rng, &mut txns)
        } else {
            mutate(&mut rng, &mut txns)
        }
        let holding = compare(&txns);
        prove(&events(&txns), level);
        forge(certificate, &events(&txns), level, &holding);
        verdicts.insert(holding);
    }
    assert!(verdicts.len() >= 20, "only {} different answers", verdicts.len());
}

#[test]
fn all_histories_of_two_transactions() {
    for keys in [[0, 1], [10, 11], [0, 10]] {
        exhaust(2, keys);
    }
}

#[second_tier]
#[test]
fn random_and_mutated_histories() {
    sample(1_500, false);
}

#[test]
fn random_histories_with_commit_timestamps() {
    sample(300, true);
}

#[second_tier]
#[test]
fn long_searches_end_with_a_certificate() {
    for mut rng in (0..60).map(ChaCha8Rng::seed_from_u64) {
        let chance = *[0.0, 0.02].choose(&mut rng).unwrap();
        let txns = random(&mut rng, 120, &[0, 1, 2, 3, 4, 5, 6, 7], chance);
        assert!(Level::ALL[..7].iter().all(|(_, level)| prove(&events(&txns), *level).is_some()));
    }
}

#[test]
#[ignore = "takes minutes"]
fn all_histories_of_four_transactions_on_registers_and_of_three_on_lists() {
    for (count, keys) in [(3, [0, 1]), (3, [10, 11]), (3, [0, 10]), (4, [0, 1])] {
        exhaust(count, keys);
    }
}

#[test]
#[ignore = "takes minutes"]
fn many_random_and_mutated_histories() {
    sample(200_000, false);
    sample(100_000, true);
}
