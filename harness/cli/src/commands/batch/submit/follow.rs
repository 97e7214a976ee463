//! Submits the shards that are missing, and waits for them.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use ordalia_campaign::shard::{ShardSet, ranges};
use ordalia_history::verdict::text::many;
use tokio::sync::watch;

use super::scheduler::{Scheduler, SchedulerJobStatus};
use crate::streams::note;
use crate::view::{BatchProgress, View};

/// The least and the most time between two polls. It grows with the age of the job, to spare the scheduler.
const PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(30)];

/// How long polls may fail, for example while a scheduler restarts.
const PATIENCE: Duration = Duration::from_secs(300);

/// How many polls the workers get to end by themselves after all shards have finished.
const LAST_POLLS: usize = 5;

/// Follows the job of a submission.
pub struct JobMonitor<'a, S> {
    pub scheduler: &'a S,
    pub set: &'a ShardSet,
    /// The number of all shards.
    pub shards: u32,
    pub interrupted: watch::Receiver<bool>,
}

impl<S: Scheduler> JobMonitor<'_, S> {
    /// Returns whether all shards have finished. Missing shards are submitted again until a submission finishes none of them.
    /// Unless it fails, no job is active afterwards.
    pub fn run(&self, plain: bool) -> anyhow::Result<bool> {
        let (mut activity, mut missing) = self.poll()?;
        let view = View::new(&format!("shards on {}", S::NAME), plain);
        let begun = Instant::now();
        let mut submitted = Vec::new();
        while !missing.is_empty() {
            match activity {
                _ if *self.interrupted.borrow() => return self.scheduler.cancel().map(|()| false),

                // The last job ended without completing any shard, so another submission would not help.
                SchedulerJobStatus::Idle if submitted == missing => {
                    self.explain(&missing);
                    return Ok(false);
                }
                SchedulerJobStatus::Idle => {
                    let confirmation = self.scheduler.submit(&missing).context("cannot submit the job")?;
                    note!(
                        "submitted {} ({}): {}",
                        many(missing.len(), "shard"),
                        ranges(&missing),
                        confirmation.trim()
                    );
                    submitted = missing;
                }
                SchedulerJobStatus::Active(states) => {
                    let states: Vec<String> =
                        states.iter().map(|(state, count)| format!("{count} {state}")).collect();
                    let total = u64::from(self.shards);
                    let left = missing.len() as u64;
                    view.count(BatchProgress {
                        now: states.join(", "),
                        ..BatchProgress::new(total - left, total, "shard")
                    });
                }
                SchedulerJobStatus::Stuck(why) => {
                    self.scheduler.cancel()?;
                    bail!("the workers cannot start, so the job was cancelled: {why}");
                }
            }

            // Poll less often the longer the job has been running.
            self.pause((begun.elapsed() / 30).clamp(PAUSES[0], PAUSES[1]));
            (activity, missing) = self.poll_patiently()?;
        }
        if let Err(error) = self.end_job() {
            note!("the job may not have been cleaned up: {error:#}");
        }
        Ok(true)
    }

    /// The activity, and the numbers of the shards that have not finished. In the other order, a shard that finishes in between
    /// would seem to have failed.
    fn poll(&self) -> anyhow::Result<(SchedulerJobStatus, Vec<u32>)> {
        let activity = self.scheduler.activity()?;
        let finished = self.set.finished()?;
        Ok((activity, (1..=self.shards).filter(|number| !finished.contains(number)).collect()))
    }

    fn poll_patiently(&self) -> anyhow::Result<(SchedulerJobStatus, Vec<u32>)> {
        let begun = Instant::now();
        loop {
            match self.poll() {
                Err(error) if begun.elapsed() < PATIENCE && !*self.interrupted.borrow() => {
                    note!("retrying: {error:#}")
                }
                Err(error) if *self.interrupted.borrow() => {
                    self.scheduler.cancel().context("cannot cancel the job")?;
                    return Err(error);
                }
                polled => {
                    return polled.context(
                        "the job was left running; to reattach to it, rerun the command with --resume",
                    );
                }
            }
            self.pause(PAUSES[1]);
        }
    }

    /// Waits, unless the user interrupts.
    fn pause(&self, time: Duration) {
        let begun = Instant::now();
        while begun.elapsed() < time && !*self.interrupted.borrow() {
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Lets the workers remove their work directories, then cancels anything that was requeued unnecessarily.
    fn end_job(&self) -> anyhow::Result<()> {
        for _ in 0..LAST_POLLS {
            if self.scheduler.activity()? == SchedulerJobStatus::Idle {
                break;
            }
            self.pause(PAUSES[0]);
        }
        self.scheduler.cancel()
    }

    /// Shows why the first of the shards that were just submitted has not finished.
    fn explain(&self, missing: &[u32]) {
        note!("the job exited without finishing any of its shards: {}", ranges(missing));
        let Some(first) = missing.first() else { return };
        match self.scheduler.log(*first, missing) {
            Ok(log) => {
                note!("the worker for shard {first} printed:\n{}", textwrap::indent(log.trim_end(), "  "))
            }
            Err(error) => note!("cannot read the worker output for shard {first}: {error:#}"),
        }
    }
}
