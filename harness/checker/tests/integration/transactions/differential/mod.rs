//! The checker against the definitions of all levels. The long versions:
//!
//! ```sh
//! cargo test --release -p ordalia-checker differential -- --ignored --nocapture
//! ```

mod histories;
mod oracle;

use std::collections::BTreeSet;

use histories::{Txn, events, mutate, random};
use ordalia_checker::transactions::{Analysis, Builder, Certificate, Level};
use ordalia_history::verdict::{Budget, Verdict};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

const KEYS: [&[u64]; 5] = [&[0, 1], &[0, 1, 2], &[10, 11], &[10, 11, 12], &[0, 10]];

fn compare(txns: &[Txn]) -> Vec<Level> {
    let (history, holding) = (Builder::of(&events(txns)).unwrap(), oracle::holding(txns));
    let analysis = Analysis::of(&history, Level::STRICT, &Budget::default());
    for (name, level) in Level::ALL {
        let expected = if holding.contains(&level) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(
            analysis.verdict(level),
            expected,
            "{name}: {txns:?}\n{:?}",
            analysis.judgement().reasons()
        );
    }
    holding
}

/// Checks the certificate and the minimal history of one level.
fn prove(txns: &[Txn], level: Level) -> Option<Certificate> {
    let history = Builder::of(&events(txns)).unwrap();
    let analysis = Analysis::of(&history, level, &Budget::default());
    let (verdict, certificate) = (analysis.judgement().valid, analysis.certificate());
    assert_eq!(
        certificate.as_ref().map_or(Ok(Verdict::Unknown), |own| own.verify(&history, level)),
        Ok(verdict),
        "{level}: {txns:?} {certificate:?}"
    );
    if let Some(minimal) = analysis.minimal() {
        assert_eq!(
            Analysis::of(&Builder::of(&minimal).unwrap(), level, &Budget::default()).verdict(level),
            Verdict::Invalid,
            "{txns:?}"
        );
    }
    certificate
}

fn exhaust(count: u32, keys: [u64; 2]) {
    let mut compared = 0_u64;
    histories::all(count, keys, &mut |txns| {
        compare(txns);
        compared += 1;
    });
    eprintln!("{compared} histories of {count} transactions on the keys {keys:?}");
}

fn sample(histories: u64) {
    let mut answers = BTreeSet::new();
    for mut rng in (0..histories).map(ChaCha8Rng::seed_from_u64) {
        let (count, keys, chance) = (
            rng.random_range(2..=5),
            KEYS.choose(&mut rng).unwrap(),
            *[0.0, 0.3, 0.6].choose(&mut rng).unwrap(),
        );
        let (mut txns, level) =
            (random(&mut rng, count, keys, chance), Level::ALL.choose(&mut rng).unwrap().1);
        answers.insert(compare(&txns));
        let certificate = prove(&txns, level);
        mutate(&mut rng, &mut txns);
        let holding = compare(&txns);
        prove(&txns, level);
        // The certificate of a similar history is a good forgery.
        let proved =
            certificate.and_then(|old| old.verify(&Builder::of(&events(&txns)).unwrap(), level).ok());
        assert!(
            proved.is_none_or(|verdict| (verdict == Verdict::Valid) == holding.contains(&level)),
            "{level}: {txns:?}"
        );
        answers.insert(holding);
    }
    assert!(answers.len() >= 20, "only {} different answers", answers.len());
}

#[test]
fn all_histories_of_two_transactions() {
    [[0, 1], [10, 11], [0, 10]].into_iter().for_each(|keys| exhaust(2, keys));
}

#[test]
fn random_and_mutated_histories() {
    sample(1_500);
}

#[test]
fn long_searches_end_with_a_certificate() {
    for mut rng in (0..60).map(ChaCha8Rng::seed_from_u64) {
        let chance = *[0.0, 0.02].choose(&mut rng).unwrap();
        let txns = random(&mut rng, 120, &[0, 1, 2, 3, 4, 5, 6, 7], chance);
        assert!(Level::ALL[..7].iter().all(|(_, level)| prove(&txns, *level).is_some()));
    }
}

#[test]
#[ignore = "takes minutes"]
fn all_histories_of_four_transactions_on_registers_and_of_three_on_lists() {
    [(3, [0, 1]), (3, [10, 11]), (3, [0, 10]), (4, [0, 1])]
        .into_iter()
        .for_each(|(count, keys)| exhaust(count, keys));
}

#[test]
#[ignore = "takes minutes"]
fn many_random_and_mutated_histories() {
    sample(200_000);
}
