//! Runs the workload of a test for a moment, so that each kind of its operations is sent.
//!
//! Only the generator knows these kinds, and some follow only from a result, such as the release of a lock. So this is a short
//! load with the clients of a test, followed by the final operations. Nothing is recorded or judged.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use ordalia::run::RealTest;
use ordalia::{Catalog, Error};
use ordalia_generator::{
    ClientRouting, Generator, Interpreter, InterpreterAction, Invocation, Op, Reply, Thread, Workload,
    WorkloadSettings, generators,
};
use ordalia_history::verdict::{Checker, only_reads, operation_kind};
use ordalia_history::{EventType, nanos};
use ordalia_node::{Body, NodeId};
use ordalia_runner::target::{Client, ClientKind, Target, TargetError};
use ordalia_store::record::Programs;
use tokio::time::sleep;

/// The rate of the load, in operations per second. With the rate of the test, it could take minutes to see a rare kind.
const RATE: f64 = 500.0;
/// The load has at least so many operations, unless the system is too slow for that.
const MIN_OPERATIONS: u64 = 500;
/// The longest time between two looks at the clock and at the workload's program.
const LONGEST_WAIT: Duration = Duration::from_millis(100);

/// The workload of a test, ready to be tried.
pub(super) struct Operations {
    /// The name of the workload.
    pub name: String,
    workload: Box<dyn Workload>,
    threads: usize,
    /// The operations that the target file calls rare. The load waits for them.
    pub rare: BTreeSet<String>,
}

/// An operation with its reply.
pub(super) struct Attempt {
    pub node: NodeId,
    pub op: Op,
    pub request: Body,
    pub reply: Reply,
    pub took: Duration,
}

/// What the operations of one kind have shown.
pub(super) struct OperationKindResult {
    /// The operation with the best outcome. If several received a response, this is the fastest.
    pub best: Attempt,
    pub outcome: ServiceLevel,
    /// Whether a test requires a response to this operation type in order to pass.
    pub is_required: bool,
}

/// How far the system has served an operation, from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ServiceLevel {
    Unanswered,
    /// It was refused because of the data, as a cas may be.
    Refused,
    Succeeded,
}

/// What was sent, and what came back.
#[derive(Default)]
pub(super) struct ExchangeLog {
    /// The kinds of operation, by their names.
    pub kinds: BTreeMap<&'static str, OperationKindResult>,
    /// The types of all requests.
    pub requests: BTreeSet<String>,
}

impl Operations {
    /// Creates the workload of a test, and starts its programs.
    ///
    /// # Errors
    /// Fails as wrong usage if the workload, the model or a checker is a program that does not start.
    pub fn prepare(catalog: &Catalog, test: &RealTest) -> Result<Self, Error> {
        let name = test.settings().plan.workload.clone().unwrap_or_default();
        let settings = WorkloadSettings { rate: Some(RATE), ..test.settings().workload() };
        let programs = test.target().info().programs;
        let workload = catalog.find_workload(&name)?.with_programs(&programs, &settings);
        workload.prepare().map_err(Error::usage_from)?;
        let rare = if name == Programs::WORKLOAD { programs.rare } else { BTreeSet::new() };
        Ok(Self { name, workload, threads: settings.threads, rare })
    }

    /// Sends operations to these nodes, of which there must be one at least. Each request has the time `timeout`. A phase ends
    /// early if nothing new has happened for the time `patience`.
    ///
    /// # Errors
    /// Fails if the workload's program or the client does not keep to its protocol. The text is for the user.
    pub async fn send(
        &self,
        target: &dyn Target,
        addresses: BTreeMap<NodeId, SocketAddr>,
        timeout: Duration,
        patience: Duration,
    ) -> Result<ExchangeLog, TargetError> {
        let workload = self.workload.as_ref();
        let is_program =
            |node: &NodeId| matches!(target.inspector().client_kind(*node), ClientKind::Program { .. });
        let mut load = Load {
            operations: self,
            target,
            checkers: workload.checkers(),
            interpreter: Interpreter::new(self.threads),
            routing: ClientRouting::new(addresses.keys().copied().collect(), self.threads),
            has_programs: addresses.keys().any(is_program),
            addresses,
            idle_clients: BTreeMap::new(),
            timeout,
            patience,
            begun: Instant::now(),
            progressed: Instant::now(),
            invoked: 0,
            tried: ExchangeLog::default(),
        };
        load.run_phase(workload.load(), Load::has_seen_enough).await?;

        // If nothing works, the final operations would only fail for the same reason.
        if load.tried.kinds.values().any(OperationKindResult::is_answered) {
            while !workload.poll_final_phase() {
                sleep(LONGEST_WAIT).await;
            }
            let final_phase = generators::final_phase(workload, load.invoked, nanos(patience));
            let final_reads = generators::ops(workload.final_reads(load.invoked));
            load.run_phase(Box::new(final_phase), |_| false).await?;
            load.run_phase(Box::new(final_reads), |_| false).await?;
        }
        Ok(load.tried)
    }
}

impl OperationKindResult {
    pub fn is_answered(&self) -> bool {
        self.outcome != ServiceLevel::Unanswered
    }
}

impl ExchangeLog {
    /// An operation that has succeeded. One with arguments is preferred, because that is the most likely to be an update.
    pub fn likely_update(&self) -> Option<&Attempt> {
        let succeeded = self.kinds.values().filter(|kind| kind.outcome == ServiceLevel::Succeeded);
        let likelihood = |op: &Op| (!only_reads(op.f, &op.value), !op.value.is_null());
        succeeded.map(|kind| &kind.best).max_by_key(|attempt| likelihood(&attempt.op))
    }

    /// Whether an operation with this name was sent.
    pub fn has(&self, f: &str) -> bool {
        self.kinds.values().any(|kind| kind.best.op.f == f)
    }
}

/// An operation that is about to be sent, with the client of its thread for its node.
struct Call {
    thread: Thread,
    client: Box<dyn Client>,
    node: NodeId,
    op: Op,
    request: Body,
}

impl Call {
    /// Sends the request. Returns the call, with the reply and the time that it took.
    async fn perform(mut self, timeout: Duration) -> (Self, Reply, Duration) {
        let begun = Instant::now();
        let reply = self.client.call(&self.request, timeout).await;
        (self, reply, begun.elapsed())
    }
}

/// The clients during [`Operations::send`].
struct Load<'a> {
    operations: &'a Operations,
    target: &'a dyn Target,
    checkers: Vec<Box<dyn Checker>>,
    interpreter: Interpreter<'a>,
    routing: ClientRouting,
    /// Whether requests are sent through client programs.
    has_programs: bool,
    addresses: BTreeMap<NodeId, SocketAddr>,
    idle_clients: BTreeMap<(Thread, NodeId), Box<dyn Client>>,
    timeout: Duration,
    patience: Duration,
    begun: Instant,
    /// When the phase began, or when a kind last had a better outcome than before.
    progressed: Instant,
    /// The number of operations so far.
    invoked: u64,
    tried: ExchangeLog,
}

impl<'a> Load<'a> {
    /// Runs a generator until it is done, `is_enough` is true or the patience is over, and then waits for the open operations.
    async fn run_phase(
        &mut self,
        generator: Box<dyn Generator + 'a>,
        is_enough: fn(&Self) -> bool,
    ) -> Result<(), TargetError> {
        let mut calls = FuturesUnordered::new();
        self.progressed = Instant::now();
        let start_ns = self.now_ns();
        self.interpreter.begin(generator, start_ns);
        loop {
            let failure = self.operations.workload.failure();
            if let Some(why) = failure.or_else(|| self.target.inspector().protocol_error()) {
                return Err(TargetError::Protocol(why));
            }
            if is_enough(self) || self.progressed.elapsed() >= self.patience {
                self.interpreter.finish();
            }
            let now_ns = self.now_ns();
            match self.interpreter.poll(now_ns) {
                InterpreterAction::Invoke(invocation) => {
                    calls.push(self.invoke(*invocation).perform(self.timeout))
                }
                InterpreterAction::Wait { until } => {
                    let wait =
                        until.map_or(LONGEST_WAIT, |ns| Duration::from_nanos(ns.saturating_sub(now_ns)));
                    tokio::select! {
                        Some((call, reply, took)) = calls.next() => self.complete(call, reply, took),
                        () = sleep(wait.min(LONGEST_WAIT)) => {}
                    }
                }
                InterpreterAction::Finished => return Ok(()),
            }
        }
    }

    /// Whether the load has run long enough, every required operation type has received a response, and the
    /// rare operations have been sent.
    fn has_seen_enough(&self) -> bool {
        self.invoked >= MIN_OPERATIONS
            && self.tried.kinds.values().all(|kind| kind.is_answered() || !kind.is_required)
            && self.operations.rare.iter().all(|f| self.tried.has(f))
    }

    fn invoke(&mut self, invocation: Invocation) -> Call {
        let Invocation { thread, process, op, .. } = invocation;
        let now_ns = self.now_ns();
        let workload = &self.operations.workload;
        let keeps_node =
            workload.keeps_node(&op) || (self.has_programs && workload.keeps_client_program(&op));
        let node = self.routing.node_for(thread, now_ns, keeps_node);
        let client = match self.idle_clients.remove(&(thread, node)) {
            Some(client) => client,
            None => self.target.client(node, self.addresses[&node], &format!("c{thread}")),
        };
        let request = self.operations.workload.request(&op, process);
        self.invoked += 1;
        self.tried.requests.insert(request.kind().to_owned());
        Call { thread, client, node, op, request }
    }

    fn complete(&mut self, call: Call, reply: Reply, took: Duration) {
        let Call { thread, client, node, op, request } = call;
        let now_ns = self.now_ns();
        self.idle_clients.insert((thread, node), client);
        if !reply.is_handled() {
            self.routing.failed(thread, now_ns);
        }
        let completion = self.operations.workload.complete(&op, &request, reply.clone());
        let outcome = match self.interpreter.complete(now_ns, thread, completion) {
            Some(event) if event.kind == EventType::Ok => ServiceLevel::Succeeded,
            Some(event) if event.is_response() => ServiceLevel::Refused,
            _ => ServiceLevel::Unanswered,
        };
        self.note(Attempt { node, op, request, reply, took }, outcome);
    }

    /// Keeps an attempt if it is the best of its kind so far.
    fn note(&mut self, attempt: Attempt, outcome: ServiceLevel) {
        let name = operation_kind(attempt.op.f, &attempt.op.value);
        match self.tried.kinds.get_mut(name) {
            Some(known) if outcome <= known.outcome => {
                // The first operation of a client also starts its program, which a run does not hold against the timeout.
                if outcome == known.outcome && known.is_answered() && attempt.took < known.best.took {
                    known.best = attempt;
                }
            }
            _ => {
                let is_required = self.checkers.iter().any(|checker| checker.requires(attempt.op.f));
                self.tried.kinds.insert(name, OperationKindResult { best: attempt, outcome, is_required });
                self.progressed = Instant::now();
            }
        }
    }

    /// The time since the start of the load, in nanoseconds.
    fn now_ns(&self) -> u64 {
        nanos(self.begun.elapsed())
    }
}
