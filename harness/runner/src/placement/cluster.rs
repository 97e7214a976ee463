//! The processes of all nodes.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::prctl;
use ordalia_node::NodeId;
use ordalia_node::assertion::{FILES, LOCAL_OUTPUT};
use tokio::net::unix::pipe::pipe;

use crate::placement::process::NodeProcess;
use crate::placement::spawner::Spawner;
use crate::placement::{
    ClusterError, Exit, ExitNotice, LaunchSpec, PauseEvidence, Pipes, StartEvidence, StopEvidence, log,
};

/// A file that is created and removed to check that a data directory is writable.
const TEST_FILE: &str = ".ordalia-writable";

/// The processes of all nodes.
///
/// The methods that stop, pause or resume a node take `&self`, so several nodes can be handled at the same time.
/// Dropping the cluster kills all processes and blocks until they are gone, which takes milliseconds.
/// [`Cluster::stop_all`] lets them terminate.
#[derive(Debug)]
pub struct Cluster {
    // Dropped before the spawner, whose thread must outlive the processes.
    nodes: BTreeMap<NodeId, NodeState>,
    spawner: Spawner,
}

#[derive(Debug)]
struct NodeState {
    spec: LaunchSpec,
    incarnation: u32,
    process: Option<NodeProcess>,
}

impl Cluster {
    /// Creates a cluster without starting nodes. From now on the calling process adopts its orphaned descendants
    /// (`PR_SET_CHILD_SUBREAPER`).
    ///
    /// # Errors
    /// No thread can be started, or the process cannot adopt orphans.
    pub fn new(specs: BTreeMap<NodeId, LaunchSpec>) -> Result<Self, ClusterError> {
        prctl::set_child_subreaper(true).map_err(|errno| ClusterError::Controller(errno.into()))?;
        let spawner = Spawner::start().map_err(ClusterError::Controller)?;
        let state = |(node, spec)| (node, NodeState { spec, incarnation: 0, process: None });
        Ok(Self { nodes: specs.into_iter().map(state).collect(), spawner })
    }

    /// Starts a node. Success means that its program was executed, not that the node is ready.
    ///
    /// # Errors
    /// The node is already running, its data directory or its log cannot be written, or its program cannot be started.
    pub async fn start(&mut self, node: NodeId) -> Result<StartEvidence, ClusterError> {
        let state = self.nodes.get_mut(&node).ok_or(ClusterError::UnknownNode(node))?;
        if let Some(process) = state.alive() {
            return Err(ClusterError::Running { node, pid: process.pid() });
        }
        let incarnation = state.incarnation + 1;
        let command = state.spec.command(node, incarnation)?;
        let running = self.spawner.spawn(command, &state.spec).await.map_err(|source| {
            let program = state.spec.program.clone();
            ClusterError::Spawn { node, program, source }
        })?;
        let pid = running.pid();
        state.incarnation = incarnation;
        state.process = Some(NodeProcess::new(node, running));
        tracing::debug!(%node, pid, incarnation, "started");
        Ok(StartEvidence { node, pid, incarnation })
    }

    /// Starts every node, in order.
    ///
    /// # Errors
    /// As [`Cluster::start`]. Nodes that were started before the error keep running.
    pub async fn start_all(&mut self) -> Result<Vec<StartEvidence>, ClusterError> {
        let mut evidence = Vec::new();
        for node in self.nodes() {
            evidence.push(self.start(node).await?);
        }
        Ok(evidence)
    }

    /// Restarts a node with the same launch spec and data. If it runs, it is killed first.
    ///
    /// # Errors
    /// As [`Cluster::start`] and [`Cluster::kill`].
    pub async fn restart(&mut self, node: NodeId) -> Result<StartEvidence, ClusterError> {
        match self.kill(node).await {
            Ok(_) | Err(ClusterError::NotRunning { .. }) => self.start(node).await,
            Err(error) => Err(error),
        }
    }

    /// Kills a node and everything that it started with SIGKILL, and waits until all processes are reaped.
    ///
    /// # Errors
    /// The node does not run, or does not end in time.
    pub async fn kill(&self, node: NodeId) -> Result<StopEvidence, ClusterError> {
        self.process(node)?.kill().await
    }

    /// Sends SIGTERM to a node's process group, and SIGKILL after the grace period.
    ///
    /// # Errors
    /// As [`Cluster::kill`].
    pub async fn terminate(&self, node: NodeId, grace: Duration) -> Result<StopEvidence, ClusterError> {
        let (process, begun) = (self.process(node)?, Instant::now());
        process.begin_termination().await?;
        process.finish_termination(begun, grace).await
    }

    /// Terminates all running nodes at the same time, with one grace period. The evidence contains only nodes that were
    /// running.
    ///
    /// # Errors
    /// The first error, after all nodes have been handled.
    pub async fn stop_all(&self, grace: Duration) -> Result<Vec<StopEvidence>, ClusterError> {
        let begun = Instant::now();
        let mut terminating = Vec::new();
        let mut evidence = Vec::new();
        let mut failure = None;
        for process in self.nodes.values().filter_map(NodeState::alive) {
            match process.begin_termination().await {
                Ok(()) => terminating.push(process),
                Err(ClusterError::NotRunning { .. }) => {}
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        for process in terminating {
            match process.finish_termination(begun, grace).await {
                Ok(stopped) => evidence.push(stopped),
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        failure.map_or(Ok(evidence), Err)
    }

    /// Pauses a node with SIGSTOP, and waits until all its threads are stopped.
    ///
    /// # Errors
    /// The node does not run, or does not stop in time.
    pub async fn pause(&self, node: NodeId) -> Result<PauseEvidence, ClusterError> {
        self.process(node)?.pause().await
    }

    /// Resumes a node with SIGCONT, and waits until none of its threads is stopped. Has no effect on a node that was
    /// not paused.
    ///
    /// # Errors
    /// The node does not run, or stays stopped.
    pub async fn resume(&self, node: NodeId) -> Result<PauseEvidence, ClusterError> {
        self.process(node)?.resume().await
    }

    /// Replaces the launch spec of a node, from its next start on.
    ///
    /// # Errors
    /// There is no such node.
    pub fn set_launch_spec(&mut self, node: NodeId, spec: LaunchSpec) -> Result<(), ClusterError> {
        self.nodes.get_mut(&node).ok_or(ClusterError::UnknownNode(node))?.spec = spec;
        Ok(())
    }

    /// The launch spec of a node; `None` if there is no such node.
    pub fn launch_spec(&self, node: NodeId) -> Option<&LaunchSpec> {
        self.nodes.get(&node).map(|state| &state.spec)
    }

    /// All nodes, in order.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.nodes.keys().copied().collect()
    }

    /// Whether a node's process exists, paused or not.
    pub fn is_alive(&self, node: NodeId) -> bool {
        self.pid(node).is_some()
    }

    /// The process id of a running node.
    pub fn pid(&self, node: NodeId) -> Option<i32> {
        Some(self.nodes.get(&node)?.alive()?.pid())
    }

    /// How the last incarnation of a node ended; `None` while it runs and before its first start.
    pub fn try_exit(&self, node: NodeId) -> Option<Exit> {
        self.nodes.get(&node)?.process.as_ref()?.exit()
    }

    /// A notice of the end of the node's current incarnation.
    ///
    /// # Errors
    /// The node was never started.
    pub fn exit_notice(&self, node: NodeId) -> Result<ExitNotice, ClusterError> {
        Ok(self.process(node)?.exit_notice())
    }

    /// The last lines of a node's log, oldest first, for error messages. If the log cannot be read, one line that says
    /// so.
    pub fn log_tail(&self, node: NodeId, lines: usize) -> Vec<String> {
        let Some(state) = self.nodes.get(&node) else { return Vec::new() };
        let path = &state.spec.log_file;
        log::tail(path, lines)
            .unwrap_or_else(|error| vec![format!("(the log {} cannot be read: {error})", path.display())])
    }

    fn process(&self, node: NodeId) -> Result<&NodeProcess, ClusterError> {
        let state = self.nodes.get(&node).ok_or(ClusterError::UnknownNode(node))?;
        state.process.as_ref().ok_or(ClusterError::NotRunning { node, exit: None })
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // Signal all of them first, so that they end at the same time. Dropping a process waits for its end.
        for process in self.nodes.values().filter_map(NodeState::alive) {
            process.begin_kill();
        }
    }
}

impl NodeState {
    fn alive(&self) -> Option<&NodeProcess> {
        self.process.as_ref().filter(|process| process.exit().is_none())
    }
}

impl LaunchSpec {
    /// Creates the directories and files, opens the log, and returns the command. Programs that use Antithesis's SDK write
    /// their assertions beside the log.
    fn command(&self, node: NodeId, incarnation: u32) -> Result<Command, ClusterError> {
        let directory = &self.data_directory;
        let no_data = |source| ClusterError::DataDirectory { node, path: directory.clone(), source };
        ensure_writable(directory).map_err(no_data)?;
        for (name, text) in self.files.iter().filter(|_| incarnation == 1) {
            fs::write(directory.join(name), text).map_err(no_data)?;
        }
        let no_log = |source| ClusterError::Log { node, path: self.log_file.clone(), source };
        let output = log::open(&self.log_file, incarnation).map_err(no_log)?;
        let errors = output.try_clone().map_err(no_log)?;
        let assertions = self.log_file.with_file_name(format!("{FILES}{incarnation}.jsonl"));
        let mut command = Command::new(&self.program);
        command.args(&self.args).env(LOCAL_OUTPUT, assertions).envs(&self.env);
        command.stdin(Stdio::piped()).stdout(output).stderr(errors);
        if let Some(pipes) = &self.pipes {
            connect(&mut command, pipes).map_err(ClusterError::Controller)?;
        }
        if let Some(namespace) = &self.namespace {
            crate::placement::guard::enter(&mut command, namespace.clone());
        }
        if let Some(working_directory) = &self.working_directory {
            // Otherwise the error would look like that of a missing program.
            fs::metadata(working_directory).map_err(|source| ClusterError::WorkingDirectory {
                node,
                path: working_directory.clone(),
                source,
            })?;
            command.current_dir(working_directory);
        }
        Ok(command)
    }
}

fn connect(command: &mut Command, pipes: &Pipes) -> io::Result<()> {
    let ((input, stdin), (stdout, output)) = (pipe()?, pipe()?);
    command.stdin(stdin.into_blocking_fd()?).stdout(stdout.into_blocking_fd()?);
    pipes.send((input, output)).map_err(|_| io::ErrorKind::BrokenPipe.into())
}

fn ensure_writable(directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    let test_file = directory.join(TEST_FILE);
    File::create(&test_file)?;
    fs::remove_file(test_file)
}
