//! The integration tests of this crate. They are one program, so that the crate is linked once.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests use temporary files")]

mod metrics;
