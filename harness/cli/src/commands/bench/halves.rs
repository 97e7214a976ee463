//! The workload for comparing systems: half reads, half writes, on twelve keys.
//!
//! The n-th operation depends only on n, so every system gets the same operations.

use ordalia_checker::Checker;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::Value;
use ordalia_node::{Body, ErrorCode, Key};
use ordalia_vocabulary::kv::{KvAnswer, KvRequest};

/// The number of keys.
const KEYS: u64 = 12;

/// The workload. It has no checkers.
#[derive(Clone, Copy, Debug)]
pub struct Halves;

/// The n-th operation. Its kind and key come from a Fibonacci hash of n, which spreads neighbouring numbers evenly
/// (Knuth, *The Art of Computer Programming*, vol. 3, §6.4).
fn operation(n: u64) -> Op {
    let hash = n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
    let key = Some(Value::from(format!("k{}", (hash >> 1) % KEYS)));
    let (f, value) = if hash & 1 == 0 { ("read", Value::Null) } else { ("write", Value::from(n)) };
    Op { f, key, value }
}

impl Workload for Halves {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(generators::ops((0..).map(operation)))
    }

    fn final_phase(&self, _invoked: u64) -> Box<dyn Generator> {
        Box::new(generators::ops(std::iter::empty()))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let key = Key::new(op.key.as_ref().and_then(Value::as_str).unwrap_or_default());
        Body::new(&match op.f {
            "write" => KvRequest::Write { key, value: op.value.clone() },
            _ => KvRequest::Read { key },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.answer() {
            Some(KvAnswer::ReadOk { value }) => Completion::ok(value),
            Some(KvAnswer::WriteOk) => Completion::ok(op.value.clone()),
            _ if reply.refusal() == Some(ErrorCode::KeyDoesNotExist) => Completion::ok(Value::Null),
            _ => Completion::unanswered(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn half_of_the_operations_are_reads_and_all_keys_are_equally_frequent() {
        let ops: Vec<Op> = (0..12_000).map(operation).collect();
        let reads = ops.iter().filter(|op| op.f == "read").count();
        assert!((5_800..6_200).contains(&reads), "{reads}");
        let mut keys: BTreeMap<String, usize> = BTreeMap::new();
        for op in &ops {
            *keys.entry(format!("{:?} {}", op.key, op.f)).or_default() += 1;
        }
        assert_eq!(keys.len(), 24);
        assert!(keys.values().all(|count| (350..650).contains(count)), "{keys:?}");
    }
}
