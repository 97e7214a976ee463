//! Sockets and files: the real ones, or those of turmoil with the feature `sim`.

#[cfg(feature = "sim")]
pub use ordalia_turmoil::turmoil::{fs::shim::std::fs, fs::shim::std::fs::sync_dir, net};
#[cfg(not(feature = "sim"))]
pub use {std::fs, tokio::net};

/// Makes the creations and renames in a directory durable. turmoil cannot open a directory, and has a function for this instead.
#[cfg(not(feature = "sim"))]
pub fn sync_dir(directory: &std::path::Path) -> std::io::Result<()> {
    fs::File::open(directory)?.sync_all()
}
