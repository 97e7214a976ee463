//! Chooses between proxies and namespaces, and with that the faults that are possible.

use ordalia_nemesis::{FaultKind, Injector};
use ordalia_runner::target::Transport;

use crate::file::{Description, Network};

/// The way of the traffic between nodes; or why there are no links that could have faults.
pub(super) type Links = Result<Transport, String>;

/// `option` is the value of `--network`. The error says why that is not possible.
pub(super) fn choose(file: &Description, option: &str) -> Result<Links, String> {
    let is_told = file.lists_any(&["peer_addr", "peer_port"]);
    let needs_userns =
        file.network == Network::Userns || !is_told && file.lists_any(&["peer_host", "peer_client"]);
    let userns = || ordalia_runner::network::namespaces::acquire().map(|()| Transport::Packets);
    match option {
        "userns" if file.client.stdio => Err("--network userns: these nodes talk over standard input and output, not over a network".to_owned()),
        _ if file.client.stdio => Ok(Ok(Transport::Datagrams)),
        "userns" => userns().map(Ok).map_err(|why| format!("--network userns: {why}")),
        "proxy" if needs_userns => Err("--network proxy: these nodes would find each other's addresses, and go around the proxies; use userns".to_owned()),
        _ if needs_userns => Ok(userns().map_err(|why| format!("no link faults, because {why}"))),
        _ if is_told => Ok(Ok(Transport::Streams)),
        _ => Ok(Err("no link faults, because the nodes are not told their {peers}".to_owned())),
    }
}

pub(super) fn faults(file: &Description, links: &Links) -> Vec<FaultKind> {
    let of_links = links.as_ref().ok().map(|transport| match transport {
        Transport::Lines | Transport::Datagrams => Injector::MessageProxy,
        Transport::Streams => Injector::StreamProxy,
        Transport::Packets => Injector::PacketFilter,
    });
    let injectors: Vec<Injector> =
        [Injector::Processes, Injector::Clients].into_iter().chain(of_links).collect();
    let is_allowed = |kind: &FaultKind| file.faults.as_ref().is_none_or(|allowed| allowed.contains(kind));
    Injector::kinds(&injectors).into_iter().filter(is_allowed).collect()
}
