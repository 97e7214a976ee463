//! Runs many tests in parallel.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::{io, thread};

/// Runs a function for every seed on a number of threads, and passes each result to `seen`, in any order. Ends early
/// when `stop` is true or `seen` returns [`Go::Stop`]. Results so far are kept.
///
/// # Errors
/// Fails if not all threads can be started. Then the sweep ends early too.
pub fn sweep<T: Send>(
    seeds: Range<u64>,
    threads: usize,
    stop: &AtomicBool,
    run: impl Fn(u64) -> T + Sync,
    mut seen: impl FnMut(u64, T) -> Go,
) -> io::Result<()> {
    let next = AtomicU64::new(seeds.start);
    let (results, arrived) = mpsc::channel();
    thread::scope(|scope| {
        let mut started = Ok(());
        for _ in 0..threads.max(1) {
            let results = results.clone();
            let next = &next;
            let run = &run;
            let end = seeds.end;
            let work = move || {
                while !stop.load(Ordering::Relaxed) {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= end || results.send((seed, run(seed))).is_err() {
                        return;
                    }
                }
            };
            if let Err(error) = thread::Builder::new().spawn_scoped(scope, work) {
                stop.store(true, Ordering::Relaxed);
                let why = format!("cannot start the threads for {threads} parallel tests: {error}");
                started = Err(io::Error::new(error.kind(), why));
                break;
            }
        }
        drop(results);
        for (seed, result) in arrived {
            if seen(seed, result) == Go::Stop {
                stop.store(true, Ordering::Relaxed);
            }
        }
        started
    })
}

/// A [`sweep`] with a function that can fail. The first error ends it.
///
/// # Errors
/// The first error of `run`, or that of [`sweep`].
pub fn try_sweep<T: Send, E: Send + From<io::Error>>(
    seeds: Range<u64>,
    threads: usize,
    stop: &AtomicBool,
    run: impl Fn(u64) -> Result<T, E> + Sync,
    mut seen: impl FnMut(u64, T) -> Go,
) -> Result<(), E> {
    let mut failure = None;
    sweep(seeds, threads, stop, run, |seed, result| match result {
        Ok(result) => seen(seed, result),
        Err(error) => {
            failure.get_or_insert(error);
            Go::Stop
        }
    })?;
    failure.map_or(Ok(()), Err)
}

/// Whether a sweep continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Go {
    /// Continue with the next seed.
    On,
    /// Finish the running tests, and begin no more.
    Stop,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seed_is_run_once() {
        let mut seen = Vec::new();
        sweep(
            5..205,
            3,
            &AtomicBool::new(false),
            |seed| seed * 2,
            |seed, twice| {
                assert_eq!(twice, seed * 2);
                seen.push(seed);
                Go::On
            },
        )
        .unwrap();
        seen.sort_unstable();
        assert_eq!(seen, (5..205).collect::<Vec<_>>());
    }

    #[test]
    fn a_stopped_sweep_keeps_its_results() {
        let mut seen = 0;
        sweep(
            0..u64::MAX,
            2,
            &AtomicBool::new(false),
            |_| (),
            |_, ()| {
                seen += 1;
                if seen == 10 { Go::Stop } else { Go::On }
            },
        )
        .unwrap();
        assert!(seen >= 10);
    }
}
