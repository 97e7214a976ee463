//! Caps a log's size, keeping its head, its tail and the lines around each restart.
//!
//! Nodes write directly to their log files, so that they never wait for the controller. The cap punches holes in the
//! middle of the file (`FALLOC_FL_PUNCH_HOLE`), which keeps offsets valid during the run. Afterwards, [`copy_log`]
//! removes the holes.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, fallocate};
use nix::unistd::{Whence, lseek};

/// Number of bytes to keep at the start and the end of a log.
const HEAD: u64 = 4 << 20;
const TAIL: u64 = 8 << 20;
/// Holes are aligned to this size, so that they cover whole file system blocks. At least this much is kept on either
/// side of a restart.
const BLOCK: u64 = 128 << 10;

/// Tracks which parts of one log to keep.
#[derive(Debug)]
pub(crate) struct LogCap {
    /// The offset at which trimming continues. Everything before it has either been freed or is kept permanently.
    decided: u64,
    /// Ranges after `decided` that must be kept, in order.
    kept: VecDeque<Range<u64>>,
    is_reached: bool,
}

impl LogCap {
    /// Creates a cap for a log that already contains `length` bytes. Existing content is never freed.
    pub fn new(length: u64) -> Self {
        Self { decided: length.next_multiple_of(BLOCK) + HEAD, kept: VecDeque::new(), is_reached: false }
    }

    /// Whether the log has ever exceeded the cap.
    pub fn is_reached(&self) -> bool {
        self.is_reached
    }

    /// Records a restart at `offset`, so that the lines around it are never freed.
    pub fn keep_restart(&mut self, offset: u64) {
        let block = offset - offset % BLOCK;
        self.kept.push_back(block.saturating_sub(BLOCK)..block + 2 * BLOCK);
    }

    /// Frees the blocks that are no longer part of the log's tail. Fails on the few file systems that do not
    /// support holes.
    pub fn trim(&mut self, path: &Path) -> io::Result<()> {
        let end = ordalia_supervisor::file_length(path)?.saturating_sub(TAIL) / BLOCK * BLOCK;
        self.is_reached |= self.decided < end;
        while self.decided < end {
            match self.kept.front() {
                Some(kept) if kept.start <= self.decided => {
                    self.decided = self.decided.max(kept.end);
                    self.kept.pop_front();
                }
                next => {
                    let until = next.map_or(end, |kept| kept.start.min(end));
                    free(path, self.decided..until)?;
                    self.decided = until;
                }
            }
        }
        Ok(())
    }
}

fn free(path: &Path, range: Range<u64>) -> io::Result<()> {
    let flags = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    let file = File::options().write(true).open(path)?;
    Ok(fallocate(file, flags, range.start.cast_signed(), (range.end - range.start).cast_signed())?)
}

/// The parts of a log that [`copy_log`] replaced with a marker line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogGaps(Vec<Gap>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Gap {
    /// The omitted byte range in the original.
    original: Range<u64>,
    /// The offset just after the marker line in the copy.
    resumed: u64,
}

impl LogGaps {
    /// Returns whether the log was copied without gaps.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Maps an offset in the original log to an offset in the copy. An offset inside a gap maps to the end of
    /// that gap's marker line.
    pub fn offset_in_copy(&self, offset: u64) -> u64 {
        let before = self.0.iter().rfind(|gap| gap.original.start < offset);
        before.map_or(offset, |gap| gap.resumed + offset.saturating_sub(gap.original.end))
    }
}

/// Copies a log from the file's current position, replacing each region freed by the size cap with a marker
/// line.
///
/// # Errors
/// Fails if the log cannot be read or the copy cannot be written.
pub fn copy_log(mut log: &File, copy: &mut impl Write) -> io::Result<LogGaps> {
    let mut at = log.stream_position()?;
    let length = log.metadata()?.len();
    let mut gaps = Vec::new();
    let mut written = 0;
    while at < length {
        let hole = next(log, at, Whence::SeekHole, length)?;
        log.seek(SeekFrom::Start(at))?;
        written += io::copy(&mut log.take(hole - at), copy)?;
        at = next(log, hole, Whence::SeekData, length)?;
        if at > hole {
            let line = format!("\n--- ordalia: the log is too long; {} bytes omitted here ---\n", at - hole);
            copy.write_all(line.as_bytes())?;
            written += line.len() as u64;
            gaps.push(Gap { original: hole..at, resumed: written });
        }
    }
    Ok(LogGaps(gaps))
}

/// Returns whether the size cap has freed part of the log.
pub fn is_capped(log: &File) -> bool {
    let has_hole = |length| next(log, 0, Whence::SeekHole, length).is_ok_and(|hole| hole < length);
    let found = log.metadata().is_ok_and(|file| has_hole(file.len()));
    found & lseek(log, 0, Whence::SeekSet).is_ok()
}

/// Returns the offset of the next hole or data region, or `length` if there is none.
fn next(log: &File, from: u64, what: Whence, length: u64) -> io::Result<u64> {
    match lseek(log, from.cast_signed(), what) {
        Err(Errno::ENXIO) => Ok(length),
        found => Ok(found?.cast_unsigned().min(length)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capped_log_keeps_head_tail_and_lines_around_restarts() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        let mut log = File::create(&path).unwrap();
        let mut cap = LogCap::new(0);
        let flood = "noise\n".repeat(3 << 20);
        let mut marks = Vec::new();
        for (line, after) in [("first\n", &flood[..]), ("restart\n", &flood), ("last\n", "")] {
            cap.keep_restart(log.stream_position().unwrap());
            log.write_all(line.as_bytes()).unwrap();
            marks.push((line, log.stream_position().unwrap()));
            log.write_all(after.as_bytes()).unwrap();
            cap.trim(&path).unwrap();
        }
        let log = File::open(&path).unwrap();
        let mut copy = Vec::new();
        assert!(is_capped(&log));
        let gaps = copy_log(&log, &mut copy).unwrap();
        assert!(copy.len() as u64 <= HEAD + TAIL + 5 * BLOCK && !copy.contains(&0), "{}", copy.len());
        marks.push(("bytes omitted here ---\n", HEAD + BLOCK));
        for (line, offset) in marks {
            assert!(copy[..gaps.offset_in_copy(offset) as usize].ends_with(line.as_bytes()), "{line}");
        }
    }
}
