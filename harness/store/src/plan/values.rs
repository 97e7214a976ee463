//! Parsers for the values of settings that have no type of their own. Each error says what was expected.

use std::path::PathBuf;

use super::ValueError;

/// The largest number of nodes.
pub(super) const MAX_NODES: u16 = 1000;

pub(super) fn switch(text: &str) -> Result<bool, ValueError> {
    text.parse().map_err(|_| ValueError::Invalid(format!("expected true or false, found {text:?}")))
}

/// Parses a number from 1 to `MAX`.
pub(super) fn up_to<const MAX: u64>(text: &str) -> Result<u64, ValueError> {
    match text.parse() {
        Ok(number) if (1..=MAX).contains(&number) => Ok(number),
        _ => Err(ValueError::Invalid(format!("expected 1 to {MAX}, found {text}"))),
    }
}

pub(super) fn percent(text: &str) -> Result<u64, ValueError> {
    text.parse()
        .ok()
        .filter(|number| *number < 100)
        .ok_or_else(|| ValueError::Invalid(format!("expected 0 to 99, found {text}")))
}

pub(super) fn nodes(text: &str) -> Result<u16, ValueError> {
    let nodes = up_to::<{ MAX_NODES as u64 }>(text)?;
    Ok(nodes as u16)
}

/// Takes any name. The catalog knows which names exist.
pub(super) fn name(text: &str) -> Result<String, ValueError> {
    Ok(text.to_owned())
}

/// Takes a comma-separated list of names, and removes the spaces around them.
pub(super) fn names(text: &str) -> Result<String, ValueError> {
    let names: Vec<&str> = text.split(',').map(str::trim).collect();
    Ok(names.join(","))
}

pub(super) fn path(text: &str) -> Result<PathBuf, ValueError> {
    if text.is_empty() {
        return Err(ValueError::Invalid("expected a file path, found an empty string".to_owned()));
    }
    Ok(PathBuf::from(text))
}
