//! Variants of `register`: `plain-register` omits compare-and-set, and Maelstrom's `lin-kv` uses numeric
//! keys.

use ordalia_checker::{Checker, ClaimInfo};
use ordalia_generator::{
    Completion, Generator, Op, ReplicaAgreement, Reply, ValueSizeSupport, Workload, generators,
};
use ordalia_history::Value;
use ordalia_node::Body;
use serde_json::json;

use super::{REQUIRES, Register};
use crate::shared::claims;
use crate::shared::settings::{key_text, lenient_stats, read_of_changed_key, reads_value, with_general};

/// A variant of the `register` workload.
#[derive(Clone, Copy, Debug)]
pub enum Variant {
    /// The register workload with a read instead of each cas.
    Plain(Register),
    /// The register workload with numbers as keys.
    LinKv(Register),
}

impl Variant {
    fn register(&self) -> &Register {
        let (Variant::Plain(register) | Variant::LinKv(register)) = self;
        register
    }

    /// Changes an operation of the register workload as this variant requires.
    fn adapt(self, op: Op) -> Op {
        match self {
            Variant::Plain(_) if op.f == "cas" => Op { f: "read", value: Value::Null, ..op },
            Variant::Plain(_) => op,
            Variant::LinKv(_) => Op { key: key_text(&op).trim_start_matches('k').parse().ok(), ..op },
        }
    }
}

impl Workload for Variant {
    fn load_settings(&self) -> &'static [&'static str] {
        self.register().load_settings()
    }

    fn value_size_support(&self) -> ValueSizeSupport {
        ValueSizeSupport::Supported
    }

    fn load(&self) -> Box<dyn Generator> {
        let variant = *self;
        Box::new(generators::map(move |op| variant.adapt(op), self.register().load()))
    }

    fn key_limit(&self, invoked: u64) -> Option<u64> {
        self.register().key_limit(invoked)
    }

    fn final_reads(&self, invoked: u64) -> Vec<Op> {
        self.register().final_reads(invoked).into_iter().map(|op| self.adapt(op)).collect()
    }

    fn agreement(&self, claim: Option<&str>) -> ReplicaAgreement {
        self.register().agreement(claim)
    }

    fn read_back(&self, op: &Op) -> Option<Op> {
        read_of_changed_key(op)
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        let mut request = json!(self.register().request(op, process));
        // Use the operation's key instead, which is a number for `lin-kv`.
        request["key"] = json!(op.key);
        Body::new(&request)
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        self.register().complete(op, request, reply)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let kinds = if matches!(self, Variant::Plain(_)) { &["read", "write"] } else { REQUIRES };
        // The statistics are lenient because Maelstrom's usual load is only five requests a second.
        let stats =
            lenient_stats().expecting(kinds.iter().copied()).observing(&["write", "cas"], reads_value);
        with_general(claims::default_checkers(self.claims()), stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        let mut claims = claims::registers();
        // Without a cas, any writes are linearizable, and their checker would only report that it has observed nothing.
        for claim in claims.iter_mut().filter(|_| matches!(self, Variant::Plain(_))) {
            claim.checkers.retain(|checker| checker.name() != claims::LINEARIZABLE_WRITES);
        }
        claims
    }
}
