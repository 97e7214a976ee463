//! Finds the header of a table, which may be below a title or Excel's `sep=` line.

use csv::ReaderBuilder;

use crate::ImportOptions;

const DELIMITERS: [u8; 3] = *b"\t;,";

/// The number of lines with text that are searched.
const SEARCHED_LINES: usize = 20;

/// Where a table begins, and how its cells and rows are separated.
pub(super) struct Header {
    /// The position of the header's first byte, and its line.
    pub offset: usize,
    pub line: u64,
    /// The number of lines with text above it.
    pub title_lines: u64,
    pub delimiter: u8,
    /// A newline, or a carriage return if that alone ends the header.
    pub terminator: u8,
}

impl Header {
    /// The first line that has at least three columns and names a field. Below other text, it must name two.
    pub fn find(head: &[u8], import: &ImportOptions) -> Option<Self> {
        let mut end = 0;
        let lines = head.split_inclusive(is_line_end).map(|line| {
            end += line.len();
            (end - line.len(), line)
        });
        let is_filler = |byte: &u8| byte.is_ascii_whitespace() || DELIMITERS.contains(byte);
        let lines = lines.filter(|(_, line)| !line.iter().all(is_filler)).take(SEARCHED_LINES);
        lines.zip(0..).find_map(|((offset, line), title_lines)| {
            let header = Self { title_lines, ..Self::at(head, offset) };
            let mut reader = ReaderBuilder::new().delimiter(header.delimiter).from_reader(line);
            let names = reader.byte_headers().ok()?;
            let is_known = |name: &&[u8]| import.role(String::from_utf8_lossy(name).trim()).is_some();
            let needed = if title_lines == 0 { 1 } else { 2 };
            (names.len() >= 3 && names.iter().filter(is_known).count() >= needed).then_some(header)
        })
    }

    /// The header in the line that begins at this position.
    pub fn at(head: &[u8], offset: usize) -> Self {
        let (before, rest) = head.split_at(offset);
        let (line, after) = rest.split_at(rest.iter().position(is_line_end).unwrap_or(rest.len()));
        let count = |text: &[u8], byte: u8| memchr::memchr_iter(byte, text).count() as u64;
        let delimiter = DELIMITERS.into_iter().max_by_key(|delimiter| count(line, *delimiter));
        let has_newline = after.iter().take_while(|byte| is_line_end(byte)).any(|byte| *byte == b'\n');
        let terminator = if after.is_empty() || has_newline { b'\n' } else { b'\r' };
        let line = 1 + count(before, terminator);
        Self { offset, line, title_lines: 0, delimiter: delimiter.unwrap_or(b','), terminator }
    }
}

fn is_line_end(byte: &u8) -> bool {
    matches!(byte, b'\r' | b'\n')
}
