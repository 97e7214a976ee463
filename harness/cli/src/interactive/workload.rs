//! The workload of an interactive cluster: reads, writes and cas that the user makes.

use ordalia_checker::{Checker, linearizability_checker};
use ordalia_generator::{Completion, Context, Generator, NextOp, Op, Reply, Workload, generators};
use ordalia_history::Value;
use ordalia_node::{Body, ErrorCode, Key};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};

/// The workload of `up`. It invokes nothing by itself.
pub struct InteractiveWorkload;

impl InteractiveWorkload {
    pub const NAME: &str = ordalia::run::INTERACTIVE;
    const MODEL: &str = "cas-register";
}

impl Generator for InteractiveWorkload {
    fn next(&mut self, _: &Context<'_>) -> NextOp {
        NextOp::Pending { until: None }
    }
}

impl Workload for InteractiveWorkload {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(Self)
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops(std::iter::empty()))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let key = Key(op.key.as_ref().and_then(Value::as_str).unwrap_or_default().into());
        let value = op.value.clone();
        Body::new(&match op.f {
            "write" => KvRequest::Write { key, value },
            "cas" => KvRequest::Cas {
                key,
                from: value[0].clone(),
                to: value[1].clone(),
                create_if_not_exists: false,
            },
            _ => KvRequest::Read { key },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.response() {
            Some(KvResponse::ReadOk { value }) => Completion::ok(value),
            Some(_) => Completion::ok(op.value.clone()),
            None if op.f != "read" => Completion::without_response(op, reply),
            None if reply.refusal() == Some(ErrorCode::KeyDoesNotExist) => Completion::ok(Value::Null),
            None => Completion::unread(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        linearizability_checker(Self::MODEL, None, "auto")
            .into_iter()
            .map(|checker| checker as Box<dyn Checker>)
            .collect()
    }
}
