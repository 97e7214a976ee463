//! Starts services in dependency order, and waits for setup jobs to finish.
//!
//! Not every Compose implementation honours `depends_on` conditions, and none waits for a job that nothing depends on.
//! We therefore hide the dependencies from Compose and start the services in waves ourselves.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::Project;
use super::engine::{Engine, State};
use super::roles::{Condition, Restart, Role};
use crate::placement::log;
use crate::placement::loopback::has_public_listener;
use crate::target::TargetError;

/// The overall timeout for starting all services and finishing all jobs.
const START_TIMEOUT: Duration = Duration::from_secs(600);

/// How long to wait for a [`Role::PossibleJob`] after the last service has started. If it is still running then, it is
/// assumed to be a long-running worker.
const POSSIBLE_JOB_TIMEOUT: Duration = Duration::from_secs(60);

const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Number of log lines to include in an error.
const SHOWN_LINES: usize = 5;

/// Tracks the progress of starting a project.
pub(super) struct Startup<'a> {
    engine: &'a Engine,
    project: &'a Project,
    started: BTreeSet<&'a str>,
    started_at: Instant,
}

impl<'a> Startup<'a> {
    pub(super) fn new(engine: &'a Engine, project: &'a Project) -> Self {
        Self { engine, project, started: BTreeSet::new(), started_at: Instant::now() }
    }

    /// Starts all services and waits for all jobs to finish. Errors name the service that failed.
    pub(super) async fn run(mut self) -> Result<(), TargetError> {
        self.start_services().await?;
        let last_start = Instant::now();
        for (name, service) in &self.project.services {
            if !matches!(service.role, Role::Job | Role::PossibleJob) {
                continue;
            }
            while !self.has_completed(name).await? {
                if service.role == Role::PossibleJob
                    && (last_start.elapsed() > POSSIBLE_JOB_TIMEOUT
                        || has_public_listener(self.state(name).await?.pid))
                {
                    break;
                }
                self.wait(&format!("the {name} job has not finished")).await?;
            }
        }
        Ok(())
    }

    async fn start_services(&mut self) -> Result<(), TargetError> {
        let project = self.project;
        while self.started.len() < project.services.len() {
            let mut wave = Vec::new();
            let mut obstacle = None;
            for (name, service) in &project.services {
                let mut dependencies = service.dependencies.iter();
                if self.started.contains(name.as_str())
                    || !dependencies.all(|(other, _)| self.started.contains(other.as_str()))
                {
                    continue;
                }
                match self.unmet_dependency(name).await? {
                    Some(why) => obstacle = Some(why),
                    None => wave.push(name.as_str()),
                }
            }
            if !wave.is_empty() {
                self.engine.start(project, &wave).await?;
                self.started.extend(wave);
            } else if let Some(obstacle) = obstacle {
                self.wait(&obstacle).await?;
            } else {
                return Err(TargetError::Config(
                    "the services have a dependency cycle; remove one of the `depends_on` entries".to_owned(),
                ));
            }
        }
        Ok(())
    }

    /// Describes a service's first unmet `depends_on` condition, if any. All its dependencies must have been started.
    async fn unmet_dependency(&self, name: &str) -> Result<Option<String>, TargetError> {
        for (other, condition) in &self.project.services[name].dependencies {
            let is_met = match condition {
                Condition::Started => true,
                Condition::Healthy => self.is_healthy(other).await?,
                Condition::Completed => self.has_completed(other).await?,
            };
            if !is_met {
                return Ok(Some(format!("the {name} service is still waiting for {other}")));
            }
        }
        Ok(None)
    }

    async fn state(&self, name: &str) -> Result<State, TargetError> {
        self.engine.state(&self.project.container(name)).await
    }

    /// Returns whether a job has exited with status 0. Fails if the job failed and will not be restarted.
    async fn has_completed(&self, name: &str) -> Result<bool, TargetError> {
        let state = self.state(name).await?;
        if state.is_alive() {
            return Ok(false);
        }
        if state.exit_code == 0 {
            return Ok(true);
        }
        if self.will_restart(name).await? {
            return Ok(false);
        }
        Err(self.failure(name, &format!("the {name} job exited with status {}", state.exit_code)).await)
    }

    /// Returns whether the engine is going to restart a failed service.
    async fn will_restart(&self, name: &str) -> Result<bool, TargetError> {
        if self.project.services[name].restart == Restart::Never {
            return Ok(false);
        }
        // The policy may limit retries, so watch the container for a few seconds to see whether it is restarted.
        sleep(POLL_INTERVAL * 10).await;
        let first = self.state(name).await?;
        sleep(POLL_INTERVAL * 10).await;
        let second = self.state(name).await?;
        Ok(second.is_alive() || second.exit_code == 0 || second.started_at != first.started_at)
    }

    /// Returns whether a service's `healthcheck` has passed. If not, the caller should poll again.
    ///
    /// # Errors
    /// Fails if the service has exited and has no restart policy, has no `healthcheck`, or is unhealthy according to
    /// Docker. Also fails if the container's state cannot be read.
    async fn is_healthy(&self, name: &str) -> Result<bool, TargetError> {
        if self.engine.program == "podman" {
            // Podman relies on systemd timers to run health checks, and systemd may be absent, so run a check here.
            // Ignore the command's status, because the result is read from the container's state below.
            let _ = self.engine.run(&["healthcheck", "run", &self.project.container(name)]).await;
        }
        let state = self.state(name).await?;
        if !state.is_alive() {
            if self.project.services[name].restart != Restart::Never {
                return Ok(false);
            }
            return Err(self
                .failure(name, &format!("the {name} service exited with status {}", state.exit_code))
                .await);
        }
        match state.health() {
            "" => Err(TargetError::Unavailable(format!(
                "a service is waiting for {name} to become healthy, but {name} has no `healthcheck`"
            ))),
            // With Podman, each poll runs a check regardless of `interval`. This can use up the `retries` while the
            // service is still starting, so "unhealthy" is fatal only with Docker.
            "unhealthy" if self.engine.program != "podman" => {
                Err(self.failure(name, &format!("the {name} service is unhealthy")).await)
            }
            health => Ok(health == "healthy"),
        }
    }

    /// Sleeps for one poll interval, or fails with the message `obstacle` if startup has timed out. Also restarts
    /// exited nodes that had a restart policy: we removed that policy from the Compose file, and the runner does not
    /// take over restarts until startup has finished.
    async fn wait(&self, obstacle: &str) -> Result<(), TargetError> {
        if self.started_at.elapsed() > START_TIMEOUT {
            return Err(TargetError::Unavailable(format!("{obstacle} after {} s", START_TIMEOUT.as_secs())));
        }
        sleep(POLL_INTERVAL).await;
        for &name in &self.started {
            let service = &self.project.services[name];
            if service.role != Role::Node {
                continue;
            }
            let state = self.state(name).await?;
            if state.is_alive() {
                continue;
            }
            if service.restart == Restart::Never {
                return Err(self
                    .failure(name, &format!("node {name} exited with status {}", state.exit_code))
                    .await);
            }
            self.engine.run(&["start", &self.project.container(name)]).await?;
        }
        Ok(())
    }

    /// Builds an error that includes the tail of a service's log.
    async fn failure(&self, name: &str, what: &str) -> TargetError {
        let file = self.engine.save_log(self.project, name).await;
        let mut text = format!("{what}; its log is {}", file.display());
        for line in log::tail(&file, SHOWN_LINES).unwrap_or_default() {
            text += &format!("\n    {line}");
        }
        TargetError::Unavailable(text)
    }
}
