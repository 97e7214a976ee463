//! The times that the kernel has recorded, as a process's clock would have shown them: file timestamps, start times and uptimes.
//!
//! They are shifted whenever a process reads them. The files themselves are not modified.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use nix::libc;
use nix::time::ClockId;

use super::layout::{BILLION, WallClock, number};
use super::timeline::{offset_ns, real_ns};
use super::{Inner, Shared};
use crate::caller::Caller;
use crate::lock;

/// The calls whose results have such times.
pub(super) const REPORTS: [i64; 9] = [
    number::ADJTIMEX,
    number::CLOCK_ADJTIME,
    number::STAT,
    number::FSTAT,
    number::LSTAT,
    number::NEWFSTATAT,
    number::STATX,
    number::SYSINFO,
    number::TIMES,
];

/// The unit of `times` and of start times.
const CLOCK_TICK_NS: i64 = 10_000_000;
/// The position of the start time among the fields of `/proc/PID/stat` that follow the name.
const START_TIME_FIELD: usize = 20;

/// The offsets of the first timestamp in `struct stat` and in `struct statx`. Both have 16 bytes for each.
const STAT_TIMES: u64 = 72;
const STATX_TIMES: u64 = 64;
/// The offsets of the status and of the current time in `struct timex`.
const TIMEX_STATUS: u64 = 40;
const TIMEX_TIME: u64 = 72;

/// The past as one thread sees it.
pub(super) struct Past<'a> {
    pub caller: Caller,
    pub clock: &'a Inner,
    pub wall_clock: Option<Arc<Shared<WallClock>>>,
}

impl Past<'_> {
    /// Whether the thread's clocks have ever differed from the machine's.
    pub fn has_deviated(&self) -> bool {
        self.ahead_now_ns() != 0
            || self.wall_clock.as_ref().is_some_and(|clock| clock.count.load(Relaxed) > 0)
    }

    fn ahead_now_ns(&self) -> i64 {
        self.clock.timeline().ahead_at(real_ns())
    }

    /// The thread is about to give a file the two `timespec` at this address. They come from its clock already.
    pub fn note_given_times(&self, address: u64) {
        let Ok(words) = self.caller.memory().read_words::<4>(address) else { return };
        lock(&self.clock.given_times).extend(words.chunks(2).map(|time| [time[0], time[1]]));
    }

    /// Shifts the times that one of the [`REPORTS`] has returned, and returns its new result.
    pub fn shift_report(
        &self,
        number: i64,
        [first, second, third, _, fifth, _]: [u64; 6],
        result: i64,
    ) -> i64 {
        // If the memory cannot be accessed, the process keeps the machine's times.
        let _ = match number {
            number::TIMES => return result + self.ahead_now_ns() / CLOCK_TICK_NS,
            number::SYSINFO => self.caller.memory().read_words(first).and_then(|[uptime]| {
                self.caller.memory().write_words(first, &[uptime + (self.ahead_now_ns() / BILLION) as u64])
            }),
            number::ADJTIMEX => self.shift_ntp_time(first),
            number::CLOCK_ADJTIME => self.shift_ntp_time(second),
            number::STATX => self.shift_file_times::<8>(fifth + STATX_TIMES),
            number::NEWFSTATAT => self.shift_file_times::<6>(third + STAT_TIMES),
            _ => self.shift_file_times::<6>(second + STAT_TIMES),
        };
        result
    }

    fn shift_ntp_time(&self, address: u64) -> nix::Result<()> {
        let memory = self.caller.memory();
        let is_precise = memory.read_u32(address + TIMEX_STATUS)? as i32 & libc::STA_NANO != 0;
        let unit_ns = if is_precise { 1 } else { 1_000 };
        let [seconds, fraction] = memory.read_words(address + TIMEX_TIME)?;
        let [seconds, fraction_ns] = self.shift_file_time([seconds, fraction * unit_ns]);
        memory.write_words(address + TIMEX_TIME, &[seconds, fraction_ns / unit_ns])
    }

    fn shift_file_times<const WORDS: usize>(&self, address: u64) -> nix::Result<()> {
        let original = self.caller.memory().read_words::<WORDS>(address)?;
        let mut words = original;
        for time in words.as_chunks_mut().0 {
            *time = self.shift_file_time(*time);
        }
        if words == original { Ok(()) } else { self.caller.memory().write_words(address, &words) }
    }

    fn shift_file_time(&self, time: [u64; 2]) -> [u64; 2] {
        let time_ns = (time[0] as i64).saturating_mul(BILLION).saturating_add(time[1] as i64);
        let monotonic_ns = time_ns.saturating_sub(self.clock.wall_offset_ns);
        if monotonic_ns < 0
            || monotonic_ns > real_ns() + BILLION
            || lock(&self.clock.given_times).contains(&time)
        {
            return time;
        }
        let ahead_ns = self.clock.timeline().ahead_at(monotonic_ns);
        let skew_ns = self.wall_clock.as_ref().map_or(0, |clock| clock.ahead_at(monotonic_ns + ahead_ns));
        let shifted_ns = (time_ns + ahead_ns).saturating_add(skew_ns).max(0);
        [shifted_ns / BILLION, shifted_ns % BILLION].map(i64::cast_unsigned)
    }

    /// Returns the contents for a file that the thread is opening, if it is one in `/proc` whose times must be shifted.
    pub fn proc_file(&self, directory: i32, address: u64) -> Option<Vec<u8>> {
        let name = self.caller.memory().read_path(address).ok()?;
        if !(name.ends_with("stat") || name.ends_with("uptime")) || self.ahead_now_ns() == 0 {
            return None;
        }
        let start =
            if directory == libc::AT_FDCWD { self.caller.entry("cwd") } else { self.caller.link(directory) };
        let path = if name.is_absolute() { name } else { fs::read_link(start).ok()?.join(name) };
        let inside = path.strip_prefix("/proc").ok().filter(|inside| *inside != Path::new("stat"))?;
        let contents = fs::read(self.caller.entry("root/proc").join(self.without_self(inside)?)).ok()?;
        if inside == Path::new("uptime") {
            self.shift_uptime(&contents)
        } else {
            self.shift_start_time(&contents)
        }
    }

    /// Replaces `self` and `thread-self` with the IDs that the thread has in its own PID namespace.
    fn without_self(&self, path: &Path) -> Option<PathBuf> {
        let (rest, field) = match (path.strip_prefix("self"), path.strip_prefix("thread-self")) {
            (Ok(rest), _) => (rest, "NStgid:"),
            (_, Ok(rest)) => (rest, "NSpid:"),
            _ => return Some(path.to_owned()),
        };
        let [id] = self.caller.relatives([field])?;
        Some(Path::new(&id.0.to_string()).join(rest))
    }

    fn shift_uptime(&self, contents: &[u8]) -> Option<Vec<u8>> {
        let (uptime, idle) = str::from_utf8(contents).ok()?.split_once(' ')?;
        let uptime = uptime.parse::<f64>().ok()? + self.ahead_now_ns() as f64 / BILLION as f64;
        Some(format!("{uptime:.2} {idle}").into_bytes())
    }

    fn shift_start_time(&self, contents: &[u8]) -> Option<Vec<u8>> {
        // The name is in parentheses, and may contain any bytes.
        let (name, rest) = contents.split_at(contents.iter().rposition(|byte| *byte == b')')?);
        let mut fields = Vec::from_iter(str::from_utf8(rest).ok()?.split(' ').map(str::to_owned));
        let start = fields.get_mut(START_TIME_FIELD)?;
        let ticks = start.parse::<i64>().ok()?;
        let ahead_ns = self.clock.timeline().ahead_at(ticks * CLOCK_TICK_NS - self.clock.boot_offset_ns);
        *start = (ticks + ahead_ns / CLOCK_TICK_NS).to_string();
        Some([name, fields.join(" ").as_bytes()].concat())
    }
}

/// The offsets of the wall clock and of the time since boot. They are read once, so that a time is always shifted alike.
pub(super) fn offsets_ns() -> [i64; 2] {
    [ClockId::CLOCK_REALTIME, ClockId::CLOCK_BOOTTIME].map(offset_ns)
}
