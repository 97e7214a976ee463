//! Controls one node's container.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

use nix::sys::signal::Signal;
use ordalia_node::NodeId;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::engine::{Engine, State};
use super::{NodeService, Project};
use crate::lock;
use crate::placement::proc_stat::thread_states;
use crate::placement::process::elapsed_us;
use crate::placement::{
    Exit, LaunchSpec, LocalPlacement, PauseEvidence, Placement, PlacementError, StartEvidence, StopEvidence,
};
use crate::target::TargetError;

/// How long to wait for the engine to report that a killed container has exited.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait for the remaining log output after a container exits.
const LOG_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Container {
    node: NodeId,
    service: String,
    name: String,
    pub address: Ipv4Addr,
    pub port: Option<u16>,
    /// Whether the container is paused. The lock also serializes engine commands.
    paused_lock: tokio::sync::Mutex<bool>,
    latest: Mutex<Option<Incarnation>>,
    /// Runs `logs --follow`, which copies the container's output to the node's log.
    follower: LocalPlacement,
    engine: Arc<Engine>,
}

struct Incarnation {
    number: u32,
    pid: i32,
    /// Whether the controller killed or stopped this incarnation.
    asked: bool,
    /// `None` while running; then the exit status, or an error if the status could not be determined.
    exit_status: watch::Receiver<Option<Result<i32, String>>>,
    _waiter: JoinSet<()>,
}

impl Container {
    pub(super) fn new(
        node: NodeId,
        definition: &NodeService,
        project: &Project,
        engine: &Arc<Engine>,
    ) -> Result<Self, PlacementError> {
        Ok(Self {
            node,
            service: definition.service.clone(),
            name: project.container(&definition.service),
            address: project.address(&definition.service).unwrap_or(Ipv4Addr::UNSPECIFIED),
            port: definition.port,
            paused_lock: Default::default(),
            latest: Mutex::default(),
            follower: LocalPlacement::new()?,
            engine: Arc::clone(engine),
        })
    }

    /// Describes the service for error messages.
    pub(super) fn place(&self) -> String {
        format!("service {}", self.service)
    }

    fn failed(&self, why: TargetError) -> PlacementError {
        PlacementError::Failed { place: self.place(), why }
    }

    async fn run(&self, args: &[&str]) -> Result<(), PlacementError> {
        self.engine.run(&[args, &[&self.name]].concat()).await.map(drop).map_err(|why| self.failed(why))
    }

    async fn state(&self) -> Result<State, PlacementError> {
        self.engine.state(&self.name).await.map_err(|why| self.failed(why))
    }

    /// Builds an engine command that only observes this container, and can therefore be killed at any time.
    fn observer(&self, args: &[&str], log_file: &Path) -> LaunchSpec {
        LaunchSpec {
            program: self.engine.program.into(),
            args: args.iter().copied().chain([self.name.as_str()]).map(str::to_owned).collect(),
            data_directory: log_file.with_file_name(""),
            log_file: log_file.to_owned(),
            ..LaunchSpec::default()
        }
    }

    /// Wraps a command so that it runs inside the container.
    pub(super) fn inside(&self, command: LaunchSpec) -> LaunchSpec {
        let mut launch = self.observer(&["exec"], &command.log_file);
        launch.args.extend([command.program.display().to_string()].into_iter().chain(command.args));
        launch
    }

    /// Starts the next incarnation. The first call only attaches to the container, which Compose has already started.
    pub(super) async fn start(&self, log_file: &Path) -> Result<StartEvidence, PlacementError> {
        let node = self.node;
        let mut is_paused = self.paused_lock.lock().await;
        if let Some(pid) = self.pid() {
            return Err(PlacementError::Running { node, pid });
        }
        let number = lock(&self.latest).as_ref().map_or(1, |latest| latest.number + 1);
        let mut follow = vec!["logs".to_owned(), "--follow".to_owned()];
        if number > 1 {
            self.complete_log().await;
            // Follow the log from now on, to skip earlier incarnations' output. The engine's recorded start time would
            // be too late, because the first lines can precede it. Our clock is safe to use, because the engine runs on
            // this machine.
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
            follow.push(format!("--since={}.{:09}", now.as_secs(), now.subsec_nanos()));
            self.run(&["start"]).await?;
        }
        let pid = self.state().await?.pid;
        let follow = Vec::from_iter(follow.iter().map(String::as_str));
        self.follower.start(node, &self.observer(&follow, log_file)).await?;
        let wait = self.observer(&["wait"], &log_file.with_file_name("engine.log"));
        let (exit_sender, exit_status) = watch::channel(None);
        let mut waiter = JoinSet::new();
        waiter.spawn(async move { drop(exit_sender.send_replace(Some(status(node, wait).await))) });
        *lock(&self.latest) = Some(Incarnation { number, pid, asked: false, exit_status, _waiter: waiter });
        *is_paused = false;
        Ok(StartEvidence { node, pid, incarnation: number })
    }

    /// Stops the container gracefully if `grace` is set, and kills it otherwise.
    pub(super) async fn stop(&self, grace: Option<Duration>) -> Result<StopEvidence, PlacementError> {
        let mut is_paused = self.paused_lock.lock().await;
        let started_at = Instant::now();
        let pid = self.running_pid()?;
        if *is_paused && grace.is_some() {
            self.run(&["unpause"]).await?;
        }
        self.set_asked(true);
        let signalled = match grace {
            Some(grace) => self.run(&["stop", "-t", &grace.as_secs().to_string()]).await,
            // Some engines refuse to kill a paused container, so unpause it and retry if the kill fails.
            None => match self.run(&["kill"]).await {
                Err(_) if *is_paused => self.run(&["unpause"]).await.and(self.run(&["kill"]).await),
                killed => killed,
            },
        };
        if let Err(error) = signalled {
            self.set_asked(false);
            return Err(self.unless_exited(error).await);
        }
        *is_paused = false;
        let exit = self.wait_for_exit().await.ok_or_else(|| {
            self.failed(TargetError::Command(format!("it is still running after {EXIT_TIMEOUT:?}")))
        })?;
        let forced = exit.signal.as_deref() == Some(Signal::SIGKILL.as_str());
        Ok(StopEvidence { node: self.node, pid, exit, forced, took_us: elapsed_us(started_at) })
    }

    /// Freezes or thaws the container's cgroup, unless it is already in the requested state.
    pub(super) async fn set_paused(&self, wanted: bool) -> Result<PauseEvidence, PlacementError> {
        let mut is_paused = self.paused_lock.lock().await;
        let started_at = Instant::now();
        let pid = self.running_pid()?;
        if *is_paused != wanted {
            let command = if wanted { "pause" } else { "unpause" };
            if let Err(error) = self.run(&[command]).await {
                return Err(self.unless_exited(error).await);
            }
            *is_paused = wanted;
            if self.state().await?.paused != wanted {
                return Err(self
                    .unless_exited(self.failed(TargetError::Command(format!("`{command}` had no effect"))))
                    .await);
            }
        }
        let states = thread_states(pid);
        let state = if wanted { 'F' } else { states.first().copied().unwrap_or('S') };
        Ok(PauseEvidence {
            node: self.node,
            pid,
            state,
            threads: states.len(),
            took_us: elapsed_us(started_at),
        })
    }

    /// Replaces `error` with `NotRunning` if the command failed because the container had just exited.
    async fn unless_exited(&self, error: PlacementError) -> PlacementError {
        match self.state().await {
            Ok(state) if !state.is_alive() => {
                PlacementError::NotRunning { node: self.node, exit: self.wait_for_exit().await }
            }
            _ => error,
        }
    }

    fn set_asked(&self, asked: bool) {
        for latest in lock(&self.latest).iter_mut() {
            latest.asked = asked;
        }
    }

    async fn wait_for_exit(&self) -> Option<Exit> {
        let mut exit_status = lock(&self.latest).as_ref()?.exit_status.clone();
        drop(timeout(EXIT_TIMEOUT, exit_status.wait_for(Option::is_some)).await);
        self.exit()
    }

    /// If the container has exited, waits until all its output has reached the log.
    pub(super) async fn complete_log(&self) {
        let started_at = Instant::now();
        while self.pid().is_none() && self.follower.pid(self.node).is_some() {
            if started_at.elapsed() > LOG_TIMEOUT {
                // This fails only if the follower has just exited.
                let _ = self.follower.kill(self.node).await;
                return;
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    fn running_pid(&self) -> Result<i32, PlacementError> {
        self.pid().ok_or_else(|| PlacementError::NotRunning { node: self.node, exit: self.exit() })
    }

    pub(super) fn pid(&self) -> Option<i32> {
        let pid = lock(&self.latest).as_ref()?.pid;
        self.exit().is_none().then_some(pid)
    }

    pub(super) fn exit(&self) -> Option<Exit> {
        let latest = lock(&self.latest);
        let Incarnation { asked, exit_status, .. } = latest.as_ref()?;
        let status = exit_status.borrow().clone()?.ok()?;
        Some(exit_of(status, *asked))
    }

    /// Returns an error if we can no longer tell whether the container is running.
    pub(super) fn failure(&self) -> Option<PlacementError> {
        let exit_status = lock(&self.latest).as_ref()?.exit_status.borrow().clone();
        exit_status?.err().map(|why| self.failed(TargetError::Command(why)))
    }
}

/// Runs the engine's `wait` command and returns the container's exit status.
async fn status(node: NodeId, wait: LaunchSpec) -> Result<i32, String> {
    let log = wait.log_file.clone();
    let (_, output) =
        async { LocalPlacement::new()?.exec(node, wait).await }.await.map_err(|error| error.to_string())?;
    output
        .trim()
        .parse()
        .map_err(|_| format!("the container engine did not report an exit status; see {}", log.display()))
}

/// Decodes an exit status. Like a shell, the engine reports death by a signal as 128 plus the signal number.
fn exit_of(status: i32, asked: bool) -> Exit {
    let signal = Signal::try_from(status.saturating_sub(128)).ok().map(|signal| signal.as_str().to_owned());
    Exit { code: signal.is_none().then_some(status), signal, asked }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_above_128_is_a_signal() {
        let results = [0, 1, 128, 139, 255].map(|status| exit_of(status, false).to_string());
        assert_eq!(
            results,
            [
                "exited with status 0",
                "exited with status 1",
                "exited with status 128",
                "was killed by SIGSEGV",
                "exited with status 255"
            ]
        );
    }
}
