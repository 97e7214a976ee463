//! The integration tests of this crate. They are one program, so that the crate is linked once.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod barrier;
mod budget;
mod collections;
mod differential;
mod golden;
mod guides;
mod histories;
mod locks;
mod logs;
mod online;
mod oracle;
mod ordered_map;
mod proof;
mod properties;
mod reachable;
mod settings;
mod support;
mod transactions;
mod versions;
mod zones;
