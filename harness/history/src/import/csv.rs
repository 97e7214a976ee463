//! CSV with a header: one event, or one whole operation, in each line.

use std::collections::HashSet;
use std::io::BufRead;

use csv_core::{ReadFieldResult, Reader, ReaderBuilder};
use serde_json::Value;

use super::Field;
use super::entry::{Entries, Entry};
use super::settings::ImportOptions;
use crate::ParseError;
use crate::edn::Parser;
use crate::encoding::utf8;
use crate::read_error::excerpt;
use crate::source::read_line;

const DELIMITERS: [u8; 3] = [b'\t', b';', b','];

/// Whether the first line has several columns, and names a field.
pub(crate) fn is_header(head: &[u8]) -> bool {
    let line = head.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let names = cells(&mut reader(line), line);
    names.len() >= 3 && names.iter().any(|name| Field::named(name).is_some())
}

fn reader(header: &[u8]) -> Reader {
    let delimiter = DELIMITERS
        .into_iter()
        .max_by_key(|delimiter| header.iter().filter(|byte| *byte == delimiter).count());
    ReaderBuilder::new().delimiter(delimiter.unwrap_or(b',')).build()
}

fn cells(reader: &mut Reader, mut line: &[u8]) -> Vec<String> {
    let mut cells = Vec::new();
    let mut cell = vec![0; line.len() + 1];
    let mut filled = 0;
    reader.reset();
    loop {
        let (result, read, written) = reader.read_field(line, &mut cell[filled..]);
        line = &line[read..];
        filled += written;
        match result {
            ReadFieldResult::InputEmpty => {}
            ReadFieldResult::Field { .. } => {
                cells.push(String::from_utf8_lossy(&cell[..std::mem::take(&mut filled)]).trim().to_owned())
            }
            ReadFieldResult::End | ReadFieldResult::OutputFull => return cells,
        }
    }
}

/// A cell is nothing, a number, JSON, a vector of EDN, or else a text. A time with a fraction stays a text, because a float
/// would lose digits.
fn value(cell: String, is_time: bool) -> Value {
    if ["", "nil", "<nil>", "None", "NULL"].contains(&cell.as_str()) {
        return Value::Null;
    }
    // A long number must not be rounded.
    let json = serde_json::from_str::<Value>(&cell)
        .ok()
        .filter(|json| !json.is_f64() || cell.contains('.') && !is_time);
    if let Some(json) = json {
        return json;
    }
    if cell.starts_with('[')
        && let Ok(edn) = Parser::new(cell.as_bytes(), 0).value()
    {
        return edn;
    }
    Value::String(cell)
}

pub(super) fn read(
    mut input: impl BufRead,
    import: &ImportOptions,
    entries: Entries<'_>,
) -> Result<(), ParseError> {
    let mut text = Vec::new();
    let mut line = 1;
    read_line(&mut input, &mut text, line)?;
    let mut reader = reader(&text);
    let names = cells(&mut reader, &text);
    let mut distinct = HashSet::new();
    if let Some(twice) = names.iter().find(|name| !name.is_empty() && !distinct.insert(*name)) {
        return Err(ParseError::form(
            line,
            "unique column names",
            format!("{} again", excerpt(twice.as_bytes())),
        ));
    }
    let are_times: Vec<bool> = names.iter().map(|name| import.is_time(name)).collect();
    while read_line(&mut input, &mut text, line + 1)? {
        line += 1;
        utf8(&text, line)?;
        match cells(&mut reader, &text) {
            cells if cells.is_empty() => {}
            cells if cells.len() != names.len() => {
                return Err(ParseError::form(
                    line,
                    format!("{} columns", names.len()),
                    cells.len().to_string(),
                ));
            }
            cells => {
                let values = cells.into_iter().zip(&are_times).map(|(cell, is_time)| value(cell, *is_time));
                entries(Entry::Record(names.iter().cloned().zip(values).collect()), line)?;
            }
        }
    }
    Ok(())
}
