//! Processes blocks in parallel, and returns the results in order.

use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

/// The most worker threads. One thread reads the input and joins the results, so more workers would only wait
/// for it.
const MAX_WORKERS: usize = 8;

/// The maximum number of blocks that a worker holds, finished or not. This bounds memory use.
const BLOCKS_EACH: usize = 2;

/// Calls `work` for all blocks of `next`, and passes the results to `join` in order, until the first error.
/// If there is only one block or one core, or no thread can be started, this thread does the work with `state`. Every
/// other thread has its own state.
pub(crate) fn in_order<B, T, S, E>(
    mut next: impl FnMut() -> Option<B>,
    state: &mut S,
    work: impl Fn(B, &mut S) -> T + Sync,
    mut join: impl FnMut(T) -> Result<(), E>,
) -> Result<(), E>
where
    B: Send,
    T: Send,
    S: Default,
{
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let Some(first) = next() else { return Ok(()) };
    let Some(second) = next() else { return join(work(first, state)) };
    let mut blocks = [first, second].into_iter().chain(std::iter::from_fn(next));
    let threads = if cores == 1 { 0 } else { cores.min(MAX_WORKERS) };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..threads)
            .map_while(|_| {
                let (give, blocks) = sync_channel(BLOCKS_EACH);
                let (done, results) = sync_channel(BLOCKS_EACH);
                let work = &work;
                let started = thread::Builder::new().spawn_scoped(scope, move || serve(&blocks, &done, work));
                started.is_ok().then_some((give, results))
            })
            .collect();
        if workers.is_empty() {
            return blocks.try_for_each(|block| join(work(block, state)));
        }
        share_out(&mut blocks, &workers, &mut join)
    })
}

/// The loop of a worker thread.
fn serve<B, T, S: Default>(blocks: &Receiver<B>, done: &SyncSender<T>, work: impl Fn(B, &mut S) -> T) {
    let mut state = S::default();
    for block in blocks {
        // Nobody receives the results any more, because there was an error.
        if done.send(work(block, &mut state)).is_err() {
            return;
        }
    }
}

/// Distributes the blocks to the workers in turn, and takes the results in the same order.
fn share_out<B, T, E>(
    blocks: &mut impl Iterator<Item = B>,
    workers: &[(SyncSender<B>, Receiver<T>)],
    join: &mut impl FnMut(T) -> Result<(), E>,
) -> Result<(), E> {
    let mut turns = workers.iter().cycle();
    let mut waiting: VecDeque<&Receiver<T>> = VecDeque::new();
    let mut take = |results: &Receiver<T>| results.recv().map_or(Ok(()), &mut *join);
    for block in blocks {
        if waiting.len() == workers.len() * BLOCKS_EACH
            && let Some(results) = waiting.pop_front()
        {
            take(results)?;
        }
        if let Some((give, results)) = turns.next()
            && give.send(block).is_ok()
        {
            waiting.push_back(results);
        }
    }
    waiting.into_iter().try_for_each(take)
}
