//! Counts and latencies of operations, collected in one pass over the history.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::OperationSource;
use ordalia_history::{Name, Operation, Outcome, Process};
use ordalia_store::metrics::Latencies;

use crate::quantiles::{Basis, LatencyWindows, Quantiles, ok_sample};
use crate::scatter::Points;
use crate::throughput::Completions;

/// The maximum number of distinct error messages counted. A message may contain a unique number.
const MAX_ERROR_TEXTS: usize = 10_000;

/// Operations by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    /// The number of operations that took effect.
    pub ok: u64,
    /// The number of operations that did not take effect.
    pub fail: u64,
    /// The number of operations whose outcome is unknown.
    pub info: u64,
}

impl Counts {
    /// The number of all operations.
    pub(crate) fn total(self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// The fraction of ok operations, from 0 to 1; `None` without operations.
    pub(crate) fn ok_fraction(self) -> Option<f64> {
        (self.total() > 0).then(|| self.ok as f64 / self.total() as f64)
    }

    /// Counts an operation.
    pub(crate) fn add(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
    }
}

/// Statistics of some operations.
#[derive(Clone, Debug)]
pub(crate) struct Tally {
    /// The operations by outcome.
    pub counts: Counts,
    /// The number of errors by kind and outcome.
    pub errors: BTreeMap<(String, &'static str), u64>,
    /// Whether there are any client operations.
    pub has_clients: bool,
    /// The latencies of the ok operations, for each of [`Basis::ALL`].
    latencies: [Latencies; 2],
}

impl Tally {
    fn new(operations: usize) -> Self {
        let latencies = Basis::ALL.map(|_| Latencies::for_run(operations));
        Self { counts: Counts::default(), errors: BTreeMap::new(), has_clients: false, latencies }
    }

    fn add(&mut self, operation: &Operation) {
        self.counts.add(operation.outcome);
        self.has_clients |= operation.is_client();
        if let Some(error) = &operation.error {
            *self
                .errors
                .entry((error.kind.clone(), crate::format::outcome(operation.outcome)))
                .or_default() += 1;
        }
        for (latencies, basis) in self.latencies.iter_mut().zip(Basis::ALL) {
            if let Some(sample) = ok_sample(operation, basis) {
                latencies.add(sample.latency_ns);
            }
        }
    }

    /// The latency of the ok operations; `None` if none of them has one of this basis.
    pub fn latency(&self, basis: Basis) -> Option<Quantiles> {
        Quantiles::new(&self.latencies[basis as usize])
    }
}

/// All that the report says about the operations of a run together. Only `by_name` includes the events of nodes.
#[derive(Debug)]
pub(crate) struct Statistics {
    /// Whether quantiles are exact, and `points` has every operation. Counts always are.
    pub is_exact: bool,
    pub clients: Tally,
    pub by_name: BTreeMap<Name, Tally>,
    /// The number of each error, by its whole text.
    pub error_texts: BTreeMap<String, u64>,
    /// The numbers of the clients that have invoked something.
    pub active_clients: BTreeSet<u64>,
    /// The first invocation, in nanoseconds since the start of the load.
    pub first_request_ns: Option<u64>,
    /// The latency over time, for each of [`Basis::ALL`].
    pub windows: [LatencyWindows; 2],
    pub completions: Completions,
    pub points: Points,
}

impl Default for Statistics {
    fn default() -> Self {
        Self::new(0, 1)
    }
}

impl Statistics {
    /// The statistics of a run that ends at `end_ns`, and has `concurrency` clients if that is known.
    pub fn from_history(history: &dyn OperationSource, end_ns: u64, concurrency: Option<u64>) -> Self {
        let operations = history.operation_count();
        let mut statistics = Self::new(operations, end_ns);
        history.each(&mut |operation| {
            statistics
                .by_name
                .entry(operation.f.clone())
                .or_insert_with(|| Tally::new(operations))
                .add(operation);
            if let Process::Client(number) = operation.process {
                statistics
                    .active_clients
                    .insert(concurrency.map_or(number, |clients| number % clients.max(1)));
                statistics.add_of_client(operation);
            }
        });
        statistics
    }

    fn new(operations: usize, end_ns: u64) -> Self {
        let is_exact = Latencies::are_exact(operations);
        Self {
            is_exact,
            clients: Tally::new(operations),
            by_name: BTreeMap::new(),
            error_texts: BTreeMap::new(),
            active_clients: BTreeSet::new(),
            first_request_ns: None,
            windows: Basis::ALL.map(|basis| LatencyWindows::new(basis, end_ns, operations)),
            completions: Completions::new(end_ns),
            points: if is_exact { Points::default() } else { Points::one_per_spot(end_ns) },
        }
    }

    fn add_of_client(&mut self, operation: &Operation) {
        self.first_request_ns.get_or_insert(operation.invoked_ns);
        self.clients.add(operation);
        for windows in &mut self.windows {
            windows.add(operation);
        }
        self.completions.add(operation);
        self.points.add(operation);
        let has_room = self.error_texts.len() < MAX_ERROR_TEXTS;
        let text = operation.error.as_ref().map(ToString::to_string);
        if let Some(text) = text.filter(|text| has_room || self.error_texts.contains_key(text)) {
            *self.error_texts.entry(text).or_default() += 1;
        }
    }

    /// Whether any client has invoked an operation.
    pub fn has_requests(&self) -> bool {
        self.clients.counts.total() > 0
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::OpError;
    use ordalia_history::verdict::History;
    use serde_json::Value;

    use super::*;

    fn operation(f: &str, outcome: Outcome, error: Option<&str>, latency_ns: u64) -> Operation {
        Operation {
            process: ordalia_history::Process::Client(0),
            f: f.into(),
            key: None,
            input: Value::Null,
            output: Value::Null,
            outcome,
            error: error.map(OpError::new),
            node: None,
            invoked_ns: 100,
            intended_ns: Some(60),
            completed_ns: Some(100 + latency_ns),
            invoke_index: 0,
            complete_index: None,
        }
    }

    #[test]
    fn latencies_count_only_ok_operations() {
        let operations = vec![
            operation("write", Outcome::Ok, None, 7),
            operation("read", Outcome::Ok, None, 5),
            operation("read", Outcome::Fail, Some("not-leader"), 900),
            operation("read", Outcome::Info, Some("timeout"), 900),
            operation("read", Outcome::Info, Some("timeout"), 900),
        ];
        let all = Statistics::from_history(&History { events: Vec::new(), operations }, 1_000, None).by_name;
        assert_eq!(Vec::from_iter(all.keys().map(Name::as_str)), ["read", "write"]);
        assert_eq!(all["read"].counts, Counts { ok: 1, fail: 1, info: 2 });
        assert_eq!(all["read"].errors[&("timeout".to_owned(), "info")], 2);
        assert_eq!(Basis::ALL.map(|basis| all["read"].latency(basis).unwrap().max), [5, 45]);
    }
}
