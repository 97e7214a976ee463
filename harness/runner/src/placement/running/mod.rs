//! Tests a system that is already running. Faults are user-supplied commands that run on the controller's
//! machine.
//!
//! A successful command is not evidence that a fault took effect. A node is considered stopped only once its
//! port stops accepting connections, and a link is considered cut only if the user's connectivity check
//! passes before the cut and fails after it. At the end, a [`Janitor`] restarts stopped nodes and heals cut
//! links, even if the controller is killed with `kill -9`. The system is left running.

mod links;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use futures_util::future::{join_all, try_join_all};
use links::CommandNetwork;
use ordalia_nemesis::Link;
use ordalia_node::NodeId;
use tokio::net::TcpStream;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::janitor::{Janitor, quoted};
use super::process::elapsed_us;
use super::{
    Exit, LaunchSpec, LocalPlacement, PauseEvidence, Pipes, Placement, PlacementError, StartEvidence,
    StopEvidence, log,
};
use crate::lock;
use crate::network::Network;
use crate::target::{BoxedFuture, Ports, TargetError};

/// The timeout for each command. A `start` command that exceeds it is abandoned rather than killed.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);

/// The timeout for probing a node's port.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The nodes of a running system, and the commands for its faults. Each command is a program and its arguments.
#[derive(Clone, Debug, Default)]
pub struct ExistingClusterPlan {
    /// The nodes, in order.
    pub nodes: Vec<ExistingNode>,
    /// The commands for each link. Partitions are unavailable without them.
    pub links: BTreeMap<Link, LinkCommands>,
    /// The directory in which the commands run.
    pub directory: PathBuf,
    /// The commands that the target uses to remove data before the run, formatted for display.
    pub resets: Vec<String>,
    /// The command that the target uses to prepare the system, formatted for display.
    pub setup: Option<String>,
    /// The request types that clients confine to the run's own keys.
    pub confined_requests: Vec<String>,
}

/// One node of a running system.
#[derive(Clone, Debug)]
pub struct ExistingNode {
    /// The node's address, as written by the user.
    pub name: String,
    /// The node's client address.
    pub address: SocketAddr,
    /// The commands that stop and restart the node. Kills are unavailable without them.
    pub stop_and_start: Option<(Vec<String>, Vec<String>)>,
}

/// The commands for one direction between two nodes.
#[derive(Clone, Debug)]
pub struct LinkCommands {
    /// The command that makes the receiver drop traffic from the sender.
    pub cut: Vec<String>,
    /// The command that restores the link after a cut.
    pub heal: Vec<String>,
    /// A command that succeeds only if the sender can reach the receiver.
    pub reaches: Vec<String>,
}

/// A [`Placement`] for a system that was started externally.
pub(super) struct RunningSystem {
    shell: Arc<Shell>,
    /// How long to wait for a node's port to open or close.
    port_timeout: Duration,
    /// Each node's incarnation number. The lock also serializes that node's commands.
    incarnations: BTreeMap<NodeId, tokio::sync::Mutex<u32>>,
    /// The nodes for which the `start` command has worked at least once.
    restarted: Mutex<BTreeSet<NodeId>>,
    /// For each stopped node, the other nodes that were accepting connections before it was stopped.
    bystanders: Mutex<BTreeMap<NodeId, Vec<NodeId>>>,
    /// The first error that suggests that a user-supplied command is incorrect. Setting it aborts the run.
    command_error: OnceLock<String>,
    commands: LocalPlacement,
}

/// Runs the user's commands, and keeps the janitor's cleanup script up to date.
struct Shell {
    plan: ExistingClusterPlan,
    records: BTreeMap<NodeId, PathBuf>,
    active: Mutex<ActiveFaults>,
    janitor: Janitor,
}

/// The faults that the janitor would have to undo if the controller died now.
#[derive(Default)]
struct ActiveFaults {
    stopped: BTreeSet<NodeId>,
    cut: BTreeSet<Link>,
}

impl ActiveFaults {
    fn is_empty(&self) -> bool {
        self.stopped.is_empty() && self.cut.is_empty()
    }
}

impl Shell {
    fn node(&self, node: NodeId) -> Result<&ExistingNode, PlacementError> {
        self.plan.nodes.get(node.index()).ok_or(PlacementError::NotRunning { node, exit: None })
    }

    fn is_stopped(&self, node: NodeId) -> bool {
        lock(&self.active).stopped.contains(&node)
    }

    /// Updates the active faults and the cleanup script. Call this before injecting a fault and after healing it.
    fn note(&self, change: impl FnOnce(&mut ActiveFaults) -> bool) -> io::Result<()> {
        let mut active = lock(&self.active);
        change(&mut active);
        let heals = active.cut.iter().filter_map(|link| Some(&self.plan.links.get(link)?.heal));
        let starts =
            active.stopped.iter().filter_map(|node| Some(&self.node(*node).ok()?.stop_and_start.as_ref()?.1));
        let heals = heals
            .map(|words| format!("timeout {} {} || status=1\n", COMMAND_TIMEOUT.as_secs(), quoted(words)));
        // A `start` command may never exit, so run it in the background. Its result is then unknown, so the script
        // reports failure.
        let starts = starts.map(|words| format!("setsid {} & status=1\n", quoted(words)));
        self.janitor.set(&format!("status=0\n{}exit $status", String::from_iter(heals.chain(starts))))
    }

    /// Runs a command, appending its output to the node's `commands.log`. Returns whether it exited with status 0.
    async fn succeeds(&self, node: NodeId, words: &[String]) -> io::Result<bool> {
        let output = log::open(&self.log(node), 1)?;
        let mut command = self.janitor.command(words, COMMAND_TIMEOUT)?;
        command.current_dir(&self.plan.directory).stdout(output.try_clone()?).stderr(output);
        Ok(spawn_blocking(move || command.status()).await??.success())
    }

    async fn run_checked(&self, node: NodeId, words: &[String]) -> io::Result<()> {
        match self.succeeds(node, words).await? {
            true => Ok(()),
            false => Err(self.failure(node, words)),
        }
    }

    /// Spawns a command that we never wait for or kill, because it may be the user's server itself.
    fn launch(&self, node: NodeId, words: &[String]) -> io::Result<Child> {
        let output = log::open(&self.log(node), 1)?;
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", r#"exec "$@""#, "sh"])
            .args(words)
            .current_dir(&self.plan.directory)
            .process_group(0);
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output).spawn()
    }

    fn failure(&self, node: NodeId, words: &[String]) -> io::Error {
        io::Error::other(format!("`{}` failed; see nodes/{node}/commands.log in the run", quoted(words)))
    }

    fn log(&self, node: NodeId) -> PathBuf {
        self.records.get(&node).map(|records| records.join("commands.log")).unwrap_or_default()
    }
}

async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await?
}

impl RunningSystem {
    /// Attaches to the system, checking that every node accepts connections.
    pub(super) async fn adopt(
        plan: &ExistingClusterPlan,
        records: &BTreeMap<NodeId, PathBuf>,
        port_timeout: Duration,
    ) -> Result<Self, PlacementError> {
        let check = async |ExistingNode { name, address, .. }: &ExistingNode| {
            let why = |error| {
                TargetError::caused(
                    format!(
                        "it is not accepting connections ({error}); start the system before running the test"
                    ),
                    error,
                )
            };
            connect(*address)
                .await
                .map_err(|error| PlacementError::Unusable { place: name.clone(), why: why(error) })
        };
        try_join_all(plan.nodes.iter().map(check)).await?;
        let janitor = Janitor::start(&plan.directory).map_err(PlacementError::Controller)?;
        Ok(Self {
            shell: Arc::new(Shell {
                plan: plan.clone(),
                records: records.clone(),
                active: Mutex::default(),
                janitor,
            }),
            port_timeout,
            incarnations: records.keys().map(|node| (*node, Default::default())).collect(),
            restarted: Mutex::default(),
            bystanders: Mutex::default(),
            command_error: OnceLock::new(),
            commands: LocalPlacement::new()?,
        })
    }

    /// Waits until a port is open or closed, according to `is_open`. Returns false on timeout.
    async fn wait_for_port(&self, address: SocketAddr, is_open: bool) -> bool {
        let started_at = Instant::now();
        while connect(address).await.is_ok() != is_open {
            if started_at.elapsed() > self.port_timeout {
                return false;
            }
            sleep(Duration::from_millis(50)).await;
        }
        true
    }

    /// Runs a node's `start` command, and returns whether its port opened.
    async fn restart(&self, node: NodeId, address: SocketAddr, start: &[String]) -> io::Result<bool> {
        let mut command = self.shell.launch(node, start)?;
        let started_at = Instant::now();
        while connect(address).await.is_err() {
            match command.try_wait()? {
                Some(status) if status.success() => return Ok(self.wait_for_port(address, true).await),
                None if started_at.elapsed() < COMMAND_TIMEOUT => sleep(Duration::from_millis(50)).await,
                _ => return Err(self.shell.failure(node, start)),
            }
        }
        Ok(true)
    }

    /// Returns the nodes that accept connections and have not been stopped by a fault.
    async fn serving(&self) -> Vec<NodeId> {
        let addresses = self.shell.plan.nodes.iter().map(|node| connect(node.address));
        let attempts = self.incarnations.keys().zip(join_all(addresses).await);
        attempts
            .filter(|(node, attempt)| attempt.is_ok() && !self.shell.is_stopped(**node))
            .map(|(node, _)| *node)
            .collect()
    }

    /// Aborts the run if a `stop` command also took down any of the nodes in `before`, which were up when it ran. The
    /// janitor restarts those nodes at the end.
    async fn check_bystanders(&self, mut before: Vec<NodeId>, stop: &[String]) -> io::Result<()> {
        before.retain(|node| !self.shell.is_stopped(*node));
        let serving = self.serving().await;
        for node in before.into_iter().filter(|node| !serving.contains(node) && !self.shell.is_stopped(*node))
        {
            self.command_error.get_or_init(|| {
                format!("after `{}`, {node} also stopped accepting connections", quoted(stop))
            });
            self.shell.note(|active| active.stopped.insert(node))?;
        }
        Ok(())
    }

    /// Checks again, after `node` has restarted, that its `stop` command did not take down other nodes. The first check
    /// can miss a node whose port took longer to close than `node`'s. This check is skipped while any fault is active,
    /// because a system may close its ports while it lacks a quorum.
    async fn check_bystanders_again(&self, node: NodeId, stop: &[String]) -> io::Result<()> {
        let bystanders = lock(&self.bystanders).remove(&node).unwrap_or_default();
        let is_fault_free = || lock(&self.shell.active).is_empty();
        if !is_fault_free() {
            return Ok(());
        }
        let addresses = bystanders.iter().filter_map(|node| Some(self.shell.node(*node).ok()?.address));
        let are_open = join_all(addresses.map(|address| self.wait_for_port(address, true))).await;
        match are_open.contains(&false) && is_fault_free() {
            true => self.check_bystanders(bystanders, stop).await,
            false => Ok(()),
        }
    }

    async fn start_node(&self, node: NodeId, log_file: &Path) -> Result<StartEvidence, PlacementError> {
        let ExistingNode { name, address, stop_and_start } = self.shell.node(node)?;
        let failed = |error: io::Error| PlacementError::Failed { place: name.clone(), why: error.into() };
        let mut starts = self.incarnations[&node].lock().await;
        if let Some((stop, start)) = stop_and_start
            && self.shell.is_stopped(node)
        {
            if self.restart(node, *address, start).await.map_err(failed)? {
                lock(&self.restarted).insert(node);
            } else if !lock(&self.restarted).contains(&node) {
                self.command_error.get_or_init(|| {
                    format!(
                        "`{}` never brought {node} back up, so the command may be incorrect",
                        quoted(start)
                    )
                });
            }
            self.shell.note(|active| active.stopped.remove(&node)).map_err(failed)?;
            self.check_bystanders_again(node, stop).await.map_err(failed)?;
        }
        *starts += 1;
        log::open(log_file, *starts).map_err(failed)?;
        Ok(StartEvidence { node, pid: 0, incarnation: *starts })
    }

    async fn stop_node(&self, node: NodeId) -> Result<StopEvidence, PlacementError> {
        let ExistingNode { name, address, stop_and_start } = self.shell.node(node)?;
        let failed = |why: TargetError| PlacementError::Failed { place: name.clone(), why };
        let (stop, _) = stop_and_start
            .as_ref()
            .ok_or_else(|| failed(TargetError::Config("no `stop` command is defined".to_owned())))?;
        let _guard = self.incarnations[&node].lock().await;
        let started_at = Instant::now();
        let serving = self.serving().await;
        if !serving.contains(&node) {
            return Err(PlacementError::NotRunning { node, exit: Some(stopped()) });
        }
        self.shell.note(|active| active.stopped.insert(node)).map_err(|error| failed(error.into()))?;
        self.shell.run_checked(node, stop).await.map_err(|error| failed(error.into()))?;
        let is_closed = self.wait_for_port(*address, false).await;
        let others = serving.iter().copied().filter(|other| *other != node);
        lock(&self.bystanders).insert(node, others.collect());
        self.check_bystanders(serving, stop).await.map_err(|error| failed(error.into()))?;
        match is_closed {
            true => Ok(StopEvidence {
                node,
                pid: 0,
                exit: stopped(),
                forced: false,
                took_us: elapsed_us(started_at),
            }),
            false => Err(failed(TargetError::Command(format!(
                "it still accepts connections after `{}`",
                quoted(stop)
            )))),
        }
    }
}

fn stopped() -> Exit {
    Exit { code: None, signal: None, asked: true }
}

impl Placement for RunningSystem {
    fn reserve_address(&mut self, node: NodeId, _: Ports, _: usize) -> io::Result<SocketAddr> {
        Ok(self.shell.node(node).map_err(io::Error::other)?.address)
    }

    fn network(&self, _: &BTreeMap<NodeId, SocketAddr>, _: u64) -> Option<Arc<dyn Network>> {
        Some(Arc::new(CommandNetwork::new(Arc::clone(&self.shell))))
    }

    fn start<'a>(
        &'a self,
        node: NodeId,
        spec: &'a LaunchSpec,
    ) -> BoxedFuture<'a, Result<(StartEvidence, Option<Pipes>), PlacementError>> {
        Box::pin(async move { Ok((self.start_node(node, &spec.log_file).await?, None)) })
    }

    fn exec(
        &self,
        node: NodeId,
        command: LaunchSpec,
    ) -> BoxedFuture<'_, Result<(Exit, String), PlacementError>> {
        self.commands.exec(node, command)
    }

    fn kill(&self, node: NodeId) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        Box::pin(self.stop_node(node))
    }

    fn stop(&self, node: NodeId, _: Duration) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        Box::pin(self.stop_node(node))
    }

    fn pause(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        let why = TargetError::Config("a system that is already running cannot be paused".to_owned());
        Box::pin(std::future::ready(Err(PlacementError::Failed { place: node.to_string(), why })))
    }

    fn resume(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        Box::pin(std::future::ready(Ok(PauseEvidence { node, pid: 0, state: 'S', threads: 0, took_us: 0 })))
    }

    fn stop_all(&self, _: Duration) -> BoxedFuture<'_, Result<Vec<StopEvidence>, PlacementError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn release(&self) -> BoxedFuture<'_, Result<(), PlacementError>> {
        let shell = Arc::clone(&self.shell);
        Box::pin(async {
            let why = "the faults could not be healed cleanly; check whether any node is still stopped or \
                 any link is still cut"
                .to_owned();
            let is_healed = spawn_blocking(move || shell.janitor.finish()).await.unwrap_or(false);
            if is_healed {
                Ok(())
            } else {
                Err(PlacementError::Failed { place: "[running]".to_owned(), why: TargetError::Command(why) })
            }
        })
    }

    fn failure(&self) -> Option<PlacementError> {
        let why = self.command_error.get()?.clone();
        Some(PlacementError::Unusable { place: "[running]".to_owned(), why: TargetError::Command(why) })
    }

    fn pid(&self, node: NodeId) -> Option<i32> {
        (!self.shell.is_stopped(node)).then_some(0)
    }

    fn try_exit(&self, node: NodeId) -> Option<Exit> {
        self.shell.is_stopped(node).then(stopped)
    }

    fn has_running_listener(&self, _: NodeId, _: SocketAddr) -> BoxedFuture<'_, bool> {
        Box::pin(async { false })
    }

    fn fetch<'a>(&'a self, node: NodeId, file: &'a Path) -> BoxedFuture<'a, io::Result<PathBuf>> {
        self.commands.fetch(node, file)
    }
}
