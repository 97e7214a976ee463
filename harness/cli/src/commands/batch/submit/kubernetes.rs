//! Kubernetes: an Indexed Job with one pod for each shard. The manifest carries the campaign's file and the baseline, and the pods get the
//! credentials of the bucket from a Secret.

use ordalia::Error;
use ordalia_campaign::KubernetesSettings;
use serde_json::{Value, json};

use super::BundledFile;
use super::scheduler::{Job, LOG_LINES, Scheduler, SchedulerJobStatus, call, counted};

/// The variables with the texts of the carried files have this name, followed by a number.
const TEXT_VARIABLE: &str = "ORDALIA_FILE_";

/// The maximum size of each text, in bytes. Linux limits a variable to 128 KiB.
const MAX_TEXT_BYTES: usize = 120_000;

/// How often Kubernetes replaces the pod of a shard.
const RETRIES: u32 = 2;

/// How long a Job that has ended is kept for its logs, in seconds.
const KEPT_S: u32 = 24 * 60 * 60;

/// Why a container waits, if more time does not help.
const HOPELESS: [&str; 4] =
    ["ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError"];

/// A line for each pod: its phase, and why its container waits.
const PODS: &str = r#"jsonpath={range .items[*]}{.status.phase}{"\t"}{.status.containerStatuses[0].state.waiting.reason}{"\t"}{.status.containerStatuses[0].state.waiting.message}{"\n"}{end}"#;

/// The name of the Job if it exists, and the conditions that hold for it.
const CONDITIONS: &str = r#"jsonpath={.metadata.name} {.status.conditions[?(@.status=="True")].type}"#;

pub struct Kubernetes<'a> {
    job: Job,
    settings: &'a KubernetesSettings,
    program: &'a str,
    files: &'a [BundledFile],
}

impl<'a> Kubernetes<'a> {
    pub fn new(
        mut job: Job,
        settings: &'a KubernetesSettings,
        program: &'a str,
        files: &'a [BundledFile],
    ) -> Result<Self, Error> {
        for file in files {
            if file.text.len() > MAX_TEXT_BYTES {
                let found = file.text.len();
                let why = format!(
                    "--on kubernetes: expected at most {MAX_TEXT_BYTES} bytes in {}, found {found}",
                    file.path
                );
                return Err(Error::usage(why));
            }
            // The workers read their own copy. Its path is a word, or the value in `--flag=PATH`.
            for word in &mut job.words {
                if let Some(flag) = word.strip_suffix(&file.path)
                    && (flag.is_empty() || (flag.starts_with("--") && flag.ends_with('=')))
                {
                    *word = format!("{flag}/tmp/{}", file.name);
                }
            }
        }
        Ok(Self { job, settings, program, files })
    }

    fn kubectl(&self, arguments: &[&str], input: &str) -> anyhow::Result<String> {
        let namespace = self.settings.namespace.iter().flat_map(|name| ["--namespace", name]);
        call("kubectl", &arguments.iter().copied().chain(namespace).collect::<Vec<_>>(), input)
    }

    /// The index of a pod counts from 0 without gaps, so it selects from the list of shards.
    fn script(&self, shards: &[u32]) -> String {
        let numbers: Vec<String> = shards.iter().map(u32::to_string).collect();
        let mut script = format!("set -e {}; shift \"$JOB_COMPLETION_INDEX\"; ", numbers.join(" "));
        for (number, file) in self.files.iter().enumerate() {
            script += &format!("printf %s \"${TEXT_VARIABLE}{number}\" >/tmp/{}; ", file.name);
        }
        script + &self.job.worker(self.program, "1")
    }

    fn container(&self, shards: &[u32]) -> Value {
        let KubernetesSettings { workers, image, secret, .. } = self.settings;
        let mut resources = json!({ "requests": { "cpu": workers.cpus.to_string() } });
        if let Some(bytes) = workers.memory_bytes {
            resources["limits"] = json!({ "memory": bytes.to_string() });
        }
        let mut variables = Vec::new();
        for (number, file) in self.files.iter().enumerate() {
            variables
                .push(json!({ "name": format!("{TEXT_VARIABLE}{number}"), "value": escaped(&file.text) }));
        }
        json!({
            "name": "worker",
            "image": image,
            "command": ["sh", "-c", escaped(&self.script(shards))],
            "env": variables,
            "envFrom": [{ "secretRef": { "name": secret } }],
            "resources": resources,
        })
    }

    fn selector(&self) -> String {
        format!("batch.kubernetes.io/job-name={}", self.job.name)
    }
}

/// Kubernetes expands `$(NAME)` in commands and variables, and takes `$$` for a dollar sign.
fn escaped(text: &str) -> String {
    text.replace('$', "$$")
}

/// The activity of a Job that has not ended, from the lines of [`PODS`].
fn activity_of(pods: &str) -> SchedulerJobStatus {
    let fields = |line| {
        let mut fields = str::splitn(line, 3, '\t');
        Some((fields.next()?, fields.next()?, fields.next()?))
    };
    let pods: Vec<(&str, &str, &str)> = pods.lines().filter_map(fields).collect();
    // If any pod has started, the image and the Secret exist, and a registry may only be busy.
    let has_started = pods.iter().any(|(phase, ..)| *phase != "Pending");
    if let Some((_, reason, message)) =
        pods.iter().find(|(_, reason, _)| HOPELESS.contains(reason) && !has_started)
    {
        return SchedulerJobStatus::Stuck(format!(
            "{reason}: {message}; check `image` and `secret` in [kubernetes]"
        ));
    }
    let state = |(phase, reason, _): &(&str, &str, &str)| match *reason {
        "" => phase.to_lowercase(),
        reason => format!("{} ({reason})", phase.to_lowercase()),
    };
    SchedulerJobStatus::Active(counted(pods.iter().filter(|(phase, ..)| *phase != "Succeeded").map(state)))
}

impl Scheduler for Kubernetes<'_> {
    const NAME: &'static str = "kubernetes";

    fn describe(&self, shards: &[u32]) -> String {
        let KubernetesSettings { workers, namespace, .. } = self.settings;
        let mut pod = json!({
            "restartPolicy": "Never",
            "automountServiceAccountToken": false,
            // As process 1, a worker does not end at SIGTERM.
            "terminationGracePeriodSeconds": 1,
            "containers": [self.container(shards)],
        });
        if let Some(time) = workers.time {
            pod["activeDeadlineSeconds"] = time.as_secs().max(1).into();
        }
        let mut metadata = json!({ "name": self.job.name });
        if let Some(namespace) = namespace {
            metadata["namespace"] = namespace.as_str().into();
        }
        let spec = json!({
            "completionMode": "Indexed",
            "completions": shards.len(),
            "parallelism": workers.parallel.map_or(shards.len(), |max_parallel| shards.len().min(max_parallel as usize)),
            "backoffLimitPerIndex": RETRIES,
            "ttlSecondsAfterFinished": KEPT_S,
            "template": { "spec": pod },
        });
        format!(
            "{:#}\n",
            json!({ "apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec })
        )
    }

    fn submit(&self, shards: &[u32]) -> anyhow::Result<String> {
        // A Job that has ended still has the name.
        self.cancel()?;
        self.kubectl(&["create", "--filename", "-"], &self.describe(shards))
    }

    fn activity(&self) -> anyhow::Result<SchedulerJobStatus> {
        let job =
            self.kubectl(&["get", "job", &self.job.name, "--ignore-not-found", "--output", CONDITIONS], "")?;
        let mut words = job.split_whitespace();
        if words.next().is_none() || words.any(|condition| matches!(condition, "Complete" | "Failed")) {
            return Ok(SchedulerJobStatus::Idle);
        }
        Ok(activity_of(
            &self.kubectl(&["get", "pods", "--selector", &self.selector(), "--output", PODS], "")?,
        ))
    }

    fn cancel(&self) -> anyhow::Result<()> {
        self.kubectl(&["delete", "job", &self.job.name, "--ignore-not-found"], "").map(drop)
    }

    fn log(&self, shard: u32, submitted: &[u32]) -> anyhow::Result<String> {
        let index = submitted.iter().position(|number| *number == shard).unwrap_or_default();
        let selector = format!("{},batch.kubernetes.io/job-completion-index={index}", self.selector());
        self.kubectl(&["logs", "--selector", &selector, &format!("--tail={LOG_LINES}")], "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_image_is_hopeless_only_if_no_pod_has_started() {
        let waiting = "Pending\tImagePullBackOff\tBack-off pulling image \"x\"\nPending\t\t\n";
        assert!(
            matches!(activity_of(waiting), SchedulerJobStatus::Stuck(why) if why.contains("pulling image \"x\""))
        );
        let SchedulerJobStatus::Active(states) = activity_of(&format!("{waiting}Succeeded\t\t\n")) else {
            panic!()
        };
        assert_eq!(Vec::from_iter(states.keys()), ["pending", "pending (ImagePullBackOff)"]);
    }
}
