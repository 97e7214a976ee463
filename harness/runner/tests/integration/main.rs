//! Integration tests, built as a single binary so that the crate is linked only once.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod client_programs;
mod placement;
mod proxy;
mod restarts;
