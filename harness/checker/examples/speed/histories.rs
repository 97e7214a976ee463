//! Generated histories of one cas-register. The benchmark `linearizable` uses them too.

use std::collections::VecDeque;

use ordalia_checker::linearizable::{Call, Task, ValueId, Values};
use ordalia_checker::models::{Register, RegisterOp};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

/// A row of the table.
#[derive(Clone, Copy)]
pub struct Row {
    pub name: &'static str,
    clients: usize,
    pub count: usize,
    /// The number of values; above 100 no value is written twice.
    domain: usize,
    crashed: usize,
    /// Whether there are cas operations too.
    cas: bool,
    /// The value that one read returns: `never`, `stale`, or empty if all reads are correct.
    pub broken: &'static str,
}

/// A register and the pending calls of its clients.
struct World {
    rng: ChaCha8Rng,
    values: Vec<ValueId>,
    never: ValueId,
    calls: Vec<Call<RegisterOp>>,
    /// The position of each pending call, whether it took effect, and whether it will crash.
    open: Vec<(usize, bool, bool)>,
    state: ValueId,
    /// The latest states; the newest is last.
    former: VecDeque<ValueId>,
    now: u64,
    to_break: bool,
    /// The number of values used so far.
    drawn: usize,
}

impl World {
    fn begin(&mut self, row: &Row) {
        let (a, b) = (self.value(row), self.value(row));
        let every = row.count.checked_div(row.crashed).unwrap_or(usize::MAX);
        let crashes = (self.calls.len() + 1).is_multiple_of(every);
        let op = match self.rng.random_range(0..3) {
            _ if crashes => RegisterOp::Write(a),
            0 => RegisterOp::Read(a),
            1 => RegisterOp::Write(a),
            _ if !row.cas => RegisterOp::Read(a),
            _ => RegisterOp::Cas(if row.domain > 100 { self.state } else { a }, b),
        };
        self.open.push((self.calls.len(), false, crashes));
        self.calls.push(Call { op, invoke: self.now, complete: None });
        self.now += 1;
    }

    fn value(&mut self, row: &Row) -> ValueId {
        self.drawn += 1;
        let at = if row.domain > 100 { self.drawn } else { self.rng.random_range(0..row.domain) };
        self.values[at % row.domain]
    }

    /// One of the pending calls takes effect, completes or crashes.
    fn proceed(&mut self, row: &Row) {
        let at = self.rng.random_range(0..self.open.len());
        let (call, taken, crashes) = self.open[at];
        if taken || crashes {
            if taken {
                self.calls[call].complete = Some(self.now);
                self.now += 1;
            } else if self.rng.random_bool(0.5) {
                self.take_effect(call, row);
            }
            self.open.swap_remove(at);
        } else {
            self.open[at].1 = true;
            self.take_effect(call, row);
        }
    }

    fn take_effect(&mut self, call: usize, row: &Row) {
        match self.calls[call].op {
            RegisterOp::Read(_) => {
                let broken = self.to_break && call * 10 >= row.count * 9;
                let seen = if broken { self.wrong(row) } else { self.state };
                self.to_break &= !broken;
                self.calls[call].op = RegisterOp::Read(seen);
            }
            RegisterOp::Cas(from, to) if from != self.state => {
                self.calls[call].op = RegisterOp::Refused(from, to);
            }
            RegisterOp::Write(value) | RegisterOp::Cas(_, value) => self.state = value,
            RegisterOp::Refused(..) => {}
        }
        self.former.push_back(self.state);
        if self.former.len() > 200 {
            self.former.pop_front();
        }
    }

    /// A random value, which the register probably does not hold now.
    fn wrong(&self, row: &Row) -> ValueId {
        let gone = |value: &&ValueId| !self.former.iter().skip(20).any(|later| later == *value);
        let stale = self.former.iter().find(gone).filter(|_| row.broken == "stale");
        stale.copied().unwrap_or(self.never)
    }
}

/// The value that is never written.
const NEVER: i64 = 999_999_999;

/// The history of a row, and the values that it uses.
pub fn generate(seed: u64, row: &Row) -> (Task<Register>, Values) {
    let mut values = Values::default();
    let mut world = World {
        rng: ChaCha8Rng::seed_from_u64(seed),
        values: (0..row.domain as i64).map(|value| values.intern(&json!(value))).collect(),
        never: values.intern(&json!(NEVER)),
        calls: Vec::new(),
        open: Vec::new(),
        state: ValueId::NIL,
        former: VecDeque::new(),
        now: 0,
        to_break: !row.broken.is_empty(),
        drawn: 0,
    };
    loop {
        while world.open.len() < row.clients && world.calls.len() < row.count {
            world.begin(row);
        }
        if world.open.is_empty() {
            return (Task { init: ValueId::NIL, calls: world.calls }, values);
        }
        world.proceed(row);
    }
}

/// Name, clients, operations, values, crashed writes, and the value of the wrong read.
type Shape = (&'static str, usize, usize, usize, usize, &'static str);

#[rustfmt::skip]
const ROWS: [Shape; 35] = [
    ("10c 10k", 10, 10_000, 5, 0, ""),
    ("10c 10k stale", 10, 10_000, 5, 0, "stale"),
    ("20c 1k", 20, 1_000, 5, 0, ""),
    ("10c 100k", 10, 100_000, 5, 0, ""),
    ("5c 1k 10cr stale", 5, 1_000, 5, 10, "stale"),
    ("5c 1k 20cr stale", 5, 1_000, 5, 20, "stale"),
    ("10c 10k unique", 10, 10_000, 1_000_000, 0, ""),
    ("10c 1M rw unique", 10, 1_000_000, 4_000_000, 0, ""),
    ("10c 1M rw unique stale", 10, 1_000_000, 4_000_000, 0, "stale"),
    ("8c 20k 100cr rw unique", 8, 20_000, 1_000_000, 100, ""),
    ("40c 1k never", 40, 1_000, 5, 0, "never"),
    ("4c 50k", 4, 50_000, 5, 0, ""),
    ("8c 200k", 8, 200_000, 5, 0, ""),
    ("8c 200k never", 8, 200_000, 5, 0, "never"),
    ("8c 200k unique", 8, 200_000, 1_000_000, 0, ""),
    ("16c 10k", 16, 10_000, 5, 0, ""),
    ("16c 100k", 16, 100_000, 5, 0, ""),
    ("16c 10k never", 16, 10_000, 5, 0, "never"),
    ("16c 10k stale", 16, 10_000, 5, 0, "stale"),
    ("32c 1k", 32, 1_000, 5, 0, ""),
    ("32c 1k never", 32, 1_000, 5, 0, "never"),
    ("40c 1k", 40, 1_000, 5, 0, ""),
    ("40c 10k", 40, 10_000, 5, 0, ""),
    ("100c 10k", 100, 10_000, 5, 0, ""),
    ("20c 10k", 20, 10_000, 5, 0, ""),
    ("6c 500 25cr", 6, 500, 5, 25, ""),
    ("6c 500 25cr never", 6, 500, 5, 25, "never"),
    ("6c 500 25cr stale", 6, 500, 5, 25, "stale"),
    ("8c 20k 100cr", 8, 20_000, 5, 100, ""),
    ("8c 20k 100cr never", 8, 20_000, 5, 100, "never"),
    ("8c 20k 100cr stale", 8, 20_000, 5, 100, "stale"),
    ("8c 20k 100cr unique", 8, 20_000, 1_000_000, 100, ""),
    ("8c 20k 100cr unique never", 8, 20_000, 1_000_000, 100, "never"),
    ("5c 100k", 5, 100_000, 5, 0, ""),
    ("8c 2M", 8, 2_000_000, 5, 0, ""),
];

/// All rows of the table.
pub fn rows() -> [Row; 35] {
    ROWS.map(|(name, clients, count, domain, crashed, broken)| Row {
        name,
        clients,
        count,
        domain,
        crashed,
        cas: !name.contains("rw"),
        broken,
    })
}
