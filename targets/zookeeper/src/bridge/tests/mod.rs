//! Tests of the protocol, and of the bridge with a fake ensemble that loses replies.

mod fake;
mod once;
mod wire;
