//! Regression tests, which pair each planted bug with a minimal test that finds it.
//!
//! Each file contains `settings` (the input for `ordalia sim --replay`), the `workload` name, and `because`,
//! which maps each checker that reports the bug to text that its reasons must contain. The test must be
//! invalid with the bug and valid without it. The bug must be visible in the history, so invariants do not
//! end these tests.

use std::collections::BTreeMap;

use ordalia_generator::WorkloadInfo;
use ordalia_history::verdict::{Budget, Judgement, TestVerdict, Verdict};
use ordalia_node::Node;
use serde::Deserialize;

use crate::{RecordingOptions, SimSettings, simulate};

/// The number of seeds that are tried, starting with the stored one. A change of the target changes the random schedule, so
/// the bug may need another seed.
const SEEDS: usize = 6;

#[derive(Deserialize)]
struct Regression {
    workload: String,
    settings: SimSettings,
    because: BTreeMap<String, Vec<String>>,
}

/// Runs the regression test of a file in a directory of the crate under test. The file has the name of the bug. `extra` checks
/// each judgement that reports it.
///
/// # Panics
/// Panics if the bug is not found, or if the test is not valid without it.
pub fn check<N: Node>(
    file: &str,
    find: impl Fn(&str) -> Option<&'static WorkloadInfo>,
    extra: impl Fn(&Judgement) -> bool,
) {
    let Regression { workload, mut settings, because } =
        serde_json::from_str(&super::golden::read(&format!("{file}.json"))).unwrap();
    let info = find(&workload).unwrap();
    let judge = |settings: &SimSettings| -> TestVerdict {
        let workload = (info.make)(&settings.workload());
        let run = simulate::<N>(settings, workload.as_ref(), RecordingOptions::default());
        run.judge(settings, workload.as_ref(), &Budget::default()).unwrap()
    };
    let reports = |judgement: &Judgement, words: &[String]| {
        let reasons = judgement.reasons().join("\n");
        judgement.valid == Verdict::Invalid
            && words.iter().all(|word| reasons.contains(word))
            && extra(judgement)
    };
    let mut others = Vec::new();
    for seed in (settings.seed..).take(SEEDS) {
        settings.seed = seed;
        settings.plan.no_invariants = true;
        let verdict = judge(&settings);
        if because.iter().all(|(checker, words)| reports(&verdict.checkers[checker], words)) {
            settings.plan.bugs.clear();
            settings.plan.no_invariants = false;
            let correct = judge(&settings);
            assert_eq!(correct.valid, Verdict::Valid, "{file}, seed {seed}, without the bug: {correct:#?}");
            return;
        }
        others.push((seed, verdict.checkers));
    }
    panic!("{file}: expected {because:?}, found {others:#?}");
}
