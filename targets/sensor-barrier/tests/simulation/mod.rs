//! Runs the simulator with scripted faults and setting changes, and a fixed latency on every link.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_checker::Checker;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::Event;
use ordalia_nemesis::Schedule;
use ordalia_node::{Body, Value};
use ordalia_sensor_barrier::SensorBarrier;
use ordalia_sim::{Environment, Latency, RecordingOptions, SimSettings, simulate};
use ordalia_store::plan::Concurrency;
use ordalia_vocabulary::coordination::CoordinationRequest;
use serde_json::json;

/// The parameters of one simulation.
#[derive(Clone, Debug)]
pub struct Simulation {
    pub nodes: u16,
    pub options: BTreeMap<String, String>,
    pub bugs: Vec<String>,
    /// The faults, in the format of `schedule.json`.
    pub faults: Vec<Value>,
    /// The setting changes to make, as (time in ms, name, value).
    pub setting_changes: Vec<(u64, String, Value)>,
    pub duration_ms: u64,
}

impl Simulation {
    pub fn new(nodes: u16) -> Self {
        Self {
            nodes,
            options: BTreeMap::new(),
            bugs: Vec::new(),
            faults: Vec::new(),
            setting_changes: Vec::new(),
            duration_ms: 1000,
        }
    }

    /// Runs the simulation and returns its history.
    pub fn run(&self) -> Vec<Event> {
        simulate::<SensorBarrier>(&self.settings(), self, RecordingOptions::default()).events
    }

    fn settings(&self) -> SimSettings {
        let schedule: Schedule =
            serde_json::from_value(json!({"version": 1, "nodes": self.nodes, "faults": self.faults}))
                .unwrap();
        let always = |us| Latency::micros(us, us);
        let mut settings = SimSettings {
            environment: Environment {
                link: always(500),
                client: always(500),
                sync: always(100),
                boot: always(5_000),
                drift_ppm: 0,
            },
            ..SimSettings::under(schedule)
        };
        settings.plan.target = "sensor-barrier".to_owned();
        settings.plan.options = self.options.clone();
        settings.plan.bugs = self.bugs.clone();
        settings.plan.concurrency = Some(Concurrency::Total(1));
        settings.plan.time_limit = Some(Duration::from_millis(self.duration_ms));
        settings.plan.client_timeout = Some(Duration::from_secs(1));
        settings
    }
}

impl Workload for Simulation {
    fn load(&self) -> Box<dyn Generator> {
        let mut parts: Vec<Box<dyn Generator>> = Vec::new();
        let mut now = 0;
        for (at, name, value) in &self.setting_changes {
            parts.push(Box::new(generators::sleep((at - now) * 1_000_000)));
            let op = Op { f: "configure", key: Some(json!(name)), value: value.clone() };
            parts.push(Box::new(generators::once(op)));
            now = *at;
        }
        parts.push(Box::new(generators::sleep((self.duration_ms - now) * 1_000_000)));
        Box::new(generators::phases(parts))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::sleep(1))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let path = format!("/config/{}", op.key.as_ref().unwrap().as_str().unwrap());
        Body::new(&CoordinationRequest::SimpleSet { path, value: op.value.clone() })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply {
            Reply::Response(_) => Completion::ok(op.value.clone()),
            reply => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}
