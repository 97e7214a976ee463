//! The servers of Apache ZooKeeper as the ensemble of our own targets ([`WithZookeeper`]).
//!
//! The [`bridge`] has its own client, with watches and with sessions that move between servers. The target `zookeeper` itself is
//! a file in `targets/systems`, and its client is in `ordalia-external`.
//!
//! # An installed ensemble is used through endpoints
//! The sensors can use ZooKeeper without a change: in the process of the controller, each server has an endpoint that accepts
//! our messages. So proxies can inject faults into the links between sensors and servers, and only servers are killed. If the
//! sensors used the protocol of ZooKeeper themselves, they would differ from those in the simulator, and their connections
//! would show them the end of a server, which a lost message does not. `Companion` is the part that a target starts for this.

pub mod bridge;
mod containers;
mod ensemble;
mod target;

pub use ensemble::WithZookeeper;
