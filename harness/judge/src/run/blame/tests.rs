use ordalia_history::Event;
use ordalia_history::verdict::wording::{at, node};
use ordalia_history::verdict::{Budget, CheckerScope, History, HistoryView, Message};
use ordalia_nemesis::Schedule;
use serde_json::json;

use super::*;
use ordalia_store::record::{CLIENT_ENDED, HealInfo, Phase, PlacementInfo, PlacementKind, Retry, RunInfo};

const MS: u64 = 1_000_000;

/// A run with 10 s of load, a heal that ends at `healed_ms`, and a final phase of 10 s.
fn info(healed_ms: u64, stalls_ms: &[(u64, u64)]) -> RunInfo {
    let phase = |name: &str, start_ms, end_ms| Phase {
        name: name.to_owned(),
        start_ns: start_ms * MS,
        end_ns: end_ms * MS,
    };
    RunInfo {
        plan: ordalia_store::plan::TestPlan {
            client_timeout: Some(std::time::Duration::from_secs(1)),
            liveness: Some(std::time::Duration::from_secs(10)),
            ..Default::default()
        },
        phases: vec![
            phase("load", 0, 10_000),
            phase("heal", 10_000, healed_ms),
            phase(Phase::FINAL, healed_ms, healed_ms + 10_000),
        ],
        heal: Some(HealInfo { took_ms: healed_ms - 10_000, ..HealInfo::default() }),
        stalls: stalls_ms
            .iter()
            .map(|(start, end)| Interval { start_ns: start * MS, end_ns: end * MS })
            .collect(),
        ..RunInfo::default()
    }
}

/// One successful read, followed by final-phase reads on n1 and n2 that fail with `error` after `latency_ms`.
fn history(error: &str, latency_ms: u64) -> History {
    let failing = (0..8).map(|at| (11_000 + at * 1_100, at % 2 + 1, "fail", Some(error)));
    let reads = [(0, 1, "ok", None)].into_iter().chain(failing);
    let events = reads.flat_map(|(ms, node, kind, error)| {
        [(ms, node, "invoke", None), (ms + latency_ms, node, kind, error)]
    });
    let event = |(index, (ms, node, kind, error)): (usize, (u64, u64, &str, Option<&str>))| -> Event {
        let event = json!({
            "index": index, "time": ms * MS, "process": 0, "type": kind, "f": "read", "node": format!("n{node}"), "error": error,
        });
        serde_json::from_value(event).unwrap()
    };
    History::new(events.enumerate().map(event).collect()).unwrap()
}

struct ProgressChecker;

impl Checker for ProgressChecker {
    fn name(&self) -> &str {
        "progress"
    }
    fn scope(&self) -> CheckerScope {
        CheckerScope::Everyone
    }
    fn judge(&self, _: &HistoryView<'_>, _: &Budget) -> Judgement {
        Judgement::new(Verdict::Valid)
    }
    fn is_about_time(&self, finding: &Finding) -> bool {
        finding.kind != "missing"
    }
    fn relies_on_recovery(&self, finding: &Finding) -> bool {
        finding.kind == "missing"
    }
}

/// Applies the withdrawal rules to a single violation, and returns the one finding that remains.
fn reviewed(info: &RunInfo, history: &History, (property, kind): (&str, &str), message: Message) -> Finding {
    let mut judgement = Judgement::new(Verdict::Valid);
    judgement.broken(kind, message);
    let mut verdict = TestVerdict::compose([(property.to_owned(), judgement.with_property(property))].into());
    let run = StreamedRun { info, schedule: &Schedule::empty(2), faults: &[], history, is_torn: false };
    withdraw_unconverged(run.info, &[Box::new(ProgressChecker)], &mut verdict);
    withdraw_explained(&run, &[Box::new(ProgressChecker)], &mut verdict);
    let [finding] = &verdict.checkers[property].findings[..] else { panic!("{verdict:?}") };
    assert_eq!(verdict.valid, finding.valid);
    finding.clone()
}

fn kind_after(info: &RunInfo, finding: (&str, &str)) -> String {
    reviewed(info, &history("timeout", 1_000), finding, Message::default()).kind
}

const SILENT: (&str, &str) = (LIVENESS, "no-response");

#[test]
fn a_stall_explains_only_what_happened_during_it() {
    assert_eq!(kind_after(&info(10_100, &[(12_000, 17_000)]), SILENT), "controller-stalled");
    assert_eq!(kind_after(&info(10_100, &[(2_000, 7_000)]), SILENT), "no-response");
    let busy: Vec<(u64, u64)> = (0..20).map(|second| (second * 1_000, second * 1_000 + 100)).collect();
    assert_eq!(kind_after(&info(10_100, &busy), SILENT), "no-response");
}

#[test]
fn a_stall_on_a_compressed_clock_leaves_the_finding_to_a_run_in_real_time() {
    let mut info = info(10_100, &[(12_000, 17_000)]);
    info.plan.compress_time = Some(20);
    assert_eq!(kind_after(&info, SILENT), "no-response");
}

#[test]
fn stall_during_the_probe_explains_its_failures() {
    let probe =
        Some(ordalia_history::verdict::LivenessProbeResults { took_ns: 5_000 * MS, ..Default::default() });
    let info = RunInfo { probe, ..info(10_100, &[(20_200, 25_000)]) };
    assert_eq!(kind_after(&info, (LIVENESS, "node-not-recovered")), "controller-stalled");
}

#[test]
fn brief_stall_before_the_probe_does_not_explain_its_failures() {
    let probe =
        Some(ordalia_history::verdict::LivenessProbeResults { took_ns: 3_000 * MS, ..Default::default() });
    let mut info = RunInfo { probe, ..info(10_100, &[(10_100, 10_400)]) };
    info.phases.last_mut().unwrap().end_ns = 10_400 * MS;
    assert_eq!(kind_after(&info, (LIVENESS, "kind-not-recovered")), "kind-not-recovered");
}

#[test]
fn missing_data_is_excused_only_if_a_stall_prevented_recovery() {
    let missing = ("progress", "missing");
    let stalled = info(25_000, &[(10_000, 25_000)]);
    assert_eq!(kind_after(&stalled, missing), "missing");

    let heal = Some(HealInfo { problems: vec!["n1 is down".to_owned()], ..HealInfo::default() });
    assert_eq!(kind_after(&RunInfo { heal: heal.clone(), ..stalled }, missing), "controller-stalled");
    assert_eq!(kind_after(&RunInfo { heal, ..info(25_000, &[]) }, missing), "missing");
}

#[test]
fn missing_data_is_excused_if_final_reads_were_cut_off() {
    let final_reads =
        Some(ordalia_history::verdict::FinalReadResults { was_cut_off: true, ..Default::default() });
    let info = RunInfo { final_reads, ..info(10_100, &[]) };
    let kinds = [("progress", "missing"), ("progress", "stuck")].map(|finding| kind_after(&info, finding));
    assert_eq!(kinds, ["still-arriving", "stuck"]);
}

#[test]
fn node_is_blamed_if_a_request_type_that_used_to_work_also_times_out() {
    let mut events = history("timeout", 1_000).events;
    events[0].f = "write".into();
    events[1].f = "write".into();
    let history = History::new(events).unwrap();
    let kind = |serves_writes: bool| {
        let retry = |f: &str, answered| Retry {
            node: "n1".to_owned(),
            f: f.to_owned(),
            waited_ms: 1,
            answered,
            early: false,
        };
        let info = RunInfo {
            retries: vec![retry("read", false), retry("write", serves_writes)],
            ..info(10_100, &[])
        };
        reviewed(&info, &history, SILENT, node("n1")).kind
    };
    assert_eq!([kind(true), kind(false)], ["client-timeout", "no-response"]);
}

#[test]
fn stall_never_excuses_a_safety_violation() {
    assert_eq!(kind_after(&info(10_100, &[(0, 20_000)]), ("linearizable", "stale")), "stale");
}

#[test]
fn damaged_data_excuses_missing_responses_but_not_wrong_ones() {
    let info = RunInfo { damaged: vec!["n1".to_owned()], ..info(10_100, &[]) };
    let kinds = [SILENT, (LIVENESS, NOT_SETTLED), ("linearizable", "stale")]
        .map(|finding| kind_after(&info, finding));
    assert_eq!(kinds, ["damaged-data", "damaged-data", "stale"]);
}

#[test]
fn unhealed_link_excuses_missing_responses_unless_proxied() {
    let heal = Some(HealInfo { network_problems: vec!["n1→n2".to_owned()], ..HealInfo::default() });
    let placed = Some(PlacementInfo { kind: PlacementKind::Running, places: Vec::new() });
    let info = RunInfo { heal, placed, ..info(10_100, &[]) };
    assert_eq!(
        [SILENT, ("linearizable", "stale")].map(|it| kind_after(&info, it)),
        [NETWORK_NOT_HEALED, "stale"]
    );
    assert_eq!(kind_after(&RunInfo { proxied: true, ..info }, SILENT), "no-response");
}

#[test]
fn stall_time_is_subtracted_from_recovery_time() {
    let late = (LIVENESS, SETTLED_LATE);
    assert_eq!(kind_after(&info(21_000, &[(12_000, 13_500)]), late), "controller-stalled");
    assert_eq!(kind_after(&info(24_000, &[(12_000, 13_500)]), late), SETTLED_LATE);
    assert_eq!(kind_after(&info(21_000, &[(12_000, 13_500)]), (LIVENESS, NOT_SETTLED)), NOT_SETTLED);
}

#[test]
fn a_missed_deadline_is_explained_by_a_long_stall_shortly_before_it() {
    let judged = |stall, at_ms| {
        reviewed(&info(10_100, &[stall]), &history("timeout", 1_000), ("progress", "stuck"), at(at_ms * MS))
            .kind
    };
    assert_eq!(judged((1_000, 3_000), 4_000), "controller-stalled");
    assert_eq!(
        [judged((1_000, 3_000), 900), judged((1_000, 3_000), 15_000), judged((3_700, 4_000), 4_000)],
        ["stuck"; 3]
    );
}

#[test]
fn late_response_excuses_a_slow_node_but_not_a_hung_one() {
    let retry = |node: &str, waited_ms, answered| Retry {
        node: node.to_owned(),
        f: "read".to_owned(),
        waited_ms,
        answered,
        early: false,
    };
    let info =
        RunInfo { retries: vec![retry("n1", 1_300, true), retry("n2", 10_000, false)], ..info(10_100, &[]) };
    let [slow, hung] =
        ["n1", "n2"].map(|name| reviewed(&info, &history("timeout", 1_000), SILENT, node(name)));
    assert_eq!((slow.valid, hung.valid), (Verdict::Unknown, Verdict::Invalid));
    assert_eq!(
        slow.sentence(),
        "n1 took 1.30 s to respond to a read, but clients time out after 1.00 s; raise --client-timeout"
    );
    assert_eq!(hung.sentence(), "n2; clients timed out after 1.00 s (--client-timeout)");
    let refused = reviewed(&info, &history("connect-failed", 1), SILENT, node("n1"));
    assert_eq!((refused.valid, refused.sentence().as_str()), (Verdict::Invalid, "n1"));
}

#[test]
fn client_exit_is_not_blamed_on_the_cluster() {
    let finding = reviewed(&info(10_100, &[]), &history(CLIENT_ENDED, 30), SILENT, Message::default());
    assert_eq!((finding.valid, finding.kind.as_str()), (Verdict::Unknown, CLIENT_ENDED));
}
