//! A workload that is a program. A thread fetches its operations ahead, so that the clients never wait for it.

use std::collections::BTreeSet;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use ordalia_checker::Checker;
use ordalia_generator::{
    Completion, Context, Generator, Next, Op, Reply, Workload, WorkloadSettings, generators,
};
use ordalia_node::Body;
use ordalia_store::record::Programs;

use super::channel::Channel;
use super::protocol::{Answer, Invocation, Request};
use super::stats::OwnStats;
use super::used_keys::UsedKeys;
use crate::lock;

/// The most operations of one answer, and the number that is fetched ahead.
const BATCH: usize = 256;

/// The time limit for each answer.
const LIMIT: Duration = Duration::from_secs(10);

/// How long the load waits if no operation is there.
const PAUSE_NS: u64 = 1_000_000;

/// The most names of operations. More would be arguments that belong in the value.
const MAX_NAMES: usize = 100;

/// The workload of the user. It has only the checker `stats`; [`judged_by`](super::judged_by) adds the others.
pub struct OwnWorkload {
    programs: Programs,
    settings: WorkloadSettings,
    /// The running program. Each test that is prepared gets a new one.
    source: Mutex<Option<Arc<Source>>>,
}

/// A running workload program, with what it has given.
struct Source {
    channel: Arc<Mutex<Channel>>,
    ahead: Mutex<Receiver<Op>>,
    /// What the load has taken.
    used: Mutex<UsedKeys>,
    final_operations: OnceLock<Vec<Op>>,
    failure: Arc<OnceLock<String>>,
}

impl OwnWorkload {
    /// The workload of `programs`. Nothing is started before [`Workload::prepare`].
    pub fn new(programs: &Programs, settings: &WorkloadSettings) -> Self {
        Self { programs: programs.clone(), settings: *settings, source: Mutex::default() }
    }

    fn source(&self) -> Option<Arc<Source>> {
        lock(&self.source).clone()
    }

    /// The final operations of the program. If it has none, each key gets one of its operations again, so that data which a fault
    /// has destroyed is noticed. That needs a model, because a checker may rely on the operations that the workload has chosen.
    fn final_operations(&self, source: &Source) -> Result<Vec<Op>, String> {
        let own = source.ask_for_final_operations()?;
        if !own.is_empty() {
            return Ok(own);
        }
        let Some(model) = &self.programs.model else { return Ok(own) };
        let (_, ready) = Channel::start("model", model)?;
        Ok(lock(&source.used).revisits(&ready.reads))
    }
}

impl Source {
    fn start(mut channel: Channel, settings: &WorkloadSettings) -> Result<Self, String> {
        let WorkloadSettings { seed, threads: clients, nodes, shape, .. } = *settings;
        let start = Request::Start { seed, clients, nodes, keys: shape.keys };
        channel
            .ask(&start, ("start_ok", LIMIT), |answer| matches!(answer, Answer::StartOk {}).then_some(()))?;
        let first = next_batch(&mut channel)?;
        let channel = Arc::new(Mutex::new(channel));
        let failure = Arc::<OnceLock<String>>::default();
        let (sender, ahead) = sync_channel(BATCH);
        let shared = (Arc::clone(&channel), Arc::clone(&failure));
        let fetch =
            move || fetch_ahead(first, &shared.0, &sender).unwrap_or_else(|why| drop(shared.1.set(why)));
        std::thread::Builder::new()
            .spawn(fetch)
            .map_err(|error| format!("a thread cannot be started: {error}"))?;
        Ok(Self {
            channel,
            ahead: ahead.into(),
            used: Mutex::default(),
            final_operations: OnceLock::new(),
            failure,
        })
    }

    fn take(&self) -> Option<Op> {
        let op = lock(&self.ahead).try_recv().ok()?;
        lock(&self.used).add(&op);
        Some(op)
    }

    fn ask_for_final_operations(&self) -> Result<Vec<Op>, String> {
        let mut channel = lock(&self.channel);
        let keys = lock(&self.used).keys();
        let operations =
            channel.ask(&Request::Final { keys: &keys }, ("final_ok", LIMIT), |answer| match answer {
                Answer::FinalOk { operations } => Some(operations),
                _ => None,
            })?;
        operations.into_iter().map(op).collect::<Result<_, _>>().map_err(|why| channel.fail(&why))
    }
}

/// Fills the queue until its receiver is dropped.
fn fetch_ahead(mut batch: Vec<Op>, channel: &Mutex<Channel>, queue: &SyncSender<Op>) -> Result<(), String> {
    while batch.into_iter().all(|op| queue.send(op).is_ok()) {
        batch = next_batch(&mut lock(channel))?;
    }
    Ok(())
}

fn next_batch(channel: &mut Channel) -> Result<Vec<Op>, String> {
    let operations =
        channel.ask(&Request::Next { count: BATCH }, ("next_ok", LIMIT), |answer| match answer {
            Answer::NextOk { operations } => Some(operations),
            _ => None,
        })?;
    if operations.is_empty() {
        return Err(channel
            .fail("it has no more operations; expected endless ones, because the time limit ends the load"));
    }
    operations.into_iter().map(op).collect::<Result<_, _>>().map_err(|why| channel.fail(&why))
}

fn op(Invocation { f, key, value }: Invocation) -> Result<Op, String> {
    // Operations have static names. Each of the few is allocated once, for all tests of this process.
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = lock(&NAMES);
    let f: &'static str = match names.get(f.as_str()) {
        Some(known) => known,
        None if f.is_empty() => {
            return Err("expected the name of an operation in \"f\", found an empty one".to_owned());
        }
        None if names.len() < MAX_NAMES => f.leak(),
        None => {
            return Err(format!(
                "expected at most {MAX_NAMES} names of operations, found {f:?} too; arguments belong in \"value\""
            ));
        }
    };
    names.insert(f);
    Ok(Op { f, key, value })
}

/// The operations of the program, each for the next free thread.
struct Load {
    source: Option<Arc<Source>>,
    turn: usize,
}

impl Generator for Load {
    fn next(&mut self, context: &Context<'_>) -> Next {
        let Some(op) = self.source.as_ref().and_then(|source| source.take()) else {
            return Next::Pending { until: Some(context.time.saturating_add(PAUSE_NS)) };
        };
        // Threads prefer different nodes, so all of them must get operations.
        let thread = context.free.iter().copied().find(|free| *free >= self.turn).unwrap_or(context.free[0]);
        self.turn = thread + 1;
        Next::Op { op, thread, intended: context.time }
    }
}

impl Workload for OwnWorkload {
    fn prepare(&self) -> Result<(), String> {
        let program =
            self.programs.workload.as_ref().ok_or("the workload own needs [workload] in a target file")?;
        let source = Source::start(Channel::start("workload", program)?.0, &self.settings)?;
        *lock(&self.source) = Some(Arc::new(source));
        Ok(())
    }

    fn failure(&self) -> Option<String> {
        self.source()?.failure.get().cloned()
    }

    /// The checkers of the user may expect that replicas have caught up.
    fn converges(&self) -> bool {
        true
    }

    fn repeats_final_operations(&self) -> bool {
        true
    }

    fn load(&self) -> Box<dyn Generator> {
        self.settings.paced(Load { source: self.source(), turn: 0 })
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let operations = self.source().map(|source| {
            let ask =
                || self.final_operations(&source).map_err(|why| source.failure.set(why)).unwrap_or_default();
            source.final_operations.get_or_init(ask).clone()
        });
        Box::new(generators::ops(operations.unwrap_or_default()))
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        Body::new(&Request::Invoke { f: op.f, key: op.key.as_ref(), value: &op.value, process })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        let result = match &reply {
            Reply::Answer(body) => body.get("result"),
            _ => None,
        };
        result.cloned().map_or_else(|| Completion::unanswered(op, reply), Completion::ok)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(OwnStats { rare: self.programs.rare.clone() })]
    }
}
