//! Crashes an unmodified program while it initializes its data directory, and checks that it can start again.
//!
//! This happens before the cluster starts, to one node alone, and its data is removed afterwards. Few systems claim that a cluster
//! still forms after an interrupted bootstrap, so the rest of the test must not depend on that.

use std::fs::{self, File};
use std::io::{self, Read};
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use ordalia_nemesis::{CrashPoint, Fault, Schedule, TimedFault};
use ordalia_node::NodeId;
use ordalia_store::plan::span;
use ordalia_supervisor::{CrashCountdown, CrashPointFilter, InterceptOptions, SyscallFault};
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::placement::{
    Exit, LaunchSpec, LocalPlacement, MachineRequest, MachineResponse, Placement, PlacementError, SHELLS,
    installed_program,
};
use crate::world::{POLL_INTERVAL, World};

/// The number of points that one test tries, among the first [`MAX_POINTS`].
const ATTEMPTS: u64 = 5;
const MAX_POINTS: u64 = 16;
/// The longest wait for a process to open its port, unless it has been killed before.
const START_LIMIT: Duration = Duration::from_secs(8);
/// How long a process is watched after it has opened its port. Many servers read their data only then.
const GRACE: Duration = Duration::from_millis(200);
/// The same, as long as it is not known when the node first uses its data.
const LONG_GRACE: Duration = Duration::from_secs(1);
/// The most time that one poll can use up. If the controller is suspended or overloaded, the node probably is too.
const MAX_POLL_TIME: Duration = Duration::from_millis(500);
/// How often a node that counts on a watchdog may exit before it runs.
const WATCHDOG_RETRIES: usize = 3;
/// The number of the only fault of each supervisor here.
const FAULT: u64 = 0;

/// What the crashes during the first start have shown.
#[derive(Debug, Default)]
pub(crate) struct Crashed {
    /// The number of points at which the node was killed.
    pub points: u64,
    /// Describes the crash after which it could not start again, if there was one.
    pub violation: Option<String>,
}

/// Why the first start could not be tested.
#[derive(Debug, Error)]
pub(crate) enum NotTested {
    #[error("the node is started through a shell")]
    Shell,
    #[error("the node communicates over standard input")]
    Piped,
    #[error("the node's data is not in a directory created for this run")]
    ForeignData,
    #[error("the node does not start, or does not restart, without its peers")]
    NeedsPeers,
    #[error("the node refuses to start with an empty data directory a second time")]
    Remembers,
    #[error(transparent)]
    Placement(#[from] PlacementError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Crashes the first node at a few points of its first start, if the schedule leaves the choice of crash points to Ordalia.
/// After each crash, the node has the `liveness` limit or its start timeout, whichever is longer, to open its port.
///
/// # Errors
/// Fails if that is not possible with this node.
pub(crate) async fn crash(
    world: &World<'_>,
    schedule: &Schedule,
    liveness: Duration,
) -> Result<Crashed, NotTested> {
    let is_open = |timed: &TimedFault| match &timed.fault {
        Fault::Crash(crash) => matches!(crash.point, None | Some(CrashPoint::Rare)),
        _ => false,
    };
    let is_wanted = schedule.faults.iter().any(is_open) && world.is_external() && world.info.site.is_here();
    let order = world.target.layout().start_order(schedule.nodes).concat();
    match order.first() {
        Some(node) if is_wanted => FirstStart::new(world, *node, liveness)?.run().await,
        _ => Ok(Crashed::default()),
    }
}

/// The first start of one node.
struct FirstStart {
    node: NodeId,
    address: SocketAddr,
    launch: LaunchSpec,
    seed: u64,
    retries: usize,
    /// The longest wait for the node to open its port after a crash.
    restart_limit: Duration,
}

/// How the wait for a starting process has ended.
#[derive(PartialEq)]
enum Seen {
    Stopped(String),
    Exited(Exit),
    Listening,
    Silent,
}

impl FirstStart {
    fn new(world: &World<'_>, node: NodeId, liveness: Duration) -> Result<Self, NotTested> {
        let mut launch = world.launch(node);
        // Only a directory that this test creates may be removed.
        let directory = &world.directories[&node];
        let has_data = fs::read_dir(&launch.data_directory).is_ok_and(|mut entries| entries.next().is_some());
        if has_data || launch.data_directory.parent() != Some(directory) {
            return Err(NotTested::ForeignData);
        }
        if launch.piped {
            return Err(NotTested::Piped);
        }
        if uses_shell(&launch) {
            return Err(NotTested::Shell);
        }
        world.join_network(node, &mut launch);
        launch.intercept = Some(InterceptOptions { steps: true, ..InterceptOptions::default() });
        launch.log_file = directory.join("first-start").join("node.log");
        launch.assertion_directory = None;
        let retries = if world.info.has_watchdog { WATCHDOG_RETRIES } else { 0 };
        let restart_limit = liveness.max(world.info.timing.start).max(START_LIMIT);
        let seed = world.seed_of(FAULT, node);
        Ok(Self { node, address: world.addresses[&node], launch, seed, retries, restart_limit })
    }

    async fn run(&self) -> Result<Crashed, NotTested> {
        let saved = self.launch.log_file.with_file_name("data");
        let crashed = match self.save_complete_start(&saved).await {
            Ok(()) => self.try_points().await,
            Err(error) => Err(error),
        };
        remove(&self.launch.data_directory)?;
        // A node that has registered itself elsewhere can only continue with the data of that registration.
        if matches!(crashed, Err(NotTested::Remembers)) {
            fs::rename(&saved, &self.launch.data_directory)?;
        }
        remove(&saved)?;
        crashed
    }

    /// Lets the node start without an interruption, and moves its data to `saved`.
    async fn save_complete_start(&self, saved: &Path) -> Result<(), NotTested> {
        let placement = self.start_empty(u64::MAX).await?;
        if self.watch(&placement, START_LIMIT, LONG_GRACE).await? != Seen::Listening {
            return Err(NotTested::NeedsPeers);
        }
        drop(placement);
        Ok(fs::rename(&self.launch.data_directory, saved)?)
    }

    /// Tries a few points, until the node fails to start again.
    async fn try_points(&self) -> Result<Crashed, NotTested> {
        let mut crashed = Crashed::default();
        let mut grace = LONG_GRACE;
        // The point before the first step is left out, because nothing has been written then.
        let mut untried = Vec::from_iter(1..=MAX_POINTS);
        while !untried.is_empty() && crashed.points < ATTEMPTS {
            // The first attempt shows whether the node has any point.
            let position = if crashed.points == 0 { 0 } else { self.seed % untried.len() as u64 };
            let skip = untried.remove(position as usize);
            let begun = Instant::now();
            let placement = self.start_empty(skip).await?;
            let point = match self.watch(&placement, START_LIMIT, grace).await? {
                Seen::Stopped(point) => point,
                Seen::Exited(_) => return Err(NotTested::Remembers),
                Seen::Listening | Seen::Silent => {
                    untried.retain(|other| *other < skip);
                    continue;
                }
            };
            grace = GRACE + begun.elapsed().min(LONG_GRACE);
            crashed.points += 1;
            let failure = match self.restart(placement, grace).await? {
                Seen::Exited(exit) => exit.to_string(),
                Seen::Silent => format!("it did not open its port within {}", span::text(self.restart_limit)),
                Seen::Listening | Seen::Stopped(_) => continue,
            };
            self.run_control().await?;
            crashed.violation = Some(format!(
                "{} was killed during its first start, {point}, and could not start again ({failure}); see first-start/node.log in its directory",
                self.node
            ));
            break;
        }
        Ok(crashed)
    }

    /// Checks that the node does start again if it is killed only after its first start.
    async fn run_control(&self) -> Result<(), NotTested> {
        let placement = self.start_empty(u64::MAX).await?;
        if self.watch(&placement, START_LIMIT, LONG_GRACE).await? != Seen::Listening {
            return Err(NotTested::Remembers);
        }
        if self.restart(placement, 3 * LONG_GRACE).await? != Seen::Listening {
            return Err(NotTested::NeedsPeers);
        }
        Ok(())
    }

    /// Kills the node, and watches its next start.
    async fn restart(&self, placement: LocalPlacement, grace: Duration) -> Result<Seen, NotTested> {
        placement.kill(self.node).await?;
        placement.order(self.node, MachineRequest::End(FAULT)).await?;
        let mut seen = Seen::Silent;
        for _ in 0..=self.retries {
            placement.start(self.node, &self.launch).await?;
            seen = self.watch(&placement, self.restart_limit, grace).await?;
            if !matches!(seen, Seen::Exited(_)) {
                break;
            }
        }
        Ok(seen)
    }

    /// Starts the node without data. It stops after `skip` points, and is killed when the placement is dropped.
    async fn start_empty(&self, skip: u64) -> Result<LocalPlacement, NotTested> {
        remove(&self.launch.data_directory)?;
        fs::create_dir_all(&self.launch.data_directory)?;
        let placement = LocalPlacement::new()?;
        placement.entrance(self.node, &self.launch).map_err(io::Error::other)?;
        // Every new file operation is rare to a new supervisor. Sends are not, and a launcher may make many of them.
        let stop = SyscallFault::Stop(CrashCountdown { points: CrashPointFilter::Rare, skip });
        placement.order(self.node, MachineRequest::Disturb(FAULT, stop)).await?;
        placement.start(self.node, &self.launch).await?;
        Ok(placement)
    }

    /// Waits up to `limit` for the process to open its port, and then watches it for `grace`.
    async fn watch(&self, placement: &LocalPlacement, limit: Duration, grace: Duration) -> io::Result<Seen> {
        let mut remaining = limit;
        let mut is_listening = false;
        while !remaining.is_zero() {
            let polled = Instant::now();
            sleep(POLL_INTERVAL).await;
            if let Some(exit) = placement.try_exit(self.node) {
                return Ok(Seen::Exited(exit));
            }
            if let MachineResponse::Effect(effect) =
                placement.order(self.node, MachineRequest::Observe(FAULT)).await?
                && let Some(point) = effect.point
            {
                return Ok(Seen::Stopped(point));
            }
            if !is_listening && matches!(timeout(GRACE, TcpStream::connect(self.address)).await, Ok(Ok(_))) {
                is_listening = true;
                remaining = grace;
            } else {
                remaining = remaining.saturating_sub(polled.elapsed().min(MAX_POLL_TIME));
            }
        }
        Ok(if is_listening { Seen::Listening } else { Seen::Silent })
    }
}

fn remove(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Whether a shell script starts the node. Such a script usually installs the system, and is not part of it.
fn uses_shell(launch: &LaunchSpec) -> bool {
    let program = launch.program.to_string_lossy();
    let path = if program.contains('/') {
        Some(launch.working_directory.clone().unwrap_or_default().join(&launch.program))
    } else {
        // The shim of a version manager only chooses an interpreter.
        installed_program(&program)
            .filter(|path| !path.parent().is_some_and(|parent| parent.ends_with("shims")))
    };
    let interpreter = path.as_deref().and_then(interpreter).unwrap_or_default();
    let mut words =
        interpreter.split_whitespace().chain([&*program]).chain(launch.args.iter().map(String::as_str));
    words.any(|word| word.ends_with(".sh") || SHELLS.iter().any(|shell| Path::new(word).ends_with(shell)))
}

/// The `#!` line of a script, without those two characters.
fn interpreter(path: &Path) -> Option<String> {
    let mut head = Vec::new();
    File::open(path).ok()?.take(256).read_to_end(&mut head).ok()?;
    Some(String::from_utf8_lossy(&head).lines().next()?.strip_prefix("#!")?.to_owned())
}
