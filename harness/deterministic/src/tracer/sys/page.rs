//! The memory that the engine shares with every guest.
//!
//! | offset | content |
//! |---|---|
//! | 0 | the functions to which the guests' vDSO jumps, so that reading the clock needs no system call |
//! | 4096 | the time, the number of readings until the thread must yield, and the offset and the readings of the wall clock |
//! | 8192 | room for the arguments of calls that the engine lets a guest make |
//!
//! Only one thread runs at a time, and never beside the engine, so there is no lock.

use std::arch::global_asm;
use std::ptr;

use nix::errno::Errno;
use nix::libc;

use crate::time::{MILLISECOND, SECOND};

const DATA_OFFSET: usize = 4096;
const SCRATCH_OFFSET: usize = 8192;
const TOTAL_BYTES: usize = SCRATCH_OFFSET + SharedPage::SCRATCH_BYTES;

/// The positions of the words of data.
const NOW: usize = 0;
const READINGS_LEFT: usize = 1;
const WALL_OFFSET: usize = 2;
const WALL_READINGS: usize = 3;

/// A thread that reads the clock so often without a system call is waiting for a time, and yields.
const MAX_READINGS: u64 = 200;

// Each function starts at the offset of its `Entry`. They follow the C calling convention, and use almost no stack.
global_asm!(
    ".pushsection .rodata.ordalia_clock, \"a\"",
    ".balign 128",
    ".globl ordalia_clock_code",
    ".hidden ordalia_clock_code",
    "ordalia_clock_code:",
    ".Lstart:",
    // clock_gettime(clock, timespec). The engine itself handles the CPU-time clocks (2 and 3) and clocks
    // above 7.
    "cmp edi, 7",
    "ja .Lask_engine",
    "mov eax, 0b1100",
    "bt eax, edi",
    "jc .Lask_engine",
    "call .Lread",
    // The clocks 0 and 5 are wall clocks.
    "mov ecx, 0b100001",
    "bt ecx, edi",
    "jnc .Lsplit",
    "add rax, qword ptr [rip + .Lstart + {wall_offset}]",
    "inc qword ptr [rip + .Lstart + {wall_readings}]",
    ".Lsplit:",
    "xor edx, edx",
    "mov ecx, {second}",
    "div rcx",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    ".Lask_engine:",
    "mov eax, {clock_gettime}",
    "syscall",
    "ret",
    // gettimeofday(timeval, timezone). Either pointer may be null.
    ".org .Lstart + 128",
    "call .Lread_wall",
    "test rdi, rdi",
    "jz .Lzone",
    "mov [rdi], rax",
    "mov eax, edx",
    "xor edx, edx",
    "mov ecx, 1000",
    "div ecx",
    "mov [rdi + 8], rax",
    ".Lzone:",
    "xor eax, eax",
    "test rsi, rsi",
    "jz .Lreturn",
    "mov [rsi], rax",
    ".Lreturn:",
    "ret",
    // time(seconds). The pointer may be null.
    ".org .Lstart + 256",
    "call .Lread_wall",
    "test rdi, rdi",
    "jz .Lreturn",
    "mov [rdi], rax",
    "ret",
    // getcpu(cpu, node) always says 0.
    ".org .Lstart + 384",
    "xor eax, eax",
    "test rdi, rdi",
    "jz .Lnode",
    "mov [rdi], eax",
    ".Lnode:",
    "test rsi, rsi",
    "jz .Lreturn",
    "mov [rsi], eax",
    "ret",
    // getrandom fails, so that its caller makes the system call.
    ".org .Lstart + 512",
    "mov rax, -{no_such_call}",
    "ret",
    // Returns the monotonic time in rax. Each reading is a nanosecond later than the one before.
    ".Lread:",
    "dec qword ptr [rip + .Lstart + {readings_left}]",
    "jns .Ltick",
    "mov eax, {sched_yield}",
    "syscall",
    ".Ltick:",
    "inc qword ptr [rip + .Lstart + {now}]",
    "mov rax, qword ptr [rip + .Lstart + {now}]",
    "ret",
    // Returns the seconds of the wall clock in rax, and the nanoseconds in rdx.
    ".Lread_wall:",
    "call .Lread",
    "add rax, qword ptr [rip + .Lstart + {wall_offset}]",
    "inc qword ptr [rip + .Lstart + {wall_readings}]",
    "xor edx, edx",
    "mov ecx, {second}",
    "div rcx",
    "ret",
    ".org .Lstart + {code_bytes}",
    ".popsection",
    now = const DATA_OFFSET + 8 * NOW,
    readings_left = const DATA_OFFSET + 8 * READINGS_LEFT,
    wall_offset = const DATA_OFFSET + 8 * WALL_OFFSET,
    wall_readings = const DATA_OFFSET + 8 * WALL_READINGS,
    second = const SECOND,
    clock_gettime = const libc::SYS_clock_gettime,
    sched_yield = const libc::SYS_sched_yield,
    no_such_call = const libc::ENOSYS,
    code_bytes = const CODE_BYTES,
);

const CODE_BYTES: usize = 640;

// SAFETY: the assembly above defines this symbol, with this length, in read-only memory.
unsafe extern "C" {
    safe static ordalia_clock_code: [u8; CODE_BYTES];
}

/// A function of the vDSO, and the offset of its replacement.
#[derive(Clone, Copy, Debug)]
pub(in crate::tracer) struct Entry {
    pub name: &'static str,
    pub offset: u64,
}

/// A segment of System V shared memory. A guest can attach it with one call, and needs no path or descriptor for that.
#[derive(Debug)]
pub(in crate::tracer) struct SharedPage {
    pub id: i32,
    /// How far the wall clock is ahead of the monotonic clock.
    pub wall_offset_ns: u64,
    start: *mut u8,
}

impl SharedPage {
    pub const SCRATCH_BYTES: usize = 8192;

    pub const ENTRIES: [Entry; 5] = [
        Entry { name: "__vdso_clock_gettime", offset: 0 },
        Entry { name: "__vdso_gettimeofday", offset: 128 },
        Entry { name: "__vdso_time", offset: 256 },
        Entry { name: "__vdso_getcpu", offset: 384 },
        Entry { name: "__vdso_getrandom", offset: 512 },
    ];

    /// Creates the segment. It ends with the IPC namespace.
    pub fn new(wall_offset_ns: u64) -> Result<Self, Errno> {
        // SAFETY: the kernel maps the new segment at a free address, and the code fits into it.
        unsafe {
            let id = Errno::result(libc::shmget(libc::IPC_PRIVATE, TOTAL_BYTES, libc::IPC_CREAT | 0o700))?;
            let start: *mut u8 = Errno::result(libc::shmat(id, ptr::null(), 0))?.cast();
            start.copy_from(ordalia_clock_code.as_ptr(), CODE_BYTES);
            Ok(Self { id, wall_offset_ns, start })
        }
    }

    /// The address of the scratch area in a guest that has attached the segment at `address`.
    pub fn scratch(address: u64) -> u64 {
        address + SCRATCH_OFFSET as u64
    }

    /// Sets the clock for the thread that runs next. Readings may have moved it a little beyond `now_ns`, and it never goes back.
    /// Returns the time that it shows. `skew_ns` is how far the thread's wall clock is ahead.
    pub fn set_time(&self, now_ns: u64, skew_ns: i64) -> u64 {
        // SAFETY: the words are aligned and inside of the segment, which stays mapped. Any value is valid for them.
        unsafe {
            let data: *mut u64 = self.start.add(DATA_OFFSET).cast();
            // A guest that has overwritten the page cannot move the clock far.
            let shown_ns = data.add(NOW).read_volatile().clamp(now_ns, now_ns + MILLISECOND);
            data.add(NOW).write_volatile(shown_ns);
            data.add(READINGS_LEFT).write_volatile(MAX_READINGS);
            data.add(WALL_OFFSET).write_volatile(self.wall_offset_ns.saturating_add_signed(skew_ns));
            data.add(WALL_READINGS).write_volatile(0);
            shown_ns
        }
    }

    /// How often the wall clock has been read since the time was set.
    pub fn wall_readings(&self) -> i64 {
        // SAFETY: as in `set_time`.
        unsafe { self.start.add(DATA_OFFSET).cast::<i64>().add(WALL_READINGS).read_volatile() }
    }
}
