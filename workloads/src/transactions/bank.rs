//! `bank`: transfers between accounts whose balances start at 0 and may go negative. Every read must sum to
//! 0.

use ordalia_checker::transactions::Level;
use ordalia_checker::{Checker, properties};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::{Operation, Value};
use ordalia_node::Body;
use ordalia_vocabulary::txn::{MicroOp, MicroOpType, Txn};
use rand::RngExt;
use serde_json::json;

use super::{read, results};
use crate::shared::keys::rng;
use crate::shared::settings::{lenient_stats, with_general};

const READ: Op = Op { f: "read", key: None, value: Value::Null };

/// The generators and checkers for the `bank` workload.
pub(crate) struct Bank(pub WorkloadSettings);

impl Bank {
    fn accounts(&self) -> u64 {
        self.0.shape.keys_or(8).max(2)
    }
}

/// Whether an operation is a read that found money in an account.
fn shows_transfer(operation: &Operation) -> bool {
    let mut balances = operation.output.as_object().into_iter().flat_map(|accounts| accounts.values());
    operation.f == "read" && balances.any(|balance| balance.as_f64().is_some_and(|balance| balance != 0.0))
}

impl Workload for Bank {
    fn load(&self) -> Box<dyn Generator> {
        let accounts = self.accounts();
        let mut rng = rng(self.0.seed, 0);
        let next = move || {
            let from = rng.random_range(0..accounts);
            let value = json!({"from": from, "to": (from + rng.random_range(1..accounts)) % accounts, "amount": rng.random_range(1..=5)});
            if rng.random_bool(0.4) { READ } else { Op { f: "transfer", key: None, value } }
        };
        self.0.paced(generators::ops(std::iter::repeat_with(next)))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        vec![READ]
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let add =
            |account: &str, amount: i64| MicroOp(MicroOpType::Add, op.value[account].clone(), amount.into());
        let transfer =
            op.value["amount"].as_i64().map(|amount| vec![add("from", -amount), add("to", amount)]);
        Body::new(&Txn { txn: transfer.unwrap_or_else(|| (0..self.accounts()).map(read).collect()) })
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        let balance = |step: MicroOp| (step.key().0, if step.2.is_null() { 0.into() } else { step.2 });
        match (op.f, results(request, &reply)) {
            ("read", Some(steps)) => Completion::ok(steps.into_iter().map(balance).collect()),
            ("read", None) => Completion::unread(op, reply),
            (_, Some(_)) => Completion::ok(op.value.clone()),
            (_, None) => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let bank = properties::Bank { total: Some(0), allow_negative: true };
        let stats = lenient_stats().expecting(["read", "transfer"]).observing(&["transfer"], shows_transfer);
        with_general(vec![Box::new(bank)], stats)
    }

    /// Transfers and reads are transactions, so the invariant tests the isolation level.
    fn tests_claim(&self, claim: &str) -> bool {
        claim.parse::<Level>().is_ok()
    }
}
