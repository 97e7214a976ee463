//! Tests of new, known and missing findings, and of metrics.

use super::*;
use crate::gate::KnownFinding;
use crate::gate::fixtures::{baseline, cell, run, summary};
use ordalia_store::plan::Mode;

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
        count: seeds.len() as u64,
        kinds: [("stale-read".to_owned(), seeds.len() as u64)].into(),
        seeds: seeds.to_vec(),
    };
    let cell = baseline.cells.entry("sim".to_owned()).or_default();
    cell.ran = SEEDS.len() as u64;
    cell.known.push(known);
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
    assert_eq!(found.verdict(), Verdict::Valid);
    let fixed = compare(&all(None), &[], &known, None);
    assert_eq!(fixed.verdict(), Verdict::Unknown);
    assert!(matches!(&fixed.concerns[..], [Concern::MissingFinding { .. }]), "{fixed:?}");
}

#[test]
fn a_pass_names_the_findings_that_it_accepts_and_their_vanished_kinds() {
    let mut known = knowing(Verdict::Invalid, &SEEDS);
    known.cells.get_mut("sim").unwrap().known[0].kinds.insert("future-read".to_owned(), 1);
    let found = compare(&all(Some(("linearizable", Verdict::Invalid))), &[], &known, None);
    let [line] = &found.known[..] else { panic!("{found:?}") };
    assert!(line.contains("3 of 3 runs") && line.contains("future-read"), "{line}");
}

#[test]
fn an_update_keeps_a_reason_only_at_the_known_rate() {
    let summary = all(Some(("linearizable", Verdict::Invalid)));
    let ran = &CellRuns::from_rounds(&summary, &[])[0];
    let is_accepted = |seeds: &[u64]| {
        let baseline = knowing(Verdict::Invalid, seeds);
        baseline.cells["sim"].reason(ran, &ran.findings()[0]).is_some()
    };
    assert!(is_accepted(&SEEDS));
    assert!(!is_accepted(&[1]));
}

#[test]
fn a_rare_finding_may_stay_away_by_chance() {
    let found = compare(&all(None), &[], &knowing(Verdict::Invalid, &[1]), None);
    assert_eq!(found.verdict(), Verdict::Valid);
    assert!(found.notes[0].contains("1 of 3 runs before"), "{:?}", found.notes);
}

#[test]
fn a_known_violation_does_not_excuse_an_unknown_verdict_of_its_checker() {
    let mut summary = all(Some(("linearizable", Verdict::Invalid)));
    summary.runs[1] = run("sim", 2, 0.9, Some(("linearizable", Verdict::Unknown)));
    assert_eq!(compare(&summary, &[], &knowing(Verdict::Invalid, &SEEDS), None).verdict(), Verdict::Unknown);
}

#[test]
fn a_new_kind_of_a_known_checker_fails() {
    let mut summary = all(Some(("linearizable", Verdict::Invalid)));
    summary.runs[1].result.not_valid[0].kinds = ["lost-write".to_owned()].into();
    let found = compare(&summary, &[], &knowing(Verdict::Invalid, &SEEDS), None);
    let [Concern::NewFinding { finding, kind: Some(kind), .. }] = &found.concerns[..] else {
        panic!("{found:?}")
    };
    assert_eq!((kind.as_str(), finding.first.seed), ("lost-write", 2));
}

/// One round of four seeds, of which the first `failing` have a finding with this verdict.
fn four_seeds(mode: Mode, failing: u64, verdict: Verdict) -> Summary {
    let mut runs = Vec::new();
    for seed in 0..4 {
        runs.push(run("kv", seed, 0.9, (seed < failing).then_some(("set", verdict))));
    }
    summary(vec![cell("kv", mode, &[0, 1, 2, 3])], runs)
}

/// Compares rounds in which so many of four seeds fail with a baseline of as many rounds in which one seed fails.
fn against_one_in_four(mode: Mode, rounds: usize, failing: u64, verdict: Verdict) -> GateReport {
    let before = vec![four_seeds(mode, 1, verdict); rounds];
    let ran = &CellRuns::from_rounds(&before[0], &before[1..])[0];
    let mut baseline = baseline();
    baseline.cells.insert("kv".to_owned(), CellBaseline::new(ran, |_| Some("rare".to_owned())));
    let now = vec![four_seeds(mode, failing, verdict); rounds];
    compare(&now[0], &now[1..], &baseline, None)
}

#[test]
fn a_known_finding_passes_at_its_known_rate() {
    let found = against_one_in_four(Mode::Real, 3, 1, Verdict::Invalid);
    assert!(found.concerns.is_empty() && found.doubtful.is_empty(), "{found:?}");
}

#[test]
fn a_known_finding_that_comes_in_every_run_fails_with_its_own_verdict() {
    for verdict in [Verdict::Invalid, Verdict::Unknown] {
        let found = against_one_in_four(Mode::Real, 3, 4, verdict);
        assert!(
            matches!(&found.concerns[..], [Concern::MoreFrequent { is_significant: true, .. }]),
            "{found:?}"
        );
        assert_eq!(found.verdict(), verdict);
    }
}

#[test]
fn a_large_rise_in_few_runs_is_unknown() {
    assert_eq!(against_one_in_four(Mode::Sim, 1, 4, Verdict::Invalid).verdict(), Verdict::Unknown);
}

#[test]
fn a_rise_that_chance_explains_asks_for_more_runs() {
    let found = against_one_in_four(Mode::Real, 1, 3, Verdict::Invalid);
    assert_eq!(found.verdict(), Verdict::Valid);
    assert!(found.doubtful.contains("kv"));
}

#[test]
fn a_cell_needs_half_of_its_seeds() {
    let verdict = |done| {
        let runs = (0..done).map(|seed| run("kv", seed, 0.9, None)).collect();
        compare(&summary(vec![cell("kv", Mode::Sim, &[0, 1, 2, 3])], runs), &[], &baseline(), None).verdict()
    };
    assert_eq!(verdict(1), Verdict::Unknown);
    assert_eq!(verdict(2), Verdict::Valid);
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
    let found = compare(
        &summary(cells, vec![run("sim", 1, 0.9, None), run("sim", 2, 0.9, None)]),
        &[],
        &baseline(),
        None,
    );
    assert_eq!(found.concerns, [Concern::NotRun { cell: "late".to_owned() }]);
    assert_eq!((found.verdict(), found.done, found.planned), (Verdict::Unknown, 2, 6));
}

/// Compares rounds of real runs of three seeds with this share of answered operations. The baseline has five repetitions.
fn real(rounds: &[f64], machine: Option<&str>) -> GateReport {
    let mut baseline = baseline();
    let metrics = &mut baseline.cells.entry("real".to_owned()).or_default().metrics;
    let before = SEEDS.map(|seed| (seed, vec![0.90, 0.91, 0.90, 0.89, 0.90]));
    metrics.insert(Metric::Answered, before.into());
    let runs = |answered| SEEDS.iter().map(|seed| run("real", *seed, answered, None)).collect();
    let round = |answered: &f64| summary(vec![cell("real", Mode::Real, &SEEDS)], runs(*answered));
    let rounds: Vec<Summary> = rounds.iter().map(round).collect();
    compare(&rounds[0], &rounds[1..], &baseline, machine)
}

#[test]
fn a_metric_fails_beyond_the_noise_and_only_on_the_same_machine() {
    assert_eq!((real(&[0.89], None).verdict(), real(&[0.89], None).compared), (Verdict::Valid, 1));
    let found = real(&[0.7], None);
    let [Concern::Worse { metric: Metric::Answered, worsening, .. }] = &found.concerns[..] else {
        panic!("{found:?}")
    };
    assert_eq!((worsening.before, worsening.now), (0.9, 0.7));
    let elsewhere = real(&[0.7], Some("another"));
    assert_eq!((elsewhere.verdict(), elsewhere.compared), (Verdict::Valid, 0));
    assert!(elsewhere.notes[0].contains("another machine, 2 processors"), "{:?}", elsewhere.notes);
}

/// Compares this many rounds of real runs, in which only seed 2 has far fewer answers than in the baseline.
fn with_one_bad_seed(rounds: usize) -> GateReport {
    let mut baseline = baseline();
    let metrics = &mut baseline.cells.entry("real".to_owned()).or_default().metrics;
    metrics.insert(Metric::Answered, SEEDS.map(|seed| (seed, vec![0.90, 0.91, 0.89])).into());
    let runs = vec![run("real", 1, 0.9, None), run("real", 2, 0.3, None), run("real", 3, 0.9, None)];
    let rounds = vec![summary(vec![cell("real", Mode::Real, &SEEDS)], runs); rounds];
    compare(&rounds[0], &rounds[1..], &baseline, None)
}

#[test]
fn one_bad_run_passes_but_asks_for_further_rounds() {
    let found = with_one_bad_seed(1);
    assert_eq!(found.verdict(), Verdict::Valid);
    assert!(found.doubtful.contains("real"), "{found:?}");
}

#[test]
fn a_seed_that_is_much_worse_in_each_round_fails() {
    let found = with_one_bad_seed(3);
    assert!(matches!(found.concerns[..], [Concern::Worse { seed: Some(2), .. }]), "{found:?}");
}

/// The verdict of real runs with this share of answered operations and this delay of the controller. The baseline has 0.9 and 1 ms.
fn with_delay(answered: f64, delay_us: u64) -> Verdict {
    let round = |answered, delay_us| {
        let mut runs = Vec::new();
        for seed in SEEDS {
            let mut run = run("real", seed, answered, None);
            run.result.metrics.as_mut().unwrap().controller_delay_us = Some(delay_us);
            runs.push(run);
        }
        summary(vec![cell("real", Mode::Real, &SEEDS)], runs)
    };
    let before = vec![round(0.9, 1_000); 3];
    let ran = &CellRuns::from_rounds(&before[0], &before[1..])[0];
    let mut baseline = baseline();
    baseline.cells.insert("real".to_owned(), CellBaseline::new(ran, |_| None));
    compare(&round(answered, delay_us), &[], &baseline, None).verdict()
}

#[test]
fn a_worse_metric_is_unknown_if_the_machine_was_busier() {
    assert_eq!(with_delay(0.7, 1_050), Verdict::Invalid);
    assert_eq!(with_delay(0.7, 3_000), Verdict::Unknown);
}

#[test]
fn a_busier_machine_alone_passes() {
    assert_eq!(with_delay(0.9, 3_000), Verdict::Valid);
}

#[test]
fn the_median_of_several_rounds_counts() {
    assert_eq!(real(&[0.7, 0.9, 0.89], None).verdict(), Verdict::Valid, "one bad round");
    assert_eq!(real(&[0.7, 0.9, 0.71], None).verdict(), Verdict::Invalid);
}

#[test]
fn a_violation_in_a_further_round_fails() {
    let once = all(None);
    let again = all(Some(("linearizable", Verdict::Invalid)));
    let found = compare(&once, &[again.clone(), again], &baseline(), None);
    assert!(matches!(&found.concerns[..], [Concern::NewFinding { .. }]), "{found:?}");
}

#[test]
fn a_checker_that_a_new_violation_leaves_undecided_is_no_further_finding() {
    let mut both = run("sim", 1, 0.9, Some(("linearizable", Verdict::Invalid)));
    let undecided = run("sim", 2, 0.9, Some(("stats", Verdict::Unknown)));
    both.result.not_valid.extend(undecided.result.not_valid.clone());
    let concerns = |runs, baseline| {
        compare(&summary(vec![cell("sim", Mode::Sim, &[1, 2])], runs), &[], &baseline, None).concerns.len()
    };
    assert_eq!(concerns(vec![both.clone()], baseline()), 1);
    assert_eq!(concerns(vec![both.clone(), undecided], baseline()), 2);
    assert_eq!(
        concerns(vec![both], knowing(Verdict::Invalid, &SEEDS)),
        1,
        "an accepted violation hides nothing"
    );
}
