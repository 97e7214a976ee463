//! The number of elections, from the terms that the nodes reported.

use crate::metrics::load;
use crate::record::{RunInfo, StatusSample};

/// The increase of the highest term during the load.
pub(crate) struct Elections {
    end_ns: u64,
    /// How many more terms count as the first ones. One node may not know the latest term yet, so each is asked.
    first_left: u16,
    at_first: Option<u64>,
    at_last: u64,
}

impl Elections {
    /// Starts without samples.
    pub fn new(info: &RunInfo) -> Self {
        Self {
            end_ns: load::end_ns(info).unwrap_or(u64::MAX),
            first_left: info.nodes,
            at_first: None,
            at_last: 0,
        }
    }

    /// Adds the next sample, in order of time.
    pub fn add(&mut self, sample: &StatusSample) {
        if sample.time > self.end_ns {
            return;
        }
        let Some(term) = sample.status.as_ref().and_then(|status| status.term) else { return };
        self.at_last = self.at_last.max(term);
        if self.first_left > 0 {
            self.first_left -= 1;
            self.at_first = Some(self.at_last);
        }
    }

    /// `None` for a system without terms.
    pub fn count(&self) -> Option<u64> {
        self.at_first.map(|at_first| self.at_last - at_first)
    }
}
