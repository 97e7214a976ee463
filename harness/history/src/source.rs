//! Reads files, and decompresses them if necessary.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

use crate::verdict::text::many;
use crate::{ParseError, ReadError};

/// The longest line or operation. A longer one is an error, and must not fill the memory.
pub(crate) const MAX_FORM_BYTES: usize = 32 << 20;

/// The error for a line or a record that exceeds [`MAX_FORM_BYTES`].
pub(crate) fn too_long(line: u64, what: &str) -> ParseError {
    ParseError::limit(line, format_args!("{what} of at most {} MiB", MAX_FORM_BYTES >> 20))
}

/// The number of bytes that are read at a time.
pub(crate) const CHUNK_BYTES: usize = 64 << 10;

/// The first bytes of gzip files (RFC 1952, section 2.3.1).
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// The first bytes of a zstd frame (RFC 8878, section 3.1.1).
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// A compressed file may hold this many times its size; histories hold about 20 times theirs. A file of a few kilobytes
/// with gigabytes of zeros must not fill the memory.
const MAX_EXPANSION: u64 = 1_000;

/// What a compressed file may hold in any case, in bytes.
const EXPANDED_BYTES: u64 = 256 << 20;

/// A stream whose already consumed bytes have been put back.
pub(crate) type RewoundStream<R> = io::Chain<Cursor<Vec<u8>>, R>;

/// Opens a file, decompressing it if it starts with a gzip or zstd header. Reading fails if the contents
/// exceed both 256 MiB and 1,000 times the file size.
///
/// # Errors
/// Fails if the file cannot be opened.
pub fn open(path: &Path) -> Result<Box<dyn BufRead>, ReadError> {
    File::open(path).and_then(decompress).map_err(|source| ReadError::Io { path: path.to_owned(), source })
}

/// Returns a reader for an open file, with the same decompression and size limits as [`open`].
///
/// # Errors
/// Fails if the start of the file cannot be read.
pub fn decompress(file: File) -> io::Result<Box<dyn BufRead>> {
    let meta = file.metadata()?;
    // The size of a pipe is unknown.
    let max_bytes = if meta.is_file() { meta.len().saturating_mul(MAX_EXPANSION) } else { u64::MAX };
    let left = max_bytes.max(EXPANDED_BYTES);
    let (magic, file) = with_head(BufReader::with_capacity(CHUNK_BYTES, file), ZSTD.len())?;
    let is_gzip = magic.starts_with(&GZIP);
    if !is_gzip && magic != ZSTD {
        return Ok(Box::new(file));
    }
    let content = decoder(file, is_gzip)?;
    let format = if is_gzip { "gzip" } else { "zstd" };
    Ok(Box::new(BufReader::with_capacity(
        CHUNK_BYTES,
        DecompressedStream { content, format, left, newlines: 0 },
    )))
}

#[cfg(feature = "compression")]
fn decoder(file: impl BufRead + 'static, is_gzip: bool) -> io::Result<Box<dyn Read>> {
    if is_gzip {
        return Ok(Box::new(flate2::bufread::MultiGzDecoder::new(file)));
    }
    Ok(Box::new(zstd::Decoder::with_buffer(file)?))
}

#[cfg(not(feature = "compression"))]
fn decoder(_: impl BufRead, _: bool) -> io::Result<Box<dyn Read>> {
    let why = "the file is compressed, which requires ordalia-history's `compression` feature";
    Err(io::Error::new(io::ErrorKind::Unsupported, why))
}

/// A compressed file's content. Reading fails if it is longer than expected, and errors report how much was read.
struct DecompressedStream<R> {
    content: R,
    /// The name of the compression.
    format: &'static str,
    left: u64,
    newlines: u64,
}

impl<R> DecompressedStream<R> {
    fn locate(&self, error: io::Error) -> io::Error {
        let found = match error.kind() {
            io::ErrorKind::UnexpectedEof => "the end of the file, which is truncated".to_owned(),
            // The errors of zstd have the kind `Other`.
            io::ErrorKind::InvalidData | io::ErrorKind::InvalidInput | io::ErrorKind::Other => {
                format!("corrupt data ({error})")
            }
            _ => return error,
        };
        let lines = many(self.newlines, "line");
        let format = self.format;
        io::Error::new(error.kind(), format!("after {lines}: expected more {format} data, found {found}"))
    }
}

impl<R: Read> Read for DecompressedStream<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.content.read(buffer).map_err(|error| self.locate(error))?;
        self.newlines += memchr::memchr_iter(b'\n', &buffer[..length]).count() as u64;
        let left = self.left.checked_sub(length as u64);
        self.left = left.ok_or_else(|| {
            let mib = EXPANDED_BYTES >> 20;
            let expected =
                format!("expected at most {mib} MiB from a compressed file this small, found more");
            io::Error::new(io::ErrorKind::FileTooLarge, format!("{expected}; decompress it first"))
        })?;
        Ok(length)
    }
}

/// The first bytes of a stream (fewer only if it ends), and the stream with these bytes.
pub(crate) fn with_head<R: BufRead>(mut reader: R, length: usize) -> io::Result<(Vec<u8>, RewoundStream<R>)> {
    let mut head = Vec::new();
    reader.by_ref().take(length as u64).read_to_end(&mut head)?;
    Ok((head.clone(), Cursor::new(head).chain(reader)))
}

/// Reads one line with its newline into `text`. Returns false at the end of the input. `line` is its number,
/// for messages.
pub(crate) fn read_line(
    reader: &mut (impl BufRead + ?Sized),
    text: &mut Vec<u8>,
    line: u64,
) -> Result<bool, ParseError> {
    text.clear();
    let read = reader.take(MAX_FORM_BYTES as u64 + 1).read_until(b'\n', text)?;
    if read > MAX_FORM_BYTES {
        return Err(too_long(line, "a line"));
    }
    Ok(read > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_is_read_up_to_its_limit() {
        let read = |left| {
            io::read_to_string(DecompressedStream { content: &b"abc"[..], format: "gzip", left, newlines: 0 })
        };
        assert_eq!(read(3).unwrap(), "abc");
        assert!(read(2).unwrap_err().to_string().contains("decompress it first"));
    }
}
