//! Chooses how link faults are injected: through TCP proxies or network namespaces.

use ordalia_runner::placement::Site;
use ordalia_runner::target::{TargetError, Transport};

use crate::file::{Network, TargetFile};

/// The note shown to the user for [`Links::ClientsOnly`].
pub(super) const CLIENT_LINKS: &str = "the nodes are not told their peers, so link faults only separate the clients of each node from the other nodes";

/// Whether, and how, faults can be injected into the links between nodes.
pub(super) enum Links {
    /// Link faults are available, using this transport.
    Controlled(Transport),
    /// The nodes do not know their peers, but each client talks to several nodes. Each client is assigned to one node
    /// and reaches the others through that node's proxied links, so link faults affect only clients.
    ClientsOnly,
    /// Link faults are unavailable, for this reason.
    Direct(String),
}

/// Chooses how to control links, given the `--network` value. Fails if that value cannot be used with this target.
pub(super) fn choose(
    file: &TargetFile,
    site: &Site,
    option: &str,
    is_deterministic: bool,
) -> Result<Links, TargetError> {
    let has_peer_addresses = file.lists_any(&["peer_addr", "peer_port"]);
    let needs_userns = file.network == Network::Userns
        || !has_peer_addresses && file.lists_any(&["peer_host", "peer_client"]);
    // The deterministic engine simulates its own network, so it can continue without namespaces. Try to acquire them
    // anyway while this process is still single-threaded, because findings are later cross-checked under native
    // execution.
    let userns = || match ordalia_runner::network::namespaces::acquire() {
        Err(why) if !is_deterministic => Err(why),
        _ => Ok(Links::Controlled(Transport::Packets)),
    };
    match option {
        "auto" if !site.is_here() => Ok(Links::Controlled(Transport::Packets)),
        _ if !site.is_here() => Err(TargetError::Config(format!(
            "--network {option}: nodes on remote hosts always use the hosts' own network"
        ))),
        "userns" if file.client.stdio => Err(TargetError::Config(
            "--network userns: these nodes talk over standard input and output, not over a network"
                .to_owned(),
        )),
        _ if file.client.stdio => Ok(Links::Controlled(Transport::Datagrams)),
        "userns" => userns().map_err(|why| TargetError::caused(format!("--network userns: {why}"), why)),
        "proxy" if needs_userns => Err(TargetError::Config(
            "--network proxy: these nodes would discover each other's addresses and bypass the \
             proxies; use userns"
                .to_owned(),
        )),
        _ if needs_userns => Ok(userns().unwrap_or_else(|why| Links::Direct(why.to_string()))),
        _ if has_peer_addresses => Ok(Links::Controlled(Transport::Streams)),
        _ if file.lists_nodes_to_clients() => Ok(Links::ClientsOnly),
        _ => Ok(Links::Direct("{peers} is not passed to the nodes".to_owned())),
    }
}
