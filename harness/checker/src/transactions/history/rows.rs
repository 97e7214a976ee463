//! The maps of rows that `init` creates and that predicate reads return.
//!
//! The keys of a map are texts, also if the micro-operations have numbers. So the rows get their keys only at the end, when all
//! keys are known.

use std::collections::BTreeMap;

use foldhash::HashMap;
use ordalia_history::verdict::text;
use ordalia_history::{Outcome, Value};
use serde_json::json;

use super::predicate::{Predicate, Query};
use super::tables::Tables;
use super::{Access, Atom, Flaw, Op, TransactionEventError, TransactionHistory, absence};
use crate::transactions::{Id, NONE};

/// The key of a row as the file has it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Name {
    object: Atom,
    key: Atom,
    /// Whether it is the key of a map, which may stand for a number.
    is_of_map: bool,
}

type Row = (Name, Atom);

struct Init {
    txn: Id,
    object: Atom,
    rows: Vec<Row>,
}

#[derive(Default)]
pub(super) struct Rows {
    inits: Vec<Init>,
    /// The rows of each of the history's queries.
    results: Vec<Vec<Row>>,
    keys: HashMap<Name, Id>,
    pub bytes: usize,
}

impl Rows {
    /// Takes the values of the invocation and the completion of the last transaction, which is an `init`.
    pub fn init(&mut self, history: &mut TransactionHistory, object: Option<&Value>, values: [&Value; 2]) {
        let object = history.atoms.intern(object.unwrap_or(&Value::Null));
        let merged: BTreeMap<_, _> = values.into_iter().filter_map(Value::as_object).flatten().collect();
        let rows = merged.into_iter().map(|(key, value)| (key.as_str().into(), value));
        let rows = self.rows(history, object, true, rows);
        self.inits.push(Init { txn: history.count() - 1, object, rows });
    }

    /// Takes a predicate read of the last transaction.
    pub fn query(
        &mut self,
        history: &mut TransactionHistory,
        object: Option<&Value>,
        predicate: &Value,
        result: &Value,
    ) -> Result<(), TransactionEventError> {
        let object = history.atoms.intern(object.unwrap_or(&Value::Null));
        let is_pair = |row: &Value| row.as_array().is_some_and(|row| row.len() == 2);
        let rows = match result {
            Value::Null => Vec::new(),
            Value::Object(rows) => {
                self.rows(history, object, true, rows.iter().map(|(key, value)| (key.as_str().into(), value)))
            }
            Value::Array(rows) if rows.iter().all(is_pair) => {
                self.rows(history, object, false, rows.iter().map(|row| (row[0].clone(), &row[1])))
            }
            _ => {
                return Err(TransactionEventError::Malformed(format!(
                    "expected the rows of a predicate read, as a map or as a list of [key value], found {}",
                    text::value(result)
                )));
            }
        };
        self.results.push(rows);
        let txn = history.count() - 1;
        let at = history.ops.unclosed();
        history.queries.push(Query { txn, ops: at..at, predicate: Predicate::new(predicate), object });
        Ok(())
    }

    /// A row whose value is nil does not exist.
    fn rows<'a>(
        &mut self,
        history: &mut TransactionHistory,
        object: Atom,
        is_of_map: bool,
        rows: impl Iterator<Item = (Value, &'a Value)>,
    ) -> Vec<Row> {
        let TransactionHistory { atoms, assumptions, .. } = history;
        let row = |(key, value): (Value, &Value)| {
            let value = if *value == assumptions.initial { Atom::NIL } else { atoms.intern(value) };
            (Name { object, key: atoms.intern(&key), is_of_map }, value)
        };
        let rows: Vec<Row> = rows.filter(|(_, value)| !value.is_null()).map(row).collect();
        self.bytes += 128 + 80 * rows.len();
        rows
    }

    fn key(&mut self, tables: &mut Tables, name: Name) -> Id {
        *self.keys.entry(name).or_insert_with(|| {
            let object = tables.history.atoms.value(name.object);
            let key = tables.history.atoms.value(name.key);
            let scoped = |key: Value| if object.is_null() { key } else { json!([object, key]) };
            let parsed = if name.is_of_map {
                key.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok())
            } else {
                None
            };
            let key = scoped(key);
            let key = match parsed {
                Some(parsed) if !tables.has_key(&key) => scoped(parsed),
                _ => key,
            };
            let key = tables.history.atoms.intern(&key);
            tables.key(key)
        })
    }

    fn ops(&mut self, tables: &mut Tables, rows: &[Row], kind: Access) -> Vec<Op> {
        let op = |&(name, value): &Row| {
            let key = self.key(tables, name);
            // Lists are empty at first anyway.
            if tables.history.is_list(key) && tables.history.atoms.value(value) == json!([]) {
                return None;
            }
            tables.use_as(key, false);
            Some(Op { version: tables.version(key, value), key, kind })
        };
        rows.iter().filter_map(op).collect()
    }

    /// The history with the reads and writes of all rows.
    pub fn finish(mut self, mut tables: Tables) -> TransactionHistory {
        let is_plain = self.inits.is_empty() && self.results.is_empty() && !tables.history.has_deletes;
        let writes = self.apply_inits(&mut tables);
        let results = (0..).zip(std::mem::take(&mut self.results));
        let results: Vec<_> =
            results.map(|(id, rows)| self.ops(&mut tables, &rows, Access::Row(id))).collect();
        tables.close();
        if !is_plain {
            absence::infer(&mut tables, &writes, &results);
        }
        tables.history
    }

    /// An `init` that was ok before any other use of its rows gives them their initial values. Any other one is an ordinary
    /// transaction; these are returned with their writes.
    fn apply_inits(&mut self, tables: &mut Tables) -> BTreeMap<Id, Vec<Op>> {
        let inits = std::mem::take(&mut self.inits);
        let ops: Vec<_> = inits.iter().map(|init| self.ops(tables, &init.rows, Access::Write)).collect();
        let mut writes = BTreeMap::new();
        if inits.is_empty() {
            return writes;
        }
        let uses = FirstUses::new(&tables.history, inits.iter().map(|init| init.txn).zip(&ops));
        for (init, ops) in inits.iter().zip(ops) {
            if uses.all_follow(&tables.history, init, &ops) {
                for op in &ops {
                    make_initial(tables, op);
                }
            } else {
                for op in &ops {
                    tables.write(init.txn, op.key, op.version);
                }
                writes.insert(init.txn, ops);
            }
        }
        writes
    }
}

fn make_initial(tables: &mut Tables, op: &Op) {
    let history = &mut tables.history;
    history.keys[op.key as usize].first_value = history.versions[op.version as usize].value;
    if history.outcome_of(op.version).is_some_and(|outcome| outcome != Outcome::Fail) {
        tables.flaw(op.key, Flaw::InitialAgain);
    }
}

/// The first events at which keys and objects were used by transactions that may have committed.
struct FirstUses {
    /// The two earliest invocations per key. One of them may be the `init` itself.
    keys: Vec<[u32; 2]>,
    /// For each object, the earliest invocation with a predicate read.
    objects: HashMap<Atom, u32>,
}

impl FirstUses {
    fn new<'a>(history: &TransactionHistory, inits: impl Iterator<Item = (Id, &'a Vec<Op>)>) -> Self {
        let mut uses = Self { keys: vec![[NONE; 2]; history.keys.len()], objects: HashMap::default() };
        let of_inits = inits.flat_map(|(txn, ops)| ops.iter().map(move |op| (txn, *op)));
        for (txn, op) in history.ops.pairs().chain(of_inits) {
            let txn = history.txn(txn);
            let first = &mut uses.keys[op.key as usize];
            if txn.outcome != Outcome::Fail && txn.events[0] < first[1] {
                *first = [first[0].min(txn.events[0]), first[0].max(txn.events[0])];
            }
        }
        for query in &history.queries {
            let first = uses.objects.entry(query.object).or_insert(NONE);
            *first = history.txn(query.txn).events[0].min(*first);
        }
        uses
    }

    fn all_follow(&self, history: &TransactionHistory, init: &Init, ops: &[Op]) -> bool {
        let txn = history.txn(init.txn);
        let is_first = |[first, second]: [u32; 2]| first == txn.events[0] && second > txn.events[1];
        txn.outcome == Outcome::Ok
            && history.assumptions.initial.is_null()
            && self.objects.get(&init.object).is_none_or(|first| *first > txn.events[1])
            && ops.iter().all(|op| is_first(self.keys[op.key as usize]))
    }
}
