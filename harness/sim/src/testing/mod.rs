//! Tools for tests of nodes: a cluster that a test controls step by step, and golden scenarios.
//!
//! | part | content |
//! |---|---|
//! | [`TestCluster`] | nodes of any kind, whose disks, links and clocks are controlled by the test |
//! | [`ScriptDialect`], [`play`] | the same cluster, controlled by a readable script |
//! | [`golden`] | scripts as files, each with its expected output |
//! | [`regression`] | planted bugs, each with a minimal test that finds it |
//! | [`points_in`] | the points in the code of a node, to compare them with those that it declares |
//! | [`SimulatedCluster`] | the nodes of the simulator, for the conformance suite |
//!
//! For tests with random faults, invariants and histories, see [`simulate`](crate::simulate).

// This module is used only by tests, which may fail by panicking.
#![allow(clippy::unwrap_used)]

mod cluster;
pub mod golden;
mod points;
pub mod regression;
mod script;

pub use cluster::{ObservedEvent, TestCluster};
pub use points::points_in;
pub use script::{DefaultDialect, ScriptDialect, ScriptedCluster, play};

#[doc(hidden)]
pub use crate::world::testing::{Event, SimulatedCluster};
