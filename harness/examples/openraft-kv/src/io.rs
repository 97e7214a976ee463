//! Sockets and files: real by default, or simulated by turmoil with the `sim` feature.

#[cfg(feature = "sim")]
pub use ordalia_turmoil::turmoil::{fs::shim::std::fs, fs::shim::std::fs::sync_dir, net};
#[cfg(not(feature = "sim"))]
pub use {std::fs, tokio::net};

/// Makes file creations and renames in a directory durable. turmoil cannot open directories, and provides a
/// function for this instead.
#[cfg(not(feature = "sim"))]
pub fn sync_dir(directory: &std::path::Path) -> std::io::Result<()> {
    fs::File::open(directory)?.sync_all()
}
