//! Writes files, compressed if their name says so.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::zstd;

/// A history file for writing. It is complete only after [`Sink::finish`].
pub struct Sink(Inner);

type Output = BufWriter<Box<dyn Write>>;

enum Inner {
    Plain(Output),
    Gzip(GzEncoder<Output>),
    Zstd(zstd::Encoder<Output>),
}

impl Sink {
    /// Creates a file. It is compressed with gzip if its name ends in `.gz`, and with zstd if it ends in
    /// `.zst`.
    ///
    /// # Errors
    /// Fails if the file cannot be created.
    pub fn create(path: &Path) -> io::Result<Self> {
        let output = BufWriter::new(Box::new(File::create(path)?) as Box<dyn Write>);
        let extension = path.extension().map(|extension| extension.to_string_lossy().to_ascii_lowercase());
        Ok(Self(match extension.as_deref() {
            Some("gz") => Inner::Gzip(GzEncoder::new(output, Compression::default())),
            Some("zst") => Inner::Zstd(zstd::Encoder::new(output)),
            _ => Inner::Plain(output),
        }))
    }

    /// Writes to any output, uncompressed.
    pub fn plain(output: impl Write + 'static) -> Self {
        Self(Inner::Plain(BufWriter::new(Box::new(output))))
    }

    /// Writes to any output, compressed with zstd.
    pub fn zstd(output: impl Write + 'static) -> Self {
        Self(Inner::Zstd(zstd::Encoder::new(BufWriter::new(Box::new(output) as Box<dyn Write>))))
    }

    /// Writes all remaining data.
    ///
    /// # Errors
    /// Fails if the output returns an error.
    pub fn finish(self) -> io::Result<()> {
        match self.0 {
            Inner::Plain(output) => output,
            Inner::Gzip(encoder) => encoder.finish()?,
            Inner::Zstd(encoder) => encoder.finish()?,
        }
        .flush()
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.0 {
            Inner::Plain(output) => output.write(bytes),
            Inner::Gzip(encoder) => encoder.write(bytes),
            Inner::Zstd(encoder) => encoder.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.0 {
            Inner::Plain(output) => output.flush(),
            Inner::Gzip(encoder) => encoder.flush(),
            Inner::Zstd(encoder) => encoder.flush(),
        }
    }
}
