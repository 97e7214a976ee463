//! Sensors that synchronize at a barrier. The sensors themselves are under test, and their node events are
//! recorded in the history. Concurrent clients occasionally change the configuration, and read both the
//! configuration and the pass counter. These operations must be linearizable.
//!
//! Most sampling periods are short, but some exceed the session timeout, so a sensor that sends no heartbeats
//! while sampling loses its session. Some values are malformed, and no sensor may apply them. If the user has set
//! `--sampling-period-ms`, that is the only valid period that the clients configure.

pub mod checkers;
mod headline;
mod load;
mod plan;
mod polling;
pub(crate) mod rounds;

use std::time::Duration;

use load::Load;
use ordalia_checker::Checker;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::nanos;
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode, Status};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse};
use polling::UntilCounterGrows;

use crate::shared::settings::{key_text, retried, with_general};

/// The operations per second, unless the test asks for a rate. Each round has several reads, and they do not slow it down.
const DEFAULT_RATE: f64 = 20.0;

/// How long the sensors run in the final phase before the counter is first read. With the reads and [`ARRIVAL`], this gives
/// `sessions-kept` the three session timeouts without a fault that it needs for a verdict.
const RECOVERY: Duration = Duration::from_millis(500);

/// How soon a configured value must be in force without faults. The next heartbeat to a member of the ensemble comes
/// much earlier.
const ARRIVAL: Duration = Duration::from_secs(4);

/// How soon a round must end without faults: the longest period, an expired session and an election.
const ROUND: Duration = Duration::from_secs(10);

/// The final phase, which has no metrics, shortens a period that the user has set above this. Its rounds would not fit into the phase.
const LONGEST_FINAL_PERIOD_MS: u64 = 10_000;

/// The minimum number of rounds for a verdict. It is low because frequent faults leave time for few rounds.
const MIN_ROUNDS: usize = 3;

/// The `sensors` workload.
#[derive(Clone, Copy, Debug)]
pub struct Sensors(pub WorkloadSettings);

impl Sensors {
    /// Returns [`ROUND`], or more if the user has chosen a longer period than the workload would.
    fn round_bound(&self) -> Duration {
        ROUND
            + Duration::from_millis(
                self.0.shape.sampling_period_ms.unwrap_or(0).saturating_sub(plan::LONGEST_MS),
            )
    }
}

impl Workload for Sensors {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn default_rate(&self) -> Option<f64> {
        Some(DEFAULT_RATE)
    }

    fn headline(&self, statuses: &[&Status]) -> Option<String> {
        headline::headline(statuses)
    }

    fn load(&self) -> Box<dyn Generator> {
        let rate = self.0.rate.unwrap_or(DEFAULT_RATE);
        // Without any pace, the settings would change faster than the sensors can follow.
        let settings = WorkloadSettings { rate: Some(rate), ..self.0 };
        settings.paced(Load::new(self.0.seed, rate, self.0.shape.sampling_period_ms))
    }

    /// The phase lasts only as long as the checkers need: about seven seconds if the sensors work. If the sensors stop, it
    /// continues until `progress` can report that.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let timeout_ns = nanos(self.round_bound() + Duration::from_secs(1));
        let period_ms = self.0.shape.sampling_period_ms.filter(|ms| *ms <= LONGEST_FINAL_PERIOD_MS);
        let parts: Vec<Box<dyn Generator>> = vec![
            // Sensors that lost their session in a late fault come back while the first rounds pass.
            Box::new(retried(plan::short_period(period_ms))),
            Box::new(generators::sleep(nanos(RECOVERY))),
            Box::new(UntilCounterGrows::new(MIN_ROUNDS, timeout_ns)),
            // `configuration` checks this value at each sensor that is still active after the value was due.
            Box::new(retried(plan::second_short_period(period_ms))),
            Box::new(generators::sleep(nanos(ARRIVAL))),
            Box::new(UntilCounterGrows::new(2, timeout_ns)),
        ];
        Box::new(generators::on_threads(|thread| thread == 0, generators::phases(parts)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let path = format!("/config/{}", key_text(op));
        Body::new(&match op.f {
            "configure" => {
                let value = op.value.clone();
                CoordinationRequest::Set { path, value, version: None, session: None, seq: None }
            }
            "configuration_read" => CoordinationRequest::Get { path, watch: None, session: None },
            _ => CoordinationRequest::Get { path: "/counter".to_owned(), watch: None, session: None },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        use CoordinationResponse::{Got, SetDone};
        match (op.f, reply.response()) {
            ("configure", Some(SetDone { stat })) => Completion::ok(stat.version.into()),
            ("configure", _) => Completion::without_response(op, reply),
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
        let stats = Stats { min_responses: 1, min_ok: 1, ..Stats::default() };
        with_general(
            vec![
                Box::new(checkers::BarrierSafety),
                Box::new(checkers::SingleLeaderChecker),
                Box::new(checkers::MeansChecker),
                Box::new(checkers::PassCountChecker::default()),
                Box::new(checkers::Configuration { bound: ARRIVAL }),
                Box::new(checkers::LinearizableCounter),
                Box::new(checkers::LinearizableConfiguration),
                Box::new(checkers::SessionExpiryChecker::default()),
                Box::new(checkers::Progress { bound: self.round_bound(), min_rounds: MIN_ROUNDS }),
            ],
            stats.expecting(["configure", "counter_read"]).exempting(["configuration_read"]),
        )
    }
}

#[cfg(test)]
mod tests;
