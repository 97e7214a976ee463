//! Tests for the `placement` module.

mod custom;
mod lifecycle;
mod orphans;
mod ports;
mod support;
