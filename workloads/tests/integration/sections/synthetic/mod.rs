//! Synthetic histories of sensors at a barrier: with a change of leader, a crash with a restart, and a round that a
//! partition delays. They are the same on every call.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use ordalia_history::{Event, EventType, FaultPhase, OpError, Process, fault_event_value};
use ordalia_store::record::RunDirectory;
use serde_json::{Value, json};

pub const MS: u64 = 1_000_000;

/// Builds a history. Times are in milliseconds.
pub struct HistoryBuilder {
    pub events: Vec<Event>,
    process: u64,
}

impl HistoryBuilder {
    pub fn new() -> Self {
        Self { events: Vec::new(), process: 0 }
    }

    fn push(
        &mut self,
        at: u64,
        process: Process,
        kind: EventType,
        f: &str,
        value: Value,
        error: Option<&str>,
    ) {
        let error = error.map(OpError::new);
        let index = 0;
        let time = at * MS;
        let key = None;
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

    /// An operation with its start and end.
    pub fn operation(&mut self, f: &str, from: u64, to: u64, kind: EventType, input: Value, output: Value) {
        self.process += 1;
        let process = Process::Node(self.process);
        let error = match kind {
            EventType::Fail => Some("refused"),
            EventType::Info => Some("crashed"),
            _ => None,
        };
        self.push(from, process, EventType::Invoke, f, input, None);
        self.push(to, process, kind, f, output, error);
    }

    /// An operation without duration.
    pub fn event(&mut self, f: &str, at: u64, value: Value) {
        self.operation(f, at, at, EventType::Ok, Value::Null, value);
    }

    /// A fault with its start and heal.
    pub fn fault(&mut self, number: u64, kind: &str, label: &str, from: u64, to: u64) {
        for (phase, at) in [
            (FaultPhase::Start, from),
            (FaultPhase::Started, from),
            (FaultPhase::Heal, to),
            (FaultPhase::Healed, to),
        ] {
            let value = fault_event_value(number, phase, label);
            self.push(at, Process::Nemesis, EventType::Info, kind, value, None);
        }
    }

    /// A sensor measures, waits, and passes at `passed`.
    pub fn round(&mut self, sensor: u64, round: u64, begin: u64, measured: u64, passed: u64) {
        let name = format!("n{sensor}");
        let input = json!({"sensor": name, "round": round});
        let value = value(sensor, round);
        let held = json!({"sensor": name, "round": round, "value": value});
        self.operation("measure", begin, measured, EventType::Ok, input.clone(), held);
        self.operation("wait", measured, passed, EventType::Ok, input.clone(), input.clone());
        let total = round * 5 + sensor;
        let counted = json!({"sensor": name, "round": round, "total": total});
        self.operation("increment", passed, passed + 3, EventType::Ok, input, counted);
    }

    /// The leader posts the mean with an `error`, and releases the round.
    pub fn release(&mut self, leader: u64, epoch: u64, round: u64, sensors: &[u64], at: u64, error: f64) {
        let name = format!("n{leader}");
        let values: serde_json::Map<String, Value> =
            sensors.iter().map(|sensor| (format!("n{sensor}"), json!(value(*sensor, round)))).collect();
        let mean =
            sensors.iter().map(|sensor| value(*sensor, round)).sum::<f64>() / sensors.len() as f64 + error;
        let post = json!({"sensor": name, "epoch": epoch, "round": round, "mean": mean, "values": values, "attempt": 1});
        self.operation(
            "post",
            at.saturating_sub(40),
            at.saturating_sub(15),
            EventType::Ok,
            post.clone(),
            post,
        );
        let posted = json!({"round": round, "mean": mean, "epoch": epoch, "sensor": name, "id": format!("r{round}"), "first": true});
        self.event("posted", at.saturating_sub(25), posted);
        let expected: Vec<String> = sensors.iter().map(|sensor| format!("n{sensor}")).collect();
        let release =
            json!({"sensor": name, "epoch": epoch, "round": round, "expected": expected, "values": values});
        self.operation("release", at.saturating_sub(10), at, EventType::Ok, release.clone(), release);
    }

    /// The events in time order, numbered.
    pub fn history(mut self) -> Vec<Event> {
        self.events.sort_by_key(|event| event.time);
        for (index, event) in self.events.iter_mut().enumerate() {
            event.index = index as u64;
        }
        self.events
    }
}

/// The value that a sensor measures in a round.
pub fn value(sensor: u64, round: u64) -> f64 {
    20.0 + (sensor * 7 % 5) as f64 * 0.5 + (round * 3 % 7) as f64 * 0.25
}

/// Writes a history into a directory.
pub fn write(root: &Path, events: &[Event]) -> RunDirectory {
    let mut text = String::new();
    for event in events {
        writeln!(text, "{}", serde_json::to_string(event).unwrap()).unwrap();
    }
    fs::write(root.join("run.json"), "{}").unwrap();
    fs::write(root.join("history.jsonl"), text).unwrap();
    RunDirectory::open(root).unwrap()
}

/// The start and the release of each round of [`five`], in milliseconds.
fn times(round: u64) -> (u64, u64) {
    // The crash of the leader delays round 6, and the partition delays round 9.
    let held = if round > 6 { 900 } else { 0 } + if round > 9 { 1_700 } else { 0 };
    let begin = 100 + (round - 1) * 800 + held;
    let release = match round {
        6 => begin + 1_640,
        9 => begin + 2_430,
        _ => begin + 720,
    };
    (begin, release)
}

/// Five sensors and twelve rounds. The leader n2 crashes in round 6 and restarts, and n4 becomes the leader. A
/// partition delays round 9, and n5 loses its session. The sink records a wrong mean in round 7 and receives that of
/// round 3 twice.
pub fn five() -> Vec<Event> {
    let mut builder = HistoryBuilder::new();
    builder.fault(0, "kill", "kill n2", 4_600, 5_200);
    builder.fault(1, "partition", "partition n5 | n1 n2 n3 n4", 7_700, 9_200);
    for sensor in 1..=5 {
        let name = format!("n{sensor}");
        builder.event("session", 20 + sensor, json!({"sensor": name, "session": sensor, "state": "opened"}));
        let period = |version: u64, ms: u64| json!({"sensor": name, "name": "sampling_period_ms", "value": ms, "version": version});
        builder.event("configured", 30 + sensor, period(0, 500));
        builder.event("configured", 2_600 + sensor * 9, period(1, 400));
    }
    builder.operation(
        "configured",
        6_200,
        6_200,
        EventType::Fail,
        Value::Null,
        json!({"sensor": "n1", "name": "sampling_period_ms", "value": "soon"}),
    );
    builder.event("lead", 60, json!({"sensor": "n2", "epoch": 1}));
    builder.event("lead", 5_500, json!({"sensor": "n4", "epoch": 2}));
    for round in 1..=12 {
        let (begin, released) = times(round);
        let leader = if round < 6 { 2 } else { 4 };
        let sensors: &[u64] = match round {
            6 => &[1, 3, 4, 5],
            9 => &[1, 2, 3, 4],
            _ => &[1, 2, 3, 4, 5],
        };
        for sensor in sensors {
            builder.round(
                *sensor,
                round,
                begin + sensor * 4,
                begin + 420 + sensor * 37,
                released + sensor * 6,
            );
        }
        let error = if round == 7 { 0.4 } else { 0.0 };
        builder.release(leader, leader / 2, round, sensors, released, error);
    }
    failures(&mut builder);
    // The history ends during the next measurement.
    let next = json!({"sensor": "n1", "round": 13});
    builder.operation("measure", 12_335, 12_400, EventType::Info, next, Value::Null);
    builder.history()
}

/// The failures in [`five`].
fn failures(builder: &mut HistoryBuilder) {
    let second = json!({"sensor": "n2", "round": 6});
    builder.operation("measure", 4_108, 4_600, EventType::Info, second, Value::Null);
    builder.event("session", 5_420, json!({"sensor": "n2", "session": 9, "state": "opened"}));
    let fifth = json!({"sensor": "n5", "round": 9});
    let held = json!({"sensor": "n5", "round": 9, "value": value(5, 9)});
    builder.operation("measure", 7_420, 7_690, EventType::Ok, fifth.clone(), held);
    builder.operation("wait", 7_690, 9_260, EventType::Fail, fifth.clone(), fifth);
    builder.event("session", 9_250, json!({"sensor": "n5", "session": 5, "state": "expired"}));
    builder.event("session", 9_600, json!({"sensor": "n5", "session": 11, "state": "opened"}));
    let again = json!({"round": 3, "mean": 21.2, "epoch": 1, "sensor": "n2", "id": "r3", "first": false});
    builder.event("posted", 2_500, again);
    let lost = json!({"sensor": "n4", "epoch": 2, "round": 9, "mean": 21.0, "values": {}, "attempt": 1});
    builder.operation("post", 9_300, 9_600, EventType::Fail, lost.clone(), lost);
}

/// Many sensors and rounds; one sensor is late in a round in the middle.
pub fn many(sensors: u64, rounds: u64, period: u64) -> Vec<Event> {
    let mut builder = HistoryBuilder::new();
    let all: Vec<u64> = (1..=sensors).collect();
    builder.event("lead", 1, json!({"sensor": "n3", "epoch": 1}));
    for round in 1..=rounds {
        let late = if round == rounds / 2 { period / 2 } else { 0 };
        let begin = 10 + (round - 1) * period + if round > rounds / 2 { period / 2 } else { 0 };
        let released = begin + period * 9 / 10 + late;
        for sensor in &all {
            let spread = (sensor * 37 + round * 11) % (period / 3);
            let late = if *sensor == 7 { late } else { 0 };
            builder.round(
                *sensor,
                round,
                begin + sensor % 8,
                begin + period / 2 + spread + late,
                released + sensor % 10,
            );
        }
        builder.release(3, 1, round, &all, released, 0.0);
    }
    builder.fault(
        0,
        "partition",
        "partition n7 | the others",
        period * (rounds / 2),
        period * (rounds / 2) + period,
    );
    builder.history()
}
