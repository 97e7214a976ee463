//! Repeats a request after the history is closed, to see whether it fails for good.

use std::time::Duration;

use ordalia_generator::Settle;
use ordalia_history::nanos;
use tokio::time::{Instant, sleep_until};

/// A request that fails sooner has not waited for the node. Its program may just not reconnect.
pub(super) const MIN_HANG: Duration = Duration::from_millis(250);

/// A request that has failed in every attempt.
pub(super) struct LastingFailure<F> {
    pub last: F,
    pub attempts: u64,
    pub time_ns: u64,
}

/// Makes attempts for `patience`, as long as each returns a failure.
pub(super) async fn keeps_failing<F>(
    patience: Duration,
    mut attempt: impl AsyncFnMut() -> Option<F>,
) -> Option<LastingFailure<F>> {
    let start = Instant::now();
    let now_ns = || nanos(start.elapsed());
    let settle = Settle::new(0, nanos(patience));
    let mut attempts = 0;
    loop {
        let begun_ns = now_ns();
        let last = attempt().await?;
        attempts += 1;
        if settle.outcome(begun_ns, false).is_some() {
            return Some(LastingFailure { last, attempts, time_ns: now_ns() });
        }
        sleep_until(start + Duration::from_nanos(settle.retry_ns(now_ns()))).await;
    }
}
