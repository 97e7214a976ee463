//! Replacements for C library functions. The linker prefers an executable's definitions over a shared
//! library's.
//!
//! Outside the simulation thread, each replacement calls the original. Some originals are variadic. On the
//! architectures below, variadic integers are passed like fixed arguments, and reading one that was not
//! passed is harmless.

#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
compile_error!("ordalia-turmoil requires Linux with glibc, on x86-64 or AArch64");

use std::ffi::{CStr, c_char, c_int, c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};
use std::time::Duration;

use libc::{clockid_t, mode_t, size_t, ssize_t, time_t, timespec, timeval};

use super::{EPOCH, NOW, RANDOM, forbid, now};
use crate::DATA;

/// The monotonic clock at the start of a simulation. Services subtract timeouts from it.
const UPTIME: Duration = Duration::from_secs(86_400);

/// Defines functions that first run their block, which may return, and then call the original.
macro_rules! interpose {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty $before:block)+) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            $before
            // A lock would call `syscall`.
            static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
            // SAFETY: The name ends with a zero, and the C library has a function of this name and signature.
            unsafe {
                if ORIGINAL.load(Relaxed).is_null() {
                    ORIGINAL.store(libc::dlsym(libc::RTLD_NEXT, concat!(stringify!($name), "\0").as_ptr().cast()), Relaxed);
                }
                std::mem::transmute::<*mut c_void, unsafe extern "C" fn($($type),*) -> $result>(ORIGINAL.load(Relaxed))($($argument),*)
            }
        }
    )+};
}

interpose! {
    fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
        if let Some(now) = now() {
            let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI);
            let now = now + if is_wall { EPOCH } else { UPTIME };
            // SAFETY: The caller passes a pointer to a `timespec`.
            unsafe { time.write(timespec { tv_sec: now.as_secs().cast_signed(), tv_nsec: now.subsec_nanos().into() }) };
            return 0;
        }
    }

    fn gettimeofday(time: *mut timeval, zone: *mut c_void) -> c_int {
        if let Some(now) = now()
            && !time.is_null()
        {
            let now = now + EPOCH;
            // SAFETY: The caller passes a pointer to a `timeval`.
            unsafe { time.write(timeval { tv_sec: now.as_secs().cast_signed(), tv_usec: now.subsec_micros().into() }) };
            return 0;
        }
    }

    fn time(copy: *mut time_t) -> time_t {
        if let Some(seconds) = now().map(|now| (now + EPOCH).as_secs().cast_signed()) {
            // SAFETY: The caller passes null, or a pointer to a `time_t`.
            unsafe { copy.as_mut() }.into_iter().for_each(|copy| *copy = seconds);
            return seconds;
        }
    }

    fn getentropy(buffer: *mut c_void, length: size_t) -> c_int {
        // SAFETY: The caller passes a buffer of this length.
        if unsafe { fill(buffer.cast(), length) } {
            return 0;
        }
    }

    fn getrandom(buffer: *mut c_void, length: size_t, flags: c_uint) -> ssize_t {
        // SAFETY: The caller passes a buffer of this length.
        if unsafe { fill(buffer.cast(), length) } {
            return length.cast_signed();
        }
    }

    // Version 0.2 of the `getrandom` crate, and therefore `rand` 0.8, makes the system call directly.
    fn syscall(number: c_long, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long {
        // SAFETY: The first arguments of this system call are a buffer and its length.
        if number == libc::SYS_getrandom && unsafe { fill(a as *mut u8, b) } {
            return b as c_long;
        }
    }

    fn socket(domain: c_int, kind: c_int, protocol: c_int) -> c_int {
        forbid("opens a real socket", "Use turmoil::net sockets, including in the libraries that the service calls.");
    }

    fn pthread_create(thread: *mut c_void, attributes: *const c_void, start: *const c_void, argument: *mut c_void) -> c_int {
        forbid("starts a thread", THREADS);
    }

    fn posix_spawnp(id: *mut c_int, file: *const c_char, a: usize, b: usize, c: usize, d: usize) -> c_int {
        forbid(SPAWNS, SPAWN_INSTEAD);
    }

    fn fork() -> c_int {
        forbid(SPAWNS, SPAWN_INSTEAD);
    }

    fn nanosleep(span: *const timespec, left: *mut timespec) -> c_int {
        forbid(SLEEPS, SLEEP_INSTEAD);
    }

    fn clock_nanosleep(clock: clockid_t, flags: c_int, span: *const timespec, left: *mut timespec) -> c_int {
        forbid(SLEEPS, SLEEP_INSTEAD);
    }

    fn open64(path: *const c_char, flags: c_int, mode: mode_t) -> c_int {
        // SAFETY: The caller passes a C string.
        unsafe { check_path(path, flags & WRITING != 0) };
    }

    // `Path::exists` and `Path::is_file` ask the real disk, even beside simulated files.
    fn statx(directory: c_int, path: *const c_char, flags: c_int, mask: c_uint, result: *mut c_void) -> c_int {
        // SAFETY: The caller passes a C string or null.
        unsafe { check_path(path, false) };
    }

    fn opendir(path: *const c_char) -> *mut c_void {
        // SAFETY: The caller passes a C string.
        unsafe { check_path(path, false) };
    }

    fn mkdir(path: *const c_char, mode: mode_t) -> c_int {
        // SAFETY: The caller passes a C string.
        unsafe { check_path(path, true) };
    }

    fn unlink(path: *const c_char) -> c_int {
        // SAFETY: The caller passes a C string.
        unsafe { check_path(path, true) };
    }

    fn rename(path: *const c_char, to: *const c_char) -> c_int {
        // SAFETY: The caller passes a C string.
        unsafe { check_path(path, true) };
    }
}

/// On a 64-bit system, this is the same function as `open64`. The compiler insists on its exact signature.
#[unsafe(no_mangle)]
unsafe extern "C" fn open(path: *const c_char, flags: c_int, mut rest: ...) -> c_int {
    let creates = flags & libc::O_CREAT != 0 || flags & libc::O_TMPFILE == libc::O_TMPFILE;
    // SAFETY: The caller passes a C string, and a mode if the flags may create a file.
    unsafe { open64(path, flags, if creates { rest.next_arg::<mode_t>() } else { 0 }) }
}

const WRITING: c_int = libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT;
const SPAWNS: &str = "starts a process";
const SPAWN_INSTEAD: &str = "Faults cannot affect a child process, so exclude it from the simulated build.";
const THREADS: &str = "Simulations are single-threaded, but `spawn_blocking`, `tokio::fs` and tokio's DNS resolver spawn \
     threads; use tasks, ordalia_turmoil::turmoil::fs and turmoil::net instead.";
const SLEEPS: &str = "blocks the simulator thread by sleeping";
const SLEEP_INSTEAD: &str = "Use tokio::time::sleep.";

/// Whether libraries that look up `getrandom` at run time, as newer versions of the `getrandom` crate do,
/// find ours.
pub(super) fn is_exported() -> bool {
    // SAFETY: The name is a C string.
    let found = unsafe { libc::dlsym(libc::RTLD_DEFAULT, c"getrandom".as_ptr()) };
    found == getrandom as *mut c_void
}

/// Fills a buffer with seeded random bytes. Returns false outside a simulation.
///
/// # Safety
/// `buffer` must be valid for writing `length` bytes.
unsafe fn fill(buffer: *mut u8, length: usize) -> bool {
    RANDOM.with_borrow_mut(|random| {
        let Some(random) = random else { return false };
        for offset in 0..length {
            // SAFETY: The offset is within the buffer.
            unsafe { buffer.add(offset).write(random.any().to_le_bytes()[0]) };
        }
        true
    })
}

/// Real files may be read, such as a configuration. One that is written would be shared by all nodes, and survive a power loss.
///
/// # Safety
/// `path` must be a C string or null.
unsafe fn check_path(path: *const c_char, writes: bool) {
    if NOW.get().is_none() || path.is_null() {
        return;
    }
    // SAFETY: The caller guarantees it.
    let path = unsafe { CStr::from_ptr(path) }.to_string_lossy();
    if writes && path != "/dev/null" || std::path::Path::new(path.as_ref()).starts_with(DATA) {
        forbid(
            &format!("uses the real file {path}"),
            "Use ordalia_turmoil::turmoil::fs::shim for all file access, including in place of Path methods.",
        );
    }
}
