//! Finds out which faults this machine can inject, by injecting each once.

use std::error::Error;
use std::net::Ipv4Addr;
use std::time::Duration;

use ordalia_node::NodeId;
use tokio::net::TcpListener;

pub use crate::network::namespaces::acquire;
use crate::network::namespaces::{End, Path, Router, Rule};
use crate::network::proxy::{self, Proxies};
use crate::placement::{LaunchSpec, Local, Placement};

const ONE: NodeId = NodeId::new(1);
const TWO: NodeId = NodeId::new(2);

/// The evidence that a mechanism works, or why it does not.
pub type Diagnosis = Result<String, Box<dyn Error + Send + Sync>>;

/// Pauses and kills a process.
pub async fn processes() -> Diagnosis {
    let (data_directory, log_file) = (std::env::temp_dir(), "/dev/null".into());
    let spec = LaunchSpec { program: "cat".into(), data_directory, log_file, ..LaunchSpec::default() };
    let local = Local::new()?;
    local.start(ONE, &spec).await?;
    let state = local.pause(ONE).await?.state;
    Ok(format!("a process stopped in state {state}, and {}", local.kill(ONE).await?.exit))
}

/// Cuts a link of proxies.
pub async fn proxies() -> Diagnosis {
    let (network, receiver) =
        (Proxies::start(&[ONE, TWO], 0)?, TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?);
    network.set_upstream(TWO, receiver.local_addr()?)?;
    let passes = || network.is_passable(ONE, TWO, Duration::from_secs(5));
    let before = passes().await?;
    network.set_rule(ONE, TWO, proxy::Rule::reject())?;
    match (before, passes().await?) {
        (true, false) => Ok("a connection passed before a cut, and not during it".to_owned()),
        _ => Err("connections on 127.0.0.1 do not behave as expected; is there a firewall?".into()),
    }
}

/// Cuts one direction between two namespaces with each kind of rule, and heals it. The thread stays in their network.
pub async fn namespaces() -> Diagnosis {
    acquire()?;
    let (router, path) = (Router::enter(&[ONE, TWO])?, Path(End::Node(ONE), End::Node(TWO)));
    router.set(&[(path, Rule::Lose(0.5))]).await?;
    for rule in [Rule::Drop, Rule::Reject, Rule::Pass] {
        router.set(&[(path, rule)]).await?;
        // A new interface may lose its first packets.
        let is_open = (0..30).any(|_| router.passes(TWO, ONE));
        if !is_open || router.passes(ONE, TWO) != (rule == Rule::Pass) {
            return Err(format!("the rule {rule:?} did not have its effect").into());
        }
    }
    let dropped: u64 = router.packets(&[path]).await?.iter().map(|packets| packets.dropped).sum();
    Ok(format!("a one-way cut stopped {dropped} test packets, and was healed"))
}
