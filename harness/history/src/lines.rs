//! The lines of events in a file.

use std::path::Path;

/// Maps each event to its 1-based line number in a file.
///
/// Most files have one event per line, so only the exceptions are stored. The map is empty for formats that
/// are not line-based.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventLineNumbers {
    /// The index and the line of each event that is not on the line after the previous event.
    jumps: Vec<(u64, u64)>,
}

impl EventLineNumbers {
    /// Adds the line of an event. Events must come in order.
    #[inline]
    pub(crate) fn note(&mut self, index: u64, line: u64) {
        if !matches!(self.jumps[..], [.., (first, its_line)] if line >= its_line && line - its_line == index - first)
        {
            self.jumps.push((index, line));
        }
    }

    /// Adds the lines of further events, whose events and lines start at 0.
    pub(crate) fn extend(&mut self, events: u64, lines: u64, further: &EventLineNumbers) {
        for (index, line) in &further.jumps {
            self.note(events + index, lines + line);
        }
    }

    /// Returns the line number of the event at `index`, or `None` if the format is not line-based.
    pub fn line(&self, index: u64) -> Option<u64> {
        let at = self.jumps.partition_point(|(first, _)| *first <= index).checked_sub(1)?;
        let (first, line) = self.jumps[at];
        Some(line.saturating_add(index - first))
    }

    /// Formats the path and, if available, the line number of the event at `index`, as in `history.jsonl:12`.
    pub fn location(&self, path: &Path, index: u64) -> String {
        match self.line(index) {
            Some(line) => format!("{}:{line}", path.display()),
            None => path.display().to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_known_beyond_gaps() {
        let mut lines = EventLineNumbers::default();
        assert_eq!(lines.line(0), None);
        for (index, line) in [(0, 1), (1, 2), (2, 5), (3, 6)] {
            lines.note(index, line);
        }
        let mut further = EventLineNumbers::default();
        further.note(0, 2);
        further.note(1, 3);
        lines.extend(4, 6, &further);
        let found: Vec<_> = (0..6).filter_map(|index| lines.line(index)).collect();
        assert_eq!(found, [1, 2, 5, 6, 8, 9]);
        assert_eq!(lines.jumps.len(), 3);
    }
}
