//! The settings for running a campaign through a scheduler. They do not change its tests.

use std::time::Duration;

/// The configuration tables for running a batch on a job scheduler.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SchedulerSettings {
    /// The `[slurm]` table, if present.
    pub slurm: Option<SlurmSettings>,
    /// The `[kubernetes]` table, if present.
    pub kubernetes: Option<KubernetesSettings>,
}

/// The number of workers, and the resources of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WorkerResources {
    /// The number of shards, from 1 to [`Shard::MAX`](crate::shard::Shard::MAX). Each gets one worker.
    pub shards: u32,
    /// The maximum number of concurrent workers. Unlimited if absent.
    pub parallel: Option<u32>,
    /// The number of CPUs per worker, at least 1.
    pub cpus: u16,
    /// The memory limit per worker, in bytes. If absent, the scheduler's default applies.
    pub memory_bytes: Option<u64>,
    /// The time limit per worker. If absent, the scheduler's default applies.
    pub time: Option<Duration>,
}

/// The `[slurm]` table of a campaign file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlurmSettings {
    /// The tasks of the array job.
    pub workers: WorkerResources,
    /// Additional `sbatch` options, such as `--partition=batch`. Each must be a single line.
    pub options: Vec<String>,
}

/// The `[kubernetes]` table of a campaign file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KubernetesSettings {
    /// The pods of the Job.
    pub workers: WorkerResources,
    /// The container image, which must include a shell and the submitter's executable.
    pub image: String,
    /// The name of the Secret that holds the bucket credentials. Its keys become environment variables in the
    /// workers.
    pub secret: String,
    /// The Job's namespace. Defaults to the current context's namespace.
    pub namespace: Option<String>,
}
