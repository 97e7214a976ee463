//! Completed operations a second, by outcome.

use ordalia_history::Operation;

use crate::quantiles::window_ns;
use crate::statistics::Counts;

/// Rates in one window, in operations a second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Rates {
    /// The middle of the window, in nanoseconds since the start of the load.
    pub at_ns: f64,
    /// Operations with outcome ok.
    pub ok: f64,
    /// Operations with outcome fail.
    pub fail: f64,
    /// Operations with outcome info (unknown).
    pub info: f64,
}

/// The number of completions in windows of [`window_ns`].
#[derive(Debug)]
pub(crate) struct Completions {
    end_ns: u64,
    width_ns: u64,
    windows: Vec<Counts>,
}

impl Completions {
    /// Empty windows for a run with this end.
    pub(crate) fn new(end_ns: u64) -> Self {
        Self::with_width(end_ns, window_ns(end_ns))
    }

    /// Like [`Self::new`], with windows of `width_ns`, which must be positive.
    pub(crate) fn with_width(end_ns: u64, width_ns: u64) -> Self {
        Self { end_ns, width_ns, windows: vec![Counts::default(); (end_ns / width_ns) as usize + 1] }
    }

    pub(crate) fn add(&mut self, operation: &Operation) {
        let at = operation.completed_ns.map(|completed_ns| (completed_ns / self.width_ns) as usize);
        if let Some(window) = at.and_then(|at| self.windows.get_mut(at)) {
            window.add(operation.outcome);
        }
    }

    /// The rates in each window. The end of the run may shorten the last window; its rates are computed over the shorter time.
    pub(crate) fn rates(&self) -> Vec<Rates> {
        let width = self.width_ns as f64;
        let rates = |(position, counts): (usize, &Counts)| {
            let start = position as f64 * width;
            // A very short last window would turn one operation into a rate of thousands, so we count at least a quarter.
            let length = (self.end_ns as f64 - start).clamp(width / 4.0, width);
            let [ok, fail, info] =
                [counts.ok, counts.fail, counts.info].map(|count| count as f64 / (length / 1e9));
            Rates { at_ns: start + length / 2.0, ok, fail, info }
        };
        self.windows.iter().enumerate().map(rates).collect()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::Outcome;
    use serde_json::Value;

    use super::*;

    fn completed(completed_ns: u64, outcome: Outcome) -> Operation {
        Operation {
            process: ordalia_history::Process::Client(0),
            f: "read".into(),
            key: None,
            input: Value::Null,
            output: Value::Null,
            outcome,
            error: None,
            node: None,
            invoked_ns: 0,
            intended_ns: None,
            completed_ns: Some(completed_ns),
            invoke_index: 0,
            complete_index: None,
        }
    }

    #[test]
    fn the_rate_of_a_short_last_window_is_per_second() {
        let second = 1_000_000_000;
        let operations = [
            completed(1, Outcome::Ok),
            completed(second - 1, Outcome::Fail),
            completed(100 * second, Outcome::Ok),
            completed(100 * second, Outcome::Info),
        ];
        let mut completions = Completions::new(100 * second + second / 2);
        for one in &operations {
            completions.add(one);
        }
        let rates = completions.rates();
        assert_eq!((rates[0].ok, rates[0].fail, rates[0].info), (1.0, 1.0, 0.0));
        assert_eq!((rates[100].ok, rates[100].info), (2.0, 2.0));
        assert_eq!(rates.len(), 101);
    }
}
