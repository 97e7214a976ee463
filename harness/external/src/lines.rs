//! Reads from programs that cannot be trusted to end their lines.

use std::io::{self, ErrorKind};

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};

use crate::error::malformed;

/// The most bytes of a line, or of a message.
pub(crate) const LONGEST: usize = 16 << 20;

/// The next line, without its end. Errors: `UnexpectedEof` at the end of the stream, `InvalidData` if it is too long.
pub(crate) async fn line(stream: &mut (impl AsyncBufRead + Unpin)) -> io::Result<String> {
    let mut bytes = Vec::new();
    stream.take(LONGEST as u64).read_until(b'\n', &mut bytes).await?;
    match bytes.last() {
        Some(b'\n') => Ok(String::from_utf8_lossy(bytes.trim_ascii_end()).into_owned()),
        _ if bytes.len() == LONGEST => Err(malformed("a line is longer than 16 MB")),
        _ => Err(io::Error::new(ErrorKind::UnexpectedEof, "the other side closed the connection")),
    }
}

/// So many bytes, and the CRLF after them.
pub(crate) async fn block(stream: &mut (impl AsyncBufRead + Unpin), length: &str) -> io::Result<String> {
    let length = length
        .parse()
        .ok()
        .filter(|length| *length <= LONGEST)
        .ok_or_else(|| malformed("expected a length of at most 16 MB"))?;
    let mut bytes = vec![0; length + 2];
    stream.read_exact(&mut bytes).await?;
    Ok(String::from_utf8_lossy(&bytes[..length]).into_owned())
}
