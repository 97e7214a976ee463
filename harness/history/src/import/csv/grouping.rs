//! Notices times whose separator may group thousands, as in `950` and `1.300`.

use crate::ParseError;

/// What the times of a table look like so far.
#[derive(Default)]
pub(super) struct TimeForms {
    /// The first time that may be grouped, with its line.
    grouped: Option<(String, u64)>,
    has_hundreds: bool,
    /// Whether a time could not have been written with grouped thousands.
    is_ungrouped: bool,
}

impl TimeForms {
    pub fn note(&mut self, cell: &str, line: u64) {
        if self.is_ungrouped || cell.is_empty() {
            return;
        }
        let is_group = |text: &str| text.len() <= 3 && text.bytes().all(|byte| byte.is_ascii_digit());
        match cell.split_once(['.', ',']) {
            None if is_group(cell) => self.has_hundreds |= cell.len() == 3,
            Some((high, low))
                if is_group(high) && !high.starts_with('0') && is_group(low) && low.len() == 3 =>
            {
                self.grouped.get_or_insert_with(|| (cell.to_owned(), line));
            }
            _ => self.is_ungrouped = true,
        }
    }

    /// Fails if the order of the times depends on what their separator means.
    pub fn finish(self) -> Result<(), ParseError> {
        let Some((time, line)) = self.grouped.filter(|_| self.has_hundreds && !self.is_ungrouped) else {
            return Ok(());
        };
        let why = format!(
            "the time {time} may have a decimal mark or a thousands separator; write all times without grouping, \
             and with the same number of decimals"
        );
        Err(ParseError::Ambiguous { line, why })
    }
}
