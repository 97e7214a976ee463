//! What is known about the system under test: its nodes, its timing, and the faults that it supports and tolerates.

pub(crate) mod cluster;
pub(crate) mod limits;
pub(crate) mod scope;
pub(crate) mod support;
pub(crate) mod timing;
pub(crate) mod variants;
