//! Runs nodes as child processes of the controller.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use nix::fcntl::{AT_FDCWD, AtFlags};
use nix::sys::prctl;
use nix::unistd::{AccessFlags, faccessat, geteuid};
use ordalia_node::NodeId;
use ordalia_node::assertion::LOCAL_OUTPUT;
use ordalia_supervisor::{AttachHandle, Supervisor, SupervisorError};
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::pipe;
use tokio::sync::RwLock;

use crate::lock;
use crate::placement::assertion_files::AssertionFiles;
use crate::placement::data_claim::DataClaim;
use crate::placement::loopback::has_running_listener;
use crate::placement::machine_request::NodeSupervisor;
use crate::placement::process::NodeProcess;
use crate::placement::spawner::Spawner;
use crate::placement::working_copy::WorkingCopy;
use crate::placement::{
    Exit, LaunchSpec, MachineRequest, MachineResponse, PauseEvidence, Pipes, Placement, PlacementError,
    PortBlock, PortReservation, StartEvidence, StopEvidence, guard, installed_program, log, own_address,
    reserve_port,
};
use crate::recording::capture::FileCapture;
use crate::target::{BoxedFuture, Ports};

/// `setpriv` arguments for running a command as `nobody`. The command keeps `CAP_DAC_OVERRIDE`, because the run
/// directory belongs to root.
const AS_NOBODY: &str = "--reuid 65534 --regid 65534 --clear-groups --inh-caps +dac_override \
                         --ambient-caps +dac_override --securebits +no_setuid_fixup";

/// The maximum amount of command output to keep, in bytes.
const MAX_OUTPUT: u64 = 1 << 20;

/// A [`Placement`] that runs nodes as child processes of the controller. Dropping it kills all processes and
/// blocks until they exit, which takes a few milliseconds.
#[derive(Debug)]
pub struct LocalPlacement {
    // Dropped before the spawner, whose thread must outlive the processes.
    nodes: Mutex<BTreeMap<NodeId, Incarnation>>,
    /// Write-locked while starting a process and read-locked while signalling, so that a signal cannot miss a new
    /// process.
    starting: RwLock<()>,
    spawner: Spawner,
    supervisors: Mutex<BTreeMap<NodeId, Arc<NodeSupervisor>>>,
    // Dropped after the nodes, because dropping a copy restores the original directory, which no node may touch.
    working_copies: Mutex<BTreeMap<NodeId, WorkingCopy>>,
    // Dropped after the nodes, because dropping a claim records what they have left.
    claims: Mutex<BTreeMap<NodeId, DataClaim>>,
    ports: Vec<PortReservation>,
    blocks: Vec<PortBlock>,
}

/// The latest incarnation of a node.
#[derive(Debug)]
struct Incarnation {
    number: u32,
    process: Arc<NodeProcess>,
    /// Dropped after the process, which may create assertion files until it exits.
    _assertions: AssertionFiles,
}

impl LocalPlacement {
    /// Creates an empty placement. As a side effect, the calling process becomes a subreaper and adopts its orphaned
    /// descendants (`PR_SET_CHILD_SUBREAPER`).
    ///
    /// # Errors
    /// Fails if no thread can be started, or if the process cannot adopt orphans.
    pub fn new() -> Result<Self, PlacementError> {
        prctl::set_child_subreaper(true).map_err(|errno| PlacementError::Controller(errno.into()))?;
        let spawner = Spawner::start().map_err(PlacementError::Controller)?;
        Ok(Self {
            nodes: Mutex::default(),
            starting: RwLock::default(),
            spawner,
            supervisors: Mutex::default(),
            working_copies: Mutex::default(),
            claims: Mutex::default(),
            ports: Vec::new(),
            blocks: Vec::new(),
        })
    }

    /// Returns a handle for attaching a node's next process to its supervisor, starting the supervisor if necessary.
    pub(crate) fn entrance(
        &self,
        node: NodeId,
        spec: &LaunchSpec,
    ) -> Result<Option<AttachHandle>, SupervisorError> {
        let mut supervisors = lock(&self.supervisors);
        if let Some(intercept) = spec.intercept
            && !supervisors.contains_key(&node)
        {
            let supervisor = Supervisor::start(&spec.data_directory, intercept)?;
            let capture = FileCapture::start(&supervisor);
            supervisors
                .insert(node, Arc::new(NodeSupervisor { supervisor, capture, damages: Mutex::default() }));
        }
        let Some(supervised) = supervisors.get(&node) else { return Ok(None) };
        supervised.supervisor.evict_failed_writes()?;
        Ok(Some(supervised.supervisor.entrance()))
    }

    async fn use_working_copy(&self, node: NodeId, data: PathBuf) -> io::Result<MachineResponse> {
        let copy = tokio::task::spawn_blocking(move || WorkingCopy::create(&data)).await??;
        lock(&self.working_copies).insert(node, copy);
        Ok(MachineResponse::Done)
    }

    async fn claim_data(&self, node: NodeId, data: PathBuf) -> io::Result<MachineResponse> {
        let claim = tokio::task::spawn_blocking(move || DataClaim::new(data)).await??;
        let is_own = matches!(claim, DataClaim::Own { .. });
        lock(&self.claims).insert(node, claim);
        Ok(MachineResponse::Holds(is_own))
    }

    async fn note_reset(&self, node: NodeId) -> io::Result<MachineResponse> {
        let claim = lock(&self.claims).remove(&node).ok_or(io::ErrorKind::InvalidInput)?;
        let claim = tokio::task::spawn_blocking(move || claim.after_reset()).await??;
        lock(&self.claims).insert(node, claim);
        Ok(MachineResponse::Done)
    }

    fn process(&self, node: NodeId) -> Result<Arc<NodeProcess>, PlacementError> {
        let process = lock(&self.nodes).get(&node).map(|latest| Arc::clone(&latest.process));
        process.ok_or(PlacementError::NotRunning { node, exit: None })
    }

    /// Notifies a node's supervisor, if any, that the node is about to be signalled.
    fn announce(&self, node: NodeId, note: fn(&Supervisor)) {
        if let Some(supervised) = lock(&self.supervisors).get(&node) {
            note(&supervised.supervisor);
        }
    }

    /// Returns each node's latest process, whether or not it has exited.
    fn processes(&self) -> Vec<Arc<NodeProcess>> {
        lock(&self.nodes).values().map(|latest| Arc::clone(&latest.process)).collect()
    }
}

impl Placement for LocalPlacement {
    fn reserve_address(&mut self, _: NodeId, ports: Ports, nodes: usize) -> io::Result<SocketAddr> {
        if ports == Ports::Block {
            let block = PortBlock::reserve()?;
            let address = (Ipv4Addr::LOCALHOST, block.first).into();
            self.blocks.push(block);
            return Ok(address);
        }
        let reservation = reserve_port()?;
        let reserved = reservation.addr;
        self.ports.push(reservation);
        let Ports::Fixed(port) = ports else { return Ok(reserved) };
        let address =
            SocketAddr::from((if nodes == 1 { Ipv4Addr::LOCALHOST } else { own_address(reserved) }, port));
        // If the port is taken, the test could talk to an unrelated server and modify its data.
        let taken = |error| {
            io::Error::other(format!(
                "{address} is in use ({error}); stop the process that is listening on it, or use \
                 --network userns"
            ))
        };
        TcpListener::bind(address).map(|_| address).map_err(taken)
    }

    fn start<'a>(
        &'a self,
        node: NodeId,
        spec: &'a LaunchSpec,
    ) -> BoxedFuture<'a, Result<(StartEvidence, Option<Pipes>), PlacementError>> {
        Box::pin(async move {
            let _no_signal = self.starting.write().await;
            if let Some(pid) = self.pid(node) {
                return Err(PlacementError::Running { node, pid });
            }
            let number = lock(&self.nodes).get(&node).map_or(0, |latest| latest.number) + 1;
            let (mut command, assertions) = spec.command(node, number)?;
            let pipes =
                spec.piped.then(|| connect(&mut command)).transpose().map_err(PlacementError::Controller)?;
            let attach_handle =
                self.entrance(node, spec).map_err(|source| PlacementError::Supervisor { node, source })?;
            let not_started = |source| match spec.intercept.and(AttachHandle::refusal(&source)) {
                Some(source) => PlacementError::Supervisor { node, source },
                None => PlacementError::Spawn { node, program: spec.program.clone(), source },
            };
            let handle = self.spawner.spawn(command, spec, attach_handle).await.map_err(not_started)?;
            let pid = handle.pid();
            if let Some(copy) = lock(&self.working_copies).get(&node) {
                copy.note_process(pid).map_err(PlacementError::Controller)?;
            }
            if let Some(claim) = lock(&self.claims).get(&node) {
                claim.note_process(pid).map_err(PlacementError::Controller)?;
            }
            let process = Arc::new(NodeProcess { node, handle, stop_signal: spec.stop_signal.into() });
            lock(&self.nodes).insert(node, Incarnation { number, process, _assertions: assertions });
            Ok((StartEvidence { node, pid, incarnation: number }, pipes))
        })
    }

    fn exec(
        &self,
        node: NodeId,
        command: LaunchSpec,
    ) -> BoxedFuture<'_, Result<(Exit, String), PlacementError>> {
        Box::pin(async move {
            // Use a separate placement, so that the command starts in this thread's network namespace and is killed if
            // this future is dropped.
            let own = Self::new()?;
            let mut bytes = Vec::new();
            let (_, pipes) = own.start(node, &LaunchSpec { piped: true, ..command }).await?;
            if let Some(mut output) = pipes.map(|(_, output)| output) {
                let kept = (&mut output).take(MAX_OUTPUT).read_to_end(&mut bytes).await;
                let rest = tokio::io::copy(&mut output, &mut tokio::io::sink()).await;
                kept.and(rest).map_err(PlacementError::Controller)?;
            }
            Ok((own.process(node)?.handle.wait().await, String::from_utf8_lossy(&bytes).into_owned()))
        })
    }

    fn kill(&self, node: NodeId) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        Box::pin(async move {
            let _no_start = self.starting.read().await;
            self.announce(node, Supervisor::note_stop);
            self.process(node)?.kill().await
        })
    }

    fn stop(&self, node: NodeId, grace: Duration) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        Box::pin(async move {
            // Release the lock immediately, so that other nodes can start during the grace period.
            drop(self.starting.read().await);
            self.announce(node, Supervisor::note_stop);
            self.process(node)?.terminate(grace).await
        })
    }

    fn pause(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        Box::pin(async move {
            let _no_start = self.starting.read().await;
            self.announce(node, Supervisor::note_stop);
            self.process(node)?.pause().await
        })
    }

    fn resume(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        Box::pin(async move {
            let _no_start = self.starting.read().await;
            self.announce(node, Supervisor::note_resume);
            self.process(node)?.resume().await
        })
    }

    fn stop_all(&self, grace: Duration) -> BoxedFuture<'_, Result<Vec<StopEvidence>, PlacementError>> {
        Box::pin(async move {
            let _no_start = self.starting.read().await;
            let processes = self.processes();
            let results = join_all(processes.iter().map(|process| process.terminate(grace))).await;
            results
                .into_iter()
                .filter(|result| !matches!(result, Err(PlacementError::NotRunning { .. })))
                .collect()
        })
    }

    fn pid(&self, node: NodeId) -> Option<i32> {
        let handle = &self.process(node).ok()?.handle;
        handle.exit().is_none().then(|| handle.pid())
    }

    fn try_exit(&self, node: NodeId) -> Option<Exit> {
        self.process(node).ok()?.handle.exit()
    }

    fn has_running_listener(&self, node: NodeId, address: SocketAddr) -> BoxedFuture<'_, bool> {
        let process = self.pid(node);
        Box::pin(async move { process.is_some_and(|process| has_running_listener(process, address)) })
    }

    fn send_request(
        &self,
        node: NodeId,
        request: MachineRequest,
    ) -> BoxedFuture<'_, io::Result<MachineResponse>> {
        match request {
            MachineRequest::UseWorkingCopy(data) => return Box::pin(self.use_working_copy(node, data)),
            MachineRequest::ClaimData(data) => return Box::pin(self.claim_data(node, data)),
            MachineRequest::NoteReset => return Box::pin(self.note_reset(node)),
            _ => {}
        }
        let supervised = lock(&self.supervisors).get(&node).cloned();
        let is_slow = request.is_slow();
        let execute = move || request.execute(supervised.as_deref());
        Box::pin(async move { if is_slow { tokio::task::spawn_blocking(execute).await? } else { execute() } })
    }

    fn fetch<'a>(&'a self, _: NodeId, file: &'a Path) -> BoxedFuture<'a, io::Result<PathBuf>> {
        Box::pin(async { Ok(file.to_owned()) })
    }
}

impl Drop for LocalPlacement {
    fn drop(&mut self) {
        // Signal all processes first so that they exit in parallel, because dropping each one blocks until it exits.
        for process in &self.processes() {
            process.begin_kill();
        }
    }
}

impl LaunchSpec {
    /// Creates the directories and files, opens the log, and returns the command with its assertion files.
    fn command(&self, node: NodeId, incarnation: u32) -> Result<(Command, AssertionFiles), PlacementError> {
        let directory = &self.data_directory;
        let no_data = |source| PlacementError::DataDirectory { node, path: directory.clone(), source };
        ensure_writable(directory).map_err(no_data)?;
        if incarnation == 1 {
            for (name, text) in &self.files {
                fs::write(directory.join(name), text).map_err(no_data)?;
            }
        }
        let no_log = |source| PlacementError::Log { node, path: self.log_file.clone(), source };
        let output = log::open(&self.log_file, incarnation).map_err(no_log)?;
        let errors = output.try_clone().map_err(no_log)?;
        let assertions = AssertionFiles::new(self);
        let mut command = self.program();
        command.args(&self.args).env(LOCAL_OUTPUT, assertions.path()).envs(&self.env);
        command.stdin(Stdio::piped()).stdout(output).stderr(errors);
        if let Some(namespace) = &self.network_namespace {
            guard::enter(&mut command, File::open(namespace).map_err(PlacementError::Controller)?);
        }
        if let Some(working_directory) = &self.working_directory {
            // Check the directory now, because the spawn error would misleadingly suggest that the program is missing.
            fs::metadata(working_directory).map_err(|source| PlacementError::WorkingDirectory {
                node,
                path: working_directory.clone(),
                source,
            })?;
            command.current_dir(working_directory);
        }
        Ok((command, assertions))
    }

    /// Builds the command, without the program's arguments. The program is looked up in `PATH` at this late stage
    /// because the spec may have been created on another machine.
    fn program(&self) -> Command {
        let found = |name: &Path| {
            let bare = name.to_str().filter(|name| !name.contains('/'));
            bare.and_then(installed_program).unwrap_or_else(|| name.to_owned())
        };
        if !self.not_as_root || !geteuid().is_root() {
            return Command::new(found(&self.program));
        }
        let mut command = Command::new(found(Path::new("setpriv")));
        command.args(AS_NOBODY.split_whitespace()).arg(found(&self.program));
        command
    }
}

fn connect(command: &mut Command) -> io::Result<Pipes> {
    let (input, stdin) = pipe()?;
    let (stdout, output) = pipe()?;
    command.stdin(stdin.into_blocking_fd()?).stdout(stdout.into_blocking_fd()?);
    Ok((input, output))
}

/// Creates a directory and checks that it is writable. The check does not create a test file, because a fault that is
/// listing the directory at the same time could see that file.
fn ensure_writable(directory: &Path) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    Ok(faccessat(AT_FDCWD, directory, AccessFlags::W_OK | AccessFlags::X_OK, AtFlags::AT_EACCESS)?)
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn checking_a_data_directory_does_not_modify_it() {
        let directory = tempfile::tempdir().unwrap();
        File::open(&directory).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        ensure_writable(directory.path()).unwrap();
        assert_eq!(fs::metadata(&directory).unwrap().modified().unwrap(), SystemTime::UNIX_EPOCH);
    }
}
