//! `--on`: lets a scheduler run the shards of a batch, follows them, and merges their results.
//!
//! Each worker gets the command line of the submitter, with the number of its shard. So every kind of batch is submitted in the
//! same way.
//!
//! The submitter has almost no state. Which shards are done is read from their results, and its job is found by a name that
//! follows from the submission. So it can be killed at any time, and the same command continues with `--resume`.

mod carried_file;
mod follow;
mod kubernetes;
mod scheduler;
mod slurm;
mod state;

use std::io::Write;
use std::path::Path;

pub use carried_file::BundledFile;
use follow::JobMonitor;
use kubernetes::Kubernetes;
use ordalia::shard::{Destination, ShardSetDefinition, Submission, as_failure};
use ordalia::{Catalog, Error};
use ordalia_campaign::shard::{SHARDS, ShardSet, Shards, checksum};
use ordalia_campaign::{SchedulerSettings, WorkerResources};
use scheduler::{Job, Scheduler, text_of};
use slurm::Slurm;
use state::State;

use super::{BatchSize, Outputs};
use crate::args::{BatchArgs, SchedulerKind};
use crate::commands::interrupt;
use crate::commands::results::merge;
use crate::exit::Outcome;
use crate::storage;
use crate::streams::{note, stdout};

/// The maximum length of the batch name within the job name. Kubernetes limits pod hostnames to 63
/// characters.
const MAX_NAME: usize = 32;

/// A batch that is ready to be submitted.
pub struct Submitter<'a> {
    pub catalog: &'a Catalog,
    pub batch: &'a BatchArgs,
    pub outputs: &'a Outputs,
    pub size: BatchSize,
    /// Defines this number of shards.
    pub define: &'a dyn Fn(u32) -> Result<ShardSetDefinition, Error>,
    /// The tables of the campaign's file, if the batch has one.
    pub schedulers: SchedulerSettings,
    pub files: Vec<BundledFile>,
    /// Further words for the workers.
    pub words: Vec<String>,
    /// True if a worker is to run a test on each of its processors, unless `--jobs` is given.
    pub has_job_for_each_cpu: bool,
}

impl<'a> Submitter<'a> {
    /// A submitter for a batch without a campaign's file.
    pub fn new(
        catalog: &'a Catalog,
        batch: &'a BatchArgs,
        outputs: &'a Outputs,
        size: BatchSize,
        define: &'a dyn Fn(u32) -> Result<ShardSetDefinition, Error>,
    ) -> Self {
        Self {
            catalog,
            batch,
            outputs,
            size,
            define,
            schedulers: SchedulerSettings::default(),
            files: Vec::new(),
            words: Vec::new(),
            has_job_for_each_cpu: true,
        }
    }

    /// Runs the batch as an array job of Slurm, or as an Indexed Job of Kubernetes.
    pub fn submit(&self, on: SchedulerKind) -> Outcome {
        let schedulers = match &self.batch.scheduler_file {
            Some(file) => ordalia::campaign::schedulers(self.catalog, file)?,
            None => self.schedulers.clone(),
        };
        match on {
            SchedulerKind::Slurm => {
                let settings = schedulers.slurm.ok_or_else(|| no_table("slurm", "shards"))?;
                self.run(&settings.workers, |job| Slurm::new(job, &settings))
            }
            SchedulerKind::Kubernetes => {
                let settings = schedulers
                    .kubernetes
                    .ok_or_else(|| no_table("kubernetes", "shards, image and secret"))?;
                if !storage::is_url(&self.outputs.results) {
                    return Err(Error::usage(
                        "--on kubernetes requires --results s3://BUCKET/PREFIX, because pods do not \
                         share a directory",
                    ));
                }
                self.run(&settings.workers, |job| {
                    Kubernetes::new(job, &settings, self.catalog.program(), &self.files)
                })
            }
        }
    }

    fn run<S: Scheduler>(
        &self,
        workers: &WorkerResources,
        new_scheduler: impl Fn(Job) -> Result<S, Error>,
    ) -> Outcome {
        self.size.check(workers.shards)?;
        let definition = (self.define)(workers.shards)?;
        if self.batch.print {
            let scheduler = new_scheduler(self.job(&definition, workers, &definition.submission())?)?;
            let shard_numbers: Vec<u32> = (1..=workers.shards).collect();
            write!(stdout(), "{}", scheduler.describe(&shard_numbers))?;
            return Ok(None);
        }

        // An unfinished submission of the same tests is followed again.
        let Destination { storage, local } = storage::open(&self.outputs.results)?;
        let state = State::open(&local, &definition, (S::NAME, &storage.address("")), &self.batch.limits)?;
        let set = ShardSet::new(&storage, &definition.directory(Some(state.submission())));
        let scheduler = new_scheduler(self.job(&definition, workers, state.submission())?)?;
        definition.write(&set)?;
        note!("{} {}", if state.is_resumed() { "resuming" } else { "the shards write to" }, set.address());

        let interrupted =
            interrupt::flag("cancelling the job; to continue, rerun the command with --resume")?;
        let follower = JobMonitor { scheduler: &scheduler, set: &set, shards: workers.shards, interrupted };
        let is_complete = follower.run(self.outputs.plain)?;

        let shards = Shards::open(vec![set.clone()], &set.address()).map_err(as_failure)?;
        let verdict =
            merge::conclude(self.catalog, &shards, &Outputs { results: local, ..self.outputs.clone() })?;
        if is_complete {
            state.finish()?;
        } else {
            note!("to submit the missing shards, rerun the command with --resume");
        }
        Ok(verdict)
    }

    /// The job of a submission.
    fn job(
        &self,
        definition: &ShardSetDefinition,
        workers: &WorkerResources,
        submission: &Submission,
    ) -> Result<Job, Error> {
        let results = &self.outputs.results;
        let place = if storage::is_url(results) { results.clone() } else { std::path::absolute(results)? };
        let id = checksum(format!("{}/{submission}", place.display()).as_bytes());
        let name: String = definition.name().chars().take(MAX_NAME).collect();

        // The words after `--` belong to the program of a target, so our flags come before them.
        let mut words = Vec::new();
        for word in std::env::args_os().skip(1) {
            words.push(text_of(Path::new(&word))?.to_owned());
        }
        let last_words = words.split_off(words.iter().position(|word| word == "--").unwrap_or(words.len()));
        words.retain(|word| word != "--print");
        words.extend(self.words.iter().cloned());
        words.extend(["--submission".to_owned(), submission.to_string()]);
        if self.has_job_for_each_cpu && self.batch.limits.jobs().is_none() {
            words.extend(["--jobs".to_owned(), workers.cpus.to_string()]);
        }

        let logs =
            storage::local(results).join(SHARDS).join(definition.directory(Some(submission))).join("logs");
        Ok(Job { name: format!("ordalia-{name}-{id}"), shards: workers.shards, words, last_words, logs })
    }
}

fn no_table(name: &str, keys: &str) -> Error {
    Error::usage(format!(
        "--on {name}: expected a [{name}] table with {keys}, in the campaign file or in --scheduler-file"
    ))
}
