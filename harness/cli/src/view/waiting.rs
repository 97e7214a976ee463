//! Shows that the program is still working, during work whose length is not known.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use crate::streams::{is_live, note};

/// Runs `work`, and shows that it is under way.
pub fn waiting<T>(what: &'static str, work: impl FnOnce() -> T) -> T {
    let _waiting = BusyIndicator::start(what);
    work()
}

/// Shows that something is under way, until this value is dropped.
pub struct BusyIndicator {
    _working: std::sync::mpsc::Sender<()>,
}

impl BusyIndicator {
    /// On a terminal, prints `what` after two seconds, and then less and less often.
    pub fn start(what: &'static str) -> Self {
        let (working, ended) = channel::<()>();
        let begun = Instant::now();
        if is_live(false) {
            // Without a thread there is only no sign.
            let _ = std::thread::Builder::new().spawn(move || {
                while ended.recv_timeout((begun.elapsed() / 2).max(Duration::from_secs(2)))
                    == Err(RecvTimeoutError::Timeout)
                {
                    note!("{what} ({} s so far)", begun.elapsed().as_secs());
                }
            });
        }
        Self { _working: working }
    }
}
