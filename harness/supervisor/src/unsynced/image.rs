//! The durable contents of a file that is mapped for writing.
//!
//! Stores through a mapping make no system call, so the file is copied at each sync. Programs often map far more than they
//! use, and the rest of such a file is a hole. Holes are neither read nor kept.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;

/// The maximum number of bytes copied per mapped file or write. Each sync waits for such a copy.
pub(super) const MAX_COPIED_BYTES: u64 = 64 << 20;

/// The image is kept in pieces of this size.
const CHUNK_BYTES: u64 = 64 << 10;

static ZEROS: [u8; CHUNK_BYTES as usize] = [0; CHUNK_BYTES as usize];

/// A sparse copy of a file.
#[derive(Debug, Default)]
pub(super) struct Image {
    /// The chunks by their number. An absent one has only zeros.
    chunks: BTreeMap<u64, Vec<u8>>,
}

impl Image {
    /// The memory of the image.
    pub(super) fn bytes(&self) -> usize {
        self.chunks.len() * CHUNK_BYTES as usize
    }

    /// Copies a part of the file. Fails if the image would become larger than [`MAX_COPIED_BYTES`].
    pub(super) fn update(&mut self, file: &File, offsets: &Range<u64>) -> io::Result<()> {
        let mut hole_start = offsets.start;
        for piece in pieces_with_data(file, offsets)? {
            self.clear(&(hole_start..piece.start));
            hole_start = piece.end;
            let chunk = self.chunks.entry(piece.start / CHUNK_BYTES).or_insert_with(|| ZEROS.to_vec());
            let part = &mut chunk[within_chunk(&piece)];
            // Another thread may have truncated the file in the meantime.
            let length = file.read_at(part, piece.start)?;
            part[length..].fill(0);
            if self.bytes() as u64 > MAX_COPIED_BYTES {
                let why =
                    format!("it is mapped for writing and is larger than {} MiB", MAX_COPIED_BYTES >> 20);
                return Err(io::Error::other(why));
            }
        }
        self.clear(&(hole_start..offsets.end));
        Ok(())
    }

    /// Drops what the file has lost by a truncation to this length.
    pub(super) fn truncate(&mut self, length: u64) {
        self.clear(&(length..u64::MAX));
    }

    /// The durable contents of one of the [`pieces_with_data`].
    pub(super) fn piece(&self, piece: &Range<u64>) -> &[u8] {
        let chunk = self.chunks.get(&(piece.start / CHUNK_BYTES));
        &chunk.map_or(&ZEROS[..], Vec::as_slice)[within_chunk(piece)]
    }

    fn clear(&mut self, offsets: &Range<u64>) {
        if offsets.is_empty() {
            return;
        }
        let numbers = offsets.start / CHUNK_BYTES..offsets.end.div_ceil(CHUNK_BYTES);
        for (number, chunk) in self.chunks.range_mut(numbers) {
            let start = offsets.start.max(number * CHUNK_BYTES);
            let end = offsets.end.min((number + 1) * CHUNK_BYTES);
            let part = within_chunk(&(start..end));
            // Unlike `fill`, this is fast without optimisation too.
            chunk[part.clone()].copy_from_slice(&ZEROS[part]);
        }
    }
}

/// The parts of a file at these offsets that are not holes, in order. None of them crosses the boundary of a chunk.
pub(super) fn pieces_with_data(file: &File, offsets: &Range<u64>) -> io::Result<Vec<Range<u64>>> {
    let mut pieces = Vec::new();
    let mut position = offsets.start;
    while position < offsets.end {
        let Some(data) = next_data(file, position)? else { break };
        let data_end = data.end.min(offsets.end);
        position = data.start;
        while position < data_end {
            let piece_end = data_end.min((position / CHUNK_BYTES + 1) * CHUNK_BYTES);
            pieces.push(position..piece_end);
            position = piece_end;
        }
    }
    Ok(pieces)
}

/// The first stretch of data from an offset on. A file system that knows no holes reports the whole rest of the file.
fn next_data(file: &File, offset: u64) -> io::Result<Option<Range<u64>>> {
    let found = seek(file, SeekFrom::Data(offset)).and_then(|start| {
        let end = seek(file, SeekFrom::Hole(start))?;
        Ok(start..end)
    });
    match found {
        Ok(data) => Ok(Some(data)),
        Err(Errno::NXIO) => Ok(None),
        Err(errno) => Err(errno.into()),
    }
}

/// The positions in its chunk of a piece that does not cross a boundary.
fn within_chunk(piece: &Range<u64>) -> Range<usize> {
    let start = (piece.start % CHUNK_BYTES) as usize;
    start..start + (piece.end - piece.start) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_truncation_clears_only_the_end() {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(b"abcd", CHUNK_BYTES - 2).unwrap();
        let mut image = Image::default();
        image.update(&file, &(0..u64::MAX)).unwrap();
        image.truncate(CHUNK_BYTES - 1);
        assert_eq!(image.piece(&(CHUNK_BYTES - 2..CHUNK_BYTES)), b"a\0");
        assert_eq!(image.piece(&(CHUNK_BYTES..CHUNK_BYTES + 2)), b"\0\0");
    }
}
