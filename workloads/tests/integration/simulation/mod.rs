//! A simulation of sensors that follow the protocol: leaders, rounds, crashes, lost sessions, a sink that fails, and
//! configuration changes. Times are in milliseconds, and only the simulation uses them.

use std::time::Duration;

use ordalia_history::{Event, EventType, FaultPhase, OpError, Process, fault_event_value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Map, Value, json};

/// The session timeout.
pub const TIMEOUT: Duration = Duration::from_millis(500);

/// The time limit for new rounds and for configured values.
pub const BOUND: Duration = Duration::from_millis(2_500);

/// The completion of an operation.
type End = (EventType, Value, Option<&'static str>);

struct Sensor {
    name: String,
    up: bool,
    /// When it can start the next round.
    ready: u64,
}

pub struct Simulation {
    rng: ChaCha8Rng,
    events: Vec<Event>,
    sensors: Vec<Sensor>,
    processes: u64,
    faults: u64,
    sessions: u64,
    leader: usize,
    epoch: u64,
    total: u64,
    version: u64,
    period: Value,
}

/// The number of a client process; 0 for all others.
pub fn number(event: &Event) -> u64 {
    if let Process::Client(number) = event.process { number } else { 0 }
}

/// The part of a history from a time on. Operations that were open then are kept and start at time 0.
pub fn cut(events: &[Event], from: u64) -> Vec<Event> {
    let last =
        |process: Process| events.iter().rfind(|event| event.process == process).map(|event| event.time);
    let keep = |event: &&Event| {
        event.process == Process::Nemesis || event.time >= from || last(event.process) >= Some(from)
    };
    let mut kept: Vec<Event> = events.iter().filter(keep).cloned().collect();
    for (index, event) in (0..).zip(&mut kept) {
        event.index = index;
        event.time = event.time.saturating_sub(from);
    }
    kept
}

/// The measurements of a round.
#[derive(Default)]
struct Attendance {
    /// The measurements stored in the ensemble, by sensor.
    values: Map<String, Value>,
    /// The sensors that wait at the barrier, since when, and whether their session ends while they wait.
    waiting: Vec<(usize, u64, bool)>,
    /// The sensors that must start again.
    again: Vec<usize>,
}

impl Simulation {
    /// The history of some rounds. With `chaos`, all but the last four have faults.
    pub fn run(seed: u64, rounds: u64, chaos: bool) -> Vec<Event> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let count = rng.random_range(3..6);
        let sensors = (1..=count).map(|at| Sensor { name: format!("n{at}"), up: false, ready: 0 }).collect();
        let mut simulation = Self {
            rng,
            events: Vec::new(),
            sensors,
            processes: 0,
            faults: 0,
            sessions: 0,
            leader: 0,
            epoch: 1,
            total: 0,
            version: 0,
            period: json!(100),
        };
        for at in 0..simulation.sensors.len() {
            simulation.boot(at, 1);
        }
        simulation.note(5, "lead", json!({"sensor": "n1", "epoch": 1}));
        let mut now = 10;
        for round in 1..=rounds {
            now = simulation.round(round, now, chaos && round + 4 <= rounds);
        }
        simulation.finish(now)
    }

    fn finish(mut self, now: u64) -> Vec<Event> {
        self.operation(
            "counter_read",
            (now + 100, json!(null)),
            Some((now + 105, (EventType::Ok, json!(self.total), None))),
        );
        self.events.sort_by_key(|event| event.time);
        for (index, event) in (0..).zip(&mut self.events) {
            event.index = index;
        }
        self.events
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.rng.random_range(0..100) < percent
    }

    /// A random time after `time`.
    fn after(&mut self, time: u64, most: u64) -> u64 {
        time + self.rng.random_range(1..=most)
    }

    fn event(&mut self, time: u64, process: Process, f: &str, (kind, value, error): End) {
        self.events.push(Event {
            index: 0,
            time: time * 1_000_000,
            process,
            kind,
            f: f.into(),
            key: (f == "configure").then(|| json!("sampling_period_ms")),
            value,
            error: error.map(OpError::new),
            node: None,
            intended: None,
        });
    }

    /// An operation of a new process. Without an end it stays open.
    fn operation(&mut self, f: &str, (time, value): (u64, Value), end: Option<(u64, End)>) {
        self.processes += 1;
        let process = Process::Client(self.processes);
        self.event(time, process, f, (EventType::Invoke, value, None));
        if let Some((time, end)) = end {
            self.event(time, process, f, end);
        }
    }

    fn note(&mut self, time: u64, f: &str, value: Value) {
        self.operation(f, (time, json!(null)), Some((time, (EventType::Ok, value, None))));
    }

    fn fault(&mut self, kind: &str, from: u64, until: u64) {
        self.faults += 1;
        for (time, phase) in [(from, FaultPhase::Start), (until, FaultPhase::Healed)] {
            let value = fault_event_value(self.faults, phase, kind);
            self.event(time, Process::Nemesis, kind, (EventType::Info, value, None));
        }
    }

    /// A process starts, or a session is opened.
    fn boot(&mut self, at: usize, time: u64) {
        self.sessions += 1;
        let name = self.sensors[at].name.clone();
        let session = self.sessions;
        self.note(time, "session", json!({"sensor": name, "session": session, "state": "opened"}));
        self.configured(at, time + 1);
        (self.sensors[at].up, self.sensors[at].ready) = (true, time + 2);
    }

    fn configured(&mut self, at: usize, time: u64) {
        let value = json!({"sensor": self.sensors[at].name, "name": "sampling_period_ms", "value": self.period, "version": self.version});
        self.note(time, "configured", value);
    }

    /// A client configures a value, and all running sensors learn of it.
    fn configure(&mut self, time: u64, chaos: bool) {
        let malformed = chaos && self.chance(30);
        let lost = chaos && self.chance(30);
        let value = if malformed { json!("soon") } else { json!(100 + time) };
        let end = if lost {
            (EventType::Info, json!(null), Some("timeout"))
        } else {
            (EventType::Ok, json!(self.version + 1), None)
        };
        self.operation("configure", (time, value.clone()), Some((time + 5, end)));
        if lost && self.chance(50) {
            return;
        }
        self.version += 1;
        if !malformed {
            self.period = value.clone();
        }
        for at in 0..self.sensors.len() {
            let learned = self.after(time.max(self.sensors[at].ready), 60);
            let event = json!({"sensor": self.sensors[at].name, "name": "sampling_period_ms", "value": value, "version": self.version});
            if malformed {
                self.operation(
                    "configured",
                    (learned, json!(null)),
                    Some((learned, (EventType::Fail, event, Some("malformed")))),
                );
            } else if self.sensors[at].up {
                self.note(learned, "configured", event);
            }
        }
    }

    /// Simulates a round; returns when the next one may begin.
    fn round(&mut self, round: u64, now: u64, chaos: bool) -> u64 {
        if round % 3 == 2 {
            self.configure(now, chaos);
        }
        let expected: Vec<usize> = (0..self.sensors.len())
            .filter(|at| self.sensors[*at].up && self.sensors[*at].ready <= now + 400)
            .collect();
        let mut attendance = Attendance::default();
        let mut ripe = now;
        for at in expected.clone() {
            ripe = ripe.max(self.measure(round, now, at, chaos, &mut attendance));
        }
        let Attendance { values, waiting, mut again } = attendance;
        if values.is_empty() {
            // All sensors failed, including the leader. The round is released only when they are back.
            for at in &again {
                self.sensors[*at].up = false;
            }
        }
        let names: Vec<String> = expected.iter().map(|at| self.sensors[*at].name.clone()).collect();
        let released = self.lead(round, ripe + 5, chaos, (&names, &values));
        let end = self.pass(round, released, &waiting, chaos, &mut again);
        for at in again {
            let time = self.after(end, 50);
            self.fault("pause", now, time);
            if self.chance(50) {
                let name = self.sensors[at].name.clone();
                self.note(time, "session", json!({"sensor": name, "session": 0, "state": "expired"}));
            }
            self.boot(at, time + 1);
        }
        end
    }

    /// A sensor measures, and may fail. Returns until when the leader must wait for it.
    fn measure(
        &mut self,
        round: u64,
        now: u64,
        at: usize,
        chaos: bool,
        Attendance { values, waiting, again }: &mut Attendance,
    ) -> u64 {
        let name = self.sensors[at].name.clone();
        let begin = self.after(now.max(self.sensors[at].ready), 200);
        let done = self.after(begin, 100);
        let value = json!(f64::from(self.rng.random_range(150..300)) / 10.0);
        let input = json!({"sensor": name, "round": round});
        let result = json!({"sensor": name, "round": round, "value": value});
        // The leader must keep its value, because a round without values is not released.
        let lost = chaos && at != self.leader && self.chance(25);
        let open = lost && self.chance(30);
        let end = if open {
            (EventType::Info, input.clone(), Some("crashed"))
        } else {
            (EventType::Ok, result, None)
        };
        self.operation("measure", (begin, input.clone()), Some((done, end)));
        if lost && self.chance(50) {
            // Its session ends before the leader collects the values, perhaps after it restarted and measured again.
            again.push(at);
            if !open && self.chance(50) {
                waiting.push((at, done + 1, true));
            }
            return done + 500;
        }
        values.insert(name, value);
        if lost {
            again.push(at);
        } else {
            waiting.push((at, done + 1, false));
        }
        done
    }

    /// The leader posts the mean and releases the round. Returns the time of the release.
    fn lead(
        &mut self,
        round: u64,
        now: u64,
        chaos: bool,
        (expected, values): (&[String], &Map<String, Value>),
    ) -> u64 {
        let mean = values.values().filter_map(Value::as_f64).sum::<f64>() / values.len() as f64;
        let id = format!("r{round}");
        let mut time = now;
        let mut recorded = false;
        let mut attempt = 0;
        let changes = if chaos && self.chance(25) { 2 } else { 1 };
        for turn in 0..changes {
            let sensor = self.sensors[self.leader].name.clone();
            let epoch = self.epoch;
            for _ in 0..2 {
                attempt += 1;
                let post = json!({"sensor": sensor, "epoch": epoch, "round": round, "mean": mean, "values": values, "attempt": attempt});
                let fails = chaos && self.chance(20);
                let arrives = !fails || self.chance(50);
                if arrives {
                    let event = json!({"round": round, "mean": mean, "epoch": epoch, "sensor": sensor, "id": id, "first": !recorded});
                    self.note(time + 2, "posted", event);
                    recorded = true;
                }
                let kind = if !fails {
                    EventType::Ok
                } else if arrives {
                    EventType::Info
                } else {
                    EventType::Fail
                };
                self.operation(
                    "post",
                    (time, post.clone()),
                    Some((time + 4, (kind, post, fails.then_some("http")))),
                );
                time += 5;
                if !fails {
                    break;
                }
            }
            let release = json!({"sensor": sensor, "epoch": epoch, "round": round, "expected": expected, "values": values});
            if turn + 1 == changes {
                let unknown = chaos && self.chance(20);
                let kind = if unknown { EventType::Info } else { EventType::Ok };
                let end = self.after(time, 40);
                self.operation(
                    "release",
                    (time, release.clone()),
                    Some((end, (kind, release, unknown.then_some("timeout")))),
                );
                return time;
            }
            // The leader is paused while its release is in flight, and the next sensor becomes the leader.
            if self.chance(50) {
                let end = if self.chance(50) {
                    Some((time + 900, (EventType::Fail, release.clone(), Some("fenced"))))
                } else {
                    None
                };
                self.operation("release", (time, release), end);
            }
            self.fault("pause", time, time + 800);
            time += 600;
            self.leader = (self.leader + 1) % self.sensors.len();
            self.epoch += 1;
            let next = self.sensors[self.leader].name.clone();
            self.note(time, "lead", json!({"sensor": next, "epoch": self.epoch}));
            time += 10;
        }
        time
    }

    /// The waiting sensors pass and count their pass. Returns when all have finished.
    fn pass(
        &mut self,
        round: u64,
        released: u64,
        waiting: &[(usize, u64, bool)],
        chaos: bool,
        again: &mut Vec<usize>,
    ) -> u64 {
        let mut counts = Vec::new();
        let mut end = released;
        for (at, begin, fails) in waiting {
            let input = json!({"sensor": self.sensors[*at].name, "round": round});
            let passed = self.after(released.max(*begin), 30);
            let crashes = chaos && !fails && *at != self.leader && self.chance(6);
            let kind = match (fails, crashes) {
                (true, _) => EventType::Fail,
                (_, true) => EventType::Info,
                _ => EventType::Ok,
            };
            self.operation("wait", (*begin, input.clone()), Some((passed, (kind, input, None))));
            end = end.max(passed);
            if crashes {
                again.push(*at);
            } else if !fails {
                let begun = self.after(passed, 10);
                counts.push((self.after(begun, 10), begun, *at));
            }
        }
        counts.sort_unstable();
        for (effect, begun, at) in counts {
            let input = json!({"sensor": self.sensors[at].name, "round": round});
            let crashes = chaos && at != self.leader && self.chance(8);
            let done = self.after(effect, 10);
            if crashes {
                self.total += u64::from(self.chance(50));
                self.operation(
                    "increment",
                    (begun, input.clone()),
                    Some((done, (EventType::Info, input, Some("crashed")))),
                );
                again.push(at);
            } else {
                self.total += 1;
                let result = json!({"sensor": self.sensors[at].name, "round": round, "total": self.total});
                self.operation("increment", (begun, input), Some((done, (EventType::Ok, result, None))));
            }
            self.sensors[at].ready = done + 1;
            end = end.max(done);
        }
        end
    }
}
