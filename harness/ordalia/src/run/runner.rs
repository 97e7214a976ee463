//! What each caller of the runner needs: its async runtime, and the meaning of its errors.

use anyhow::Context;
use ordalia_runner::target::{Target, Transport};
use tokio::runtime::Runtime;

use crate::Error;

/// Creates the async runtime for clients, proxies and faults. It is single-threaded, because the nodes need
/// the remaining CPUs and thread switching costs more than it saves.
pub fn runtime() -> anyhow::Result<Runtime> {
    ordalia_host::runtime().context("cannot create the async runtime")
}

/// Runs `work` to completion. If the target uses network namespaces, `work` runs on a new thread, because a
/// thread cannot leave them.
pub fn block_on<T: Send>(target: &dyn Target, work: impl AsyncFnOnce() -> T + Send) -> anyhow::Result<T> {
    let run = || Ok(runtime()?.block_on(work()));
    if target.info().wiring.transport != Transport::Packets {
        return run();
    }
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, run)?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Converts a runner error. Conflicting settings and panics during node startup are usage errors; everything
/// else is a harness failure.
pub fn as_usage(error: ordalia_runner::RunError) -> Error {
    use ordalia_runner::NotReadyReason::Exited;
    use ordalia_runner::RunError::{NotReady, Panicked, Placement, Settings, Target};
    use ordalia_runner::placement::PlacementError::{Supervisor, Unusable};
    match error {
        Settings(_) | Target(_) | Panicked { .. } | Placement(Supervisor { .. } | Unusable { .. }) => {
            Error::usage_from(error)
        }
        NotReady { why: Exited(ref exit), .. } if exit.is_missing_program() => Error::usage_from(error),
        _ => Error::harness(error),
    }
}
