//! Slurm: an array job with one task for each shard. The nodes must see the executable, the working directory and all files
//! of the command line at the same paths as the submitter.

use anyhow::Context;
use ordalia::Error;
use ordalia_campaign::shard::ranges;
use ordalia_campaign::{SlurmSettings, WorkerResources};
use ordalia_store::plan::Command;
use ordalia_store::record::{ConfinedPath, last_lines};

use super::scheduler::{Job, LOG_LINES, Scheduler, SchedulerJobStatus, call, counted, text_of};

pub struct Slurm<'a> {
    job: Job,
    settings: &'a SlurmSettings,
    /// The commands of the script.
    commands: String,
}

impl<'a> Slurm<'a> {
    pub fn new(job: Job, settings: &'a SlurmSettings) -> Result<Self, Error> {
        let program = std::env::current_exe()?;
        let directory = std::env::current_dir()?;
        let worker = job.worker(text_of(&program)?, "SLURM_ARRAY_TASK_ID");
        let commands = format!("{} || exit\n{worker}\n", Command::new(["cd", text_of(&directory)?]));
        Ok(Self { job, settings, commands })
    }

    fn name(&self) -> String {
        format!("--name={}", self.job.name)
    }
}

impl Scheduler for Slurm<'_> {
    const NAME: &'static str = "slurm";

    fn describe(&self, shards: &[u32]) -> String {
        let WorkerResources { parallel, cpus, memory_bytes, time, .. } = self.settings.workers;
        let throttle = parallel.map(|parallel| format!("%{parallel}")).unwrap_or_default();
        let own = [
            Some(format!("--array={}{throttle}", ranges(shards))),
            Some(format!("--cpus-per-task={cpus}")),
            memory_bytes.map(|bytes| format!("--mem={}M", bytes.div_ceil(1 << 20))),
            time.map(|time| format!("--time={}", time.as_secs().div_ceil(60).max(1))),
            Some("--requeue".to_owned()),
            Some("--open-mode=append".to_owned()),
        ];
        // The last of two options counts, and the job is found by its name.
        let name = format!("--job-name={}", self.job.name);
        let options = own.into_iter().flatten().chain(self.settings.options.clone()).chain([name]);
        let options: String = options.map(|option| format!("#SBATCH {option}\n")).collect();
        format!("#!/bin/sh\n{options}{}", self.commands)
    }

    #[expect(clippy::disallowed_methods, reason = "the user chose this path")]
    fn submit(&self, shards: &[u32]) -> anyhow::Result<String> {
        let logs = std::path::absolute(&self.job.logs)?;
        std::fs::create_dir_all(&logs).with_context(|| logs.display().to_string())?;
        let output = format!("--output={}/%a.log", logs.display().to_string().replace('%', "%%"));
        // As an argument, the name also wins over SBATCH_JOB_NAME.
        call("sbatch", &[&output, &format!("--job-name={}", self.job.name)], &self.describe(shards))
    }

    fn activity(&self) -> anyhow::Result<SchedulerJobStatus> {
        let queue =
            call("squeue", &["--me", "--all", "--array", "--noheader", "--format=%T %r", &self.name()], "")?;
        let state = |line: &str| match line.split_once(' ') {
            Some((state, "None")) => state.to_lowercase(),
            Some((state, reason)) => format!("{} ({reason})", state.to_lowercase()),
            None => line.to_lowercase(),
        };
        let states = counted(queue.lines().map(state));
        Ok(if states.is_empty() { SchedulerJobStatus::Idle } else { SchedulerJobStatus::Active(states) })
    }

    fn cancel(&self) -> anyhow::Result<()> {
        call("scancel", &[&format!("--user={}", nix::unistd::getuid()), &self.name()], "").map(drop)
    }

    fn log(&self, shard: u32, _: &[u32]) -> anyhow::Result<String> {
        let file = ConfinedPath::new(&self.job.logs).join(format!("{shard}.log"));
        Ok(last_lines(&file, u64::MAX, LOG_LINES)?.join("\n"))
    }
}
