//! Retries for injectors whose requests may fail while other faults are active.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::target::TargetError;

const PAUSE: Duration = Duration::from_millis(100);

/// Retries until a timeout expires. The timeout restarts as long as faults that might interfere are active.
pub(super) struct Patience<'a> {
    is_disturbed: &'a dyn Fn() -> bool,
    limit: Duration,
    calm_since: Instant,
}

impl<'a> Patience<'a> {
    pub(super) fn new(limit: Duration, is_disturbed: &'a dyn Fn() -> bool) -> Self {
        Self { is_disturbed, limit, calm_since: Instant::now() }
    }

    /// Restarts the timer for the next step.
    pub(super) fn renew(&mut self) {
        self.calm_since = Instant::now();
    }

    /// Sleeps before the next attempt, or returns `failure` if the timeout has expired.
    pub(super) async fn bear(&mut self, failure: TargetError) -> Result<(), TargetError> {
        if (self.is_disturbed)() {
            self.renew();
        }
        if self.calm_since.elapsed() > self.limit {
            return Err(TargetError::caused(format!("{failure} (tried for {:?})", self.limit), failure));
        }
        sleep(PAUSE).await;
        Ok(())
    }

    /// Retries an attempt until it succeeds, passing it the number of earlier attempts.
    pub(super) async fn retry(
        &mut self,
        mut attempt: impl AsyncFnMut(usize) -> Result<(), TargetError>,
    ) -> Result<(), TargetError> {
        self.renew();
        let mut number = 0;
        while let Err(failure) = attempt(number).await {
            self.bear(failure).await?;
            number += 1;
        }
        Ok(())
    }
}
