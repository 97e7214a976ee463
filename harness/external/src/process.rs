//! Programs other than nodes: commands and clients. Each is a cluster of one, so that it cannot outlive the controller.

use std::io;
use std::path::Path;
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_runner::placement::{Cluster, ClusterError, LaunchSpec};
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::sync::mpsc;
use tokio::time::timeout;

const ONLY: NodeId = NodeId::new(1);
/// The most bytes of the output of a command that are kept, and the lines of it in an error.
const MOST_OUTPUT: u64 = 1 << 20;
const SHOWN_LINES: usize = 12;

/// A command that runs in a directory. A program with a relative path is found from there.
pub(crate) fn in_directory(words: impl IntoIterator<Item = String>, directory: &Path) -> LaunchSpec {
    let mut words = words.into_iter();
    let program = words.next().unwrap_or_default();
    let program = match program.contains('/') {
        true => directory.join(program.trim_start_matches("./")),
        false => ordalia_runner::placement::installed_program(&program).unwrap_or_else(|| program.into()),
    };
    LaunchSpec {
        program,
        args: words.collect(),
        working_directory: Some(directory.to_owned()),
        ..LaunchSpec::default()
    }
}

/// A running program. Dropping it kills it.
#[derive(Debug)]
pub(crate) struct Process(Cluster);

impl Process {
    /// Starts it, and returns its standard input and output too. Its errors go to its log.
    pub async fn start(spec: LaunchSpec) -> io::Result<(Self, Sender, Receiver)> {
        let (pipes, mut opened) = mpsc::unbounded_channel();
        let mut cluster = Cluster::new([(ONLY, LaunchSpec { pipes: Some(pipes), ..spec })].into())
            .map_err(io::Error::other)?;
        cluster.start(ONLY).await.map_err(|error| match error {
            ClusterError::Spawn { program, source, .. } => {
                io::Error::other(format!("cannot start {}: {source}", program.display()))
            }
            other => io::Error::other(other),
        })?;
        let (input, output) = opened.try_recv().map_err(io::Error::other)?;
        Ok((Self(cluster), input, output))
    }

    pub fn is_alive(&self) -> bool {
        self.0.is_alive(ONLY)
    }

    /// The end of its log, for an error.
    pub fn last_words(&self) -> String {
        self.0.log_tail(ONLY, SHOWN_LINES).iter().map(|line| format!("\n    {line}")).collect()
    }
}

/// Runs a command to its end, and returns its output. It must have the status 0.
pub(crate) async fn run(spec: LaunchSpec, limit: Duration) -> Result<String, String> {
    let name = spec.program.display().to_string();
    let finished = async {
        let (process, _, mut output) = Process::start(spec).await?;
        let mut bytes = Vec::new();
        (&mut output).take(MOST_OUTPUT).read_to_end(&mut bytes).await?;
        tokio::io::copy(&mut output, &mut tokio::io::sink()).await?;
        let (exit, text) = (
            process.0.exit_notice(ONLY).map_err(io::Error::other)?.wait().await,
            String::from_utf8_lossy(&bytes),
        );
        match exit.code {
            Some(0) => Ok(text.into_owned()),
            _ => Err(io::Error::other(format!(
                "{name} {exit}: {}{}",
                crate::excerpt(&text),
                process.last_words()
            ))),
        }
    };
    timeout(limit, finished)
        .await
        .map_err(|_| format!("{name} did not end within {limit:?}"))?
        .map_err(|error| error.to_string())
}
