//! The main loop of the filter process.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, Write};
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

use ordalia_nemesis::{Link, LinkState};
use ordalia_node::NodeId;
use tokio::net::TcpStream;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::nft::Nft;
use super::{Counts, FilterConfig, Port, Reply, Request};
use crate::network::namespaces::{PacketCounters, PacketQueue, QueueRule, Rule, filter_ports, filter_table};
use crate::network::packets::path;
use crate::placement::bound_ports;

/// The first port that Linux assigns to sockets that do not choose one, by default.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

/// The timeout for a connectivity check.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(800);

/// Serves requests from standard input until it is closed. The process must be running in a node's network
/// namespace.
///
/// # Errors
/// Fails if a request is malformed or a response cannot be written.
pub fn serve(mut output: impl Write) -> io::Result<()> {
    let mut filter = None;
    ordalia_host::runtime()?.block_on(async {
        while let Some(line) = spawn_blocking(|| io::stdin().lines().next()).await? {
            let result = match (serde_json::from_str(&line?)?, &mut filter) {
                (Request::Open(config), None) => Server::open(config).map(|opened| {
                    filter = Some(opened);
                    Reply::Done
                }),
                (request, Some(filter)) => filter.handle(request).await,
                (_, None) => Err(io::Error::other("the filter is not open")),
            };
            writeln!(output, "{}", serde_json::to_string(&result.map_err(|error| error.to_string()))?)?;
            output.flush()?;
        }
        Ok(())
    })
}

struct Server {
    config: FilterConfig,
    nft: Nft,
    queue: Option<(QueueRule, PacketQueue)>,
    /// The result of the last search for the node's ports.
    ports: BTreeSet<(&'static str, u16)>,
}

impl Server {
    fn open(config: FilterConfig) -> io::Result<Self> {
        check_addresses(&config)?;
        let mut nft = Nft::start()?;
        let refused = |error| {
            io::Error::other(format!(
                "{error}; link faults require nft 1.0, Linux 5.12 and permission to configure the \
                 network"
            ))
        };
        nft.run(&filter_table(config.node, &config.addresses, config.host.is_some())).map_err(refused)?;
        Ok(Self { config, nft, queue: None, ports: BTreeSet::new() })
    }

    async fn handle(&mut self, request: Request) -> io::Result<Reply> {
        match request {
            Request::Open(_) => return Err(io::Error::other("the filter is already open")),
            Request::OpenQueue => self.open_queue()?,
            Request::Set(states) => self.set(&states)?,
            Request::FindPorts => return Ok(Reply::Ports(self.find_ports())),
            Request::SetPorts(ports) => drop(self.nft.run(&filter_ports(&ports))?),
            Request::Count => return self.count().map(Reply::Counts),
            Request::Reaches(address) => return Ok(Reply::Reaches(reaches(address).await)),
        }
        Ok(Reply::Done)
    }

    fn open_queue(&mut self) -> io::Result<()> {
        if self.queue.is_none() {
            let FilterConfig { addresses, seed, .. } = &self.config;
            self.queue = Some((QueueRule::add()?, PacketQueue::open(*seed, addresses)?));
        }
        Ok(())
    }

    fn find_ports(&mut self) -> BTreeSet<Port> {
        let Some(host) = &self.config.host else { return BTreeSet::new() };
        // Keep ports that have been closed, so that a fault still applies when a restarted node opens them again. An
        // ephemeral port is likely to go to another program instead.
        self.ports.retain(|(_, port)| *port < FIRST_EPHEMERAL_PORT);
        self.ports.extend(host.reserved.clone().flat_map(|port| [("tcp", port), ("udp", port)]));
        self.ports.extend(bound_ports(host.ancestor));
        let address = self.config.addresses[&self.config.node];
        self.ports.iter().map(|(protocol, port)| (address, (*protocol).to_owned(), *port)).collect()
    }

    fn link_from(&self, from: NodeId) -> Link {
        Link { from, to: self.config.node }
    }

    fn set(&mut self, states: &BTreeMap<NodeId, LinkState>) -> io::Result<()> {
        if states.values().any(|state| matches!(Rule::new(*state), Rule::Queue(_))) {
            self.open_queue()?;
        }
        let mut script = String::new();
        for (&from, &state) in states {
            let link = self.link_from(from);
            if let Some((_, queue)) = &self.queue {
                queue.set(link, state);
            }
            script += &Rule::new(state).script(path(&link));
        }
        self.nft.run(&script).map(drop)
    }

    fn count(&mut self) -> io::Result<BTreeMap<NodeId, Counts>> {
        let listing = self.nft.run(PacketCounters::LISTING)?;
        let counts_for = |&from: &NodeId| {
            let link = self.link_from(from);
            let shaped = self.queue.as_ref().map(|(_, queue)| queue.shaped(link)).transpose()?;
            Ok((
                from,
                Counts {
                    packets: PacketCounters::new(path(&link), &listing)?,
                    shaped: shaped.unwrap_or_default(),
                },
            ))
        };
        self.config.addresses.keys().filter(|from| **from != self.config.node).map(counts_for).collect()
    }
}

/// Checks that we are in the node's network namespace, and that outgoing packets carry the source address that the
/// other filters match on.
fn check_addresses(FilterConfig { node, addresses, .. }: &FilterConfig) -> io::Result<()> {
    let own = *addresses.get(node).ok_or(ErrorKind::InvalidInput)?;
    UdpSocket::bind((own, 0))
        .map_err(|error| io::Error::other(format!("{own} is not one of its addresses: {error}")))?;
    for (peer, address) in addresses.iter().filter(|(peer, _)| *peer != node) {
        // Connecting a UDP socket only looks up the route; it sends nothing.
        let socket = UdpSocket::bind("0.0.0.0:0")?;
        socket
            .connect((*address, 9))
            .map_err(|error| io::Error::other(format!("no route to {peer}: {error}")))?;
        let source = socket.local_addr()?.ip();
        if source != own {
            return Err(io::Error::other(format!(
                "its packets to {peer} come from {source} instead of {own}, so a cut would not block \
                 them; specify the correct address: HOST={source}"
            )));
        }
    }
    Ok(())
}

/// Returns whether `address` is reachable. A refused connection also proves that it is.
async fn reaches(address: SocketAddr) -> bool {
    let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
    connected
        .is_ok_and(|result| result.err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused))
}
