//! Optimistic transactions (Kung and Robinson 1981).
//!
//! The node that receives a transaction copies the keys that the transaction accesses from its local state, which
//! may be stale. This copy is the transaction's *snapshot*. The transaction and its snapshot then go through the
//! log and are validated when applied.
//!
//! | `--isolation` | on a write conflict | reads see | a read-only transaction |
//! |---|---|---|---|
//! | `strict-serializable` | aborts | the current state | goes through the log |
//! | `serializable` | aborts | the current state | is served from the snapshot |
//! | `repeatable-read` | aborts | the current state, but ranges omit keys created since the snapshot | is served from the snapshot |
//! | `snapshot-isolation` | aborts | the snapshot | is served from the snapshot |
//! | `read-committed` | writes anyway | the snapshot, until the transaction writes that key | is served from the snapshot |
//! | `read-uncommitted` | aborts | the snapshot | also sees the latest writes that its node has proposed |

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use ordalia_node::{Key, NodeConfig, OptionInfo, Value};
use ordalia_vocabulary::scan::listed;
use ordalia_vocabulary::txn::{self, MicroOp, MicroOpType};
use serde::{Deserialize, Serialize};

use crate::kv::Response;

const ISOLATIONS: &[&str] = &[
    "strict-serializable",
    "serializable",
    "repeatable-read",
    "snapshot-isolation",
    "read-committed",
    "read-uncommitted",
];
const ISOLATION: OptionInfo =
    OptionInfo::one_of(txn::ISOLATION, ISOLATIONS, "the transaction isolation level");
pub(crate) const OPTIONS: &[OptionInfo] = &[ISOLATION];

ordalia_node::bugs! {
    LostUpdate = "lost-update", "a transaction commits even though a key that it read and wrote was modified concurrently";
    DirtyRead = "dirty-read", "a transaction sees writes that have been proposed but not committed";
    WriteSkew = "write-skew", "only the keys that a transaction writes are validated";
    StaleSnapshot = "stale-snapshot", "a read-only transaction is served by a node that may be lagging";
    HalfCommit = "half-commit", "only the first key that a transaction writes is stored";
    Phantom = "phantom", "a transaction commits even though a key was inserted into a range that it read";
}

type Values = BTreeMap<Key, Value>;

/// How a transaction is validated when it is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Validation {
    Full,
    /// Like `Full`, but range reads omit keys created since the snapshot, which allows phantoms.
    OfRows,
    OfWrites,
    None,
    /// A planted bug: like `Full`, but stores only the first key that the transaction writes.
    HalfCommit,
}

/// A transaction in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    steps: Vec<MicroOp>,
    snapshot: Values,
    validation: Validation,
    /// Another transaction's proposed writes, which this transaction sees whether or not they were committed. Empty
    /// unless dirty reads are enabled.
    dirty: Vec<MicroOp>,
}

/// Turns a node's transaction requests into proposals.
#[derive(Debug)]
pub(crate) struct Proposer {
    validation: Validation,
    reads_locally: bool,
    /// The writes that this node proposed most recently. `None` unless dirty reads are enabled.
    dirty: Option<Vec<MicroOp>>,
}

impl Proposer {
    pub fn new(config: &NodeConfig) -> Self {
        let bugs = Bugs::among(&config.bugs);
        let isolation = ISOLATION.text(&config.options);
        let validation = match isolation {
            _ if bugs.has(Bug::HalfCommit) => Validation::HalfCommit,
            _ if bugs.has(Bug::LostUpdate) || isolation == "read-committed" => Validation::None,
            _ if bugs.has(Bug::Phantom) || isolation == "repeatable-read" => Validation::OfRows,
            "strict-serializable" | "serializable" if !bugs.has(Bug::WriteSkew) => Validation::Full,
            _ => Validation::OfWrites,
        };
        let dirty = (bugs.has(Bug::DirtyRead) || isolation == "read-uncommitted").then(Vec::new);
        Self {
            validation,
            reads_locally: bugs.has(Bug::StaleSnapshot) || isolation != ISOLATION.default,
            dirty,
        }
    }

    /// Starts a transaction. Returns `Ok` with a proposal for the log, or `Err` with the response if the
    /// transaction is read-only and was served locally.
    pub fn begin(&mut self, steps: Vec<MicroOp>, state: &Values) -> Result<Proposal, Response> {
        let mut snapshot = copy_accessed(&steps, state);
        if steps.iter().any(MicroOp::writes) {
            if let Some(dirty) = &mut self.dirty {
                *dirty = steps.iter().filter(|step| step.writes()).cloned().collect();
            }
            return Ok(Proposal { steps, snapshot, validation: self.validation, dirty: Vec::new() });
        }
        let proposal = Proposal {
            steps,
            snapshot: Values::new(),
            validation: Validation::Full,
            dirty: self.dirty.clone().unwrap_or_default(),
        };
        if self.reads_locally { Err(proposal.commit(&mut snapshot)) } else { Ok(proposal) }
    }
}

/// Copies the keys that `steps` read or write out of `state`.
fn copy_accessed(steps: &[MicroOp], state: &Values) -> Values {
    let mut subset = Values::new();
    for step in steps {
        if let Some(range) = step.range() {
            subset.extend(range.rows(state));
        } else if let Some((key, value)) = state.get_key_value(&step.key()) {
            subset.insert(key.clone(), value.clone());
        }
    }
    subset
}

impl Proposal {
    pub(crate) fn values(&self) -> impl Iterator<Item = &Value> {
        self.steps.iter().chain(&self.dirty).flat_map(|step| [&step.1, &step.2]).chain(self.snapshot.values())
    }

    pub(crate) fn commit(&self, state: &mut Values) -> Response {
        let written: Vec<Key> = self.steps.iter().filter(|step| step.writes()).map(MicroOp::key).collect();
        if self.validation != Validation::None
            && written.iter().any(|key| self.snapshot.get(key) != state.get(key))
        {
            return Response::Aborted;
        }
        // With full validation the transaction sees the current state, so it needs no private copy of its keys.
        if self.validation == Validation::Full && self.dirty.is_empty() {
            return self.apply_in_place(state);
        }
        let is_stale = matches!(self.validation, Validation::OfWrites | Validation::None);
        let mut view = if is_stale { self.snapshot.clone() } else { copy_accessed(&self.steps, state) };
        if self.validation == Validation::OfRows {
            let is_named = |key: &Key| self.steps.iter().any(|step| step.key() == *key);
            view.retain(|key, _| self.snapshot.contains_key(key) || is_named(key));
        }
        let mut steps = self.steps.clone();
        for mut write in self.dirty.iter().cloned() {
            let value = view.entry(write.key()).or_default();
            if value.as_array().is_none_or(|list| !list.contains(&write.2)) {
                write.apply(value);
            }
        }
        for step in &mut steps {
            if let Some(range) = step.range() {
                step.2 = listed(range.rows(&view));
                continue;
            }
            let key = step.key();
            let is_lost = self.validation == Validation::HalfCommit && written.first() != Some(&step.key());
            let value = view.entry(key.clone()).or_default();
            // An append does not read the list, so apply it to the current value rather than to the snapshot.
            // Concurrent appends are then preserved even without validation.
            if step.0 == MicroOpType::Append && !is_lost {
                *value = state.get(&key).cloned().unwrap_or_default();
            }
            step.apply(value);
            state.extend((step.writes() && !is_lost).then(|| (key, value.clone())));
        }
        Response::Committed(steps)
    }

    fn apply_in_place(&self, state: &mut Values) -> Response {
        let mut steps = self.steps.clone();
        for step in &mut steps {
            if let Some(range) = step.range() {
                step.2 = listed(range.rows(state));
                continue;
            }
            match state.entry(step.key()) {
                Entry::Vacant(_) if !step.writes() => step.apply(&mut Value::Null),
                entry => step.apply(entry.or_default()),
            }
        }
        Response::Committed(steps)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the result of a range read in a transaction that inserts `b`, while a concurrent transaction inserts
    /// `c`.
    fn rows(validation: Validation) -> Value {
        let steps =
            serde_json::from_value(json!([["w", "b", 2], ["rp", ["range", "a", "z"], null]])).unwrap();
        let mut state = Values::from([(Key::new("a"), json!(1))]);
        let mut proposer = Proposer { validation, reads_locally: false, dirty: None };
        let proposal = proposer.begin(steps, &state).unwrap();
        state.insert(Key::new("c"), json!(3));
        let Response::Committed(steps) = proposal.commit(&mut state) else { panic!("it was aborted") };
        steps[1].2.clone()
    }

    #[test]
    fn only_full_validation_sees_concurrent_inserts() {
        assert_eq!(rows(Validation::Full), json!([["a", 1], ["b", 2], ["c", 3]]));
        for validation in [Validation::OfRows, Validation::OfWrites] {
            assert_eq!(rows(validation), json!([["a", 1], ["b", 2]]));
        }
    }
}
