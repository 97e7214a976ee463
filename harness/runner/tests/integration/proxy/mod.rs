//! Tests of the module `network::proxy`.

mod cuts;
mod network;
mod shaping;
mod support;
