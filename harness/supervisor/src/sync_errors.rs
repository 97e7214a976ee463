//! Decides which later syncs report a failed writeback, as `lib/errseq.c` does in Linux.
//!
//! An error stays with its file until a sync reports it. Every other open file description that exists at that moment then
//! reports it once too, and one that is opened later never does. A duplicated or inherited descriptor shares its description, and
//! so its one report. The file system has a separate sequence of the same kind, which `syncfs` reports.
//!
//! # A description carries its own mark
//! A descriptor's number says nothing about its description, and holding a copy would keep the node's locks alive. So the mark
//! is stored in the description as its signal for asynchronous I/O (`F_SETSIG`), which has no effect on a plain file. Where the
//! supervisor may not duplicate descriptors, each number counts as a description of its own.

use std::collections::HashSet;
use std::ops::RangeInclusive;
use std::os::fd::AsFd;
use std::path::Path;
use std::{fs, io};

use crate::caller::Caller;
use crate::{DataDirectory, untraced};

/// The signals that serve as marks. The distance from the first has a bit for each kind of [`Sequence`].
const MARKS: RangeInclusive<i32> = 60..=63;

/// Whose errors a call reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Sequence {
    /// The errors of the inode with this number.
    File(u64),
    FileSystem,
}

impl Sequence {
    fn bit(self) -> i32 {
        if self == Self::FileSystem { 2 } else { 1 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Descriptor {
    /// The main thread of the process.
    process: Caller,
    number: i32,
}

#[derive(Debug, Default)]
pub(crate) struct SyncErrors {
    /// The sequences whose last error no call has reported.
    unseen: HashSet<Sequence>,
    /// The sequences for which descriptions may have a mark.
    seen: HashSet<Sequence>,
    /// The descriptors that could not be given their mark.
    unmarked: HashSet<(Descriptor, Sequence)>,
    /// The number of descriptions that are open for writing and have yet to report an error of their file.
    uninformed_writers: usize,
}

impl SyncErrors {
    /// The writeback of the inodes with these numbers has failed.
    pub(crate) fn record(&mut self, numbers: &[u64]) {
        self.unseen.extend(numbers.iter().flat_map(|number| [Sequence::File(*number), Sequence::FileSystem]));
    }

    /// Whether a descriptor that was open for writing may still report an error.
    pub(crate) fn has_uninformed_writers(&self) -> bool {
        self.uninformed_writers > 0
    }

    /// Returns whether a sync through this descriptor reports an error. It does so only once.
    pub(crate) fn report(
        &mut self,
        data: &DataDirectory,
        caller: Caller,
        number: i32,
        sequence: Sequence,
    ) -> bool {
        let is_first = self.unseen.remove(&sequence);
        if is_first {
            self.seen.insert(sequence);
            for descriptor in descriptors(data, caller, number, sequence) {
                self.set_mark(descriptor, sequence, true);
            }
        }
        let process = self.seen.contains(&sequence).then(|| caller.process()).flatten();
        let was_marked =
            process.is_some_and(|process| self.set_mark(Descriptor { process, number }, sequence, false));
        is_first || was_marked
    }

    /// Returns whether the description had the mark before.
    fn set_mark(&mut self, descriptor: Descriptor, sequence: Sequence, is_marked: bool) -> bool {
        let was_marked = swap_mark(descriptor, sequence, is_marked).unwrap_or_else(|_| match is_marked {
            true => !self.unmarked.insert((descriptor, sequence)),
            false => self.unmarked.remove(&(descriptor, sequence)),
        });
        if was_marked != is_marked
            && sequence != Sequence::FileSystem
            && descriptor.process.open_file(descriptor.number).is_ok_and(|file| file.is_writable())
        {
            self.uninformed_writers =
                self.uninformed_writers.saturating_add_signed(if is_marked { 1 } else { -1 });
        }
        was_marked
    }
}

/// Sets or clears a mark, and returns whether it was set. Fails if the program has chosen a signal itself.
fn swap_mark(descriptor: Descriptor, sequence: Sequence, is_marked: bool) -> io::Result<bool> {
    let copy = untraced::copy_descriptor(descriptor.process.0, descriptor.number)?;
    let before = match untraced::io_signal(copy.as_fd())? {
        0 => 0,
        signal if MARKS.contains(&signal) => signal - MARKS.start(),
        _ => return Err(io::ErrorKind::ResourceBusy.into()),
    };
    let after = if is_marked { before | sequence.bit() } else { before & !sequence.bit() };
    if after != before {
        untraced::set_io_signal(copy.as_fd(), if after == 0 { 0 } else { MARKS.start() + after })?;
    }
    Ok(before & sequence.bit() != 0)
}

/// The descriptors of the caller's node that follow the same sequence as one of its own.
fn descriptors(data: &DataDirectory, caller: Caller, own: i32, sequence: Sequence) -> Vec<Descriptor> {
    let identity = |link: &Path| untraced::stat(link).ok().map(|stat| (stat.device, stat.inode));
    let Some(own) = identity(&caller.link(own)) else { return Vec::new() };
    let follows = |link: &Path| match sequence {
        Sequence::File(_) => identity(link) == Some(own),
        // Other descriptions may be shared with the harness.
        Sequence::FileSystem => link.read_link().is_ok_and(|path| data.holds(&path)),
    };
    let mut found = Vec::new();
    for process in caller.family() {
        let numbers = fs::read_dir(process.entry("fd")).into_iter().flatten().flatten();
        for number in numbers.filter_map(|entry| entry.file_name().to_str()?.parse().ok()) {
            if follows(&process.link(number)) {
                found.push(Descriptor { process, number });
            }
        }
    }
    found
}
