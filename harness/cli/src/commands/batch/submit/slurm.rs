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

    /// Calls `squeue` or `scancel` for this job, on the clusters that `sbatch` may have chosen.
    fn call_for_job(&self, program: &str, arguments: &[&str]) -> anyhow::Result<String> {
        let name = format!("--name={}", self.job.name);
        // The environment wins over the script.
        let clusters = std::env::var("SBATCH_CLUSTERS").ok().filter(|clusters| !clusters.is_empty());
        let clusters = clusters.as_deref().or_else(|| clusters_of(&self.settings.options));
        let clusters = clusters.map(|clusters| format!("--clusters={clusters}"));
        call(program, &[arguments, &[&name], clusters.as_deref().as_slice()].concat(), "")
    }
}

/// Splits an option into its name, with the separator, and its value, without enclosing quotes.
fn split(option: &str) -> (&str, &str) {
    let name = match option.starts_with("--") {
        true => option.find(['=', ' ']).map_or(option.len(), |separator| separator + 1),
        false => option.char_indices().nth(2).map_or(option.len(), |(at, c)| at + usize::from(c == ' ')),
    };
    let (name, value) = option.split_at(name);
    let value = value.trim();
    let within = |quote| value.strip_prefix(quote)?.strip_suffix(quote).filter(|rest| !rest.contains(quote));
    (name, within('"').or_else(|| within('\'')).unwrap_or(value))
}

/// The line of a script for one option. `sbatch` splits it at spaces outside of quotes, and some versions end it at
/// any `#` without a backslash.
fn directive(option: &str) -> String {
    let (name, value) = split(option);
    if !value.contains([' ', '\\', '"', '\'', '#']) {
        return format!("#SBATCH {name}{value}\n");
    }
    let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('#', "\\#");
    format!("#SBATCH {name}\"{value}\"\n")
}

/// The value of the last `--clusters` option.
fn clusters_of(options: &[String]) -> Option<&str> {
    let is_clusters =
        |name: &str| matches!(name.trim_end_matches(['=', ' ']), "--clusters" | "--cluster" | "-M");
    options.iter().map(|option| split(option)).rfind(|(name, _)| is_clusters(name)).map(|(_, value)| value)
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
        let options: String = options.map(|option| directive(&option)).collect();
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
            self.call_for_job("squeue", &["--me", "--all", "--array", "--noheader", "--format=%T %r"])?;
        let state = |line: &str| match line.split_once(' ') {
            Some((state, "None")) => state.to_lowercase(),
            Some((state, reason)) => format!("{} ({reason})", state.to_lowercase()),
            None => line.to_lowercase(),
        };
        let states = counted(
            queue.lines().filter(|line| !line.is_empty() && !line.starts_with("CLUSTER: ")).map(state),
        );
        Ok(if states.is_empty() { SchedulerJobStatus::Idle } else { SchedulerJobStatus::Active(states) })
    }

    fn cancel(&self) -> anyhow::Result<()> {
        self.call_for_job("scancel", &[&format!("--user={}", nix::unistd::getuid())]).map(drop)
    }

    fn log(&self, shard: u32, _: &[u32]) -> anyhow::Result<String> {
        let file = ConfinedPath::new(&self.job.logs).join(format!("{shard}.log"));
        Ok(last_lines(&file, u64::MAX, LOG_LINES)?.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_of_an_option_is_one_word_of_its_directive() {
        for (option, expected) in [
            ("--exclusive", "--exclusive"),
            ("--partition=batch", "--partition=batch"),
            ("-p batch", "-p batch"),
            ("--comment=nightly run #7", r#"--comment="nightly run \#7""#),
            (r#"--comment it's "a\b""#, r#"--comment "it's \"a\\b\"""#),
            ("--constraint='intel&gpu'", "--constraint=intel&gpu"),
            ("-Ja=b c", r#"-J"a=b c""#),
        ] {
            assert_eq!(directive(option), format!("#SBATCH {expected}\n"));
        }
    }

    #[test]
    fn the_last_choice_of_clusters_counts() {
        for last in ["--clusters=a,b", "--clusters a,b", "-M a,b", "-Ma,b"] {
            let options = ["--clusters=c", last, "--cluster-constraint=d"].map(str::to_owned);
            assert_eq!(clusters_of(&options), Some("a,b"), "{last}");
        }
        assert_eq!(clusters_of(&["--mem=1G".to_owned()]), None);
    }
}
