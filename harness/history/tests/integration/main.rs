//! The integration tests of this crate. They are one program, so that the crate is linked once.

#![allow(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod formats;
mod fuzz;
mod roundtrip;
mod spellings;
mod tables;
