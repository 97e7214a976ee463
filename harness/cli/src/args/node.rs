//! The arguments of `node`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use ordalia_node::NodeId;

use super::TargetArgs;

/// The arguments of `node`.
#[derive(Debug, Args)]
pub struct NodeArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    /// ID of this node, such as n1
    #[arg(long, required_unless_present = "stdio")]
    pub id: Option<NodeId>,
    /// Address to listen on
    #[arg(long, required_unless_present = "stdio")]
    pub listen: Option<SocketAddr>,
    /// ID and address of a peer, such as n2=127.0.0.1:4002 (repeat for each peer)
    #[arg(long = "peer", value_parser = peer)]
    pub peers: Vec<(NodeId, SocketAddr)>,
    /// Number of nodes in the cluster, if not all of them are peers
    #[arg(long)]
    pub cluster: Option<u16>,
    /// Data directory [default with --stdio: $ORDALIA_DATA, or a temporary directory]
    #[arg(long, required_unless_present = "stdio")]
    pub data: Option<PathBuf>,
    /// Run as a Maelstrom node, exchanging all messages over standard input and output
    #[arg(long, conflicts_with_all = ["id", "listen", "peers", "cluster", "until_eof"])]
    pub stdio: bool,
    /// URL of the external service
    #[arg(long, value_name = "URL")]
    pub external_service: Option<String>,
    /// File to write node events to
    #[arg(long, value_name = "FILE")]
    pub events: Option<PathBuf>,
    /// Exit when standard input is closed
    #[arg(long)]
    pub until_eof: bool,
}

/// Parses a peer with its address, such as `n2=127.0.0.1:4002`.
fn peer(text: &str) -> Result<(NodeId, SocketAddr), String> {
    let expected = || format!("expected a peer such as n2=127.0.0.1:4002, found {text:?}");
    let (node, address) = text.split_once('=').ok_or_else(expected)?;
    Ok((node.parse().map_err(|_| expected())?, address.parse().map_err(|_| expected())?))
}
