//! System V shared memory; see `shmget(2)`. A process attaches a segment with one call, and needs no path or descriptor for that.

#![expect(unsafe_code, reason = "shared memory: see the SAFETY comments")]

use std::ops::Deref;
use std::ptr::{self, NonNull};
use std::{fmt, io};

use nix::errno::Errno;
use nix::libc;

use super::layout::{STUB_BYTES, Timeline, WallClock};

/// The machine code of the stub.
const STUB: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/stub"));
const _: () = assert!(STUB.len() <= STUB_BYTES);

/// What every process on a clock maps at [`STUB`](super::layout::STUB).
#[repr(C)]
pub(super) struct StubAndTimeline {
    stub: [u8; STUB_BYTES],
    pub timeline: Timeline,
}

/// An attached segment. The kernel frees it when the last process has detached it or has exited.
pub struct Shared<T> {
    id: i32,
    start: NonNull<T>,
}

// SAFETY: this only hands out shared references, and the segment can be detached by any thread.
unsafe impl<T: Sync> Send for Shared<T> {}
// SAFETY: as above.
unsafe impl<T: Sync> Sync for Shared<T> {}

impl<T> Shared<T> {
    /// Creates a segment that is filled with zeros. Only the two types below, for which any bytes are valid, use this.
    fn create(mode: i32) -> io::Result<Self> {
        // SAFETY: neither call takes a pointer to use.
        unsafe {
            let id =
                Errno::result(libc::shmget(libc::IPC_PRIVATE, size_of::<T>(), libc::SHM_NORESERVE | mode))?;
            let attached = Self::attach_any(id);
            // Linux still lets processes attach a segment that is marked for removal.
            libc::shmctl(id, libc::IPC_RMID, ptr::null_mut());
            attached
        }
    }

    fn attach_any(id: i32) -> io::Result<Self> {
        // SAFETY: the structure has only integers. The kernel maps the segment at a free address.
        let start = unsafe {
            let mut status: libc::shmid_ds = std::mem::zeroed();
            Errno::result(libc::shmctl(id, libc::IPC_STAT, &raw mut status))?;
            if status.shm_segsz != size_of::<T>() {
                return Err(Errno::EINVAL.into());
            }
            Errno::result(libc::shmat(id, ptr::null(), 0))?
        };
        Ok(Self { id, start: NonNull::new(start.cast()).ok_or(Errno::EINVAL)? })
    }

    pub(super) fn id(&self) -> i32 {
        self.id
    }
}

impl Shared<StubAndTimeline> {
    pub(super) fn new() -> io::Result<Self> {
        // A node may run as another user.
        let shared = Self::create(0o755)?;
        // SAFETY: the stub fits into the first field, and nothing refers to the new segment yet.
        unsafe { shared.start.cast::<u8>().as_ptr().copy_from(STUB.as_ptr(), STUB.len()) };
        Ok(shared)
    }
}

impl Shared<WallClock> {
    pub(super) fn new() -> io::Result<Self> {
        // Processes record their readings, and those that root starts may run as any user.
        Self::create(if nix::unistd::geteuid().is_root() { 0o666 } else { 0o600 })
    }

    /// Attaches the wall clock with the ID from a [`Request::Join`](super::Request::Join).
    ///
    /// # Errors
    /// Fails if there is no such wall clock.
    pub fn attach(id: i32) -> io::Result<Self> {
        Self::attach_any(id)
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        // SAFETY: the segment has this size and stays attached. All fields that change are atomic.
        unsafe { self.start.as_ref() }
    }
}

impl<T> Drop for Shared<T> {
    fn drop(&mut self) {
        // SAFETY: no reference outlives `self`.
        unsafe { libc::shmdt(self.start.as_ptr().cast()) };
    }
}

impl<T> fmt::Debug for Shared<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "segment {}", self.id)
    }
}
