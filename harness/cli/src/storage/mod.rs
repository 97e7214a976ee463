//! Opens the place where the results of shards are kept: a directory, or a bucket.

#[cfg(feature = "s3")]
mod s3;

use std::path::Path;
use std::sync::Arc;

use ordalia::Error;
use ordalia::shard::Destination;
use ordalia_campaign::shard::{DirectoryStorage, Storage};

/// Whether the value of `--results` is a URL and not a path.
pub fn is_url(results: &Path) -> bool {
    results.to_string_lossy().contains("://")
}

/// Returns the directory for work in progress and merged results: `--results`, or the default if that is a
/// bucket.
pub fn local(results: &Path) -> &Path {
    if is_url(results) { Path::new("results") } else { results }
}

/// Checks that the value of `--results` is a directory, for a command that writes no shards.
pub fn expect_directory(results: &Path) -> Result<(), Error> {
    if !is_url(results) {
        return Ok(());
    }
    Err(Error::usage(format!(
        "--results {}: expected a directory; only --shard and --on can write to a bucket (use --shard \
         1/1 to run all tests)",
        results.display()
    )))
}

/// Opens a directory, or `s3://BUCKET/PREFIX`. Nothing is read or written yet.
pub fn open(results: &Path) -> Result<Destination, Error> {
    let storage: Arc<dyn Storage> = match results.to_str().and_then(|url| url.strip_prefix("s3://")) {
        Some(location) => bucket(location)?,
        None if is_url(results) => {
            return Err(Error::usage(format!(
                "expected a directory or s3://BUCKET/PREFIX, found {}",
                results.display()
            )));
        }
        None => Arc::new(DirectoryStorage::new(results)),
    };
    Ok(Destination { storage, local: local(results).to_owned() })
}

#[cfg(feature = "s3")]
fn bucket(location: &str) -> Result<Arc<dyn Storage>, Error> {
    Ok(Arc::new(s3::S3::new(location, &|name| std::env::var(name).ok()).map_err(Error::usage)?))
}

#[cfg(not(feature = "s3"))]
fn bucket(_: &str) -> Result<Arc<dyn Storage>, Error> {
    Err(Error::not_built("S3", "s3"))
}
