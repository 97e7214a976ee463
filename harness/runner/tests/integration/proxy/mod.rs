//! Tests of the module `network::proxy`.

mod cuts;
mod shaping;
mod support;
