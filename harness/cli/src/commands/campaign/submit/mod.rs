//! `campaign --on`: lets a scheduler run the shards of a campaign, follows them, and merges their results.
//!
//! The submitter has almost no state. Which shards are done is read from their results, and its job is found by a name that
//! follows from the submission. So it can be killed at any time, and the same command continues.

mod follow;
mod kubernetes;
mod scheduler;
mod slurm;
mod state;

use std::io::Write;

use follow::Follower;
use kubernetes::Kubernetes;
use ordalia::Failure;
use ordalia::campaign::Campaign;
use ordalia::shard::{Destination, Submission, as_failure};
use ordalia_campaign::shard::{SHARDS, ShardSet, Shards, checksum};
use ordalia_campaign::{CampaignSettings, Workers};
use ordalia_store::plan::{Command, span};
use scheduler::{Job, Scheduler};
use slurm::Slurm;
use state::State;

use crate::args::CampaignArgs;
use crate::commands::{interrupt, shard};
use crate::exit::Outcome;
use crate::storage;
use crate::streams::{note, stdout};

/// The most characters of the campaign's name in that of its job. Kubernetes allows 63 in the name of a pod's host.
const MAX_NAME: usize = 32;

/// Runs a campaign as an array job of Slurm.
pub fn on_slurm(campaign: &Campaign<'_>, args: &CampaignArgs) -> Outcome {
    let settings = campaign.plan.slurm.as_ref().ok_or_else(|| no_table(args, "slurm", "shards"))?;
    submit(campaign, args, &settings.workers, |job| Slurm::new(job, settings, &args.file))
}

/// Runs a campaign as an Indexed Job of Kubernetes.
pub fn on_kubernetes(campaign: &Campaign<'_>, args: &CampaignArgs) -> Outcome {
    let settings = campaign
        .plan
        .kubernetes
        .as_ref()
        .ok_or_else(|| no_table(args, "kubernetes", "shards, image and secret"))?;
    if !storage::is_url(&campaign.results) {
        return Err(Failure::usage(
            "--on kubernetes needs --results s3://BUCKET/PREFIX, because pods share no directory",
        ));
    }
    submit(campaign, args, &settings.workers, |job| Kubernetes::new(job, settings, campaign))
}

fn no_table(args: &CampaignArgs, name: &str, keys: &str) -> Failure {
    Failure::usage(format!("{}: expected a table [{name}] with {keys}, for --on {name}", args.file.display()))
}

fn submit<S: Scheduler>(
    campaign: &Campaign<'_>,
    args: &CampaignArgs,
    workers: &Workers,
    scheduler: impl Fn(Job) -> Result<S, Failure>,
) -> Outcome {
    shard::check_count(workers.shards, campaign.plan.job_count(), "run")?;
    let definition = campaign.definition(workers.shards)?;
    let job = |submission: &Submission| {
        job(campaign, args, workers, submission, &definition.directory(Some(submission)))
    };
    if args.print {
        let all: Vec<u32> = (1..=workers.shards).collect();
        write!(stdout(), "{}", scheduler(job(&definition.submission())?)?.describe(&all))?;
        return Ok(None);
    }
    let Destination { storage, local } = storage::open(&campaign.results)?;
    let state = State::open(&local, &definition, (S::NAME, &storage.address("")), args.fresh)?;
    let set = ShardSet::new(&storage, &definition.directory(Some(state.submission())));
    let scheduler = scheduler(job(state.submission())?)?;
    definition.write(&set)?;
    note!("{} {}", if state.is_resumed() { "resuming" } else { "the shards write to" }, set.address());
    let interrupted = interrupt::flag("cancelling the job; run the same command to resume the campaign")?;
    let follower = Follower { scheduler: &scheduler, set: &set, shards: workers.shards, interrupted };
    let is_complete = follower.run(args.output.display.plain)?;
    let shards = Shards::open(vec![set.clone()], &set.address()).map_err(as_failure)?;
    let settings = CampaignSettings::new(campaign.plan, campaign.check_time, campaign.check_memory);
    let verdict = super::merge(campaign.catalog, (&shards, &settings), &local, args.output.display.json)?;
    match is_complete {
        true => state.finish()?,
        false => note!("run the same command to submit the missing shards"),
    }
    Ok(Some(verdict))
}

/// The job of a submission whose shards write to `shards/DIRECTORY`.
fn job(
    campaign: &Campaign<'_>,
    args: &CampaignArgs,
    workers: &Workers,
    submission: &Submission,
    directory: &str,
) -> Result<Job, Failure> {
    let results = &campaign.results;
    let place = if storage::is_url(results) { results.clone() } else { std::path::absolute(results)? };
    let id = checksum(format!("{}/{submission}", place.display()).as_bytes());
    let name: String = campaign.plan.name.chars().take(MAX_NAME).collect();
    let mut flags = Command::new([]);
    flags.flag("--results", scheduler::text_of(results)?);
    flags.flag("--submission", submission);
    flags.flag("--jobs", args.jobs.or(campaign.plan.jobs.or(Some(workers.cpus.into()))));
    flags.flag_if("--real-jobs", args.real_jobs);
    flags.flag_if("--budget", args.time.map(span::text));
    flags.flag_if("--stop-early", args.stop_early.map(|rule| rule.name()));
    flags.flag_if("--check-time", campaign.check_time.map(span::text));
    flags.flag_if("--check-memory", campaign.check_memory);
    if let Some(time) = campaign.shrink {
        flags.word("--shrink");
        flags.flag("--shrink-time", span::text(time));
    }
    flags.word("--plain");
    let logs = storage::local(results).join(SHARDS).join(directory).join("logs");
    Ok(Job { name: format!("ordalia-{name}-{id}"), shards: workers.shards, flags, logs })
}
