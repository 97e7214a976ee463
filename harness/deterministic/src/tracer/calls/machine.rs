//! The calls that describe the machine. The guests see one processor, and memory and disks that never fill.

use nix::errno::Errno;
use nix::libc;

use super::TopicResult;
use crate::time::{MICROSECOND, MILLISECOND, SECOND};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult, check_flags, require};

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

/// No kernel has a larger set of processors.
const MAX_SET_BYTES: u32 = 1024;

/// `statfs` and `fstatfs`.
pub(super) fn file_system(call: &mut Call) -> HandlerResult {
    const BLOCKS_OFFSET: u64 = 16;
    call.perform_ok(call.number, call.arguments)?;
    // All blocks, the free and the available ones, all inodes, the free ones, and the id of the file system.
    call.memory
        .write_words(call.arguments[1] + BLOCKS_OFFSET, &[1 << 24, 1 << 23, 1 << 23, 1 << 20, 1 << 19, 0])?;
    Ok(Action::Return(0))
}

impl Tracer {
    pub(super) fn describe_machine(&mut self, call: &mut Call) -> TopicResult {
        let [first, second, third, ..] = call.arguments;
        let memory = call.memory;
        let result = match call.number {
            libc::SYS_getrandom => {
                check_flags(third, (libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE) as i32)?;
                let bytes = self.random_bytes(call.host, (second as usize).min(MAX_RANDOM_BYTES));
                memory.write(first, &bytes).map(|()| bytes.len() as i64)
            }
            libc::SYS_sched_getaffinity => self.affinity(call),
            libc::SYS_sched_setaffinity => self.check_affinity(call).map(|()| 0),
            libc::SYS_getcpu => {
                let mut results = [first, second].into_iter().filter(|address| *address != 0);
                results.try_for_each(|address| memory.write_u32(address, 0)).map(|()| 0)
            }
            libc::SYS_getrusage => {
                memory.write_words(second, &self.usage(call.pid, first as i32)?).map(|()| 0)
            }
            libc::SYS_times => memory
                .write_optional(first, &[self.cpu_time_ns(call.pid) / CLOCK_TICK_NS, 0, 0, 0])
                .map(|()| (self.now_ns / CLOCK_TICK_NS) as i64),
            libc::SYS_sysinfo => {
                // The uptime, three loads, the memory, four other sizes, the processes, two more sizes, and the unit of the sizes.
                let info = [self.now_ns / SECOND, 0, 0, 0, MEMORY_BYTES, FREE_BYTES, 0, 0, 0, 0, 1, 0, 0, 1];
                memory.write_words(first, &info).map(|()| 0)
            }
            // Priorities mean nothing to the scheduler of the engine, so the kernel only checks whose priority is meant. It would
            // return 20 for the niceness 0.
            libc::SYS_getpriority | libc::SYS_setpriority => {
                call.perform_ok(libc::SYS_getpriority, call.arguments)?;
                Ok(if call.number == libc::SYS_getpriority { 20 } else { 0 })
            }
            libc::SYS_ioprio_get | libc::SYS_ioprio_set => {
                call.perform_ok(libc::SYS_ioprio_get, call.arguments)?;
                Ok(0)
            }
            libc::SYS_sched_setparam => self.check_policy(call, libc::SCHED_OTHER, second).map(|()| 0),
            libc::SYS_sched_setscheduler => self.check_policy(call, second as i32, third).map(|()| 0),
            _ => return Ok(None),
        };
        Ok(Some(Action::Return(result?)))
    }

    /// A `struct rusage`. Children are said to have used nothing.
    fn usage(&self, pid: i32, who: i32) -> Result<[u64; USAGE_WORDS], Errno> {
        require([libc::RUSAGE_SELF, libc::RUSAGE_THREAD, libc::RUSAGE_CHILDREN].contains(&who))?;
        let mut usage = [0; USAGE_WORDS];
        if who != libc::RUSAGE_CHILDREN {
            let cpu_ns = self.cpu_time_ns(pid);
            usage[..5].copy_from_slice(&[
                cpu_ns / SECOND,
                cpu_ns % SECOND / MICROSECOND,
                0,
                0,
                RESIDENT_BYTES / 1024,
            ]);
        }
        Ok(usage)
    }

    /// The set has only the first processor, and is eight bytes long.
    fn affinity(&self, call: &Call) -> Result<i64, Errno> {
        let [tid, length, address, ..] = call.arguments;
        require(length as u32 > 0 && length % 8 == 0)?;
        self.check_thread(tid as i32)?;
        call.memory.write_words(address, &[1]).map(|()| 8)
    }

    /// Any processor is accepted, because a program's configuration may name the real machine's processors.
    fn check_affinity(&self, call: &Call) -> Result<(), Errno> {
        let [tid, length, address, ..] = call.arguments;
        let set = call.memory.read(address, (length as u32).min(MAX_SET_BYTES) as usize)?;
        self.check_thread(tid as i32)?;
        require(set.iter().any(|byte| *byte != 0))
    }

    /// An ordinary user may choose any policy but those for real time.
    fn check_policy(&self, call: &Call, policy: i32, priority_address: u64) -> Result<(), Errno> {
        let tid = call.arguments[0] as i32;
        require(tid >= 0 && priority_address != 0)?;
        let priority = call.memory.read_u32(priority_address)?;
        self.check_thread(tid)?;
        match (policy & !libc::SCHED_RESET_ON_FORK, priority) {
            (libc::SCHED_OTHER | libc::SCHED_BATCH | libc::SCHED_IDLE, 0) => Ok(()),
            (libc::SCHED_FIFO | libc::SCHED_RR, 1..=99) => Err(Errno::EPERM),
            _ => Err(Errno::EINVAL),
        }
    }

    /// 0 stands for the caller, and 1 is the engine.
    fn check_thread(&self, tid: i32) -> Result<(), Errno> {
        if matches!(tid, 0 | 1) || self.threads.contains_key(&tid) { Ok(()) } else { Err(Errno::ESRCH) }
    }
}
