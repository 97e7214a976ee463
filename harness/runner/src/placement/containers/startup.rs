//! Starts the services in the order of their dependencies, and waits for the jobs that prepare the nodes.
//!
//! Not every Compose program honours the conditions in `depends_on`, and none waits for a job that no service depends on. So
//! Compose gets the services in waves, and is not told their dependencies.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::Project;
use super::engine::{Engine, State};
use super::roles::{Condition, Restart, Role};
use crate::placement::log;
use crate::placement::loopback::has_public_listener;
use crate::target::TargetError;

/// How long all services and jobs may take together.
const START_LIMIT: Duration = Duration::from_secs(600);

/// A possible job that still runs so long after the last start is taken for a worker.
const POSSIBLE_JOB_LIMIT: Duration = Duration::from_secs(60);

const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The lines of a service's log in an error.
const SHOWN_LINES: usize = 5;

/// The start of one project.
pub(super) struct Startup<'a> {
    engine: &'a Engine,
    project: &'a Project,
    started: BTreeSet<&'a str>,
    begun: Instant,
}

impl<'a> Startup<'a> {
    pub(super) fn new(engine: &'a Engine, project: &'a Project) -> Self {
        Self { engine, project, started: BTreeSet::new(), begun: Instant::now() }
    }

    /// Returns when all services were started and all jobs have ended. The error names the service that has failed.
    pub(super) async fn run(mut self) -> Result<(), TargetError> {
        self.start_services().await?;
        let last_start = Instant::now();
        for (name, service) in &self.project.services {
            if !matches!(service.role, Role::Job | Role::PossibleJob) {
                continue;
            }
            while !self.has_completed(name).await? {
                if service.role == Role::PossibleJob
                    && (last_start.elapsed() > POSSIBLE_JOB_LIMIT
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

    /// Says what a service still waits for, once all its dependencies were started.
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

    /// Returns true if a job has ended with status 0, and fails if it has ended otherwise for good.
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

    /// Returns true if a service that has ended with an error is about to be started again.
    async fn will_restart(&self, name: &str) -> Result<bool, TargetError> {
        if self.project.services[name].restart == Restart::Never {
            return Ok(false);
        }
        // A policy may allow only a few retries. An engine makes the next one at once, or says that it is restarting.
        sleep(POLL_INTERVAL * 10).await;
        let first = self.state(name).await?;
        sleep(POLL_INTERVAL * 10).await;
        let second = self.state(name).await?;
        Ok(second.is_alive() || second.exit_code == 0 || second.started_at != first.started_at)
    }

    /// Returns true if the `healthcheck` of a service has passed, and false if the caller should ask again later.
    ///
    /// # Errors
    /// Fails if the service has ended and has no restart policy, if it has no `healthcheck`, or if Docker reports it as
    /// unhealthy. Also fails if the state of its container cannot be read.
    async fn is_healthy(&self, name: &str) -> Result<bool, TargetError> {
        if self.engine.program == "podman" {
            // Podman relies on systemd timers to run health checks, and systemd may be absent, so run one here. The status of
            // the command is ignored, because the result is read from the container's state below.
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
            // With Podman, each poll runs a check regardless of `interval`. This can use up the `retries` while the service
            // is still starting, so "unhealthy" is not final there.
            "unhealthy" if self.engine.program != "podman" => {
                Err(self.failure(name, &format!("the {name} service is unhealthy")).await)
            }
            health => Ok(health == "healthy"),
        }
    }

    /// Lets some time pass. Nodes have lost their restart policy, so it is applied here until the watchdog takes over.
    async fn wait(&self, obstacle: &str) -> Result<(), TargetError> {
        if self.begun.elapsed() > START_LIMIT {
            return Err(TargetError::Unavailable(format!("{obstacle} after {} s", START_LIMIT.as_secs())));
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

    /// An error with the end of a service's log.
    async fn failure(&self, name: &str, what: &str) -> TargetError {
        let file = self.engine.save_log(self.project, name).await;
        let mut text = format!("{what}; its log is {}", file.display());
        for line in log::tail(&file, SHOWN_LINES).unwrap_or_default() {
            text += &format!("\n    {line}");
        }
        TargetError::Unavailable(text)
    }
}
