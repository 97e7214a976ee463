//! A worker (§3.1). Workers never retry; after any failure, the master starts a new attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{Env, ErrorCode, Input, NodeId, Time};
use rand::RngExt;

use crate::map_reduce::{
    Attempt, JOB_TIMEOUT, MASTER, MapReduce, Message, Out, PARTITIONS, TICK, Timer, WordCounts,
};

#[derive(Debug)]
struct Run {
    since: Time,
    counts: BTreeMap<String, u64>,
    /// For a reduce task, the outputs that it has not fetched.
    missing: Option<BTreeSet<Attempt>>,
}

#[derive(Debug)]
pub(crate) struct Worker {
    id: NodeId,
    runs: BTreeMap<Attempt, Run>,
}

/// The partition of a word. All workers must agree on it, so it uses no hash with a random seed.
fn partition_of(word: &str) -> usize {
    word.bytes().map(usize::from).sum::<usize>() % PARTITIONS
}

/// Starts the timer for the working time of an attempt. One attempt in ten is a *straggler*.
fn work(attempt: Attempt, env: &mut Env, out: &mut Out) {
    let longest_ms = if env.rng().random_ratio(1, 10) { 450 } else { 30 };
    out.set_timer(Timer::Finish(attempt), Duration::from_millis(env.rng().random_range(5..=longest_ms)));
}

impl Worker {
    pub fn new(id: NodeId) -> Self {
        Self { id, runs: BTreeMap::new() }
    }

    pub fn step(&mut self, input: Input<MapReduce>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Message { from, message } => self.on_message(from, message, env, out),
            Input::Timer(Timer::Finish(attempt)) => {
                let Some(Run { counts, missing, .. }) = self.runs.get(&attempt) else { return };
                out.send(MASTER, Message::Done(attempt, lines(counts, |_| missing.is_some())));
            }
            Input::Timer(Timer::Tick) => {
                out.set_timer(Timer::Tick, TICK);
                out.send(MASTER, Message::Heartbeat);
                self.runs.retain(|_, run| env.now().since(run.since) <= JOB_TIMEOUT);
            }
            Input::Request { handle, .. } => {
                out.refuse(handle, ErrorCode::NotSupported, format!("this is a worker; ask {MASTER}"))
            }
            Input::HttpReply { .. } => {}
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        match message {
            Message::Map(attempt, _) | Message::Reduce(attempt, ..) if self.runs.contains_key(&attempt) => {}
            Message::Map(attempt, text) => {
                let mut counts = BTreeMap::new();
                for word in text.split_whitespace() {
                    *counts.entry(word.to_owned()).or_default() += 1;
                }
                self.runs.insert(attempt, Run { since: env.now(), counts, missing: None });
                work(attempt, env, out);
            }
            Message::Reduce(attempt, partition, outputs) => {
                self.reduce(attempt, partition, outputs, env, out)
            }
            Message::Fetch(reduce, partition, map) => match self.runs.get(&map) {
                Some(run) => self.send(
                    from,
                    Message::Fetched(reduce, map, lines(&run.counts, |word| partition_of(word) == partition)),
                    env,
                    out,
                ),
                None => out.send(MASTER, Message::Lost(map)),
            },
            Message::Fetched(reduce, map, lines) => {
                let Some(Run { counts, missing: Some(missing), .. }) = self.runs.get_mut(&reduce) else {
                    return;
                };
                if missing.remove(&map) {
                    for (word, count) in lines {
                        *counts.entry(word).or_default() += count;
                    }
                    if missing.is_empty() {
                        work(reduce, env, out);
                    }
                }
            }
            // For the master.
            Message::Done(..) | Message::Lost(_) | Message::Heartbeat => {}
        }
    }

    fn reduce(
        &mut self,
        attempt: Attempt,
        partition: usize,
        outputs: Vec<(Attempt, NodeId)>,
        env: &mut Env,
        out: &mut Out,
    ) {
        let missing = Some(outputs.iter().map(|(map, _)| *map).collect());
        self.runs.insert(attempt, Run { since: env.now(), counts: BTreeMap::new(), missing });
        // An earlier run of this attempt may have been dropped before its time was over.
        out.cancel_timer(Timer::Finish(attempt));
        if outputs.is_empty() {
            work(attempt, env, out);
        }
        for (map, worker) in outputs {
            self.send(worker, Message::Fetch(attempt, partition, map), env, out);
        }
    }

    fn send(&mut self, to: NodeId, message: Message, env: &mut Env, out: &mut Out) {
        if to == self.id { self.on_message(to, message, env, out) } else { out.send(to, message) }
    }
}

fn lines(counts: &BTreeMap<String, u64>, is_wanted: impl Fn(&str) -> bool) -> WordCounts {
    counts.iter().filter(|(word, _)| is_wanted(word)).map(|(word, count)| (word.clone(), *count)).collect()
}
