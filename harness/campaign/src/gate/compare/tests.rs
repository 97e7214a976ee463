//! Tests of new, known and missing findings, of metrics, and of reruns.

use super::*;
use crate::Cell;
use crate::gate::fixtures::{baseline, cell, coverage, run, summary};
use ordalia_judge::{CONTROLLER_STALLED, CoverageEntry, Requirement, RequirementScope};
use ordalia_store::metrics::SteadyState;
use ordalia_store::metrics::comparison::MetricUnit;
use ordalia_store::plan::Engine;

const SEEDS: [u64; 4] = [0, 1, 2, 3];

/// A system, as the result of each run by its seed and by the number of its round from 0.
type System<'a> = &'a dyn Fn(u64, usize) -> Row;

fn with_availability(seed: u64, availability: f64) -> Row {
    run("kv", seed, availability, None)
}

fn correct(seed: u64, _: usize) -> Row {
    with_availability(seed, 0.9)
}

fn finding_if(is_found: bool, seed: u64, verdict: Verdict) -> Row {
    run("kv", seed, 0.9, is_found.then_some(("set", verdict)))
}

/// A system with a violation in every run of the first `count` seeds.
fn losing(count: u64) -> impl Fn(u64, usize) -> Row {
    move |seed, _| finding_if(seed < count, seed, Verdict::Invalid)
}

fn with_delay(mut run: Row, delay_us: u64) -> Row {
    run.metrics.as_mut().unwrap().controller_delay_us = Some(delay_us);
    run
}

/// The first `count` rounds of these seeds.
fn rounds(engine: Engine, seeds: &[u64], system: System<'_>, count: usize) -> Summary {
    let of_round = |round| seeds.iter().map(move |seed| Row { round: round as u32, ..system(*seed, round) });
    summary(vec![cell("kv", engine, &SEEDS)], (0..count).flat_map(of_round).collect())
}

fn compare(summary: &Summary, baseline: &Baseline, machine: Option<&str>) -> GateReport {
    let expectations = Expectations { baseline: baseline.clone(), ..Expectations::default() };
    expectations.compare(summary, machine.unwrap_or(&baseline.machine))
}

/// Records a baseline that accepts all violations, with three repetitions of native runs.
fn record(engine: Engine, system: System<'_>) -> Baseline {
    let summary = rounds(engine, &SEEDS, system, if engine == Engine::Native { 3 } else { 1 });
    let cell = CellBaseline::new(&CellRuns::all(&summary)[0], |_| Some("known".to_owned()));
    Baseline { cells: [("kv".to_owned(), cell)].into(), ..baseline() }
}

/// Adds rounds until a gate is decided. Returns its report, and the number of additional rounds.
fn until_decided(compare: impl Fn(usize) -> GateReport) -> (GateReport, usize) {
    (0..).map(|added| (compare(added + 1), added)).find(|(report, _)| report.reruns.is_empty()).unwrap()
}

fn gate_on(
    machine: Option<&str>,
    engine: Engine,
    before: System<'_>,
    now: System<'_>,
) -> (GateReport, usize) {
    let baseline = record(engine, before);
    until_decided(|count| compare(&rounds(engine, &SEEDS, now, count), &baseline, machine))
}

fn gate(engine: Engine, before: System<'_>, now: System<'_>) -> GateReport {
    gate_on(None, engine, before, now).0
}

#[test]
fn an_unchanged_system_passes_with_the_minimum_number_of_runs() {
    for (engine, runs) in [(Engine::Sim, 4), (Engine::Native, 12)] {
        let report = gate(engine, &losing(1), &losing(1));
        assert!(report.issues.is_empty() && report.runs == runs, "{report:?}");
    }
}

/// Returns the name of the only regression in a report.
#[track_caller]
fn regression(report: &GateReport) -> &str {
    let [GateIssue::Worse { name, .. }] = &report.issues[..] else { panic!("{report:?}") };
    assert_eq!(report.verdict(), Verdict::Invalid, "{report:?}");
    name
}

#[test]
fn a_new_violation_fails_even_if_only_one_run_has_it() {
    let once = |seed, round| finding_if(seed == 2 && round == 0, seed, Verdict::Invalid);
    let (report, reruns) = gate_on(None, Engine::Native, &correct, &once);
    let [GateIssue::NewFinding { finding, runs: 4, .. }] = &report.issues[..] else { panic!("{report:?}") };
    assert_eq!((report.verdict(), finding.first.seed, reruns), (Verdict::Invalid, 2, 0));
}

#[test]
fn a_violation_in_a_rerun_fails() {
    let now = |seed, round| finding_if(seed == 2 && round == 1, seed, Verdict::Invalid);
    assert_eq!(gate(Engine::Native, &correct, &now).verdict(), Verdict::Invalid);
}

#[test]
fn a_new_kind_of_a_known_violation_fails() {
    let now = |seed, round| {
        let mut run = losing(4)(seed, round);
        if seed == 2 {
            run.not_valid[0].kinds = ["lost-write".to_owned()].into();
        }
        run
    };
    let report = gate(Engine::Sim, &losing(4), &now);
    let [GateIssue::NewFinding { finding, kind: Some(kind), .. }] = &report.issues[..] else {
        panic!("{report:?}")
    };
    assert_eq!((kind.as_str(), finding.first.seed), ("lost-write", 2));
}

#[test]
fn a_pass_names_the_findings_that_it_accepts_and_their_vanished_kinds() {
    let mut baseline = record(Engine::Sim, &losing(4));
    baseline.cells.get_mut("kv").unwrap().known[0]
        .kinds
        .insert("future-read".to_owned(), [(0, vec![1.0])].into());
    let report = compare(&rounds(Engine::Sim, &SEEDS, &losing(4), 1), &baseline, None);
    let [line] = &report.known[..] else { panic!("{report:?}") };
    assert!(line.contains("4 of 4 runs") && line.contains("future-read"), "{line}");
}

#[test]
fn a_finding_that_was_accepted_by_hand_must_be_measured() {
    let mut baseline = record(Engine::Sim, &losing(1));
    baseline.cells.get_mut("kv").unwrap().known[0].sizes.clear();
    let report = compare(&rounds(Engine::Sim, &SEEDS, &losing(4), 1), &baseline, None);
    assert!(matches!(report.issues[..], [GateIssue::UnmeasuredFinding { .. }]), "{report:?}");
}

#[test]
fn a_known_violation_must_be_found_again() {
    for (engine, failing) in [(Engine::Sim, 4), (Engine::Native, 1)] {
        let report = gate(engine, &losing(failing), &correct);
        assert!(matches!(&report.issues[..], [GateIssue::MissingFinding { .. }]), "{report:?}");
    }
}

#[test]
fn a_rare_violation_may_stay_away_by_chance() {
    let report = gate(Engine::Sim, &losing(1), &correct);
    assert_eq!(report.verdict(), Verdict::Valid);
    assert!(report.notes[0].contains("1 of 4 runs before"), "{:?}", report.notes);
}

#[test]
fn a_known_violation_that_spreads_to_one_more_seed_fails() {
    assert_eq!(
        regression(&gate(Engine::Native, &losing(1), &losing(2))),
        "frequency of the accepted set finding"
    );
}

#[test]
fn an_accepted_loss_that_grows_fails_on_any_machine() {
    let larger = |seed, round| {
        let mut run = losing(4)(seed, round);
        run.not_valid[0].size = 10;
        run
    };
    let (report, _) = gate_on(Some("another"), Engine::Native, &losing(4), &larger);
    assert_eq!(regression(&report), "size of the accepted set finding");
}

#[test]
fn a_known_violation_that_another_seed_has_only_once_passes() {
    let now = |seed, round| finding_if(seed == 0 || seed == 1 && round == 0, seed, Verdict::Invalid);
    assert_eq!(gate(Engine::Native, &losing(1), &now).verdict(), Verdict::Valid);
}

#[test]
fn an_occasional_violation_that_comes_in_every_run_fails() {
    let occasional = |seed, round| finding_if(round == 0, seed, Verdict::Invalid);
    assert_eq!(
        regression(&gate(Engine::Native, &occasional, &losing(4))),
        "frequency of the accepted set finding"
    );
}

#[test]
fn a_large_rise_in_few_simulated_runs_is_unknown() {
    assert_eq!(gate(Engine::Sim, &losing(1), &losing(4)).verdict(), Verdict::Unknown);
}

#[test]
fn an_update_keeps_a_reason_only_at_the_known_rate_and_seeds() {
    let is_accepted = |engine, before, now| {
        let summary = rounds(engine, &SEEDS, &losing(now), 1);
        let cell_runs = &CellRuns::all(&summary)[0];
        record(engine, &losing(before)).cells["kv"].reason(cell_runs, &cell_runs.violations()[0]).is_some()
    };
    assert!(is_accepted(Engine::Sim, 1, 1));
    assert!(!is_accepted(Engine::Sim, 1, 2));
    assert!(!is_accepted(Engine::Native, 1, 2));
}

#[test]
fn a_valid_run_does_not_cancel_an_unknown_one() {
    let now = |seed, round| finding_if(seed == 2 && round == 1, seed, Verdict::Unknown);
    assert_eq!(gate(Engine::Native, &correct, &now).verdict(), Verdict::Unknown);
}

#[test]
fn a_run_with_a_stalled_controller_is_replaced() {
    let now = |seed, round| {
        let mut run = finding_if(round == 0, seed, Verdict::Unknown);
        for checked in &mut run.not_valid {
            checked.kinds = [CONTROLLER_STALLED.to_owned()].into();
        }
        run
    };
    let report = gate(Engine::Native, &correct, &now);
    assert_eq!((report.verdict(), report.runs), (Verdict::Valid, 16));
}

#[test]
fn a_stall_does_not_excuse_a_checker_timeout_an_injector_failure_or_an_unreadable_key() {
    for kind in ["exhausted", "no-effect", "final-read-failed"] {
        let now = |seed, round| {
            let mut run = finding_if(seed == 2 && round == 0, seed, Verdict::Unknown);
            for checked in &mut run.not_valid {
                checked.kinds = [kind.to_owned(), CONTROLLER_STALLED.to_owned()].into();
            }
            run
        };
        assert_eq!(gate(Engine::Native, &correct, &now).verdict(), Verdict::Unknown, "{kind}");
    }
}

#[test]
fn a_seed_that_stays_unknown_blocks_the_gate() {
    let now = |seed, _| finding_if(seed == 2, seed, Verdict::Unknown);
    for engine in Engine::ALL {
        let report = gate(engine, &correct, &now);
        assert!(matches!(&report.issues[..], [GateIssue::NewFinding { .. }, ..]), "{report:?}");
        assert_eq!(report.verdict(), Verdict::Unknown);
    }
}

#[test]
fn a_known_violation_excuses_only_the_checkers_that_it_left_undecided_in_the_baseline() {
    let cut_short = |seed, round| {
        let mut run = losing(4)(seed, round);
        run.not_valid.push(CheckerVerdict::new("order", Verdict::Unknown, String::new()));
        run
    };
    assert_eq!(gate(Engine::Sim, &cut_short, &cut_short).verdict(), Verdict::Valid);
    assert_eq!(gate(Engine::Sim, &losing(4), &cut_short).verdict(), Verdict::Unknown);
    assert_eq!(gate(Engine::Sim, &correct, &cut_short).issues.len(), 1);
}

/// A run with none of the ten responses that it needs.
fn thin(seed: u64, _: usize) -> Row {
    let mut run = run("kv", seed, 0.9, Some(("coverage", Verdict::Unknown)));
    run.coverage = Some(Box::new(coverage(0)));
    run
}

#[test]
fn a_thin_run_is_shown_but_does_not_block_a_covered_cell() {
    let now = |seed, round| if seed == 2 { thin(seed, round) } else { correct(seed, round) };
    let (report, reruns) = gate_on(None, Engine::Native, &correct, &now);
    assert_eq!((report.verdict(), reruns), (Verdict::Valid, 2));
    assert!(report.notes[0].contains("3 runs with insufficient evidence"), "{:?}", report.notes);
}

#[test]
fn an_unmet_requirement_blocks_the_gate_however_often_its_seeds_are_rerun() {
    for engine in Engine::ALL {
        let report = gate(engine, &correct, &thin);
        let [GateIssue::NotCovered { unmet, .. }] = &report.issues[..] else { panic!("{report:?}") };
        assert!(report.verdict() == Verdict::Unknown && unmet[0].contains("cas"), "{unmet:?}");
    }
}

#[test]
fn a_rerun_can_provide_the_evidence_that_a_cell_lacks() {
    let now = |seed, round| if round == 0 { thin(seed, round) } else { correct(seed, round) };
    assert_eq!(gate(Engine::Native, &correct, &now).verdict(), Verdict::Valid);
}

#[test]
fn a_cell_needs_all_of_its_seeds() {
    let verdict = |seeds| compare(&rounds(Engine::Sim, seeds, &correct, 1), &baseline(), None).verdict();
    assert_eq!([verdict(&[]), verdict(&SEEDS[..3])], [Verdict::Unknown; 2]);
}

fn one_slow_seed(seed: u64, _: usize) -> Row {
    with_availability(seed, if seed == 2 { 0.3 } else { 0.9 })
}

#[test]
fn a_metric_that_is_worse_in_every_run_of_one_seed_fails() {
    let report = gate(Engine::Native, &correct, &one_slow_seed);
    let [GateIssue::Worse { change, .. }] = &report.issues[..] else { panic!("{report:?}") };
    assert_eq!((change.decision, change.seed), (Decision::Regressed, Some(2)));
}

#[test]
fn good_runs_do_not_cancel_an_intermittent_regression() {
    let now = |seed, round| {
        with_availability(seed, if (seed + round as u64).is_multiple_of(3) { 0.3 } else { 0.9 })
    };
    assert_eq!(regression(&gate(Engine::Native, &correct, &now)), "response rate");
}

#[test]
fn errors_are_compared_on_any_machine() {
    let failing = |error_rate| {
        move |seed, round| {
            let mut run = correct(seed, round);
            run.metrics.as_mut().unwrap().steady = Some(SteadyState { error_rate, ..SteadyState::default() });
            run
        }
    };
    let (report, _) = gate_on(Some("another"), Engine::Native, &failing(0.0), &failing(0.05));
    assert_eq!(regression(&report), "error rate");
}

#[test]
fn a_test_that_lost_a_fault_kind_does_not_pass() {
    let stronger = |seed, round| {
        let mut run = correct(seed, round);
        let entry =
            CoverageEntry::new(Requirement::Effect("power losses".to_owned()), RequirementScope::Optional);
        run.coverage.as_mut().unwrap().requirements.push(CoverageEntry { observed: 1, ..entry });
        run
    };
    let report = gate(Engine::Native, &stronger, &correct);
    let [GateIssue::Weaker { shortfalls, .. }] = &report.issues[..] else { panic!("{report:?}") };
    assert_eq!(shortfalls, &["power losses (12 of 12 runs before, 0 of 12 now)"]);
}

#[test]
fn a_test_with_far_fewer_operations_does_not_pass() {
    let lighter = |seed, round| {
        let mut run = correct(seed, round);
        run.metrics.as_mut().unwrap().ok = 20;
        run
    };
    let report = gate(Engine::Native, &correct, &lighter);
    assert!(matches!(report.issues[..], [GateIssue::Weaker { .. }]), "{report:?}");
}

#[test]
fn a_changed_seed_that_could_not_be_rerun_is_unknown() {
    let report =
        compare(&rounds(Engine::Native, &SEEDS, &one_slow_seed, 1), &record(Engine::Native, &correct), None);
    assert!(
        matches!(report.issues[..], [GateIssue::Worse { .. }, GateIssue::TooFewRuns { .. }]),
        "{report:?}"
    );
    assert_eq!(report.verdict(), Verdict::Unknown);
}

#[test]
fn a_worsening_on_a_busier_machine_neither_passes_nor_is_blamed_on_the_system() {
    let verdict = |availability, delay_us| {
        let before = |seed, _| with_delay(with_availability(seed, 0.9), 1_000);
        gate(Engine::Native, &before, &|seed, _| with_delay(with_availability(seed, availability), delay_us))
            .verdict()
    };
    assert_eq!(verdict(0.8, 1_050), Verdict::Invalid);
    assert_eq!(verdict(0.8, 3_000), Verdict::Unknown);
    assert_eq!(verdict(0.9, 3_000), Verdict::Valid);
}

#[test]
fn only_calm_runs_confirm_a_regression_on_any_machine() {
    let before = |seed, _| with_delay(correct(seed, 0), 1_000);
    for machine in [None, Some("another")] {
        let verdict = |is_worse: &dyn Fn(u64) -> bool, is_busy: &dyn Fn(u64, usize) -> bool| {
            let now = |seed, round| {
                let run = with_availability(seed, if is_worse(seed) { 0.3 } else { 0.9 });
                with_delay(run, if is_busy(seed, round) { 4_000 } else { 1_000 })
            };
            gate_on(machine, Engine::Native, &before, &now).0.verdict()
        };
        assert_eq!(verdict(&|_| true, &|_, _| true), Verdict::Unknown, "{machine:?}");
        assert_eq!(verdict(&|seed| seed == 1, &|seed, _| seed == 1), Verdict::Unknown, "{machine:?}");
        assert_eq!(verdict(&|_| true, &|_, round| round == 1), Verdict::Invalid, "{machine:?}");
    }
}

#[test]
fn a_large_worsening_on_an_overloaded_machine_is_unknown() {
    let before = |seed, _| with_delay(with_availability(seed, 0.9), 1_000);
    let now = |seed, _| with_delay(with_availability(seed, 0.3), 20_000);
    for machine in [None, Some("another")] {
        assert_eq!(gate_on(machine, Engine::Native, &before, &now).0.verdict(), Verdict::Unknown);
    }
}

#[test]
fn another_machine_excuses_a_small_worsening_but_not_a_large_one() {
    let report = |now: System<'_>| gate_on(Some("another"), Engine::Native, &correct, now).0;
    let slower = report(&|seed, _| with_availability(seed, 0.8));
    assert_eq!(slower.verdict(), Verdict::Valid);
    assert!(slower.notes[0].contains("another machine, 2 processors"), "{:?}", slower.notes);
    assert_eq!(report(&one_slow_seed).verdict(), Verdict::Invalid);
}

fn with_latency(seed: u64, p50_us: f64) -> Row {
    let mut run = correct(seed, 0);
    let mut steady = SteadyState::default();
    steady.latency.p50_us = p50_us;
    run.metrics.as_mut().unwrap().steady = Some(steady);
    run
}

#[test]
fn latency_is_compared_only_on_the_machine_of_the_baseline() {
    let report = |machine| {
        gate_on(machine, Engine::Native, &|seed, _| with_latency(seed, 1e3), &|seed, _| {
            with_latency(seed, 1e5)
        })
        .0
    };
    assert_eq!(regression(&report(None)), "median latency");
    let elsewhere = report(Some("another"));
    assert!(elsewhere.verdict() == Verdict::Valid && elsewhere.lacks_latency, "{elsewhere:?}");
}

#[test]
fn a_workload_metric_regresses() {
    let stalling = |ms| {
        move |seed, round| {
            let mut run = correct(seed, round);
            let stall = ordalia_history::verdict::Metric::cost(
                "stall_ms",
                "longest stall",
                MetricUnit::Milliseconds,
                ms,
            );
            run.metrics.as_mut().unwrap().workload = vec![stall];
            run
        }
    };
    assert_eq!(regression(&gate(Engine::Native, &stalling(100.0), &stalling(900.0))), "longest stall");
}

/// Runs a gate without a baseline against a base commit.
fn against_base(base: System<'_>, head: System<'_>) -> (GateReport, usize) {
    against_base_with(&Expectations::default(), base, head)
}

fn against_base_with(expectations: &Expectations, base: System<'_>, head: System<'_>) -> (GateReport, usize) {
    until_decided(|count| {
        let base_cell = Cell { base_of: Some("kv".to_owned()), ..cell("base", Engine::Native, &SEEDS) };
        let mut runs = rounds(Engine::Native, &SEEDS, head, count).runs;
        let of_base = rounds(Engine::Native, &SEEDS, base, count).runs;
        runs.extend(of_base.into_iter().map(|run| Row { cell: "base".to_owned(), ..run }));
        expectations.compare(&summary(vec![cell("kv", Engine::Native, &SEEDS), base_cell], runs), "any")
    })
}

#[test]
fn noise_that_the_base_shares_hides_no_regression() {
    let taking =
        |factor: f64| move |seed, round: usize| with_latency(seed, factor * [2e3, 9e3, 30e3][round % 3]);
    let (unchanged, _) = against_base(&taking(1.0), &taking(1.05));
    assert!(unchanged.verdict() == Verdict::Valid && !unchanged.lacks_latency, "{unchanged:?}");
    assert_eq!(regression(&against_base(&taking(1.0), &taking(1.5)).0), "median latency");
}

#[test]
fn a_busy_machine_does_not_dilute_a_slowdown() {
    let taking = |service_us: f64| {
        move |seed, _| {
            let mut run = with_latency(seed, service_us + 10_000.0);
            run.metrics.as_mut().unwrap().steady.as_mut().unwrap().p10_us = Some(service_us + 200.0);
            run
        }
    };
    assert_eq!(regression(&against_base(&taking(2_000.0), &taking(3_000.0)).0), "p10 latency");
}

#[test]
fn an_accepted_slowdown_passes_until_the_base_has_it() {
    let accepted = crate::gate::AcceptedRegression {
        metric: "median latency".into(),
        before: 2.0,
        now: 6.0,
        reason: "audit".into(),
    };
    let cell = CellBaseline { accepted_regressions: vec![accepted], ..CellBaseline::default() };
    let baseline = Baseline { cells: [("kv".to_owned(), cell)].into(), ..baseline() };
    let mut expectations = Expectations { baseline: baseline.clone(), ..Expectations::default() };
    let verdict = |expectations: &Expectations, us| {
        against_base_with(expectations, &|seed, _| with_latency(seed, 4e3), &|seed, _| with_latency(seed, us))
            .0
            .verdict()
    };
    assert_eq!(
        [verdict(&expectations, 12e3), verdict(&expectations, 24e3)],
        [Verdict::Valid, Verdict::Invalid]
    );
    expectations.baseline.retain_regressions_since(&baseline);
    assert_eq!(verdict(&expectations, 12e3), Verdict::Invalid);
}

#[test]
fn a_base_that_does_not_start_is_unknown_at_once() {
    let broken = |seed, _| Row { cell: "kv".to_owned(), ..Row::failed(seed, "n1 exited".to_owned()) };
    let (report, added) = against_base(&broken, &correct);
    let [GateIssue::BaseFailed { why, .. }] = &report.issues[..] else { panic!("{report:?}") };
    assert!(why.contains("n1 exited") && added == 0, "{report:?}");
}

#[test]
fn a_violation_that_only_the_base_has_passes() {
    assert_eq!(against_base(&losing(4), &correct).0.verdict(), Verdict::Valid);
}

#[test]
fn a_node_that_does_not_start_is_the_only_issue() {
    let broken = |seed, _| Row { cell: "kv".to_owned(), ..Row::failed(seed, "n1 exited".to_owned()) };
    let report = gate(Engine::Native, &correct, &broken);
    assert!(matches!(report.issues[..], [GateIssue::NewFinding { .. }]), "{report:?}");
}

#[test]
fn the_page_of_a_failing_gate_has_no_finding_for_the_operations_that_a_violation_cut_off() {
    use crate::gate::fixtures;

    let checkers = |kind: &str| {
        let mut run = fixtures::run("a", 0, 1.0, Some(("linearizable", Verdict::Invalid)));
        let stats = crate::CheckerVerdict::new("stats", Verdict::Unknown, String::new());
        run.not_valid.push(crate::CheckerVerdict { kinds: [kind.to_owned()].into(), ..stats });
        let summary = fixtures::summary(vec![fixtures::cell("a", Engine::Sim, &[0])], vec![run]);
        Vec::from_iter(summary.distinct_findings().into_iter().map(|finding| finding.checker))
    };
    assert_eq!(checkers("too-few"), ["linearizable"]);
    assert_eq!(checkers("exhausted"), ["linearizable", "stats"]);
}
