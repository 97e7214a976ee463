//! The states, operations and transitions of an external model.

use std::collections::BTreeMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use foldhash::HashMap;
use ordalia_checker::Budget;
use ordalia_history::{Operation, Operations, Outcome, Value};
use ordalia_runner::target::TargetError;
use ordalia_store::record::Program;

use crate::excerpt;
use crate::programs::channel::{Channel, indented};
use crate::programs::protocol::{
    ModelOperation, OperationOutcome, ReadyMessage, Request, Response, Transition,
};

/// The maximum number of steps per request.
const BATCH: usize = 4_096;

/// On a cache miss, transitions are prefetched for this many calls before and after the operation.
const NEIGHBOURS: usize = 3;

/// Limits for the determinism check: the number of steps to re-evaluate, and the total size of their states in bytes.
const RECHECK_LIMITS: (usize, usize) = (2_000, 4 << 20);

/// The estimated memory used by one transition, or by one state excluding its text.
const ENTRY_BYTES: usize = 48;

/// The ID of an interned state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct StateId(u32);

impl StateId {
    pub const INIT: Self = Self(0);
}

/// The ID of an interned operation. Operations with equal arguments and results share an ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct OpId {
    number: u32,
    pub is_read: bool,
    pub is_completed: bool,
}

/// An operation applied to a state.
pub(super) type Step = (StateId, OpId);

/// The program's response for a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CachedTransition {
    Illegal,
    Next(StateId),
    /// The program raised an error. The traceback is not cached, so the step is requested again to obtain it.
    Failed,
}

/// Why a table can provide no more transitions.
#[derive(Debug)]
pub(super) enum StopReason {
    /// The program failed, with this user-facing message.
    Failed(String),
    /// The table exceeded the memory budget.
    Full,
}

/// One occurrence of an operation in the history.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub op: OpId,
    pub invoke: u64,
    /// `None` if the outcome is unknown.
    pub complete: Option<u64>,
}

/// A running model program and a cache of its responses.
pub(super) struct Table {
    channel: Channel,
    ready: ReadyMessage,
    budget: Budget,
    /// Each state, with its serialized length.
    states: Vec<(Arc<Value>, usize)>,
    state_ids: HashMap<Arc<Value>, StateId>,
    operations: Vec<Arc<ModelOperation>>,
    op_ids: HashMap<Arc<ModelOperation>, OpId>,
    transitions: HashMap<(StateId, u32), CachedTransition>,
    bytes: usize,
    /// Each key's calls, in invocation order.
    pub keys: Arc<[Vec<Call>]>,
    /// For each operation, the key index and position of its first call.
    first_calls: Vec<(usize, usize)>,
}

impl Table {
    pub fn start(program: &Program, budget: &Budget) -> Result<Self, TargetError> {
        let (channel, mut ready) = Channel::start("model", program)?;
        let init = ready.init.take();
        let mut table = Self {
            channel,
            ready,
            budget: *budget,
            states: Vec::new(),
            state_ids: HashMap::default(),
            operations: Vec::new(),
            op_ids: HashMap::default(),
            transitions: HashMap::default(),
            bytes: 0,
            keys: Arc::default(),
            first_calls: Vec::new(),
        };
        table.intern_state(init);
        Ok(table)
    }

    /// Interns a history's operations and groups them by key.
    pub fn load(&mut self, history: Operations<'_>) -> Result<(), StopReason> {
        let mut keys = Vec::<Vec<Call>>::new();
        let mut numbers = HashMap::<Option<Value>, usize>::default();
        let mut keyless = None;
        let mut indeterminate_reads = Vec::new();
        history.find(&mut |_, operation| {
            if operation.outcome == Outcome::Info && self.ready.reads.contains(operation.f.as_str()) {
                indeterminate_reads.push((StateId::INIT, self.intern(operation, true)));
            }
            let Some(op) = self.op_id(operation) else { return false };
            let next = numbers.len();
            let key = *numbers.entry(operation.key.clone()).or_insert(next);
            keys.resize_with(numbers.len(), Vec::new);
            self.first_calls.resize(self.operations.len(), (key, keys[key].len()));
            let complete = if op.is_completed { operation.complete_index } else { None };
            keys[key].push(Call { op, invoke: operation.invoke_index, complete });
            if keyless.is_none() && operation.key.is_none() {
                keyless = Some(op);
            }
            false
        });
        self.keys = keys.into();
        // The searches ignore indeterminate reads, so check here that none is really an update mislabeled as a read.
        self.fetch(indeterminate_reads.clone())?;
        for (state, op) in indeterminate_reads {
            if self.cached((state, op)) != Some(CachedTransition::Failed) {
                self.step(state, op)?;
            }
        }
        if numbers.len() > 1
            && let Some(op) = keyless
        {
            let f = self.operation(op).f.clone();
            return Err(self.fail(&format!(
                "each key is checked as an independent object, but {f} has no key while other \
                 operations do; if it spans several keys, omit the key from all operations and put the \
                 keys in their values"
            )));
        }
        Ok(())
    }

    /// Returns an operation's ID, or `None` if the operation neither changes nor observes the state.
    pub fn op_id(&mut self, operation: &Operation) -> Option<OpId> {
        let is_read = self.ready.reads.contains(operation.f.as_str());
        let matters = match operation.outcome {
            Outcome::Ok => true,
            Outcome::Info => !is_read,
            Outcome::Fail => operation.is_refused() && self.ready.refusals.contains(operation.f.as_str()),
        };
        (matters && operation.is_client())
            .then(|| self.intern(operation, is_read || operation.outcome == Outcome::Fail))
    }

    fn intern(&mut self, operation: &Operation, is_read: bool) -> OpId {
        let op = ModelOperation::new(operation, &self.ready.needs);
        let is_completed = operation.outcome != Outcome::Info;
        self.op_ids.get(&op).copied().unwrap_or_else(|| {
            let id = OpId { number: self.operations.len() as u32, is_read, is_completed };
            let op = Arc::new(op);
            self.operations.push(Arc::clone(&op));
            self.op_ids.insert(op, id);
            id
        })
    }

    fn intern_state(&mut self, state: Value) -> StateId {
        self.state_ids.get(&state).copied().unwrap_or_else(|| {
            let length = state.as_str().map_or_else(|| state.to_string().len(), str::len);
            let id = StateId(self.states.len() as u32);
            let state = Arc::new(state);
            // Overestimate, because parsed values are larger than their text and the program may keep a copy too.
            self.bytes += ENTRY_BYTES + 8 * length;
            self.states.push((Arc::clone(&state), length));
            self.state_ids.insert(state, id);
            id
        })
    }

    pub fn operation(&self, op: OpId) -> &ModelOperation {
        &self.operations[op.number as usize]
    }

    pub fn state(&self, state: StateId) -> &Value {
        &self.states[state.0 as usize].0
    }

    pub fn cached(&self, (state, op): Step) -> Option<CachedTransition> {
        self.transitions.get(&(state, op.number)).copied()
    }

    /// Returns the state after applying `op`, or `None` if the step is illegal.
    pub fn step(&mut self, state: StateId, op: OpId) -> Result<Option<StateId>, StopReason> {
        loop {
            match self.cached((state, op)) {
                Some(CachedTransition::Illegal) => return Ok(None),
                Some(CachedTransition::Next(next)) if op.is_read && next != state => {
                    let why = format!(
                        "it changed the state to {}, although the operation is a read or was \
                             rejected",
                        self.text(next)
                    );
                    return Err(self.fail_at((state, op), &why));
                }
                Some(CachedTransition::Next(next)) => return Ok(Some(next)),
                Some(CachedTransition::Failed) => return Err(self.traceback((state, op))),
                None => self.fetch(self.with_neighbours(state, op))?,
            }
        }
    }

    fn with_neighbours(&self, state: StateId, op: OpId) -> Vec<Step> {
        let near = self.first_calls.get(op.number as usize).map(|&(key, at)| {
            self.keys[key]
                .iter()
                .take(at + NEIGHBOURS + 1)
                .skip(at.saturating_sub(NEIGHBOURS))
                .map(|call| call.op)
        });
        near.into_iter().flatten().chain([op]).map(|op| (state, op)).collect()
    }

    /// Requests any uncached steps from the program.
    pub fn fetch(&mut self, mut steps: Vec<Step>) -> Result<(), StopReason> {
        steps.retain(|step| self.cached(*step).is_none());
        steps.sort_unstable();
        steps.dedup();
        for batch in steps.chunks(BATCH) {
            for ((state, op), transition) in batch.iter().zip(self.request(batch)?) {
                let cached = self.read(transition);
                self.transitions.insert((*state, op.number), cached);
            }
            self.bytes += ENTRY_BYTES * batch.len();
            if self.bytes as u64 > self.budget.memory_bytes {
                return Err(StopReason::Full);
            }
        }
        Ok(())
    }

    fn request(&mut self, steps: &[Step]) -> Result<Vec<Transition>, StopReason> {
        let mut states = RequestIndex::default();
        let mut operations = RequestIndex::default();
        let pairs = steps
            .iter()
            .map(|(state, op)| [states.position(state.0), operations.position(op.number)])
            .collect();
        let request = Request::Step {
            steps: pairs,
            states: states.list.iter().map(|number| &*self.states[*number as usize].0).collect(),
            operations: operations.list.iter().map(|number| &*self.operations[*number as usize]).collect(),
        };
        let results =
            self.channel.request(&request, ("step_ok", self.budget.time), |response| match response {
                Response::StepOk { results } => Some(results),
                _ => None,
            });
        match results.map_err(|why| StopReason::Failed(why.to_string()))? {
            results if results.iter().any(|result| matches!(result, Transition::Short(true))) => {
                Err(self.fail("expected [true, state] for a legal step, found a bare true"))
            }
            results if results.len() == steps.len() => Ok(results),
            results => Err(self.fail(&format!(
                "expected {} results, one for each step, found {}",
                steps.len(),
                results.len()
            ))),
        }
    }

    fn read(&mut self, transition: Transition) -> CachedTransition {
        match transition {
            Transition::Pair(true, next) => CachedTransition::Next(self.intern_state(next)),
            Transition::Pair(false, _) | Transition::Short(_) => CachedTransition::Illegal,
            Transition::Failed { .. } => CachedTransition::Failed,
        }
    }

    /// Returns whether any completed operation is illegal in the initial state, which proves that it observed
    /// another operation's effect.
    pub fn has_observation(&mut self) -> Result<bool, StopReason> {
        let keys = Arc::clone(&self.keys);
        let completed = keys.iter().flatten().filter(|call| call.op.is_completed);
        for steps in Vec::from_iter(completed.map(|call| (StateId::INIT, call.op))).chunks(BATCH / 16) {
            self.fetch(steps.to_vec())?;
            if steps.iter().any(|step| self.cached(*step) == Some(CachedTransition::Illegal)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the names of indeterminate updates that the model rejected in every state that was tried.
    pub fn never_allowed_updates(&self) -> Vec<String> {
        let mut is_allowed = BTreeMap::<&str, bool>::new();
        for ((_, op), cached) in &self.transitions {
            let op = &self.operations[*op as usize];
            if op.outcome == OperationOutcome::Info && !self.ready.reads.contains(&op.f) {
                *is_allowed.entry(&op.f).or_default() |= matches!(cached, CachedTransition::Next(_));
            }
        }
        is_allowed.into_iter().filter(|(_, is_allowed)| !is_allowed).map(|(f, _)| f.to_owned()).collect()
    }

    /// Re-evaluates a sample of the steps in a different order, and fails if any response differs. Returns
    /// the number of transitions.
    pub fn check_determinism(&mut self) -> Result<usize, StopReason> {
        let ops = HashMap::from_iter(self.op_ids.values().map(|op| (op.number, *op)));
        let mut bytes = 0;
        // Hash map iteration order is random enough for a sample.
        let steps = self.transitions.keys().map(|(state, op)| (*state, ops[op]));
        let sample = Vec::from_iter(steps.cycle().take(RECHECK_LIMITS.0).take_while(|(state, _)| {
            bytes += self.states[state.0 as usize].1;
            bytes <= RECHECK_LIMITS.1
        }));
        for (step, transition) in sample.iter().zip(self.request(&sample)?) {
            let first = self.cached(*step);
            let second = self.read(transition);
            if let Some(first) = first.filter(|first| *first != second) {
                let [first, second] = [first, second].map(|cached| self.outcome(cached));
                return Err(self
                    .fail_at(*step, &format!("it is not deterministic: first {first}, and then {second}")));
            }
        }
        Ok(self.transitions.len())
    }

    fn outcome(&self, cached: CachedTransition) -> String {
        match cached {
            CachedTransition::Illegal => "the step was illegal".to_owned(),
            CachedTransition::Next(state) => format!("the next state was {}", self.text(state)),
            CachedTransition::Failed => "it failed".to_owned(),
        }
    }

    fn text(&self, state: StateId) -> String {
        let state = self.state(state);
        state.as_str().map_or_else(|| excerpt(&state.to_string()), excerpt)
    }

    fn traceback(&mut self, step: Step) -> StopReason {
        match self.request(&[step]).map(|mut results| results.pop()) {
            Ok(Some(Transition::Failed { error })) => {
                self.fail_at(step, &format!("it failed:{}", indented(&error)))
            }
            Ok(_) => self.fail_at(step, "it is not deterministic: it failed once and then succeeded"),
            Err(stop) => stop,
        }
    }

    fn fail_at(&mut self, (state, op): Step, why: &str) -> StopReason {
        let op = excerpt(&serde_json::to_string(self.operation(op)).unwrap_or_default());
        self.fail(&format!("for the operation {op} in the state {}, {why}", self.text(state)))
    }

    fn fail(&mut self, why: &str) -> StopReason {
        StopReason::Failed(self.channel.fail(why).to_string())
    }
}

/// The deduplicated states or operations in one request.
#[derive(Default)]
struct RequestIndex {
    list: Vec<u32>,
    positions: HashMap<u32, usize>,
}

impl RequestIndex {
    fn position(&mut self, number: u32) -> usize {
        match self.positions.entry(number) {
            Entry::Occupied(cached) => *cached.get(),
            Entry::Vacant(new) => {
                self.list.push(number);
                *new.insert(self.list.len() - 1)
            }
        }
    }
}
