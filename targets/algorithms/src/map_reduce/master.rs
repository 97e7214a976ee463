//! The master (§3.2, §3.3, §3.6).

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{Env, ErrorCode, Input, NodeConfig, NodeId, RequestHandle, StartError, Time};
use ordalia_vocabulary::word_count::{CountWords, Counts};
use rand::RngExt;

use crate::map_reduce::{
    Attempt, BACKUP_AFTER, Bug, Bugs, JOB_TIMEOUT, MapReduce, Message, Out, PARTITIONS, TICK, Timer,
    WordCounts,
};

/// The time after which a silent worker is taken to have failed.
const SILENCE: Duration = Duration::from_millis(300);

#[derive(Debug, Default)]
struct Task {
    running: Vec<Attempt>,
    /// When the last attempt of the task began; `None` if it has had none.
    started: Option<Time>,
    is_done: bool,
    /// The attempt that was committed, and its worker.
    committed: Vec<(Attempt, NodeId)>,
}

#[derive(Debug)]
struct Job {
    handle: RequestHandle,
    since: Time,
    texts: Vec<String>,
    maps: Vec<Task>,
    reduces: [Task; PARTITIONS],
    output: WordCounts,
}

#[derive(Debug)]
pub(crate) struct Master {
    jobs: Vec<Job>,
    /// The last heartbeat of each live worker.
    workers: BTreeMap<NodeId, Time>,
    /// The number of the last attempt. The numbers begin at an arbitrary value, because workers may still run the attempts
    /// of an earlier master.
    last_attempt: Attempt,
    backup_after: Duration,
    bugs: Bugs,
}

impl Task {
    /// Commits an attempt if it is this task's and the first to end, or with a bug any.
    fn commit(&mut self, attempt: Attempt, worker: NodeId, takes_any: bool) -> bool {
        let commits = self.running.contains(&attempt) && (!self.is_done || takes_any);
        if commits {
            self.running.retain(|other| *other != attempt);
            self.committed.push((attempt, worker));
            self.is_done = true;
        }
        commits
    }
}

impl Master {
    pub fn start(config: &NodeConfig, env: &mut Env) -> Result<Self, StartError> {
        Ok(Self {
            jobs: Vec::new(),
            workers: BTreeMap::new(),
            last_attempt: env.rng().random::<u64>() >> 16,
            backup_after: Duration::from_millis(BACKUP_AFTER.read_number(&config.options, 20..=1_000)?),
            bugs: Bugs::among(&config.bugs),
        })
    }

    pub fn step(&mut self, input: Input<MapReduce>, env: &mut Env, out: &mut Out) {
        let now = env.now();
        match input {
            Input::Request { handle, request: CountWords { texts } } => {
                let maps = texts.iter().map(|_| Task::default()).collect();
                self.jobs.push(Job {
                    handle,
                    since: now,
                    texts,
                    maps,
                    reduces: Default::default(),
                    output: Vec::new(),
                });
            }
            Input::Message { from, message: Message::Heartbeat } => drop(self.workers.insert(from, now)),
            Input::Message { from, message: Message::Done(attempt, lines) } => {
                self.on_done(from, attempt, &lines, out)
            }
            Input::Message { message: Message::Lost(attempt), .. } => {
                self.redo_maps(|(committed, _)| *committed == attempt)
            }
            Input::Timer(_) => self.tick(now, out),
            Input::Message { .. } | Input::HttpReply { .. } => {}
        }
        self.assign(now, out);
    }

    fn tick(&mut self, now: Time, out: &mut Out) {
        out.set_timer(Timer::Tick, TICK);
        self.workers.retain(|_, heard| now.since(*heard) <= SILENCE);
        let live: Vec<NodeId> = self.workers.keys().copied().collect();
        self.redo_maps(|(_, worker)| !live.contains(worker));
        for job in self.jobs.extract_if(.., |job| now.since(job.since) > JOB_TIMEOUT) {
            out.refuse(job.handle, ErrorCode::Abort, "the workers did not finish the job");
        }
    }

    fn on_done(&mut self, worker: NodeId, attempt: Attempt, lines: &WordCounts, out: &mut Out) {
        for job in &mut self.jobs {
            let is_map =
                job.maps.iter_mut().any(|task| task.commit(attempt, worker, self.bugs.has(Bug::DoubleCount)));
            if !is_map
                && job
                    .reduces
                    .iter_mut()
                    .any(|task| task.commit(attempt, worker, self.bugs.has(Bug::ZombieCommit)))
            {
                job.output.extend_from_slice(lines);
            }
        }
        for job in self.jobs.extract_if(.., |job| job.reduces.iter().all(|task| task.is_done)) {
            out.reply(job.handle, Ok(Counts { counts: job.output }));
        }
    }

    /// Map output is lost with its worker, but reduce output is not.
    fn redo_maps(&mut self, is_lost: impl Fn(&(Attempt, NodeId)) -> bool) {
        for task in self
            .jobs
            .iter_mut()
            .flat_map(|job| &mut job.maps)
            .filter(|task| task.committed.iter().any(&is_lost))
        {
            *task = Task { is_done: self.bugs.has(Bug::MapNotRedone), ..Task::default() };
        }
    }

    /// Begins an attempt of each task that has none, or only slow ones. The workers take turns.
    fn assign(&mut self, now: Time, out: &mut Out) {
        let mut begin = |task: &mut Task, message: &dyn Fn(Attempt) -> Message| {
            let is_due = !task.is_done && task.started.is_none_or(|at| now.since(at) >= self.backup_after);
            if !is_due {
                return;
            }
            let turn = (self.last_attempt as usize).checked_rem(self.workers.len());
            let Some(worker) = turn.and_then(|turn| self.workers.keys().nth(turn)) else { return };
            self.last_attempt += 1;
            task.running.push(self.last_attempt);
            task.started = Some(now);
            out.send(*worker, message(self.last_attempt));
        };
        for Job { texts, maps, reduces, .. } in &mut self.jobs {
            for (task, text) in maps.iter_mut().zip(texts) {
                begin(task, &|attempt| Message::Map(attempt, text.clone()));
            }

            // The reduce tasks need the outputs of all map tasks.
            if !maps.iter().all(|task| task.is_done) {
                continue;
            }
            let outputs = || maps.iter().flat_map(|task| task.committed.iter().copied()).collect();
            for (partition, task) in reduces.iter_mut().enumerate() {
                begin(task, &|attempt| Message::Reduce(attempt, partition, outputs()));
            }
        }
    }
}
