//! The events of a part of a history. It has no anomaly that the whole history does not have.

use std::collections::BTreeMap;

use ordalia_history::{Event, EventType, Process, Value};
use serde_json::{Map, json};

use crate::transactions::history::{Access, INIT, Op, Step};
use crate::transactions::{Id, NONE, TransactionHistory};

/// Some transactions on some keys. Both lists are sorted.
pub(crate) struct Part<'a> {
    pub history: &'a TransactionHistory,
    pub txns: &'a [Id],
    pub keys: &'a [Id],
    /// The only key that is kept even if it has a flaw.
    pub duplicated: Id,
}

impl Part<'_> {
    pub fn events(&self) -> Vec<Event> {
        let mut events: Vec<Event> = self.txns.iter().flat_map(|txn| self.events_of(*txn)).collect();
        events.sort_by_key(|event| event.index);
        let first = events.first().map_or((Process::Client(0), 0), |event| (event.process, event.time));
        (0..)
            .zip(self.inits(first).into_iter().chain(events))
            .map(|(index, event)| Event { index, ..event })
            .collect()
    }

    /// The events that give the keys their initial values, with this process and time.
    fn inits(&self, (process, time): (Process, u64)) -> Vec<Event> {
        let mut objects: BTreeMap<String, (Option<Value>, Map<String, Value>)> = BTreeMap::new();
        for &key in self.keys.iter().filter(|key| self.has_key(**key)) {
            let Some(value) = self.history.first_value(key) else { continue };
            let (object, name) = self.history.scoped(key);
            let name = name.as_str().map_or_else(|| name.to_string(), str::to_owned);
            objects.entry(json!(object).to_string()).or_insert((object, Map::new())).1.insert(name, value);
        }
        let kinds = &[EventType::Invoke, EventType::Ok][usize::from(!self.history.has_invocations)..];
        let events = objects.values().flat_map(|(object, rows)| {
            let event =
                |kind: &EventType| Event::new(0, time, process, *kind, INIT.into(), rows.clone().into());
            kinds.iter().map(event).map(|event| Event { key: object.clone(), ..event })
        });
        events.collect()
    }

    fn events_of(&self, id: Id) -> Vec<Event> {
        let history = self.history;
        let txn = self.history.txn(id);
        let (asked, mut done): (Vec<Value>, Vec<Value>) =
            history.steps(id).into_iter().filter_map(|step| self.micro_op(id, step)).unzip();
        done.extend(history.commit(id).map(|timestamp| json!(["commit", timestamp.to_value()])));
        let event = |end: usize, kind, ops: Vec<Value>| {
            let process = history.processes[txn.process as usize];
            Event {
                key: history.ops.get(id).first().and_then(|op| history.scoped(op.key).0),
                node: history.nodes[usize::from(txn.node)].clone(),
                ..Event::new(txn.events[end].into(), txn.times[end], process, kind, "txn".into(), ops.into())
            }
        };
        let outcome = [EventType::Ok, EventType::Fail, EventType::Info][txn.outcome as usize];
        let invocation = history.has_invocations.then(|| event(0, EventType::Invoke, asked));
        invocation.into_iter().chain([event(1, outcome, done)]).collect()
    }

    /// A step as it was invoked and as it completed; `None` if it is left out. Reads of lists lose the elements of the
    /// transactions that are left out.
    fn micro_op(&self, txn: Id, step: Step<'_>) -> Option<(Value, Value)> {
        let history = self.history;
        match step {
            Step::Item(op) => (self.has_key(op.key) && self.is_explained(txn, op)).then(|| {
                let seen: Vec<Id> =
                    history.seen(op).iter().copied().filter(|seen| self.has_version(*seen)).collect();
                (history.micro_op(*op, None), history.micro_op(*op, Some(&seen)))
            }),
            Step::Query(query, ops) => {
                let ops = ops.iter().filter(|op| self.has_key(op.key));
                let rows = ops.clone().filter(|op| op.kind == Access::Row(query));
                let rows: Value =
                    rows.map(|op| json!([history.scoped(op.key).1, history.value(op.version)])).collect();
                let predicate = history.predicate(query).to_value();
                let is_kept =
                    ops.clone().next().is_some() && ops.clone().all(|op| self.is_explained(txn, op));
                is_kept.then(|| (json!(["rp", predicate, null]), json!(["rp", predicate, rows])))
            }
        }
    }

    fn has_key(&self, key: Id) -> bool {
        self.keys.binary_search(&key).is_ok() && (self.history.is_judged(key) || key == self.duplicated)
    }

    fn has_version(&self, version: Id) -> bool {
        self.history.writer(version) == NONE || self.txns.binary_search(&self.history.writer(version)).is_ok()
    }

    /// Whether the part has each version that an operation on a register may have read.
    fn is_explained(&self, txn: Id, op: &Op) -> bool {
        match op.kind {
            Access::Write | Access::Prefix(_) | Access::Fork(_) => true,
            Access::Read | Access::Row(_) | Access::Absent(_) => self.has_version(op.version),
            Access::Open(query) => {
                self.history.explanations(txn, op.key, query).all(|version| self.has_version(version))
            }
        }
    }
}
