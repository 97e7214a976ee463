//! Compression of the large files of a run.

use std::io::{self, BufRead, Write};

use ordalia_history::{HistoryFileWriter, decompress};

use crate::record::{ConfinedPath, RecordError, RunDirectory};

/// The sizes before and after compression.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompressionStats {
    /// The size of the files before compression, in bytes.
    pub before: u64,
    /// The size of the files after compression, in bytes.
    pub after: u64,
}

/// The path with `.zst` appended.
fn compressed(path: &ConfinedPath) -> ConfinedPath {
    let mut name = path.path().file_name().unwrap_or_default().to_owned();
    name.push(".zst");
    path.with_file_name(name)
}

/// Returns the file's path, or the path of its compressed form if only that exists.
pub fn plain_or_compressed(plain: ConfinedPath) -> ConfinedPath {
    let packed = compressed(&plain);
    if !plain.exists() && packed.exists() { packed } else { plain }
}

impl RunDirectory {
    /// Compresses the history and the trace to `history.jsonl.zst` and `trace.jsonl.zst`. The plain file is
    /// removed only after the compressed file was synced and compared with it.
    ///
    /// # Errors
    /// Fails if the run is still in progress, if a file cannot be read or written, or if the compressed file
    /// differs from the original. The uncompressed file is kept on failure.
    pub fn compress(&self) -> Result<CompressionStats, RecordError> {
        let directory = self.locked()?;
        let mut saved = CompressionStats::default();
        for name in ["history.jsonl", "trace.jsonl"] {
            let path = directory.file(name);
            if path.exists() {
                let (before, after) = compress(&path).map_err(RecordError::at(&path))?;
                saved.before += before;
                saved.after += after;
            }
        }
        Ok(saved)
    }
}

/// Compresses one file; returns the bytes before and after.
pub(super) fn compress(path: &ConfinedPath) -> io::Result<(u64, u64)> {
    let packed = compressed(path);
    // Readers prefer the plain file as long as it exists.
    let sizes = packed.replace(|file| {
        let mut sink = HistoryFileWriter::zstd(file.try_clone()?)?;
        let before = io::copy(&mut path.open()?, &mut sink)?;
        sink.finish()?;
        file.sync_all()?;
        Ok((before, file.metadata()?.len()))
    })?;
    if !same(path, &packed)? {
        packed.remove()?;
        return Err(io::Error::other("the compressed file differs from the original"));
    }
    path.remove()?;
    Ok(sizes)
}

/// Whether a plain and a compressed file have the same content.
fn same(plain: &ConfinedPath, packed: &ConfinedPath) -> io::Result<bool> {
    let mut original = io::BufReader::new(plain.open()?);
    let mut unpacked = decompress(packed.open()?)?;
    loop {
        let left = original.fill_buf()?;
        let right = unpacked.fill_buf()?;
        let length = left.len().min(right.len());
        if length == 0 {
            return Ok(left.is_empty() && right.is_empty());
        }
        if left[..length] != right[..length] {
            return Ok(false);
        }
        original.consume(length);
        unpacked.consume(length);
    }
}

/// Appends a JSON value as a line to a file, which is created if needed. The line is durable when this returns.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn append_line(path: &ConfinedPath, line: &impl serde::Serialize) -> Result<(), RecordError> {
    let io_error = RecordError::at(path);
    let mut text = serde_json::to_vec(line).map_err(io::Error::from).map_err(io_error)?;
    text.push(b'\n');
    let mut file = path.open_to_append().map_err(io_error)?;
    file.write_all(&text).and_then(|()| file.sync_all()).map_err(io_error)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::record::read_json_lines;

    #[test]
    fn a_compressed_run_can_be_read() {
        let results = tempfile::tempdir().unwrap();
        let directory = RunDirectory::create(results.path(), "t.w", "20260102T030405Z", 7).unwrap();
        fs::write(directory.run_json(), "{}").unwrap();
        let lines: String = (0..200_000).map(|number| format!("{number}\n")).collect();
        fs::write(directory.history(), &lines).unwrap();
        fs::write(directory.trace(), "1\n2\n").unwrap();
        let saved = directory.compress().unwrap();
        assert!(saved.after * 2 < saved.before, "{saved:?}");
        assert_eq!(directory.history().path().file_name().unwrap(), "history.jsonl.zst");
        assert!(RunDirectory::open(directory.root()).is_ok());
        assert_eq!(read_json_lines::<u64>(&directory.history(), "a number").unwrap().len(), 200_000);
        assert_eq!(read_json_lines::<u64>(&directory.trace(), "a number").unwrap(), [1, 2]);
        assert_eq!(directory.compress().unwrap(), CompressionStats::default());
        assert_eq!(fs::read_dir(directory.root()).unwrap().count(), 4, "three files and a lock");
    }
}
