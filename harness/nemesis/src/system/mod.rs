//! What is known about the system under test: its nodes, its timing, and the faults that it supports and tolerates.

pub(crate) mod limits;
pub(crate) mod pace;
pub(crate) mod scope;
pub(crate) mod subject;
pub(crate) mod support;
pub(crate) mod variants;
