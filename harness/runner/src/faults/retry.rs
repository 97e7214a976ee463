//! Retries for injectors whose requests may fail while other faults are active.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::target::TargetError;

const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Retries until a timeout expires. The timeout restarts as long as faults that might interfere are active.
pub(super) struct RetryTimer<'a> {
    is_disturbed: &'a dyn Fn() -> bool,
    limit: Duration,
    undisturbed_since: Instant,
}

impl<'a> RetryTimer<'a> {
    pub(super) fn new(limit: Duration, is_disturbed: &'a dyn Fn() -> bool) -> Self {
        Self { is_disturbed, limit, undisturbed_since: Instant::now() }
    }

    /// Restarts the timeout.
    pub(super) fn reset(&mut self) {
        self.undisturbed_since = Instant::now();
    }

    /// Sleeps before the next attempt, or returns `failure` if the timeout has expired.
    pub(super) async fn back_off(&mut self, failure: TargetError) -> Result<(), TargetError> {
        if (self.is_disturbed)() {
            self.reset();
        }
        if self.undisturbed_since.elapsed() > self.limit {
            return Err(TargetError::caused(format!("{failure} (tried for {:?})", self.limit), failure));
        }
        sleep(RETRY_DELAY).await;
        Ok(())
    }

    /// Retries an attempt until it succeeds, passing it the number of earlier attempts.
    pub(super) async fn retry(
        &mut self,
        mut attempt: impl AsyncFnMut(usize) -> Result<(), TargetError>,
    ) -> Result<(), TargetError> {
        self.reset();
        let mut number = 0;
        while let Err(failure) = attempt(number).await {
            self.back_off(failure).await?;
            number += 1;
        }
        Ok(())
    }
}
