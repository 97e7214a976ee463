//! The values of cells, which have no types. Two cells that differ must not become the same key or value.

use serde_json::Value;

use crate::digits::leading_integer;
use crate::edn::Parser;
use crate::import::outcome::READS;
use crate::import::words::{is_one_of, kind};
use crate::import::{Field, Spellings};
use crate::{EventType, ImportOptions, jsonl};

/// What programs print for a missing value.
const NILS: [&str; 6] = ["", "nil", "<nil>", "null", "None", "NULL"];

/// Converts the rows of one table.
pub(super) struct Cells {
    roles: Vec<Option<Field>>,
    is_header_padded: bool,
    /// Spreadsheets separate cells with semicolons where the comma is the decimal mark.
    has_decimal_commas: bool,
}

impl Cells {
    pub fn new(titles: &[String], names: &[String], delimiter: u8, import: &ImportOptions) -> Self {
        let roles = names.iter().map(|name| import.role(name).map(|(field, _)| field)).collect();
        Self {
            roles,
            is_header_padded: titles.iter().any(|title| is_padded(title)),
            has_decimal_commas: delimiter == b';',
        }
    }

    /// The cells of a row that hold times.
    pub fn times<'a>(&self, row: &[&'a str]) -> impl Iterator<Item = &'a str> {
        row.iter().zip(&self.roles).filter(|(_, role)| is_time(**role)).map(|(cell, _)| cell.trim())
    }

    /// The values of a row.
    pub fn values(&self, row: &[&str], spellings: &mut Spellings, line: u64) -> Vec<Value> {
        // Spaces are part of a key or a value (RFC 4180), unless the header or the row's other cells are padded too.
        let cells = || row.iter().copied().zip(self.roles.iter().copied());
        let is_structure =
            |role: Option<Field>| role.is_some_and(|role| role != Field::Error) && !is_data(role);
        let is_row_padded =
            self.is_header_padded || cells().any(|(cell, role)| is_structure(role) && is_padded(cell));

        let mut values = Vec::with_capacity(row.len());
        for (cell, role) in cells() {
            if let Some((number, _)) =
                leading_integer(cell.as_bytes()).filter(|(_, length)| *length == cell.len())
            {
                values.push(number.into());
                continue;
            }
            let trimmed = cell.trim();
            let text = if is_data(role) && !is_row_padded { cell } else { trimmed };
            let (value, spelling) = match typed(trimmed) {
                Some(value) => (value, trimmed),
                None if self.has_decimal_commas && is_time(role) => (text.replace(',', ".").into(), text),
                None => (text.into(), text),
            };
            let is_key = role == Some(Field::Key);
            let has_other_spellings = matches!(value, Value::Null | Value::Bool(_) | Value::String(_));
            if is_data(role) && has_other_spellings && (is_key || !trimmed.is_empty()) {
                let text = value.as_str().unwrap_or_default();
                spellings.note((is_key, &value), text.as_bytes(), spelling.as_bytes(), line);
            }
            values.push(value);
        }

        // An empty cell mostly means that a column does not apply. As the result of a read, it is a way to write nil.
        let is_value = |role| is_data(role) && role != Some(Field::Key);
        if cells().all(|(cell, role)| !is_value(role) || cell.is_empty()) && self.is_completed_read(&values) {
            spellings.note((false, &Value::Null), b"", b"", line);
        }
        values
    }

    fn is_completed_read(&self, values: &[Value]) -> bool {
        let of = |field| values.iter().zip(&self.roles).filter(move |(_, role)| **role == Some(field));
        of(Field::F).any(|(name, _)| is_one_of(name, READS))
            && of(Field::Type).all(|(word, _)| word.is_null() || kind(word) == Some(EventType::Ok))
            && of(Field::Error).all(|(error, _)| error.is_null())
            && of(Field::Return).all(|(time, _)| !time.is_null())
    }
}

/// Whether a column holds keys, arguments or results.
fn is_data(role: Option<Field>) -> bool {
    matches!(role, Some(Field::Key | Field::Value | Field::Input | Field::Output))
}

fn is_time(role: Option<Field>) -> bool {
    matches!(role, Some(Field::Time | Field::Call | Field::Return))
}

fn is_padded(cell: &str) -> bool {
    let is_space = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_whitespace);
    is_space(cell.as_bytes().first()) || is_space(cell.as_bytes().last())
}

/// The value of a cell that is nil, a truth value, JSON, or a vector or set of EDN. `None` for any other text.
fn typed(cell: &str) -> Option<Value> {
    match cell {
        _ if NILS.contains(&cell) => Some(Value::Null),
        // Python and spreadsheets write capitals.
        "true" | "True" | "TRUE" => Some(Value::Bool(true)),
        "false" | "False" | "FALSE" => Some(Value::Bool(false)),
        _ if cell.starts_with(['[', '#']) => jsonl::parse_value(cell).or_else(|| edn(cell)),
        _ if cell.starts_with(char::is_alphabetic) => None,
        _ => jsonl::parse_value(cell),
    }
}

fn edn(cell: &str) -> Option<Value> {
    let mut parser = Parser::new(cell.as_bytes(), 0);
    let is_collection = cell.starts_with('[') || cell.starts_with("#{");
    parser.value().ok().filter(|_| is_collection && parser.rest().is_empty())
}
