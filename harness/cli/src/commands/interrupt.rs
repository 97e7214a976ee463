//! Ctrl-C handling: the first press stops the command cleanly, and the second exits immediately.

use std::time::Duration;

use anyhow::Context;
use ordalia::run::runtime;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::streams::note;

/// A flag that becomes true at the first Ctrl-C. `what` is printed then and says what happens.
pub fn flag(what: &'static str) -> anyhow::Result<watch::Receiver<bool>> {
    let (interrupted, flag) = watch::channel(false);
    on_interrupt(what, move || {
        interrupted.send_replace(true);
    })?;
    Ok(flag)
}

/// Like [`flag`], and the checkers give up a few seconds later. It does not suit a batch, which would record their verdicts.
pub fn urgent_flag(what: &'static str) -> anyhow::Result<watch::Receiver<bool>> {
    const CHECK_GRACE: Duration = Duration::from_millis(3_500);
    let (interrupted, flag) = watch::channel(false);
    on_interrupt(what, move || {
        interrupted.send_replace(true);
        tokio::spawn(async {
            tokio::time::sleep(CHECK_GRACE).await;
            ordalia_checker::abort_all_searches();
        });
    })?;
    Ok(flag)
}

/// Prints `what` and calls `stop` at the first Ctrl-C, and ends the process at the second. It waits in its own thread,
/// so it also works while the others compute.
pub fn on_interrupt(what: &'static str, stop: impl FnOnce() + Send + 'static) -> anyhow::Result<()> {
    let runtime = runtime()?;
    // From here on, not only when the thread runs.
    let mut interrupts = runtime.block_on(async { signal(SignalKind::interrupt()) })?;
    let wait = move || {
        runtime.block_on(async {
            interrupts.recv().await;
            note!("interrupted: {what}; press Ctrl-C again to exit immediately");
            stop();
            if interrupts.recv().await.is_some() {
                exit();
            }
        });
    };
    let thread = std::thread::Builder::new().spawn(wait);
    thread.map(drop).context("cannot start the thread that waits for Ctrl-C")
}

/// Ends the program at once, with the terminal as it was.
pub fn exit() {
    crate::view::restore();
    std::process::exit(255);
}
