//! Integration tests: golden scenarios, invalid peer messages, and detection of planted bugs in the simulator.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod hostile;
mod planted;
mod scenarios;
