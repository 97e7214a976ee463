//! Maelstrom's `echo` workload: every response must echo its request.

use ordalia_checker::wording::{expected, found};
use ordalia_checker::{Budget, Checker, CheckerInfo, HistoryView, Judgement, Verdict, message, wording};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::{Outcome, Value};
use ordalia_judge::Stats;
use ordalia_node::Body;
use serde::{Deserialize, Serialize};

use crate::shared::settings::with_general;

/// The name on the command line. The only operation and the only request have the same name.
pub(crate) const NAME: &str = "echo";

/// The checker of the workload.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: NAME,
    about: "every response echoes its request",
    make: |_| Box::new(EchoChecker),
}];

#[derive(Serialize)]
#[serde(tag = "type", rename = "echo")]
struct Echo<'a> {
    echo: &'a Value,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum EchoResponse {
    EchoOk { echo: Value },
}

/// The `echo` workload.
pub struct Echoes(pub WorkloadSettings);

fn operation(number: u64) -> Op {
    Op { f: NAME, key: None, value: format!("Please echo {number}").into() }
}

impl Workload for Echoes {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        self.0.paced(generators::ops((0..).map(operation)))
    }

    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        Box::new(generators::each_thread(move |thread| generators::once(operation(invoked + thread as u64))))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        Body::new(&Echo { echo: &op.value })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.response() {
            Some(EchoResponse::EchoOk { echo }) => Completion::ok(echo),
            None => Completion::unread(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default().expecting([NAME]);
        with_general(vec![Box::new(EchoChecker)], stats)
    }
}

/// Checks that the response equals the request.
struct EchoChecker;

impl Checker for EchoChecker {
    fn name(&self) -> &str {
        NAME
    }

    fn judges_prefixes(&self) -> bool {
        true
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        let answered = history.operations.iter().filter(|operation| operation.outcome == Outcome::Ok);
        if answered.clone().next().is_none() {
            judgement.observed_nothing("no request received a response");
        }
        // Maelstrom records the whole response body.
        let wrong: Vec<_> = answered
            .filter(|operation| {
                operation.output != operation.input && operation.output.get(NAME) != Some(&operation.input)
            })
            .collect();
        judgement.detail("wrong_count", wrong.len());
        if let Some(first) = wrong.first() {
            let echo = wording::wrong(first);
            let response = found(&first.output);
            let sent = expected(&first.input);
            judgement.broken("changed", message!("{} returned {}, expected {}", echo, response, sent));
        }
        judgement
    }
}
