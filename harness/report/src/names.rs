//! Checkers speak of processes. People know clients and nodes.

use std::sync::LazyLock;

use ordalia_history::{Operation, Process};
use regex_lite::{Captures, Regex};

/// A process in a reason, with the event and the node that may follow it.
static MENTION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\bprocess (\d+)((?:, which completed \(| \(| \w+ at )events? (\d+)([–\d]*\) at n\d)?)?")
        .expect("it is valid")
});

#[derive(Clone, Copy, Default)]
pub(crate) struct Names<'a> {
    /// In order of invocation.
    pub operations: &'a [Operation],
    /// Their number, if it is known.
    pub clients: Option<usize>,
}

impl Names<'_> {
    /// `client 3`. A client goes on as a new process after each operation of unknown outcome.
    pub fn client(self, process: Process) -> String {
        match (process, self.clients) {
            (Process::Client(number), Some(clients)) => format!("client {}", number % clients.max(1) as u64),
            (Process::Service(_), _) => "the service".to_owned(),
            _ => format!("process {process}"),
        }
    }

    /// Who made an operation: `client 3 at n2`, or a node itself.
    pub fn actor(self, operation: &Operation) -> String {
        match (operation.process, &operation.node) {
            (Process::Node(_), Some(node)) => node.to_string(),
            (process @ Process::Client(_), Some(node)) => format!("{} at {node}", self.client(process)),
            (process, _) => self.client(process),
        }
    }

    /// A reason with these names in it.
    pub fn reason(self, text: &str) -> String {
        let named = |found: &Captures<'_>| {
            let Ok(process) = found[1].parse().map(Process::Client) else { return found[0].to_owned() };
            let operation = found.get(3).filter(|_| found.get(4).is_none()).and_then(|event| {
                let event: u64 = event.as_str().parse().ok()?;
                let begun = self.operations.partition_point(|one| one.invoke_index <= event);
                self.operations[..begun].iter().rfind(|one| one.process == process)
            });
            let name = operation.map_or_else(|| self.client(process), |one| self.actor(one));
            name + found.get(2).map_or("", |rest| rest.as_str())
        };
        MENTION.replace_all(text, named).into_owned()
    }
}
