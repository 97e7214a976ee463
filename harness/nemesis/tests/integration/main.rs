//! The crate's integration tests. They share one binary, so that the crate is linked only once.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod generated;
