//! Crashes an unmodified program while it initializes its data directory, and checks that it can start again.
//!
//! The check runs on a single node before the cluster starts, and the node's data is removed afterwards. Few systems
//! claim that a cluster can form after an interrupted bootstrap, so the rest of the test must not rely on it.

use std::fs;
use std::io;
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
    Exit, LaunchSpec, LocalPlacement, MachineRequest, MachineResponse, Placement, PlacementError, uses_shell,
};
use crate::world::{POLL_INTERVAL, World};

/// The number of crash points tried per test, chosen from the first [`MAX_POINTS`].
const ATTEMPTS: u64 = 5;
const MAX_POINTS: u64 = 16;
/// How long to wait for a node to open its port when it starts with no data.
const START_LIMIT: Duration = Duration::from_secs(8);
/// How long to watch a process after it opens its port. Many servers listen before they read their data.
const GRACE: Duration = Duration::from_millis(200);
/// Used instead of [`GRACE`] until we know how long the node takes to first access its data.
const LONG_GRACE: Duration = Duration::from_secs(1);
/// The most that a single poll counts against a timeout. A longer poll means that the machine was suspended or
/// overloaded, so the node probably did not run either.
const MAX_POLL_TIME: Duration = Duration::from_millis(500);
/// The number of extra restarts allowed for a node that relies on a watchdog.
const WATCHDOG_RETRIES: usize = 3;
/// The fault ID sent to the supervisor. A constant suffices, because each supervisor here injects only one fault.
const FAULT: u64 = 0;

/// The result of crashing a node during its first start.
#[derive(Debug, Default)]
pub(crate) struct FirstStartReport {
    /// The number of points at which the node was killed.
    pub points: u64,
    /// Describes the crash that prevented the node from restarting, if any.
    pub violation: Option<String>,
}

/// Why the first start could not be tested.
#[derive(Debug, Error)]
pub(crate) enum SkipReason {
    #[error("the node is started through a shell")]
    Shell,
    #[error("the node communicates over standard input")]
    Piped,
    #[error("the node's data is not in a directory created for this run")]
    ForeignData,
    #[error("the node does not start, or does not restart, without its peers")]
    NeedsPeers,
    #[error("the node refuses to start with an empty data directory a second time")]
    RejectsEmptyData,
    #[error(transparent)]
    Placement(#[from] PlacementError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Crashes the first node at a few points during its first start, if the schedule lets Ordalia choose the crash points.
/// After each crash, the node must open its port within `liveness` or its startup timeout, whichever is longer.
///
/// # Errors
/// Fails if this node's first start cannot be tested.
pub(crate) async fn crash(
    world: &World<'_>,
    schedule: &Schedule,
    liveness: Duration,
) -> Result<FirstStartReport, SkipReason> {
    let chooses_point = |timed: &TimedFault| match &timed.fault {
        Fault::Crash(crash) => matches!(crash.point, None | Some(CrashPoint::Rare)),
        _ => false,
    };
    let is_wanted =
        schedule.faults.iter().any(chooses_point) && world.is_external() && world.info.site.is_here();
    let request = world.target.layout().start_order(schedule.nodes).concat();
    match request.first() {
        Some(node) if is_wanted => FirstStart::new(world, *node, liveness)?.run().await,
        _ => Ok(FirstStartReport::default()),
    }
}

/// Tests one node's first start.
struct FirstStart {
    node: NodeId,
    address: SocketAddr,
    launch: LaunchSpec,
    seed: u64,
    retries: usize,
    /// How long to wait for the node to open its port after a crash.
    restart_limit: Duration,
}

/// The result of watching a process start.
#[derive(PartialEq)]
enum StartOutcome {
    Stopped(String),
    Exited(Exit),
    Listening,
    Silent,
}

impl FirstStart {
    fn new(world: &World<'_>, node: NodeId, liveness: Duration) -> Result<Self, SkipReason> {
        let mut launch = world.launch(node);
        // Only a directory that this test creates may be removed.
        let directory = &world.directories[&node];
        let has_data = fs::read_dir(&launch.data_directory).is_ok_and(|mut entries| entries.next().is_some());
        if has_data || launch.data_directory.parent() != Some(directory) {
            return Err(SkipReason::ForeignData);
        }
        if launch.piped {
            return Err(SkipReason::Piped);
        }
        // A shell script usually installs the system, so crashing it would not test the system itself.
        if uses_shell(&launch.program, &launch.args, &launch.working_directory.clone().unwrap_or_default()) {
            return Err(SkipReason::Shell);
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

    async fn run(&self) -> Result<FirstStartReport, SkipReason> {
        let saved = self.launch.log_file.with_file_name("data");
        let report = match self.save_complete_start(&saved).await {
            Ok(()) => self.try_points().await,
            Err(error) => Err(error),
        };
        remove(&self.launch.data_directory)?;
        // If the node will not start empty a second time, it has probably registered with an external service. Restore
        // the data from its first start, so that the test can still run.
        if matches!(report, Err(SkipReason::RejectsEmptyData)) {
            fs::rename(&saved, &self.launch.data_directory)?;
        }
        remove(&saved)?;
        report
    }

    /// Lets the node start uninterrupted, then moves its data to `saved`.
    async fn save_complete_start(&self, saved: &Path) -> Result<(), SkipReason> {
        let placement = self.start_empty(u64::MAX).await?;
        if self.watch(&placement, START_LIMIT, LONG_GRACE).await? != StartOutcome::Listening {
            return Err(SkipReason::NeedsPeers);
        }
        drop(placement);
        Ok(fs::rename(&self.launch.data_directory, saved)?)
    }

    /// Crashes the node at up to [`ATTEMPTS`] points, stopping early if it fails to restart.
    async fn try_points(&self) -> Result<FirstStartReport, SkipReason> {
        let mut report = FirstStartReport::default();
        let mut grace = LONG_GRACE;
        // At point 0 nothing has been written yet, but a file may have been created.
        let mut untried = Vec::from_iter(0..MAX_POINTS);
        while !untried.is_empty() && report.points < ATTEMPTS {
            // Try the earliest point first, to find out whether the node reaches any.
            let position = if report.points == 0 { 0 } else { self.seed % untried.len() as u64 };
            let skip = untried.remove(position as usize);
            let begun = Instant::now();
            let placement = self.start_empty(skip).await?;
            let point = match self.watch(&placement, START_LIMIT, grace).await? {
                StartOutcome::Stopped(point) => point,
                StartOutcome::Exited(_) => return Err(SkipReason::RejectsEmptyData),
                StartOutcome::Listening | StartOutcome::Silent => {
                    untried.retain(|other| *other < skip);
                    continue;
                }
            };
            grace = GRACE + begun.elapsed().min(LONG_GRACE);
            report.points += 1;
            let failure = match self.restart(placement, grace).await? {
                StartOutcome::Exited(exit) => exit.to_string(),
                StartOutcome::Silent => {
                    format!("it did not open its port within {}", span::text(self.restart_limit))
                }
                StartOutcome::Listening | StartOutcome::Stopped(_) => continue,
            };
            self.run_control().await?;
            report.violation = Some(format!(
                "{} was killed during its first start, {point}, and could not start again ({failure}); see first-start/node.log in its directory",
                self.node
            ));
            break;
        }
        Ok(report)
    }

    /// Runs a control experiment: the node must be able to restart if it is killed after its first start completes.
    async fn run_control(&self) -> Result<(), SkipReason> {
        let placement = self.start_empty(u64::MAX).await?;
        if self.watch(&placement, START_LIMIT, LONG_GRACE).await? != StartOutcome::Listening {
            return Err(SkipReason::RejectsEmptyData);
        }
        if self.restart(placement, 3 * LONG_GRACE).await? != StartOutcome::Listening {
            return Err(SkipReason::NeedsPeers);
        }
        Ok(())
    }

    /// Kills the node and watches it restart.
    async fn restart(&self, placement: LocalPlacement, grace: Duration) -> Result<StartOutcome, SkipReason> {
        placement.kill(self.node).await?;
        placement.send_request(self.node, MachineRequest::End(FAULT)).await?;
        let mut outcome = StartOutcome::Silent;
        for _ in 0..=self.retries {
            placement.start(self.node, &self.launch).await?;
            outcome = self.watch(&placement, self.restart_limit, grace).await?;
            if !matches!(outcome, StartOutcome::Exited(_)) {
                break;
            }
        }
        Ok(outcome)
    }

    /// Starts the node with no data. It stops after passing `skip` crash points, and is killed when the returned
    /// placement is dropped.
    async fn start_empty(&self, skip: u64) -> Result<LocalPlacement, SkipReason> {
        remove(&self.launch.data_directory)?;
        fs::create_dir_all(&self.launch.data_directory)?;
        let placement = LocalPlacement::new()?;
        placement.entrance(self.node, &self.launch).map_err(io::Error::other)?;
        // `Rare` selects file operations that the supervisor has seldom seen, which for a new supervisor is every new
        // one. Unlike `All`, it excludes network sends, which a launcher may make in large numbers.
        let stop = SyscallFault::Stop(CrashCountdown { points: CrashPointFilter::Rare, skip });
        placement.send_request(self.node, MachineRequest::Disturb(FAULT, stop)).await?;
        placement.start(self.node, &self.launch).await?;
        Ok(placement)
    }

    /// Waits up to `limit` for the process to open its port, and then watches it for `grace`.
    async fn watch(
        &self,
        placement: &LocalPlacement,
        limit: Duration,
        grace: Duration,
    ) -> io::Result<StartOutcome> {
        let mut remaining = limit;
        let mut is_listening = false;
        while !remaining.is_zero() {
            let polled = Instant::now();
            sleep(POLL_INTERVAL).await;
            if let Some(exit) = placement.try_exit(self.node) {
                return Ok(StartOutcome::Exited(exit));
            }
            if let MachineResponse::Effect(effect) =
                placement.send_request(self.node, MachineRequest::Observe(FAULT)).await?
                && let Some(point) = effect.point
            {
                return Ok(StartOutcome::Stopped(point));
            }
            if !is_listening && matches!(timeout(GRACE, TcpStream::connect(self.address)).await, Ok(Ok(_))) {
                is_listening = true;
                remaining = grace;
            } else {
                remaining = remaining.saturating_sub(polled.elapsed().min(MAX_POLL_TIME));
            }
        }
        Ok(if is_listening { StartOutcome::Listening } else { StartOutcome::Silent })
    }
}

fn remove(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
