//! Accounts with transfers between them, and a read of all balances.
//!
//! The operations are the ones of the [`bank` checker](crate::properties::Bank). An account that a read omits has a balance of 0.
//! Without an initial value, the first read determines the balances.

use std::collections::BTreeMap;

use ordalia_history::{Operation, Outcome, Value};

use super::words::ParseContext;
use crate::linearizable::model_info::{ModelError, ModelInfo, checker};
use crate::linearizable::{Model, ParsedOp, UnsupportedOperation, ValueId, ValueInterner};
use crate::properties::balances;

/// The entry of the model `bank` in the list of models.
pub(super) const INFO: ModelInfo = ModelInfo {
    name: "bank",
    about: "accounts: transfer, read of all balances; initial value is a map, or else the first read",
    make: |initial, algorithm| {
        let initial = initial.filter(|initial| !initial.is_null());
        match initial.filter(|initial| balances(initial).is_none()) {
            Some(other) => Err(ModelError::initial("bank", BALANCES, other)),
            None => checker(Bank { initial: initial.cloned() }, algorithm),
        }
    },
    fits: |names| names.has(&["transfer"], &["read"]),
};

const BALANCES: &str = "a map from accounts to integers";

/// The balances that are not 0.
type Balances = BTreeMap<ValueId, i128>;

struct Bank {
    initial: Option<Value>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum BankOp {
    Transfer { from: ValueId, to: ValueId, amount: i64 },
    Read(Balances),
}

/// The keys of a JSON map are strings, so the account 1 is the account "1".
fn account(name: &Value, values: &mut ValueInterner) -> ValueId {
    if name.is_string() { values.intern(name) } else { values.intern(&name.to_string().into()) }
}

fn parse_balances(value: &Value, values: &mut ValueInterner) -> Option<Balances> {
    let entry = |(name, balance): (String, Option<i128>)| {
        Some((account(&name.into(), values), balance.filter(|balance| *balance != 0)?))
    };
    Some(balances(value)?.into_iter().filter_map(entry).collect())
}

fn show_balances(balances: &Balances, values: &ValueInterner) -> String {
    let entries = balances.iter().map(|(name, balance)| format!("{}: {balance}", values.text(*name)));
    format!("{{{}}}", Vec::from_iter(entries).join(", "))
}

impl Model for Bank {
    /// `None` until the balances are known.
    type State = Option<Balances>;
    type Op = BankOp;

    fn name(&self) -> &'static str {
        "bank"
    }

    fn object(&self) -> &'static str {
        "bank"
    }

    fn init(&self, values: &mut ValueInterner) -> Self::State {
        parse_balances(self.initial.as_ref()?, values)
    }

    fn parse(
        &self,
        operation: &Operation,
        values: &mut ValueInterner,
    ) -> Result<ParsedOp<BankOp>, UnsupportedOperation> {
        let context = ParseContext { model: "bank", operation };
        let input = &operation.input;
        let op = match (operation.f.as_str(), input.get("from"), input.get("to"), input["amount"].as_i64()) {
            ("transfer", Some(from), Some(to), Some(amount)) => {
                BankOp::Transfer { from: account(from, values), to: account(to, values), amount }
            }
            ("transfer", ..) => return Err(context.input(r#"{"from", "to", "amount"}"#)),
            ("read", ..) if operation.outcome != Outcome::Ok => return Ok(ParsedOp::Ignored),
            ("read", ..) => BankOp::Read(
                parse_balances(&operation.output, values).ok_or_else(|| context.output(BALANCES))?,
            ),
            _ => return Err(context.name("transfer or read")),
        };
        Ok(ParsedOp::update(op, operation.outcome))
    }

    fn step(&self, state: &Self::State, op: &BankOp) -> Option<Self::State> {
        match (state, op) {
            (None, BankOp::Transfer { .. }) => Some(None),
            (Some(before), BankOp::Transfer { from, to, amount }) => {
                let mut after = before.clone();
                *after.entry(*from).or_default() -= i128::from(*amount);
                *after.entry(*to).or_default() += i128::from(*amount);
                after.retain(|_, balance| *balance != 0);
                Some(Some(after))
            }
            (_, BankOp::Read(read)) => {
                state.as_ref().is_none_or(|known| known == read).then(|| Some(read.clone()))
            }
        }
    }

    fn heap_bytes(&self, state: &Self::State) -> usize {
        // A node of the map has room for eleven entries.
        state.as_ref().map_or(0, |known| (known.len() + 11) * size_of::<(ValueId, i128)>())
    }

    fn is_observation(&self, op: &BankOp) -> bool {
        self.initial.is_some() && matches!(op, BankOp::Read(_))
    }

    fn depends_on_state(&self, op: &BankOp) -> bool {
        matches!(op, BankOp::Read(_))
    }

    /// Any result is legal for a read that determines the initial balances.
    fn min_observations(&self) -> usize {
        if self.initial.is_some() { 1 } else { 2 }
    }

    fn state_after(&self, op: &BankOp) -> Option<Self::State> {
        if let BankOp::Read(read) = op { Some(Some(read.clone())) } else { None }
    }

    fn show_state(&self, state: &Self::State, values: &ValueInterner) -> String {
        state.as_ref().map_or_else(|| "unknown".to_owned(), |known| show_balances(known, values))
    }

    fn show(&self, op: &BankOp, values: &ValueInterner) -> String {
        match op {
            BankOp::Transfer { from, to, amount } => {
                format!("transfer {amount} from {} to {}", values.text(*from), values.text(*to))
            }
            BankOp::Read(read) => format!("read {}", show_balances(read, values)),
        }
    }

    fn claim(&self, op: &BankOp, values: &ValueInterner) -> String {
        match op {
            BankOp::Transfer { amount, .. } => format!("transferred {amount}"),
            BankOp::Read(read) => format!("returned {}", show_balances(read, values)),
        }
    }

    fn legal(&self, state: &Self::State, op: &BankOp, values: &ValueInterner) -> String {
        match (state, op) {
            (Some(known), BankOp::Read(_)) => format!("read {}", show_balances(known, values)),
            _ => self.show(op, values),
        }
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::Process;
    use serde_json::json;

    use super::*;
    use crate::certificate::{HistoryFingerprint, KeyLinearization};
    use crate::{Budget, Certificate, History, Verdict};

    /// Judges a transfer of 30 with this outcome, between two reads.
    fn verdict(initial: Option<&Value>, outcome: Outcome, last: [i64; 2]) -> Verdict {
        let steps = vec![
            ("read", json!({"0": 30, "1": 100}), Outcome::Ok),
            ("transfer", json!({"from": 0, "to": 1, "amount": 30}), outcome),
            ("read", json!(last), Outcome::Ok),
        ];
        judge(initial, steps)
    }

    fn judge(initial: Option<&Value>, steps: Vec<(&str, Value, Outcome)>) -> Verdict {
        (INFO.make)(initial, "auto").unwrap().check(&history(steps), &Budget::default()).valid
    }

    fn history(steps: Vec<(&str, Value, Outcome)>) -> History {
        let operation = |(step, (f, value, outcome)): (u64, (&str, Value, Outcome))| Operation {
            process: Process::Client(step),
            f: f.into(),
            key: None,
            input: if f == "read" { Value::Null } else { value.clone() },
            output: value,
            outcome,
            error: None,
            node: None,
            invoked_ns: 2 * step,
            intended_ns: None,
            completed_ns: Some(2 * step + 1),
            invoke_index: 2 * step,
            complete_index: Some(2 * step + 1),
        };
        History { events: Vec::new(), operations: (0..).zip(steps).map(operation).collect() }
    }

    fn reads(count: usize) -> History {
        history(vec![("read", json!([5]), Outcome::Ok); count])
    }

    #[test]
    fn a_read_must_see_exactly_the_transfers_that_may_have_happened() {
        let verdicts = |outcome| [[0, 130], [30, 100]].map(|last| verdict(None, outcome, last));
        assert_eq!(verdicts(Outcome::Ok), [Verdict::Valid, Verdict::Invalid]);
        assert_eq!(verdicts(Outcome::Fail), [Verdict::Invalid, Verdict::Valid]);
        assert_eq!(verdicts(Outcome::Info), [Verdict::Valid, Verdict::Valid]);
    }

    #[test]
    fn a_single_read_proves_nothing_without_initial_balances() {
        let verdict = |initial| judge(initial, vec![("read", json!([5]), Outcome::Ok)]);
        assert_eq!([verdict(None), verdict(Some(&json!([5])))], [Verdict::Unknown, Verdict::Valid]);
        let reasons = (INFO.make)(None, "auto").unwrap().check(&reads(1), &Budget::default()).reasons();
        assert!(reasons[0].contains("without an initial state, 2 completed operations"), "{reasons:?}");
    }

    #[test]
    fn the_online_checker_needs_a_second_read_too() {
        let checker = (INFO.make)(None, "auto").unwrap();
        let verdict = |count| {
            let mut online = checker.online(&Budget::default()).unwrap();
            for read in reads(count).operations {
                let open = Operation { outcome: Outcome::Info, complete_index: None, ..read.clone() };
                online.invoked(&open);
                online.completed(&read);
            }
            online.finish(&|_| Some(reads(count))).0.valid
        };
        assert_eq!([verdict(1), verdict(2)], [Verdict::Unknown, Verdict::Valid]);
    }

    #[test]
    fn a_certificate_needs_a_second_read_too() {
        let is_verified = |count| {
            let history = reads(count);
            let linearization = history.operations.iter().map(|read| read.invoke_index).collect();
            let certificate = Certificate {
                version: 1,
                model: "bank".to_owned(),
                initial: None,
                history: HistoryFingerprint::new(&history.operations),
                valid: true,
                keys: vec![KeyLinearization { key: None, linearization }],
                violation: None,
            };
            (INFO.make)(None, "auto").unwrap().verify(&history, &certificate).is_ok()
        };
        assert_eq!([is_verified(1), is_verified(2)], [false, true]);
    }

    #[test]
    fn the_first_read_is_checked_against_the_initial_balances() {
        let verdicts =
            [[30, 100], [65, 65]].map(|initial| verdict(Some(&json!(initial)), Outcome::Ok, [0, 130]));
        assert_eq!(verdicts, [Verdict::Valid, Verdict::Invalid]);
    }
}
