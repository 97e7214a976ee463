//! A sensor's role in each round: measure, write the result, wait at the barrier, and increment the counter.

use std::time::Duration;

use ordalia_coordination::client::{CallId, Session, SessionEvent};
use ordalia_coordination::recipes::{Barrier, BarrierOutcome, OpenCondition, View, WatchedNode};
use ordalia_node::{Env, ErrorCode, ErrorReply, NodeEventKind, Time, Value};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WatchMode};
use rand::RngExt;
use serde_json::json;

use super::increment::{Increment, IncrementOutcome};
use super::{Cx, ROUND, Timer};
use crate::bugs::Bug;
use crate::paths;

/// A sensor's progress through the current round.
#[derive(Debug)]
enum Step {
    /// Waiting for a round to take part in.
    Idle,
    /// Checking whether the round expects this sensor.
    Reading(u64, CallId),
    Measuring {
        round: u64,
        since: Time,
    },
    Writing {
        round: u64,
        tenths: i64,
        call: CallId,
    },
    Waiting {
        round: u64,
        barrier: Barrier,
        since: Time,
    },
    Counting(Increment),
}

/// The state machine that takes a sensor through the rounds.
#[derive(Debug)]
pub(crate) struct Participant {
    /// A watch on `/current`.
    current: WatchedNode,
    /// The current round number, as last read in this session.
    round: Option<u64>,
    /// The latest round that the sensor was unable to join.
    missed: Option<u64>,
    /// The last round whose barrier the sensor has passed.
    passed: Option<u64>,
    /// How long the sensor waited at the last barrier that it passed.
    pub last_wait: Option<Duration>,
    /// A round whose barrier the sensor has passed, but for which it may not have incremented the counter yet.
    uncounted: Option<u64>,
    /// The round to enter next without checking `/current`. Only the `stale-round` bug sets it.
    assumed: Option<u64>,
    step: Step,
    /// The simulated sensor reading, in tenths.
    level: i64,
}

impl Participant {
    pub fn new(session: &mut Session, env: &mut Env) -> Self {
        Self {
            current: watch_current(session),
            round: None,
            missed: None,
            passed: None,
            last_wait: None,
            uncounted: None,
            assumed: None,
            step: Step::Idle,
            level: 200 + env.rng().random_range(-30..=30),
        }
    }

    /// Returns the round that the sensor is taking part in, or the last known round.
    pub fn round(&self) -> Option<u64> {
        match &self.step {
            Step::Measuring { round, .. } | Step::Writing { round, .. } | Step::Waiting { round, .. } => {
                Some(*round)
            }
            Step::Counting(increment) => Some(increment.round()),
            Step::Idle | Step::Reading(..) => self.round,
        }
    }

    /// Returns the current step's name, for the status.
    pub fn state(&self) -> &'static str {
        match self.step {
            Step::Idle | Step::Reading(..) => "idle",
            Step::Measuring { .. } => "measuring",
            Step::Writing { .. } => "writing",
            Step::Waiting { .. } => "waiting",
            Step::Counting(_) => "counting",
        }
    }

    pub fn is_measuring(&self) -> bool {
        matches!(self.step, Step::Measuring { .. })
    }

    /// Processes a session event.
    pub fn on(&mut self, event: &SessionEvent, is_member: bool, cx: &mut Cx<'_>) {
        // Track the current round number. Errors are ignored, because `/current` does not exist until the first
        // round is opened.
        if let Some(Ok(CoordinationResponse::Got { value, .. })) = self.current.on(event, cx.session) {
            self.round = value.as_u64().or(self.round);
        }
        if event.is_end() {
            return self.interrupt(cx);
        }

        // Pass the event to the step that is waiting for it.
        match &mut self.step {
            Step::Idle | Step::Measuring { .. } => {}
            Step::Reading(round, call) => {
                if let Some(result) = event.response_to(Some(*call)) {
                    let round = *round;
                    self.on_read(round, result, cx);
                }
            }
            Step::Writing { call, .. } => {
                if let Some(result) = event.response_to(Some(*call)) {
                    self.on_written(result, cx);
                }
            }
            Step::Waiting { round, barrier, .. } => {
                let outcome = barrier.on(event, cx.session);
                // The next round is opened atomically with this round's release, so a higher round number also
                // means that the barrier is open.
                let is_over = self.round.is_some_and(|current| current > *round);
                match outcome {
                    Some(BarrierOutcome::Open(_)) => self.pass(cx),
                    _ if is_over => self.pass(cx),
                    Some(BarrierOutcome::Failed(error)) => self.on_wait_failed(&error, cx),
                    None => {}
                }
            }
            Step::Counting(increment) => {
                let outcome = increment.on(event, cx);
                self.on_increment(outcome);
            }
        }

        if is_member {
            self.proceed(cx);
        }
    }

    /// Starts the next step if the sensor is idle.
    fn proceed(&mut self, cx: &mut Cx<'_>) {
        if !matches!(self.step, Step::Idle) || !cx.session.is_live() {
            return;
        }

        // Finish incrementing the counter for the previous round before checking whether a new round expects this
        // sensor.
        if let Some(round) = self.uncounted {
            self.step = Step::Counting(Increment::begin(round, cx));
        } else if let Some(round) = self.assumed.take() {
            self.measure(round, cx);
        } else if let Some(round) = self.round
            && Some(round) != self.missed
            && self.passed.is_none_or(|passed| round > passed)
        {
            let path = paths::round(round);
            let call = cx.session.ask(CoordinationRequest::Get { path, watch: None, session: None });
            self.step = Step::Reading(round, call);
        }
    }

    fn on_read(&mut self, round: u64, result: &Result<CoordinationResponse, ErrorReply>, cx: &mut Cx<'_>) {
        self.step = Step::Idle;
        match result {
            Ok(CoordinationResponse::Got { value, .. }) if is_expected(value, cx.name) => {
                self.measure(round, cx);
            }
            // The sensor joined too late for this round, or the round has been deleted.
            Ok(_) => self.missed = Some(round),
            Err(error) if error.code == ErrorCode::KeyDoesNotExist => self.missed = Some(round),
            Err(_) => {}
        }
    }

    fn measure(&mut self, round: u64, cx: &mut Cx<'_>) {
        cx.record(ROUND, NodeEventKind::Invoke, "measure", json!({"sensor": cx.name, "round": round}));
        let since = cx.env.now();
        cx.set_timer(Timer::Measured, Duration::from_millis(cx.config.period_ms()));
        self.step = Step::Measuring { round, since };
    }

    /// Applies a new sampling period, including to the measurement in progress.
    pub fn on_period(&mut self, cx: &mut Cx<'_>) {
        if let Step::Measuring { since, .. } = self.step {
            let period = Duration::from_millis(cx.config.period_ms());
            cx.set_timer(Timer::Measured, period.saturating_sub(cx.env.now().since(since)));
        }
    }

    /// Handles the end of the sampling period.
    pub fn on_measured(&mut self, cx: &mut Cx<'_>) {
        let Step::Measuring { round, .. } = self.step else { return };
        // A random walk that slowly reverts to 20.0.
        self.level += cx.env.rng().random_range(-8..=8) - (self.level - 200) / 16;
        let tenths = self.level;

        // The znode is ephemeral, so the measurement disappears if the sensor's session ends.
        let path = paths::measurement(round, cx.name);
        let value = reading(tenths);
        let mode = CreateMode::Ephemeral;
        let call =
            cx.session.ask(CoordinationRequest::Create { path, value, mode, session: None, seq: None });
        self.step = Step::Writing { round, tenths, call };
    }

    fn on_written(&mut self, result: &Result<CoordinationResponse, ErrorReply>, cx: &mut Cx<'_>) {
        let Step::Writing { round, tenths, .. } = self.step else { return };
        let value = json!({"sensor": cx.name, "round": round, "value": reading(tenths)});
        self.step = Step::Idle;
        match result {
            Ok(_) => {
                cx.record(ROUND, NodeEventKind::Ok, "measure", value);
                self.wait(round, cx);
            }
            Err(error) => {
                cx.record_error(ROUND, failure_kind(error), "measure", value, error.code.name(), &error.text);
                if error.code == ErrorCode::KeyDoesNotExist {
                    self.missed = Some(round);
                }
            }
        }
    }

    fn wait(&mut self, round: u64, cx: &mut Cx<'_>) {
        cx.record(ROUND, NodeEventKind::Invoke, "wait", json!({"sensor": cx.name, "round": round}));
        let barrier = Barrier::wait(paths::released(round), OpenCondition::WhenPresent, cx.session);
        self.step = Step::Waiting { round, barrier, since: cx.env.now() };
        if cx.has(Bug::BarrierTimeout) {
            cx.set_timer(Timer::BarrierTimeout, cx.settings.session_timeout);
        }
    }

    /// Implements the `barrier-timeout` bug, which passes the barrier after a timeout.
    pub fn on_barrier_timeout(&mut self, cx: &mut Cx<'_>) {
        if matches!(self.step, Step::Waiting { .. }) {
            self.pass(cx);
        }
    }

    fn pass(&mut self, cx: &mut Cx<'_>) {
        let Step::Waiting { round, since, .. } = self.step else { return };
        self.last_wait = Some(cx.env.now().since(since));
        cx.record(ROUND, NodeEventKind::Ok, "wait", json!({"sensor": cx.name, "round": round}));
        if cx.has(Bug::BarrierTimeout) {
            cx.out.cancel_timer(Timer::BarrierTimeout);
        }
        self.passed = Some(round);
        self.uncounted = Some(round);
        self.step = Step::Counting(Increment::begin(round, cx));
    }

    fn on_wait_failed(&mut self, error: &ErrorReply, cx: &mut Cx<'_>) {
        let Step::Waiting { round, .. } = self.step else { return };
        match error.code {
            ErrorCode::SessionExpired => self.interrupt(cx),
            // No other error is expected here, so wait at the barrier again.
            _ => {
                let barrier = Barrier::wait(paths::released(round), OpenCondition::WhenPresent, cx.session);
                self.step = Step::Waiting { round, barrier, since: cx.env.now() };
            }
        }
    }

    /// Tries to increment the counter again.
    pub fn on_count(&mut self, cx: &mut Cx<'_>) {
        if let Step::Counting(increment) = &mut self.step {
            increment.retry(cx);
        }
    }

    fn on_increment(&mut self, outcome: Option<IncrementOutcome>) {
        match outcome {
            None => {}
            Some(IncrementOutcome::Settled) => {
                self.uncounted = None;
                self.step = Step::Idle;
            }
            Some(IncrementOutcome::Unknown) => self.step = Step::Idle,
        }
    }

    /// Aborts the current step because the session has ended. Pending requests have already failed.
    fn interrupt(&mut self, cx: &mut Cx<'_>) {
        let code = "session-expired";
        let text = "the session ended meanwhile";
        match std::mem::replace(&mut self.step, Step::Idle) {
            Step::Idle | Step::Reading(..) | Step::Writing { .. } => {}
            Step::Measuring { round, .. } => {
                let value = json!({"sensor": cx.name, "round": round});
                cx.record_error(ROUND, NodeEventKind::Fail, "measure", value, code, text);
                cx.out.cancel_timer(Timer::Measured);
            }
            Step::Waiting { round, .. } => {
                let value = json!({"sensor": cx.name, "round": round});
                cx.record_error(ROUND, NodeEventKind::Fail, "wait", value, code, text);
                if cx.has(Bug::StaleRound) {
                    self.assumed = Some(round + 1);
                }
            }
            Step::Counting(increment) => increment.abandon(cx),
        }
    }

    /// Resets the per-session state after a new session has started.
    pub fn renew(&mut self, cx: &mut Cx<'_>) {
        self.interrupt(cx);
        self.current = watch_current(cx.session);
        self.round = None;
        self.missed = None;
    }
}

fn watch_current(session: &mut Session) -> WatchedNode {
    WatchedNode::new(paths::CURRENT, View::Data, WatchMode::Once, session)
}

/// Converts a measurement from tenths to the value stored in its znode.
fn reading(tenths: i64) -> Value {
    json!(tenths as f64 / 10.0)
}

fn is_expected(round: &Value, name: &str) -> bool {
    let expected = round.get("expected").and_then(Value::as_array);
    expected.is_some_and(|expected| expected.iter().any(|sensor| sensor.as_str() == Some(name)))
}

/// Classifies a failed operation as `Fail` if the error is definite, or `Info` if it is indeterminate.
pub(crate) fn failure_kind(error: &ErrorReply) -> NodeEventKind {
    if error.code.is_definite() { NodeEventKind::Fail } else { NodeEventKind::Info }
}
