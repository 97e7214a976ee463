//! Tests of new, known and missing findings, and of metrics.

use super::*;
use crate::campaign::gate::fixtures::{baseline, cell, run, summary};
use crate::plan::Mode;

const SEEDS: [u64; 3] = [1, 2, 3];

fn all(checked: Option<(&str, Verdict)>) -> Summary {
    let runs = SEEDS.iter().map(|seed| run("sim", *seed, 0.9, checked)).collect();
    summary(vec![cell("sim", Mode::Sim, &SEEDS)], runs)
}

fn knowing(verdict: Verdict, seeds: &[u64]) -> Baseline {
    let mut baseline = baseline();
    let known = KnownFinding {
        checker: "linearizable".to_owned(),
        verdict,
        reason: "the cell uses local reads".to_owned(),
        seeds: seeds.to_vec(),
    };
    baseline.cells.entry("sim".to_owned()).or_default().known.push(known);
    baseline
}

#[test]
fn a_new_violation_fails() {
    let found = compare(&all(Some(("linearizable", Verdict::Invalid))), &[], &baseline(), None);
    assert_eq!(found.verdict(), Verdict::Invalid);
    let [Concern::NewFinding { finding, runs: 3, .. }] = &found.concerns[..] else { panic!("{found:?}") };
    assert_eq!((finding.count, finding.first.seed), (3, 1));
    assert_eq!(compare(&all(None), &[], &baseline(), None).verdict(), Verdict::Valid);
}

#[test]
fn a_known_finding_passes_but_must_be_found_again() {
    let known = knowing(Verdict::Invalid, &SEEDS);
    let found = compare(&all(Some(("linearizable", Verdict::Invalid))), &[], &known, None);
    assert_eq!((found.verdict(), found.known.len()), (Verdict::Valid, 1));
    let fixed = compare(&all(None), &[], &known, None);
    assert_eq!(fixed.verdict(), Verdict::Unknown);
    assert!(matches!(&fixed.concerns[..], [Concern::MissingFinding { .. }]), "{fixed:?}");
    // If none of its seeds was run, the finding is not missing.
    assert_eq!(compare(&all(None), &[], &knowing(Verdict::Invalid, &[9]), None).verdict(), Verdict::Valid);
}

#[test]
fn an_unknown_verdict_may_become_valid_but_not_invalid() {
    let known = knowing(Verdict::Unknown, &SEEDS);
    assert_eq!(compare(&all(None), &[], &known, None).verdict(), Verdict::Valid);
    assert_eq!(
        compare(&all(Some(("linearizable", Verdict::Unknown))), &[], &known, None).verdict(),
        Verdict::Valid
    );
    assert_eq!(
        compare(&all(Some(("linearizable", Verdict::Invalid))), &[], &known, None).verdict(),
        Verdict::Invalid
    );
    assert_eq!(
        compare(&all(Some(("stats", Verdict::Unknown))), &[], &known, None).verdict(),
        Verdict::Unknown
    );
}

#[test]
fn a_cell_without_a_run_is_reported() {
    let cells = vec![cell("sim", Mode::Sim, &SEEDS), cell("late", Mode::Real, &SEEDS)];
    let found = compare(&summary(cells, vec![run("sim", 1, 0.9, None)]), &[], &baseline(), None);
    assert_eq!(found.concerns, [Concern::NotRun { cell: "late".to_owned() }]);
    assert_eq!((found.verdict(), found.done, found.planned), (Verdict::Unknown, 1, 6));
}

/// Compares rounds of real runs of three seeds with this availability. The baseline has five repetitions.
fn real(rounds: &[f64], machine: Option<&str>) -> GateReport {
    let mut baseline = baseline();
    let metrics = &mut baseline.cells.entry("real".to_owned()).or_default().metrics;
    let before = SEEDS.map(|seed| (seed, vec![0.90, 0.91, 0.90, 0.89, 0.90]));
    metrics.insert(Metric::Availability, before.into());
    let runs = |availability| SEEDS.iter().map(|seed| run("real", *seed, availability, None)).collect();
    let round = |availability: &f64| summary(vec![cell("real", Mode::Real, &SEEDS)], runs(*availability));
    let rounds: Vec<Summary> = rounds.iter().map(round).collect();
    compare(&rounds[0], &rounds[1..], &baseline, machine)
}

#[test]
fn a_metric_fails_beyond_the_noise_and_only_on_the_same_machine() {
    assert_eq!((real(&[0.89], None).verdict(), real(&[0.89], None).compared), (Verdict::Valid, 1));
    let found = real(&[0.7], None);
    let [Concern::Worse { metric: Metric::Availability, worsening, .. }] = &found.concerns[..] else {
        panic!("{found:?}")
    };
    assert_eq!((worsening.before, worsening.now), (0.9, 0.7));
    let elsewhere = real(&[0.7], Some("another"));
    assert_eq!((elsewhere.verdict(), elsewhere.compared), (Verdict::Valid, 0));
    assert!(elsewhere.notes[0].contains("another machine, 2 processors"), "{:?}", elsewhere.notes);
}

#[test]
fn the_median_of_several_rounds_counts() {
    assert_eq!(real(&[0.7, 0.9, 0.89], None).verdict(), Verdict::Valid, "one bad round");
    assert!(real(&[0.7, 0.9, 0.71], None).is_worse("real"));
}

#[test]
fn a_violation_in_a_further_round_fails() {
    let (once, again) = (all(None), all(Some(("linearizable", Verdict::Invalid))));
    let found = compare(&once, &[again.clone(), again], &baseline(), None);
    assert!(matches!(&found.concerns[..], [Concern::NewFinding { .. }]), "{found:?}");
}

#[test]
fn a_checker_that_a_new_violation_leaves_undecided_is_no_further_finding() {
    let mut both = run("sim", 1, 0.9, Some(("linearizable", Verdict::Invalid)));
    let undecided = run("sim", 2, 0.9, Some(("stats", Verdict::Unknown)));
    both.result.not_valid.extend(undecided.result.not_valid.clone());
    let concerns = |runs, baseline| {
        compare(&summary(vec![cell("sim", Mode::Sim, &SEEDS)], runs), &[], &baseline, None).concerns.len()
    };
    assert_eq!(concerns(vec![both.clone()], baseline()), 1);
    assert_eq!(concerns(vec![both.clone(), undecided], baseline()), 2);
    assert_eq!(
        concerns(vec![both], knowing(Verdict::Invalid, &[1])),
        1,
        "an accepted violation hides nothing"
    );
}
