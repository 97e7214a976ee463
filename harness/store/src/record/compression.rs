//! What `run.json` says about a run on a compressed clock.

use std::fmt;

use ordalia_history::verdict::text::duration;
use serde::{Deserialize, Serialize};

/// The length of a run on both clocks, from before its cluster started until after it had stopped. All other times in the run
/// are those of the compressed clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompressedTime {
    /// The length on the compressed clock, in milliseconds.
    pub clock_ms: u64,
    /// The length in real time, in milliseconds.
    pub real_ms: u64,
    /// The highest rate that the clock was allowed.
    pub max_rate: u64,
}

/// `84 s on the test's clock took 12 s of real time: 7.0× on average, limited to 20×`
impl fmt::Display for CompressedTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [clock, real] = [self.clock_ms, self.real_ms].map(|ms| duration(ms.saturating_mul(1_000_000)));
        let rate = self.clock_ms as f64 / self.real_ms.max(1) as f64;
        write!(
            f,
            "{clock} on the test's clock took {real} of real time: {rate:.1}× on average, limited to {}×",
            self.max_rate
        )
    }
}
