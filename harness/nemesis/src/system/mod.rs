//! What is known about the system under test: its nodes, its timing, and the faults that it supports and tolerates.

pub(crate) mod allowed;
pub(crate) mod capabilities;
pub(crate) mod cluster;
pub(crate) mod limits;
pub(crate) mod timing;
pub(crate) mod variants;
