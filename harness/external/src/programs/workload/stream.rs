//! Load generation for a program whose operations do not depend on results. Operations are prefetched and
//! assigned to any free thread.

use std::collections::VecDeque;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use ordalia_generator::{Context, Generator, NextOp, Op, Thread};
use ordalia_runner::target::TargetError;

use super::requests;
use super::worker::{POLL_NS, Worker};
use crate::programs::channel::Channel;

/// The maximum number of operations per response, and the number to prefetch.
const BATCH: usize = 256;

/// How long one fetch may keep requesting operations to fill a batch, since a program may return only a few at a time.
const FETCH_TIME: Duration = Duration::from_millis(5);

/// A generator that buffers the program's operations until a thread is free.
pub(super) struct Stream {
    worker: Worker,
    buffered: VecDeque<Op>,
    /// The pending fetch, if any.
    fetching: Option<Receiver<Vec<Op>>>,
    /// The next thread in round-robin order.
    turn: Thread,
}

impl Stream {
    /// Waits for the first batch of operations, and then hands the program over to a worker.
    pub fn start(mut channel: Channel) -> Result<(Self, Worker), TargetError> {
        let buffered = VecDeque::from(requests::next(&mut channel, BATCH)?);
        let worker = Worker::start(channel)?;
        Ok((Self { worker: worker.clone(), buffered, fetching: None, turn: 0 }, worker))
    }

    /// Collects any operations that have arrived, and requests more if the buffer is running low.
    fn refill(&mut self) {
        if let Some(fetching) = &self.fetching
            && let Ok(operations) = fetching.try_recv()
        {
            self.buffered.extend(operations);
            self.fetching = None;
        }
        if self.fetching.is_none() && self.buffered.len() <= BATCH {
            self.fetching = Some(self.worker.submit(fetch));
        }
    }
}

fn fetch(channel: &mut Channel) -> Result<Vec<Op>, TargetError> {
    let started_at = Instant::now();
    let mut operations = requests::next(channel, BATCH)?;
    while operations.len() < BATCH && started_at.elapsed() < FETCH_TIME {
        operations.extend(requests::next(channel, BATCH)?);
    }
    Ok(operations)
}

impl Generator for Stream {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        self.refill();
        let Some(op) = self.buffered.pop_front() else {
            return NextOp::Pending { until: Some(context.time.saturating_add(POLL_NS)) };
        };
        // Each thread prefers a particular node, so assign operations round-robin to spread them across the nodes.
        let thread = context.free.iter().copied().find(|free| *free >= self.turn).unwrap_or(context.free[0]);
        self.turn = thread + 1;
        NextOp::Op { op, thread, intended: context.time }
    }
}
