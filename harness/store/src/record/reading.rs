//! The one reader of stored files.
//!
//! A file may be damaged, or come from somewhere else. So it is never read without a limit: a few kilobytes can
//! decompress to gigabytes. A file in an older [format](crate::format) is migrated in memory.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, Read, Seek, SeekFrom};
use std::path::Path;

use serde::de::DeserializeOwned;

use crate::format::{Format, RUN};
use crate::record::{ConfinedPath, RecordError};

/// The largest file that is read as a whole, after decompression, in MiB. The trace of a usual simulated run has 15.
const MAX_MIB: u64 = 256;

/// The environment variable that replaces this limit.
const MAX_MIB_VARIABLE: &str = "ORDALIA_MAX_FILE_MIB";

/// The largest file that a person writes, such as a target file, in MiB.
const MAX_HANDWRITTEN_MIB: u64 = 4;

/// The longest line, in MiB; the same as in histories.
const LONGEST_LINE_MIB: u64 = 32;

/// The limit for a whole file, in MiB.
fn max_mib() -> u64 {
    std::env::var(MAX_MIB_VARIABLE).ok().and_then(|text| text.parse().ok()).unwrap_or(MAX_MIB)
}

fn bytes(mib: u64) -> u64 {
    mib.saturating_mul(1 << 20)
}

fn too_large(path: &ConfinedPath) -> RecordError {
    let expected = format!("at most {} MiB (set {MAX_MIB_VARIABLE} to override this limit)", max_mib());
    RecordError::TooLarge { path: path.path().to_owned(), expected }
}

/// Returns the maximum size, in bytes, of a file that is read into memory in full.
pub fn max_file_bytes() -> u64 {
    bytes(max_mib())
}

/// Reads a whole file.
///
/// # Errors
/// Fails if the file cannot be read, or has more than [`max_file_bytes`].
pub fn read_bytes(path: &ConfinedPath) -> Result<Vec<u8>, RecordError> {
    read_at_most(path, max_file_bytes())?.ok_or_else(|| too_large(path))
}

/// Reads a whole file; `None` if it is larger.
fn read_at_most(path: &ConfinedPath, max_bytes: u64) -> Result<Option<Vec<u8>>, RecordError> {
    let read = || {
        let file = path.open()?;
        let length = file.metadata()?.len();
        if length > max_bytes {
            return Ok(None);
        }
        // Read the expected length in one call. In a deterministic run each call takes virtual time, so the number of calls
        // must not depend on the file's size.
        let mut bytes = vec![0; length as usize];
        let mut limited = file.take(max_bytes.saturating_add(1));
        let count = limited.read(&mut bytes)?;
        bytes.truncate(count);
        limited.read_to_end(&mut bytes)?;
        Ok((bytes.len() as u64 <= max_bytes).then_some(bytes))
    };
    read().map_err(RecordError::at(path))
}

/// Reads a text file that a person has written, such as a target file or a password.
///
/// # Errors
/// Fails if the file cannot be read, is too large, or is neither UTF-8 nor UTF-16 with a byte order mark.
pub fn read_text(path: &Path) -> Result<String, RecordError> {
    let file = &ConfinedPath::new(path);
    let Some(content) = read_at_most(file, bytes(MAX_HANDWRITTEN_MIB))? else {
        let expected = format!("at most {MAX_HANDWRITTEN_MIB} MiB");
        return Err(RecordError::TooLarge { path: path.to_owned(), expected });
    };
    decode(file, &content)
}

/// Reads a text file that Ordalia has written, and that a person may have saved again, such as a schedule.
///
/// # Errors
/// Fails like [`read_text`], but the file may have up to [`max_file_bytes`].
pub fn read_generated_text(path: &Path) -> Result<String, RecordError> {
    let file = &ConfinedPath::new(path);
    decode(file, &read_bytes(file)?)
}

/// The text of a file. An error does not quote the content, which may be a secret.
fn decode(path: &ConfinedPath, content: &[u8]) -> Result<String, RecordError> {
    let mut text = Vec::with_capacity(content.len());
    ordalia_history::decode(content).read_to_end(&mut text).map_err(RecordError::at(path))?;
    String::from_utf8(text).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.split(|byte| *byte == b'\n').count();
        let why = format!("line {line} is not UTF-8; save the file as UTF-8");
        RecordError::at(path)(io::Error::new(io::ErrorKind::InvalidData, why))
    })
}

/// Reads a JSON file; `expected` describes its content for error messages.
///
/// # Errors
/// Fails if the file cannot be read, is too large or is malformed.
pub fn read_json<T: DeserializeOwned>(path: &ConfinedPath, expected: &'static str) -> Result<T, RecordError> {
    parse(path, &migrated(path, &read_bytes(path)?), expected)
}

/// Reads a JSON file that states which version of `format` it has. A person may have saved it again, as with a baseline.
///
/// # Errors
/// Fails like [`read_json`], and if this build cannot read that version.
pub fn read_versioned<T: DeserializeOwned>(
    format: &Format,
    path: &ConfinedPath,
    expected: &'static str,
) -> Result<T, RecordError> {
    parse(path, &format.upgrade(path.path(), decode(path, &read_bytes(path)?)?.as_bytes())?, expected)
}

/// Converts one JSON value from a file of a run to the current format.
fn migrated<'a>(path: &ConfinedPath, text: &'a [u8]) -> Cow<'a, [u8]> {
    match path.in_run() {
        Some((version, file)) => {
            let is_compressed = file.extension().is_some_and(|extension| extension == "zst");
            let plain = if is_compressed { &file.with_extension("") } else { file };
            RUN.migrate(version, plain, text)
        }
        None => text.into(),
    }
}

fn parse<T: DeserializeOwned>(
    path: &ConfinedPath,
    text: &[u8],
    expected: &'static str,
) -> Result<T, RecordError> {
    serde_json::from_slice(text).map_err(|source| {
        let line = source.line();
        RecordError::Shape { path: path.path().to_owned(), line, expected, source }
    })
}

/// Reads an optionally compressed file with one JSON value per line. A missing file is treated as empty, and
/// a last line truncated by a killed writer is skipped.
///
/// # Errors
/// Fails if the file cannot be read or is too large, or if a line is malformed.
pub fn read_json_lines<T: DeserializeOwned>(
    path: &ConfinedPath,
    expected: &'static str,
) -> Result<Vec<T>, RecordError> {
    let mut values = Vec::new();
    each_json_line_within_limit(path, expected, |value| values.push(value))?;
    Ok(values)
}

/// Does what [`each_json_line`] does, for a reader that keeps something of each line. So the file may not have any size.
pub(crate) fn each_json_line_within_limit<T: DeserializeOwned>(
    path: &ConfinedPath,
    expected: &'static str,
    mut take: impl FnMut(T),
) -> Result<(), RecordError> {
    let mut left = bytes(max_mib());
    each_line(path, |line, text| {
        left = left.checked_sub(text.len() as u64).ok_or_else(|| too_large(path))?;
        parse_line::<T>(path, line, text, expected)?.into_iter().for_each(&mut take);
        Ok(())
    })
}

/// Reads a file with one JSON value per line and passes each value to `take`. Only one line is in memory at a
/// time, so the file can be of any size.
///
/// # Errors
/// Fails if the file cannot be read, or if a line is too long or malformed.
pub fn each_json_line<T: DeserializeOwned>(
    path: &ConfinedPath,
    expected: &'static str,
    mut take: impl FnMut(T),
) -> Result<(), RecordError> {
    each_line(path, |line, text| {
        parse_line::<T>(path, line, text, expected)?.into_iter().for_each(&mut take);
        Ok(())
    })
}

/// The value of a line. `None` for a last line that is cut off.
fn parse_line<T: DeserializeOwned>(
    path: &ConfinedPath,
    line: usize,
    text: &[u8],
    expected: &'static str,
) -> Result<Option<T>, RecordError> {
    match serde_json::from_slice(&migrated(path, text)) {
        Ok(value) => Ok(Some(value)),
        Err(_) if text.last() != Some(&b'\n') => Ok(None),
        Err(source) => Err(RecordError::Shape { path: path.path().to_owned(), line, expected, source }),
    }
}

/// Passes each line of a file to `take`, with its number from 1 and with its newline. The file may be compressed, and
/// may have any size. A missing file has no lines.
///
/// # Errors
/// Fails if the file cannot be read, if a line is too long, or if `take` fails.
pub fn each_line(
    path: &ConfinedPath,
    mut take: impl FnMut(usize, &[u8]) -> Result<(), RecordError>,
) -> Result<(), RecordError> {
    let io_error = RecordError::at(path);
    let mut reader = match path.open() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        file => file.and_then(ordalia_history::decompress).map_err(io_error)?,
    };
    let mut text = Vec::new();
    let mut line = 0;
    let longest = bytes(LONGEST_LINE_MIB);
    loop {
        text.clear();
        let length = reader.by_ref().take(longest + 1).read_until(b'\n', &mut text).map_err(io_error)?;
        if length == 0 {
            return Ok(());
        }
        if length as u64 > longest {
            let expected = format!("lines of at most {LONGEST_LINE_MIB} MiB");
            return Err(RecordError::TooLarge { path: path.path().to_owned(), expected });
        }
        line += 1;
        take(line, &text)?;
    }
}

/// Returns the last lines before byte offset `end`, looking back at most one megabyte. A very long line that
/// starts earlier is truncated, and invalid UTF-8 is replaced.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn last_lines(path: &ConfinedPath, end: u64, lines: usize) -> Result<Vec<String>, RecordError> {
    let tail = path.open().and_then(|file| read_tail(&file, end)).map_err(RecordError::at(path))?;
    let mut last: Vec<String> =
        String::from_utf8_lossy(&tail).lines().rev().take(lines).map(str::to_owned).collect();
    last.reverse();
    Ok(last)
}

fn read_tail(file: &File, end: u64) -> io::Result<Vec<u8>> {
    /// The maximum size of the first line.
    const HEAD_BYTES: u64 = 4096;

    let end = end.min(file.metadata()?.len());
    let start = end.saturating_sub(bytes(1));
    let tail = read_range(file, start, end)?;
    if start == 0 {
        return Ok(tail);
    }

    // The window starts inside a line, whose beginning is more informative than its end.
    let rest = tail.iter().position(|byte| *byte == b'\n').unwrap_or(tail.len());
    let line_end = start + rest as u64;
    let line_start = find_line_start(file, start)?;
    let mut text = read_range(file, line_start, line_end.min(line_start + HEAD_BYTES))?;
    if line_end - line_start > HEAD_BYTES {
        // A part of a secret would escape redaction, so the cut is between words.
        text.truncate(text.iter().rposition(u8::is_ascii_whitespace).unwrap_or(0));
        text.extend(" …".as_bytes());
    }
    text.extend(&tail[rest..]);
    Ok(text)
}

/// The offset of the line that contains the byte at `offset`. The search stops after [`max_file_bytes`].
fn find_line_start(file: &File, mut offset: u64) -> io::Result<u64> {
    let limit = offset.saturating_sub(max_file_bytes());
    while offset > limit {
        let start = offset.saturating_sub(bytes(1));
        if let Some(newline) = read_range(file, start, offset)?.iter().rposition(|byte| *byte == b'\n') {
            return Ok(start + newline as u64 + 1);
        }
        offset = start;
    }
    Ok(offset)
}

fn read_range(mut file: &File, start: u64, end: u64) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    file.seek(SeekFrom::Start(start))?;
    file.take(end - start).read_to_end(&mut content)?;
    Ok(content)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn errors_name_the_file_and_the_line() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("faults.jsonl");
        fs::write(&path, "1\nx\n3\n").unwrap();
        let error = read_json_lines::<u64>(&path, "a number").unwrap_err().to_string();
        assert!(error.contains("faults.jsonl:2: expected a number"), "{error}");
        fs::write(&path, "1\n2\n{\"to").unwrap();
        assert_eq!(read_json_lines::<u64>(&path, "a number").unwrap(), [1, 2]);
        assert_eq!(
            read_json_lines::<u64>(&ConfinedPath::new(directory.path()).join("absent"), "a number").unwrap(),
            [0; 0]
        );
    }

    #[test]
    fn files_and_lines_without_an_end_are_refused() {
        // The kernel's zeros have no end and no newline.
        let zeros = Path::new("/dev/zero");
        let whole = read_generated_text(zeros).unwrap_err().to_string();
        assert!(whole.contains("/dev/zero: expected at most 256 MiB (set ORDALIA_MAX_FILE_MIB"), "{whole}");
        let line = each_line(&ConfinedPath::new(zeros), |_, _| Ok(())).unwrap_err().to_string();
        assert_eq!(line, "/dev/zero: expected lines of at most 32 MiB, found more");
    }

    #[test]
    fn a_handwritten_file_has_a_small_limit() {
        let error = read_text(Path::new("/dev/zero")).unwrap_err();
        assert!(error.is_bad_content());
        assert_eq!(error.to_string(), "/dev/zero: expected at most 4 MiB, found more");
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |content: &[u8]| fs::write(&file, content).map(|()| read_text(file.path())).unwrap();
        let marked = "\u{feff}é😀\r\n";
        let little = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
        let big = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_be_bytes));
        for content in [marked.as_bytes(), &little, &big] {
            assert_eq!(read(content).unwrap(), "é😀\r\n");
        }
        let error = read(b"a\ns3cr\xe9t").unwrap_err();
        assert!(error.is_bad_content());
        assert!(error.to_string().ends_with(": line 2 is not UTF-8; save the file as UTF-8"), "{error}");
    }

    /// A block of a zstd frame (RFC 8878, section 3.1.1.2).
    fn block(kind: u32, size: u32, content: &[u8]) -> Vec<u8> {
        let header = (size << 3 | kind << 1).to_le_bytes();
        [&header[..3], content].concat()
    }

    #[test]
    fn a_few_kilobytes_do_not_become_gigabytes() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("trace.jsonl.zst");
        let frame = [0x28, 0xb5, 0x2f, 0xfd, 0, 7 << 3];
        // Each line has 20 MiB of blanks, in blocks that repeat a single byte.
        let line = [block(1, 1 << 17, b" ").repeat(160), block(0, 2, b"1\n")].concat();
        fs::write(&path, [&frame[..], &line.repeat(100)].concat()).unwrap();
        assert!(fs::metadata(&path).unwrap().len() < 100_000);
        let error = read_json_lines::<u64>(&path, "a number").unwrap_err().to_string();
        assert!(error.contains("trace.jsonl.zst: expected at most 256 MiB"), "{error}");
    }

    #[test]
    fn a_huge_line_keeps_its_first_words() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("log");
        fs::write(&path, format!("up\nfatal: bad entry {}\nexit\n", "x".repeat(3 << 20))).unwrap();
        assert!(last_lines(&path, u64::MAX, 2).unwrap() == ["fatal: bad entry …", "exit"]);
    }
}
