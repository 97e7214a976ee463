//! Tests for the `network::proxy` module.

mod cuts;
mod differential;
mod network;
mod shaping;
mod support;
