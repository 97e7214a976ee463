//! An open file with async methods.

use std::io::{Read, Result, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

use super::{Metadata, delayed};
use crate::shim::blocking;

/// Like `tokio::fs::File`. It refers to the same file after that file is renamed, replaced or removed.
#[derive(Debug)]
pub struct File(blocking::File);

impl File {
    /// Opens a file for reading, or a directory for syncing it.
    pub async fn open<P: AsRef<Path>>(path: P) -> Result<Self> {
        blocking::File::open(path).map(Self)
    }

    /// Creates or empties a file, and opens it for writing.
    pub async fn create<P: AsRef<Path>>(path: P) -> Result<Self> {
        blocking::File::create(path).map(Self)
    }

    /// Wraps a blocking handle.
    pub fn from_std(file: blocking::File) -> Self {
        Self(file)
    }

    /// Returns the blocking handle.
    pub fn into_std(self) -> blocking::File {
        self.0
    }

    /// Creates another handle, which shares its offset with this one.
    pub async fn try_clone(&self) -> Result<Self> {
        self.0.try_clone().map(Self)
    }

    /// The file's current metadata.
    pub async fn metadata(&self) -> Result<Metadata> {
        delayed(self.0.metadata()).await
    }

    /// Truncates the file, or extends it with zeros.
    pub async fn set_len(&self, length: u64) -> Result<()> {
        delayed(self.0.set_len(length)).await
    }

    /// Makes the contents durable, along with the name that the file was created with.
    pub async fn sync_all(&self) -> Result<()> {
        delayed(self.0.sync_all()).await
    }

    /// The same as [`sync_all`](Self::sync_all).
    pub async fn sync_data(&self) -> Result<()> {
        delayed(self.0.sync_data()).await
    }

    /// Like [`FileExt::read_at`].
    pub async fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize> {
        delayed(self.0.read_at(buffer, offset)).await
    }

    /// Like [`FileExt::write_at`].
    pub async fn write_at(&self, bytes: &[u8], offset: u64) -> Result<usize> {
        delayed(self.0.write_at(bytes, offset)).await
    }
}

impl AsyncRead for File {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<Result<()>> {
        Poll::Ready(self.0.read(buffer.initialize_unfilled()).map(|count| buffer.advance(count)))
    }
}

impl AsyncWrite for File {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<Result<usize>> {
        Poll::Ready(self.0.write(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        self.poll_flush(context)
    }
}

impl AsyncSeek for File {
    fn start_seek(mut self: Pin<&mut Self>, position: SeekFrom) -> Result<()> {
        self.0.seek(position).map(drop)
    }

    fn poll_complete(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Result<u64>> {
        Poll::Ready(self.0.stream_position())
    }
}
