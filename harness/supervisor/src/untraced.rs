//! The system calls that the supervisor makes for each watched write, marked so that the deterministic engine
//! lets them through.
//!
//! Inside the engine the supervisor is a guest, and intercepting these calls would cost more than running the
//! node. None of them blocks, and their results are identical across runs, except for [`Stat::device`]. A
//! compressed clock lets them through too, because they return no times.

#![expect(unsafe_code, reason = "the wrappers of the C library drop the mark: see the SAFETY comments")]

use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::errno::Errno;
use nix::libc;

use crate::bpf::UNTRACED;

/// The result of [`stat`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stat {
    /// In the engine, this differs from the device that an ordinary `stat` returns.
    pub device: u64,
    pub inode: u64,
    /// Such as `S_IFREG`.
    pub file_type: u32,
    pub length: u64,
    pub allocated_bytes: u64,
}

/// The kernel ignores the upper half of a descriptor or a process ID, but a seccomp filter sees it.
fn marked(descriptor: RawFd) -> u64 {
    u64::from(UNTRACED) << 32 | u64::from(descriptor.cast_unsigned())
}

/// Like [`File::open`].
pub(crate) fn open(path: &Path) -> io::Result<File> {
    let path = CString::new(path.as_os_str().as_bytes())?;
    let flags = libc::O_RDONLY | libc::O_CLOEXEC;
    // SAFETY: the path ends with a null byte, and nothing else owns the new descriptor.
    unsafe {
        let result = libc::syscall(libc::SYS_openat, marked(libc::AT_FDCWD), path.as_ptr(), flags);
        Ok(File::from_raw_fd(Errno::result(result)? as RawFd))
    }
}

/// Like [`std::fs::metadata`].
pub(crate) fn stat(path: &Path) -> io::Result<Stat> {
    let path = CString::new(path.as_os_str().as_bytes())?;
    // SAFETY: the path ends with a null byte. The structure has only integers, and the kernel's layout.
    let stat = unsafe {
        let mut stat: libc::stat = std::mem::zeroed();
        Errno::result(libc::syscall(
            libc::SYS_newfstatat,
            marked(libc::AT_FDCWD),
            path.as_ptr(),
            &raw mut stat,
            0,
        ))?;
        stat
    };
    Ok(Stat {
        device: stat.st_dev,
        inode: stat.st_ino,
        file_type: stat.st_mode & libc::S_IFMT,
        length: stat.st_size.cast_unsigned(),
        allocated_bytes: stat.st_blocks.cast_unsigned() * 512,
    })
}

/// Returns the length of a file, without the cost of an intercepted call.
///
/// # Errors
/// Fails like [`std::fs::metadata`].
pub fn file_length(path: &Path) -> io::Result<u64> {
    stat(path).map(|stat| stat.length)
}

/// Like `pread(2)`.
pub(crate) fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    // SAFETY: the kernel writes at most the length of the buffer.
    let result = unsafe {
        libc::syscall(libc::SYS_pread64, marked(file.as_raw_fd()), buffer.as_mut_ptr(), buffer.len(), offset)
    };
    Ok(Errno::result(result)? as usize)
}

/// Returns a descriptor for a process; see `pidfd_open(2)`.
pub(crate) fn open_process(process: i32) -> io::Result<OwnedFd> {
    // SAFETY: the call takes only integers, and returns a new descriptor that nothing else owns.
    unsafe {
        let handle = Errno::result(libc::syscall(libc::SYS_pidfd_open, marked(process), 0))?;
        Ok(OwnedFd::from_raw_fd(handle as RawFd))
    }
}

/// Duplicates a descriptor of another process into this one; see `pidfd_getfd(2)`.
pub(crate) fn copy_descriptor(process: i32, descriptor: RawFd) -> io::Result<OwnedFd> {
    let handle = open_process(process)?;
    // SAFETY: the call takes only integers, and returns a new descriptor that nothing else owns.
    unsafe {
        let copy = libc::syscall(libc::SYS_pidfd_getfd, marked(handle.as_raw_fd()), descriptor, 0);
        Ok(OwnedFd::from_raw_fd(Errno::result(copy)? as RawFd))
    }
}

/// The signal that an open file description sends when I/O becomes possible, or 0 for the default.
pub(crate) fn io_signal(descriptor: BorrowedFd<'_>) -> io::Result<i32> {
    const F_GETSIG: i32 = 11;
    // SAFETY: this command takes no argument.
    Ok(Errno::result(unsafe { libc::fcntl(descriptor.as_raw_fd(), F_GETSIG) })?)
}

/// Sets the [`io_signal`].
pub(crate) fn set_io_signal(descriptor: BorrowedFd<'_>, signal: i32) -> io::Result<()> {
    const F_SETSIG: i32 = 10;
    // SAFETY: this command takes an integer.
    Ok(Errno::result(unsafe { libc::fcntl(descriptor.as_raw_fd(), F_SETSIG, signal) }).map(drop)?)
}

/// Reads a structure from a non-blocking socket. Fails with `ENOENT` if none is there.
pub(crate) fn receive(socket: RawFd, notification: &mut libc::seccomp_notif) -> Result<(), Errno> {
    let length = size_of_val(notification);
    // SAFETY: the kernel writes at most the size of the structure, which has only integers.
    let result = unsafe { libc::syscall(libc::SYS_read, marked(socket), &raw mut *notification, length) };
    if result as usize == length { Ok(()) } else { Err(Errno::ENOENT) }
}

/// Writes a structure to a non-blocking socket.
pub(crate) fn send(socket: RawFd, response: &libc::seccomp_notif_resp) -> Result<(), Errno> {
    // SAFETY: the kernel only reads the structure.
    let result = unsafe {
        libc::syscall(libc::SYS_write, marked(socket), &raw const *response, size_of_val(response))
    };
    Errno::result(result).map(drop)
}
