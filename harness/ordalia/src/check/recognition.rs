//! Chooses the checker for a history that is not to be checked for linearizability.
//!
//! Most workloads are known by the names of their operations and by what reads return. Sets, counters and queues can be
//! checked in several ways. For them the default is linearizability, but a test of Jepsen or Maelstrom gets the checker that
//! these tools use, because such a system has usually promised no more.

use crate::check::Source;
use std::collections::BTreeSet;

use crate::Catalog;
use ordalia_checker::properties::EtcdRobustnessChecker;
use ordalia_history::{Event, EventType, PackedEvents, Value};

use super::jepsen::Test;

/// A checker, the sign of its histories in words, and a test for that sign.
type Rule = (&'static str, &'static str, fn(&Shape<'_>) -> bool);

/// The first rule that applies decides.
const RULES: &[Rule] = &[
    (EtcdRobustnessChecker::NAME, "the operations are requests from etcd's robustness tests", |shape| {
        shape.has_requests
    }),
    ("bank", "reads return account balances", |shape| {
        shape.has(&["transfer"], &["read"])
            || shape.has(&["read"], &[])
                && shape.read.as_object().is_some_and(|fields| fields.values().any(Value::is_number))
    }),
    ("long-fork", "each read covers a group of keys", |shape| {
        shape.has(&["read"], &["write"]) && shape.read[1][0] == "r"
    }),
    ("causal-reverse", "writes insert elements and reads return all of them", |shape| {
        shape.has(&["write"], &["read"])
            && shape.reads_are_lists
            && !shape.reads_are_pairs
            && !shape.writes_lists
            && shape.read.is_array()
    }),
    ("echo", "the only operation is echo", |shape| shape.has(&["echo"], &[])),
    ("unique-ids", "the only operation is generate", |shape| shape.has(&["generate"], &[])),
    ("set-full", "messages are broadcast and read", |shape| shape.has(&["broadcast"], &["read", "topology"])),
    ("kafka", "messages are sent to logs and polled", |shape| {
        shape.has_log_steps || shape.names.contains("send") && shape.names.contains("poll")
    }),
    ("watch", "clients watch for changes", |shape| {
        shape.names.contains("watch") || shape.names.contains("final-watch")
    }),
    ("total-queue-at-least-once", "Jepsen does not check queues for ordering or duplicates", |shape| {
        shape.has(&["enqueue"], &["dequeue", "drain"]) && shape.is_of_jepsen
    }),
    ("total-queue", "a queue is drained", |shape| shape.has(&["drain"], &["enqueue", "dequeue"])),
    ("final-sum", "Maelstrom checks only a counter's final reads", |shape| {
        shape.is_counter() && shape.is_of_maelstrom
    }),
    ("counter", "Jepsen checks each counter read against an upper and a lower bound", |shape| {
        shape.is_counter() && shape.is_of_jepsen
    }),
    ("set-full-linearizable", "the directory shows that the test forbids stale reads of its set", |shape| {
        shape.is_set() && shape.is_of_jepsen && shape.forbids_stale_reads
    }),
    ("set-full", "Jepsen and Maelstrom allow stale reads of a set", |shape| {
        shape.is_set() && (shape.is_of_jepsen || shape.is_of_maelstrom)
    }),
];

/// What the operations of the clients look like, and where they come from.
struct Shape<'a> {
    names: BTreeSet<&'a str>,
    /// The first result of a read that is not nil.
    read: &'a Value,
    /// Whether every read has returned a flat list, or nil.
    reads_are_lists: bool,
    /// Whether every read has returned two elements, or nil. They are more likely a value and its version.
    reads_are_pairs: bool,
    writes_lists: bool,
    /// Whether some value has the steps `send` or `poll`.
    has_log_steps: bool,
    /// Whether it is a test of Jepsen, and nothing says that it has checked linearizability.
    is_of_jepsen: bool,
    is_of_maelstrom: bool,
    /// Whether some reads are marked as final, as Maelstrom does for counters and broadcasts.
    has_final_reads: bool,
    /// Whether the test has given `:linearizable? true` to its checker of sets.
    forbids_stale_reads: bool,
    /// Whether some argument is a whole request, with the name of its operation as its `Type`.
    has_requests: bool,
}

impl<'a> Shape<'a> {
    fn new(source: &'a Source, test: Option<&Test>) -> Self {
        let is_weak = !test.is_some_and(Test::uses_knossos);
        let has_final_reads = source.reading.ignored.contains("final?");
        let mut shape = Self {
            names: BTreeSet::new(),
            read: &Value::Null,
            reads_are_lists: true,
            reads_are_pairs: true,
            writes_lists: false,
            has_log_steps: false,
            is_of_jepsen: is_weak && test.is_some(),
            is_of_maelstrom: is_weak && (has_final_reads || test.is_some_and(Test::is_of_maelstrom)),
            has_final_reads,
            forbids_stale_reads: test.is_some_and(Test::forbids_stale_reads),
            has_requests: false,
        };
        for event in source.events.iter().filter(|event| event.process.is_client()) {
            shape.add(event);
        }
        shape
    }

    fn add(&mut self, event: &'a Event) {
        self.names.insert(&event.f);
        match (event.f.as_str(), event.kind, &event.value) {
            (_, _, Value::Null) => {}
            ("read", EventType::Ok, value) => {
                self.read = if self.read.is_null() { value } else { self.read };
                self.reads_are_lists &= value.is_array() && !value[0].is_array();
                self.reads_are_pairs &= value.as_array().is_some_and(|elements| elements.len() == 2);
            }
            ("write", EventType::Invoke, value) => self.writes_lists |= value.is_array(),
            (f @ ("range" | "txn"), _, value) if value["Type"] == f => self.has_requests = true,
            (_, _, value) => self.has_log_steps |= value[0][0] == "send" || value[0][0] == "poll",
        }
    }

    /// Whether there is an operation named in `some`, and none but those in `some` and `others`.
    fn has(&self, some: &[&str], others: &[&str]) -> bool {
        some.iter().any(|name| self.names.contains(name))
            && self.names.iter().all(|name| some.contains(name) || others.contains(name))
    }

    fn is_set(&self) -> bool {
        self.has(&["add"], &["read"]) && self.names.contains("read")
    }

    fn is_counter(&self) -> bool {
        self.has(&["add"], &["read"])
            && (self.read.is_number() || self.read.is_null() && self.has_final_reads)
    }
}

/// Whether a history is plainly one of registers or of a key-value store, so that no rule applies, and its events can stay
/// packed.
pub fn is_of_registers(events: &PackedEvents) -> bool {
    const NAMES: [&str; 7] = ["read", "write", "cas", "swap", "get", "put", "append"];
    let mut is_result =
        |event: &Event| event.f == "read" && event.kind == EventType::Ok && !event.value.is_null();
    let mut has_collections =
        || events.find(&mut is_result).is_some_and(|read| read.value.is_array() || read.value.is_object());
    events.names_of_clients().all(|name| NAMES.contains(&name))
        && !(events.names_of_clients().any(|name| name == "read") && has_collections())
}

/// The checker of a history, if it is recognised and the catalog has it. A notice gives the reason.
pub fn checker(catalog: &Catalog, source: &mut Source, test: Option<&Test>) -> Option<String> {
    let shape = Shape::new(source, test);
    let (name, why, _) = RULES.iter().find(|(_, _, applies)| applies(&shape))?;
    catalog.checkers().find(|checker| checker.name == *name)?;
    source.notice(format!("using the {name} checker, because {why}; override with --checker or --model"));
    Some((*name).to_owned())
}
