//! Makes `cargo run`, `cargo test` and the second tier of tests share one build. This crate has no code.
//!
//! Cargo builds a dependency with all features that the selected packages ask for. If only tests ask for a feature of
//! `serde`, Cargo compiles `serde` twice, and with it nearly every crate of this workspace. This crate is a default member
//! that always asks for those features. No crate depends on it, so it affects neither `cargo install` nor users of the
//! library. `harness/tools/checks/shared-build` names the features that are missing here.
