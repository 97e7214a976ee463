//! Workloads that test the node tree of a ZooKeeper-like coordination service and the recipes built on it.

pub(crate) mod counter;
pub(crate) mod election;
pub(crate) mod events;
pub(crate) mod nodes;
pub(crate) mod presence;
pub(crate) mod queue;
pub(crate) mod sequence;
pub(crate) mod synced;
pub(crate) mod tree;
pub(crate) mod versions;
pub(crate) mod watch;
