//! The effects of clock, disk and link faults, crashes, and faults at triggers on a node.

// Tests may fail by panicking.

use std::collections::BTreeSet;
use std::time::Duration;

use ordalia_history::verdict::{Budget, Verdict};
use ordalia_nemesis::{
    Clock, Crash, CutMode, Disk, DiskFault, EvidenceItem, Fault, FaultSelection, Hold, Kill, Link, Partition,
    PartitionShape, Pause, Replay, RestartAll, Role, Schedule, Targets, TimedFault, generate_for,
};
use ordalia_node::NodeId;
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, TraceEventKind, simulate};

use crate::toy;
use crate::toy::{Toy, Writes};

fn settings(faults: Vec<TimedFault>) -> SimSettings {
    SimSettings::under(Schedule::new(3, None, faults))
        .with_plan(|plan| plan.liveness = Some(Duration::from_secs(1)))
}

fn run(faults: Vec<TimedFault>) -> SimRun {
    play(&settings(faults))
}

fn play(settings: &SimSettings) -> SimRun {
    simulate::<Toy>(settings, &Writes, RecordingOptions { trace: true, ..RecordingOptions::default() })
}

fn n2() -> Targets {
    Targets::Nodes(vec![NodeId::new(2)])
}

/// One fault from 0.5 s to 2.5 s.
fn one(fault: impl Into<Fault>) -> Vec<TimedFault> {
    vec![TimedFault::new(500, 2_000, fault)]
}

/// The times of the trace events of n2, in milliseconds since the start of the load.
fn of_n2(run: &SimRun, want: impl Fn(&TraceEventKind) -> bool) -> Vec<u64> {
    let node = |what: &TraceEventKind| serde_json::to_value(what).unwrap()["node"] == "n2";
    let wanted = run.trace.iter().filter(|event| want(&event.what) && node(&event.what));
    wanted.map(|event| event.at.saturating_sub(run.load_start_ns) / 1_000_000).collect()
}

const N1: NodeId = NodeId::new(1);
const N2: NodeId = NodeId::new(2);

/// The messages from n1 to n2 that were sent from 1 s to 2 s: each with the times at which it arrived, in milliseconds
/// since the start of the load.
fn arrivals(run: &SimRun) -> Vec<(String, Vec<u64>)> {
    let time = |at: u64| at.saturating_sub(run.load_start_ns) / 1_000_000;
    let arrived = |number: u64| {
        let is_it = |what: &TraceEventKind| matches!(what, TraceEventKind::Received { message, .. } if *message == number);
        run.trace.iter().filter(|event| is_it(&event.what)).map(|event| time(event.at)).collect()
    };
    let sent = run.trace.iter().filter(|event| (1_000..2_000).contains(&time(event.at)));
    let sent = sent.filter_map(|event| match &event.what {
        TraceEventKind::Sent { node: N1, to: N2, message, text } => Some((text.clone(), arrived(*message))),
        _ => None,
    });
    sent.collect()
}

/// How often the timer of n2 fired during the fault.
fn pings(run: &SimRun) -> usize {
    let times = of_n2(run, |what| matches!(what, TraceEventKind::Timer { .. }));
    times.iter().filter(|at| (500..2_500).contains(*at)).count()
}

fn is_effective(run: &SimRun) -> bool {
    run.faults.iter().any(|record| record.effective == Some(true))
}

#[test]
fn timers_follow_the_rate_of_the_clock_until_the_fault_ends() {
    let usual = pings(&run(Vec::new()));
    let fast = run(one(Clock { targets: n2(), jump_ms: 0, drift_ppm: 1_000_000, strobe_ms: 0 }));
    let slow = run(one(Clock { targets: n2(), jump_ms: 0, drift_ppm: -500_000, strobe_ms: 0 }));
    assert!((185..=200).contains(&usual), "{usual}");
    assert!((usual * 19 / 10..=usual * 2).contains(&pings(&fast)), "{}", pings(&fast));
    assert!((usual * 2 / 5..=usual * 11 / 20).contains(&pings(&slow)), "{}", pings(&slow));
    let after = |run: &SimRun| {
        of_n2(run, |what| matches!(what, TraceEventKind::Timer { .. }))
            .iter()
            .filter(|at| **at > 2_500)
            .count()
    };
    assert!(after(&fast).abs_diff(after(&run(Vec::new()))) <= 2, "the clock returns to its own rate");
    assert!(is_effective(&fast) && is_effective(&slow));
}

#[test]
fn a_clock_jump_fires_due_timers_once() {
    // Each of the 20 jumps of 1 s adds at most one ping.
    let jump = Clock { targets: n2(), jump_ms: 1_000, drift_ppm: 0, strobe_ms: 0 };
    let jumps = (0..20).map(|at| TimedFault::new(500 + 95 * at, 10, jump.clone())).collect();
    let usual = pings(&run(Vec::new()));
    let jumped = pings(&run(jumps));
    assert!((usual + 3..=usual + 20).contains(&jumped), "{usual} {jumped}");
}

#[test]
fn a_slow_disk_delays_writes() {
    let synced = |run: &SimRun| {
        let times = of_n2(run, |what| matches!(what, TraceEventKind::Synced { .. }));
        times.iter().filter(|at| (500..2_500).contains(*at)).count()
    };
    let slow = run(one(Disk { targets: n2(), fault: DiskFault::Slow { delay_ms: 100 } }));
    assert!((15..=20).contains(&synced(&slow)), "{}", synced(&slow));
    let usual = run(Vec::new());
    assert!(synced(&usual) > 100);
    assert_eq!(
        usual.disks[1].fsyncs,
        of_n2(&usual, |what| matches!(what, TraceEventKind::Synced { .. })).len() as u64
    );
    let healed = slow.faults.last().unwrap();
    assert_eq!(healed.effective, Some(true));
    let items = healed.evidence.items();
    assert!(matches!(items, [EvidenceItem::SlowWrites { writes_slowed: 15.. }]), "{items:?}");
}

#[test]
fn a_full_disk_ends_the_process_at_its_next_write() {
    let full = run(one(Disk { targets: n2(), fault: DiskFault::Full }));
    let down = of_n2(&full, |what| matches!(what, TraceEventKind::Down { .. }));
    let up = of_n2(&full, |what| matches!(what, TraceEventKind::Up { .. }));
    assert_eq!((down.len(), up.len()), (1, 2), "{down:?} {up:?}");
    assert!((500..600).contains(&down[0]) && (2_500..2_600).contains(&up[1]), "{down:?} {up:?}");
    assert!(full.info.deaths.is_empty(), "the end of the process is not a finding");
    assert!(is_effective(&full));
    let verdict = full.judge(&settings(Vec::new()), &Writes, &Budget::default()).unwrap();
    assert_eq!(verdict.checkers["liveness"].valid, Verdict::Valid, "{verdict:?}");
}

#[test]
fn a_process_restarts_at_once_with_a_slow_disk() {
    let run = run(one(Disk { targets: n2(), fault: DiskFault::Restart { delay_ms: 100 } }));
    let up = of_n2(&run, |what| matches!(what, TraceEventKind::Up { .. }));
    assert!(up.len() == 2 && (500..530).contains(&up[1]), "{up:?}");
    let synced = of_n2(&run, |what| matches!(what, TraceEventKind::Synced { .. }));
    let slow = synced.iter().filter(|at| (500..2_500).contains(*at)).count();
    assert!((5..=20).contains(&slow), "{slow}");
    assert!(is_effective(&run) && run.info.deaths.is_empty());
}

#[test]
fn messages_of_one_type_wait_until_the_end_of_the_fault() {
    let run = run(one(Hold { links: vec![Link { from: N1, to: N2 }], nth_type: 0 }));
    let mut late = BTreeSet::new();
    let mut soon = BTreeSet::new();
    for (text, times) in arrivals(&run) {
        assert_eq!(times.len(), 1, "{text} arrives once");
        if times[0] >= 2_500 {
            late.insert(text)
        } else {
            soon.insert(text)
        };
    }
    assert!(late.len() == 1 && soon.len() == 1 && late != soon, "{late:?} {soon:?}");
    let healed = run.faults.last().unwrap();
    assert_eq!(healed.effective, Some(true));
    let items = healed.evidence.items();
    assert!(
        matches!(items, [EvidenceItem::SimulatedTraffic { held_types, .. }] if held_types.len() == 1),
        "{items:?}"
    );
}

#[test]
fn some_messages_arrive_again_at_the_end_of_a_replay() {
    let run = run(one(Replay { links: vec![Link { from: N1, to: N2 }], probability: 0.05 }));
    let again: Vec<_> = arrivals(&run).into_iter().filter(|(_, times)| times.len() > 1).collect();
    assert!(!again.is_empty() && again.len() <= 16, "{again:?}");
    assert!(again.iter().all(|(_, times)| times.len() == 2 && times[1] >= 2_500), "{again:?}");
    assert!(is_effective(&run));
}

#[test]
fn a_cut_can_begin_between_a_message_and_its_answer() {
    let links = vec![Link { from: N2, to: N1 }];
    let cut = Partition { shape: PartitionShape::OneWay, links, mode: CutMode::Drop, hub: None };
    let run = run(vec![TimedFault::new(500, 2_000, cut).on(TimedFault::MESSAGE, 0)]);
    let at = run.trace.iter().position(|event| matches!(event.what, TraceEventKind::Fault { .. })).unwrap();
    assert!(
        matches!(run.trace[at - 1].what, TraceEventKind::Sent { node: N1, to: N2, .. }),
        "{:?}",
        run.trace[at - 1]
    );
    let time = |at: u64| at.saturating_sub(run.load_start_ns) / 1_000_000;
    let responses = run.trace.iter().filter(|event| {
        matches!(event.what, TraceEventKind::Received { node: N1, from: N2, .. })
            && (520..2_500).contains(&time(event.at))
    });
    assert_eq!(responses.count(), 0);
    assert!(is_effective(&run));
}

#[test]
fn a_crash_strikes_between_two_effects_of_a_step() {
    // After this event, the test node sends a message to each of its two peers.
    for (after, expected) in [(0, 0), (1, 1), (2, 2)] {
        let crash = Crash::new(Targets::Role(Role::Trigger), after);
        let run = run(vec![TimedFault::new(200, 2_000, crash).on("append", 0)]);
        let at =
            run.trace.iter().position(|event| matches!(event.what, TraceEventKind::Fault { .. })).unwrap();
        let TraceEventKind::Traced { node, .. } = run.trace[at - 1].what else {
            panic!("{:?}", run.trace[at - 1])
        };
        let down = run.trace[at..]
            .iter()
            .position(|event| matches!(event.what, TraceEventKind::Down { .. }))
            .unwrap();
        let step = &run.trace[at..at + down];
        let sent = step
            .iter()
            .filter(|event| matches!(event.what, TraceEventKind::Sent { node: of, .. } if of == node));
        assert_eq!(sent.count(), expected);
        assert!(step.iter().all(|event| event.at == run.trace[at].at), "in the same step");
        assert!(is_effective(&run) && run.info.deaths.is_empty());
    }
}

#[test]
fn a_node_with_a_damaged_disk_refuses_to_start_and_need_not_recover() {
    let flip = run(one(Disk { targets: n2(), fault: DiskFault::Flip }));
    let up = of_n2(&flip, |what| matches!(what, TraceEventKind::Up { .. }));
    let refused =
        |what: &TraceEventKind| matches!(what, TraceEventKind::Down { why, .. } if why.contains("damaged"));
    assert_eq!(up.len(), 1, "it does not start again");
    assert!((2_500..2_600).contains(&of_n2(&flip, refused)[0]));
    assert!(flip.info.deaths.is_empty() && is_effective(&flip));
    let heal = flip.info.heal.as_ref().unwrap();
    assert!(heal.problems.is_empty(), "{heal:?}");
    let verdict = flip.judge(&settings(Vec::new()), &Writes, &Budget::default()).unwrap();
    assert_eq!(verdict.checkers["liveness"].valid, Verdict::Valid, "{verdict:?}");
}

/// The triggers of the test node, each with its trace event.
const TRIGGERS: [(&str, &str); 3] =
    [("election", "become-candidate"), ("append", "append"), ("snapshot", "snapshot")];

#[test]
fn a_fault_at_a_trigger_begins_before_later_effects_of_the_node() {
    for (trigger, name) in TRIGGERS {
        let kill = Kill { targets: Targets::Role(Role::Trigger) };
        let run = run(vec![TimedFault::new(200, 2_000, kill).on(trigger, 0)]);
        let at =
            run.trace.iter().position(|event| matches!(event.what, TraceEventKind::Fault { .. })).unwrap();
        let TraceEventKind::Traced { node, event, .. } = &run.trace[at - 1].what else {
            panic!("{:?}", run.trace[at - 1]);
        };
        assert_eq!(event, name);
        let same_time = run.trace[at..].iter().take_while(|event| event.at == run.trace[at].at);
        let left = same_time.filter(|event| {
            matches!(&event.what, TraceEventKind::Sent { node: of, .. } | TraceEventKind::Replied { node: of, .. } if of == node)
        });
        assert_eq!(left.count(), 0, "{trigger}");
        assert!(is_effective(&run));
    }
}

#[test]
fn effects_of_a_paused_process_are_executed_when_it_continues() {
    let pause = Pause::new(Targets::Role(Role::Trigger));
    let run = run(vec![TimedFault::new(200, 300, pause).on("append", 0)]);
    let at =
        |want: fn(&TraceEventKind) -> bool| run.trace.iter().position(|event| want(&event.what)).unwrap();
    let paused = at(|what| matches!(what, TraceEventKind::Paused { .. }));
    let resumed = at(|what| matches!(what, TraceEventKind::Resumed { .. }));
    let TraceEventKind::Paused { node } = run.trace[paused].what else { panic!("it was not paused") };
    let replied = |from: usize, to: usize| {
        let of =
            |what: &TraceEventKind| matches!(what, TraceEventKind::Replied { node: of, .. } if *of == node);
        run.trace[from..to].iter().filter(|event| of(&event.what)).count()
    };
    assert_eq!(replied(paused, resumed), 0);
    assert!(replied(resumed, run.trace.len().min(resumed + 5)) > 0, "{:?}", &run.trace[resumed..resumed + 5]);
}

#[test]
fn a_fault_waits_for_its_trigger_delay_and_is_skipped_if_the_trigger_does_not_fire() {
    let kill = Kill { targets: Targets::Role(Role::Trigger) };
    let delayed = run(vec![TimedFault::new(200, 2_000, kill.clone()).on("election", 7)]);
    let start = |text: &str| text.ends_with("Start");
    let fault =
        delayed.trace.iter().find(|e| matches!(&e.what, TraceEventKind::Fault { text, .. } if start(text)));
    let was_traced = |at: u64| {
        delayed.trace.iter().any(|event| {
            event.at == at
                && matches!(&event.what, TraceEventKind::Traced { event, .. } if event == "become-candidate")
        })
    };
    assert!(was_traced(fault.unwrap().at - 7_000_000));
    let never = run(vec![TimedFault::new(200, 1, kill).on("snapshot", 0)]);
    let record = &never.faults[0];
    assert_eq!((never.faults.len(), record.effective), (1, None));
    assert!(record.error.as_ref().unwrap().contains("did not fire in time"), "{record:?}");
}

#[test]
fn restart_all_kills_all_nodes_and_starts_them_in_order() {
    let order = [2, 3, 1].map(NodeId::new).to_vec();
    let run = run(one(RestartAll { targets: Targets::Nodes(order) }));
    let when = |want: fn(&TraceEventKind) -> Option<NodeId>| -> Vec<(u16, u64)> {
        let since = |at: u64| at.checked_sub(run.load_start_ns + 500_000_000).map(|ns| ns / 1_000_000);
        run.trace.iter().filter_map(|event| Some((want(&event.what)?.number(), since(event.at)?))).collect()
    };
    let down = when(|what| if let TraceEventKind::Down { node, .. } = what { Some(*node) } else { None });
    assert_eq!(down, [(2, 0), (3, 0), (1, 0)]);
    let up = when(|what| if let TraceEventKind::Up { node } = what { Some(*node) } else { None });
    assert_eq!(up.iter().map(|(node, _)| *node).collect::<Vec<_>>(), [2, 3, 1]);
    for ((_, at_ms), due_ms) in up.iter().zip([666, 1333, 2000]) {
        assert!((due_ms..due_ms + 30).contains(at_ms), "{up:?}");
    }
    assert!(is_effective(&run));
}

#[test]
fn runs_with_every_kind_of_fault_are_deterministic() {
    let quiet = run(Vec::new()).digest;
    let kinds = [
        "clock",
        "disk:slow",
        "disk:full",
        "disk:flip",
        "hold",
        "replay",
        "crash",
        "partition:unanswered",
        "kill,pause,triggers",
        "all,triggers",
        "all,mixed",
        "rounds",
    ];
    for kind in kinds {
        let selection = FaultSelection { interval_ms: 400, ..FaultSelection::parse(kind).unwrap() };
        let schedule = generate_for(7, &toy::cluster(), 3_000, &selection);
        let settings = SimSettings { schedule, ..settings(Vec::new()) };
        let first = play(&settings);
        let second = play(&settings);
        assert_ne!(first.digest, quiet, "{kind}");
        assert!(is_effective(&first), "{kind}");
        assert!(first == second, "{kind}: two runs of one seed differ");
    }
}
