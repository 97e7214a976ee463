//! The system calls for which `nix` has no safe form, and the machine code of the clock. All `unsafe` code of this crate is here.

#![expect(unsafe_code, reason = "raw system calls and shared memory: see the SAFETY comments")]

mod page;

use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::ptr;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc::{self, c_long, c_ulong};
use nix::unistd::ForkResult;
pub(super) use page::SharedPage;

/// The size of the kernel's set of signals.
pub(super) const SIGNAL_SET_BYTES: u64 = 8;

/// Makes a system call whose arguments are all numbers.
///
/// # Safety
/// Each argument that the call takes for an address must be valid for it.
unsafe fn call(number: c_long, arguments: [c_ulong; 5]) -> Result<c_long, Errno> {
    let [a, b, c, d, e] = arguments;
    // SAFETY: the caller guarantees it.
    Errno::result(unsafe { libc::syscall(number, a, b, c, d, e) })
}

/// Forks the engine's process.
///
/// # Safety
/// The process must be single-threaded. Otherwise, the child could inherit a lock that another thread was holding.
pub(super) unsafe fn fork() -> Result<ForkResult, Errno> {
    // SAFETY: the caller guarantees that there are no other threads, so the child may run any code.
    unsafe { nix::unistd::fork() }
}

/// Waits for an event of a thread, or of any thread. Returns the thread and its status, which `nix` cannot represent for
/// real-time signals. With `WNOHANG` the thread is 0 if there is no event.
pub(super) fn wait(tid: Option<i32>, flags: i32) -> Result<(i32, i32), Errno> {
    let mut status = 0;
    // SAFETY: the kernel writes one integer.
    let tid =
        Errno::result(unsafe { libc::waitpid(tid.unwrap_or(-1), &raw mut status, libc::__WALL | flags) })?;
    Ok((tid, status))
}

/// Resumes a stopped thread, delivering `signal` unless it is 0.
pub(super) fn resume(tid: i32, signal: i32) -> Result<(), Errno> {
    // SAFETY: this request takes no address.
    unsafe { call(libc::SYS_ptrace, [libc::PTRACE_CONT as c_ulong, tid as c_ulong, 0, signal as c_ulong, 0]) }
        .map(drop)
}

/// Replaces the mask of blocked signals of a stopped thread, and returns the former mask.
pub(super) fn replace_signal_mask(tid: i32, mask: u64) -> Result<u64, Errno> {
    const GET_MASK: c_ulong = 0x420a;
    const SET_MASK: c_ulong = 0x420b;
    let mut former = 0_u64;
    // SAFETY: the kernel writes and reads eight bytes.
    unsafe {
        call(libc::SYS_ptrace, [GET_MASK, tid as c_ulong, SIGNAL_SET_BYTES, &raw mut former as c_ulong, 0])?;
        call(libc::SYS_ptrace, [SET_MASK, tid as c_ulong, SIGNAL_SET_BYTES, &raw const mask as c_ulong, 0])?;
    }
    Ok(former)
}

/// Sends SIGSTOP to one thread.
pub(super) fn interrupt(tid: i32) -> Result<(), Errno> {
    // SAFETY: the call takes no address.
    unsafe { call(libc::SYS_tkill, [tid as c_ulong, libc::SIGSTOP as c_ulong, 0, 0, 0]) }.map(drop)
}

/// The floating-point and vector registers of a stopped thread, in the format of `xsave`.
pub(super) fn vector_registers(tid: i32) -> Result<Vec<u8>, Errno> {
    const NT_X86_XSTATE: c_ulong = 0x202;
    /// The header says which registers the processor knows to be zero, and a context switch can change that.
    const HEADER: std::ops::Range<usize> = 512..576;
    let mut bytes = vec![0_u8; 16_384];
    let mut buffer = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
    let arguments =
        [libc::PTRACE_GETREGSET as c_ulong, tid as c_ulong, NT_X86_XSTATE, &raw mut buffer as c_ulong, 0];
    // SAFETY: the kernel writes at most the length of the buffer, and updates that length.
    unsafe { call(libc::SYS_ptrace, arguments) }?;
    bytes[HEADER].fill(0);
    Ok(bytes)
}

pub(super) fn open_process(pid: i32) -> Result<OwnedFd, Errno> {
    // SAFETY: the call takes no address, and returns a descriptor that nothing else owns.
    unsafe { Ok(OwnedFd::from_raw_fd(call(libc::SYS_pidfd_open, [pid as c_ulong, 0, 0, 0, 0])? as RawFd)) }
}

/// Duplicates a descriptor of another process.
pub(super) fn copy_descriptor(process: &OwnedFd, descriptor: i32) -> Result<OwnedFd, Errno> {
    let arguments = [process.as_raw_fd() as c_ulong, descriptor as c_ulong, 0, 0, 0];
    // SAFETY: the call takes no address, and returns a descriptor that nothing else owns.
    unsafe { Ok(OwnedFd::from_raw_fd(call(libc::SYS_pidfd_getfd, arguments)? as RawFd)) }
}

/// The events that a file has now. The flags of `nix` lack `POLLRDHUP`.
pub(super) fn poll_now(file: BorrowedFd<'_>, events: i16) -> i16 {
    let mut entry = libc::pollfd { fd: file.as_raw_fd(), events, revents: 0 };
    // SAFETY: the kernel reads and writes one entry. The call can fail only if a tick interrupts it, and then nothing is ready.
    unsafe { libc::poll(&raw mut entry, 1, 0) };
    entry.revents
}

/// Sends a signal to a process, or to one of its threads. `info` is a `siginfo_t`, which begins with the signal's number.
pub(super) fn queue_signal(pid: i32, tid: Option<i32>, info: &[u64; 16]) -> Result<(), Errno> {
    let signal = info[0] & 0xff;
    let address = info.as_ptr() as c_ulong;
    // SAFETY: the kernel reads 128 bytes.
    let sent = unsafe {
        match tid {
            None => call(libc::SYS_rt_sigqueueinfo, [pid as c_ulong, signal, address, 0, 0]),
            Some(tid) => {
                call(libc::SYS_rt_tgsigqueueinfo, [pid as c_ulong, tid as c_ulong, signal, address, 0])
            }
        }
    };
    sent.map(drop)
}

/// Makes a blocking call of this process fail with `EINTR` once in each period.
pub(super) fn start_ticks(period: Duration) -> Result<(), Errno> {
    use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};
    extern "C" fn ignore(_: i32) {}
    let action = SigAction::new(SigHandler::Handler(ignore), SaFlags::empty(), SigSet::empty());
    let interval = [period.as_secs(), period.subsec_micros().into()];
    let timer = [interval, interval];
    // SAFETY: the handler does nothing, and the kernel reads a `struct itimerval`, which is four words.
    unsafe {
        sigaction(Signal::SIGALRM, &action)?;
        call(libc::SYS_setitimer, [libc::ITIMER_REAL as c_ulong, timer.as_ptr() as c_ulong, 0, 0, 0])
            .map(drop)
    }
}

/// Drops what the first guest would otherwise inherit from the user's shell: ignored signals, and open files.
pub(super) fn reset_inheritance() -> Result<(), Errno> {
    for signal in 1..32 {
        // SAFETY: this installs no handler. It fails for the signals that cannot be ignored.
        unsafe { libc::signal(signal, libc::SIG_DFL) };
    }
    let flags = libc::CLOSE_RANGE_CLOEXEC.into();
    // SAFETY: the call takes no address, and closes nothing before the next `exec`.
    unsafe { call(libc::SYS_close_range, [3, u32::MAX.into(), flags, 0, 0]) }.map(drop)
}

/// Makes `rdtsc` raise SIGSEGV in this process and its descendants, and installs their seccomp filter.
pub(super) fn restrict(filter: &[libc::sock_filter]) -> Result<(), Errno> {
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_ptr().cast_mut() };
    // Without this flag, some kernels switch on slow protections against speculative execution.
    let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: the kernel only reads the program.
    unsafe {
        call(libc::SYS_prctl, [libc::PR_SET_TSC as c_ulong, libc::PR_TSC_SIGSEGV as c_ulong, 0, 0, 0])?;
        call(
            libc::SYS_seccomp,
            [libc::SECCOMP_SET_MODE_FILTER.into(), flags, &raw const program as c_ulong, 0, 0],
        )?;
    }
    Ok(())
}

/// Makes a mount and all mounts below it read-only.
pub(super) fn make_read_only(path: &std::ffi::CStr) -> Result<(), Errno> {
    // A `struct mount_attr` that sets `MOUNT_ATTR_RDONLY`.
    let attributes: [u64; 4] = [1, 0, 0, 0];
    let arguments = [
        libc::AT_FDCWD as c_ulong,
        path.as_ptr() as c_ulong,
        libc::AT_RECURSIVE as c_ulong,
        attributes.as_ptr() as c_ulong,
        size_of_val(&attributes) as c_ulong,
    ];
    // SAFETY: the kernel reads the path and the attributes.
    unsafe { call(libc::SYS_mount_setattr, arguments) }.map(drop)
}

/// A `struct ifreq`: the name of a network interface in 16 bytes, and a value.
pub(super) type InterfaceRequest = [u8; 40];

/// Makes an `ioctl` about a network interface. Only requests whose value has no pointer are accepted.
pub(super) fn ask_interface(request: u64, argument: &mut InterfaceRequest) -> Result<(), Errno> {
    use nix::sys::socket::{AddressFamily, SockFlag, SockType, socket};
    let known = [
        libc::SIOCSIFFLAGS,
        libc::SIOCGIFFLAGS,
        libc::SIOCSIFADDR,
        libc::SIOCSIFNETMASK,
        libc::SIOCGIFADDR,
        libc::SIOCGIFDSTADDR,
        libc::SIOCGIFBRDADDR,
        libc::SIOCGIFNETMASK,
    ];
    if !known.contains(&request) {
        return Err(Errno::ENOTTY);
    }
    let socket = socket(AddressFamily::Inet, SockType::Datagram, SockFlag::SOCK_CLOEXEC, None)?;
    let arguments = [socket.as_raw_fd() as c_ulong, request, ptr::from_mut(argument) as c_ulong, 0, 0];
    // SAFETY: for these requests the kernel reads and writes one `struct ifreq`.
    unsafe { call(libc::SYS_ioctl, arguments) }.map(drop)
}

/// The registers `eax`, `ebx`, `ecx` and `edx` after `cpuid`.
#[allow(unused_unsafe, reason = "the function is safe only in recent versions of Rust")]
pub(super) fn cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    // SAFETY: every x86-64 processor has this instruction.
    let result = unsafe { std::arch::x86_64::__cpuid_count(leaf, subleaf) };
    [result.eax, result.ebx, result.ecx, result.edx]
}
