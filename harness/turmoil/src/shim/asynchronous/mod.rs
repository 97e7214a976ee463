//! The counterpart of `tokio::fs`. Each call takes effect at once, and some then wait for the disk's latency.

mod builders;
mod file;

use std::io::Result;
use std::path::{Path, PathBuf};

pub use builders::{DirBuilder, OpenOptions};
pub use file::File;

use super::blocking;
pub use super::blocking::{DirEntry, FileType, Metadata, Permissions, ReadDir};

/// Returns a result after the latency of one disk access.
async fn delayed<T>(result: Result<T>) -> Result<T> {
    // turmoil samples its configured latency only within its own file operations.
    turmoil::fs::shim::tokio::fs::metadata("/").await?;
    result
}

/// Makes the creations, renames and removals in a directory durable.
pub async fn sync_dir<P: AsRef<Path>>(path: P) -> Result<()> {
    delayed(blocking::sync_dir(path)).await
}

/// Like `tokio::fs::try_exists`.
pub async fn try_exists<P: AsRef<Path>>(path: P) -> Result<bool> {
    Ok(blocking::exists(path))
}

/// Like `tokio::fs::read`.
pub async fn read<P: AsRef<Path>>(path: P) -> Result<Vec<u8>> {
    delayed(blocking::read(path)).await
}

/// Like `tokio::fs::read_to_string`.
pub async fn read_to_string<P: AsRef<Path>>(path: P) -> Result<String> {
    delayed(blocking::read_to_string(path)).await
}

/// Like `tokio::fs::write`.
pub async fn write<P: AsRef<Path>, C: AsRef<[u8]>>(path: P, contents: C) -> Result<()> {
    delayed(blocking::write(path, contents)).await
}

/// Like `tokio::fs::copy`.
pub async fn copy<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> Result<u64> {
    delayed(blocking::copy(from, to)).await
}

/// Like `tokio::fs::metadata`.
pub async fn metadata<P: AsRef<Path>>(path: P) -> Result<Metadata> {
    delayed(blocking::metadata(path)).await
}

/// Like `tokio::fs::symlink_metadata`.
pub async fn symlink_metadata<P: AsRef<Path>>(path: P) -> Result<Metadata> {
    delayed(blocking::symlink_metadata(path)).await
}

/// Like `tokio::fs::read_dir`.
pub async fn read_dir<P: AsRef<Path>>(path: P) -> Result<ReadDir> {
    delayed(blocking::read_dir(path)).await
}

/// Like `tokio::fs::read_link`.
pub async fn read_link<P: AsRef<Path>>(path: P) -> Result<PathBuf> {
    delayed(blocking::read_link(path)).await
}

/// Like `tokio::fs::canonicalize`.
pub async fn canonicalize<P: AsRef<Path>>(path: P) -> Result<PathBuf> {
    blocking::canonicalize(path)
}

/// Like `tokio::fs::create_dir`.
pub async fn create_dir<P: AsRef<Path>>(path: P) -> Result<()> {
    blocking::create_dir(path)
}

/// Like `tokio::fs::create_dir_all`.
pub async fn create_dir_all<P: AsRef<Path>>(path: P) -> Result<()> {
    blocking::create_dir_all(path)
}

/// Like `tokio::fs::remove_dir`.
pub async fn remove_dir<P: AsRef<Path>>(path: P) -> Result<()> {
    blocking::remove_dir(path)
}

/// Like `tokio::fs::remove_dir_all`.
pub async fn remove_dir_all<P: AsRef<Path>>(path: P) -> Result<()> {
    blocking::remove_dir_all(path)
}

/// Like `tokio::fs::remove_file`.
pub async fn remove_file<P: AsRef<Path>>(path: P) -> Result<()> {
    blocking::remove_file(path)
}

/// Like `tokio::fs::rename`.
pub async fn rename<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> Result<()> {
    blocking::rename(from, to)
}

/// Like `tokio::fs::hard_link`.
pub async fn hard_link<P: AsRef<Path>, Q: AsRef<Path>>(original: P, link: Q) -> Result<()> {
    blocking::hard_link(original, link)
}

/// Like `tokio::fs::symlink`.
pub async fn symlink<P: AsRef<Path>, Q: AsRef<Path>>(original: P, link: Q) -> Result<()> {
    blocking::symlink(original, link)
}

/// Like `tokio::fs::set_permissions`.
pub async fn set_permissions<P: AsRef<Path>>(path: P, permissions: Permissions) -> Result<()> {
    blocking::set_permissions(path, permissions)
}
