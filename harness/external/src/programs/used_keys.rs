//! Tracks the keys that a workload program has used, so that the final phase can revisit them.

use std::collections::{BTreeSet, HashMap};

use ordalia_generator::Op;
use ordalia_history::Value;

/// The latest operation of each type on each key. Operations without a key are grouped under `None`.
#[derive(Default)]
pub(super) struct UsedKeys {
    /// Each key's operations, oldest first. Keys are in order of first use.
    operations: Vec<Vec<Op>>,
    positions: HashMap<Option<Value>, usize>,
}

impl UsedKeys {
    pub fn add(&mut self, op: &Op) {
        let position = *self.positions.entry(op.key.clone()).or_insert(self.operations.len());
        if position == self.operations.len() {
            self.operations.push(Vec::new());
        }
        self.operations[position].retain(|earlier| earlier.f != op.f);
        self.operations[position].push(op.clone());
    }

    /// Returns the distinct keys in order of first use.
    pub fn keys(&self) -> Vec<Value> {
        self.operations.iter().filter_map(|operations| operations[0].key.clone()).collect()
    }

    /// Returns one operation per key, choosing the one most likely to reveal its state: a read if possible, and
    /// otherwise an operation without arguments.
    pub fn revisits(&self, reads: &BTreeSet<String>) -> Vec<Op> {
        let is_read = |op: &&Op| reads.contains(op.f);
        // Only a read without arguments can be reused on another key.
        let any_read = self.operations.iter().flatten().find(|op| is_read(op) && op.value.is_null());
        let mut revisits = Vec::new();
        for operations in &self.operations {
            let own_read = operations.iter().rfind(is_read);
            let without_arguments = operations.iter().rfind(|op| op.value.is_null());
            if let Some(chosen) = own_read.or(any_read).or(without_arguments).or(operations.last()) {
                revisits.push(Op { key: operations[0].key.clone(), ..chosen.clone() });
            }
        }
        revisits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn revisits(reads: &[&str]) -> Vec<String> {
        let mut used = UsedKeys::default();
        for (f, key, value) in [("get", "a", Value::Null), ("put", "a", 1.into()), ("put", "b", 2.into())] {
            used.add(&Op { f, key: Some(key.into()), value });
        }
        let reads = reads.iter().map(|f| (*f).to_owned()).collect();
        used.revisits(&reads).iter().map(|op| format!("{} {}", op.f, op.key.as_ref().unwrap())).collect()
    }

    #[test]
    fn write_only_key_is_revisited_with_read() {
        assert_eq!(revisits(&["get"]), [r#"get "a""#, r#"get "b""#]);
    }

    #[test]
    fn earlier_operation_is_repeated_if_no_reads_are_declared() {
        assert_eq!(revisits(&[]), [r#"get "a""#, r#"put "b""#]);
    }
}
