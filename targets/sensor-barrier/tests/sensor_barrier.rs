//! Simulator tests for the sensors: golden scenarios, regression tests and scale tests.

#![expect(clippy::unwrap_used, clippy::panic, reason = "a test may fail by panicking")]

mod regressions;
mod scale;
mod scenarios;
mod simulation;
