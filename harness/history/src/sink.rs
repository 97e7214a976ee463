//! Writes files, compressed if their name says so.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;

/// The fastest level of zstd. A history still shrinks to about a tenth.
const ZSTD_LEVEL: i32 = 1;

/// A history file opened for writing. The file is incomplete until [`HistoryFileWriter::finish`] is called.
pub struct HistoryFileWriter(Encoder);

type Output = BufWriter<Box<dyn Write>>;

enum Encoder {
    Plain(Output),
    Gzip(GzEncoder<Output>),
    Zstd(zstd::Encoder<'static, Output>),
}

impl HistoryFileWriter {
    /// Creates a file. It is compressed with gzip if its name ends in `.gz`, and with zstd if it ends in
    /// `.zst`.
    ///
    /// # Errors
    /// Fails if the file cannot be created.
    pub fn create(path: &Path) -> io::Result<Self> {
        let output = BufWriter::new(Box::new(File::create(path)?) as Box<dyn Write>);
        let extension = path.extension().map(|extension| extension.to_string_lossy().to_ascii_lowercase());
        Ok(Self(match extension.as_deref() {
            Some("gz") => Encoder::Gzip(GzEncoder::new(output, Compression::default())),
            Some("zst") => zstd_encoder(output)?,
            _ => Encoder::Plain(output),
        }))
    }

    /// Writes to any output, uncompressed.
    pub fn plain(output: impl Write + 'static) -> Self {
        Self(Encoder::Plain(BufWriter::new(Box::new(output))))
    }

    /// Writes to any output, compressed with zstd.
    ///
    /// # Errors
    /// Fails if the encoder cannot be created.
    pub fn zstd(output: impl Write + 'static) -> io::Result<Self> {
        zstd_encoder(BufWriter::new(Box::new(output))).map(Self)
    }

    /// Writes all remaining data.
    ///
    /// # Errors
    /// Fails if the output returns an error.
    pub fn finish(self) -> io::Result<()> {
        match self.0 {
            Encoder::Plain(output) => output,
            Encoder::Gzip(encoder) => encoder.finish()?,
            Encoder::Zstd(encoder) => encoder.finish()?,
        }
        .flush()
    }
}

fn zstd_encoder(output: Output) -> io::Result<Encoder> {
    let mut encoder = zstd::Encoder::new(output, ZSTD_LEVEL)?;
    // Without a checksum, a damaged file could be read as another history.
    encoder.include_checksum(true)?;
    Ok(Encoder::Zstd(encoder))
}

impl Write for HistoryFileWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.0 {
            Encoder::Plain(output) => output.write(bytes),
            Encoder::Gzip(encoder) => encoder.write(bytes),
            Encoder::Zstd(encoder) => encoder.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match &mut self.0 {
            Encoder::Plain(output) => output.flush(),
            Encoder::Gzip(encoder) => encoder.flush(),
            Encoder::Zstd(encoder) => encoder.flush(),
        }
    }
}
