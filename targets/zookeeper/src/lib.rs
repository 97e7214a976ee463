//! Uses Apache ZooKeeper servers as the ensemble for built-in targets ([`ZookeeperBackedTarget`]).
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! The [`bridge`] has its own client, which supports watches and sessions that move between servers. The
//! `zookeeper` target itself is a target file in `targets/systems`, and its client is in `ordalia-external`.
//!
//! # Why the ensemble is accessed through endpoints
//! The sensors can use ZooKeeper unmodified, because the controller process runs an endpoint for each server
//! that accepts Ordalia's messages. Proxies can therefore inject faults into the links between sensors and
//! servers, and only the servers are killed. If the sensors spoke ZooKeeper's protocol directly, they would
//! differ from the simulated sensors, and a closed connection would reveal a server crash, which a lost
//! message does not. `CompanionHandle` is the component that a target starts for this purpose.

pub mod bridge;
mod containers;
mod ensemble;
mod target;

pub use ensemble::ZookeeperBackedTarget;
