//! `kafka`: logs in which each message has one offset, and that consumers read in order.
//!
//! Source: Jepsen's `jepsen.tests.kafka`, which Maelstrom uses too. The anomalies have its names.
//!
//! Assumes: the operations that `transactions` reads; the logs are empty at first; each message is sent to a key once.
//! Offsets may have gaps, so a *skip* needs an offset that is known to have a message.
//!
//! | anomalies | module |
//! |---|---|
//! | `inconsistent-offsets`, `duplicate`, `G1a`, `garbage-read`, `precommitted-read`, `lost-write`, `unseen` | `logs` |
//! | `poll-skip`, `nonmonotonic-poll`, `nonmonotonic-send`, the same with `int-`, `int-send-skip` | `sessions` |
//! | `G0`, `G1c`, both also with `-realtime` | `cycles` |
//!
//! Kafka does not isolate the sends of transactions from each other, and it may move a subscribed consumer at any time. The
//! anomalies that follow from this are *tolerated*: they are counted, and are violations only for the strict checker.
//!
//! Unlike in Jepsen, an `unseen` message makes the verdict unknown and not invalid, because polls need not be recent. It
//! is lost only if the final polls have reached the end of its log (`ends`).

mod cycles;
mod ends;
mod graph;
mod logs;
mod sessions;
mod transactions;

use std::collections::BTreeMap;

use logs::Logs;
use transactions::Transactions;

use crate::{Budget, Checker, FindingCollector, HistoryView, Judgement, Message, message};

/// The violations that are always counted.
const KINDS: &[&str] = &[
    "inconsistent-offsets",
    "duplicate",
    "G1a",
    "garbage-read",
    "precommitted-read",
    "lost-write",
    "nonmonotonic-send",
    "int-nonmonotonic-send",
    "nonmonotonic-poll",
    "int-nonmonotonic-poll",
    "poll-skip",
    "int-poll-skip",
    "G1c",
];

/// Checks sends and polls on Kafka-style logs, with or without transactions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Kafka {
    /// Whether to treat the anomalies that Kafka allows as violations: interleaved transactions, and
    /// subscribers that skip or rewind.
    pub strict: bool,
}

impl Checker for Kafka {
    fn name(&self) -> &str {
        if self.strict { "kafka-strict" } else { "kafka" }
    }

    fn relies_on_recovery(&self, finding: &ordalia_history::verdict::Finding) -> bool {
        finding.kind == "lost-write"
    }

    fn judge(&self, history: &HistoryView<'_>, _budget: &Budget) -> Judgement {
        let mut findings = FindingCollector::new(KINDS);
        // An operation that cannot be read may have sent or polled anything, so no other finding would be certain.
        let transactions = match Transactions::read(&history.operations) {
            Ok(transactions) => transactions,
            Err(why) => {
                findings.unknown("unsupported", || why);
                return findings.conclude();
            }
        };
        let mut anomalies = Anomalies { findings, strict: self.strict, tolerated: BTreeMap::new() };
        let logs = Logs::new(&transactions, &mut anomalies);
        logs.check_polled(&mut anomalies);
        sessions::check(&logs, &mut anomalies);
        cycles::check(&logs, &mut anomalies);
        logs.check_sent(&mut anomalies);
        let Anomalies { mut findings, tolerated, .. } = anomalies;
        if !tolerated.is_empty() {
            findings.detail("tolerated", tolerated);
        }
        findings.conclude()
    }
}

/// The anomalies of a history. The sentence of each begins with its name.
struct Anomalies {
    findings: FindingCollector,
    strict: bool,
    tolerated: BTreeMap<&'static str, u64>,
}

impl Anomalies {
    fn add(&mut self, kind: &'static str, text: impl FnOnce() -> Message) {
        self.add_unless(false, kind, text);
    }

    /// Adds an anomaly that is only counted if Kafka allows it.
    fn add_unless(&mut self, is_allowed: bool, kind: &'static str, text: impl FnOnce() -> Message) {
        if is_allowed && !self.strict {
            *self.tolerated.entry(kind).or_default() += 1;
        } else {
            self.findings.broken(kind, || message!("{kind}: {}", text()));
        }
    }
}
