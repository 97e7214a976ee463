//! The calls that describe the machine. The guests see one processor, and memory and disks that never fill.

use nix::errno::Errno;
use nix::libc;

use crate::time::{MICROSECOND, MILLISECOND, SECOND};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, Handled};

pub(super) const MEMORY_BYTES: u64 = 4 << 30;
pub(super) const FREE_BYTES: u64 = 2 << 30;
/// The memory that each process is said to use.
pub(super) const RESIDENT_BYTES: u64 = 16 << 20;

/// The most random bytes that one call returns, as in Linux.
pub(super) const MAX_RANDOM_BYTES: usize = 32 << 20;

/// The words of a `struct rusage`.
pub(super) const USAGE_WORDS: usize = 18;

/// The unit of `times`.
const CLOCK_TICK_NS: u64 = 10 * MILLISECOND;

/// `statfs` and `fstatfs`.
pub(super) fn file_system(call: &mut Call) -> Handled {
    const BLOCKS_OFFSET: u64 = 16;
    call.perform_ok(call.number, call.arguments)?;
    // All blocks, the free and the available ones, all inodes, the free ones, and the id of the file system.
    call.memory
        .write_words(call.arguments[1] + BLOCKS_OFFSET, &[1 << 24, 1 << 23, 1 << 23, 1 << 20, 1 << 19, 0])?;
    Ok(Action::Return(0))
}

impl Tracer {
    /// `None` if the call is not of this kind.
    pub(super) fn describe_machine(&mut self, call: &Call) -> Option<Handled> {
        let [first, second, third, ..] = call.arguments;
        let memory = call.memory;
        let cpu_ns = self.cpu_time_ns(call.pid);
        let result = match call.number {
            libc::SYS_getrandom => {
                let bytes = self.random_bytes(call.host, (second as usize).min(MAX_RANDOM_BYTES));
                memory.write(first, &bytes).map(|()| bytes.len() as i64)
            }
            // The set has only the first processor, and is eight bytes long.
            libc::SYS_sched_getaffinity => memory.write_words(third, &[1]).map(|()| 8),
            libc::SYS_getcpu => {
                let mut results = [first, second].into_iter().filter(|address| *address != 0);
                results.try_for_each(|address| memory.write_u32(address, 0)).map(|()| 0)
            }
            libc::SYS_getrusage => {
                let mut usage = [0; USAGE_WORDS];
                usage[..5].copy_from_slice(&[
                    cpu_ns / SECOND,
                    cpu_ns % SECOND / MICROSECOND,
                    0,
                    0,
                    RESIDENT_BYTES / 1024,
                ]);
                memory.write_words(second, &usage).map(|()| 0)
            }
            libc::SYS_times => memory
                .write_optional(first, &[cpu_ns / CLOCK_TICK_NS, 0, 0, 0])
                .map(|()| (self.now_ns / CLOCK_TICK_NS) as i64),
            libc::SYS_sysinfo => {
                // The uptime, three loads, the memory, four other sizes, the processes, two more sizes, and the unit of the sizes.
                let info = [self.now_ns / SECOND, 0, 0, 0, MEMORY_BYTES, FREE_BYTES, 0, 0, 0, 0, 1, 0, 0, 1];
                memory.write_words(first, &info).map(|()| 0)
            }
            // Priorities mean nothing to the scheduler of the engine. The kernel returns 20 for the niceness 0.
            libc::SYS_getpriority => Ok(20),
            libc::SYS_setpriority
            | libc::SYS_sched_setaffinity
            | libc::SYS_sched_setparam
            | libc::SYS_ioprio_set
            | libc::SYS_ioprio_get => Ok(0),
            // An ordinary user may choose any policy but those for real time.
            libc::SYS_sched_setscheduler => match second as i32 & !libc::SCHED_RESET_ON_FORK {
                libc::SCHED_OTHER | libc::SCHED_BATCH | libc::SCHED_IDLE => Ok(0),
                _ => Err(Errno::EPERM),
            },
            _ => return None,
        };
        Some(result.map(Action::Return).map_err(Into::into))
    }
}
