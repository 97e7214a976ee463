//! Injects faults into client connections, using a proxy in front of each node.
//!
//! The proxies exist only if the test has client faults or captures traffic. The harness's own requests (status probes
//! and preloading data) always go directly to the nodes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_nemesis::{ConnectionResets, EvidenceItem, Outcome};
use ordalia_node::NodeId;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::lock;
use crate::network::TrafficCapture;
use crate::network::proxy::{LinkCounters, Proxies, ProxyError, Rule};

/// A placeholder node ID that represents all clients.
const CLIENTS: NodeId = NodeId::new(u16::MAX);

/// The interval between resets, which gives clients time to reconnect and retry.
const RESET_PERIOD: Duration = Duration::from_millis(150);

/// How long responses are held or cut off in each period. This is well below any client timeout.
const HOLD_TIME: Duration = Duration::from_millis(50);

/// What a fault does to the connections of the clients.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ClientFault {
    /// Blocks all traffic.
    Cut,
    /// Delays the traffic in each direction by between half of this time and all of it.
    Delay(Duration),
    /// Resets the connections periodically.
    Reset(ConnectionResets),
}

/// The proxies between the clients and the nodes.
#[derive(Debug)]
pub(crate) struct ClientProxies {
    links: Arc<Links>,
    active: Mutex<BTreeMap<u64, ActiveFault>>,
    /// Total bytes that clients had sent to each node when its previous fault ended.
    sent_before: Mutex<BTreeMap<NodeId, u64>>,
}

#[derive(Debug)]
struct ActiveFault {
    /// Each link's counters when the fault started.
    before: BTreeMap<NodeId, LinkCounters>,
    /// The task that resets connections, which is aborted on drop. `None` for other faults.
    resetter: Option<JoinSet<Result<(), ProxyError>>>,
}

#[derive(Debug)]
struct Links {
    proxies: Proxies,
    /// What each active fault currently blocks.
    blocks: Mutex<BTreeMap<(NodeId, u64), Block>>,
}

/// What a link obstructs, from the mildest to the strictest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Block {
    Briefly(Duration),
    EndsOfResponses,
    Responses,
    Everything,
}

impl ClientProxies {
    /// Opens a proxy for each of these client addresses.
    pub(crate) fn open(addresses: &BTreeMap<NodeId, SocketAddr>, seed: u64) -> Result<Self, ProxyError> {
        let endpoints = Vec::from_iter(addresses.keys().copied().chain([CLIENTS]));
        let proxies = Proxies::start_where(&endpoints, seed, |from, _| from == CLIENTS)?;
        for (&node, &address) in addresses {
            proxies.set_upstream(node, address)?;
        }
        proxies.carry_streams();
        let links = Arc::new(Links { proxies, blocks: Mutex::default() });
        Ok(Self { links, active: Mutex::default(), sent_before: Mutex::default() })
    }

    /// Starts capturing client traffic.
    pub(crate) fn capture(&self, capture: &TrafficCapture) {
        self.links.proxies.capture(capture, |end| (end != CLIENTS).then_some(end));
    }

    /// Returns the proxy address that clients use to reach a node.
    pub(crate) fn address(&self, node: NodeId) -> SocketAddr {
        self.links.proxies.address(CLIENTS, node).expect("every node has a client proxy")
    }

    /// Updates a node's proxy to accept or refuse connections, matching the node's own port.
    pub(crate) fn refresh_port(&self, node: NodeId) {
        self.links.proxies.refresh_upstream(node);
    }

    /// Starts a fault on the clients of `nodes`.
    pub(crate) fn begin(&self, fault: u64, nodes: &[NodeId], what: ClientFault) -> Outcome {
        let before = nodes.iter().map(|&node| (node, self.links.counters(node))).collect();
        let (block, resetter) = match what {
            ClientFault::Cut => (Some(Block::Everything), None),
            ClientFault::Delay(delay) => (Some(Block::Briefly(delay)), None),
            ClientFault::Reset(resets) => {
                let mut task = JoinSet::new();
                task.spawn(Arc::clone(&self.links).reset_repeatedly(fault, nodes.to_vec(), resets));
                (None, Some(task))
            }
        };
        lock(&self.active).insert(fault, ActiveFault { before, resetter });
        self.links
            .set_block(fault, nodes, block)
            .map_or_else(|why| Outcome::failed(&why), |()| Outcome::default())
    }

    /// Ends a fault, and returns the evidence of its effect.
    pub(crate) fn end(&self, fault: u64) -> Outcome {
        let Some(ActiveFault { before, mut resetter }) = lock(&self.active).remove(&fault) else {
            return Outcome::default();
        };
        let failure = resetter.as_mut().and_then(JoinSet::try_join_next);
        let needs_resets = resetter.take().is_some();

        let mut resets = 0;
        let mut sent_bytes = 0;
        for (&node, before) in &before {
            let after = self.links.counters(node);
            resets += after.connections_rejected - before.connections_rejected;
            sent_bytes += after.delivered_bytes
                - lock(&self.sent_before).insert(node, after.delivered_bytes).unwrap_or(0);
        }
        let unblocked = self.links.set_block(fault, &Vec::from_iter(before.into_keys()), None);
        if let Some(why) = failure.and_then(|joined| joined.ok()?.err()).or(unblocked.err()) {
            return Outcome::failed(&why);
        }

        // A client library that discovers the nodes' real addresses bypasses the proxies, so the fault counts as
        // effective only if clients have sent data through them since the previous fault.
        let is_effective = sent_bytes > 0 && (!needs_resets || resets > 0);
        Outcome::observed(is_effective, EvidenceItem::ClientTraffic { sent_bytes, resets })
    }
}

impl Links {
    fn counters(&self, node: NodeId) -> LinkCounters {
        self.proxies.counters(CLIENTS, node).expect("every node has a client proxy")
    }

    /// Sets what a fault blocks on the links to `nodes`. If faults overlap, the strictest block applies.
    fn set_block(&self, fault: u64, nodes: &[NodeId], block: Option<Block>) -> Result<(), ProxyError> {
        let mut blocks = lock(&self.blocks);
        for &node in nodes {
            match block {
                Some(block) => blocks.insert((node, fault), block),
                None => blocks.remove(&(node, fault)),
            };
            let strictest = blocks.range((node, 0)..=(node, u64::MAX)).map(|(_, block)| *block).max();
            let (requests, responses) = match strictest {
                None => (Rule::pass(), Rule::pass()),
                Some(Block::Briefly(longest)) => {
                    let slow = Rule { delay: longest / 2, jitter: longest / 2, ..Rule::pass() };
                    (slow, slow)
                }
                Some(Block::EndsOfResponses) => (Rule::pass(), Rule { truncates: true, ..Rule::pass() }),
                Some(Block::Responses) => (Rule::pass(), Rule::drop()),
                Some(Block::Everything) => (Rule::drop(), Rule::drop()),
            };
            self.proxies.set_rules(CLIENTS, node, requests, responses)?;
        }
        Ok(())
    }

    /// Periodically resets the connections to `nodes`. Returns only if a proxy fails.
    async fn reset_repeatedly(
        self: Arc<Self>,
        fault: u64,
        nodes: Vec<NodeId>,
        resets: ConnectionResets,
    ) -> Result<(), ProxyError> {
        loop {
            let block = match resets {
                ConnectionResets::Anytime => None,
                ConnectionResets::BeforeResponse => Some(Block::Responses),
                ConnectionResets::DuringResponse => Some(Block::EndsOfResponses),
            };
            if block.is_some() {
                self.set_block(fault, &nodes, block)?;
                sleep(HOLD_TIME).await;
            }
            // A connection whose response was cut off has been reset already.
            for &node in nodes.iter().filter(|_| resets != ConnectionResets::DuringResponse) {
                self.proxies.reset_connections(CLIENTS, node)?;
            }
            self.set_block(fault, &nodes, None)?;
            sleep(RESET_PERIOD).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    const NODE: NodeId = NodeId::new(1);

    /// Returns a proxy for a single node, and the client and server ends of a connection through it.
    async fn connected() -> (ClientProxies, TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let proxies = ClientProxies::open(&[(NODE, listener.local_addr().unwrap())].into(), 1).unwrap();
        let client = TcpStream::connect(proxies.address(NODE)).await.unwrap();
        let (server, _) = listener.accept().await.unwrap();
        (proxies, client, server)
    }

    async fn send(client: &mut TcpStream, server: &mut TcpStream) {
        client.write_u8(1).await.unwrap();
        assert_eq!(server.read_u8().await.unwrap(), 1);
    }

    #[tokio::test]
    async fn reset_before_response_discards_the_response() {
        let (proxies, mut client, mut server) = connected().await;
        send(&mut client, &mut server).await;
        proxies.begin(1, &[NODE], ClientFault::Reset(ConnectionResets::BeforeResponse));
        // Let the reset task run, so that it starts holding responses.
        tokio::task::yield_now().await;
        server.write_u8(2).await.unwrap();

        assert_eq!(client.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
        assert_eq!(proxies.end(1).effective, Some(true));
    }

    #[tokio::test]
    async fn reset_during_response_delivers_its_beginning() {
        let (proxies, mut client, mut server) = connected().await;
        send(&mut client, &mut server).await;
        proxies.links.set_block(1, &[NODE], Some(Block::EndsOfResponses)).unwrap();
        let response = [b'x'; 10_000];
        server.write_all(&response).await.unwrap();

        let mut received = Vec::new();
        assert_eq!(client.read_to_end(&mut received).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
        assert!((1..response.len()).contains(&received.len()), "{}", received.len());
    }

    #[tokio::test]
    async fn slow_link_delays_a_request() {
        let (proxies, mut client, mut server) = connected().await;
        proxies.begin(1, &[NODE], ClientFault::Delay(Duration::from_millis(100)));
        let begun = std::time::Instant::now();
        send(&mut client, &mut server).await;
        assert!(begun.elapsed() >= Duration::from_millis(50));
        assert_eq!(proxies.end(1).effective, Some(true));
    }

    #[tokio::test]
    async fn cut_is_effective_only_with_new_client_traffic() {
        let (proxies, mut client, mut server) = connected().await;
        send(&mut client, &mut server).await;
        let effects = [1, 2].map(|fault| {
            proxies.begin(fault, &[NODE], ClientFault::Cut);
            proxies.end(fault).effective
        });
        assert_eq!(effects, [Some(true), None]);
    }
}
