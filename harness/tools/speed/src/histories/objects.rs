//! Simple objects that execute one operation after the other.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::{Kind, Shape};

/// The value of the stale read. Only one operation writes it.
const STALE: u64 = 0;

/// The number of keys of the store, as in the test data of Porcupine.
const KEYS: usize = 10;

/// An operation with its argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    Read,
    Write(u64),
    Cas(u64, u64),
    Get(usize),
    Put(usize, u64),
    Append(usize, u64),
    Enqueue(u64),
    Dequeue,
    Add(u64),
    Remove(u64),
    Contains(u64),
    ReadAll,
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// It succeeded, and returned nothing.
    Done,
    /// It returned this JSON.
    Value(String),
    /// It failed with this error.
    Failed(&'static str),
}

impl Request {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Read | Self::ReadAll => "read",
            Self::Write(_) => "write",
            Self::Cas(..) => "cas",
            Self::Get(_) => "get",
            Self::Put(..) => "put",
            Self::Append(..) => "append",
            Self::Enqueue(_) => "enqueue",
            Self::Dequeue => "dequeue",
            Self::Add(_) => "add",
            Self::Remove(_) => "remove",
            Self::Contains(_) => "contains",
        }
    }

    pub(super) fn key(self) -> Option<usize> {
        match self {
            Self::Get(key) | Self::Put(key, _) | Self::Append(key, _) => Some(key),
            _ => None,
        }
    }
}

/// The argument as JSON.
impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read | Self::ReadAll | Self::Get(_) | Self::Dequeue => f.write_str("null"),
            Self::Write(value)
            | Self::Enqueue(value)
            | Self::Add(value)
            | Self::Remove(value)
            | Self::Contains(value) => value.fmt(f),
            Self::Cas(from, to) => write!(f, "[{from},{to}]"),
            Self::Put(_, value) | Self::Append(_, value) => write!(f, "\"{value} \""),
        }
    }
}

/// The state of each kind of object, and the source of requests. A history uses only one kind.
pub(super) struct Objects {
    kind: Kind,
    values: Option<u64>,
    rng: ChaCha8Rng,
    /// The last value that was drawn, if values are unique.
    latest: u64,
    register: Option<u64>,
    store: [String; KEYS],
    queue: VecDeque<u64>,
    set: BTreeSet<u64>,
}

impl Objects {
    pub(super) fn new(shape: &Shape) -> Self {
        Self {
            kind: shape.kind,
            values: shape.values,
            rng: ChaCha8Rng::seed_from_u64(!shape.seed),
            latest: STALE,
            register: None,
            store: Default::default(),
            queue: VecDeque::new(),
            set: BTreeSet::new(),
        }
    }

    /// A value to write.
    fn value(&mut self) -> u64 {
        self.latest += 1;
        self.values.map_or(self.latest, |values| self.rng.random_range(1..=values))
    }

    /// A value to ask for. If values are unique, it is one that the object holds, because any other would never match.
    fn known(&mut self) -> u64 {
        let held = match self.kind {
            _ if self.values.is_some() => None,
            Kind::Set => self.set.iter().nth(self.rng.random_range(0..=self.set.len())).copied(),
            _ => self.register,
        };
        held.filter(|value| *value != STALE).unwrap_or_else(|| self.value())
    }

    /// A random operation.
    pub(super) fn request(&mut self) -> Request {
        let key = self.rng.random_range(0..KEYS);
        match (self.kind, self.rng.random_range(0..30)) {
            (Kind::Register, ..10) => Request::Read,
            (Kind::Register, 10..20) => Request::Write(self.value()),
            (Kind::Register, _) => Request::Cas(self.known(), self.value()),
            (Kind::Kv, ..12) => Request::Get(key),
            (Kind::Kv, 12..18) => Request::Put(key, self.value()),
            (Kind::Kv, _) => Request::Append(key, self.value()),
            (Kind::Queue, ..15) => Request::Enqueue(self.value()),
            (Kind::Queue, _) => Request::Dequeue,
            (Kind::Set, ..9) => Request::Add(self.value()),
            (Kind::Set, 9..19) => Request::Remove(self.known()),
            (Kind::Set, 19..27) => Request::Contains(self.known()),
            (Kind::Set, _) => Request::ReadAll,
        }
    }

    /// Executes an operation.
    pub(super) fn answer(&mut self, request: Request) -> Answer {
        match request {
            Request::Read => return Answer::Value(self.register.map_or("null".into(), |it| it.to_string())),
            Request::Cas(from, _) if self.register != Some(from) => {
                return Answer::Failed("precondition-failed");
            }
            Request::Write(value) | Request::Cas(_, value) => self.register = Some(value),
            Request::Get(key) => return Answer::Value(format!("{:?}", self.store[key])),
            Request::Put(key, value) => self.store[key] = format!("{value} "),
            Request::Append(key, value) => self.store[key] += &format!("{value} "),
            Request::Enqueue(value) => self.queue.push_back(value),
            Request::Dequeue => {
                return self
                    .queue
                    .pop_front()
                    .map_or(Answer::Failed("empty"), |it| Answer::Value(it.to_string()));
            }
            Request::Add(value) => _ = self.set.insert(value),
            Request::Remove(value) => _ = self.set.remove(&value),
            Request::Contains(value) => {
                return Answer::Value(format!("[{value},{}]", self.set.contains(&value)));
            }
            Request::ReadAll => return Answer::Value(format!("{:?}", Vec::from_iter(&self.set))),
        }
        Answer::Done
    }

    /// The operations that write the stale value and take it away again. A queue loses it to another client.
    pub(super) fn before_stale_read(&mut self) -> Vec<Request> {
        match self.kind {
            Kind::Register => vec![Request::Write(STALE), Request::Write(self.value())],
            Kind::Kv => vec![Request::Put(0, STALE), Request::Put(0, self.value())],
            Kind::Queue => vec![Request::Enqueue(STALE)],
            Kind::Set => vec![Request::Add(STALE), Request::Remove(STALE)],
        }
    }

    /// The stale read with its result, once the value is gone.
    pub(super) fn stale_read(&self) -> Option<(Request, Answer)> {
        let (request, value) = match self.kind {
            Kind::Register => (Request::Read, STALE.to_string()),
            Kind::Kv => (Request::Get(0), format!("\"{STALE} \"")),
            Kind::Queue if self.queue.contains(&STALE) => return None,
            Kind::Queue => (Request::Dequeue, STALE.to_string()),
            Kind::Set => (Request::Contains(STALE), format!("[{STALE},true]")),
        };
        Some((request, Answer::Value(value)))
    }

    /// Whether an operation would take the stale value from the queue. If it crashed, the stale read could be legal.
    pub(super) fn takes_stale(&self, request: Request) -> bool {
        request == Request::Dequeue && self.queue.front() == Some(&STALE)
    }
}
