//! Runs programs other than nodes, such as commands and clients. They are started through a [`Placement`], the runner's
//! process launcher, which ensures that they do not outlive the controller.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_runner::placement::{LaunchSpec, LocalPlacement, Placement, PlacementError};
use ordalia_runner::target::TargetError;
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::time::timeout;

use crate::lines::without_sdk_banner;

/// The dummy node ID for a program that has a [`LocalPlacement`] to itself.
pub(crate) const SOLE_NODE: NodeId = NodeId::new(1);

/// Builds a launch spec for a command that runs in `directory`. A relative program path is resolved against that
/// directory, and a bare name is looked up in `PATH`.
pub(crate) fn in_directory(words: impl IntoIterator<Item = String>, directory: &Path) -> LaunchSpec {
    let mut words = words.into_iter();
    let program = words.next().unwrap_or_default();
    let program = match program.contains('/') {
        true => directory.join(program.trim_start_matches("./")),
        false => program.into(),
    };
    LaunchSpec {
        program,
        args: words.collect(),
        working_directory: Some(directory.to_owned()),
        ..LaunchSpec::default()
    }
}

/// A running program on the controller's machine, which is killed on drop.
#[derive(Debug)]
pub(crate) struct Process {
    local: LocalPlacement,
    log_file: PathBuf,
}

impl Process {
    /// Starts the process and returns it along with its standard input and output. Standard error goes to its
    /// log.
    pub async fn start(spec: LaunchSpec) -> io::Result<(Self, Sender, Receiver)> {
        let local = LocalPlacement::new().map_err(io::Error::other)?;
        tracing::debug!("starting {}", spec.command_line());
        let spec = LaunchSpec { piped: true, ..spec };
        let (_, pipes) = local.start(SOLE_NODE, &spec).await.map_err(not_started)?;
        let (input, output) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
        Ok((Self { local, log_file: spec.log_file }, input, output))
    }

    pub fn is_alive(&self) -> bool {
        self.local.pid(SOLE_NODE).is_some()
    }

    /// Returns the last lines of the program's log, indented for use in an error message.
    pub async fn log_tail(&self) -> String {
        log_tail(&self.local, SOLE_NODE, &self.log_file).await
    }
}

async fn log_tail(placement: &(dyn Placement + 'static), node: NodeId, log: &Path) -> String {
    let mut lines = placement.log_tail(node, log).await;
    // Remove repeats, because a retried command logs the same message each time.
    lines.dedup();
    lines.iter().map(|line| format!("\n    {line}")).collect()
}

fn not_started(error: PlacementError) -> io::Error {
    match error {
        PlacementError::Spawn { program, source, .. } => io::Error::other(TargetError::caused(
            format!("cannot start {}: {source}", program.display()),
            source,
        )),
        other => io::Error::other(other),
    }
}

/// Runs a command to completion on a node's machine and returns its output. Fails if the exit status is not 0, in
/// which case `redact` is applied to the output quoted in the error.
pub(crate) async fn run(
    placement: &(dyn Placement + 'static),
    node: NodeId,
    spec: LaunchSpec,
    limit: Duration,
    redact: impl Fn(String) -> String,
) -> io::Result<String> {
    let name = spec.program.display().to_string();
    let log = spec.log_file.clone();
    let command = spec.command_line();
    tracing::debug!("running {command}");
    let timed_out = |_| io::Error::other(format!("{name} did not finish within {limit:?}"));
    let (exit, text) =
        timeout(limit, placement.exec(node, spec)).await.map_err(timed_out)?.map_err(not_started)?;
    tracing::debug!("{command}: {exit}");
    if exit.code == Some(0) {
        return Ok(without_sdk_banner(&text).to_owned());
    }
    let output = crate::excerpt(&redact(text));
    let errors = redact(log_tail(placement, node, &log).await);
    Err(io::Error::other(format!("{name} {exit}: {output}{errors}")))
}
