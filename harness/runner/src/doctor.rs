//! Determines which faults this machine supports by injecting each one once.

use std::error::Error;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use ordalia_nemesis::{Link, LinkChange};
use ordalia_node::NodeId;
use ordalia_supervisor::{
    AttachHandle, DataLossMode, InterceptOptions, Skew, Supervisor, SyscallFault, clock,
};
use tokio::net::TcpListener;

pub use crate::network::namespaces::acquire;
use crate::network::namespaces::{Path, PathEndpoint, Router, Rule};
use crate::network::proxy::{self, Proxies};
use crate::network::{NamespaceNetwork, Network};
use crate::placement::{LaunchSpec, LocalPlacement, Placement};

const ONE: NodeId = NodeId::new(1);
const TWO: NodeId = NodeId::new(2);

/// The evidence that a mechanism works, or why it does not.
pub type Diagnosis = Result<String, Box<dyn Error + Send + Sync>>;

/// Pauses and kills a process.
pub async fn processes() -> Diagnosis {
    let data_directory = std::env::temp_dir();
    let log_file = "/dev/null".into();
    let spec = LaunchSpec { program: "cat".into(), data_directory, log_file, ..LaunchSpec::default() };
    let local = LocalPlacement::new()?;
    local.start(ONE, &spec).await?;
    let state = local.pause(ONE).await?.state;
    Ok(format!("a process was paused (state {state}) and then {}", local.kill(ONE).await?.exit))
}

/// Tests power loss with a process that writes two files to an empty directory and syncs only one of them.
pub fn files(directory: &std::path::Path) -> Diagnosis {
    let supervisor =
        Supervisor::start(directory, InterceptOptions { files: true, ..InterceptOptions::default() })?;
    shell(&supervisor, directory, "printf kept >synced && printf lost >unsynced && sync synced")?;
    let lost = supervisor.lose_power(DataLossMode::Everything, false, 0)?;
    match (lost.bytes, std::fs::read(directory.join("synced"))?.len()) {
        (4, 4) => Ok("an unsynced write was lost and a synced write survived".to_owned()),
        _ => Err("cannot see a process's files in /proc; is ptrace restricted?".into()),
    }
}

/// Tests clock skew by setting a process's clock one day ahead.
pub fn clock(directory: &std::path::Path) -> Diagnosis {
    const DAY_S: u64 = 86_400;
    let supervisor =
        Supervisor::start(directory, InterceptOptions { clock: true, ..InterceptOptions::default() })?;
    supervisor.begin(0, SyscallFault::Clock(Skew { offset_ms: DAY_S as i64 * 1000, ..Skew::default() }));
    let now_s = SystemTime::UNIX_EPOCH.elapsed()?.as_secs();
    let read = shell(&supervisor, directory, "date +%s")?;
    supervisor.end(0)?;
    match read.trim().parse::<u64>()?.saturating_sub(now_s) {
        DAY_S.. => Ok("a process saw its clock set one day ahead".to_owned()),
        _ => Err("cannot write to a process's memory; is ptrace restricted?".into()),
    }
}

/// Runs a shell script under the supervisor and returns its standard output.
fn shell(supervisor: &Supervisor, directory: &std::path::Path, script: &str) -> Diagnosis {
    let mut command = Command::new("/bin/sh");
    supervisor.entrance().admit(command.args(["-c", script]).current_dir(directory));
    let child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
    let output = clock::wait(child.map_err(|error| AttachHandle::refusal(&error).unwrap_or(error.into()))?)?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Tests cutting a proxied link.
pub async fn proxies() -> Diagnosis {
    let network = Proxies::start(&[ONE, TWO], 0)?;
    let receiver = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    network.set_upstream(TWO, receiver.local_addr()?)?;
    let passes = || network.is_passable(ONE, TWO, Duration::from_secs(5));
    let before = passes().await?;
    network.set_rule(ONE, TWO, proxy::Rule::reject())?;
    match (before, passes().await?) {
        (true, false) => Ok("a connection succeeded before a cut and failed during it".to_owned()),
        _ => Err("connections on 127.0.0.1 do not behave as expected; is there a firewall?".into()),
    }
}

/// Tests delaying a packet between two namespaces. The calling thread remains in the test network.
pub async fn packet_queue() -> Diagnosis {
    acquire()?;
    let network = NamespaceNetwork::enter(&[ONE, TWO])?;
    let link = Link { from: ONE, to: TWO };
    network.open_queue(0)?;
    // Retry, because a new interface may lose its first packets.
    let is_open = (0..30).any(|_| network.passes(link));
    network.change_links(0, &[link], LinkChange::Delay { delay_ms: 60_000, jitter_ms: 0 }).await;
    let is_held = !network.passes(link);
    match network.end(0).await {
        outcome if is_open && is_held && outcome.effective == Some(true) => {
            Ok("a test packet was held until the delay ended".to_owned())
        }
        outcome => Err(outcome.error.unwrap_or_else(|| "a test packet was not held".to_owned()).into()),
    }
}

/// Tests running a command in the same way as a target file's custom faults.
pub async fn commands() -> Diagnosis {
    let data_directory = std::env::temp_dir();
    let log_file = "/dev/null".into();
    let spec = LaunchSpec { program: "true".into(), data_directory, log_file, ..LaunchSpec::default() };
    let (exit, _) = LocalPlacement::new()?.exec(ONE, spec).await?;
    Ok(format!("a command {exit}; the target file must define the commands"))
}

/// Tests a one-way cut between two namespaces with each kind of rule, then heals it. The calling thread remains in the
/// test network.
pub async fn namespaces() -> Diagnosis {
    acquire()?;
    let router = Router::enter(&[ONE, TWO])?;
    let path = Path(PathEndpoint::Node(ONE), PathEndpoint::Node(TWO));
    router.set(&[(path, Rule::Lose(0.5))]).await?;
    for rule in [Rule::Drop, Rule::Reject, Rule::Pass] {
        router.set(&[(path, rule)]).await?;
        // Retry, because a new interface may lose its first packets.
        let is_open = (0..30).any(|_| router.passes(TWO, ONE));
        if !is_open || router.passes(ONE, TWO) != (rule == Rule::Pass) {
            return Err(format!("the {rule:?} rule did not have the expected effect").into());
        }
    }
    let dropped: u64 = router.packets(&[path]).await?.iter().map(|packets| packets.dropped).sum();
    Ok(format!("a one-way cut dropped {dropped} test packets and was healed"))
}
