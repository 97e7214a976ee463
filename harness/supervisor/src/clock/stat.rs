//! Emulates the `stat` family of calls for files whose [timestamps](super::FileTimes) fall in a period of
//! clock skew.

use std::io;

use nix::libc;
use rustix::fs::{AtFlags, PROC_SUPER_MAGIC, Statx, StatxFlags, StatxTimestamp, fstatfs, makedev, statx};

use super::file_times::{FileTimes, to_ns};
use super::true_time::BILLION;
use crate::caller::Caller;
use crate::seccomp::Rule;

/// The numbers of system calls on x86-64.
const STAT: i64 = 4;
const FSTAT: i64 = 5;
const LSTAT: i64 = 6;
const NEWFSTATAT: i64 = 262;
const STATX: i64 = 332;

/// The fields included in a `statx` result. Callers must allow for others being absent.
const FIELDS: StatxFlags = StatxFlags::BASIC_STATS.union(StatxFlags::BTIME);

/// The sizes of `struct stat` and `struct statx`, in words of 64 bits.
const STAT_WORDS: usize = 18;
const STATX_WORDS: usize = 32;

pub(super) fn rules() -> [Rule; 5] {
    [STAT, FSTAT, LSTAT, NEWFSTATAT, STATX].map(Rule::always)
}

/// What a call of the [`rules`] asks for.
pub(super) fn call(number: i64, arguments: [u64; 6]) -> Option<Stat> {
    let [first, second, third, fourth, fifth, _] = arguments;
    let of_path = Stat { directory: libc::AT_FDCWD, path: first, flags: 0, result: second, is_statx: false };
    let relative = Stat { directory: first as i32, path: second, ..of_path };
    Some(match number {
        STAT => of_path,
        LSTAT => Stat { flags: libc::AT_SYMLINK_NOFOLLOW, ..of_path },
        FSTAT => Stat { directory: first as i32, path: 0, flags: libc::AT_EMPTY_PATH, ..of_path },
        NEWFSTATAT => Stat { result: third, flags: fourth as i32, ..relative },
        STATX => Stat { flags: third as i32, result: fifth, is_statx: true, ..relative },
        _ => return None,
    })
}

/// A call that asks for the metadata of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stat {
    /// The descriptor against which a relative path is resolved, or the file's own descriptor.
    directory: i32,
    /// The address of the path, which may be null.
    path: u64,
    flags: i32,
    /// The address for the result.
    result: u64,
    is_statx: bool,
}

impl Stat {
    /// Gives the caller its result if a time in it must be shifted, and returns whether it did.
    pub(crate) fn respond(self, caller: Caller, times: &FileTimes) -> io::Result<bool> {
        let file = caller.open_at(self.directory, self.path, self.flags)?;
        // In /proc, `self` would be the supervisor.
        if fstatfs(&file)?.f_type == PROC_SUPER_MAGIC {
            return Ok(false);
        }
        let mut found = statx(&file, "", AtFlags::EMPTY_PATH, FIELDS)?;
        let mut is_shifted = false;
        for time in [&mut found.stx_atime, &mut found.stx_btime, &mut found.stx_ctime, &mut found.stx_mtime] {
            is_shifted |= shift(time, times);
        }
        if is_shifted {
            let words = if self.is_statx { statx_words(&found) } else { stat_words(&found) };
            caller.write_words(self.result, &words)?;
        }
        Ok(is_shifted)
    }
}

/// Turns a time into one of the node's clock, and returns whether it has changed.
fn shift(time: &mut StatxTimestamp, times: &FileTimes) -> bool {
    let true_ns = to_ns(time.tv_sec, time.tv_nsec.into());
    let ahead_ns = times.ahead_ns(true_ns);
    if ahead_ns == 0 {
        return false;
    }
    let shifted_ns = true_ns.saturating_add(ahead_ns).max(0);
    time.tv_sec = shifted_ns / BILLION;
    time.tv_nsec = (shifted_ns % BILLION) as u32;
    true
}

/// A `struct stat` of x86-64.
fn stat_words(found: &Statx) -> Vec<i64> {
    let mut words = vec![
        makedev(found.stx_dev_major, found.stx_dev_minor) as i64,
        found.stx_ino as i64,
        found.stx_nlink.into(),
        pair(found.stx_mode.into(), found.stx_uid),
        found.stx_gid.into(),
        makedev(found.stx_rdev_major, found.stx_rdev_minor) as i64,
        found.stx_size as i64,
        found.stx_blksize.into(),
        found.stx_blocks as i64,
    ];
    for time in [&found.stx_atime, &found.stx_mtime, &found.stx_ctime] {
        words.extend([time.tv_sec, time.tv_nsec.into()]);
    }
    words.resize(STAT_WORDS, 0);
    words
}

/// A `struct statx`.
fn statx_words(found: &Statx) -> Vec<i64> {
    let mut words = vec![
        pair(found.stx_mask & FIELDS.bits(), found.stx_blksize),
        found.stx_attributes.bits() as i64,
        pair(found.stx_nlink, found.stx_uid),
        pair(found.stx_gid, found.stx_mode.into()),
        found.stx_ino as i64,
        found.stx_size as i64,
        found.stx_blocks as i64,
        found.stx_attributes_mask.bits() as i64,
    ];
    for time in [&found.stx_atime, &found.stx_btime, &found.stx_ctime, &found.stx_mtime] {
        words.extend([time.tv_sec, time.tv_nsec.into()]);
    }
    words.push(pair(found.stx_rdev_major, found.stx_rdev_minor));
    words.push(pair(found.stx_dev_major, found.stx_dev_minor));
    words.resize(STATX_WORDS, 0);
    words
}

/// Two fields of 32 bits that share a word.
fn pair(first: u32, second: u32) -> i64 {
    (u64::from(second) << 32 | u64::from(first)) as i64
}
