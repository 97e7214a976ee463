//! The objects that the clients share, with their requests and responses.

mod buffer;
mod counter;
mod kv;
mod leader;
mod locks;
mod multi_register;
mod register;
mod set;
mod versioned;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::{Kind, Shape};

/// The value of the stale read. No other operation writes it.
const STALE: u64 = 0;

/// An operation with its argument.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub f: &'static str,
    pub key: Option<usize>,
    pub argument: Value,
}

impl Request {
    fn new(f: &'static str, argument: impl Into<Value>) -> Self {
        Self { f, key: None, argument: argument.into() }
    }

    fn with_key(self, key: usize) -> Self {
        Self { key: Some(key), ..self }
    }
}

/// The result of an operation.
#[derive(Clone, Debug)]
pub(super) enum OperationResult {
    /// It succeeded, and returned nothing.
    Done,
    /// It returned this value.
    Value(Value),
    /// It failed with this error.
    Failed(&'static str),
}

/// The source of random choices and of values.
pub(super) struct Sampler {
    rng: ChaCha8Rng,
    /// The number of different values; `None` if each is written once.
    values: Option<u64>,
    /// The last value, if values are unique.
    latest: u64,
}

impl Sampler {
    pub(super) fn new(shape: &Shape) -> Self {
        Self { rng: ChaCha8Rng::seed_from_u64(!shape.seed), values: shape.values, latest: STALE }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.rng.random_range(0..bound)
    }

    /// A value to write.
    fn value(&mut self) -> u64 {
        self.latest += 1;
        match self.values {
            Some(values) => self.rng.random_range(1..=values),
            None => self.latest,
        }
    }

    /// A value to ask for. If values are unique, it is the one that the object holds, because any other would never match.
    fn known_value(&mut self, held: Option<u64>) -> u64 {
        match held {
            Some(held) if self.values.is_none() && held != STALE => held,
            _ => self.value(),
        }
    }
}

/// A sequential object.
pub(super) trait Object {
    /// The next operation of a process.
    fn request(&self, process: u64, sampler: &mut Sampler) -> Request;

    /// Executes an operation.
    fn execute(&mut self, process: u64, request: &Request) -> OperationResult;

    /// The operations that write the stale value, and take it away again unless other clients do that.
    fn before_stale_read(&self, _sampler: &mut Sampler) -> Vec<Request> {
        Vec::new()
    }

    /// The stale read with its result, once that result is illegal.
    fn stale_read(&self) -> Option<(Request, Value)>;

    /// False if a crash of this operation could make the stale read legal, or would block the object for ever.
    fn may_crash(&self, _process: u64, _request: &Request) -> bool {
        true
    }
}

/// A new object of a kind.
pub(super) fn new_object(kind: Kind) -> Box<dyn Object> {
    match kind {
        Kind::Register | Kind::CasRegister => Box::new(register::Register::new(kind)),
        Kind::VersionedRegister | Kind::VersionedKv | Kind::RevisionRegister => {
            Box::new(versioned::Versioned::new(kind))
        }
        Kind::Kv | Kind::KvAppend => Box::new(kv::Kv::new(kind)),
        Kind::MultiRegister => Box::new(multi_register::MultiRegister::default()),
        Kind::FifoQueue | Kind::UnorderedQueue | Kind::Stack => Box::new(buffer::Buffer::new(kind)),
        Kind::Set => Box::new(set::Set::default()),
        Kind::Counter => Box::new(counter::Counter::default()),
        Kind::Mutex | Kind::FencedLock => Box::new(locks::Lock::new(kind)),
        Kind::Lease => Box::new(locks::Lease::default()),
        Kind::Leader => Box::new(leader::Leader::default()),
    }
}
