//! Sockets and files: real by default, or simulated by turmoil with the `sim` feature.

#[cfg(feature = "sim")]
pub use ordalia_turmoil::turmoil::{fs::shim::std::fs, net};
#[cfg(not(feature = "sim"))]
pub use {std::fs, tokio::net};
