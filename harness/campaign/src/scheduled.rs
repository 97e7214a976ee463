//! The settings for running a campaign through a scheduler. They do not change its tests.

use std::time::Duration;

/// The tables of a file that say how a batch runs on a scheduler.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedulers {
    /// The table `[slurm]`, if the file has it.
    pub slurm: Option<SlurmSettings>,
    /// The table `[kubernetes]`, if the file has it.
    pub kubernetes: Option<KubernetesSettings>,
}

/// The number of workers, and the resources of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Workers {
    /// The number of shards, from 1 to [`Shard::MAX`](crate::shard::Shard::MAX). Each gets one worker.
    pub shards: u32,
    /// The most workers that run at the same time. Absent for no limit.
    pub parallel: Option<u32>,
    /// The number of processors of a worker, at least 1.
    pub cpus: u16,
    /// The memory limit of a worker, in bytes. Absent for the scheduler's default.
    pub memory_bytes: Option<u64>,
    /// The time after which the scheduler ends a worker. Absent for the scheduler's default.
    pub time: Option<Duration>,
}

/// The table `[slurm]` of a campaign's file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlurmSettings {
    /// The tasks of the array job.
    pub workers: Workers,
    /// Further options of `sbatch`, such as `--partition=batch`. Each is one line.
    pub options: Vec<String>,
}

/// The table `[kubernetes]` of a campaign's file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KubernetesSettings {
    /// The pods of the Job.
    pub workers: Workers,
    /// The image, which has a shell and the executable of the submitter.
    pub image: String,
    /// The name of the Secret whose keys become variables of the workers: the credentials of the bucket.
    pub secret: String,
    /// The namespace of the Job. Absent for that of the current context.
    pub namespace: Option<String>,
}
