//! Tests of the module `network::proxy`.

mod cuts;
mod differential;
mod network;
mod shaping;
mod support;
