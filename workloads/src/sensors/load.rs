//! The load phase: concurrent clients read the counter and the configuration, and occasionally change a
//! setting.

use ordalia_generator::{Context, Generator, NextOp, Op};
use ordalia_history::{Event, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::plan::{ADDRESS, PERIOD, Plan};

/// Gives the mix and the changes separate random streams.
const MIX_SEED: u64 = 0x7265_6164;

/// An endless generator without a pace.
#[derive(Debug)]
pub(super) struct Load {
    plan: Plan,
    rng: ChaCha8Rng,
    /// The probability that an operation is a change.
    change_share: f64,
    invoked: usize,
}

impl Load {
    /// Creates a load for `rate` operations per second. Only about one operation per second changes a setting, because the
    /// sensors need time to apply a change.
    pub(super) fn new(seed: u64, rate: f64, period_ms: Option<u64>) -> Self {
        Self {
            plan: Plan::new(seed, period_ms),
            rng: ChaCha8Rng::seed_from_u64(seed ^ MIX_SEED),
            change_share: 1.0 / rate.max(2.0),
            invoked: 0,
        }
    }
}

impl Generator for Load {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if context.free.is_empty() {
            return NextOp::Pending { until: None };
        }
        // The clients take turns, so that consecutive reads go to different nodes.
        let thread = context.free[self.invoked % context.free.len()];
        self.invoked += 1;
        let op = if self.rng.random_bool(self.change_share) {
            self.plan.sample()
        } else {
            // The counter changes most often, so it gets half of the reads.
            match self.rng.random_range(0..4) {
                0 => configuration_read(PERIOD),
                1 => configuration_read(ADDRESS),
                _ => counter_read(),
            }
        };
        NextOp::Op { op, thread, intended: context.time }
    }

    fn update(&mut self, _: &Context<'_>, event: &Event) {
        self.plan.observe(event);
    }
}

pub(super) fn counter_read() -> Op {
    Op { f: "counter_read", key: None, value: Value::Null }
}

pub(super) fn configuration_read(name: &str) -> Op {
    Op { f: "configuration_read", key: Some(name.into()), value: Value::Null }
}
