//! Copies a target's files to a host.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use super::connection::Connection;
use super::protocol::{Bytes, CHUNK, Request};
use crate::placement::PlacementError;
use crate::target::TargetError;

/// A file or directory tree that is copied to each host. Symbolic links are followed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Upload {
    /// The destination path, relative to [`HostDirectory::uploads`](super::HostDirectory::uploads).
    pub name: PathBuf,
    /// The source path on the controller's machine.
    pub source: PathBuf,
}

pub(super) async fn send(connection: &Connection, uploads: &[Upload]) -> Result<(), PlacementError> {
    let mut pending = uploads.to_vec();
    while let Some(upload) = pending.pop() {
        let unreadable = |error: io::Error| {
            connection.unusable(TargetError::caused(
                format!("cannot upload {}: {error}", upload.source.display()),
                error,
            ))
        };
        let metadata = fs::metadata(&upload.source).map_err(unreadable)?;
        if metadata.is_dir() {
            pending.extend(upload.entries().map_err(unreadable)?);
        } else if metadata.is_file() {
            let file = File::open(&upload.source).map_err(unreadable)?;
            let mode = metadata.permissions().mode();
            // The range is inclusive, so that even an empty file gets one chunk and is created.
            for _ in 0..=metadata.len() / CHUNK {
                let mut bytes = Vec::new();
                (&file).take(CHUNK).read_to_end(&mut bytes).map_err(unreadable)?;
                connection
                    .call::<()>(Request::Upload { name: upload.name.clone(), mode, bytes: Bytes(bytes) })
                    .await?;
            }
        }
    }
    Ok(())
}

impl Upload {
    fn entries(&self) -> io::Result<Vec<Self>> {
        let to_upload =
            |entry: fs::DirEntry| Self { name: self.name.join(entry.file_name()), source: entry.path() };
        fs::read_dir(&self.source)?.map(|entry| entry.map(to_upload)).collect()
    }
}
