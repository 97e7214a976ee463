//! Drives the Docker or Podman CLI for one project.

use std::fs::{DirBuilder, File};
use std::io::{self, Write};
use std::net::UdpSocket;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use tokio::task::spawn_blocking;

use super::roles::Role;
use super::startup::Startup;
use super::stderr::error_excerpt;
use super::{Compose, Project};
use crate::placement::PlacementError;
use crate::placement::janitor::{self, Janitor, quoted};
use crate::target::TargetError;

/// The timeout for ordinary engine commands.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);

/// The timeout for Compose commands, which may have to pull and build images.
const COMPOSE_TIMEOUT: Duration = Duration::from_hours(1);

/// The maximum number of log lines kept for a service that is not a node.
const KEPT_LINES: &str = "10000";

/// Maximum size of a bind mount that is copied. Filling the disk would harm the user's own services.
const MAX_COPY_KIB: u64 = 4 << 20;

/// A container's state, as reported by `container inspect`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct State {
    status: String,
    running: bool,
    pub paused: bool,
    pub pid: i32,
    pub exit_code: i32,
    pub started_at: String,
    #[serde(alias = "Healthcheck")]
    health: Option<Health>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Health {
    status: String,
}

impl State {
    /// Whether the container is running or paused.
    pub(super) fn is_alive(&self) -> bool {
        self.running || self.paused
    }

    /// Returns `starting`, `healthy` or `unhealthy`, or an empty string if the container has no health check.
    pub(super) fn health(&self) -> &str {
        self.health.as_ref().map_or("", |health| &health.status)
    }
}

/// A handle to the container engine for one project. Dropping it removes the project's containers.
#[derive(Debug)]
pub(super) struct Engine {
    /// `docker` or `podman`.
    pub program: &'static str,
    project: String,
    /// The Compose command, including this project's name and file.
    compose: Vec<String>,
    /// The log directory for services that are not nodes.
    logs: PathBuf,
    janitor: Janitor,
}

impl Engine {
    /// Creates and starts the containers, and waits for setup jobs to finish. Errors suggest a fix where possible.
    pub(super) async fn up(project: &Project, logs: PathBuf) -> Result<Self, TargetError> {
        project.subnet.check_unused()?;
        let choice = project.settings.engine;
        let found = spawn_blocking(move || Compose::find(choice)).await.map_err(TargetError::other)??;
        // Put the modified file next to the original, so that relative paths resolve the same way. It must stay out of
        // the run directory, because it may contain secrets.
        let file = project.settings.directory().join(format!(".{}.json", project.name));
        let mut compose = found.command;
        compose.extend(["-p", &project.name, "-f", &file.to_string_lossy()].map(str::to_owned));
        let janitor = Janitor::start(project.settings.directory()).map_err(TargetError::other)?;
        let engine = Self { program: found.engine, project: project.name.clone(), compose, logs, janitor };

        engine
            .janitor
            .set(&engine.cleanup_script(&file, &project.copies.directory))
            .map_err(TargetError::other)?;
        write_private(&file, &project.document.to_string()).map_err(|error| {
            TargetError::caused(
                format!("cannot write a modified copy alongside the Compose file: {error}"),
                error,
            )
        })?;
        engine.copy_mounts(project).await?;
        let subnet = project.subnet.to_string();
        let mut create = vec!["network", "create", "--subnet", &subnet];
        create.extend(project.is_internal.then_some("--internal"));
        create.push(&project.name);
        engine.run(&create).await?;
        let created = engine.run_compose(&["up", "--no-start", "--build"]).await?;
        engine.pin_addresses(project, &created.stderr).await?;
        let started = Startup::new(&engine, project).run().await;
        engine.save_logs(project).await;
        started?;
        std::fs::remove_file(file).map_err(TargetError::other)?;
        Ok(engine)
    }

    async fn run_compose(&self, args: &[&str]) -> Result<Output, TargetError> {
        let mut words = self.compose.clone();
        words.extend(args.iter().map(|arg| (*arg).to_owned()));
        self.output(&words, COMPOSE_TIMEOUT).await.map_err(TargetError::other)
    }

    /// Creates private copies of the writable bind mounts.
    async fn copy_mounts(&self, project: &Project) -> Result<(), TargetError> {
        let copies = &project.copies;
        if copies.originals.is_empty() {
            return Ok(());
        }
        let failed = |error| TargetError::caused(format!("{}: {error}", copies.directory.display()), error);
        DirBuilder::new().mode(0o700).create(&copies.directory).map_err(failed)?;
        for original in &copies.originals {
            let Some(copy) = copies.copy_of(original) else { continue };
            if !original.exists() {
                // The source does not exist, so use an empty directory, as Compose would.
                std::fs::create_dir(&copy).map_err(failed)?;
                continue;
            }
            let original = original.to_string_lossy();
            let remedy = "mount it read-only, or use a named volume";
            let refused = |why| {
                TargetError::caused(
                    format!("a service can write to {original}, which cannot be copied; {remedy}: {why}"),
                    why,
                )
            };
            let usage = self.run_checked(&["du", "-sk", &original]).await.map_err(refused)?;
            let kib: u64 = usage.split_whitespace().next().and_then(|kib| kib.parse().ok()).unwrap_or(0);
            if kib > MAX_COPY_KIB {
                return Err(refused(TargetError::Config(format!(
                    "expected at most {} GiB, found {} GiB",
                    MAX_COPY_KIB >> 20,
                    kib >> 20
                ))));
            }
            self.run_checked(&["cp", "-a", "--reflink=auto", &original, &copy.to_string_lossy()])
                .await
                .map_err(refused)?;
        }
        Ok(())
    }

    /// Saves the logs of all services that are not nodes to the run directory.
    pub(super) async fn save_logs(&self, project: &Project) {
        for (name, service) in &project.services {
            if service.role != Role::Node {
                self.save_log(project, name).await;
            }
        }
    }

    /// Saves a service's log to the run directory and returns its path. Errors are ignored, so that they do not abort
    /// the test.
    pub(super) async fn save_log(&self, project: &Project, service: &str) -> PathBuf {
        let file = self.logs.join(format!("{}.log", service.replace('/', "-")));
        let script = r#"mkdir -p "${0%/*}" && exec "$@" >"$0" 2>&1"#;
        let path = file.to_string_lossy();
        let container = project.container(service);
        let _ = self
            .run_checked(&["sh", "-c", script, &path, self.program, "logs", "--tail", KEPT_LINES, &container])
            .await;
        file
    }

    /// Assigns static addresses through the engine, because not every Compose implementation can. Also detects missing
    /// containers, because some implementations exit with status 0 even on failure.
    async fn pin_addresses(&self, project: &Project, stderr: &str) -> Result<(), TargetError> {
        for (service, planned) in &project.services {
            let container = project.container(service);
            if self.state(&container).await.is_err() {
                return Err(TargetError::Command(format!(
                    "cannot create the {service} service; does its image exist?{stderr}"
                )));
            }
            let Some(attachment) = &planned.attachment else { continue };
            let address = attachment.address.to_string();
            let [a, b, c, d] = attachment.address.octets();
            let mac_address = format!("02:42:{a:02x}:{b:02x}:{c:02x}:{d:02x}");
            let mut connect = vec!["network", "connect", "--ip", &address];
            // Keep the MAC address stable across restarts, so that peers' ARP entries stay valid. Only Podman needs
            // this: Docker either derives the same MAC address from the IP address or announces the new one.
            if self.program == "podman" {
                connect.extend(["--mac-address", mac_address.as_str()]);
            }
            connect.extend(attachment.aliases.iter().flat_map(|alias| ["--alias", alias]));
            self.run(&["network", "disconnect", &project.name, &container]).await?;
            self.run(&[&connect[..], &[&project.name, &container]].concat()).await?;
        }
        Ok(())
    }

    /// Starts the services with Compose, and verifies that they started.
    pub(super) async fn start(&self, project: &Project, services: &[&str]) -> Result<(), TargetError> {
        let stderr = self.run_compose(&[&["start"], services].concat()).await?.stderr;
        for &service in services {
            let state = self.state(&project.container(service)).await?;
            if state.status == "created" {
                return Err(TargetError::Command(format!("cannot start the {service} service{stderr}")));
            }
            // Check that the network is on this machine by binding its gateway address. That address exists only while
            // a container is running, so ignore a failure if this container has already exited.
            if project.address(service).is_some()
                && UdpSocket::bind((project.subnet.gateway(), 0)).is_err()
                && self.state(&project.container(service)).await?.is_alive()
            {
                let remedy = "the container engine must run as root directly on this machine, not in a virtual \
                     machine";
                return Err(TargetError::Command(format!(
                    "clients cannot reach the containers' addresses; {remedy}"
                )));
            }
        }
        Ok(())
    }

    /// Returns a script that removes all of the project's resources. It retries, because the daemon may still be
    /// creating something on behalf of a killed command.
    ///
    /// Services may create files in the copied bind mounts as root or as another user. If the script cannot delete
    /// those files, it deletes them from inside a container instead.
    fn cleanup_script(&self, file: &Path, copies: &Path) -> String {
        let copies = quoted(&[copies.display().to_string()]);
        let engine = self.program;
        let project = &self.project;
        let file = quoted(&[file.display().to_string()]);
        let own = format!("--filter label=com.docker.compose.project={project}");
        format!(
            r#"rm -f {file}
images=$({engine} ps --all --format '{{{{.Image}}}}' {own} | sort -u)
remove_copies() {{
  for image in $images; do
    rm -rf {copies} && return
    {engine} run --rm --network none --user 0 --volume {copies}:/copies --entrypoint sh "$image" -c 'rm -rf /copies/*'
  done
  rm -rf {copies}
}}
for try in 1 2 3; do
  all=$({engine} ps --all --quiet {own})
  [ -z "$all" ] || {{ {engine} unpause $all; {engine} kill $all; {engine} rm --force --volumes $all; }}
  {engine} volume ls --quiet {own} | xargs -r {engine} volume rm
  {engine} network rm {project}
  left=$({engine} ps --all --quiet {own} && {engine} network ls --quiet --filter name={project}) && [ -z "$left" ] &&
    remove_copies && exit
  sleep 1
done
exit 1"#
        )
    }

    /// Removes all of the project's resources, blocking until they are gone.
    pub(super) fn down(&self) -> Result<(), PlacementError> {
        let project = &self.project;
        let copies = std::env::temp_dir().join(format!(".{project}"));
        let why = format!(
            "cannot remove the containers or network of {project}, or the private copies in {}",
            copies.display()
        );
        if !self.janitor.finish() {
            return Err(PlacementError::Failed {
                place: self.program.to_owned(),
                why: TargetError::Command(why),
            });
        }
        Ok(())
    }

    pub(super) async fn state(&self, container: &str) -> Result<State, TargetError> {
        let text = self.run(&["container", "inspect", "--format", "{{json .State}}", container]).await?;
        serde_json::from_str(&text).map_err(|error| {
            TargetError::caused(
                format!("expected the state of a container from {}: {error}", self.program),
                error,
            )
        })
    }

    /// Runs the engine with these arguments, and returns its output.
    pub(super) async fn run(&self, args: &[&str]) -> Result<String, TargetError> {
        self.run_checked(&[&[self.program], args].concat()).await
    }

    /// Runs a command and returns its stdout. Fails if the command does.
    async fn run_checked(&self, words: &[&str]) -> Result<String, TargetError> {
        let owned = Vec::from_iter(words.iter().map(|word| (*word).to_owned()));
        match self.output(&owned, COMMAND_TIMEOUT).await {
            Ok(Output { is_success: true, text, .. }) => Ok(text),
            Ok(Output { stderr, .. }) => {
                Err(TargetError::Command(format!("`{}` failed{stderr}", words.join(" "))))
            }
            Err(error) => Err(TargetError::caused(format!("{}: {error}", words[0]), error)),
        }
    }

    async fn output(&self, words: &[String], limit: Duration) -> io::Result<Output> {
        let mut command = self.janitor.command(words, limit)?;
        let output = spawn_blocking(move || janitor::output(&mut command)).await??;
        let text = String::from_utf8_lossy(&output.stdout);
        let stderr = error_excerpt(&String::from_utf8_lossy(&output.stderr));
        Ok(Output { is_success: output.status.success(), text: text.into_owned(), stderr })
    }
}

struct Output {
    is_success: bool,
    text: String,
    /// An excerpt from stderr, with each line preceded by a newline.
    stderr: String,
}

fn write_private(path: &Path, text: &str) -> io::Result<()> {
    File::options().write(true).create_new(true).mode(0o600).open(path)?.write_all(text.as_bytes())
}
