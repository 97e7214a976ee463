//! Stops the tests in progress when the budget ends, because a system that hangs could otherwise overrun it by minutes.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use crate::Error;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Calls `work` with a flag that becomes true at `cutoff`, or as soon as `interrupted` does.
pub(super) fn with_cutoff<T>(
    cutoff: Option<Instant>,
    interrupted: &watch::Receiver<bool>,
    work: impl FnOnce(watch::Receiver<bool>) -> Result<T, Error>,
) -> Result<T, Error> {
    let stop = watch::Sender::new(false);
    thread::scope(|scope| {
        // Dropping the sender ends the thread, also after a panic.
        let (_working, has_ended) = mpsc::channel::<()>();
        let stop = &stop;
        let watch = move || {
            while has_ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if *interrupted.borrow() || cutoff.is_some_and(|cutoff| Instant::now() >= cutoff) {
                    stop.send_replace(true);
                    return;
                }
            }
        };
        thread::Builder::new()
            .name("cutoff".to_owned())
            .spawn_scoped(scope, watch)
            .map_err(Error::harness)?;
        work(stop.subscribe())
    })
}
