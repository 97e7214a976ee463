//! CSV with a header: one event, or one whole operation, in each row.

mod cells;
mod grouping;
mod header;
mod rows;

use std::collections::HashSet;
use std::io::BufRead;

use self::cells::Cells;
use self::grouping::TimeForms;
use self::header::Header;
use self::rows::Rows;
use super::Spellings;
use super::entry::{Entries, Entry};
use super::settings::ImportOptions;
use crate::ParseError;
use crate::read_error::excerpt;
use crate::source::{CHUNK_BYTES, with_head};

/// Whether one of the first lines has several columns, and names fields.
pub(crate) fn has_header(head: &[u8]) -> bool {
    Header::find(head, &ImportOptions::default()).is_some()
}

/// Returns the number of lines with text above the header, which are skipped.
pub(super) fn read(
    input: impl BufRead,
    import: &ImportOptions,
    spellings: &mut Spellings,
    entries: Entries<'_>,
) -> Result<u64, ParseError> {
    let (head, mut input) = with_head(input, CHUNK_BYTES)?;
    let header = Header::find(&head, import).unwrap_or_else(|| Header::at(&head, 0));
    input.consume(header.offset);
    let mut rows = Rows::new(input, &header);
    let Some((titles, line)) = rows.next()? else { return Ok(0) };
    let titles: Vec<String> = titles.into_iter().map(str::to_owned).collect();
    let names = names(&titles, line)?;
    let cells = Cells::new(&titles, &names, header.delimiter, import);
    let mut times = TimeForms::default();
    while let Some((row, line)) = rows.next()? {
        // Files that were joined repeat their header.
        if row == titles {
            continue;
        }
        if row.len() != names.len() {
            return Err(ParseError::form(line, format!("{} columns", names.len()), row.len().to_string()));
        }
        cells.times(&row).for_each(|time| times.note(time, line));
        let values = cells.values(&row, spellings, line);
        entries(Entry::Record(names.iter().cloned().zip(values).collect()), line)?;
    }
    times.finish().map(|()| header.title_lines)
}

/// The names of the columns. A column without a title is named by its position.
fn names(titles: &[String], line: u64) -> Result<Vec<String>, ParseError> {
    let name = |(title, number): (&String, u64)| match title.trim() {
        "" => format!("unnamed-{number}"),
        title => title.to_owned(),
    };
    let names: Vec<String> = titles.iter().zip(1..).map(name).collect();
    let mut distinct = HashSet::new();
    if let Some(twice) = names.iter().find(|name| !distinct.insert(*name)) {
        let found = format!("{} again", excerpt(twice.as_bytes()));
        return Err(ParseError::form(line, "unique column names", found));
    }
    Ok(names)
}
