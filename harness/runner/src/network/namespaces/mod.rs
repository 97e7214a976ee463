//! A network for programs that cannot be configured to use proxies. Each node has its own Linux network
//! namespace, and root is not required.
//!
//! ```text
//! n1: 10.77.1.2 ── veth ──┐
//!                         ├── router: nft rules, the clients, and the thread that created it
//! n2: 10.77.2.2 ── veth ──┘
//! ```
//!
//! Using a router rather than a bridge lets a single nft transaction update all links, and allows packets to be
//! rejected as well as dropped. The drawback is that multicast does not reach other nodes. Delayed, held and duplicated
//! packets pass through a queue in this process.
//!
//! The namespaces are anonymous and are not mounted. Each is destroyed along with its last process or open
//! file, so none is left behind.
//!
//! # The test runs inside the network
//! Without root, no interface can connect a namespace to the host. The process therefore enters a user
//! namespace before starting any threads, and each test's thread enters the network namespace that routes
//! between the nodes. Clients can then use ordinary sockets.

pub(super) mod faults;
mod hold;
mod nfqueue;
mod privileges;
mod queue;
mod queue_rule;
mod router;
mod rules;
mod segment;
mod sniffer;
mod tools;

pub(crate) use ordalia_nemesis::ShaperStats;
pub use privileges::acquire;
pub(super) use queue::PacketQueue;
pub(super) use queue_rule::QueueRule;
pub(super) use router::router_address;
pub use router::{Router, address};
pub use rules::{PacketCounters, Path, PathEndpoint, Rule};
pub(super) use rules::{filter_ports, filter_table};
pub(super) use tools::find;
