//! A workload implemented as an external program. It generates either a [`Stream`] of operations or
//! [`Scripts`] that react to results.
//!
//! The program starts, and returns its first operations, before the nodes start. From then on, only the [`Worker`]
//! thread waits for its responses.

mod requests;
mod scripts;
mod stream;
#[cfg(test)]
mod tests;
mod worker;

use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};

use ordalia_checker::Checker;
use ordalia_generator::{
    Completion, Context, FinalReadBacklog, Generator, NextOp, Op, ReplicaAgreement, Reply, Workload,
    WorkloadSettings, generators,
};
use ordalia_history::verdict::only_reads;
use ordalia_history::{Event, Value};
use ordalia_node::{Body, BoxError};
use ordalia_runner::target::TargetError;
use ordalia_store::record::{Program, Programs};

use self::scripts::Scripts;
use self::stream::Stream;
use self::worker::Worker;
use super::channel::Channel;
use super::protocol::Request;
use super::stats::CustomStats;
use super::used_keys::UsedKeys;
use crate::lock;

/// A custom workload. It includes only the `stats` checker; [`judged_by`](super::judged_by) adds the others.
pub struct CustomWorkload {
    programs: Programs,
    settings: WorkloadSettings,
    /// The running program, which each call to [`Workload::prepare`] restarts.
    source: Mutex<Option<Arc<Mutex<Source>>>>,
}

/// A running workload program and the operations that it has generated.
struct Source {
    worker: Worker,
    operations: Operations,
    /// The keys used during the load phase.
    used: UsedKeys,
    final_operations: FinalOperations,
}

/// How the program generates operations for the load phase.
enum Operations {
    Stream(Stream),
    Scripts(Scripts),
}

enum FinalOperations {
    NotRequested,
    Requested(Receiver<Vec<Op>>),
    Received(Vec<Op>),
}

impl CustomWorkload {
    /// Returns the program's final operations. The list is empty if the program failed, in which case the run ends
    /// without a verdict.
    fn final_operations(&self) -> Vec<Op> {
        let Some(source) = self.source() else { return Vec::new() };
        match &lock(&source).final_operations {
            FinalOperations::Received(operations) => operations.clone(),
            FinalOperations::NotRequested | FinalOperations::Requested(_) => Vec::new(),
        }
    }

    /// Creates the workload defined in `programs`. No process is started until [`Workload::prepare`] is
    /// called.
    pub fn new(programs: &Programs, settings: &WorkloadSettings) -> Self {
        Self { programs: programs.clone(), settings: *settings, source: Mutex::default() }
    }

    fn source(&self) -> Option<Arc<Mutex<Source>>> {
        lock(&self.source).clone()
    }
}

impl Source {
    fn start(program: &Program, settings: &WorkloadSettings) -> Result<Self, TargetError> {
        let (mut channel, _) = Channel::start("workload", program)?;
        let has_scripts = requests::start(&mut channel, settings)?;
        let (operations, worker) = if has_scripts {
            let (scripts, worker) = Scripts::start(channel, settings.threads)?;
            (Operations::Scripts(scripts), worker)
        } else {
            let (stream, worker) = Stream::start(channel)?;
            (Operations::Stream(stream), worker)
        };
        Ok(Self {
            worker,
            operations,
            used: UsedKeys::default(),
            final_operations: FinalOperations::NotRequested,
        })
    }

    fn generator(&mut self) -> &mut dyn Generator {
        match &mut self.operations {
            Operations::Stream(stream) => stream,
            Operations::Scripts(scripts) => scripts,
        }
    }

    /// Requests the final operations on the first call. Returns true once they have arrived or the program has
    /// failed.
    fn poll_final_operations(&mut self, model: Option<&Program>) -> bool {
        if matches!(self.final_operations, FinalOperations::NotRequested) {
            let used = std::mem::take(&mut self.used);
            let model = model.cloned();
            let response =
                self.worker.submit(move |channel| final_operations(channel, &used, model.as_ref()));
            self.final_operations = FinalOperations::Requested(response);
        }
        if let FinalOperations::Requested(response) = &self.final_operations
            && let Ok(operations) = response.try_recv()
        {
            self.final_operations = FinalOperations::Received(operations);
        }
        matches!(self.final_operations, FinalOperations::Received(_)) || self.worker.failure().is_some()
    }
}

/// Requests the program's final operations. If it defines none, one operation per key is repeated to detect data
/// loss. This fallback requires a model, because a custom checker may expect only the operations that the workload
/// chose.
fn final_operations(
    channel: &mut Channel,
    used: &UsedKeys,
    model: Option<&Program>,
) -> Result<Vec<Op>, TargetError> {
    let operations = requests::final_operations(channel, &used.keys())?;
    if !operations.is_empty() {
        return Ok(operations);
    }
    let Some(model) = model else { return Ok(operations) };
    let (_, ready) = Channel::start("model", model)?;
    Ok(used.revisits(&ready.reads))
}

/// The load generator. It records each operation's key for the final phase.
struct Load(Arc<Mutex<Source>>);

impl Generator for Load {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let mut source = lock(&self.0);
        let next = source.generator().next(context);
        if let NextOp::Op { op, .. } = &next {
            source.used.add(op);
        }
        next
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        lock(&self.0).generator().update(context, event);
    }
}

/// Returns whether all operations are known to be read-only, and can therefore be sent to every node.
fn are_reads(operations: &[Op]) -> bool {
    operations.iter().all(|op| op.f == "get" || only_reads(op.f, &op.value))
}

impl Workload for CustomWorkload {
    fn prepare(&self) -> Result<(), BoxError> {
        let program = self
            .programs
            .workload
            .as_ref()
            .ok_or("the `own` workload requires a [workload] table in a target file")?;
        let source = Source::start(program, &self.settings)?;
        *lock(&self.source) = Some(Arc::new(Mutex::new(source)));
        Ok(())
    }

    fn failure(&self) -> Option<String> {
        let source = self.source()?;
        lock(&source).worker.failure()
    }

    fn retries_final_operations(&self) -> bool {
        true
    }

    fn load(&self) -> Box<dyn Generator> {
        let Some(shared) = self.source() else { return Box::new(generators::idle()) };
        let load = Load(Arc::clone(&shared));
        let mut source = lock(&shared);
        match &mut source.operations {
            Operations::Stream(_) => self.settings.paced(load),
            // Scripts apply the rate limit themselves. An outer limiter would not poll them between operations, so a
            // script whose wait expired would resume late.
            Operations::Scripts(scripts) => {
                scripts.begin(&self.settings);
                Box::new(load)
            }
        }
    }

    fn poll_final_phase(&self) -> bool {
        let Some(source) = self.source() else { return true };
        lock(&source).poll_final_operations(self.programs.model.as_ref())
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let operations = self.final_operations();
        Box::new(generators::ops(if are_reads(&operations) { Vec::new() } else { operations }))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        let operations = self.final_operations();
        if are_reads(&operations) { operations } else { Vec::new() }
    }

    /// Results are opaque, so a lagging node can be detected only by comparing it with other nodes. Lists are sorted
    /// first, because they may represent sets.
    fn backlog(&self, _: &Op, result: &Value) -> FinalReadBacklog {
        let sorted = result.as_array().cloned().map(|mut elements| {
            elements.sort_by_cached_key(Value::to_string);
            Value::Array(elements)
        });
        FinalReadBacklog { state: sorted, ..FinalReadBacklog::default() }
    }

    /// Waits for replicas to converge only if there is no model. A model rejects stale results anyway, whereas a
    /// custom checker may assume that the replicas have caught up.
    fn agreement(&self, _: Option<&str>) -> ReplicaAgreement {
        if self.programs.model.is_some() { ReplicaAgreement::Ignored } else { ReplicaAgreement::Awaited }
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        Body::new(&Request::Invoke { f: op.f, key: op.key.as_ref(), value: &op.value, process })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        let result = match &reply {
            Reply::Response(body) => body.get("result"),
            _ => None,
        };
        result.cloned().map_or_else(|| Completion::without_response(op, reply), Completion::ok)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(CustomStats { rare: self.programs.rare.clone() })]
    }
}
