//! Selects the objects that operations act on.
//!
//! Only a few objects are active at a time, and they are retired after a few hundred operations. This keeps
//! per-object histories short and checking fast, however long the test runs. Each thread counts its own
//! operations, so all threads switch to new objects at about the same time.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Generator, Op, Thread, WorkloadSettings};
use ordalia_history::Value;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// How many objects a thread may remember although they are no longer in use.
const MAX_RETIRED: u64 = 256;

/// The objects of a workload.
#[derive(Clone)]
pub(crate) struct Keys {
    /// The number of the first object.
    first: u64,
    /// The number of objects in use at a time, at least one.
    active: u64,
    /// After how many operations a thread changes to new objects, at least one.
    stay: u64,
    /// The highest generation that any thread has reached. It is recorded because some threads are much faster than
    /// others.
    newest: Arc<AtomicU64>,
}

impl Keys {
    /// Uses as many objects at a time as the settings say, or else `default_keys`, each for about `operations` operations.
    pub(crate) fn shaped(default_keys: u64, operations: u64, settings: &WorkloadSettings) -> Self {
        Self::new(settings.shape.keys_or(default_keys), operations, settings)
    }

    /// Uses `active` objects at a time, each for about `operations` operations.
    pub(crate) fn new(active: u64, operations: u64, settings: &WorkloadSettings) -> Self {
        let stay = (active * operations / settings.threads.max(1) as u64).max(1);
        Self { first: settings.shape.first_key, active, stay, newest: Arc::default() }
    }

    /// Resets the objects for a new load, and returns a handle to them.
    pub(crate) fn begin(&self) -> Self {
        self.newest.store(0, Ordering::Relaxed);
        self.clone()
    }

    /// Chooses one of the objects in use at a thread's nth operation.
    fn sample(&self, nth: u64, rng: &mut ChaCha8Rng) -> u64 {
        let generation = nth / self.stay;
        self.newest.fetch_max(generation, Ordering::Relaxed);
        self.first + generation * self.active + rng.random_range(0..self.active)
    }

    /// All objects that the load may have used.
    pub(crate) fn used(&self) -> Range<u64> {
        self.first..self.first + (self.newest.load(Ordering::Relaxed) + 1) * self.active
    }

    /// The objects of the last two generations. Some threads may still use the older one.
    pub(crate) fn last(&self) -> Range<u64> {
        let Range { start, end } = self.used();
        end.saturating_sub(2 * self.active).max(start)..end
    }

    /// The operation `f` on each object that the load may have used.
    pub(crate) fn final_reads(&self, f: &'static str) -> Vec<Op> {
        self.used().map(|number| keyed(f, number)).collect()
    }

    /// A client for each thread, which works on these objects.
    pub(crate) fn clients<C, F>(self, seed: u64, client: F) -> impl Generator
    where
        C: ClientGenerator + 'static,
        F: Fn(OperationSampler) -> C + Send + 'static,
    {
        generators::per_client(move |thread| client(self.sampler(seed, thread)))
    }

    /// The random choices of one thread among these objects.
    pub(crate) fn sampler(&self, seed: u64, thread: Thread) -> OperationSampler {
        OperationSampler { rng: rng(seed, thread), keys: self.clone(), thread, done: 0 }
    }
}

/// The random choices of one thread.
pub(crate) struct OperationSampler {
    pub rng: ChaCha8Rng,
    keys: Keys,
    thread: Thread,
    /// The number of operations so far.
    pub done: u64,
}

impl OperationSampler {
    /// Chooses one of the objects that are in use now.
    pub(crate) fn object(&mut self) -> u64 {
        self.keys.sample(self.done, &mut self.rng)
    }

    /// Counts an operation, and chooses its object and a number below 100.
    pub(crate) fn operation(&mut self) -> (u64, u32) {
        let drawn = (self.object(), self.rng.random_range(0..100));
        self.done += 1;
        drawn
    }

    /// Removes the objects that are no longer in use from what the thread knows, when there are many of them.
    pub(crate) fn forget_retired<T>(&self, known: &mut BTreeMap<String, T>) {
        let Keys { active, stay, .. } = self.keys;
        if known.len() as u64 > 3 * active + MAX_RETIRED {
            let first = self.keys.first + (self.done / stay).saturating_sub(1) * active;
            known.retain(|name, _| {
                name.trim_start_matches('k').parse().is_ok_and(|number: u64| number >= first)
            });
        }
    }

    /// A value that no other operation writes.
    pub(crate) fn fresh(&self) -> Value {
        format!("{}.{}", self.thread, self.done).into()
    }

    /// Like [`Self::fresh`], but the value cannot be taken for a number. As numbers, `0.1` and `0.10` would be equal.
    pub(crate) fn fresh_word(&self) -> Value {
        format!("{}v{}", self.thread, self.done).into()
    }
}

/// The name of an object, as an operation's key.
pub(crate) fn key(number: u64) -> Value {
    Value::String(format!("k{number}"))
}

/// An operation without arguments on an object.
pub(crate) fn keyed(f: &'static str, number: u64) -> Op {
    Op { f, key: Some(key(number)), value: Value::Null }
}

/// The random number generator of a thread.
pub(crate) fn rng(seed: u64, thread: Thread) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(thread as u64);
    rng
}

/// The owner's name for a client process.
pub(crate) fn owner(process: u64) -> String {
    format!("c{process}")
}
