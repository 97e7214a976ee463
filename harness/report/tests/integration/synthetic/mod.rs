//! A synthetic run with five nodes, faults, leaders, eight keys, and one stale read. It is the same on every call.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use ordalia_history::verdict::AvailabilityGapSummary;
use ordalia_history::verdict::details::{FirstNonlinearizablePoint, KeyCounts};
use ordalia_history::verdict::{AvailabilityGap, Judgement, TestVerdict, Verdict};
use ordalia_history::{
    Event, EventType, FaultPhase, OpError, Operation, Outcome, Process, fault_event_value, pair,
};
use ordalia_nemesis::Evidence;
use ordalia_node::{NodeId, Status};
use ordalia_store::record::{
    FaultRecord, HealInfo, LinkTotals, NodeDeath, Phase, RunDirectory, RunInfo, StatusSample, TargetSettings,
    write_json,
};
use serde_json::{Value, json};

const MS: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MS;
const CLIENTS: u64 = 10;

/// A script that a hostile node tries to inject into the page.
pub const HOSTILE: &str = "<script>alert(\"x\")</script>";

/// A fault: kind, label, start and end in milliseconds, its resolved form, and its evidence.
type SyntheticFault = (&'static str, &'static str, u64, u64, Value, Value);

fn faults() -> Vec<SyntheticFault> {
    let cut = json!({"links": {"links": [["n4","n1"],["n1","n4"]], "change": {"cut": "drop"}}});
    let counter = json!({"link": "n1→n4", "messages_before": 812, "messages_after": 812, "dropped": 140});
    vec![
        (
            "kill",
            "kill leader (n2)",
            2_400,
            4_300,
            json!({"kill": ["n2"]}),
            json!({"n2": {"pid": 4711, "signal": 9}}),
        ),
        ("partition", "partition halves n4 n5 | n1 n2 n3", 6_100, 8_700, cut.clone(), counter.clone()),
        ("delay", "delay 40 ms ± 10 ms on 6 links", 7_600, 11_200, Value::Null, json!({"held_ms": 41})),
        (
            "pause",
            "pause n3",
            10_300,
            12_000,
            json!({"pause": ["n3"]}),
            json!({"n3": {"state": "T (stopped)"}}),
        ),
        (
            "kill",
            "kill n1",
            13_900,
            15_200,
            json!({"kill": ["n1"]}),
            json!({"n1": {"pid": 4710, "signal": 9}}),
        ),
        (
            "kill",
            "kill n5",
            14_200,
            15_900,
            json!({"kill": ["n5"]}),
            json!({"n5": {"pid": 4714, "signal": 9}}),
        ),
        ("partition", "partition majorities-ring", 16_800, 18_900, cut, counter),
    ]
}

/// A random number generator with a fixed seed.
struct Rng(u64);

impl Rng {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// Writes the run's files into a directory.
pub fn write(root: &Path) -> RunDirectory {
    fs::create_dir_all(root).unwrap();
    write_json(&ordalia_store::record::ConfinedPath::new(root.join("run.json")), &info()).unwrap();
    let (events, stale) = history();
    lines(&root.join("history.jsonl"), &events);
    let run = RunDirectory::open(root).unwrap();
    lines(run.faults().path(), &fault_records());
    lines(run.status().path(), &status());
    write_json(&run.links(), &links()).unwrap();
    write_json(&run.verdict(), &verdict(&pair(&events).unwrap(), stale)).unwrap();
    for node in NodeId::all(5) {
        fs::create_dir_all(run.node(node)).unwrap();
        let log = format!(
            "12:00:00.010 listening\n12:00:02.411 term 3: voted for n4\n12:00:03 peer said {HOSTILE}\n"
        );
        fs::write(run.node(node).join("log"), log).unwrap();
    }
    run
}

fn lines<T: serde::Serialize>(path: &Path, values: &[T]) {
    let mut text = String::new();
    for value in values {
        writeln!(text, "{}", serde_json::to_string(value).unwrap()).unwrap();
    }
    fs::write(path, text).unwrap();
}

fn info() -> RunInfo {
    let phase = |name: &str, start: u64, end: u64| Phase {
        name: name.into(),
        start_ns: start * MS,
        end_ns: end * MS,
    };
    RunInfo {
        version: "0.1.0".into(),
        binary: "9f3c01ab".into(),
        command: "ordalia run raft-kv --reads local --workload register --nodes 5 --concurrency 10 --time-limit 20s --faults kill,pause,partition,delay --seed 42".into(),
        started: "2026-01-02T03:04:05Z".into(),
        target: TargetSettings {
            name: "raft-kv".into(),
            options: BTreeMap::from([("reads".to_owned(), "local".to_owned())]),
            bugs: Vec::new(),
        },
        workload: "register".into(),
        seed: 42,
        nodes: 5,
        plan: serde_json::from_value(serde_json::json!({
            "target": "raft-kv", "concurrency": CLIENTS, "rate": 400, "time-limit": "20s",
            "client-timeout": "1s", "fault-interval": "3s",
        }))
        .unwrap(),
        proxied: true,
        phases: vec![phase("load", 0, 20_000), phase("heal", 20_000, 20_180), phase("final", 20_180, 20_700)],
        heal: Some(HealInfo { took_ms: 180, ..HealInfo::default() }),
        deaths: vec![NodeDeath {
            time: 19_950 * MS,
            node: "n2".into(),
            how: ordalia_store::record::ExitReason::Status(101),
            log_tail: vec![format!("panicked: {HOSTILE}")],
            was_starting: false,
        }],
        ..RunInfo::default()
    }
}

/// Builds a history.
struct Writer {
    events: Vec<Event>,
    values: BTreeMap<u64, Value>,
    rng: Rng,
}

/// The events, and the index of the invocation of the stale read.
fn history() -> (Vec<Event>, u64) {
    let mut writer = Writer { events: Vec::new(), values: BTreeMap::new(), rng: Rng(7) };
    let mut processes: Vec<(u64, u64)> = (0..CLIENTS).map(|client| (client, client * 2 * MS)).collect();
    let mut next_process = CLIENTS;
    while let Some(at) = (0..processes.len()).min_by_key(|at| processes[*at].1) {
        let (process, time) = processes[at];
        if time > 20 * SECOND {
            break;
        }
        let (free_at, lost) = writer.operate(process, time);
        processes[at] = (if lost { next_process } else { process }, free_at);
        next_process += u64::from(lost);
    }
    for (fault, (kind, label, from, to, ..)) in faults().into_iter().enumerate() {
        for (phase, time) in [
            (FaultPhase::Start, from),
            (FaultPhase::Started, from + 4),
            (FaultPhase::Heal, to),
            (FaultPhase::Healed, to + 9),
        ] {
            let value = fault_event_value(fault as u64, phase, label);
            writer.push(time * MS, Process::Nemesis, EventType::Info, kind, None, value);
        }
    }
    writer.events.sort_by_key(|event| event.time);
    let stale = make_stale(&mut writer.events);
    for (index, event) in writer.events.iter_mut().enumerate() {
        event.index = index as u64;
    }
    (writer.events, stale as u64)
}

impl Writer {
    fn push(
        &mut self,
        time: u64,
        process: Process,
        kind: EventType,
        f: &str,
        key: Option<Value>,
        value: Value,
    ) {
        let index = 0;
        let error = None;
        let node = None;
        let intended = None;
        self.events.push(Event {
            index,
            time,
            process,
            kind,
            f: f.into(),
            key,
            value,
            error,
            node,
            intended,
        });
    }

    /// Adds an operation; returns when its client is free again, and whether its outcome is unknown.
    fn operate(&mut self, process: u64, time: u64) -> (u64, bool) {
        let is_faulty =
            faults().iter().any(|(_, _, from, to, ..)| (from * MS..(to + 300) * MS).contains(&time));
        let outage = faults().iter().any(|(_, _, from, ..)| (from * MS..(from + 350) * MS).contains(&time));
        let number = self.rng.below(8);
        let mut latency = 300_000 + self.rng.below(900_000) + self.rng.below(30).pow(3) * 300;
        if is_faulty {
            latency += self.rng.below(40) * MS;
        }
        if outage {
            latency = 120 * MS + self.rng.below(230) * MS;
        }
        let lost = outage && self.rng.below(4) == 0;
        let failed = is_faulty && self.rng.below(14) == 0;
        let latency = if lost { SECOND } else { latency };
        let (f, input, output) = self.choose(number);
        let key = Some(json!(format!("k{number}")));
        self.push(time, Process::Client(process), EventType::Invoke, f, key.clone(), input.clone());
        let at = self.events.len() - 1;
        self.events[at].intended = Some(time.saturating_sub(self.rng.below(5) * MS));
        self.events[at].node = Some(format!("n{}", process % 5 + 1).into());
        let (kind, value, error) = match (lost, failed, &output) {
            (true, ..) => (EventType::Info, input, Some(OpError::new("timeout"))),
            (_, true, _) => (EventType::Fail, input, Some(OpError::with_text("not-leader", HOSTILE))),
            (_, _, None) => (EventType::Fail, input, Some(OpError::new("precondition-failed"))),
            (_, _, Some(output)) => (EventType::Ok, output.clone(), None),
        };
        if kind == EventType::Ok && f != "read" {
            self.values.insert(number, value.get(1).unwrap_or(&value).clone());
        }
        self.push(time + latency, Process::Client(process), kind, f, key, value);
        let at = self.events.len() - 1;
        self.events[at].error = error;
        (time + latency + 2 * MS + self.rng.below(18) * MS, lost)
    }

    /// An operation on a key with its result; the result is `None` if the precondition does not hold.
    fn choose(&mut self, number: u64) -> (&'static str, Value, Option<Value>) {
        let current = self.values.get(&number).cloned().unwrap_or(Value::Null);
        let next = json!(self.rng.below(9));
        match self.rng.below(10) {
            0..5 => ("read", Value::Null, Some(current)),
            5..8 => ("write", next.clone(), Some(next)),
            8 => ("cas", json!([current, next]), Some(json!([current, next]))),
            _ => ("cas", json!([next, 1]), None),
        }
    }
}

/// Makes a read during the first partition stale, and returns the index of its invocation.
fn make_stale(events: &mut [Event]) -> usize {
    let is_read = |event: &Event| event.kind == EventType::Ok && event.f == "read" && event.time > 8 * SECOND;
    let at = events.iter().position(is_read).unwrap();
    events[at].value = json!(77);
    let process = events[at].process;
    events[..at]
        .iter()
        .rposition(|event| event.process == process && event.kind == EventType::Invoke)
        .unwrap()
}

fn verdict(operations: &[Operation], stale: u64) -> TestVerdict {
    let failing = operations.iter().find(|operation| operation.invoke_index == stale).unwrap();
    let own = operations.iter().filter(|operation| {
        operation.key == failing.key && operation.completed_ns.is_some_and(|end| end < failing.invoked_ns)
    });
    let order: Vec<u64> = own.filter(|o| o.outcome == Outcome::Ok).map(|o| o.invoke_index).collect();
    let mut linearizable = Judgement::new(Verdict::Valid);
    let reason = format!(
        "key {}: read by process {} returned 77, but the register must have been 5 at that point; the value 77 had been overwritten by write 5, which completed 12.3 ms before this read began",
        failing.key.as_ref().and_then(Value::as_str).unwrap_or("k"),
        failing.process
    );
    linearizable.broken("stale-read", reason);
    linearizable.detail("model", "cas-register");
    linearizable.set(&KeyCounts {
        keys_checked: 8,
        keys_observed: 8,
        failing_key_count: 1,
        ..KeyCounts::default()
    });
    linearizable.detail("operations", operations.len());
    linearizable.set(&FirstNonlinearizablePoint {
        key: failing.key.clone(),
        failing_keys: vec![failing.key.clone()],
        operation: failing.into(),
        legal: ["read 5", "write of any value", "cas 5→x"].map(str::to_owned).into(),
        states: vec!["5".to_owned()],
        prefix_length: order.len() as u64,
        linearized: order[order.len().saturating_sub(200)..].to_vec(),
    });
    let start = failing.invoked_ns - 120 * MS;
    let end = failing.invoked_ns + 90 * MS;
    linearizable.detail("window", json!({"start_ns": start, "end_ns": end}));
    let mut availability = Judgement::new(Verdict::Valid);
    availability.detail("ok_fraction", 0.957);
    let gap = |start_ms, end_ms| AvailabilityGap {
        start_ns: start_ms * MS,
        end_ns: end_ms * MS,
        during_faults: Vec::new(),
    };
    let gaps = vec![gap(2_410, 2_750), gap(13_900, 14_200)];
    availability.set(&AvailabilityGapSummary { min_gap_ns: 250 * MS, longest_gap_ns: 340 * MS, gaps });
    let mut stats = Judgement::new(Verdict::Valid);
    stats.observed_too_little(format!("only 3 transfer operations were ok; expected 10 {HOSTILE}"));
    let checkers = [
        ("linearizable", linearizable),
        ("availability", availability),
        ("recovery", recovery()),
        ("stats", stats),
    ];
    TestVerdict::compose(checkers.into_iter().map(|(name, judgement)| (name.to_owned(), judgement)).collect())
}

fn recovery() -> Judgement {
    let mut recovery = Judgement::new(Verdict::Valid);
    let recoveries = faults().into_iter().enumerate().map(|(fault, (kind, label, _, to, ..))| {
        let taken = (fault != 5).then_some((fault as u64 * 37 + 2) * MS);
        json!({"fault": fault, "kind": kind, "label": label, "healed_ns": to * MS,
               "first_ok_ns": taken.map(|taken| to * MS + taken), "recovery_ns": taken})
    });
    recovery.detail("recoveries", recoveries.collect::<Vec<_>>());
    recovery
}

fn fault_records() -> Vec<FaultRecord> {
    let mut records = Vec::new();
    for (fault, (kind, label, from, to, resolved, evidence)) in faults().into_iter().enumerate() {
        let evidence: Evidence = serde_json::from_value(evidence).unwrap();
        let record = |phase, at: u64| FaultRecord {
            time: at * MS,
            fault: fault as u64,
            kind: kind.into(),
            phase,
            label: label.into(),
            effects: Vec::new(),
            resolved: resolved.clone(),
            effective: (phase == FaultPhase::Started).then_some(fault != 2),
            evidence: if phase == FaultPhase::Started { evidence.clone() } else { Evidence::default() },
            error: None,
        };
        records.extend([
            record(FaultPhase::Start, from),
            record(FaultPhase::Started, from + 4),
            record(FaultPhase::Heal, to),
            record(FaultPhase::Healed, to + 9),
        ]);
    }
    records.sort_by_key(|record| record.time);
    records
}

/// The leaders: from which millisecond, in which term, and which node; 0 means none.
const LEADERS: [(u64, u64, u16); 8] = [
    (0, 1, 0),
    (180, 2, 2),
    (2_410, 3, 0),
    (2_700, 3, 4),
    (6_300, 4, 1),
    (13_910, 5, 0),
    (14_200, 5, 3),
    (17_100, 6, 4),
];

fn status() -> Vec<StatusSample> {
    let mut samples = Vec::new();
    for at in (0..20_700).step_by(100) {
        let (_, term, leader) = LEADERS.into_iter().rfind(|(from, ..)| *from <= at).unwrap();
        for node in NodeId::all(5) {
            let cut_off = node.number() == 4 && (6_300..8_700).contains(&at);
            let role = match (leader == node.number() || cut_off, leader) {
                (true, _) => "leader",
                (false, 0) if node.number() == 4 => "candidate",
                _ => "follower",
            };
            let fields = BTreeMap::from([
                ("commit_index".to_owned(), json!(at / 3)),
                ("motto".to_owned(), json!(HOSTILE)),
            ]);
            let term = if cut_off { 3 } else { term };
            let status = Status { role: role.into(), term: Some(term), leader: None, fields };
            let dead = faults().iter().any(|(kind, label, from, to, ..)| {
                *kind == "kill" && label.contains(&node.to_string()) && (*from..to + 80).contains(&at)
            });
            samples.push(StatusSample { time: at * MS, node, status: (!dead).then_some(status), pid: None });
        }
    }
    samples
}

fn links() -> Vec<LinkTotals> {
    let mut rng = Rng(3);
    let mut links = Vec::new();
    for from in NodeId::all(5) {
        for to in NodeId::all(5).into_iter().filter(|to| *to != from) {
            let messages = 900 + rng.below(21_000);
            links.push(LinkTotals {
                from: from.to_string(),
                to: to.to_string(),
                messages,
                bytes: messages * (90 + rng.below(120)),
                dropped: rng.below(3) * rng.below(400),
                duplicated: 0,
                connections: 1 + rng.below(4),
            });
        }
    }
    links
}
