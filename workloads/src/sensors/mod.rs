//! Sensors at a barrier. The clients only change the configuration from time to time, and read the counter at the end.
//! The sensors themselves are under test, and their node events are in the history.
//!
//! Most sampling periods are short. Some are longer than the session timeout, so that a sensor that sends no heartbeats
//! while it samples loses its session. Some values are malformed, and no sensor may use them.

pub mod checkers;
mod plan;
pub(crate) mod rounds;

use std::time::Duration;

use ordalia_checker::{Checker, Stats};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::Value;
use ordalia_node::{Body, ErrorCode};
use ordalia_vocabulary::coordination::{CoordinationAnswer, CoordinationRequest};
use plan::Plan;

use crate::shared::settings::{key_text, retried, with_general};

/// The minimum mean time between operations, whatever the rate: the sensors need time to apply the configuration.
const LEAST_GAP_NS: u64 = 1_000_000_000;

/// How long the sensors run with a short period before the counter is read.
const CALM_NS: u64 = 11_000_000_000;

/// How soon a configured value must be in force without faults. The next heartbeat to a member of the ensemble comes
/// much earlier. It is shorter than `CALM_NS`, so that some value is checked even if faults are frequent.
const ARRIVAL: Duration = Duration::from_secs(4);

/// How soon a round must end without faults: the longest period, an expired session and an election. It is shorter than
/// `CALM_NS` too.
const ROUND: Duration = Duration::from_secs(10);

/// The minimum number of rounds for a verdict. It is low because frequent faults leave time for few rounds.
const LEAST_ROUNDS: usize = 3;

/// How often the counter is read at the end.
const READS: usize = 3;

/// Separates the random numbers of the pace from those of the operations.
const PACE_SEED: u64 = 0x7061_6365;

/// The generators and checkers of the workload `sensors`.
#[derive(Clone, Copy, Debug)]
pub struct Sensors(pub WorkloadSettings);

impl Sensors {
    fn gap_ns(&self) -> u64 {
        let wanted = self.0.rate.filter(|rate| *rate > 0.0).map_or(0, |rate| (1e9 / rate) as u64);
        wanted.max(LEAST_GAP_NS)
    }
}

impl Workload for Sensors {
    /// Only one thread configures, so it knows the address for all later operations.
    fn load(&self) -> Box<dyn Generator> {
        if self.0.is_idle() {
            return Box::new(generators::idle());
        }
        let seed = self.0.seed;
        let client = generators::per_client(move |_| Plan::new(seed));
        let client = generators::on_threads(|thread| thread == 0, client);
        Box::new(generators::stagger(self.gap_ns(), seed ^ PACE_SEED, client))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let read = || Op { f: "counter_read", key: None, value: Value::Null };
        let reads = (0..READS).map(move |_| retried(read()));
        let pause = || Box::new(generators::sleep(CALM_NS / 2));
        // Sensors that lost their session in a late fault are back before the second value. So in every run some value
        // is checked at all sensors.
        let mut parts: Vec<Box<dyn Generator>> = vec![
            Box::new(retried(plan::short_period())),
            pause(),
            Box::new(retried(plan::second_short_period())),
            pause(),
        ];
        parts.extend(reads.map(|one| Box::new(one) as Box<dyn Generator>));
        Box::new(generators::on_threads(|thread| thread == 0, generators::phases(parts)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let path = format!("/config/{}", key_text(op));
        Body::of(&match op.f {
            "configure" => {
                let value = op.value.clone();
                CoordinationRequest::Set { path, value, version: None, session: None, seq: None }
            }
            "configuration_read" => CoordinationRequest::Get { path, watch: None, session: None },
            _ => CoordinationRequest::Get { path: "/counter".to_owned(), watch: None, session: None },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        use CoordinationAnswer::{Got, SetDone};
        match (op.f, reply.answer()) {
            ("configure", Some(SetDone { stat })) => Completion::ok(stat.version.into()),
            ("configure", _) => Completion::unanswered(op, reply),
            ("configuration_read", Some(Got { value, stat })) => {
                Completion::ok(vec![value, stat.version.into()].into())
            }
            ("counter_read", Some(Got { value, .. })) => Completion::ok(value),
            // A counter without increments does not exist yet.
            ("counter_read", _) if reply.refusal() == Some(ErrorCode::KeyDoesNotExist) => {
                Completion::ok(0.into())
            }
            _ => Completion::unread(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats { min_answered: 1, min_ok: 1, ..Stats::default() };
        with_general(
            vec![
                Box::new(checkers::BarrierSafety),
                Box::new(checkers::OneLeader),
                Box::new(checkers::Means),
                Box::new(checkers::PassesCounted::default()),
                Box::new(checkers::Configuration { bound: ARRIVAL }),
                Box::new(checkers::SessionsKept::default()),
                Box::new(checkers::Progress { bound: ROUND, min_rounds: LEAST_ROUNDS }),
            ],
            stats.expecting(["configure", "counter_read"]).sparing(["configuration_read"]),
        )
    }
}

#[cfg(test)]
mod tests;
