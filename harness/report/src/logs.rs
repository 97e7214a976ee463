//! The logs of nodes, with the time of the run on each line.
//!
//! A log has times in any format, or none. So the runner recorded its length whenever it had grown, and a line gets the time
//! at which it was first seen. That is late by at most [`LogSizeSample::PERIOD_NS`].

use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};

use ordalia_node::NodeId;
use ordalia_store::record::{LogSizeSample, last_lines, read_json_lines};

use crate::format;
use crate::load::LoadedRun;

/// The longest line that is shown, in characters.
const LONGEST_LINE: usize = 400;

const MAX_SEARCHED_BYTES: u64 = 4 << 20;

/// The logs of a real run.
pub(crate) struct Logs<'a> {
    loaded: &'a LoadedRun,
    marks: Vec<LogSizeSample>,
}

impl<'a> Logs<'a> {
    /// Reads the recorded lengths of the logs. Without them, lines have no times.
    pub fn new(loaded: &'a LoadedRun) -> Self {
        let marks = read_json_lines(&loaded.root.join(LogSizeSample::FILE), "the length of a log");
        Self { loaded, marks: marks.unwrap_or_default() }
    }

    /// The last lines that a node had written at about that time. `None` if no length was recorded until then.
    pub fn until(&self, node: NodeId, at_ns: u64, lines: usize) -> Option<Vec<String>> {
        let seen = |mark: &&LogSizeSample| {
            mark.node == node && mark.time <= at_ns.saturating_add(LogSizeSample::PERIOD_NS)
        };
        Some(self.lines(node, self.marks.iter().rfind(seen)?.bytes, lines))
    }

    /// The last lines of a node's log.
    pub fn tail(&self, node: NodeId, lines: usize) -> Vec<String> {
        self.lines(node, u64::MAX, lines)
    }

    /// The last lines that a node wrote between two times, as they are in its log. At most a megabyte is read.
    pub fn between(&self, node: NodeId, start_ns: Option<u64>, end_ns: u64) -> Vec<String> {
        let offset = |time_ns| {
            self.marks
                .iter()
                .rfind(|mark| mark.node == node && mark.time <= time_ns)
                .map_or(0, |mark| mark.bytes)
        };
        let end = offset(end_ns);
        let mut remaining = end.saturating_sub(start_ns.map_or(0, offset));
        let path = self.loaded.root.join(format!("nodes/{node}/log"));
        let mut lines = last_lines(&path, end, usize::MAX).unwrap_or_default();
        let mut first = lines.len();
        while first > 0 && remaining > 0 {
            first -= 1;
            remaining = remaining.saturating_sub(lines[first].len() as u64 + 1);
        }
        lines.split_off(first)
    }

    /// The first line from about that time on that `is_meant`, and when it was first seen. At most four megabytes are searched.
    pub fn find(
        &self,
        node: NodeId,
        start_ns: u64,
        is_meant: impl Fn(&[u8]) -> bool,
    ) -> Option<(u64, String)> {
        let marks = Vec::from_iter(self.marks.iter().filter(|mark| mark.node == node));
        let mut offset = marks.iter().rfind(|mark| mark.time <= start_ns).map_or(0, |mark| mark.bytes);
        let mut log = self.loaded.root.join(format!("nodes/{node}/log")).open().ok()?;
        log.seek(SeekFrom::Start(offset)).ok()?;
        for line in BufReader::new(log.take(MAX_SEARCHED_BYTES)).split(b'\n') {
            let line = line.ok()?;
            offset = offset.saturating_add(line.len() as u64 + 1);
            if is_meant(&line) {
                let seen = marks.iter().find(|mark| mark.bytes >= offset)?;
                return Some((seen.time, String::from_utf8_lossy(&line).into_owned()));
            }
        }
        None
    }

    fn lines(&self, node: NodeId, end: u64, lines: usize) -> Vec<String> {
        let path = self.loaded.root.join(format!("nodes/{node}/log"));
        let length = path.bytes().unwrap_or(0);
        let marks: Vec<LogSizeSample> = self.marks.iter().filter(|mark| mark.node == node).copied().collect();
        timed(&last_lines(&path, end, lines).unwrap_or_default(), end.min(length), &marks)
    }
}

/// Prefixes each line with its time. `end` is the offset after the last line, and `marks` holds this log's
/// marks.
fn timed(lines: &[String], mut end: u64, marks: &[LogSizeSample]) -> Vec<String> {
    let mut stamp = |line: &String| {
        let time = match marks.get(marks.partition_point(|mark| mark.bytes < end)) {
            Some(mark) => format!("{:>6.1} s  ", mark.time as f64 / 1e9),
            None if marks.is_empty() => String::new(),
            None => "     end  ".to_owned(),
        };
        end = end.saturating_sub(line.len() as u64 + 1);
        time + &format::abridge(line, LONGEST_LINE)
    };
    let mut lines: Vec<String> = lines.iter().rev().map(&mut stamp).collect();
    lines.reverse();
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_the_time_at_which_it_was_first_seen() {
        let mark = |time, bytes| LogSizeSample { time, node: NodeId::new(1), bytes };
        let marks = [mark(0, 3), mark(1_500_000_000, 12), mark(2_000_000_000, 15)];
        let lines = ["up", "vote", "won", "io", "bye"].map(str::to_owned);
        let expected = ["   0.0 s  up", "   1.5 s  vote", "   1.5 s  won", "   2.0 s  io", "     end  bye"];
        assert_eq!(timed(&lines, 19, &marks), expected);
        assert_eq!(timed(&lines, 19, &[]), lines);
    }
}
