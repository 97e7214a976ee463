//! Size-limited reads from programs that cannot be trusted to terminate their lines.

use std::io::{self, ErrorKind};

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};

use crate::error::malformed;

/// The maximum size of a line or message, in bytes.
pub(crate) const MAX_MESSAGE_BYTES: usize = 16 << 20;

/// Reads a line and strips trailing whitespace. Fails with `UnexpectedEof` at the end of the stream, or `InvalidData`
/// if the line is too long.
pub(crate) async fn line(stream: &mut (impl AsyncBufRead + Unpin)) -> io::Result<String> {
    let mut bytes = Vec::new();
    stream.take(MAX_MESSAGE_BYTES as u64).read_until(b'\n', &mut bytes).await?;
    match bytes.last() {
        Some(b'\n') => Ok(String::from_utf8_lossy(bytes.trim_ascii_end()).into_owned()),
        _ if bytes.len() == MAX_MESSAGE_BYTES => Err(malformed("a line is longer than 16 MB")),
        _ => Err(io::Error::new(ErrorKind::UnexpectedEof, "the other side closed the connection")),
    }
}

/// Like [`line`], but skips the banner that the Antithesis SDK prints to standard output.
pub(crate) async fn output_line(stream: &mut (impl AsyncBufRead + Unpin)) -> io::Result<String> {
    let mut follows_banner = false;
    loop {
        let text = line(stream).await?;
        if !(is_sdk_banner(&text) || follows_banner && text.is_empty()) {
            return Ok(text);
        }
        follows_banner = true;
    }
}

/// Strips a leading Antithesis SDK banner from a command's output.
pub(crate) fn without_sdk_banner(output: &str) -> &str {
    match output.split_once('\n') {
        Some((first, rest)) if is_sdk_banner(first) => rest.strip_prefix('\n').unwrap_or(rest),
        _ => output,
    }
}

/// Recognizes the banner that the Antithesis Python SDK prints when it is given an assertion file. A blank line follows
/// the banner.
fn is_sdk_banner(line: &str) -> bool {
    line.starts_with("Assertion output will be sent to: ")
}

/// Reads `length` bytes and discards the CRLF that follows them.
pub(crate) async fn block(stream: &mut (impl AsyncBufRead + Unpin), length: &str) -> io::Result<String> {
    let length = length
        .parse()
        .ok()
        .filter(|length| *length <= MAX_MESSAGE_BYTES)
        .ok_or_else(|| malformed("expected a length of at most 16 MB"))?;
    let mut bytes = vec![0; length + 2];
    stream.read_exact(&mut bytes).await?;
    Ok(String::from_utf8_lossy(&bytes[..length]).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_sdk_banner_is_skipped() {
        let output = "Assertion output will be sent to: \"/a\"\n\nready\n\n";
        assert_eq!(without_sdk_banner(output), "ready\n\n");
        let mut stream = output.as_bytes();
        assert_eq!(output_line(&mut stream).await.unwrap(), "ready");
        assert_eq!(output_line(&mut stream).await.unwrap(), "");
    }
}
