//! Workloads of transactions. The checker `isolation` judges them, at the level that the target claims.

mod bank;
mod plan;

use std::collections::BTreeMap;

pub(crate) use bank::Bank;
use ordalia_checker::transactions::{Isolation, Level};
use ordalia_checker::{Checker, CheckerInfo, ClaimInfo, WRITING_TXN};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::{Operation, Value};
use ordalia_judge::Stats;
use ordalia_node::Body;
use ordalia_vocabulary::txn::{ISOLATION, MicroOp, Txn, TxnOk};
use plan::{Plan, read};
use serde_json::json;

use crate::shared::claims;
use crate::shared::settings::with_general;

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = Txn::TYPES;
/// The keys of one final read.
const FINAL_KEYS: u64 = 16;

/// The checker of these workloads.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: Isolation::NAME,
    about: "transactions have no anomaly that their isolation level forbids; see --level, and --claim for runs",
    make: |_| Box::new(Isolation(Level::STRICT)),
}];

/// What the transactions look like.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Pattern {
    ListAppend,
    RwRegister,
    Mini,
    LongFork,
    WriteSkew,
}

/// The workload of transactions with this pattern.
pub(crate) struct Transactions(pub Pattern, pub WorkloadSettings);

fn operation(steps: &[MicroOp]) -> Op {
    Op { f: "txn", key: None, value: json!(steps) }
}

/// The steps of a request with what they have read; `None` if the reply is not that.
fn results(request: &Body, reply: &Reply) -> Option<Vec<MicroOp>> {
    let Txn { txn: asked } = request.read().ok()?;
    let TxnOk { txn: done } = reply.answer()?;
    let result = |(asked, done): (&MicroOp, MicroOp)| {
        (asked.0 == done.0 && asked.key() == done.key())
            .then(|| if asked.writes() { asked.clone() } else { MicroOp(done.0, asked.1.clone(), done.2) })
    };
    (asked.len() == done.len()).then(|| asked.iter().zip(done).map(result).collect())?
}

/// Whether a transaction has read a value that it did not write itself.
fn reads_from_another(txn: &Operation) -> bool {
    let steps = txn.output.as_array().map_or(&[][..], Vec::as_slice);
    steps.iter().filter(|step| step[0] == "r").any(|read| {
        let is_own = |value: &Value| {
            steps.iter().any(|step| step[0] != "r" && step[1] == read[1] && step[2] == *value)
        };
        let values = read[2].as_array().map_or(std::slice::from_ref(&read[2]), Vec::as_slice);
        values.iter().any(|value| !value.is_null() && !is_own(value))
    })
}

impl Workload for Transactions {
    fn load(&self) -> Box<dyn Generator> {
        let mut plan = Plan::new(self.0, &self.1);
        self.1.paced(generators::ops(std::iter::repeat_with(move || operation(&plan.transaction()))))
    }

    /// Reads every key, so that the last writes have an order too.
    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        let mut plan = Plan::new(self.0, &self.1);
        for _ in 0..invoked {
            drop(plan.transaction());
        }
        let reads = |first| operation(&(first..first + FINAL_KEYS).map(read).collect::<Vec<_>>());
        Box::new(generators::ops((0..=plan.keys).step_by(FINAL_KEYS as usize).map(reads)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        Body::new(&json!({"type": "txn", "txn": op.value}))
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        results(request, &reply)
            .map_or_else(|| Completion::unanswered(op, reply), |steps| Completion::ok(json!(steps)))
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default().expecting(["txn"]).observing(&[WRITING_TXN], reads_from_another);
        with_general(claims::default_checkers(self.claims()), stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        claims::levels()
    }

    fn claim_of_options(&self, options: &BTreeMap<String, String>) -> Option<String> {
        let level: Level = options.get(ISOLATION)?.parse().ok()?;
        Some(level.to_string())
    }
}
